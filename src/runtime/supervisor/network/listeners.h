/* Lists TCP sockets (listeners.c). */
#ifndef MESOCTL_LISTENERS_H
#define MESOCTL_LISTENERS_H

#include <linux/netlink.h>
#include <stdint.h>

/* Receives a message whose data is a `struct inet_diag_msg`. */
typedef void (*on_socket)(void *context, const struct nlmsghdr *message);

/* Lists the TCP sockets of this network namespace. `states` has a bit for each TCP state. Returns -1 with errno on failure. */
int list_tcp_sockets(uint32_t states, on_socket callback, void *context);
int serve_listeners(void);
/*
 * Returns -1 with errno if the kernel does not report a socket's cgroup. It opens a port, so call it in a private
 * network namespace.
 */
int listeners_probe(void);

#endif
