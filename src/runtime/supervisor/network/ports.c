/* See ports.h. The state is static because a supervisor has one container. */
#define _GNU_SOURCE
#include "network/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include "files.h"

#define CHUNK_BYTES 4096
#define LISTEN_BACKLOG 128

/* One direction of a connection. It reads only when its buffer has been forwarded. */
struct flow {
  uint8_t *bytes;
  size_t at, end;
  bool eof, shut_down; /* EOF was read; EOF was forwarded */
};

struct link {
  int agent, port; /* sockets, or -1; `port` is opened after the agent's request */
  bool is_connected;
  struct flow request, reply;
};

/* A listening socket in the container's record directory, and the range of `links` for its connections. */
struct listener {
  const char *name;
  size_t first, end;
  int socket;
};

static struct listener listeners[PORT_LISTENERS] = {{PORTS_SOCKET, 0, CHECK_LINKS, -1}, {FORWARD_SOCKET, CHECK_LINKS, PORT_LINKS, -1}};
static struct link links[PORT_LINKS];
/* Request and reply buffers of each link. They are outside `links`, so that unused buffers are never paged in. */
static uint8_t buffers[PORT_LINKS][2][CHUNK_BYTES];

int ports_listen(int record) {
  for (size_t i = 0; i < PORT_LINKS; i++)
    links[i] = (struct link){.agent = -1, .port = -1, .request.bytes = buffers[i][0], .reply.bytes = buffers[i][1]};
  for (size_t i = 0; i < PORT_LISTENERS; i++) {
    listeners[i].socket = listen_at(record, listeners[i].name, LISTEN_BACKLOG);
    if (listeners[i].socket < 0) return -1;
  }
  return 0;
}

void ports_unlink(int record) {
  for (size_t i = 0; i < PORT_LISTENERS; i++) unlinkat(record, listeners[i].name, 0);
}

static bool has_bytes(const struct flow *flow) {
  return flow->at < flow->end;
}

static bool wants_more(const struct flow *flow) {
  return !flow->eof && !has_bytes(flow);
}

static struct link *find_free(const struct listener *listener) {
  for (size_t i = listener->first; i < listener->end; i++)
    if (links[i].agent < 0) return &links[i];
  return NULL;
}

void ports_prepare_poll(struct pollfd polls[PORT_SOURCES]) {
  for (size_t i = 0; i < PORT_LISTENERS; i++)
    polls[2 * PORT_LINKS + i] = (struct pollfd){.fd = find_free(&listeners[i]) == NULL ? -1 : listeners[i].socket, .events = POLLIN};
  for (size_t i = 0; i < PORT_LINKS; i++) {
    const struct link *link = &links[i];
    int from_agent = wants_more(&link->request) ? POLLIN : 0, to_agent = has_bytes(&link->reply) ? POLLOUT : 0;
    int from_port = link->is_connected && wants_more(&link->reply) ? POLLIN : 0;
    int to_port = !link->is_connected || has_bytes(&link->request) ? POLLOUT : 0;
    /*
     * Do not poll an idle socket. poll reports a hangup even if no events are requested, which would cause a busy loop
     * while the other socket is slow.
     */
    bool is_agent_idle = link->reply.shut_down && !from_agent;
    polls[2 * i] = (struct pollfd){.fd = is_agent_idle ? -1 : link->agent, .events = (short)(from_agent | to_agent)};
    polls[2 * i + 1] = (struct pollfd){.fd = from_port | to_port ? link->port : -1, .events = (short)(from_port | to_port)};
  }
}

static void end_link(struct link *link) {
  close(link->agent);
  if (link->port >= 0) close(link->port);
  link->agent = link->port = -1;
}

