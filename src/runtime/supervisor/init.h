/* Pid 1 of a container and the task it starts. */
#ifndef MESOCTL_INIT_H
#define MESOCTL_INIT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>

#include "plan.h"

/* A launch failure, sent on the setup pipe in one write(2). EOF without one means that the program is running. */
struct failure {
  uint32_t stage, error;
  char detail[248];
};

/*
 * The task's exit, sent on the report pipe in one write(2). If the container outlives the task, a later report
 * replaces the first.
 */
struct report {
  int wait_status;
  unsigned killed_descendants; /* processes that an exec process left running */
  int64_t finished_ms; /* when init last saw the container finish */
  struct rusage usage;
};

/* The descriptors passed to init: pipe ends, mounts and the user namespace. */
struct init_pipes {
  int setup, report, go, map_ready, stdout_end, stderr_end;
  int stdin_end; /* -1 if the program has no input */
  int terminal;  /* socket for sending the pty master; -1 without a terminal */
  int root, sys; /* from root_open and root_open_sys; -1 if absent or created by init */
  int userns;    /* from userns_create, entered after setup; -1 if absent or already entered */
  bool has_own_root, has_own_userns;
};

/* Runs the container's init in the process created by clone3. Never returns. */
_Noreturn void init_run(const struct plan *plan, struct init_pipes *pipes);

/*
 * Enters another container's namespaces, starts `init_run` there as a child of the supervisor, and writes its pid to
 * `pid_pipe`. The extra process is needed because setns(2) on a pid namespace only affects children. Never returns.
 */
_Noreturn void init_join(const struct plan *plan, struct init_pipes *pipes, int pid_pipe);

#endif
