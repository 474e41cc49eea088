/*
 * Proxies the agent's connections from a Unix socket in the container's record to 127.0.0.1 or ::1 in its network
 * namespace, without an extra process. Constants are shared with src/runtime/network/port-connection.ts.
 *
 * The client sends u8 IP version (4 or 6) | u16 port, little-endian, then its data. It receives the u32 errno of
 * connect and, if that is 0, the server's data. Backpressure applies in both directions.
 */
#ifndef MESOCTL_PORTS_H
#define MESOCTL_PORTS_H

#include <poll.h>

/* Names of the Unix sockets in the container's record directory. */
#define PORTS_SOCKET "ports"
#define FORWARD_SOCKET "forward"
#define PORT_REQUEST_BYTES 3
/*
 * Maximum concurrent connections for checks and for users' port forwarding. Each kind has its own listening socket, and
 * excess connections wait in that socket's backlog.
 */
#define CHECK_LINKS 8
#define FORWARD_LINKS 64
#define PORT_LINKS (CHECK_LINKS + FORWARD_LINKS)
#define PORT_LISTENERS 2
#define PORT_SOURCES (PORT_LISTENERS + 2 * PORT_LINKS)

/*
 * Listens in the directory `record`. Call it in the container's network namespace. Returns -1 with errno on failure.
 */
int ports_listen(int record);
/* Removes the sockets from the directory `record`. */
void ports_unlink(int record);
/* Fills in the descriptors and events to poll. */
void ports_prepare_poll(struct pollfd polls[PORT_SOURCES]);
void ports_serve(const struct pollfd polls[PORT_SOURCES]);

#endif
