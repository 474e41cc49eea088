/*
 * Manages a container's cgroup v2 directory: creates it before launch, empties it with cgroup.kill, then removes it.
 */
#define _GNU_SOURCE
#include "cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "files.h"

/* Maximum depth for removing cgroups that a root task has nested. The agent removes deeper ones. */
#define MAX_DEPTH 32
#define MEMORY_SAMPLE_INTERVAL_MS 1000
/* How long an OOM kill explains an exit, and a death by SIGKILL, which waits for the memory to be freed. */
#define OOM_EXIT_WINDOW_MS 15000
#define OOM_KILL_WINDOW_MS 60000

int cgroup_create(const char *path) {
  if (mkdir(path, 0755) < 0) return -1;
  int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  int error = errno;
  if (dir < 0) rmdir(path);
  errno = error;
  return dir;
}

int cgroup_kill(int dir) {
  return write_file_at(dir, "cgroup.kill", "1");
}

/* Looks up the numeric value of `key` in a flat-keyed file. */
static bool find_number(const char *text, const char *key, uint64_t *out) {
  size_t length = strlen(key);
  for (const char *line = text; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
    if (*line == '\n') line++;
    if (strncmp(line, key, length) == 0 && line[length] == ' ') {
      *out = strtoull(line + length + 1, NULL, 10);
      return true;
    }
  }
  return false;
}

bool cgroup_populated(int dir) {
  char text[256];
  uint64_t populated = 0;
  if (read_file_at(dir, "cgroup.events", text, sizeof text) < 0) return false;
  return find_number(text, "populated", &populated) && populated != 0;
}

int cgroup_descendants(int dir) {
  char text[512];
  uint64_t count;
  if (read_file_at(dir, "cgroup.stat", text, sizeof text) < 0) return -1;
  if (find_number(text, "nr_descendants", &count)) return (int)count;
  errno = ENODEV;
  return -1;
}

/* Returns whether `name` looks like a container id, which is a UUID. See cgroups/root.ts. */
static bool is_container(const char *name) {
  return strlen(name) == 36 && name[8] == '-' && name[13] == '-' && name[18] == '-' && name[23] == '-';
}

static int remove_below(int parent, const char *name, int depth, bool with_containers) {
  if (unlinkat(parent, name, AT_REMOVEDIR) == 0 || errno == ENOENT) return 0;
  if (depth == 0) return -1;
  int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return -1;
  DIR *listing = fdopendir(fd);
  if (listing == NULL) {
    close(fd);
    return -1;
  }
  for (struct dirent *entry; (entry = readdir(listing)) != NULL;)
    if (entry->d_type == DT_DIR && entry->d_name[0] != '.' && (with_containers || !is_container(entry->d_name)))
      remove_below(fd, entry->d_name, depth - 1, with_containers);
  closedir(listing);
  return unlinkat(parent, name, AT_REMOVEDIR);
}

int cgroup_remove(const char *path, bool with_containers) {
  return remove_below(AT_FDCWD, path, MAX_DEPTH, with_containers);
}

/* Reads an events file, which also acknowledges its POLLPRI. Closes it on failure, so that it is no longer polled. */
static bool read_events(int *events, char *text, size_t size) {
  ssize_t got = pread(*events, text, size - 1, 0);
  if (got < 0) {
    close(*events);
    *events = -1;
    return false;
  }
  text[got] = '\0';
  return true;
}

static void count_events(struct event_counter *counter, const char *text, const char *key) {
  uint64_t count;
  if (find_number(text, key, &count) && count > counter->count) *counter = (struct event_counter){count, wall_clock_ms()};
}

void cgroup_count_refused_forks(int *events, struct event_counter *refused) {
  char text[256];
  if (read_events(events, text, sizeof text)) count_events(refused, text, "max");
}

int64_t cgroup_cpu_us(int dir) {
  char text[1024];
  uint64_t usage;
  if (read_file_at(dir, "cpu.stat", text, sizeof text) < 0 || !find_number(text, "usage_usec", &usage)) return -1;
  return (int64_t)usage;
}

