/*
 * Pid 1 of a container. It sets up the namespaces from inside, forks the task, reaps orphans, forwards external signals
 * to all processes and reports the task's exit. It then exits, or after a stop signal waits for the last process; the
 * kernel kills the rest of the pid namespace. It must never outlive its supervisor. With PROCESS_PID_1 it executes the
 * task instead of forking it.
 */
#define _GNU_SOURCE
#include "init.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "filesystem/binds.h"
#include "descendants.h"
#include "execute.h"
#include "files.h"
#include "filesystem/mounts.h"
#include "network/network.h"
#include "privileges.h"
#include "process-title.h"
#include "protocol.h"
#include "filesystem/root.h"
#include "rlimits.h"
#include "userns.h"

/* MS_NOSYMFOLLOW of mount(2) and ST_NOSYMFOLLOW of statvfs(3), which older headers lack. */
#define SET_NOSYMFOLLOW 256u
#define IS_NOSYMFOLLOW 0x2000u

static _Noreturn void fail(int setup, enum stage stage, const char *detail) {
  struct failure failure = {.stage = stage, .error = (uint32_t)errno};
  strncpy(failure.detail, detail, sizeof failure.detail - 1);
  write_all(setup, &failure, sizeof failure);
  _exit(1);
}

static void await_user_map(const struct init_pipes *pipes) {
  char byte;
  if (read(pipes->map_ready, &byte, 1) != 1) _exit(1);
  close(pipes->map_ready);
}

static bool is_in_sandbox(const struct plan *plan, const char *path) {
  size_t length = strlen(plan->sandbox);
  return strncmp(path, plan->sandbox, length) == 0 && path[length] == '/';
}

/*
 * Remounts while preserving existing restrictions. A remount replaces all per-mount flags except atime. The host's
 * restrictions must not be lifted, and in a user namespace the kernel refuses to.
 */
static int remount(const struct mount_step *step, const char *target) {
  struct statvfs info;
  if (statvfs(target, &info) < 0) return -1;
  unsigned long preserved = info.f_flag & (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC);
  if (info.f_flag & IS_NOSYMFOLLOW) preserved |= SET_NOSYMFOLLOW;
  return mount(NULL, target, NULL, step->flags | preserved, NULL);
}

/* Mounts at `target`, which is a /proc/self/fd path wherever a task could plant a symbolic link. */
static int mount_plain(const struct mount_step *step, const char *target) {
  const char *type = step->type[0] == '\0' ? NULL : step->type;
  const char *data = step->data[0] == '\0' ? NULL : step->data;
  return step->flags & MS_REMOUNT ? remount(step, target) : mount(step->source, target, type, step->flags, data);
}

/*
 * Opens a mount target. The agent has already resolved a volume's mount point, so links that appeared since are not
 * followed.
 */
static int open_host_target(const struct mount_step *step) {
  if (step->inside == NULL) return open(step->target, O_PATH | O_CLOEXEC);
  int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
  return root < 0 ? -1 : open_beneath(root, step->target + 1, O_PATH);
}

static int mount_one(const struct plan *plan, const struct mount_step *step) {
  bool is_bind = (step->flags & (MS_BIND | MS_REMOUNT)) == MS_BIND, in_sandbox = is_in_sandbox(plan, step->target);
  if (!is_bind && !in_sandbox) return mount_plain(step, step->target);
  char name[32];
  int target = in_sandbox ? open_through(plan->top, step->target, O_PATH) : open_host_target(step);
  if (target < 0) return -1;
  snprintf(name, sizeof name, "/proc/self/fd/%d", target);
  int result = is_bind ? bind_at(plan, step, target) : mount_plain(step, name);
  close_quietly(target);
  return result;
}

/*
 * Returns whether a failed mask can be skipped: another process's directory need not be hidden if it is missing or
 * unreachable.
 */
