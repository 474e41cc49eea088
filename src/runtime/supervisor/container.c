/*
 * The supervisor of one container. It creates the container, waits for "go" and copies its output. When the task exits,
 * it kills the remaining processes, writes the status and removes the cgroup. After "go" it is independent of the
 * launcher and agent. Before "go" it rolls back if the launcher exits, so no unrecorded task ever runs. It stays
 * outside the container's cgroup and pid namespace, and never forks or allocates once the task runs.
 */
#define _GNU_SOURCE
#include "container.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cgroup.h"
#include "descendants.h"
#include "filesystem/devices.h"
#include "files.h"
#include "init.h"
#include "logs.h"
#include "filesystem/mounts.h"
#include "network/network.h"
#include "outer-cgroup.h"
#include "network/ports.h"
#include "process-title.h"
#include "protocol.h"
#include "record.h"
#include "filesystem/root.h"
#include "streams.h"
#include "userns.h"

#define KILL_POLL_MS 20
#define CURSOR_POLL_MS 20
#define REMOVE_ATTEMPTS 50
#define STATUS_ATTEMPTS 120
#define STATUS_RETRY_MS 500
/*
 * Limit for draining a pipe after the container exits. Anything beyond the pipe's capacity comes from an outside
 * writer.
 */
#define MAX_DRAIN_BYTES (1 << 20)
/* How long a task's exit waits for an agent that is not reading output. Exec sessions have no timeout. */
#define FLUSH_TIMEOUT_MS 1000

struct container {
  const struct plan *plan;
  int control, sandbox, record, cgroup, signals;
  int setup, reports, go; /* our ends of the pipes into the container */
  struct log_pump logs[2];
  struct streams streams;
  pid_t init;
  bool released, started, init_dead, reported;
  int init_status;
  struct rusage init_usage;
  struct report report;
  struct status_record status;
  struct memory_watch memory;
  int pids_events;
  struct event_counter refused_forks;
  struct outer outer;
};

