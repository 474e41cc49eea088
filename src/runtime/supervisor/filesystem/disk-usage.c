/*
 * Measures the disk usage of directories for the agent. A request on stdin is a list of NUL-terminated absolute paths,
 * followed by an empty one. The response on stdout is a line with the errno (0 on success) and the bytes.
 *
 * A file's size is divided among its hard links, so no inode table is needed. Missing paths are ignored.
 */
#define _GNU_SOURCE
#include "filesystem/disk-usage.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/resource.h>

#include "filesystem/tree-walk.h"

#define BLOCK_BYTES 512
/* Nice value that gives tasks priority. */
#define PRIORITY 10

static int add_size(void *sum, [[maybe_unused]] int dir, [[maybe_unused]] const char *name, const struct stat *node) {
  uint64_t bytes = (uint64_t)node->st_blocks * BLOCK_BYTES;
  *(uint64_t *)sum += S_ISDIR(node->st_mode) || node->st_nlink < 2 ? bytes : bytes / node->st_nlink;
  return 0;
}

static void raise_open_files_limit(void) {
  struct rlimit limit;
  if (getrlimit(RLIMIT_NOFILE, &limit) < 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

int serve_disk(void) {
  char *path = NULL;
  size_t size = 0;
  uint64_t bytes = 0;
  int error = 0;
  setpriority(PRIO_PROCESS, 0, PRIORITY);
  raise_open_files_limit();
  for (ssize_t length; (length = getdelim(&path, &size, '\0', stdin)) > 0;) {
    if (path[length - 1] != '\0') return 2;
    if (length > 1) {
      if (error == 0 && tree_walk(path, add_size, &bytes) < 0 && errno != ENOENT) error = errno;
      continue;
    }
    if (printf("%d %llu\n", error, (unsigned long long)bytes) < 0 || fflush(stdout) != 0) return 1;
    error = 0;
    bytes = 0;
  }
  return feof(stdin) ? 0 : 2;
}