static bool is_needless_mask(const struct mount_step *step) {
  return (errno == ENOENT || errno == EACCES) && strcmp(step->source, "optional-mask") == 0;
}

static void make_root(const struct plan *plan, struct init_pipes *pipes) {
  char detail[248] = "";
  const char *step = detail;
  if (pipes->root < 0) pipes->root = root_open(plan, pipes->userns, detail, sizeof detail);
  if (pipes->root < 0 || root_prepare(plan, pipes->root, pipes->sys, &step) < 0) fail(pipes->setup, STAGE_ROOT, step);
}

static void enter_root(const struct plan *plan, struct init_pipes *pipes) {
  const char *step;
  if (root_enter(plan, pipes->root, &step) < 0) fail(pipes->setup, STAGE_ROOT, step);
  close(pipes->root);
  close(pipes->sys);
  pipes->has_own_root = plan->root.mount_point == NULL;
}

/*
 * Covers /proc/1/fd with links to the streams of the task, which is init's next child. Images log to /proc/1/fd/1, but
 * init must stay inaccessible to the task. If the kernel rejects the mount, only that path is unavailable.
 */
static void link_task_streams(pid_t task) {
  if (mount("fd", "/proc/1/fd", "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=4k,nr_inodes=8,mode=755") < 0) return;
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
    char path[32], target[48];
    snprintf(path, sizeof path, "/proc/1/fd/%d", fd);
    snprintf(target, sizeof target, "/proc/%d/fd/%d", task, fd);
    if (symlink(target, path) < 0) return;
  }
}

/* Predicts the task's pid, which is 2 unless a helper process has mounted the image. */
static pid_t next_pid(void) {
  char last[16];
  return read_file_at(AT_FDCWD, "/proc/sys/kernel/ns_last_pid", last, sizeof last) > 0 ? atoi(last) + 1 : 2;
}

static void build_namespaces(const struct plan *plan, struct init_pipes *pipes) {
  int setup = pipes->setup;
  /* Sysctls apply to the writer's namespaces. They are set before the mounts make /proc/sys read-only. */
  for (size_t i = 0; i < plan->sysctl_count; i++)
    if (write_file_at(AT_FDCWD, plan->sysctls[i].path, plan->sysctls[i].text) < 0)
      fail(setup, STAGE_SYSCTL, plan->sysctls[i].path);
  if (plan->clone_flags & CLONE_NEWNS) {
    if (mounts_begin(plan) < 0) fail(setup, STAGE_MOUNT, "/");
    if (plan->root.layer_count == 0 && pipes->sys >= 0 && network_mount_sysfs(pipes->sys) < 0)
      fail(setup, STAGE_MOUNT, "/sys");
    /*
     * Assemble the root before the mounts below mask the agent's directories. Volumes follow, so they cannot expose
     * those.
     */
    if (plan->root.layer_count > 0) make_root(plan, pipes);
    const char *secret;
    if (bind_open_secrets(plan, &secret) < 0) fail(setup, STAGE_MOUNT, secret);
    for (size_t i = 0; i < plan->mount_count; i++)
      if (mount_one(plan, &plan->mounts[i]) < 0 && !is_needless_mask(&plan->mounts[i]))
        fail(setup, STAGE_MOUNT, plan->mounts[i].target);
    if (plan->root.layer_count > 0) enter_root(plan, pipes);
    bind_close_sources(plan);
    bool keeps_init = plan->process_mode == PROCESS_SHELL || plan->process_mode == PROCESS_UNDER_INIT;
    if (keeps_init && getpid() == 1) link_task_streams(next_pid());
  }
  if (plan->hostname != NULL && sethostname(plan->hostname, strlen(plan->hostname)) < 0)
    fail(setup, STAGE_HOSTNAME, plan->hostname);
}

/*
 * Redirects the standard streams from the host's /dev/null to the container's own. Otherwise `chown /dev/stdin` in the
 * container would change the host's device node.
 */