static uint64_t read_number(int dir, const char *name) {
  char text[64];
  if (read_file_at(dir, name, text, sizeof text) <= 0) return 0;
  return strncmp(text, "max", 3) == 0 ? UINT64_MAX : strtoull(text, NULL, 10);
}

/*
 * Samples memory.stat. It drops to zero right after an OOM kill, so a sample below half of the previous one is
 * discarded as too late.
 */
static void sample_sizes(int dir, struct memory_stats *stats) {
  char text[8192];
  uint64_t anon = 0, file = 0, kernel = 0;
  if (read_file_at(dir, "memory.stat", text, sizeof text) < 0) return;
  find_number(text, "anon", &anon);
  find_number(text, "file", &file);
  find_number(text, "kernel", &kernel);
  if (2 * (anon + file + kernel) < stats->anon + stats->file + stats->kernel) return;
  stats->anon = anon;
  stats->file = file;
  stats->kernel = kernel;
}

/*
 * Reads the OOM counters. memory.events includes child cgroups; memory.events.local (Linux 5.2) does not. Kills at a
 * limit that the task set in a child cgroup are ignored, because neither the container's limit nor an ancestor's was
 * hit.
 */
static void read_kills(int dir, const char *events, struct memory_stats *stats) {
  char text[1024];
  uint64_t anywhere = 0;
  find_number(events, "oom", &anywhere);
  find_number(events, "oom_kill", &stats->oom_kill);
  stats->oom = anywhere;
  if (read_file_at(dir, "memory.events.local", text, sizeof text) < 0) return;
  find_number(text, "oom", &stats->oom);
  if (stats->oom == 0 && anywhere > 0) stats->oom_kill = 0;
}

void cgroup_read_memory(int dir, struct memory_stats *stats) {
  char text[1024];
  if (read_file_at(dir, "memory.events", text, sizeof text) < 0) return;
  stats->known = true;
  read_kills(dir, text, stats);
  stats->limit = read_number(dir, "memory.max");
  stats->peak = read_number(dir, "memory.peak");
  sample_sizes(dir, stats);
}

void cgroup_watch_memory(struct memory_watch *watch, int dir, const char *events) {
  watch->dir = dir;
  watch->events = openat(dir, events, O_RDONLY | O_CLOEXEC);
}

/*
 * Samples memory when the container hits its limit, before an OOM kill frees it. Samples at most once a second, because
 * a container may stay at its limit for a long time.
 */
void cgroup_sample_memory(struct memory_watch *watch) {
  char text[512];
  if (!read_events(&watch->events, text, sizeof text)) return;
  count_events(&watch->ooms, text, "oom");
  count_events(&watch->kills, text, "oom_kill");
  /* The first event only means that the file had not been read yet. */
  if (!watch->is_polled) {
    watch->is_polled = true;
    return;
  }
  int64_t now_ms = wall_clock_ms();
  if (llabs(now_ms - watch->sampled_ms) < MEMORY_SAMPLE_INTERVAL_MS) return;
  watch->sampled_ms = now_ms;
  cgroup_read_memory(watch->dir, &watch->stats);
}

void cgroup_finish_memory(struct memory_watch *watch, int64_t finished_ms, bool killed) {
  struct memory_stats *stats = &watch->stats;
  cgroup_read_memory(watch->dir, stats);
  if (stats->oom_kill == 0 || read_number(watch->dir, "memory.oom.group") == 1) return;
  int64_t since_ms = finished_ms - (killed ? OOM_KILL_WINDOW_MS : OOM_EXIT_WINDOW_MS);
  if (stats->oom <= watch->ooms.count && watch->ooms.rose_ms < since_ms) stats->oom = 0;
  if (stats->oom_kill <= watch->kills.count && watch->kills.rose_ms < since_ms) stats->oom_kill = 0;
}
