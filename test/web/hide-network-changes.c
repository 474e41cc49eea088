// A library that is preloaded into Chromium. Chromium aborts its connection attempts with ERR_NETWORK_CHANGED whenever
// an interface or address changes, as it does for each container of a test's agent. It has no flag against that, but
// assumes a stable network if it cannot open a routing socket.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int socket(int domain, int type, int protocol) {
  if (domain == AF_NETLINK && protocol == NETLINK_ROUTE) {
    errno = EAFNOSUPPORT;
    return -1;
  }
  return (int)syscall(SYS_socket, domain, type, protocol);
}
