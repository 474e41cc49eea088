/**
 * The built-in seccomp profile of teams. It allows the system calls that act on a process's own files, memory, children
 * and sockets. Everything else fails, notably new namespaces, mounts, keyrings, BPF, io_uring, userfaultfd and perf
 * events. Pure.
 */
import { SECCOMP_ACTION_CODES, type SeccompArgCondition, type SeccompProfile, type SeccompRule } from './profile.js';

const ALLOWED_CALLS = {
  descriptors: `open openat openat2 creat close close_range dup dup2 dup3 fcntl flock ioctl pipe pipe2 lseek memfd_create`,
  data: `read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2 sendfile splice tee vmsplice copy_file_range
    truncate ftruncate fallocate fadvise64 readahead cachestat sync syncfs fsync fdatasync sync_file_range
    io_setup io_submit io_cancel io_getevents io_pgetevents io_destroy`,
  directories: `getcwd chdir fchdir chroot getdents getdents64 mkdir mkdirat rmdir mknod mknodat link linkat symlink symlinkat
    readlink readlinkat rename renameat renameat2 unlink unlinkat`,
  metadata: `stat lstat fstat newfstatat statx statfs fstatfs name_to_handle_at access faccessat faccessat2 umask
    chmod fchmod fchmodat fchmodat2 chown lchown fchown fchownat utime utimes futimesat utimensat
    getxattr lgetxattr fgetxattr setxattr lsetxattr fsetxattr listxattr llistxattr flistxattr removexattr lremovexattr fremovexattr`,
  events: `select pselect6 poll ppoll epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait epoll_pwait2 eventfd eventfd2
    inotify_init inotify_init1 inotify_add_watch inotify_rm_watch`,
  memory: `brk mmap mremap munmap mprotect madvise mincore msync remap_file_pages mlock mlock2 mlockall munlock munlockall
    membarrier pkey_alloc pkey_free pkey_mprotect map_shadow_stack get_mempolicy set_mempolicy mbind`,
  processes: `fork vfork execve execveat exit exit_group wait4 waitid pidfd_open getpid getppid gettid getpgid getpgrp setpgid
    getsid setsid prctl arch_prctl getrlimit setrlimit prlimit64 getrusage times ptrace process_vm_readv process_vm_writev`,
  threads: `futex futex_waitv futex_wait futex_wake futex_requeue set_tid_address get_robust_list set_robust_list rseq`,
  scheduling: `sched_yield sched_getaffinity sched_setaffinity sched_getattr sched_setattr sched_getparam sched_setparam
    sched_getscheduler sched_setscheduler sched_get_priority_min sched_get_priority_max sched_rr_get_interval
    getpriority setpriority ioprio_get ioprio_set getcpu`,
  signals: `kill tkill tgkill pidfd_send_signal rt_sigqueueinfo rt_tgsigqueueinfo rt_sigaction rt_sigprocmask rt_sigpending
    rt_sigsuspend rt_sigtimedwait rt_sigreturn sigaltstack signalfd signalfd4 pause restart_syscall`,
  credentials: `getuid geteuid getresuid setuid setreuid setresuid setfsuid getgid getegid getresgid setgid setregid setresgid
    setfsgid getgroups setgroups capget capset`,
  sandboxing: `seccomp landlock_create_ruleset landlock_add_rule landlock_restrict_self`,
  time: `time gettimeofday clock_gettime clock_getres adjtimex clock_adjtime nanosleep clock_nanosleep alarm getitimer setitimer
    timer_create timer_settime timer_gettime timer_getoverrun timer_delete timerfd_create timerfd_settime timerfd_gettime`,
  sockets: `bind listen accept accept4 connect shutdown getsockname getpeername getsockopt setsockopt
    sendto sendmsg sendmmsg recvfrom recvmsg recvmmsg`,
  ipc: `shmget shmat shmdt shmctl semget semop semtimedop semctl msgget msgsnd msgrcv msgctl
    mq_open mq_unlink mq_timedsend mq_timedreceive mq_notify mq_getsetattr`,
  system: `uname sysinfo getrandom`,
};

const { SCMP_ACT_ALLOW: ALLOW, SCMP_ACT_ERRNO: ERRNO } = SECCOMP_ACTION_CODES;
const [EPERM, ENOSYS, EAFNOSUPPORT] = [1, 38, 97];
/** All CLONE_NEW* flags. */
const NEW_NAMESPACES = 0x7e02_0080n;
const SOCKET_FAMILIES = { unix: 1n, inet: 2n, inet6: 10n };
const AF_NETLINK = 16n;
const NETLINK_PROTOCOLS = { route: 0n, sockDiag: 4n, uevent: 15n };
const PERSONALITIES = { linux: 0n, linux32: 8n, query: 0xffff_ffffn };

function rule(names: string, action: number, ...conditions: SeccompArgCondition[]): SeccompRule {
  const anywhere = { capabilities: 0n, architectures: [] };
  return { names: names.split(/\s+/), action, conditions, includes: anywhere, excludes: anywhere };
}

function argumentIs(index: number, value: bigint): SeccompArgCondition {
  return { index, operator: 'EQ', value, other: 0n };
}

export const TEAM_PROFILE: SeccompProfile = {
  defaultAction: ERRNO | EPERM,
  rules: [
    ...Object.values(ALLOWED_CALLS).map((names) => rule(names, ALLOW)),
    rule('clone unshare', ALLOW, { index: 0, operator: 'MASKED_EQ', value: NEW_NAMESPACES, other: 0n }),
    // Fail clone3 with ENOSYS, so that programs fall back to clone. A filter cannot check the flags of clone3, because
    // they are passed in memory.
    rule('clone3', ERRNO | ENOSYS),
    ...Object.values(SOCKET_FAMILIES).map((family) => rule('socket socketpair', ALLOW, argumentIs(0, family))),
    ...Object.values(NETLINK_PROTOCOLS).map((one) =>
      rule('socket', ALLOW, argumentIs(0, AF_NETLINK), argumentIs(2, one)),
    ),
    // Fail all other sockets with EAFNOSUPPORT, which programs treat as missing kernel support.
    rule('socket socketpair', ERRNO | EAFNOSUPPORT),
    ...Object.values(PERSONALITIES).map((persona) => rule('personality', ALLOW, argumentIs(0, persona))),
  ],
};
