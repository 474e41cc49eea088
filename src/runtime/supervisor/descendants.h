/* Cleanup for a container that joins another one and has no cgroup. Its processes are known only as the descendants of its init. */
#ifndef MESOCTL_DESCENDANTS_H
#define MESOCTL_DESCENDANTS_H

#include "plan.h"

/* Such an init gets this signal instead of SIGKILL, which would orphan its descendants. Shared with src/runtime/linux/container.ts. */
#define KILL_DESCENDANTS_SIGNAL 64

bool is_tracked_by_init(const struct plan *plan);
/* Kills and reaps all descendants of the caller, which must be a subreaper. */
void kill_descendants(void);

#endif
