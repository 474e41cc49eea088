/*
 * Enters a container's network namespace.
 *
 * Do not include <sys/mount.h>: older C libraries lack the new mount API, and newer ones conflict with the kernel
 * header.
 */
#define _GNU_SOURCE
#include "network.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "binds.h"
#include "files.h"

int network_enter(const char *path) {
  int namespace = open(path, O_RDONLY | O_CLOEXEC);
  int result = namespace < 0 ? -1 : setns(namespace, CLONE_NEWNET);
  close_quietly(namespace);
  return result;
}

int network_enter_rootless(pid_t init) {
  int process = (int)syscall(SYS_pidfd_open, init, 0);
  int result = process < 0 ? -1 : setns(process, CLONE_NEWUSER | CLONE_NEWNET);
  close_quietly(process);
  if (result == 0) write_file_at(AT_FDCWD, "/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
  return result;
}

/* Common mount points below /sys. */
static const char *const places[] = {"/sys/fs/cgroup",          "/sys/fs/bpf",         "/sys/fs/pstore",
                                     "/sys/fs/fuse/connections", "/sys/kernel/config",  "/sys/kernel/debug",
                                     "/sys/kernel/security",     "/sys/kernel/tracing", "/sys/firmware/efi/efivars"};
#define PLACES (sizeof places / sizeof *places)

static int copy_of(const char *path, dev_t around) {
  struct stat facts;
  int source = open(path, O_PATH | O_CLOEXEC);
  int copy = source < 0 || fstat(source, &facts) < 0 || facts.st_dev == around ? -1 : bind_clone(source, MS_REC);
  close_quietly(source);
  return copy;
}

static int attach_at(const char *path, int tree) {
  int place = open(path, O_PATH | O_CLOEXEC);
  int result = place < 0 ? -1 : bind_attach(tree, place);
  close_quietly(place);
  return result;
}

int network_show(int sys) {
  int copies[PLACES];
  struct stat facts;
  if (stat("/sys", &facts) < 0) return -1;
  for (size_t i = 0; i < PLACES; i++) copies[i] = copy_of(places[i], facts.st_dev);
  int result = attach_at("/sys", sys);
  for (size_t i = 0; i < PLACES; i++) {
    if (copies[i] >= 0 && result == 0) result = attach_at(places[i], copies[i]);
    close_quietly(copies[i]);
  }
  return result;
}
