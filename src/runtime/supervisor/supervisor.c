/*
 * mesoctl-supervisor starts containers and supervises each until it terminates. Its modes are:
 * - `--serve [--lock DIR]... [--join CGROUP]`: the launcher, on descriptor 3 (launcher.c)
 * - `--probe CGROUP DIR`: probes kernel features (probe.c)
 * - `--ids DIR...`: probes idmapped mounts (probe.c)
 * - `--search UID GIDS DIR...`: probes a user's search permission (probe.c)
 * - `--inspect PATH...`, `--mkdir DIR IDS... NAME...`: resolve and create a task's host paths (host-paths.c)
 * - `--chown DIR UID GID MODE`: gives an empty volume to a task's user (host-paths.c)
 * - `--projects`: manages project quotas (project-quotas.c)
 * - `--nodes`: creates extended attributes and device nodes in image layers (layer-nodes.c)
 * - `--networks DIR`: manages network namespaces (netns.c)
 * - `--disk`: measures disk usage (disk-usage.c)
 * - `--listeners`: lists listening TCP sockets (listeners.c)
 * - `--reach PID CONTAINER DIR`: proxies to the ports of a container without a supervisor (docker-ports.c)
 * - `--output SANDBOX ...`: copies the output of a Docker container to its sandbox (docker-output.c)
 * - `--mount PID TICKS SOURCE ...`: mounts a volume in a running container (live-mount.c)
 * - `--freeze MS CGROUP...`: pauses containers for a limited time (freeze.c)
 * - `--tied PID NICE PROGRAM ARG...`: executes a program that dies with its parent (parent-death.c)
 */
#include <stdio.h>
#include <string.h>

#include "filesystem/disk-usage.h"
#include "docker-output.h"
#include "network/docker-ports.h"
#include "freeze.h"
#include "filesystem/host-paths.h"
#include "launcher.h"
#include "filesystem/layer-nodes.h"
#include "network/listeners.h"
#include "filesystem/live-mount.h"
#include "network/netns.h"
#include "parent-death.h"
#include "probe.h"
#include "process-title.h"
#include "filesystem/project-quotas.h"
#include "protocol.h"

int main(int argc, char *argv[]) {
  if (argc >= 2 && strcmp(argv[1], "--tied") == 0) return exec_tied_to_parent(argv + 2);
  if (argc >= 4 && strcmp(argv[1], "--freeze") == 0) return freeze_cgroups(argv + 2);
  title_open(argc, argv);
  if (argc >= 2 && strcmp(argv[1], "--serve") == 0) {
    reexec_read_only(argv);
    return serve(argv + 2);
  }
  if (argc >= 2 && strcmp(argv[1], "--probe") == 0) return probe(argc > 2 ? argv[2] : "", argc > 3 ? argv[3] : "");
  if (argc >= 2 && strcmp(argv[1], "--ids") == 0) return probe_ids(argv + 2);
  if (argc >= 4 && strcmp(argv[1], "--search") == 0) return probe_search(argv + 2);
  if (argc >= 2 && strcmp(argv[1], "--inspect") == 0) return inspect_paths(argv + 2);
  if (argc >= 6 && strcmp(argv[1], "--mkdir") == 0) return make_directories(argv + 2);
  if (argc == 6 && strcmp(argv[1], "--chown") == 0) return chown_if_empty(argv + 2);
  if (argc >= 2 && strcmp(argv[1], "--nodes") == 0) return serve_nodes();
  if (argc >= 2 && strcmp(argv[1], "--projects") == 0) return serve_projects();
  if (argc >= 2 && strcmp(argv[1], "--disk") == 0) return serve_disk();
  if (argc >= 2 && strcmp(argv[1], "--listeners") == 0) return serve_listeners();
  if (argc == 3 && strcmp(argv[1], "--networks") == 0) return serve_networks(argv[2]);
  if (argc == 5 && strcmp(argv[1], "--reach") == 0) return serve_docker_ports(argv[2], argv[3], argv[4]);
  if (argc == 2 + DOCKER_OUTPUT_ARGS && strcmp(argv[1], "--output") == 0) return copy_docker_output(argv + 2);
  if (argc == 2 + LIVE_MOUNT_ARGS && strcmp(argv[1], "--mount") == 0) return live_mount(argv + 2);
  fprintf(stderr, "mesoctl-supervisor, protocol %d: internal helper; do not run it directly\n", PROTOCOL_VERSION);
  return 2;
}
