/* The launcher: one small resident process per agent that starts supervisors. */
#ifndef MESOCTL_LAUNCHER_H
#define MESOCTL_LAUNCHER_H

/* Serves the agent on descriptor 3 until it disconnects. Returns the process's exit status. */
int serve(char *const *arguments);
/*
 * Re-executes this program from a read-only mount. Returns only if the program already runs from such a mount, or if
 * the mount or the exec fails.
 */
void reexec_read_only(char *const argv[]);

#endif
