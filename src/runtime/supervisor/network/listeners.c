/*
 * Lists the listening TCP sockets of this network namespace and their cgroups with sock_diag, without scanning
 * processes. Each line on stdin gets a line on stdout: the errno (0 on success), then PORT:CGROUP for each socket,
 * where CGROUP is the directory's inode.
 */
#define _GNU_SOURCE
#include "network/listeners.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "files.h"

/* Maximum size of a netlink message from the kernel. */
#define MESSAGE_BYTES 32768
/* INET_DIAG_CGROUP_ID of Linux 5.7, which older headers lack. */
#define CGROUP_ATTRIBUTE 21

static uint64_t cgroup_of(const struct nlmsghdr *message) {
  const struct inet_diag_msg *found = NLMSG_DATA(message);
  int length = (int)(message->nlmsg_len - NLMSG_LENGTH(sizeof *found));
  uint64_t cgroup = 0;
  for (const struct rtattr *part = (const struct rtattr *)(found + 1); RTA_OK(part, length); part = RTA_NEXT(part, length))
    if (part->rta_type == CGROUP_ATTRIBUTE && RTA_PAYLOAD(part) == sizeof cgroup)
      memcpy(&cgroup, RTA_DATA(part), sizeof cgroup);
  return cgroup;
}

static int request_dump(int kernel, uint8_t family, uint32_t states) {
  struct {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
  } request = {
      .header = {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
      .body = {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = states},
  };
  return send(kernel, &request, sizeof request, 0) < 0 ? -1 : 0;
}

static int read_dump(int kernel, on_socket callback, void *context) {
  static _Alignas(struct nlmsghdr) char reply[MESSAGE_BYTES];
  for (;;) {
    ssize_t got = recv(kernel, reply, sizeof reply, 0);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return -1;
    for (const struct nlmsghdr *message = (void *)reply; NLMSG_OK(message, got); message = NLMSG_NEXT(message, got)) {
      if (message->nlmsg_type == NLMSG_DONE) return 0;
      if (message->nlmsg_type == NLMSG_ERROR) {
        errno = -((const struct nlmsgerr *)NLMSG_DATA(message))->error;
        return -1;
      }
      callback(context, message);
    }
  }
}

int list_tcp_sockets(uint32_t states, on_socket callback, void *context) {
  static const uint8_t families[] = {AF_INET, AF_INET6};
  int result = 0, kernel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (kernel < 0) return -1;
  for (size_t i = 0; result == 0 && i < sizeof families; i++)
    result = request_dump(kernel, families[i], states) < 0 || read_dump(kernel, callback, context) < 0 ? -1 : 0;
  close_quietly(kernel);
  return result;
}

static void write_socket(void *out, const struct nlmsghdr *message) {
  const struct inet_diag_msg *found = NLMSG_DATA(message);
  fprintf(out, " %u:%llu", ntohs(found->id.idiag_sport), (unsigned long long)cgroup_of(message));
}

int serve_listeners(void) {
  char line[8];
  while (fgets(line, sizeof line, stdin) != NULL) {
    char *sockets = NULL;
    size_t size = 0;
    FILE *found = open_memstream(&sockets, &size);
    if (found == NULL) return 1;
    int error = list_tcp_sockets(1U << TCP_LISTEN, write_socket, found) < 0 ? errno : 0;
    if (fclose(found) != 0) return 1;
    int written = printf("%d%s\n", error, error == 0 ? sockets : "");
    free(sockets);
    if (written < 0 || fflush(stdout) != 0) return 1;
  }
  return 0;
}

static void note_cgroup(void *has_cgroup, const struct nlmsghdr *message) {
  if (cgroup_of(message) != 0) *(bool *)has_cgroup = true;
}

int listeners_probe(void) {
  bool has_cgroup = false;
  int own = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int result = own >= 0 && listen(own, 1) == 0 ? list_tcp_sockets(1U << TCP_LISTEN, note_cgroup, &has_cgroup) : -1;
  close_quietly(own);
  if (result == 0 && !has_cgroup) {
    errno = EOPNOTSUPP;
    result = -1;
  }
  return result;
}
