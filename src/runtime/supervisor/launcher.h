/* The launcher: one small resident process per agent that starts supervisors. */
#ifndef MESOCTL_LAUNCHER_H
#define MESOCTL_LAUNCHER_H

/* Serves the agent on descriptor 3 until it disconnects. Returns the process's exit status. */
int serve(char *const *arguments);
/* Executes this program again from a read-only mount. Returns if it already runs from one, or may not mount. */
void reexec_read_only(char *const argv[]);

#endif