static void receive(struct flow *flow, int from) {
  if (!wants_more(flow)) return;
  ssize_t got = recv(from, flow->bytes, CHUNK_BYTES, MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  flow->at = 0;
  flow->end = got > 0 ? (size_t)got : 0;
  flow->eof = got <= 0;
}

static void forward(struct flow *flow, int to) {
  while (has_bytes(flow)) {
    ssize_t sent = send(to, flow->bytes + flow->at, flow->end - flow->at, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno == EAGAIN) return;
    /* The peer accepts no more data, but may still send some. */
    if (sent < 0) flow->eof = flow->shut_down = true;
    flow->at = sent < 0 ? flow->end : flow->at + (size_t)sent;
  }
  if (!flow->eof || flow->shut_down) return;
  shutdown(to, SHUT_WR);
  flow->shut_down = true;
}

/* Sends the errno of connect to the agent, ahead of any data. */
static void send_connect_result(struct link *link, int error) {
  for (int i = 0; i < 4; i++) link->reply.bytes[i] = (uint8_t)((uint32_t)error >> (8 * i));
  link->reply.at = 0;
  link->reply.end = 4;
  link->is_connected = error == 0;
  forward(&link->reply, link->agent);
  if (error != 0) end_link(link);
}

static int connect_to(int socket, bool is_ipv6, in_port_t port) {
  struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_port = port, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = in6addr_loopback};
  return is_ipv6 ? connect(socket, (struct sockaddr *)&ipv6, sizeof ipv6)
                 : connect(socket, (struct sockaddr *)&ipv4, sizeof ipv4);
}

static void start_connecting(struct link *link) {
  struct flow *request = &link->request;
  /* The agent sends the request in one write, so a short read is a protocol error. */
  if (request->end < PORT_REQUEST_BYTES) {
    end_link(link);
    return;
  }
  bool is_ipv6 = request->bytes[0] == 6;
  in_port_t port = htons((uint16_t)(request->bytes[1] | request->bytes[2] << 8));
  request->at = PORT_REQUEST_BYTES;
  link->port = socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  int on = 1;
  if (link->port >= 0) setsockopt(link->port, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  bool connected = link->port >= 0 && connect_to(link->port, is_ipv6, port) == 0;
  if (connected || errno != EINPROGRESS) send_connect_result(link, connected ? 0 : errno);
}

static void finish_connecting(struct link *link) {
  int error = 0;
  socklen_t size = sizeof error;
  getsockopt(link->port, SOL_SOCKET, SO_ERROR, &error, &size);
  send_connect_result(link, error);
}

static void serve_link(struct link *link, short agent, short port) {
  /*
   * Close the link on an error or an early hangup. Once the reply is complete, a hangup only marks the end of the
   * request, whose last bytes may still be unread.
   */
  if ((agent & POLLERR) || ((agent & POLLHUP) && !link->reply.shut_down)) {
    end_link(link);
    return;
  }
  if (agent & POLLIN) receive(&link->request, link->agent);
  if (link->port < 0 && (has_bytes(&link->request) || link->request.eof)) start_connecting(link);
  else if (port && !link->is_connected) finish_connecting(link);
  if (!link->is_connected || link->agent < 0) return;
  forward(&link->request, link->port);
  if (port & (POLLIN | POLLHUP | POLLERR)) receive(&link->reply, link->port);
  forward(&link->reply, link->agent);
  if (link->request.shut_down && link->reply.shut_down) end_link(link);
}

static void accept_agent(const struct listener *listener) {
  struct link *link = find_free(listener);
  int agent = link == NULL ? -1 : accept4(listener->socket, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (agent < 0) return;
  link->agent = agent;
  link->is_connected = false;
  link->request.at = link->request.end = link->reply.at = link->reply.end = 0;
  link->request.eof = link->request.shut_down = link->reply.eof = link->reply.shut_down = false;
  /* The request has usually arrived already. */
  serve_link(link, POLLIN, 0);
}

void ports_serve(const struct pollfd polls[PORT_SOURCES]) {
  for (size_t i = 0; i < PORT_LINKS; i++)
    if (links[i].agent >= 0 && (polls[2 * i].revents || polls[2 * i + 1].revents))
      serve_link(&links[i], polls[2 * i].revents, polls[2 * i + 1].revents);
  for (size_t i = 0; i < PORT_LISTENERS; i++)
    if (polls[2 * PORT_LINKS + i].revents) accept_agent(&listeners[i]);
}
