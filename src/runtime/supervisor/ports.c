/* See ports.h. The state is static because a supervisor has one container. */
#define _GNU_SOURCE
#include "ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include "files.h"

#define CHUNK_BYTES 4096
#define MAX_WAITING 128

/* One direction of a connection. It reads only when its buffer has been forwarded. */
struct flow {
  uint8_t bytes[CHUNK_BYTES];
  size_t at, end;
  bool over, told; /* EOF was read; EOF was forwarded */
};

struct link {
  int agent, port; /* sockets, or -1; `port` is opened after the agent's request */
  bool is_connected;
  struct flow request, answer;
};

static int listener = -1;
static struct link links[PORT_LINKS];

int ports_listen(int record) {
  for (size_t i = 0; i < PORT_LINKS; i++) links[i].agent = links[i].port = -1;
  listener = listen_at(record, PORTS_SOCKET, MAX_WAITING);
  return listener < 0 ? -1 : 0;
}

static bool has_bytes(const struct flow *flow) {
  return flow->at < flow->end;
}

static bool wants_more(const struct flow *flow) {
  return !flow->over && !has_bytes(flow);
}

static struct link *find_free(void) {
  for (size_t i = 0; i < PORT_LINKS; i++)
    if (links[i].agent < 0) return &links[i];
  return NULL;
}

void ports_ask(struct pollfd polls[PORT_SOURCES]) {
  polls[0] = (struct pollfd){.fd = find_free() == NULL ? -1 : listener, .events = POLLIN};
  for (size_t i = 0; i < PORT_LINKS; i++) {
    const struct link *link = &links[i];
    int from_agent = wants_more(&link->request) ? POLLIN : 0, to_agent = has_bytes(&link->answer) ? POLLOUT : 0;
    int from_port = link->is_connected && wants_more(&link->answer) ? POLLIN : 0;
    int to_port = !link->is_connected || has_bytes(&link->request) ? POLLOUT : 0;
    /* poll always reports a hangup. An idle port is left out, or its hangup would spin while the agent is slow. */
    polls[1 + 2 * i] = (struct pollfd){.fd = link->agent, .events = (short)(from_agent | to_agent)};
    polls[2 + 2 * i] = (struct pollfd){.fd = from_port | to_port ? link->port : -1, .events = (short)(from_port | to_port)};
  }
}

static void end_link(struct link *link) {
  close(link->agent);
  if (link->port >= 0) close(link->port);
  link->agent = link->port = -1;
}

static void take(struct flow *flow, int from) {
  if (!wants_more(flow)) return;
  ssize_t got = recv(from, flow->bytes, sizeof flow->bytes, MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  flow->at = 0;
  flow->end = got > 0 ? (size_t)got : 0;
  flow->over = got <= 0;
}

static void pass_on(struct flow *flow, int to) {
  while (has_bytes(flow)) {
    ssize_t sent = send(to, flow->bytes + flow->at, flow->end - flow->at, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno == EAGAIN) return;
    /* The peer accepts no more data, but may still send some. */
    if (sent < 0) flow->over = flow->told = true;
    flow->at = sent < 0 ? flow->end : flow->at + (size_t)sent;
  }
  if (!flow->over || flow->told) return;
  shutdown(to, SHUT_WR);
  flow->told = true;
}

/* Sends the errno of connect to the agent, ahead of any data. */
static void tell_outcome(struct link *link, int error) {
  for (int i = 0; i < 4; i++) link->answer.bytes[i] = (uint8_t)((uint32_t)error >> (8 * i));
  link->answer.at = 0;
  link->answer.end = 4;
  link->is_connected = error == 0;
  pass_on(&link->answer, link->agent);
  if (error != 0) end_link(link);
}

static int connect_to(int socket, bool is_six, in_port_t port) {
  struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = port, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = in6addr_loopback};
  return is_six ? connect(socket, (struct sockaddr *)&six, sizeof six)
                : connect(socket, (struct sockaddr *)&four, sizeof four);
}

static void begin(struct link *link) {
  struct flow *request = &link->request;
  /* The agent sends the request in one write, so a short read is a protocol error. */
  if (request->end < PORT_REQUEST_BYTES) {
    end_link(link);
    return;
  }
  bool is_six = request->bytes[0] == 6;
  in_port_t port = htons((uint16_t)(request->bytes[1] | request->bytes[2] << 8));
  request->at = PORT_REQUEST_BYTES;
  link->port = socket(is_six ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  int on = 1;
  if (link->port >= 0) setsockopt(link->port, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  bool is_there = link->port >= 0 && connect_to(link->port, is_six, port) == 0;
  if (is_there || errno != EINPROGRESS) tell_outcome(link, is_there ? 0 : errno);
}

static void finish_connecting(struct link *link) {
  int error = 0;
  socklen_t size = sizeof error;
  getsockopt(link->port, SOL_SOCKET, SO_ERROR, &error, &size);
  tell_outcome(link, error);
}

static void serve_link(struct link *link, short agent, short port) {
  if (agent & (POLLHUP | POLLERR)) {
    end_link(link);
    return;
  }
  if (agent & POLLIN) take(&link->request, link->agent);
  if (link->port < 0 && (has_bytes(&link->request) || link->request.over)) begin(link);
  else if (port && !link->is_connected) finish_connecting(link);
  if (!link->is_connected || link->agent < 0) return;
  pass_on(&link->request, link->port);
  if (port & (POLLIN | POLLHUP | POLLERR)) take(&link->answer, link->port);
  pass_on(&link->answer, link->agent);
  if (link->request.told && link->answer.told) end_link(link);
}

static void accept_agent(void) {
  struct link *link = find_free();
  int agent = link == NULL ? -1 : accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (agent < 0) return;
  link->agent = agent;
  link->is_connected = false;
  link->request.at = link->request.end = link->answer.at = link->answer.end = 0;
  link->request.over = link->request.told = link->answer.over = link->answer.told = false;
  /* The request has usually arrived already. */
  serve_link(link, POLLIN, 0);
}

void ports_serve(const struct pollfd polls[PORT_SOURCES]) {
  for (size_t i = 0; i < PORT_LINKS; i++)
    if (links[i].agent >= 0 && (polls[1 + 2 * i].revents || polls[2 + 2 * i].revents))
      serve_link(&links[i], polls[1 + 2 * i].revents, polls[2 + 2 * i].revents);
  if (polls[0].revents) accept_agent();
}
