/* One container's cgroup v2 directory. */
#ifndef MESOCTL_CGROUP_H
#define MESOCTL_CGROUP_H

#include <stdbool.h>
#include <stdint.h>

/*
 * What the memory controller counted; `oom`: at the container's own limit. `limit` is UINT64_MAX for "max". `shared`: all of it is of the cgroup
 * around the container's.
 */
struct memory_facts {
  bool known, shared;
  uint64_t oom, oom_kill, limit, peak, anon, file, kernel;
};

/* The memory of a cgroup as it is at its limit. */
struct memory_watch {
  int dir, events; /* `events`: POLLPRI tells that the limit was hit; -1: nobody tells */
  bool is_polled;
  int64_t looked_ms;
  struct memory_facts facts;
};

/* Makes the directory and opens it; -1 with errno. */
int cgroup_create(const char *path);
/* Kills every process below, those that are being forked included. */
int cgroup_kill(int dir);
bool cgroup_populated(int dir);
/* How many cgroups there are below; -1 with errno when it is gone. */
int cgroup_descendants(int dir);
/* Removes the directory and what the task made below it; EBUSY while there are containers in it, unless they go as well. */
int cgroup_remove(const char *path, bool with_containers);
/* cpu.stat usage, microseconds; -1 when unknown. */
int64_t cgroup_cpu_us(int dir);
/* Returns whether a fork or a new thread has failed because of pids.max. */
bool cgroup_refused_fork(int dir);
/* Counters of kills, and the sizes of memory.stat unless the kernel has already freed them. */
void cgroup_read_memory(int dir, struct memory_facts *facts);
/* `events` is the file that tells: memory.events, or memory.events.local for what happens in it and not below. */
void cgroup_watch_memory(struct memory_watch *watch, int dir, const char *events);
/* To be called when `events` is ready. */
void cgroup_look_at_memory(struct memory_watch *watch);

#endif
