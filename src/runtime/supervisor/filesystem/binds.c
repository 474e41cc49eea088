/*
 * Do not include <sys/mount.h>: older C libraries lack the new mount API, and newer ones conflict with the kernel
 * header.
 */
#define _GNU_SOURCE
#include "filesystem/binds.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "files.h"
#include "protocol.h"

static int container_userns = -1;

int bind_source(const struct plan *plan, const struct mount_step *step) {
  if (step->source_fd >= 0) return fcntl(step->source_fd, F_DUPFD_CLOEXEC, 0);
  if (step->inside == NULL) return open(step->source, O_PATH | O_CLOEXEC);
  int dir = open_through(plan->top, step->source, O_PATH | O_DIRECTORY);
  return dir < 0 ? -1 : open_beneath(dir, step->inside, O_PATH);
}

/* Indexes the mounts on the host's file system, followed by those in the root. Returns NULL after the last. */
static struct mount_step *step_at(const struct plan *plan, size_t index) {
  if (index < plan->mount_count) return &plan->mounts[index];
  index -= plan->mount_count;
  return index < plan->root.mount_count ? &plan->root.mounts[index] : NULL;
}

int bind_open_secrets(const struct plan *plan, const char **detail) {
  struct mount_step *step;
  for (size_t i = 0; (step = step_at(plan, i)) != NULL; i++) {
    if (!(step->flags & MOUNT_SECRET)) continue;
    *detail = step->target;
    step->source_fd = open(step->source, O_PATH | O_CLOEXEC);
    if (step->source_fd < 0) return -1;
  }
  return 0;
}

static int copy_device(const char *source, int nodes, size_t index) {
  char name[24];
  struct stat host;
  snprintf(name, sizeof name, "%zu", index);
  bool ok = stat(source, &host) == 0 && (S_ISCHR(host.st_mode) || S_ISBLK(host.st_mode)) &&
            mknodat(nodes, name, host.st_mode, host.st_rdev) == 0 &&
            fchownat(nodes, name, host.st_uid, host.st_gid, 0) == 0 && fchmodat(nodes, name, host.st_mode & 0777, 0) == 0;
  return ok ? openat(nodes, name, O_PATH | O_CLOEXEC) : -1;
}

void bind_copy_devices(const struct plan *plan, int nodes) {
  struct mount_step *step;
  for (size_t i = 0; (step = step_at(plan, i)) != NULL; i++) {
    if (!(step->flags & MOUNT_DEVICE)) continue;
    step->source_fd = copy_device(step->source, nodes, i);
    if (step->source_fd < 0) step->flags |= MS_RDONLY;
  }
}

void bind_close_sources(const struct plan *plan) {
  struct mount_step *step;
  for (size_t i = 0; (step = step_at(plan, i)) != NULL; i++) {
    if (step->source_fd >= 0) close(step->source_fd);
    close_quietly(step->mount_fd);
    step->source_fd = step->mount_fd = -1;
  }
}

void bind_set_userns(int userns) {
  container_userns = userns;
}

static int clone_with(int source, uint64_t flags, struct mount_attr wanted) {
  unsigned int depth = flags & MS_REC ? AT_RECURSIVE : 0;
  int tree = (int)syscall(SYS_open_tree, source, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | depth);
  wanted.attr_set |= flags & PER_MOUNT_FLAGS;
  wanted.propagation = flags & MS_PRIVATE;
  if (tree < 0 || (wanted.attr_set | wanted.propagation) == 0 ||
      syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | depth, &wanted, sizeof wanted) == 0)
    return tree;
  close_quietly(tree);
  return -1;
}

int bind_clone(int source, uint64_t flags) {
  if (flags & MOUNT_IDMAPPED) return bind_idmapped(source, flags, container_userns);
  int tree = clone_with(source, flags, (struct mount_attr){0});
  if (tree >= 0 && (flags & MOUNT_SECRET)) {
    /* /run is often noexec, which would override the file's mode. Only root on the host can lift that. */
    struct mount_attr executable = {.attr_clr = MOUNT_ATTR_NOEXEC};
    syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &executable, sizeof executable);
  }
  return tree;
}

int bind_idmapped(int source, uint64_t flags, int userns) {
  return clone_with(source, flags, (struct mount_attr){.attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)userns});
}

int bind_make_read_only(int mount) {
  struct mount_attr wanted = {.attr_set = MOUNT_ATTR_RDONLY};
  return (int)syscall(SYS_mount_setattr, mount, "", AT_EMPTY_PATH, &wanted, sizeof wanted);
}

int bind_attach(int tree, int target) {
  return (int)syscall(SYS_move_mount, tree, "", target, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
}

int bind_at(const struct plan *plan, const struct mount_step *step, int target) {
  int source = bind_source(plan, step);
  int tree = source < 0 ? -1 : bind_clone(source, step->flags);
  int result = tree < 0 ? -1 : bind_attach(tree, target);
  close_quietly(source);
  close_quietly(tree);
  return result;
}
