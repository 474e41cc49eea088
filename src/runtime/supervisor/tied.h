/* Executes a program that cannot outlive its parent. */
#ifndef MESOCTL_TIED_H
#define MESOCTL_TIED_H

/*
 * `args` holds the parent's pid, the niceness, the program and its arguments. Returns an exit status only if it does
 * not exec.
 */
int become_tied(char *args[]);

#endif
