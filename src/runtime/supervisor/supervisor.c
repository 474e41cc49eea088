/*
 * mesoctl-supervisor: starts containers and stays with each of them until it ends.
 *   mesoctl-supervisor --serve [--lock DIR]... [--join CGROUP]   the launcher, on descriptor 3 (serve.c)
 *   mesoctl-supervisor --probe CGROUP DIR                        what this machine allows (probe.c)
 *   mesoctl-supervisor --ids DIR...                              whether disks can show files with other ids (probe.c)
 *   mesoctl-supervisor --projects                                quotas of the kernel for directories (projects.c)
 *   mesoctl-supervisor --nodes                                   attributes and devices for layers of images (nodes.c)
 *   mesoctl-supervisor --networks DIR                            network namespaces of containers (networks.c)
 *   mesoctl-supervisor --disk                                    what tasks take of the disk (disk.c)
 *   mesoctl-supervisor --listeners                               who waits for TCP connections (listeners.c)
 *   mesoctl-supervisor --reach PID CONTAINER DIR                 ports of a container of somebody else's (reach.c)
 *   mesoctl-supervisor --mount PID TICKS SOURCE ...              mounts a volume in a running container (live-mount.c)
 *   mesoctl-supervisor --tied PID NICE PROGRAM ARG...            becomes a program that ends with its parent (tied.c)
 */
#include <stdio.h>
#include <string.h>

#include "disk.h"
#include "listeners.h"
#include "live-mount.h"
#include "networks.h"
#include "nodes.h"
#include "probe.h"
#include "projects.h"
#include "protocol.h"
#include "reach.h"
#include "serve.h"
#include "tied.h"
#include "title.h"

int main(int argc, char *argv[]) {
  if (argc >= 2 && strcmp(argv[1], "--tied") == 0) return become_tied(argv + 2);
  title_open(argc, argv);
  if (argc >= 2 && strcmp(argv[1], "--serve") == 0) return serve(argv + 2);
  if (argc >= 2 && strcmp(argv[1], "--probe") == 0) return probe(argc > 2 ? argv[2] : "", argc > 3 ? argv[3] : "");
  if (argc >= 2 && strcmp(argv[1], "--ids") == 0) return probe_ids(argv + 2);
  if (argc >= 2 && strcmp(argv[1], "--nodes") == 0) return serve_nodes();
  if (argc >= 2 && strcmp(argv[1], "--projects") == 0) return serve_projects();
  if (argc >= 2 && strcmp(argv[1], "--disk") == 0) return serve_disk();
  if (argc >= 2 && strcmp(argv[1], "--listeners") == 0) return serve_listeners();
  if (argc == 3 && strcmp(argv[1], "--networks") == 0) return serve_networks(argv[2]);
  if (argc == 5 && strcmp(argv[1], "--reach") == 0) return serve_reach(argv[2], argv[3], argv[4]);
  if (argc == 2 + LIVE_MOUNT_ARGS && strcmp(argv[1], "--mount") == 0) return live_mount(argv + 2);
  fprintf(stderr, "mesoctl-supervisor, protocol %d: started by mesoctl, not by hand\n", PROTOCOL_VERSION);
  return 2;
}
