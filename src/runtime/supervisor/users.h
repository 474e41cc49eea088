/*
 * The user namespace of a container with a root supervisor. It is created first, for the image's idmapped mounts, and
 * entered last, so that init keeps host privileges during setup.
 */
#ifndef MESOCTL_USERS_H
#define MESOCTL_USERS_H

#include "plan.h"

/* All return -1 with errno on failure. */
/* Writes the plan's uid and gid maps for the process. */
int users_map(const struct plan *plan, pid_t process);
/* Creates a user namespace with the plan's maps and returns its descriptor. */
int users_open(const struct plan *plan);
/* Makes the container's root own the files created from now on, without dropping capabilities. */
int users_give(const struct plan *plan);
/* Becomes root in the namespace and unprivileged on the host. `users` is -1 if a join has already entered it. */
int users_enter(int users);

#endif
