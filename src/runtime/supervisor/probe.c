/*
 * Probes kernel features by trying them in a child: namespaces, mounts, dropping privileges and cloning into a cgroup.
 * Nothing outlives the child. Without root the probes run in a user namespace, as a launch would.
 */
#define _GNU_SOURCE
#include "probe.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/bpf.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/sched.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "filesystem/binds.h"
#include "cgroup.h"
#include "filesystem/devices.h"
#include "files.h"
#include "network/listeners.h"
#include "filesystem/project-quotas.h"
#include "userns.h"

struct attempt {
  const char *name;
  uint64_t flags;
  int (*inside)(void);
};

static int mount_private(void) {
  return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
}

static int mount_proc(void) {
  if (mount_private() < 0) return -1;
  return mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL);
}

static int drop_capability(void) {
  return prctl(PR_CAPBSET_DROP, CAP_WAKE_ALARM, 0, 0, 0);
}

/* Installs a seccomp filter that allows everything. */
static int set_filter(void) {
  struct sock_filter pass = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  struct sock_fprog program = {.len = 1, .filter = &pass};
  return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &program);
}

/* Loads a device program that allows everything. */
static int load_device_program(void) {
  const struct bpf_insn allow[] = {{.code = BPF_ALU64 | BPF_MOV | BPF_K, .imm = 1}, {.code = BPF_JMP | BPF_EXIT}};
  return devices_load(allow, sizeof allow);
}

static int no_op(void) {
  return 0;
}

/* Runs one probe in a child and returns its errno. */
static int try(const struct attempt *attempt, int cgroup) {
  int result[2], error = EPROTO;
  if (pipe2(result, O_CLOEXEC) < 0) return errno;
  struct clone_args args = {.flags = attempt->flags, .exit_signal = SIGCHLD};
  if (geteuid() != 0 && cgroup < 0) args.flags |= CLONE_NEWUSER;
  if (cgroup >= 0) {
    args.flags |= CLONE_INTO_CGROUP;
    args.cgroup = (uint64_t)cgroup;
  }
  long pid = syscall(SYS_clone3, &args, sizeof args);
  if (pid < 0) {
    error = errno;
  } else if (pid == 0) {
    int inside = attempt->inside() < 0 ? errno : 0;
    write_all(result[1], &inside, sizeof inside);
    _exit(0);
  } else {
    waitpid((pid_t)pid, NULL, 0);
    if (read(result[0], &error, sizeof error) != sizeof error) error = EPROTO;
  }
  close(result[0]);
  close(result[1]);
  return error;
}

static int try_cgroup(const char *parent) {
  char path[4096];
  snprintf(path, sizeof path, "%s/probe-%d", parent, getpid());
  int dir = cgroup_create(path);
  if (dir < 0) return errno;
  const struct attempt attempt = {"cgroup", 0, no_op};
  int error = try(&attempt, dir);
  if (error == 0 && cgroup_kill(dir) < 0) error = errno;
  close(dir);
  cgroup_remove(path, true);
  return error;
}

int probe(const char *cgroup_parent, const char *directory) {
  static const struct attempt attempts[] = {
      {"user", CLONE_NEWUSER, no_op},
      {"mnt", CLONE_NEWNS, mount_private},
      {"pid", CLONE_NEWPID | CLONE_NEWNS, mount_proc},
      {"ipc", CLONE_NEWIPC, no_op},
      {"uts", CLONE_NEWUTS, no_op},
      {"cgroup", CLONE_NEWCGROUP, no_op},
      {"capabilities", 0, drop_capability},
      {"seccomp", 0, set_filter},
      {"listeners", CLONE_NEWNET, listeners_probe},
      {"devices", 0, load_device_program},
  };
  for (size_t i = 0; i < sizeof attempts / sizeof *attempts; i++)
    printf("%s %d\n", attempts[i].name, try(&attempts[i], -1));
  if (directory[0] != '\0') printf("projects %d\n", projects_probe(directory));
  if (cgroup_parent[0] != '\0') printf("tracking %d\n", try_cgroup(cgroup_parent));
  return fflush(stdout) == 0 ? 0 : 1;
}

int probe_ids(char *const directories[]) {
  char map[] = "0 1 1";
  const struct plan plan = {.uid_map = map, .gid_map = map};
  int userns = userns_create(&plan), error = 0;
  if (userns < 0) {
    perror("cannot create a user namespace");
    return 1;
  }
  for (; error == 0 && *directories != NULL; directories++) {
    int source = open(*directories, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int tree = source < 0 ? -1 : bind_idmapped(source, MS_REC, userns);
    if (tree < 0) {
      error = errno;
      printf("%d %s\n", error, *directories);
    }
    close_quietly(source);
    close_quietly(tree);
  }
  close(userns);
  return fflush(stdout) == 0 ? 0 : 1;
}

int probe_search(char *const args[]) {
  uid_t uid = (uid_t)strtoul(args[0], NULL, 10);
  static gid_t groups[65536];
  size_t count = 0;
  for (char *at = args[1]; *at != '\0' && count < sizeof groups / sizeof *groups; at += *at == ',')
    groups[count++] = (gid_t)strtoul(at, &at, 10);
  if (setgroups(count, groups) < 0 || setgid(groups[0]) < 0) {
    perror("cannot assume the groups of the user");
    return 1;
  }
  for (int index = 0; args[2 + index] != NULL; index++) {
    int dir = open(args[2 + index], O_PATH | O_DIRECTORY | O_CLOEXEC);
    /* A nonzero file system uid suspends the capabilities that override permissions. */
    setfsuid(uid);
    if ((uid_t)setfsuid((uid_t)-1) != uid) {
      fputs("cannot assume the uid of the user\n", stderr);
      return 1;
    }
    /* Retry as the user, because a network file system may deny root access that it grants to the user. */
    if (dir < 0) dir = open(args[2 + index], O_PATH | O_DIRECTORY | O_CLOEXEC);
    int self = dir < 0 ? -1 : openat(dir, ".", O_PATH | O_CLOEXEC);
    if (self < 0) return printf("%d %d\n", errno, index) < 0 || fflush(stdout) != 0;
    setfsuid(0);
    close(self);
    close(dir);
  }
  return 0;
}