static void send_event(struct container *c, enum event_type type, const void *payload, size_t length) {
  uint8_t message[512];
  if (c->control < 0 || length >= sizeof message) return;
  message[0] = (uint8_t)type;
  memcpy(message + 1, payload, length);
  /* Errors are ignored: the next read of the socket detects a dead launcher. */
  send(c->control, message, length + 1, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static size_t put_u32(uint8_t *at, uint32_t value) {
  for (int i = 0; i < 4; i++) at[i] = (uint8_t)(value >> (8 * i));
  return 4;
}

static void reap(struct container *c) {
  for (;;) {
    int status;
    struct rusage usage;
    pid_t pid = wait4(-1, &status, WNOHANG, &usage);
    if (pid <= 0) return;
    if (pid != c->init) continue;
    c->init_dead = true;
    c->init_status = status;
    c->init_usage = usage;
  }
}

/* Waits briefly for a child to exit, and reaps it. */
static void poll_children(struct container *c) {
  struct pollfd child = {.fd = c->signals, .events = POLLIN};
  if (poll(&child, 1, KILL_POLL_MS) > 0) {
    struct signalfd_siginfo info;
    (void)!read(c->signals, &info, sizeof info);
  }
  reap(c);
}

static void kill_init(struct container *c) {
  if (kills_own_descendants(c->plan)) {
    kill(c->init, KILL_DESCENDANTS_SIGNAL);
    kill(c->init, SIGCONT);
    /* Without a cgroup, only init can find the processes. */
    if (c->cgroup < 0) return;
    for (int waited = 0; !c->init_dead && waited < KILL_DESCENDANTS_TIMEOUT_MS; waited += KILL_POLL_MS) poll_children(c);
  }
  if (!c->init_dead) kill(c->init, SIGKILL);
}

/* Kills all of the container's processes and waits for them, even those in uninterruptible sleep (state D). */
static void kill_everything(struct container *c) {
  /* Kill init directly, because a root task may have moved it out of the cgroup. */
  if (c->init > 0 && !c->init_dead) kill_init(c);
  bool populated = c->cgroup >= 0 && cgroup_populated(c->cgroup);
  if (populated) cgroup_kill(c->cgroup);
  for (reap(c);; poll_children(c)) {
    if (populated) populated = cgroup_populated(c->cgroup);
    if ((c->init <= 0 || c->init_dead) && !populated) return;
    if (populated) cgroup_kill(c->cgroup);
  }
}

static void remove_cgroup(const struct container *c) {
  for (int attempt = 0; c->cgroup >= 0 && attempt < REMOVE_ATTEMPTS; attempt++) {
    /*
     * Supervisors of nested containers read and remove their own cgroups. Force removal only at the end, in case they
     * were killed.
     */
    bool with_containers = attempt == REMOVE_ATTEMPTS - 1;
    if (cgroup_remove(c->plan->cgroup, with_containers) == 0 || errno != EBUSY) break;
    poll(NULL, 0, KILL_POLL_MS);
  }
  outer_leave(c->plan);
}

/* Rolls back the launch completely, reports the cause to the launcher and exits. */
static _Noreturn void fail(struct container *c, uint32_t stage, uint32_t error, const char *detail) {
  kill_everything(c);
  remove_cgroup(c);
  if (c->record >= 0) record_remove(c->record, c->plan->record_dir);
  uint8_t payload[320];
  size_t length = put_u32(payload, stage);
  length += put_u32(payload + length, error);
  size_t size = strnlen(detail, 256);
  memcpy(payload + length, detail, size);
  send_event(c, EVENT_FAILED, payload, length + size);
  _exit(1);
}

/*
 * Rolls back when the agent dies before "go". It may have checkpointed the container, so a status records that the task
 * never ran.
 */
static _Noreturn void exit_orphaned(struct container *c) {
  kill_everything(c);
  c->status = (struct status_record){.launched = false, .finished_ms = wall_clock_ms(), .cpu_us = -1};
  record_write_status(c->record, &c->status);
  remove_cgroup(c);
  _exit(1);
}

static void open_sandbox(struct container *c) {
  const struct plan *plan = c->plan;
  c->sandbox = open_through(plan->top, plan->sandbox, O_RDONLY | O_DIRECTORY);
  /* An exec session must not change the owner of the task's sandbox. */
  if (c->sandbox < 0 ||
      (plan->has_owner && plan->detachable && fchown(c->sandbox, plan->owner_uid, plan->owner_gid) < 0))
    fail(c, STAGE_SANDBOX, (uint32_t)errno, plan->sandbox);
}

static void open_log(struct container *c, struct log_pump *log, const char *name) {
  const struct plan *plan = c->plan;
  *log = (struct log_pump){.name = name,
                           .pipe = -1,
                           .cursor = -1,
                           .sandbox = c->sandbox,
                           .max_bytes = plan->log_max_bytes,
                           .old_files = plan->log_old_files,
                           .has_owner = plan->has_owner,
                           .uid = plan->owner_uid,
                           .gid = plan->owner_gid};
  if (plan->detachable && log_open(log) < 0) fail(c, STAGE_LOGS, (uint32_t)errno, name);
}

/* Creates a pipe for a standard stream. The supervisor's end is nonblocking. */
static void make_stream(struct container *c, int *ours, int *theirs, bool we_read) {
  const struct plan *plan = c->plan;
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) < 0) fail(c, STAGE_STREAMS, (uint32_t)errno, "pipe");
  *ours = ends[we_read ? 0 : 1];
  *theirs = ends[we_read ? 1 : 0];
  /* Make the task's user own the pipe, so that it can reopen /dev/stdout. */
  if (plan->has_owner && fchown(*theirs, plan->owner_uid, plan->owner_gid) < 0)
    fail(c, STAGE_STREAMS, (uint32_t)errno, "pipe");
  /* The entry point of an image may switch to another user first. */
  if (plan->process_mode != PROCESS_DEFAULT) fchmod(*theirs, 0666);
  fcntl(*ours, F_SETFL, O_NONBLOCK);
}

/* Connects the task's output to the logs or to the agent, which may also supply stdin. */
static void make_streams(struct container *c, struct init_pipes *inside, int *terminal) {
  const struct plan *plan = c->plan;
  struct streams *s = &c->streams;
  open_log(c, &c->logs[0], "stdout");
  open_log(c, &c->logs[1], "stderr");
  streams_clear(s);
  if (plan->streams && streams_listen(s, c->record) < 0) fail(c, STAGE_STREAMS, (uint32_t)errno, "socket");
  s->logs = plan->detachable ? c->logs : NULL;
  if (plan->terminal) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
      fail(c, STAGE_STREAMS, (uint32_t)errno, "socket");
    *terminal = ends[0];
    inside->terminal = ends[1];
    return;
  }
  if (plan->streams) make_stream(c, &s->input, &inside->stdin_end, false);
  make_stream(c, plan->streams ? &s->outputs[0] : &c->logs[0].pipe, &inside->stdout_end, true);
  make_stream(c, plan->streams ? &s->outputs[1] : &c->logs[1].pipe, &inside->stderr_end, true);
}

