/*
 * Cleanup for a container that joins another one. Its init kills and reaps its processes, because the task's pid 1 would
 * inherit them as orphans. PostgreSQL takes a killed child for a crashed backend, and drops all connections.
 */
#ifndef MESOCTL_DESCENDANTS_H
#define MESOCTL_DESCENDANTS_H

#include "plan.h"

/* Such an init gets this signal instead of SIGKILL, which would orphan its descendants. Shared with src/runtime/linux/container.ts. */
#define KILL_DESCENDANTS_SIGNAL 64
/* How long that may take before the cgroup is killed. */
#define KILL_DESCENDANTS_TIMEOUT_MS 5000

bool kills_own_descendants(const struct plan *plan);
/* Kills and reaps all descendants of the caller, which must be a subreaper. Returns how many had not exited by themselves. */
unsigned kill_descendants(void);

#endif
