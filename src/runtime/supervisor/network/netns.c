/*
 * Keeps network namespaces alive without a process by bind-mounting them on files. A request on stdin is a line:
 * "+NAME" creates one and "-NAME" removes it. "?NAME" counts its TCP sockets that await an acknowledgement, and "!NAME"
 * also resets them. The response on stdout is a line with the decimal errno (0 on success), the number of those sockets
 * and their unacknowledged bytes.
 *
 * The directory is its own mount, so that a container can detach all inherited namespaces at once. It is unmounted when
 * the agent disconnects, unless it still has namespaces.
 */
#define _GNU_SOURCE
#include "network/netns.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "files.h"
#include "network/listeners.h"
#include "network/network.h"

#define OWN_NAMESPACE "/proc/self/ns/net"
/* Namespaces of containers are named by UUID. */
#define MAX_NAME_BYTES 64
/* The states in which a socket's send queue ends with a FIN, which counts as one byte. */
#define FIN_STATES (1U << TCP_FIN_WAIT1 | 1U << TCP_CLOSING | 1U << TCP_LAST_ACK)
/* A subflow of a closed MPTCP socket stays established while it has data. */
#define SENDING_STATES (FIN_STATES | 1U << TCP_ESTABLISHED | 1U << TCP_CLOSE_WAIT)

struct unacknowledged {
  unsigned long long sockets, bytes;
  /* The sock_diag socket through which each socket is reset, or -1. */
  int reset;
};

static int make_shared_mount(const char *path) {
  /* EINVAL means that the path is not a mount point yet. */
  if (mount(NULL, path, NULL, MS_SHARED, NULL) == 0) return 0;
  if (errno != EINVAL || mount(path, path, NULL, MS_BIND | MS_REC, NULL) < 0) return -1;
  /* Start a new peer group, so that unmounts propagate to copies of this mount only. */
  return mount(NULL, path, NULL, MS_PRIVATE, NULL) < 0 ? -1 : mount(NULL, path, NULL, MS_SHARED, NULL);
}

static int raise_loopback(void) {
  struct ifreq request = {.ifr_name = "lo", .ifr_flags = IFF_UP};
  int any = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (any < 0) return -1;
  int result = ioctl(any, SIOCSIFFLAGS, &request);
  close_quietly(any);
  return result;
}

/*
 * Allows low ports and ping for all users, because only the container uses this namespace. If the sysctls are
 * read-only, the defaults remain.
 */
static void allow_low_ports_and_ping(void) {
  write_file_at(AT_FDCWD, "/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
  write_file_at(AT_FDCWD, "/proc/sys/net/ipv4/ping_group_range", "0 2147483647");
}

static int create_one(const char *path, int host) {
  /* Remove a file left from before a reboot. EBUSY means that the namespace exists. */
  if (unlink(path) < 0 && errno != ENOENT) return errno;
  int file = open(path, O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444);
  if (file < 0) return errno;
  close(file);
  int error = 0;
  if (unshare(CLONE_NEWNET) < 0 || raise_loopback() < 0 || mount(OWN_NAMESPACE, path, NULL, MS_BIND, NULL) < 0)
    error = errno;
  else
    allow_low_ports_and_ping();
  /* Staying in the new namespace would keep it alive forever. */
  if (setns(host, CLONE_NEWNET) < 0) _exit(1);
  if (error != 0) unlink(path);
  return error;
}

static int remove_one(const char *path) {
  /* After a reboot only the file is left. */
  if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT) return errno;
  return unlink(path) < 0 && errno != ENOENT ? errno : 0;
}

static void count_socket(void *context, const struct nlmsghdr *message) {
  struct unacknowledged *total = context;
  const struct inet_diag_msg *found = NLMSG_DATA(message);
  if (found->idiag_wqueue == 0) return;
  total->sockets++;
  total->bytes += found->idiag_wqueue - (FIN_STATES >> found->idiag_state & 1);
  struct {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
  } request = {
      .header = {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DESTROY, .nlmsg_flags = NLM_F_REQUEST},
      .body = {.sdiag_family = found->idiag_family, .sdiag_protocol = IPPROTO_TCP, .id = found->id},
  };
  /* Errors are ignored, because the socket may be gone and not every kernel has SOCK_DESTROY. */
  if (total->reset >= 0) send(total->reset, &request, sizeof request, 0);
}

static int count_unacknowledged(const char *path, int host, bool resets, struct unacknowledged *total) {
  if (network_enter(path) < 0) return errno;
  total->reset = resets ? socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG) : -1;
  int error = list_tcp_sockets(SENDING_STATES, count_socket, total) < 0 ? errno : 0;
  close_quietly(total->reset);
  if (setns(host, CLONE_NEWNET) < 0) _exit(1);
  return error;
}

static int handle_request(const char *directory, const char *request, int host, struct unacknowledged *total) {
  char path[4096];
  const char *name = request + 1;
  if (name[0] == '\0' || name[0] == '.' || strchr(name, '/') != NULL) return EINVAL;
  if ((size_t)snprintf(path, sizeof path, "%s/%s", directory, name) >= sizeof path) return ENAMETOOLONG;
  if (request[0] == '?' || request[0] == '!') return count_unacknowledged(path, host, request[0] == '!', total);
  return request[0] == '+' ? create_one(path, host) : request[0] == '-' ? remove_one(path) : EINVAL;
}

int serve_networks(const char *directory) {
  char request[MAX_NAME_BYTES + 2];
  int host = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC);
  if (host < 0) return 2;
  /* These signals are meant for the agent, which may still need to remove namespaces. This process exits with it. */
  signal(SIGTERM, SIG_IGN);
  signal(SIGINT, SIG_IGN);
  signal(SIGHUP, SIG_IGN);
  while (fgets(request, sizeof request, stdin) != NULL) {
    size_t length = strcspn(request, "\n");
    if (request[length] != '\n') return 2;
    request[length] = '\0';
    struct unacknowledged total = {0};
    int error = make_shared_mount(directory) < 0 ? errno : handle_request(directory, request, host, &total);
    if (printf("%d %llu %llu\n", error, total.sockets, total.bytes) < 0 || fflush(stdout) != 0) break;
  }
  /* This fails while the directory still has namespaces. */
  umount2(directory, UMOUNT_NOFOLLOW);
  return 0;
}