/* Receives the pty master from the task. If none arrives, the task has reported a failure on the setup pipe. */
static void receive_terminal(struct container *c, int from) {
  union {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
  } control;
  char byte;
  struct iovec bytes = {.iov_base = &byte, .iov_len = 1};
  struct msghdr message = {
      .msg_iov = &bytes, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
  ssize_t got = recvmsg(from, &message, MSG_CMSG_CLOEXEC);
  close(from);
  struct cmsghdr *cmsg = got == 1 ? CMSG_FIRSTHDR(&message) : NULL;
  if (cmsg == NULL || cmsg->cmsg_type != SCM_RIGHTS) return;
  struct streams *s = &c->streams;
  memcpy(&s->input, CMSG_DATA(cmsg), sizeof s->input);
  fcntl(s->input, F_SETFL, O_RDWR | O_NONBLOCK);
  s->outputs[0] = fcntl(s->input, F_DUPFD_CLOEXEC, 0);
  s->terminal = ioctl(s->input, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
}

static void make_cgroup(struct container *c) {
  const struct plan *plan = c->plan;
  if (plan->cgroup == NULL) return;
  const char *detail = NULL;
  c->cgroup = plan->outer == NULL ? cgroup_create(plan->cgroup) : outer_enter(&c->outer, plan, c->record, &detail);
  if (detail != NULL) fail(c, STAGE_CGROUP_WRITE, (uint32_t)errno, detail);
  if (c->cgroup < 0) fail(c, STAGE_CGROUP, (uint32_t)errno, plan->cgroup);
  for (size_t i = 0; i < plan->cgroup_write_count; i++) {
    const struct cgroup_write *step = &plan->cgroup_writes[i];
    if (write_file_at(c->cgroup, step->file, step->value) < 0)
      fail(c, STAGE_CGROUP_WRITE, (uint32_t)errno, step->file);
  }
  if (plan->devices != NULL && devices_limit(c->cgroup, plan->devices, plan->devices_size) < 0)
    fail(c, STAGE_DEVICES, (uint32_t)errno, "");
  cgroup_watch_memory(&c->memory, c->cgroup, "memory.events");
  c->pids_events = openat(c->cgroup, "pids.events", O_RDONLY | O_CLOEXEC);
}

static void make_pipe(struct container *c, int *ours, int *theirs, bool we_read) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) < 0) fail(c, STAGE_SUPERVISOR, (uint32_t)errno, "pipe");
  *ours = ends[we_read ? 0 : 1];
  *theirs = ends[we_read ? 1 : 0];
}

/*
 * Clones with the given oom_score_adj, so that tasks do not inherit the agent's. It is set around the clone because a
 * process in a user namespace cannot lower it. Restoring the supervisor's score needs no privilege.
 */
static long clone_with_oom_score(struct clone_args *args, const char *score) {
  static const char *const path = "/proc/self/oom_score_adj";
  char own[16];
  bool has_score = read_file_at(AT_FDCWD, path, own, sizeof own) <= 0 || strcmp(own, score) == 0;
  if (!has_score) write_file_at(AT_FDCWD, path, score);
  long pid = syscall(SYS_clone3, args, sizeof *args);
  int error = errno;
  if (!has_score && pid != 0) write_file_at(AT_FDCWD, path, own);
  errno = error;
  return pid;
}

/*
 * Creates the root and /sys mounts. Init creates the root instead on a rootless agent, which is only privileged in the
 * user namespace, and for idmapped roots, which need private intermediate mounts.
 */
static void open_root(struct container *c, struct init_pipes *inside) {
  const struct plan *plan = c->plan;
  char detail[256] = "";
  bool has_own_root = plan->root.layer_count > 0;
  if (geteuid() != 0 || (!has_own_root && (plan->network == NULL || !(plan->clone_flags & CLONE_NEWNS)))) return;
  bool makes_root = has_own_root && inside->userns < 0;
  if (makes_root) inside->root = root_open(plan, -1, detail, sizeof detail);
  if (makes_root && inside->root < 0) fail(c, STAGE_ROOT, (uint32_t)errno, detail);
  /* A sysfs shows the network namespace in which it was created. */
  inside->sys = root_open_sys(has_own_root);
  if (inside->sys < 0) fail(c, STAGE_ROOT, (uint32_t)errno, "/sys");
}

