/*
 * Writes a container's record files. The status file is the only record of how a task exited. It is written atomically,
 * after all of the container's processes have died.
 */
#define _GNU_SOURCE
#include "record.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "files.h"
#include "network/ports.h"
#include "streams.h"

#define RECORD_FORMAT "mesoctl 1"
#define STATUS_BYTES 2048

int record_create(const char *path) {
  if (mkdir(path, 0700) < 0) return -1;
  int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  int error = errno;
  if (dir < 0) rmdir(path);
  errno = error;
  return dir;
}

static int replace_file(int dir, const char *temporary, const char *name, const char *text, bool durable) {
  int fd = openat(dir, temporary, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return -1;
  /* Truncating first would give up the block that reserve_status has allocated. */
  size_t length = strlen(text);
  int failed = write_all(fd, text, length) < 0 || ftruncate(fd, (off_t)length) < 0 || (durable && fsync(fd) < 0);
  int error = errno;
  close(fd);
  errno = error;
  if (failed || renameat(dir, temporary, dir, name) < 0) return -1;
  return durable ? fsync(dir) : 0;
}

/*
 * Preallocates the status file's inode and block, because the task may fill the disk. A failure here only delays the
 * exit report.
 */
static void reserve_status(int dir) {
  static const char zeros[STATUS_BYTES];
  int fd = openat(dir, "status.tmp", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd >= 0) write_all(fd, zeros, sizeof zeros);
  close_quietly(fd);
}

int record_write_container(int dir, const struct container_record *record) {
  char text[8192];
  int length = snprintf(text, sizeof text,
                        RECORD_FORMAT "\nid %s\nboot_id %s\nsupervisor_pid %d\nsupervisor_ticks %llu\ninit_pid %d\n"
                                      "init_ticks %llu\nsandbox %s\n%s%s%send\n",
                        record->id, record->boot_id, record->supervisor, (unsigned long long)record->supervisor_ticks,
                        record->init, (unsigned long long)record->init_ticks, record->sandbox,
                        record->cgroup ? "cgroup " : "", record->cgroup ? record->cgroup : "",
                        record->cgroup ? "\n" : "");
  if (length < 0 || (size_t)length >= sizeof text) {
    errno = ENAMETOOLONG;
    return -1;
  }
  if (replace_file(dir, "container.tmp", "container", text, false) < 0) return -1;
  reserve_status(dir);
  return 0;
}

int record_write_privileges(int dir, const struct privileges *privileges) {
  int fd = openat(dir, PRIVILEGES_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  int result = fd < 0 ? -1 : write_all(fd, privileges->bytes, privileges->size);
  close_quietly(fd);
  return result;
}

int record_write_status(int dir, const struct status_record *record) {
  char text[STATUS_BYTES];
  const struct memory_stats *memory = &record->memory;
  int length = snprintf(text, sizeof text,
                        RECORD_FORMAT "\nlaunched %d\nwait_status %d\nstarted_ms %lld\nfinished_ms %lld\ncpu_us %lld\n"
                                      "max_rss_kb %ld\n",
                        record->launched, record->wait_status, (long long)record->started_ms,
                        (long long)record->finished_ms, (long long)record->cpu_us, record->max_rss_kb);
  if (memory->known)
    length += snprintf(text + length, sizeof text - (size_t)length,
                       "oom %llu\noom_kill %llu\nmemory_limit %llu\nmemory_peak %llu\nmemory_anon %llu\n"
                       "memory_file %llu\nmemory_kernel %llu\n",
                       (unsigned long long)memory->oom, (unsigned long long)memory->oom_kill,
                       (unsigned long long)memory->limit, (unsigned long long)memory->peak,
                       (unsigned long long)memory->anon, (unsigned long long)memory->file,
                       (unsigned long long)memory->kernel);
  if (record->refused_fork_ms != 0)
    length += snprintf(text + length, sizeof text - (size_t)length, "refused_fork 1\nrefused_fork_ms %lld\n",
                       (long long)record->refused_fork_ms);
  if (record->killed_descendants > 0)
    length += snprintf(text + length, sizeof text - (size_t)length, "killed_descendants %u\n", record->killed_descendants);
  if (memory->shared) length += snprintf(text + length, sizeof text - (size_t)length, "memory_shared 1\n");
  snprintf(text + length, sizeof text - (size_t)length, "end\n");
  return replace_file(dir, "status.tmp", "status", text, true);
}

void record_remove(int dir, const char *path) {
  static const char *const names[] = {"container.tmp", "container", "status.tmp", "status", PRIVILEGES_FILE, STREAM_SOCKET, PORTS_SOCKET, FORWARD_SOCKET};
  for (size_t i = 0; i < sizeof names / sizeof *names; i++) unlinkat(dir, names[i], 0);
  rmdir(path);
}
