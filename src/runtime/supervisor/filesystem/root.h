/*
 * A container's root file system. It is created as a detached mount, so nothing is mounted on the host or leaked by a
 * crash. It is then populated in the container's mount namespace and made its root.
 */
#ifndef MESOCTL_ROOT_H
#define MESOCTL_ROOT_H

#include <stdbool.h>

#include "plan.h"

/*
 * Returns the detached root mount, or -1 with errno and a message in `detail`. `userns` is the user namespace for
 * idmapping, which requires the container's mount namespace, or -1. A root agent calls this with host privileges,
 * because a layer's markers for hidden files are ignored in mounts made from a user namespace.
 */
int root_open(const struct plan *plan, int userns, char *detail, size_t size);
/* Returns a detached sysfs, which a user namespace cannot mount. It is read-only if `locked` or if the host's is. */
int root_open_sys(bool locked);
/*
 * Adds all mounts, links and files except volumes to `root`. Call it in the container's mount namespace while the host
 * is visible. If `sys` is -1, the plan provides /sys. Returns -1 with errno and the failed path in `detail`.
 */
int root_prepare(const struct plan *plan, int root, int sys, const char **detail);
/* Mounts the volumes from the masked view of the host, then pivots into `root` unless plan->root.place is set. */
int root_enter(const struct plan *plan, int root, const char **detail);
/* Opens the container's own /dev/null, or an empty pipe if it has none. Returns -1 with errno on failure. */
int root_open_null(const struct plan *plan);
/* Changes to the working directory in the container's root. */
int root_chdir(const struct plan *plan);

#endif