static bool has_own_network(const struct plan *plan) {
  return plan->network != NULL || (plan->clone_flags & CLONE_NEWNET);
}

static void create_init(struct container *c) {
  const struct plan *plan = c->plan;
  struct init_pipes inside = {.map_ready = -1, .stdout_end = -1, .stderr_end = -1, .stdin_end = -1, .terminal = -1,
                              .root = -1, .sys = -1, .userns = -1};
  int map_ready = -1, pid_pipe = -1, pid_pipe_end = -1, terminal = -1;
  uint64_t flags = plan->clone_flags;
  if ((flags & CLONE_NEWUSER) && geteuid() == 0) {
    flags &= ~(uint64_t)CLONE_NEWUSER;
    inside.userns = userns_create(plan);
    if (inside.userns < 0) fail(c, STAGE_USER_MAP, (uint32_t)errno, "");
  }
  open_root(c, &inside);
  make_streams(c, &inside, &terminal);
  make_pipe(c, &c->setup, &inside.setup, true);
  make_pipe(c, &c->reports, &inside.report, true);
  make_pipe(c, &c->go, &inside.go, false);
  if (flags & CLONE_NEWUSER) make_pipe(c, &map_ready, &inside.map_ready, false);
  if (plan->join != 0) make_pipe(c, &pid_pipe, &pid_pipe_end, true);
  struct clone_args args = {.flags = flags, .exit_signal = SIGCHLD};
  if (c->cgroup >= 0) {
    args.flags |= CLONE_INTO_CGROUP;
    args.cgroup = (uint64_t)c->cgroup;
  }
  long pid = clone_with_oom_score(&args, plan->oom_score != NULL ? plan->oom_score : "0\n");
  if (pid < 0) fail(c, STAGE_NAMESPACES, (uint32_t)errno, "");
  if (pid == 0 && plan->join != 0) init_join(plan, &inside, pid_pipe_end);
  if (pid == 0) init_run(plan, &inside);
  c->init = (pid_t)pid;
  close(inside.stdout_end);
  close(inside.stderr_end);
  close(inside.stdin_end);
  close(inside.terminal);
  close(inside.root);
  close(inside.sys);
  close(inside.userns);
  close(inside.setup);
  close(inside.report);
  close(inside.go);
  if (plan->join != 0) {
    close(pid_pipe_end);
    /* If no pid arrives, the child has reported a failure on the setup pipe. */
    pid_t joined;
    if (read(pid_pipe, &joined, sizeof joined) == sizeof joined) c->init = joined;
    close(pid_pipe);
  }
  if (map_ready >= 0) {
    close(inside.map_ready);
    if (userns_write_maps(plan, c->init) < 0) fail(c, STAGE_USER_MAP, (uint32_t)errno, "");
    if ((flags & CLONE_NEWNET) && (network_enter_rootless(c->init) < 0 || ports_listen(c->record) < 0))
      fail(c, STAGE_NETWORK, (uint32_t)errno, "");
    if (write_all(map_ready, "", 1) < 0) fail(c, STAGE_USER_MAP, (uint32_t)errno, "");
    close(map_ready);
  }
  if (terminal >= 0) receive_terminal(c, terminal);
}

static void report_starting(struct container *c) {
  const struct plan *plan = c->plan;
  struct container_record record = {.id = plan->id,
                                    .boot_id = plan->boot_id,
                                    .sandbox = plan->sandbox,
                                    .cgroup = plan->cgroup,
                                    .supervisor = getpid(),
                                    .supervisor_ticks = start_ticks_of(getpid()),
                                    .init = c->init,
                                    .init_ticks = start_ticks_of(c->init)};
  uint8_t payload[16];
  size_t length = put_u32(payload, (uint32_t)record.supervisor);
  length += put_u32(payload + length, (uint32_t)record.supervisor_ticks);
  length += put_u32(payload + length, (uint32_t)(record.supervisor_ticks >> 32));
  length += put_u32(payload + length, (uint32_t)record.init);
  send_event(c, EVENT_STARTING, payload, length);
  /* This overlaps with the agent's checkpoint write. "go" is read only afterwards. */
  if (record_write_container(c->record, &record) < 0)
    fail(c, STAGE_RECORD, (uint32_t)errno, plan->record_dir);
}

