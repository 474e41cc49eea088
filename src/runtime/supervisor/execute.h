/* Executes the task's program. */
#ifndef MESOCTL_EXECUTE_H
#define MESOCTL_EXECUTE_H

/*
 * Like execvp(3), with clearer errors for images: a binary for another architecture fails with ENOEXEC instead of
 * running in the shell, and a missing interpreter or loader gives ELIBACC instead of ENOENT. Returns only on failure,
 * with errno set.
 */
void execute(const char *program, char *const argv[]);

#endif
