/* Operations on a container's cgroup v2 directory. */
#ifndef MESOCTL_CGROUP_H
#define MESOCTL_CGROUP_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Memory controller counters. `oom` is the number of OOMs at the container's own limit. `limit` is UINT64_MAX for
 * "max". If `shared`, the values describe the parent cgroup.
 */
struct memory_stats {
  bool known, shared;
  uint64_t oom, oom_kill, limit, peak, anon, file, kernel;
};

/* A kernel counter that covers the cgroup's whole life, and the time at which it last rose. */
struct event_counter {
  uint64_t count;
  int64_t rose_ms;
};

/* Samples a cgroup's memory whenever it hits its limit. */
struct memory_watch {
  int dir, events; /* `events` raises POLLPRI at the limit; -1 if unavailable */
  bool is_polled;
  int64_t sampled_ms;
  struct memory_stats stats;
  struct event_counter ooms, kills;
};

/* Creates and opens the cgroup directory. Returns -1 and sets errno on failure. */
int cgroup_create(const char *path);
/* Kills all processes in the cgroup and its descendants, including those being forked. */
int cgroup_kill(int dir);
bool cgroup_populated(int dir);
/* Returns the number of descendant cgroups, or -1 with errno if the cgroup is gone. */
int cgroup_descendants(int dir);
/*
 * Removes the cgroup and those that the task created in it. Nested containers cause EBUSY unless `with_containers` is
 * set.
 */
int cgroup_remove(const char *path, bool with_containers);
/* Returns the CPU usage from cpu.stat in microseconds, or -1 if unknown. */
int64_t cgroup_cpu_us(int dir);
/* Updates `refused` from the open pids.events, which raises POLLPRI. Closes the file if it cannot be read. */
void cgroup_count_refused_forks(int *events, struct event_counter *refused);
/* Reads the OOM kill counters, and the sizes in memory.stat unless the kernel has already freed the memory. */
void cgroup_read_memory(int dir, struct memory_stats *stats);
/* Starts watching the file `events`: memory.events, or memory.events.local to exclude child cgroups. */
void cgroup_watch_memory(struct memory_watch *watch, int dir, const char *events);
/* Samples the memory counters. Call it when `watch->events` is ready. */
void cgroup_sample_memory(struct memory_watch *watch);
/* Reads the final counters, without the OOM kills that the container has survived. */
void cgroup_finish_memory(struct memory_watch *watch, int64_t finished_ms, bool killed);

#endif