static void on_control(struct container *c) {
  uint8_t request;
  ssize_t got = recv(c->control, &request, 1, MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got <= 0) {
    if (!c->released) exit_orphaned(c);
    close(c->control);
    c->control = -1;
    return;
  }
  if (c->released) return;
  if (request == REQUEST_CANCEL) fail(c, STAGE_KILLED, ECANCELED, "");
  if (request == REQUEST_GO && write_all(c->go, "", 1) == 0) c->released = true;
}

static void on_setup(struct container *c) {
  struct failure failure = {0};
  ssize_t got = read(c->setup, &failure, sizeof failure);
  if (got < 0 && errno == EINTR) return;
  if (got == (ssize_t)sizeof failure) fail(c, failure.stage, failure.error, failure.detail);
  if (!c->released) fail(c, STAGE_KILLED, 0, "");
  close(c->setup);
  c->setup = -1;
  c->started = true;
  c->status.started_ms = wall_clock_ms();
  send_event(c, EVENT_STARTED, "", 0);
}

static void on_signal(struct container *c) {
  struct signalfd_siginfo info;
  (void)!read(c->signals, &info, sizeof info);
  reap(c);
}

/* Init writes at most three reports, so they wait in the pipe until it has exited. */
static void read_report(struct container *c) {
  struct report report;
  ssize_t got = read(c->reports, &report, sizeof report);
  if (got < 0 && errno == EINTR) return;
  if (got == (ssize_t)sizeof report) {
    c->report = report;
    c->reported = true;
    return;
  }
  close(c->reports);
  c->reports = -1;
}

enum source {
  CONTROL, SETUP, SIGNALS, STDOUT, STDERR, MEMORY, OUTER_MEMORY, PIDS, STREAMS,
  PORTS = STREAMS + STREAM_SOURCES, SOURCES = PORTS + PORT_SOURCES
};

/* Whether an exec session has lost its client or the agent. */
static bool is_session_abandoned(const struct container *c) {
  return c->released && !c->plan->detachable && c->streams.agent < 0;
}

/* Stops polling each output whose attached client is behind. Returns the timeout for poll(2). */
static int apply_backpressure(const struct container *c, struct pollfd polls[SOURCES]) {
  int timeout_ms = -1;
  for (int i = 0; i < 2; i++) {
    if (!log_is_blocked(&c->logs[i])) continue;
    polls[STDOUT + i].fd = polls[STREAMS + STREAM_FIRST_OUTPUT + i].fd = -1;
    timeout_ms = CURSOR_POLL_MS;
  }
  return timeout_ms;
}

/* Runs the event loop until init has exited and the result of exec is known. */
static void run(struct container *c) {
  bool has_ports = has_own_network(c->plan);
  while (!c->init_dead || c->setup >= 0) {
    struct pollfd polls[SOURCES] = {
        [CONTROL] = {.fd = c->control, .events = POLLIN}, [SETUP] = {.fd = c->setup, .events = POLLIN},
        [SIGNALS] = {.fd = c->signals, .events = POLLIN},
        [STDOUT] = {.fd = c->logs[0].pipe, .events = POLLIN}, [STDERR] = {.fd = c->logs[1].pipe, .events = POLLIN},
        [MEMORY] = {.fd = c->memory.events, .events = POLLPRI},
        [PIDS] = {.fd = c->pids_events, .events = POLLPRI},
        [OUTER_MEMORY] = {.fd = c->outer.memory.events, .events = POLLPRI},
    };
    streams_prepare_poll(&c->streams, polls + STREAMS);
    if (has_ports) ports_prepare_poll(polls + PORTS);
    int timeout_ms = apply_backpressure(c, polls);
    if (poll(polls, has_ports ? SOURCES : PORTS, timeout_ms) < 0) continue;
    if (polls[SETUP].revents) on_setup(c);
    if (polls[CONTROL].revents) on_control(c);
    if (polls[MEMORY].revents) cgroup_sample_memory(&c->memory);
    if (polls[OUTER_MEMORY].revents) cgroup_sample_memory(&c->outer.memory);
    if (polls[PIDS].revents) cgroup_count_refused_forks(&c->pids_events, &c->refused_forks);
    if (polls[STDOUT].revents) log_pump(&c->logs[0]);
    if (polls[STDERR].revents) log_pump(&c->logs[1]);
    streams_serve(&c->streams, polls + STREAMS);
    if (has_ports) ports_serve(polls + PORTS);
    if (polls[SIGNALS].revents) on_signal(c);
    /* Without a pid namespace, the task can outlive init and hold the setup pipe open. */
    if ((c->init_dead && c->setup >= 0) || is_session_abandoned(c)) kill_everything(c);
  }
}

