/*
 * The launcher. Forking Node costs time in proportion to its heap, whereas forking this process takes about 0.1 ms, so
 * the agent sends one message per launch. It only relays between the agent and the supervisors and reports their exits,
 * using pidfds for those of an earlier launcher. Supervisors do not depend on it after "go".
 */
#define _GNU_SOURCE
#include "launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/ioprio.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "container.h"
#include "files.h"
#include "filesystem/binds.h"
#include "plan.h"
#include "process-title.h"
#include "protocol.h"

#define AGENT_FD 3
#define MAX_EVENTS 64
#define LOCK_ATTEMPTS 100
#define LOCK_RETRY_US 20000
#define RELAY_BYTES 512
/* Minimum receive buffer size. A larger buffer is released once it is empty. */
#define MIN_BUFFER_BYTES (64u << 10)

/* A watched supervisor. `fd` is its control socket, or its pidfd if a previous launcher started it. */
struct watched {
  struct watched *next;
  int fd;
  uint32_t token;
  bool is_pidfd;
};

struct launcher {
  int epoll;
  struct watched *all;
  uint8_t *buffer;
  size_t length, capacity;
};

static uint32_t read_u32(const uint8_t *at) {
  return (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static void put_u32(uint8_t *at, uint32_t value) {
  for (int i = 0; i < 4; i++) at[i] = (uint8_t)(value >> (8 * i));
}

/* The events of one epoll round share a write, because each write wakes the agent. */
static struct {
  size_t length;
  uint8_t bytes[4 * RELAY_BYTES];
} outbox;

/* Writes the queued events. Blocking is harmless, because the agent is the only client. */
static void flush_events(void) {
  if (write_all(AGENT_FD, outbox.bytes, outbox.length) < 0) _exit(0);
  outbox.length = 0;
}

/* Queues an event for the agent. `length` is at most RELAY_BYTES. */
static void send_event(enum event_type type, uint32_t token, const void *payload, size_t length) {
  if (outbox.length + FRAME_HEADER_BYTES + length > sizeof outbox.bytes) flush_events();
  uint8_t *frame = outbox.bytes + outbox.length;
  put_u32(frame, (uint32_t)(5 + length));
  frame[4] = (uint8_t)type;
  put_u32(frame + 5, token);
  memcpy(frame + FRAME_HEADER_BYTES, payload, length);
  outbox.length += FRAME_HEADER_BYTES + length;
}

static void send_failure(uint32_t token, enum stage stage, int error, const char *detail) {
  uint8_t payload[RELAY_BYTES];
  size_t size = strnlen(detail, 256);
  put_u32(payload, stage);
  put_u32(payload + 4, (uint32_t)error);
  memcpy(payload + 8, detail, size);
  send_event(EVENT_FAILED, token, payload, 8 + size);
  send_event(EVENT_GONE, token, "", 0);
}

static bool add_watched(struct launcher *l, int fd, uint32_t token, bool is_pidfd) {
  struct watched *watched = malloc(sizeof *watched);
  if (watched == NULL) return false;
  *watched = (struct watched){.next = l->all, .fd = fd, .token = token, .is_pidfd = is_pidfd};
  struct epoll_event event = {.events = EPOLLIN, .data.ptr = watched};
  if (epoll_ctl(l->epoll, EPOLL_CTL_ADD, fd, &event) < 0) {
    free(watched);
    return false;
  }
  l->all = watched;
  return true;
}

static void remove_watched(struct launcher *l, struct watched *watched) {
  struct watched **link = &l->all;
  while (*link != watched) link = &(*link)->next;
  *link = watched->next;
  /* close alone is not enough: a newly forked supervisor may briefly hold a copy, which keeps events coming. */
  epoll_ctl(l->epoll, EPOLL_CTL_DEL, watched->fd, NULL);
  close(watched->fd);
  free(watched);
}

static _Noreturn void become_supervisor(const struct plan *plan, int control) {
  int keep[] = {control};
  close_all_but(keep, 1);
  container_supervise(plan, control);
}

/* Forks a supervisor for `plan`. Returns 0 or an errno value. */
static int start_supervisor(struct launcher *l, uint32_t token, const struct plan *plan) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) return errno;
  int error = 0;
  if (add_watched(l, ends[0], token, false)) {
    pid_t pid = fork();
    if (pid == 0) become_supervisor(plan, ends[1]);
    error = pid < 0 ? errno : 0;
    if (pid < 0) remove_watched(l, l->all);
  } else {
    error = errno;
    close(ends[0]);
  }
  close(ends[1]);
  return error;
}

