/*
 * Assembles a container's root file system. The image is untrusted: every path is resolved with the image as "/", and
 * missing ones are created there. Mounts use open descriptors, so their paths cannot be swapped.
 *
 * Do not include <sys/mount.h>: older C libraries lack the new mount API, and newer ones conflict with the kernel
 * header.
 */
#define _GNU_SOURCE
#include "filesystem/root.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/mount.h>
#include <linux/openat2.h>
#include <linux/sched.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include "filesystem/binds.h"
#include "files.h"
#include "filesystem/populate.h"
#include "protocol.h"

/* Maximum attempts to resolve a path during concurrent mounts and renames. */
#define MAX_WALKS 10000
/* Maximum overlay layers. The agent copies images that have more. */
#define MAX_LAYERS 200
/* Size of the lowerdir list, which names each layer by a descriptor of at most three digits. */
#define LIST_BYTES (4 * MAX_LAYERS)
/* The number of layers that fit in a 255-byte fsconfig option. */
#define MAX_NAMED_LAYERS 64
/* The value of MNT_DETACH. */
#define DETACH 2

struct error_buf {
  char *text;
  size_t size;
};

static bool set_option(int fs, const char *name, const char *value) {
  return syscall(SYS_fsconfig, fs, value == NULL ? FSCONFIG_SET_FLAG : FSCONFIG_SET_STRING, name, value, 0) == 0;
}

struct overlay {
  char layers[LIST_BYTES], upper[32], work[32];
  uint64_t flags;
  bool is_rootless;
};

/*
 * Overlay options. Directories are named by descriptor, relative to /proc/self/fd, because paths would not fit and the
 * container could read them. `volatile` skips syncs, as nothing outlives the container. The others stop a crafted layer
 * from exposing other files on the disk.
 */
static const char *const overlay_options[][2] = {{"volatile", NULL}, {"index", "off"}, {"metacopy", "off"},
                                                 {"redirect_dir", "nofollow"}, {"userxattr", NULL}};

static size_t option_count(const struct overlay *overlay) {
  /* The last option is only for rootless agents. */
  return sizeof overlay_options / sizeof *overlay_options - !overlay->is_rootless;
}