static void drain(struct log_pump *log) {
  for (ssize_t moved = 0, got; moved < MAX_DRAIN_BYTES && (got = log_pump(log)) > 0; moved += got) continue;
}

static void finish(struct container *c) {
  kill_everything(c);
  while (c->reports >= 0) read_report(c);
  if (c->plan->process_mode == PROCESS_PID_1) {
    c->report = (struct report){.wait_status = c->init_status, .finished_ms = wall_clock_ms(), .usage = c->init_usage};
    c->reported = true;
  }
  drain(&c->logs[0]);
  drain(&c->logs[1]);
  streams_finish(&c->streams, c->plan->detachable ? FLUSH_TIMEOUT_MS : -1);
  if (c->plan->streams) unlinkat(c->record, STREAM_SOCKET, 0);
  if (c->plan->privileges.bytes != NULL) unlinkat(c->record, PRIVILEGES_FILE, 0);
  if (has_own_network(c->plan)) ports_unlink(c->record);
  struct status_record *status = &c->status;
  status->launched = true;
  /* Without a report, init and the task were killed. */
  status->wait_status = c->reported ? c->report.wait_status : SIGKILL;
  status->killed_descendants = c->report.killed_descendants;
  /* If init was killed during a graceful shutdown, its report predates the container's exit. */
  status->finished_ms = c->reported && WIFEXITED(c->init_status) ? c->report.finished_ms : wall_clock_ms();
  /* On a busy machine a short task can exit before we see that it has started. */
  if (status->started_ms > status->finished_ms) status->started_ms = status->finished_ms;
  const struct rusage *usage = c->reported ? &c->report.usage : &c->init_usage;
  /* A task that died with init was never waited for, so its peak RSS is unknown. */
  status->max_rss_kb = c->reported ? usage->ru_maxrss : 0;
  status->cpu_us = c->cgroup >= 0 ? cgroup_cpu_us(c->cgroup) : -1;
  if (status->cpu_us < 0)
    status->cpu_us = (usage->ru_utime.tv_sec + usage->ru_stime.tv_sec) * 1000000 + usage->ru_utime.tv_usec +
                     usage->ru_stime.tv_usec;
  if (c->cgroup >= 0) cgroup_finish_memory(&c->memory, status->finished_ms, status->wait_status == SIGKILL);
  cgroup_count_refused_forks(&c->pids_events, &c->refused_forks);
  status->refused_fork_ms = c->refused_forks.rose_ms;
  status->memory = c->memory.stats;
  outer_attribute_oom(&c->outer, &status->memory, status->wait_status == SIGKILL);
  /* Retry in case disk space is freed, because the exit status would otherwise be lost. */
  for (int attempt = 0; record_write_status(c->record, status) < 0 && attempt < STATUS_ATTEMPTS; attempt++)
    poll(NULL, 0, STATUS_RETRY_MS);
  remove_cgroup(c);
}

_Noreturn void container_supervise(const struct plan *plan, int control) {
  static struct container container;
  struct container *c = &container;
  *c = (struct container){.plan = plan, .control = control, .sandbox = -1, .record = -1, .cgroup = -1,
                          .memory = {.events = -1}, .pids_events = -1, .signals = -1, .setup = -1, .reports = -1, .go = -1};
  outer_clear(&c->outer);
  setsid();
  title_set("mesoctl-supervisor", plan->id);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  sigset_t all, children;
  sigfillset(&all);
  signal(SIGCHLD, SIG_DFL);
  sigprocmask(SIG_SETMASK, &all, NULL);
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  c->signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
  if (c->signals < 0) fail(c, STAGE_SUPERVISOR, (uint32_t)errno, "signalfd");
  umask(022);
  open_sandbox(c);
  c->record = record_create(plan->record_dir);
  if (c->record < 0 || (plan->privileges.bytes != NULL && record_write_privileges(c->record, &plan->privileges) < 0))
    fail(c, STAGE_RECORD, (uint32_t)errno, plan->record_dir);
  make_cgroup(c);
  if (plan->network != NULL && (network_enter(plan->network) < 0 || ports_listen(c->record) < 0))
    fail(c, STAGE_NETWORK, (uint32_t)errno, plan->network);
  create_init(c);
  report_starting(c);
  run(c);
  finish(c);
  _exit(0);
}
