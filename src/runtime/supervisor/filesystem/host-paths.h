/* Accesses the host paths that a task names on behalf of the agent, because their file system may hang. */
#ifndef MESOCTL_HOST_PATHS_H
#define MESOCTL_HOST_PATHS_H

/* Prints "0 mode uid gid real-path" or "errno" for each path, each followed by a NUL. */
int inspect_paths(char *const paths[]);
/*
 * Creates nested directories without following links. `args` are the real path of an existing directory, the uid that
 * must own it, the uid and gid of the new directories, and their names. An id of -1 stands for any owner, or for the
 * caller. Prints "errno index" for a failure, where the index -1 is the existing directory.
 */
int make_directories(char *const args[]);
/*
 * Changes the owner of a directory that is empty and belongs to root. `args` are its path, the new uid and gid, and
 * permission bits to add. Always returns 0, because a share may forbid the change and manage access itself.
 */
int chown_if_empty(char *const args[]);

#endif
