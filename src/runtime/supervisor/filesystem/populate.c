/*
 * See populate.h. Neither tree is trusted, and another task may change the volume meanwhile, so each step is relative to an open directory and
 * follows no link. Hard links become separate files. Devices, FIFOs, sockets and extended attributes are left out.
 */
#define _GNU_SOURCE
#include "filesystem/populate.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "files.h"

/* Marker file that exists during the copy, so that a partially populated volume is not mistaken for data. */
#define MARKER ".mesoctl-populating"
/* Maximum directory depth. Each level uses three descriptors. */
#define MAX_DEPTH 200
#define CHUNK_BYTES (1 << 24)
#define LOCK_POLL_MS 20
#define LOCK_TIMEOUT_MS 300000
#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

struct copy {
  int from, to, depth;
  bool keeps_setuid;
};

static int copy_directory(const struct copy *copy);

static DIR *open_listing(int dir) {
  int own = openat(dir, ".", DIRECTORY);
  DIR *listing = own < 0 ? NULL : fdopendir(own);
  if (listing == NULL) close_quietly(own);
  return listing;
}

/* Returns the next entry name, or NULL on failure or at the end of the directory (with errno 0). */
static const char *next_name(DIR *listing) {
  errno = 0;
  for (struct dirent *entry; (entry = readdir(listing)) != NULL;)
    if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) return entry->d_name;
  return NULL;
}

static bool needs_copy(int volume) {
  DIR *listing = open_listing(volume);
  if (listing == NULL) return false;
  const char *name = next_name(listing);
  if (name != NULL && strcmp(name, "lost+found") == 0) name = next_name(listing);
  bool is_empty = name == NULL && errno == 0;
  closedir(listing);
  struct stat marker;
  return is_empty || fstatat(volume, MARKER, &marker, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Copies the owner, mode and timestamps. Sets the owner first, because that clears the setuid bits. */
static int copy_attributes(const struct copy *copy) {
  struct stat node;
  if (fstat(copy->from, &node) < 0 || fchown(copy->to, node.st_uid, node.st_gid) < 0) return -1;
  mode_t mode = node.st_mode & (copy->keeps_setuid || S_ISDIR(node.st_mode) ? 07777 : 01777);
  struct timespec times[] = {node.st_atim, node.st_mtim};
  return fchmod(copy->to, mode) < 0 || futimens(copy->to, times) < 0 ? -1 : fsync(copy->to);
}

static int copy_file(const struct copy *copy) {
  ssize_t sent;
  while ((sent = sendfile(copy->to, copy->from, NULL, CHUNK_BYTES)) > 0) continue;
  return sent < 0 ? -1 : copy_attributes(copy);
}

static int copy_link(const struct copy *parent, const char *name, const struct stat *node) {
  char target[PATH_MAX];
  ssize_t length = readlinkat(parent->from, name, target, sizeof target - 1);
  if (length < 0) return -1;
  target[length] = '\0';
  unlinkat(parent->to, name, 0);
  if (symlinkat(target, parent->to, name) < 0) return -1;
  return fchownat(parent->to, name, node->st_uid, node->st_gid, AT_SYMLINK_NOFOLLOW);
}

/* Creates and opens a file or directory, replacing any file left by an interrupted copy. */
static int create_entry(int dir, const char *name, bool is_directory) {
  unlinkat(dir, name, 0);
  if (!is_directory) return openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  return mkdirat(dir, name, 0700) < 0 && errno != EEXIST ? -1 : openat(dir, name, DIRECTORY);
}

static int copy_entry(const struct copy *parent, const char *name) {
  struct stat node;
  if (fstatat(parent->from, name, &node, AT_SYMLINK_NOFOLLOW) < 0) return -1;
  if (S_ISLNK(node.st_mode)) return copy_link(parent, name, &node);
  bool is_directory = S_ISDIR(node.st_mode);
  if (!is_directory && !S_ISREG(node.st_mode)) return 0;
  struct open_how how = {.flags = O_RDONLY | O_CLOEXEC, .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS};
  struct copy copy = {.depth = parent->depth + 1, .keeps_setuid = parent->keeps_setuid};
  copy.from = (int)syscall(SYS_openat2, parent->from, name, &how, sizeof how);
  /* Skip mounts, such as /etc/hosts, which are not part of the image. */
  if (copy.from < 0) return errno == EXDEV ? 0 : -1;
  copy.to = create_entry(parent->to, name, is_directory);
  int result = -1;
  if (copy.to >= 0) result = is_directory ? copy_directory(&copy) : copy_file(&copy);
  close_quietly(copy.from);
  close_quietly(copy.to);
  return result;
}

static int copy_directory(const struct copy *copy) {
  errno = ELOOP;
  DIR *listing = copy->depth > MAX_DEPTH ? NULL : open_listing(copy->from);
  if (listing == NULL) return -1;
  for (const char *name; (name = next_name(listing)) != NULL && copy_entry(copy, name) == 0;) continue;
  int error = errno;
  closedir(listing);
  errno = error;
  return error != 0 ? -1 : copy_attributes(copy);
}

/*
 * Populates the volume under a lock. Tasks in a group may share it and start concurrently; only the first one copies.
 */
static int copy_once(const struct copy *copy) {
  for (int waited = 0; flock(copy->to, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK; waited += LOCK_POLL_MS) {
    if (!needs_copy(copy->to)) return 0;
    errno = ETIMEDOUT;
    if (waited >= LOCK_TIMEOUT_MS) return -1;
    poll(NULL, 0, LOCK_POLL_MS);
  }
  if (!needs_copy(copy->to)) return 0;
  if (mknodat(copy->to, MARKER, S_IFREG | 0600, 0) < 0 && errno != EEXIST) return -1;
  return copy_directory(copy) < 0 || unlinkat(copy->to, MARKER, 0) < 0 ? -1 : fsync(copy->to);
}

int populate_volume(int image, int volume, bool keeps_setuid) {
  if (!needs_copy(volume)) return 0;
  struct copy copy = {.from = image, .to = openat(volume, ".", DIRECTORY), .keeps_setuid = keeps_setuid};
  int result = copy.to < 0 ? -1 : copy_once(&copy);
  close_quietly(copy.to);
  return result;
}
