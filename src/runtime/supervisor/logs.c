/*
 * Copies a task's output to log files and rotates them. The task owns the sandbox, so its contents are untrusted: files
 * are created relative to a directory descriptor with O_NOFOLLOW and must be regular. If the task obstructs a rotation,
 * the log is truncated instead. A full disk drops output but never blocks the task. Only an attached client can block
 * it: see sandbox/output-cursor.ts.
 */
#define _GNU_SOURCE
#include "logs.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "files.h"

#define CHUNK_BYTES 65536
#define NAME_BYTES 32
#define RECORD_BYTES 64
#define CURSOR_BYTES 34
#define CURSOR_LOSS_AT 32

static bool read_cursor(int fd, uint64_t *offset, int64_t *expires_ms) {
  char text[RECORD_BYTES] = {0};
  return fd >= 0 && pread(fd, text, sizeof text - 1, 0) == CURSOR_BYTES &&
         sscanf(text, "%15" SCNu64 " %15" SCNd64, offset, expires_ms) == 2;
}

static int open_cursor(const struct log_pump *log) {
  char name[NAME_BYTES];
  struct stat info;
  uint64_t offset;
  int64_t expires_ms;
  snprintf(name, sizeof name, ".%s.cursor", log->name);
  int fd = openat(log->sandbox, name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
  if (fd < 0) return -1;
  if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode) && info.st_nlink == 1 && read_cursor(fd, &offset, &expires_ms)) return fd;
  close(fd);
  return -1;
}

/* Reports to the attached client a loss that the offsets do not show. */
static void flag_cursor(const struct log_pump *log) {
  if (log->cursor >= 0) (void)!pwrite(log->cursor, "1", 1, CURSOR_LOSS_AT);
}

static bool is_rotation_deferred(const struct log_pump *log) {
  uint64_t offset, needed = log->old_files > 0 ? log->start : log->start + log->size;
  int64_t expires_ms;
  return read_cursor(log->cursor, &offset, &expires_ms) && offset < needed && wall_clock_ms() < expires_ms;
}

bool log_is_blocked(const struct log_pump *log) {
  return log->size >= log->max_bytes && is_rotation_deferred(log);
}

static int open_file(const struct log_pump *log, int extra_flags) {
  int flags = O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC | extra_flags;
  int fd = openat(log->sandbox, log->name, flags, 0644);
  if (fd < 0) return -1;
  struct stat info;
  if (fstat(fd, &info) < 0 || !S_ISREG(info.st_mode) || (log->has_owner && fchown(fd, log->uid, log->gid) < 0)) {
    int error = S_ISREG(info.st_mode) ? errno : EINVAL;
    close(fd);
    errno = error;
    return -1;
  }
  return fd;
}

/*
 * Returns the live file's start offset, continuing from an earlier container in the same sandbox. See
 * sandbox/log-offsets.ts for the format.
 */
