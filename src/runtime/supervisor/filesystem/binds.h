/* Bind mounts. A tree is cloned detached, so it and its submounts have their flags before they become visible. */
#ifndef MESOCTL_BINDS_H
#define MESOCTL_BINDS_H

#include <stdint.h>

#include "plan.h"

/* Opens the source of a bind with O_PATH. All functions here return -1 and set errno on failure. */
int bind_source(const struct plan *plan, const struct mount_step *step);
/*
 * Opens the sources of all MOUNT_SECRET steps. A secret may be inside a volume, so it is mounted after the volumes, when
 * its path is already masked. On failure, `detail` is the step's target.
 */
int bind_open_secrets(const struct plan *plan, const char **detail);
/*
 * Replaces the sources of all MOUNT_DEVICE steps with copies in the private directory `nodes`, so that chown and chmod
 * do not reach the host. Where nodes cannot be created, as in a user namespace, the host's are bound read-only, which
 * still allows reading and writing the device.
 */
void bind_copy_devices(const struct plan *plan, int nodes);
/* Closes the descriptors opened by `bind_open_secrets` and `bind_copy_devices`, and each step's `mount_fd`. */
void bind_close_sources(const struct plan *plan);
/*
 * Creates a detached bind mount. `flags` may contain MS_REC, MS_PRIVATE, MOUNT_IDMAPPED, MOUNT_SECRET and PER_MOUNT_FLAGS.
 * Without MS_PRIVATE, it receives the later mounts of its source, which keep their own flags.
 */
int bind_clone(int source, uint64_t flags);
/* Sets the user namespace for later MOUNT_IDMAPPED mounts. */
void bind_set_userns(int userns);
/* Like `bind_clone`, but idmapped with the user namespace `userns`. */
int bind_idmapped(int source, uint64_t flags, int userns);
/* Makes a mount read-only, but not those below it. */
int bind_make_read_only(int mount);
int bind_attach(int tree, int target);
/* Opens, clones and attaches a bind mount at the descriptor `target`. */
int bind_at(const struct plan *plan, const struct mount_step *step, int target);

/* The per-mount flags: read-only, nosuid, nodev and noexec. MS_* and MOUNT_ATTR_* use the same values. */
#define PER_MOUNT_FLAGS 15u

#endif