static void use_own_null(const struct plan *plan, int setup) {
  int null = root_open_null(plan);
  if (null < 0) fail(setup, STAGE_STREAMS, "/dev/null");
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) dup2(null, fd);
  close(null);
}

static void become_user(const struct plan *plan, int setup) {
  for (size_t i = 0; i < plan->rlimit_count; i++) {
    const struct rlimit_step *step = &plan->rlimits[i];
    /* Only containers with Docker semantics have a process mode. Mesos fails a task whose limit cannot be set. */
    if (rlimit_apply(step, plan->process_mode != 0) < 0) fail(setup, STAGE_RLIMIT, rlimit_name(step));
  }
  if (!plan->switch_user) return;
  if (setgroups(plan->group_count, plan->groups) < 0) fail(setup, STAGE_GROUPS, "");
  if (setresgid(plan->gid, plan->gid, plan->gid) < 0) fail(setup, STAGE_USER, "group");
  if (setresuid(plan->uid, plan->uid, plan->uid) < 0) fail(setup, STAGE_USER, "user");
}

/* Resets SIGPIPE and the signal mask, which survive exec. The launcher and the supervisor reset the other signals. */
static void reset_signals(void) {
  signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Sends a descriptor over a Unix socket, with one byte of data. */
static bool send_fd(int socket, int fd) {
  union {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
  } control = {0};
  struct iovec byte = {.iov_base = "", .iov_len = 1};
  struct msghdr message = {
      .msg_iov = &byte, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
  struct cmsghdr *cmsg = CMSG_FIRSTHDR(&message);
  cmsg->cmsg_level = SOL_SOCKET;
  cmsg->cmsg_type = SCM_RIGHTS;
  cmsg->cmsg_len = CMSG_LEN(sizeof fd);
  memcpy(CMSG_DATA(cmsg), &fd, sizeof fd);
  return sendmsg(socket, &message, MSG_NOSIGNAL) == 1;
}

/* Sets IUTF8, so that backspace in canonical mode erases a character instead of a byte. */
static bool expect_utf8(int terminal) {
  struct termios settings;
  if (tcgetattr(terminal, &settings) < 0) return false;
  settings.c_iflag |= IUTF8;
  return tcsetattr(terminal, TCSANOW, &settings) == 0;
}

/* Creates the pty inside the container, so that it appears in its /dev/pts, and sends the master to the supervisor. */
static void open_terminal(const struct plan *plan, const struct init_pipes *pipes) {
  int locked = 0;
  struct winsize size = {.ws_row = plan->rows, .ws_col = plan->columns};
  /* The pty is owned by the user that opens it. */
  if (plan->switch_user) setfsuid(plan->uid);
  int other = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (other < 0 || ioctl(other, TIOCSPTLCK, &locked) < 0) fail(pipes->setup, STAGE_STREAMS, "/dev/ptmx");
  int own = ioctl(other, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (own < 0 || !expect_utf8(own) || ioctl(own, TIOCSCTTY, 0) < 0 || ioctl(own, TIOCSWINSZ, &size) < 0 ||
      !send_fd(pipes->terminal, other))
    fail(pipes->setup, STAGE_STREAMS, "terminal");
  close(other);
  if (plan->switch_user) setfsuid(0);
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) dup2(own, fd);
}

static void open_streams(const struct plan *plan, const struct init_pipes *pipes) {
  if (plan->terminal) {
    open_terminal(plan, pipes);
    return;
  }
  /* Without a pipe, stdin remains init's /dev/null. */
  if (pipes->stdin_end >= 0) dup2(pipes->stdin_end, STDIN_FILENO);
  dup2(pipes->stdout_end, STDOUT_FILENO);
  dup2(pipes->stderr_end, STDERR_FILENO);
}

/*
 * Enters the working directory while still root, because the task's user may lack access to its ancestors. Paths below
 * `top` are untrusted.
 */
static int enter_directory(const struct plan *plan, bool has_own_root) {
  if (has_own_root) return root_chdir(plan);
  if (strcmp(plan->cwd, plan->top) == 0) return chdir(plan->cwd);
  int dir = open_through(plan->top, plan->cwd, O_PATH | O_DIRECTORY);
  return dir < 0 ? -1 : fchdir(dir);
}

/* Waits until the agent has checkpointed the container. A second call returns at once. */
static void await_go(struct init_pipes *pipes) {
  char byte;
  if (pipes->go < 0) return;
  if (read(pipes->go, &byte, 1) != 1) _exit(1);
  close(pipes->go);
  pipes->go = -1;
}

/* Executes the task. It may run in init's memory (see vfork_task), so it must change nothing that init reads later. */
static _Noreturn void run_task(const struct plan *plan, struct init_pipes *pipes) {
  setsid();
  open_streams(plan, pipes);
  umask(022);
  if (privileges_limit(plan, pipes->has_own_root) < 0) fail(pipes->setup, STAGE_PRIVILEGES, "capabilities");
  become_user(plan, pipes->setup);
  if (privileges_apply(plan) < 0) fail(pipes->setup, STAGE_PRIVILEGES, "capabilities");
  /* Changing the user clears PDEATHSIG. */
  if (plan->process_mode == PROCESS_PID_1) prctl(PR_SET_PDEATHSIG, SIGKILL);
  await_go(pipes);
  reset_signals();
  /* Defense in depth: all descriptors should already be close-on-exec. */
  syscall(SYS_close_range, 3u, ~0u, CLOSE_RANGE_CLOEXEC);
  environ = plan->envp;
  const char *program = plan->program != NULL ? plan->program : plan->argv[0];
  if (privileges_filter(plan) < 0) fail(pipes->setup, STAGE_PRIVILEGES, "seccomp filter");
  execute(program, plan->argv);
  fail(pipes->setup, STAGE_EXEC, program);
}

/*
 * Whether the task may share init's memory until its exec. No less privileged process may be able to trace it in that
 * time, which excludes a container that is already running, and fs.suid_dumpable=1. A task with a terminal is excluded
 * because it must start before "go". The init of an exec session must also handle KILL_DESCENDANTS_SIGNAL until then.
 */
static bool may_vfork(const struct plan *plan) {
  char mode[2];
  return plan->join == 0 && !plan->terminal &&
         read_file_at(AT_FDCWD, "/proc/sys/fs/suid_dumpable", mode, sizeof mode) == 1 && mode[0] != '1';
}

/* Starts the task without copying init's address space. Returns its pid, or -1. */
static pid_t vfork_task(const struct plan *plan, struct init_pipes *pipes) {
  /* Init waits first, because a process that is blocked in vfork counts toward the load average. */
  await_go(pipes);
  int dumpable = prctl(PR_GET_DUMPABLE);
  pid_t task = vfork();
  if (task == 0) run_task(plan, pipes);
  /* The task's change of user has also reset init's flag. */
  if (task > 0) prctl(PR_SET_DUMPABLE, dumpable);
  return task;
}

struct watch {
  const struct plan *plan;
  pid_t task;
  struct report report;
  bool task_ended, no_children, terminating;
};

static void reap(struct watch *watch) {
  for (;;) {
    int status;
    struct rusage usage;
    pid_t pid = wait4(-1, &status, WNOHANG, &usage);
    if (pid < 0 && errno == EINTR) continue;
    watch->no_children = pid < 0;
    if (pid <= 0) return;
    if (pid != watch->task) continue;
    watch->report = (struct report){.wait_status = status, .usage = usage};
    watch->task_ended = true;
  }
}

/*
 * Whether a signal came from outside the container: from pid 0 in a pid namespace, otherwise from a process that is not
 * a descendant.
 */
static bool is_from_outside(const struct signalfd_siginfo *info) {
  if (info->ssi_code != SI_USER) return false;
  if (getpid() == 1) return info->ssi_pid == 0;
  pid_t at = (pid_t)info->ssi_pid;
  while (at > 1 && at != getpid()) at = parent_of(at);
  return at == 0 || at == 1;
}

/*
 * Handles pending signals and returns whether there were any. Without a pid namespace, the agent signals each process
 * itself, starting with init.
 */
static bool handle_signals(struct watch *watch, int signals) {
  struct signalfd_siginfo info;
  bool any = false;
  while (read(signals, &info, sizeof info) == sizeof info) {
    any = true;
    if (info.ssi_signo == KILL_DESCENDANTS_SIGNAL && kills_own_descendants(watch->plan)) {
      kill_descendants();
      _exit(0);
    }
    if (info.ssi_signo == SIGCHLD || !is_from_outside(&info)) continue;
    if (watch->plan->process_mode == PROCESS_UNDER_INIT) {
      if (!watch->task_ended) kill(watch->task, (int)info.ssi_signo);
      continue;
    }
    if (info.ssi_signo == watch->plan->stop_signal) watch->terminating = true;
    if (getpid() == 1) kill(-1, (int)info.ssi_signo);
  }
  return any;
}

/*
 * Init's main loop. It exits with the task, except that after a stop signal the other processes may finish until the
 * agent kills them. The task's exit is reported immediately, because init may be killed.
 */
static _Noreturn void serve_task(const struct plan *plan, pid_t task, int signals, int report_pipe) {
  struct watch watch = {.plan = plan, .task = task};
  for (bool reported = false;;) {
    reap(&watch);
    /* Read signals after reaping, so that a SIGTERM that killed the task has been seen. */
    bool any = handle_signals(&watch, signals);
    bool done = watch.task_ended && (watch.no_children || !watch.terminating);
    if (done || (watch.task_ended && !reported)) {
      watch.report.finished_ms = wall_clock_ms();
      write_all(report_pipe, &watch.report, sizeof watch.report);
      reported = true;
    }
    if (done) {
      if (kills_own_descendants(plan)) watch.report.killed_descendants = kill_descendants();
      if (watch.report.killed_descendants > 0) write_all(report_pipe, &watch.report, sizeof watch.report);
      _exit(0);
    }
    struct pollfd signal = {.fd = signals, .events = POLLIN};
    if (!any) poll(&signal, 1, -1);
  }
}

/*
 * Becomes the container's root, which is unprivileged on the host. The change of user resets the dumpable flag and
 * PDEATHSIG, so both are set again.
 */
static void enter_user_namespace(struct init_pipes *pipes) {
  if (userns_enter(pipes->userns) < 0) fail(pipes->setup, STAGE_USER_MAP, "");
  prctl(PR_SET_DUMPABLE, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  close(pipes->userns);
}

_Noreturn void init_run(const struct plan *plan, struct init_pipes *pipes) {
  int keep[] = {pipes->setup,      pipes->report,     pipes->go,        pipes->map_ready,
                pipes->stdout_end, pipes->stderr_end, pipes->stdin_end, pipes->terminal,
                pipes->root,       pipes->sys,        pipes->userns};
  close_all_but(keep, sizeof keep / sizeof *keep);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  title_set("mesoctl-init", "");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (pipes->map_ready >= 0) await_user_map(pipes);
  if (pipes->userns >= 0 && userns_set_fs_ids(plan) < 0) fail(pipes->setup, STAGE_USER_MAP, "");
  bind_set_userns(pipes->userns);
  /* An agent without root could not join a non-dumpable init. The task has fewer capabilities than init, so it still cannot trace it. */
  bool is_rootless = pipes->map_ready >= 0;
  if (!is_rootless) prctl(PR_SET_DUMPABLE, 0);
  bool uses_vfork = may_vfork(plan);
  build_namespaces(plan, pipes);
  if (pipes->has_own_root || plan->root.mount_point != NULL) use_own_null(plan, pipes->setup);
  if (enter_directory(plan, pipes->has_own_root) < 0)
    fail(pipes->setup, STAGE_CHDIR, pipes->has_own_root ? plan->root.cwd : plan->cwd);
  if (pipes->userns >= 0 || pipes->has_own_userns) enter_user_namespace(pipes);
  if (plan->process_mode == PROCESS_PID_1) run_task(plan, pipes);
  sigset_t all;
  sigfillset(&all);
  int signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
  if (signals < 0) fail(pipes->setup, STAGE_FORK, "");
  if (kills_own_descendants(plan)) prctl(PR_SET_PDEATHSIG, KILL_DESCENDANTS_SIGNAL);
  pid_t task = uses_vfork ? vfork_task(plan, pipes) : fork();
  if (task < 0) fail(pipes->setup, STAGE_FORK, "");
  if (task == 0) run_task(plan, pipes);
  close(pipes->setup);
  close(pipes->go);
  close(pipes->stdout_end);
  close(pipes->stderr_end);
  close(pipes->stdin_end);
  close(pipes->terminal);
  serve_task(plan, task, signals, pipes->report);
}

/* Returns the CLONE_NEW* flags of the namespaces in which `pid` differs from this process. */
static uint64_t find_other_namespaces(pid_t pid, int setup) {
  static const struct {
    const char *name;
    uint64_t flag;
  } kinds[] = {{"user", CLONE_NEWUSER}, {"mnt", CLONE_NEWNS}, {"pid", CLONE_NEWPID}, {"ipc", CLONE_NEWIPC},
               {"uts", CLONE_NEWUTS}, {"net", CLONE_NEWNET}, {"cgroup", CLONE_NEWCGROUP}};
  uint64_t flags = 0;
  for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
    char own[32], other[48];
    struct stat mine, theirs;
    snprintf(own, sizeof own, "/proc/self/ns/%s", kinds[i].name);
    snprintf(other, sizeof other, "/proc/%d/ns/%s", pid, kinds[i].name);
    if (stat(own, &mine) < 0) continue;
    /* Skipping an unreadable namespace would run the command outside the container. */
    if (stat(other, &theirs) < 0) fail(setup, STAGE_JOIN, "");
    if (mine.st_ino != theirs.st_ino) flags |= kinds[i].flag;
  }
  return flags;
}

_Noreturn void init_join(const struct plan *plan, struct init_pipes *pipes, int pid_pipe) {
  int target = (int)syscall(SYS_pidfd_open, plan->join, 0);
  /* Check the start time after opening the pidfd, because the pid may have been reused. */
  if (target >= 0 && start_ticks_of(plan->join) != plan->join_ticks) errno = ESRCH, target = -1;
  if (target < 0) fail(pipes->setup, STAGE_JOIN, "");
  uint64_t flags = find_other_namespaces(plan->join, pipes->setup);
  struct stat before, now;
  bool seen = stat("/", &before) == 0;
  pipes->has_own_userns = (flags & CLONE_NEWUSER) && geteuid() == 0;
  /* Prevent processes in the container from tracing this one. */
  prctl(PR_SET_DUMPABLE, 0);
  if (flags != 0 && setns(target, (int)flags) < 0) fail(pipes->setup, STAGE_JOIN, "");
  seen = seen && stat("/", &now) == 0;
  pipes->has_own_root = plan->root.cwd != NULL && seen && (now.st_dev != before.st_dev || now.st_ino != before.st_ino);
  struct clone_args args = {.flags = CLONE_PARENT};
  pid_t pid = (pid_t)syscall(SYS_clone3, &args, sizeof args);
  if (pid < 0) fail(pipes->setup, STAGE_JOIN, "");
  if (pid == 0) init_run(plan, pipes);
  _exit(write_all(pid_pipe, &pid, sizeof pid) < 0);
}
