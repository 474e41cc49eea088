/* See docker-ports.h. One process per container stays in its network namespace, so connections need not name it. */
#define _GNU_SOURCE
#include "network/docker-ports.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "files.h"
#include "network/ports.h"

#define MAX_CGROUP_BYTES 16384

/* Enters the process's network through its open /proc directory, which is safe against pid reuse. */
static int enter_network(const char *pid, const char *container) {
  static char cgroups[MAX_CGROUP_BYTES];
  char path[64];
  snprintf(path, sizeof path, "/proc/%s", pid);
  int process = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (process < 0) return -1;
  int network = openat(process, "ns/net", O_RDONLY | O_CLOEXEC);
  bool is_known = network >= 0 && read_file_at(process, "cgroup", cgroups, sizeof cgroups) >= 0;
  bool is_match = is_known && strstr(cgroups, container) != NULL;
  if (is_known && !is_match) errno = ESRCH;
  int result = is_match ? setns(network, CLONE_NEWNET) : -1;
  close_quietly(network);
  close_quietly(process);
  return result;
}

static int listen_in(const char *directory) {
  int record = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (record < 0) return -1;
  /* Remove a previous agent's socket. */
  ports_unlink(record);
  int result = ports_listen(record);
  close_quietly(record);
  return result;
}

int serve_docker_ports(const char *pid, const char *container, const char *directory) {
  struct pollfd polls[1 + PORT_SOURCES] = {{.fd = STDIN_FILENO, .events = POLLIN}};
  int error = enter_network(pid, container) < 0 || listen_in(directory) < 0 ? errno : 0;
  if (printf("%d\n", error) < 0 || fflush(stdout) != 0 || error != 0) return 1;
  /* A terminal's SIGINT is meant for the agent. This process exits when the agent closes stdin. */
  signal(SIGINT, SIG_IGN);
  while (polls[0].revents == 0) {
    ports_prepare_poll(polls + 1);
    if (poll(polls, 1 + PORT_SOURCES, -1) > 0) ports_serve(polls + 1);
  }
  return 0;
}
