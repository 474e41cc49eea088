/* Probes the features that isolators need. Prints one "name errno" line for each, where 0 means success. */
#ifndef MESOCTL_PROBE_H
#define MESOCTL_PROBE_H

/*
 * Runs the probes, with the parent cgroup and work directory of containers. An empty string skips the related probe.
 */
int probe(const char *cgroup_parent, const char *directory);
/*
 * Probes idmapped mounts (MOUNT_IDMAPPED) of the directories and prints "errno path" for the first failure. Returns 1
 * if it cannot probe.
 */
int probe_ids(char *const directories[]);
/*
 * Probes a user's search permission on each directory in turn, and prints "errno index" for the first failure. `args`
 * are the uid, the comma-separated gids with the primary one first, and the directories. Returns 1 if it cannot probe.
 */
int probe_search(char *const args[]);

#endif
