#define _GNU_SOURCE
#include "filesystem/host-paths.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "files.h"

#define DIRECTORY (O_PATH | O_DIRECTORY | O_CLOEXEC)
#define NO_UID ((uid_t)-1)

int inspect_paths(char *const paths[]) {
  for (; *paths != NULL; paths++) {
    char real[PATH_MAX];
    struct stat info;
    if (realpath(*paths, real) == NULL || stat(real, &info) < 0) printf("%d", errno);
    else printf("0 %u %u %u %s", info.st_mode, info.st_uid, info.st_gid, real);
    putchar('\0');
  }
  return fflush(stdout) != 0;
}

/* The path was resolved earlier, so a link in it means that a user has replaced one of its directories since. */
static int open_top(const char *path, uid_t required) {
  int root = open("/", DIRECTORY);
  int dir = root < 0 || path[1] == '\0' ? root : open_beneath(root, path + 1, DIRECTORY);
  struct stat info;
  if (dir < 0 || required == NO_UID) return dir;
  if (fstat(dir, &info) < 0) return -1;
  errno = EPERM;
  return info.st_uid == required ? dir : -1;
}

/* Opens a directory, and creates it if needed. An existing one keeps its owner. Closes `parent`. */
static int enter(int parent, const char *name, uid_t uid, gid_t gid) {
  bool is_new = mkdirat(parent, name, 0755) == 0;
  if (!is_new && errno != EEXIST) return -1;
  int dir = open_beneath(parent, name, DIRECTORY);
  struct stat info;
  if (dir < 0 || !is_new || uid == NO_UID) return dir;
  if (fstat(dir, &info) < 0) return -1;
  return info.st_uid == uid || fchownat(dir, "", uid, gid, AT_EMPTY_PATH) == 0 ? dir : -1;
}

int make_directories(char *const args[]) {
  uid_t uid = (uid_t)strtoll(args[2], NULL, 10);
  gid_t gid = (gid_t)strtoll(args[3], NULL, 10);
  int index = -1;
  int dir = open_top(args[0], (uid_t)strtoll(args[1], NULL, 10));
  for (char *const *name = args + 4; dir >= 0 && *name != NULL; name++, index++) dir = enter(dir, *name, uid, gid);
  if (dir < 0) printf("%d %d", errno, index);
  return fflush(stdout) != 0;
}

static bool is_empty(DIR *dir) {
  errno = 0;
  for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
    const char *name = entry->d_name;
    if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lost+found") != 0) return false;
  }
  return errno == 0;
}

int chown_if_empty(char *const args[]) {
  uid_t uid = (uid_t)strtoll(args[1], NULL, 10);
  gid_t gid = (gid_t)strtoll(args[2], NULL, 10);
  mode_t added = (mode_t)strtoll(args[3], NULL, 10);
  DIR *dir = opendir(args[0]);
  if (dir == NULL) return 0;
  int fd = dirfd(dir);
  struct stat info;
  bool is_new = fstat(fd, &info) == 0 && info.st_uid == 0 && is_empty(dir);
  if (is_new && ((added != 0 && fchmod(fd, (info.st_mode & 07777) | added) < 0) || fchown(fd, uid, gid) < 0))
    perror("cannot change the owner");
  closedir(dir);
  return 0;
}
