/*
 * Copies the output of a Docker container to its sandbox, and outlives the agent. Stdin supplies the bytes that the
 * agent has already read from the attach connection. docker/output/output-copier.ts describes the position record
 * (RECORD_FD).
 */
#define _GNU_SOURCE
#include "docker-output.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "files.h"
#include "logs.h"

enum { CONNECTION_FD = 3, RECORD_FD = 4, RECORD_POLL_MS = 1000, CURSOR_POLL_MS = 20, MAX_EXCESS_BYTES = 8 << 20 };

/* Exits if the position record was unlinked: the container was removed, or an older agent has taken over copying. */
static void exit_if_dismissed(void) {
  struct stat record;
  if (fstat(RECORD_FD, &record) < 0 || record.st_nlink == 0) exit(0);
}

/* Reads up to `size` bytes and returns their count, or 0 at the end of the connection. Exits on an error. */
static size_t receive(void *bytes, size_t size) {
  static struct pollfd source = {.fd = STDIN_FILENO, .events = POLLIN};
  for (;;) {
    int ready = poll(&source, 1, RECORD_POLL_MS);
    exit_if_dismissed();
    if (ready <= 0) continue;
    ssize_t got = read(source.fd, bytes, size);
    if (got > 0 || (got == 0 && source.fd == CONNECTION_FD)) return (size_t)got;
    if (got == 0) source.fd = CONNECTION_FD;
    else if (errno != EINTR && errno != EAGAIN) exit(1);
  }
}

/* Reads the header of a frame (docker/engine/frames.ts). Returns false at the end of the connection. */
static bool receive_header(bool *is_stderr, size_t *length) {
  uint32_t header[2];
  for (size_t at = 0, got; at < sizeof header; at += got)
    if ((got = receive((char *)header + at, sizeof header - at)) == 0) {
      if (at > 0) exit(1);
      return false;
    }
  *is_stderr = ntohl(header[0]) >> 24 >= 2;
  *length = ntohl(header[1]);
  return true;
}

/* Whether the container's init process is running. `record` is the pid file written by docker/init-process.ts. */
static bool is_running(const char *record) {
  char text[256];
  int pid;
  uint64_t ticks;
  return read_file_at(AT_FDCWD, record, text, sizeof text) > 0 &&
         sscanf(text, "{\"pid\":%d,\"startTicks\":%" SCNu64, &pid, &ticks) == 2 && start_ticks_of(pid) == ticks;
}

int copy_docker_output(char *args[]) {
  static char chunk[65536];
  struct stat owner;
  struct log_pump logs[2];
  int sandbox = open(args[0], O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  if (sandbox < 0 || fstat(sandbox, &owner) < 0) return 1;
  for (int i = 0; i < 2; i++) {
    logs[i] = (struct log_pump){.name = i == 0 ? "stdout" : "stderr", .sandbox = sandbox,
                                .max_bytes = strtoull(args[1], NULL, 10), .old_files = (uint32_t)atoi(args[2]),
                                .has_owner = geteuid() == 0, .uid = owner.st_uid, .gid = owner.st_gid};
    if (log_open(&logs[i]) < 0) return 1;
  }
  bool is_raw = strcmp(args[3], "raw") == 0, is_stderr = false;
  for (size_t left = is_raw ? SIZE_MAX : 0; left > 0 || receive_header(&is_stderr, &left);) {
    if (left == 0) continue;
    struct log_pump *log = &logs[is_stderr];
    /*
     * Waits for a slow client. After the container exits, up to MAX_EXCESS_BYTES are copied without waiting, because
     * Docker discards undelivered output two seconds later.
     */
    while (log_is_blocked(log) && (log->size >= log->max_bytes + MAX_EXCESS_BYTES || is_running(args[4]))) {
      exit_if_dismissed();
      poll(NULL, 0, CURSOR_POLL_MS);
    }
    size_t got = receive(chunk, left < sizeof chunk ? left : sizeof chunk);
    if (got == 0 && is_raw) break;
    if (got == 0) return 1;
    log_append(log, chunk, got);
    left -= got;
  }
  /* Sets the record's mtime explicitly, because automatic timestamps lag by up to a clock tick. */
  struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}};
  clock_gettime(CLOCK_REALTIME, &times[1]);
  return write_all(RECORD_FD, "\n", 1) < 0 || futimens(RECORD_FD, times) < 0;
}
