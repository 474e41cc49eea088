/* See descendants.h. Only children are signalled, because their pids cannot be reused before they are reaped. Their orphans are the next round's children. */
#define _GNU_SOURCE
#include "descendants.h"

#include <dirent.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

bool kills_own_descendants(const struct plan *plan) {
  return plan->join != 0;
}

static bool has_child(idtype_t type, pid_t pid) {
  siginfo_t info;
  return waitid(type, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/*
 * Kills the caller's children and returns whether it killed any. Scans /proc, because some kernels lack
 * /proc/PID/task/TID/children.
 */
static bool kill_children(void) {
  DIR *processes = opendir("/proc");
  if (processes == NULL) return false;
  bool has_killed = false;
  for (struct dirent *entry; (entry = readdir(processes)) != NULL;) {
    pid_t pid = atoi(entry->d_name);
    if (pid > 0 && has_child(P_PID, pid) && kill(pid, SIGKILL) == 0) has_killed = true;
  }
  closedir(processes);
  return has_killed;
}

unsigned kill_descendants(void) {
  unsigned killed = 0;
  while (has_child(P_ALL, 0) && kill_children())
    for (int status, options = 0; waitpid(-1, &status, options) > 0; options = WNOHANG)
      if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) killed++;
  return killed;
}