static bool configure(int fs, const struct overlay *overlay) {
  bool ok = set_option(fs, "source", "image") && set_option(fs, "lowerdir", overlay->layers) &&
            set_option(fs, "upperdir", overlay->upper) && set_option(fs, "workdir", overlay->work);
  for (size_t i = 0; ok && i < option_count(overlay); i++)
    ok = set_option(fs, overlay_options[i][0], overlay_options[i][1]);
  return ok && syscall(SYS_fsconfig, fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0;
}

static int make_overlay(const struct overlay *overlay, struct error_buf detail) {
  int mount = -1, fs = (int)syscall(SYS_fsopen, "overlay", FSOPEN_CLOEXEC);
  if (fs < 0) return -1;
  if (configure(fs, overlay)) {
    mount = (int)syscall(SYS_fsmount, fs, FSMOUNT_CLOEXEC, overlay->flags & PER_MOUNT_FLAGS);
  } else {
    int error = errno;
    /* Read the kernel's error message. Before Linux 6.5 it only appears in the kernel log. */
    ssize_t got = read(fs, detail.text, detail.size - 1);
    if (got > 0) detail.text[got] = '\0';
    errno = error;
  }
  close_quietly(fs);
  return mount;
}

/* Mounts many layers with mount(2), which accepts a page of options but needs a mount point. */
static int make_wide_overlay(const struct overlay *overlay, const char *target) {
  char data[LIST_BYTES + 256];
  int length = snprintf(data, sizeof data, "lowerdir=%s,upperdir=%s,workdir=%s", overlay->layers, overlay->upper, overlay->work);
  for (size_t i = 0; i < option_count(overlay); i++) {
    const char *name = overlay_options[i][0], *value = overlay_options[i][1];
    length += snprintf(data + length, sizeof data - (size_t)length, value ? ",%s=%s" : ",%s", name, value);
  }
  if (syscall(SYS_mount, "image", target, "overlay", overlay->flags, data) < 0) return -1;
  int mounted = open(target, O_PATH | O_DIRECTORY | O_CLOEXEC);
  int tree = mounted < 0 ? -1 : bind_clone(mounted, 0);
  close_quietly(mounted);
  return tree;
}

/*
 * Opens an overlay directory, idmapped if `userns` is set. Overlayfs rejects detached mounts, so idmapped ones are
 * stacked on the container's record directory.
 */
static int open_branch(const struct plan *plan, const char *path, int userns, struct error_buf detail) {
  int branch = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (branch < 0) snprintf(detail.text, detail.size, "%s", path);
  if (branch < 0 || userns < 0) return branch;
  int mapped = bind_idmapped(branch, 0, userns);
  if (mapped < 0) snprintf(detail.text, detail.size, "ID-mapped mounts are not supported for %s", path);
  close_quietly(branch);
  int target = mapped < 0 ? -1 : open(plan->record_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (target >= 0 && bind_attach(mapped, target) == 0) {
    close(target);
    return mapped;
  }
  close_quietly(target);
  close_quietly(mapped);
  return -1;
}

/* Opens the writable layer and creates its upper and work directories. */
static int open_changes(const struct plan *plan, int userns, struct error_buf detail) {
  int changes = open_branch(plan, plan->root.changes, userns, detail);
  if (changes < 0) return -1;
  mkdirat(changes, "upper", 0755);
  mkdirat(changes, "work", 0700);
  /* An aborted launch leaves this marker, with which the kernel refuses to mount again. */
  unlinkat(changes, "work/work/incompat/volatile/dirty", 0);
  unlinkat(changes, "work/work/incompat/volatile", AT_REMOVEDIR);
  return changes;
}

/* Opens the layers topmost first, as the kernel expects. Returns the number opened. */
static size_t open_layers(const struct plan *plan, int userns, int *opened, char *list, struct error_buf detail) {
  const struct root_plan *root = &plan->root;
  size_t count = 0;
  for (size_t length = 0; count < root->layer_count; count++) {
    opened[count] = open_branch(plan, root->layers[root->layer_count - 1 - count], userns, detail);
    if (opened[count] < 0) return count;
    length += (size_t)snprintf(list + length, LIST_BYTES - length, "%s%d", count > 0 ? ":" : "", opened[count]);
  }
  return count;
}

static int open_overlay(const struct plan *plan, int userns, struct error_buf detail) {
  const struct root_plan *root = &plan->root;
  /* The user of a rootless agent may be mapped to root. Only such an agent denies setgroups. */
  struct overlay overlay = {.flags = root->flags, .is_rootless = geteuid() != 0 || plan->deny_setgroups};
  int opened[MAX_LAYERS], mount = -1, changes = open_changes(plan, userns, detail);
  if (changes < 0) return -1;
  snprintf(overlay.upper, sizeof overlay.upper, "%d/upper", changes);
  snprintf(overlay.work, sizeof overlay.work, "%d/work", changes);
  size_t count = open_layers(plan, userns, opened, overlay.layers, detail);
  if (count == root->layer_count && chdir("/proc/self/fd") == 0)
    mount = count <= MAX_NAMED_LAYERS ? make_overlay(&overlay, detail) : make_wide_overlay(&overlay, plan->record_dir);
  int error = errno;
  for (size_t i = 0; i < count; i++) close(opened[i]);
  close(changes);
  (void)!chdir("/");
  while (userns >= 0 && syscall(SYS_umount2, plan->record_dir, DETACH) == 0) continue;
  errno = error;
  return mount;
}

/* Creates the overlay in a short-lived child that has its own mount namespace but shares the descriptor table. */
static int open_overlay_in_child(const struct plan *plan, int userns, struct error_buf detail) {
  int result = open("/", O_PATH | O_CLOEXEC);
  struct clone_args args = {.flags = CLONE_FILES, .exit_signal = SIGCHLD};
  pid_t pid = result < 0 ? -1 : (pid_t)syscall(SYS_clone3, &args, sizeof args);
  if (pid == 0) {
    bool ready = unshare(CLONE_NEWNS) == 0 && syscall(SYS_mount, NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
    int tree = ready ? open_overlay(plan, userns, detail) : -1;
    bool ok = tree >= 0 && dup3(tree, result, O_CLOEXEC) >= 0;
    int error = errno;
    close(tree);
    _exit(ok ? 0 : error);
  }
  int status = 0;
  if (pid > 0 && waitpid(pid, &status, 0) == pid && status == 0) return result;
  if (pid > 0) errno = WIFEXITED(status) ? WEXITSTATUS(status) : ECANCELED;
  close_quietly(result);
  return -1;
}

int root_open(const struct plan *plan, int userns, char *detail, size_t size) {
  const struct root_plan *root = &plan->root;
  if (root->changes != NULL) {
    struct error_buf error_buf = {detail, size};
    snprintf(detail, size, "overlay of %zu layers", root->layer_count);
    errno = E2BIG;
    if (root->layer_count > MAX_LAYERS) return -1;
    return root->layer_count <= MAX_NAMED_LAYERS ? open_overlay(plan, userns, error_buf)
                                                 : open_overlay_in_child(plan, userns, error_buf);
  }
  int own = open(root->layers[0], O_PATH | O_DIRECTORY | O_CLOEXEC);
  int mount = -1;
  if (own >= 0) mount = userns < 0 ? bind_clone(own, root->flags) : bind_idmapped(own, root->flags, userns);
  close_quietly(own);
  return mount;
}

int root_open_sys(bool locked) {
  struct statvfs host;
  bool writable = !locked && statvfs("/sys", &host) == 0 && !(host.f_flag & ST_RDONLY);
  uint64_t flags = writable ? PER_MOUNT_FLAGS & ~(uint64_t)MOUNT_ATTR_RDONLY : PER_MOUNT_FLAGS;
  int mount = -1, fs = (int)syscall(SYS_fsopen, "sysfs", FSOPEN_CLOEXEC);
  if (fs >= 0 && syscall(SYS_fsconfig, fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
    mount = (int)syscall(SYS_fsmount, fs, FSMOUNT_CLOEXEC, flags);
  close_quietly(fs);
  return mount;
}

/* Opens a path inside `root`. Retries on EAGAIN, which ".." causes during any concurrent mount or rename. */
static int open_in(int root, const char *path, uint64_t flags, uint64_t resolve) {
  struct open_how how = {.flags = flags | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS | resolve};
  for (int attempt = 1;; attempt++) {
    int found = (int)syscall(SYS_openat2, root, path, &how, sizeof how);
    if (found >= 0 || errno != EAGAIN || attempt == MAX_WALKS) return found;
    sched_yield();
  }
}

static int find_in(int root, const char *path) {
  return open_in(root, path, O_PATH, 0);
}

/* A dangling link in the image is replaced. One in a volume is the user's data, so it stays and the call fails. */
enum dangling_links { REPLACE_LINKS, KEEP_LINKS };

static int make_entry(int dir, const char *name, bool is_directory, enum dangling_links links) {
  if (links == REPLACE_LINKS) unlinkat(dir, name, 0);
  int made = is_directory ? mkdirat(dir, name, 0755) : mknodat(dir, name, S_IFREG | 0644, 0);
  return made < 0 ? -1 : openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

/* Opens an absolute path in `root`, creating it and its parents if needed. */
static int make_path(int root, const char *path, bool is_directory, enum dangling_links links) {
  char prefix[PATH_MAX];
  int found = find_in(root, path);
  if (found >= 0 || errno != ENOENT || strlen(path) >= sizeof prefix) return found;
  strcpy(prefix, path);
  int parent = find_in(root, "/");
  for (char *name = prefix + 1; parent >= 0;) {
    char *end = strchrnul(name, '/');
    bool is_last = *end == '\0';
    *end = '\0';
    found = find_in(root, prefix);
    if (found < 0 && errno == ENOENT) found = make_entry(parent, name, !is_last || is_directory, links);
    /* Another task that shares the volume may have just created it. */
    if (found < 0 && errno == EEXIST) found = find_in(root, prefix);
    close_quietly(parent);
    if (is_last) return found;
    *end = '/';
    name = end + 1;
    parent = found;
  }
  return -1;
}

/* Creates a mount point in the image. Call it only before the volumes are mounted. */
static int make_target(int root, const char *path, bool is_directory) {
  return make_path(root, path, is_directory, REPLACE_LINKS);
}

/*
 * Opens the entry `name` in a task-controlled directory. If the entry is missing, creates it with the same owner as the
 * directory, so that tasks can replace it.
 */
static int make_owned_entry(int dir, const char *name, bool is_directory) {
  struct stat parent;
  if (fstat(dir, &parent) < 0) return -1;
  mode_t mask = umask(0);
  int made = is_directory ? mkdirat(dir, name, parent.st_mode & 01777) : mknodat(dir, name, S_IFREG | 0644, 0);
  umask(mask);
  if (made < 0 && errno != EEXIST) return -1;
  /* If a file's mount point is a symlink, the mount covers the link itself. */
  int flags = O_PATH | (is_directory ? O_DIRECTORY : O_NOFOLLOW);
  int found = open_in(dir, name, (uint64_t)flags, RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
  /* Errors are ignored, because some file systems do not allow chown. */
  if (made == 0 && found >= 0) (void)!fchownat(found, "", parent.st_uid, parent.st_gid, AT_EMPTY_PATH);
  return found;
}

/* Opens or creates the target of a MOUNT_BENEATH step. */
static int make_beneath(const struct root_plan *own, const struct mount_step *step, bool is_directory) {
  char rest[PATH_MAX];
  int outer = -1;
  size_t longest = 0;
  for (const struct mount_step *other = own->mounts; other < step; other++) {
    size_t length = strlen(other->target);
    bool encloses = strncmp(step->target, other->target, length) == 0 && step->target[length] == '/';
    if (other->mount_fd >= 0 && encloses && length >= longest) outer = other->mount_fd, longest = length;
  }
  snprintf(rest, sizeof rest, "%s", step->target + longest + 1);
  int dir = fcntl(outer, F_DUPFD_CLOEXEC, 0);
  for (char *next = rest; dir >= 0 && next != NULL;) {
    const char *name = strsep(&next, "/");
    int found = make_owned_entry(dir, name, next != NULL || is_directory);
    close_quietly(dir);
    dir = found;
  }
  return dir;
}

/* Opens the target of a mount, and creates it where that is allowed. */
static int open_target(const struct plan *plan, int root, const struct mount_step *step, bool is_directory) {
  if (step->inside == NULL) return make_target(root, step->target, is_directory);
  if (step->flags & MOUNT_BENEATH) return make_beneath(&plan->root, step, is_directory);
  return step->flags & MOUNT_NESTS ? make_path(root, step->target, is_directory, KEEP_LINKS) : find_in(root, step->target);
}

static int bind_in(const struct plan *plan, int root, struct mount_step *step) {
  /* Without a source, bind the target onto itself to change its flags. */
  int source = step->source[0] == '\0' ? find_in(root, step->target) : bind_source(plan, step);
  int tree = source < 0 ? -1 : bind_clone(source, step->flags);
  struct stat info;
  int target = tree < 0 || fstat(source, &info) < 0 ? -1 : open_target(plan, root, step, S_ISDIR(info.st_mode));
  int result = target < 0 ? -1 : bind_attach(tree, target);
  close_quietly(source);
  close_quietly(target);
  if (step->inside != NULL) step->mount_fd = tree;
  else close_quietly(tree);
  return result;
}

/*
 * Mounts a task's tmpfs, which stays writable until all mount points exist. As with runc, its default mode is that of
 * the directory that it covers.
 */
static int mount_tmpfs(const struct plan *plan, int root, struct mount_step *step) {
  char options[256], mode[8];
  struct stat info;
  int existing = find_in(root, step->target);
  snprintf(mode, sizeof mode, "%o", existing >= 0 && fstat(existing, &info) == 0 ? info.st_mode & 07777 : 01777);
  close_quietly(existing);
  int target = open_target(plan, root, step, true);
  int fs = target < 0 ? -1 : (int)syscall(SYS_fsopen, "tmpfs", FSOPEN_CLOEXEC);
  bool ok = fs >= 0 && set_option(fs, "source", "tmpfs") && set_option(fs, "mode", mode);
  snprintf(options, sizeof options, "%s", step->data);
  for (char *next = options; ok && next != NULL && *next != '\0';) {
    char *value = strsep(&next, ",");
    const char *name = strsep(&value, "=");
    ok = set_option(fs, name, value);
  }
  if (ok && syscall(SYS_fsconfig, fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
    step->mount_fd = (int)syscall(SYS_fsmount, fs, FSMOUNT_CLOEXEC, step->flags & PER_MOUNT_FLAGS & ~(uint64_t)MS_RDONLY);
  int result = step->mount_fd < 0 ? -1 : bind_attach(step->mount_fd, target);
  close_quietly(fs);
  close_quietly(target);
  return result;
}

static int mount_in(const struct plan *plan, int root, struct mount_step *step) {
  if (step->flags & MS_BIND) return bind_in(plan, root, step);
  if (step->inside != NULL) return mount_tmpfs(plan, root, step);
  char name[32];
  int target = make_target(root, step->target, true);
  if (target < 0) return -1;
  snprintf(name, sizeof name, "/proc/self/fd/%d", target);
  int result = (int)syscall(SYS_mount, step->source, name, step->type, step->flags, step->data);
  close_quietly(target);
  return result;
}

/* Creates a file or symbolic link, replacing the image's. */
static int create_file_or_link(int root, const struct text_step *step, bool is_link) {
  char prefix[PATH_MAX];
  const char *name = strrchr(step->path, '/') + 1;
  size_t length = (size_t)(name - step->path);
  if (length >= sizeof prefix) return -1;
  memcpy(prefix, step->path, length);
  prefix[length > 1 ? length - 1 : 1] = '\0';
  int dir = make_target(root, prefix, true);
  if (dir < 0) return -1;
  unlinkat(dir, name, 0);
  int result = -1;
  if (is_link) {
    result = symlinkat(step->text, dir, name);
  } else {
    int file = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
    if (file >= 0) result = write_all(file, step->text, strlen(step->text));
    close_quietly(file);
  }
  close_quietly(dir);
  return result;
}

static int make_target_for(const struct plan *plan, int root, const struct mount_step *step) {
  struct stat info;
  bool is_tmpfs = !(step->flags & MS_BIND);
  int source = is_tmpfs ? find_in(root, step->target) : bind_source(plan, step);
  int target = -1;
  if (source >= 0 && fstat(source, &info) == 0) target = make_target(root, step->target, S_ISDIR(info.st_mode));
  if (source < 0 && is_tmpfs) {
    /* Creates the mount point with mode 1777, which the tmpfs inherits. */
    char name[32];
    target = make_target(root, step->target, true);
    snprintf(name, sizeof name, "/proc/self/fd/%d", target);
    if (target >= 0) chmod(name, 01777);
  }
  close_quietly(source);
  close_quietly(target);
  return target < 0 ? -1 : 0;
}

/* A target that is missing or in another mount, such as /dev/shm, has nothing of the image to copy. */
static int populate_from_image(const struct plan *plan, int root, const struct mount_step *step) {
  int image = open_in(root, step->target, O_PATH, RESOLVE_NO_XDEV);
  if (image < 0) return errno == EXDEV || errno == ENOENT ? 0 : -1;
  int source = bind_source(plan, step);
  int volume = source < 0 ? -1 : bind_clone(source, step->flags & ~(uint64_t)MS_RDONLY);
  int result = volume < 0 ? -1 : populate_volume(image, volume, plan->uid_map == NULL);
  close_quietly(image);
  close_quietly(source);
  close_quietly(volume);
  return result;
}

/* Runs before any mount point is created, so that volumes get only what the image has. */
static int prepare_volumes(const struct plan *plan, int root, const char **detail) {
  const struct root_plan *own = &plan->root;
  for (size_t i = 0; i < own->mount_count; i++) {
    *detail = own->mounts[i].target;
    if ((own->mounts[i].flags & MOUNT_POPULATES) && populate_from_image(plan, root, &own->mounts[i]) < 0) return -1;
  }
  for (size_t i = 0; i < own->directory_count; i++) {
    *detail = own->directories[i];
    int directory = make_target(root, own->directories[i], true);
    if (directory < 0) return -1;
    close(directory);
    /* In a read-only root, each VOLUME of the image is bound onto itself to stay writable, as in Docker. */
    struct mount_step self = {MS_BIND | MS_REC, "", own->directories[i], "", "", NULL, -1, -1};
    if (own->read_only && bind_in(plan, root, &self) < 0) return -1;
  }
  return 0;
}

/*
 * Mounts either the volumes or everything else. Volumes come last, after all their mount points exist, so that a link
 * in the image cannot create files in a volume.
 */
static int mount_all(const struct plan *plan, int root, bool volumes, const char **detail) {
  const struct root_plan *own = &plan->root;
  for (size_t i = 0; volumes && i < own->mount_count; i++) {
    if (own->mounts[i].inside == NULL || (own->mounts[i].flags & MOUNT_BENEATH)) continue;
    *detail = own->mounts[i].target;
    if (make_target_for(plan, root, &own->mounts[i]) < 0) return -1;
  }
  for (size_t i = 0; i < own->mount_count; i++) {
    struct mount_step *step = &own->mounts[i];
    if ((step->inside != NULL) != volumes) continue;
    *detail = step->target;
    if (mount_in(plan, root, step) < 0) return -1;
  }
  return 0;
}

static int populate_root(const struct plan *plan, int root, const char **detail) {
  const struct root_plan *own = &plan->root;
  if (mount_all(plan, root, false, detail) < 0) return -1;
  for (size_t i = 0; i < own->link_count + own->file_count; i++) {
    bool is_link = i < own->link_count;
    const struct text_step *step = is_link ? &own->links[i] : &own->files[i - own->link_count];
    *detail = step->path;
    if (create_file_or_link(root, step, is_link) < 0) return -1;
  }
  *detail = own->cwd;
  int cwd = make_target(root, own->cwd, true);
  close_quietly(cwd);
  return cwd < 0 ? -1 : 0;
}

static int attach_in(int root, int tree, const char *path) {
  int target = make_target(root, path, true);
  int result = target < 0 ? -1 : bind_attach(tree, target);
  close_quietly(target);
  return result;
}

int root_prepare(const struct plan *plan, int root, int sys, const char **detail) {
  /* Any agent directory works as the mount point, because the mount is only visible in this namespace. */
  *detail = plan->root.mount_point != NULL ? plan->root.mount_point : plan->record_dir;
  /* The device nodes get a file system of their own below the root, so that /dev and the image can stay nodev. */
  if (syscall(SYS_mount, "nodes", *detail, "tmpfs", MS_NOSUID | MS_NOEXEC, "size=4k,mode=755") < 0) return -1;
  int nodes = open(*detail, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (nodes < 0) return -1;
  bind_copy_devices(plan, nodes);
  int attached = bind_attach(root, nodes);
  close_quietly(nodes);
  if (attached < 0) return -1;
  *detail = "/sys";
  if (sys >= 0 && attach_in(root, sys, *detail) < 0) return -1;
  return populate_root(plan, root, detail);
}

/* A volume may have covered the working directory. It is created there if mount points may be; root_chdir reports a failure. */
static void make_cwd_in_volume(const struct root_plan *own, int root) {
  bool may_make = false;
  for (size_t i = 0; i < own->mount_count; i++) may_make |= (own->mounts[i].flags & MOUNT_NESTS) != 0;
  if (may_make) close_quietly(make_path(root, own->cwd, true, KEEP_LINKS));
}

/*
 * Makes the root and the non-bind mounts read-only where the plan requests it. They had to stay writable until the
 * mount points inside them were created.
 */
static int finish_read_only(const struct root_plan *own, int root) {
  for (size_t i = 0; i < own->mount_count; i++) {
    const struct mount_step *step = &own->mounts[i];
    bool is_due = step->mount_fd >= 0 && (step->flags & (MS_BIND | MS_RDONLY)) == MS_RDONLY;
    if (is_due && bind_make_read_only(step->mount_fd) < 0) return -1;
  }
  return own->read_only ? bind_make_read_only(root) : 0;
}

int root_enter(const struct plan *plan, int root, const char **detail) {
  if (prepare_volumes(plan, root, detail) < 0 || mount_all(plan, root, true, detail) < 0) return -1;
  make_cwd_in_volume(&plan->root, root);
  *detail = "/";
  if (finish_read_only(&plan->root, root) < 0) return -1;
  if (plan->root.mount_point != NULL) return 0;
  if (fchdir(root) < 0 || syscall(SYS_pivot_root, ".", ".") < 0) return -1;
  /* pivot_root has stacked the host's root on the new one. Detach it. */
  return syscall(SYS_umount2, ".", DETACH) < 0 ? -1 : chdir("/");
}

int root_open_null(const struct plan *plan) {
  int root = open(plan->root.mount_point != NULL ? plan->root.mount_point : "/", O_PATH | O_DIRECTORY | O_CLOEXEC);
  /* A volume may have replaced /dev/null with a FIFO, so the open must not block. */
  int null = root < 0 ? -1 : open_in(root, "/dev/null", O_RDWR | O_NONBLOCK | O_NOCTTY, RESOLVE_NO_SYMLINKS);
  close_quietly(root);
  struct stat info;
  if (null >= 0 && fstat(null, &info) == 0 && S_ISCHR(info.st_mode) && info.st_rdev == makedev(1, 3) &&
      fcntl(null, F_SETFL, 0) == 0)
    return null;
  close_quietly(null);
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) < 0) return -1;
  close(ends[1]);
  return ends[0];
}

int root_chdir(const struct plan *plan) {
  int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
  int cwd = root < 0 ? -1 : find_in(root, plan->root.cwd);
  close_quietly(root);
  return cwd < 0 ? -1 : fchdir(cwd);
}
