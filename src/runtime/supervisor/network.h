/* The network namespace that a container has of its own: a file that somebody else keeps (networks.h). */
#ifndef MESOCTL_NETWORK_H
#define MESOCTL_NETWORK_H

#include <sys/types.h>

/* This process, and those that it makes, are in it from here on. -1 with errno. */
int network_enter(const char *path);
/* Without root, init is cloned with the namespace. This enters it, and the user namespace that owns it. Returns -1 with errno. */
int network_enter_rootless(pid_t init);
/*
 * In a mount namespace of the container's own that shows the machine's files: `sys`, from root_open_sys, in place of /sys, which tells of the
 * machine's interfaces. What is mounted in there stays. -1 with errno.
 */
int network_show(int sys);

#endif