static void launch(struct launcher *l, uint32_t token, const uint8_t *bytes, size_t length) {
  struct plan plan;
  const char *parse_error = plan_parse(&plan, bytes, length);
  if (parse_error != NULL) {
    send_failure(token, STAGE_PLAN, EINVAL, parse_error);
    return;
  }
  int error = start_supervisor(l, token, &plan);
  plan_free(&plan);
  if (error != 0) send_failure(token, STAGE_SUPERVISOR, error, "fork");
}

static void watch(struct launcher *l, uint32_t token, const uint8_t *bytes, size_t length) {
  if (length != 12) _exit(2);
  pid_t pid = (pid_t)read_u32(bytes);
  uint64_t ticks = (uint64_t)read_u32(bytes + 4) | (uint64_t)read_u32(bytes + 8) << 32;
  int fd = pid > 0 ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
  /* Check the start time after opening the pidfd, which rules out pid reuse. */
  if (fd >= 0 && start_ticks_of(pid) == ticks && add_watched(l, fd, token, true)) return;
  if (fd >= 0) close(fd);
  send_event(EVENT_GONE, token, "", 0);
}

static void forward(const struct launcher *l, uint32_t token, uint8_t type) {
  for (struct watched *watched = l->all; watched != NULL; watched = watched->next) {
    if (watched->token != token || watched->is_pidfd) continue;
    send(watched->fd, &type, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
    return;
  }
}

static void on_frame(struct launcher *l, const uint8_t *frame, size_t length) {
  uint8_t type = frame[0];
  uint32_t token = read_u32(frame + 1);
  if (type == REQUEST_LAUNCH)
    launch(l, token, frame + 5, length - 5);
  else if (type == REQUEST_WATCH)
    watch(l, token, frame + 5, length - 5);
  else if (type == REQUEST_GO || type == REQUEST_CANCEL)
    forward(l, token, type);
  else
    _exit(2);
}

static void grow_buffer(struct launcher *l, size_t needed) {
  if (needed <= l->capacity) return;
  uint8_t *larger = realloc(l->buffer, needed);
  if (larger == NULL) _exit(1);
  l->buffer = larger;
  l->capacity = needed;
}

static void shrink(struct launcher *l) {
  if (l->length > 0 || l->capacity <= MIN_BUFFER_BYTES) return;
  free(l->buffer);
  l->buffer = NULL;
  l->capacity = 0;
  grow_buffer(l, MIN_BUFFER_BYTES);
}

/* Reads and handles requests from the agent. Returns false if the agent has disconnected. */
static bool on_agent(struct launcher *l) {
  grow_buffer(l, MIN_BUFFER_BYTES);
  ssize_t got = recv(AGENT_FD, l->buffer + l->length, l->capacity - l->length, MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return true;
  if (got <= 0) return false;
  l->length += (size_t)got;
  size_t at = 0;
  while (l->length - at >= 4) {
    uint32_t size = read_u32(l->buffer + at);
    if (size < 5 || size > MAX_FRAME_BYTES) _exit(2);
    if (l->length - at < 4 + (size_t)size) break;
    on_frame(l, l->buffer + at + 4, size);
    at += 4 + (size_t)size;
  }
  memmove(l->buffer, l->buffer + at, l->length - at);
  l->length -= at;
  if (l->length >= 4) grow_buffer(l, 4 + (size_t)read_u32(l->buffer));
  shrink(l);
  return true;
}

static void on_watched(struct launcher *l, struct watched *watched) {
  uint8_t message[RELAY_BYTES];
  uint32_t token = watched->token;
  if (!watched->is_pidfd) {
    ssize_t got = recv(watched->fd, message, sizeof message, MSG_DONTWAIT);
    /* The supervisor exited with an unread request. Its earlier events can still be read. */
    if (got < 0 && errno == ECONNRESET) got = recv(watched->fd, message, sizeof message, MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got > 0) {
      send_event(message[0], token, message + 1, (size_t)got - 1);
      return;
    }
  }
  remove_watched(l, watched);
  send_event(EVENT_GONE, token, "", 0);
}

/* Locks a directory against other agents for this process's lifetime. Supervisors never inherit the lock. */
static bool lock_directory(const char *path) {
  int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return false;
  for (int attempt = 0; attempt < LOCK_ATTEMPTS; attempt++) {
    if (flock(fd, LOCK_EX | LOCK_NB) == 0) return true;
    if (errno != EWOULDBLOCK) break;
    usleep(LOCK_RETRY_US); /* the launcher of an agent that just died may still be on its way out */
  }
  return false;
}

/*
 * Applies the --lock DIR and --join CGROUP arguments. Supervisors inherit the cgroup, so they outlive the agent's
 * service.
 */
static bool prepare(char *const *arguments) {
  for (; arguments[0] != NULL && arguments[1] != NULL; arguments += 2) {
    bool ok = false;
    if (strcmp(arguments[0], "--lock") == 0) {
      ok = lock_directory(arguments[1]);
    } else if (strcmp(arguments[0], "--join") == 0) {
      int dir = open(arguments[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      ok = dir >= 0 && write_file_at(dir, "cgroup.procs", "0") == 0;
      if (dir >= 0) close(dir);
    }
    if (ok) continue;
    send_failure(0, STAGE_LOCK, errno, arguments[1]);
    flush_events();
    return false;
  }
  return true;
}

/*
 * Resets niceness and CPU and I/O scheduling, so that tasks do not inherit the agent's: a real-time task could starve
 * all others. Without root this may partly fail.
 */
static void reset_scheduling(void) {
  struct sched_param none = {0};
  sched_setscheduler(0, SCHED_OTHER, &none);
  setpriority(PRIO_PROCESS, 0, 0);
  syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_NONE, 0));
}

/*
 * Re-executes this program from a read-only mount. Otherwise a container could overwrite the host's binary through
 * /proc/PID/exe, because a task's process runs this binary between fork and exec.
 */
void reexec_read_only(char *const argv[]) {
  struct statvfs info;
  int own = open("/proc/self/exe", O_PATH | O_CLOEXEC);
  bool is_writable = own >= 0 && fstatvfs(own, &info) == 0 && !(info.f_flag & ST_RDONLY);
  /* `bind_clone` takes MS_* flags. ST_RDONLY works here, because it equals MS_RDONLY. */
  int read_only = is_writable ? bind_clone(own, ST_RDONLY) : -1;
  if (read_only >= 0) syscall(SYS_execveat, read_only, "", argv, environ, AT_EMPTY_PATH);
  close_quietly(read_only);
  close_quietly(own);
}

int serve(char *const *arguments) {
  struct launcher launcher = {0};
  struct epoll_event agent = {.events = EPOLLIN, .data.ptr = NULL};
  /* Tasks must not inherit the signals that the agent ignores. */
  for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
  signal(SIGCHLD, SIG_IGN); /* supervisors are reaped by the kernel; their end shows on the control socket */
  signal(SIGPIPE, SIG_IGN);
  reset_scheduling();
  int dev_null = open("/dev/null", O_RDWR);
  for (int fd = 0; fd < 3; fd++) dup2(dev_null, fd);
  int keep[] = {AGENT_FD};
  close_all_but(keep, 1);
  launcher.epoll = epoll_create1(EPOLL_CLOEXEC);
  fcntl(AGENT_FD, F_SETFD, FD_CLOEXEC);
  fcntl(AGENT_FD, F_SETFL, 0);
  if (launcher.epoll < 0 || epoll_ctl(launcher.epoll, EPOLL_CTL_ADD, AGENT_FD, &agent) < 0) return 2;
  if (!prepare(arguments)) return 1;
  title_set("mesoctl-launcher", "");
  uint8_t version[4];
  put_u32(version, PROTOCOL_VERSION);
  send_event(EVENT_READY, 0, version, sizeof version);
  for (;;) {
    flush_events();
    struct epoll_event events[MAX_EVENTS];
    int count = epoll_wait(launcher.epoll, events, MAX_EVENTS, -1);
    for (int i = 0; i < count; i++) {
      if (events[i].data.ptr != NULL)
        on_watched(&launcher, events[i].data.ptr);
      else if (!on_agent(&launcher))
        return 0;
    }
  }
}