static uint64_t read_start(const struct log_pump *log, uint64_t live_inode) {
  char name[NAME_BYTES], text[RECORD_BYTES] = {0};
  struct stat info;
  uint64_t inode, start, next;
  snprintf(name, sizeof name, ".%s.offset", log->name);
  int fd = openat(log->sandbox, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
  if (fd < 0) return 0;
  bool valid = fstat(fd, &info) == 0 && S_ISREG(info.st_mode) && read(fd, text, sizeof text - 1) > 0 &&
               sscanf(text, "%20" SCNu64 " %15" SCNu64 " %15" SCNu64, &inode, &start, &next) == 3;
  close(fd);
  if (!valid) return 0;
  return inode == live_inode ? start : next;
}

/* Replaces the offset record atomically. If that fails, as on a full disk, readers catch up at the next rotation. */
static bool write_offsets(const struct log_pump *log, uint64_t inode, uint64_t start, uint64_t next) {
  char name[NAME_BYTES], temporary[NAME_BYTES], text[RECORD_BYTES];
  snprintf(name, sizeof name, ".%s.offset", log->name);
  snprintf(temporary, sizeof temporary, ".%s.offset.new", log->name);
  int length = snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", inode, start, next);
  unlinkat(log->sandbox, temporary, 0);
  int fd = openat(log->sandbox, temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
  if (fd < 0) return false;
  if (log->has_owner) (void)!fchown(fd, log->uid, log->gid);
  bool written = write(fd, text, (size_t)length) == length;
  close(fd);
  if (written && renameat(log->sandbox, temporary, log->sandbox, name) == 0) return true;
  unlinkat(log->sandbox, temporary, 0);
  return false;
}

int log_open(struct log_pump *log) {
  struct stat info;
  log->file = open_file(log, 0);
  if (log->file < 0 || fstat(log->file, &info) < 0) return -1;
  log->size = (uint64_t)info.st_size;
  log->start = read_start(log, info.st_ino);
  log->cursor = open_cursor(log);
  return 0;
}

/* Creates an empty marker file, from which late readers learn that older output was discarded. */
static void mark_loss(const struct log_pump *log) {
  char mark[NAME_BYTES];
  snprintf(mark, sizeof mark, "%s.truncated", log->name);
  int fd = openat(log->sandbox, mark, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
  if (fd < 0) return;
  if (log->has_owner) (void)!fchown(fd, log->uid, log->gid);
  close(fd);
}

static void rename_old(const struct log_pump *log) {
  struct stat oldest;
  char last[NAME_BYTES];
  snprintf(last, sizeof last, "%s.%u", log->name, log->old_files);
  if (fstatat(log->sandbox, last, &oldest, AT_SYMLINK_NOFOLLOW) == 0) mark_loss(log);
  char from[NAME_BYTES], to[NAME_BYTES];
  for (uint32_t i = log->old_files; i >= 1; i--) {
    if (i == 1)
      snprintf(from, sizeof from, "%s", log->name);
    else
      snprintf(from, sizeof from, "%s.%u", log->name, i - 1);
    snprintf(to, sizeof to, "%s.%u", log->name, i);
    renameat(log->sandbox, from, log->sandbox, to);
  }
}

/* Rotates by renaming, so that a reader with the file open can finish it. */
static void rotate(struct log_pump *log) {
  /* Use the size on disk, because the task may also write to the file directly. */
  struct stat full = {.st_size = (off_t)log->size};
  (void)fstat(log->file, &full);
  uint64_t next = log->start + (uint64_t)full.st_size;
  if (!write_offsets(log, full.st_ino, log->start, next)) flag_cursor(log);
  if (log->old_files > 0) {
    rename_old(log);
  } else {
    mark_loss(log);
    unlinkat(log->sandbox, log->name, 0);
  }
  int fresh = open_file(log, O_EXCL);
  if (fresh >= 0) {
    close(log->file);
    log->file = fresh;
  } else {
    mark_loss(log);
    flag_cursor(log);
    (void)!ftruncate(log->file, 0);
    write_offsets(log, full.st_ino, next, next);
  }
  log->start = next;
  log->size = 0;
}

/* Returns how many bytes of the chunk fit in the file, in whole lines if possible. 0 means rotate first. */
static size_t portion(const struct log_pump *log, const char *chunk, size_t length) {
  uint64_t space = log->max_bytes > log->size ? log->max_bytes - log->size : 0;
  if (length <= space) return length;
  const char *newline = space == 0 ? NULL : memrchr(chunk, '\n', (size_t)space);
  if (newline != NULL) return (size_t)(newline - chunk) + 1;
  return log->size > 0 ? 0 : (size_t)space;
}

/*
 * Handles a log that the task has deleted or truncated. Rotating creates a deleted log again, and keeps the offsets of
 * later output correct. A file that the task has put in its place is left alone.
 */
static void check_live_file(struct log_pump *log) {
  struct stat live, other;
  if (fstat(log->file, &live) < 0) return;
  if (live.st_nlink == 0 || (uint64_t)live.st_size < log->size) flag_cursor(log);
  if (live.st_nlink > 0 || fstatat(log->sandbox, log->name, &other, AT_SYMLINK_NOFOLLOW) == 0) return;
  if (log->start > 0 || live.st_size > 0) mark_loss(log);
  rotate(log);
}

void log_append(struct log_pump *log, const char *chunk, size_t length) {
  check_live_file(log);
  while (length > 0) {
    size_t part = portion(log, chunk, length);
    /* The file exceeds its limit by this chunk, and by what is in the pipe if the task exits now. */
    if (part == 0 && is_rotation_deferred(log)) part = length;
    if (part == 0) {
      rotate(log);
      continue;
    }
    ssize_t written = write(log->file, chunk, part);
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) {
      flag_cursor(log);
      return;
    }
    log->size += (uint64_t)written;
    chunk += written;
    length -= (size_t)written;
  }
}

ssize_t log_pump(struct log_pump *log) {
  static char chunk[CHUNK_BYTES];
  if (log->pipe < 0) return 0;
  ssize_t got = read(log->pipe, chunk, sizeof chunk);
  if (got > 0) {
    log_append(log, chunk, (size_t)got);
    return got;
  }
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return -1;
  close(log->pipe);
  log->pipe = -1;
  return 0;
}
