/*
 * Runs the relay of standard streams between a simulated program and two successive connections of the agent. However
 * the system calls split or delay the bytes, the program must get what a decoder of whole frames finds in the input, and
 * each connection must get the program's output without a gap. The input is:
 *   u8 enum flag | u8 output before each connection | u16 size of each output | u8 length, results of system calls |
 *   u16 length, bytes of the first connection | bytes of the second
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "files.h"
#include "fuzz.h"
#include "streams.h"

/* Small buffers let short inputs fill them, and wrap the ring buffer. */
#undef STREAM_CHUNK_BYTES
#define STREAM_CHUNK_BYTES 48
#define MAX_OUTPUT_BYTES 1024
#define MAX_ROUNDS (16 * (MAX_INPUT_BYTES + MAX_OUTPUT_BYTES))
/* With CLOSES_STDIN, the number of bytes that the program reads. */
#define STDIN_LIMIT 60

enum flag { HAS_TERMINAL = 1, FIRST_HANGS_UP = 2, CLOSES_STDIN = 4 };
enum { LISTENER_FD, STDIN_FD, TERMINAL_FD, OUTPUT_FD, AGENT_FD = OUTPUT_FD + 2, FD_COUNT = AGENT_FD + 2 };

/* What the program receives. */
struct received {
  uint8_t bytes[MAX_INPUT_BYTES];
  size_t size;
  struct winsize windows[MAX_INPUT_BYTES / (STREAM_HEADER_BYTES + WINDOW_BYTES)];
  size_t window_count;
  bool is_closed;
};

static struct simulation {
  size_t flags, calls, output_size, detached_bytes;
  struct bytes results, unread[2];
  bool is_open[FD_COUNT], has_failed[FD_COUNT][2];
  int connections;
  struct received program;
  struct log_pump logs[2];
  size_t produced[2], logged[2], delivered[2]; /* offsets in stdout and stderr */
  uint8_t header[STREAM_HEADER_BYTES];         /* of the frame that the agent is receiving */
  size_t header_size, payload_left;
} sim;

static uint8_t output_byte(size_t stream, size_t offset) {
  return (uint8_t)(offset % 251 + 3 * stream);
}

/* Returns how many of `size` bytes the next call transfers, or -1 with errno. No call fails twice in a row. */
static ssize_t transfer(int fd, bool is_write, size_t size) {
  CHECK(fd >= 0 && fd < FD_COUNT && sim.is_open[fd] && size > 0);
  size_t result = sim.results.size == 0 ? SIZE_MAX : sim.results.at[sim.calls++ % sim.results.size];
  bool *has_failed = &sim.has_failed[fd][is_write];
  *has_failed = result < 2 && !*has_failed;
  errno = result == 0 ? EAGAIN : EINTR;
  return *has_failed ? -1 : (ssize_t)min_size(size, result < 2 ? 1 : result - 1);
}

static ssize_t fail_with(int error) {
  errno = error;
  return -1;
}

static bool has_hung_up(int fd) {
  return fd == AGENT_FD && (sim.flags & FIRST_HANGS_UP) && sim.unread[0].size == 0;
}

static bool is_attached(void) {
  return sim.is_open[AGENT_FD] || sim.is_open[AGENT_FD + 1];
}

static ssize_t fake_recv(int fd, void *into, size_t size, int) {
  CHECK(fd >= AGENT_FD);
  struct bytes *unread = &sim.unread[fd - AGENT_FD];
  if (unread->size == 0) return has_hung_up(fd) ? 0 : fail_with(EAGAIN);
  ssize_t got = transfer(fd, false, min_size(size, unread->size));
  if (got > 0) memcpy(into, take(unread, (size_t)got).at, (size_t)got);
  return got;
}

static void check_sent_byte(uint8_t byte) {
  if (sim.payload_left > 0) {
    size_t stream = sim.header[0] == STREAM_STDERR;
    CHECK(byte == output_byte(stream, sim.delivered[stream]++));
    sim.payload_left--;
    return;
  }
  sim.header[sim.header_size++] = byte;
  if (sim.header_size < STREAM_HEADER_BYTES) return;
  sim.header_size = 0;
  sim.payload_left = take_number(&(struct bytes){sim.header + 1, 4}, 4);
  CHECK((sim.header[0] == STREAM_STDOUT || sim.header[0] == STREAM_STDERR) && sim.payload_left > 0);
}

static ssize_t fake_send(int fd, const uint8_t *bytes, size_t size, int) {
  CHECK(fd == AGENT_FD + sim.connections - 1);
  ssize_t sent = has_hung_up(fd) ? fail_with(EPIPE) : transfer(fd, true, size);
  for (ssize_t i = 0; i < sent; i++) check_sent_byte(bytes[i]);
  return sent;
}

static ssize_t fake_read(int fd, uint8_t *into, size_t size) {
  CHECK(fd == OUTPUT_FD || fd == OUTPUT_FD + 1);
  size_t stream = fd != OUTPUT_FD, left = sim.output_size - sim.produced[stream];
  /* Once the program has exited, its pipes cannot block. */
  ssize_t got = left == 0 ? 0 : sim.is_open[LISTENER_FD] ? transfer(fd, false, min_size(size, left)) : (ssize_t)min_size(size, left);
  for (ssize_t i = 0; i < got; i++) into[i] = output_byte(stream, sim.produced[stream]++);
  if (got > 0 && !is_attached()) sim.detached_bytes += (size_t)got;
  return got;
}

static void add_input(struct received *program, struct bytes data) {
  size_t limit = sim.flags & CLOSES_STDIN ? STDIN_LIMIT : sizeof program->bytes;
  size_t size = program->is_closed ? 0 : min_size(data.size, limit - program->size);
  memcpy(program->bytes + program->size, data.at, size);
  program->size += size;
  if (size < data.size) program->is_closed = true;
}

static ssize_t fake_write(int fd, const uint8_t *bytes, size_t size) {
  CHECK(fd == STDIN_FD);
  size_t space = sim.flags & CLOSES_STDIN ? STDIN_LIMIT - sim.program.size : SIZE_MAX;
  ssize_t written = space == 0 ? fail_with(EPIPE) : transfer(fd, true, min_size(size, space));
  if (written > 0) add_input(&sim.program, (struct bytes){bytes, (size_t)written});
  return written;
}

static int fake_ioctl(int fd, unsigned long request, const struct winsize *size) {
  CHECK(request == TIOCSWINSZ && (fd == STDIN_FD || fd == -1));
  if (fd == STDIN_FD) sim.program.windows[sim.program.window_count++] = *size;
  return 0;
}

static int fake_close(int fd) {
  CHECK(sim.is_open[fd]);
  sim.is_open[fd] = false;
  if (fd == STDIN_FD) sim.program.is_closed = true;
  return 0;
}

/* A new connection starts with the end of what a terminal has printed since the previous one. */
static int fake_accept(void) {
  memcpy(sim.delivered, sim.produced, sizeof sim.delivered);
  if (sim.flags & HAS_TERMINAL) sim.delivered[0] -= min_size(sim.detached_bytes, STREAM_CHUNK_BYTES);
  sim.detached_bytes = sim.header_size = sim.payload_left = 0;
  sim.is_open[AGENT_FD + sim.connections] = true;
  return AGENT_FD + sim.connections++;
}

static void fake_log_append(struct log_pump *log, const char *chunk, size_t size) {
  size_t stream = log != sim.logs;
  for (size_t i = 0; i < size; i++) CHECK((uint8_t)chunk[i] == output_byte(stream, sim.logged[stream]++));
}

#define accept4(...) fake_accept()
#define close fake_close
#define ioctl fake_ioctl
#define listen_at(dir, ...) ((void)dir, LISTENER_FD)
#define log_append fake_log_append
#define poll(polls, count, timeout_ms) ((void)(timeout_ms), (polls)->events == POLLOUT)
#define read fake_read
#define recv fake_recv
#define send fake_send
#define shutdown(...) (void)0
#define write fake_write
#include "streams.c"

/* The reference decoder. Returns false if the connection must be dropped. */
static bool decode(struct bytes input, struct received *program) {
  while (input.size >= STREAM_HEADER_BYTES) {
    size_t type = take_number(&input, 1), size = take_number(&input, 4);
    struct bytes payload = take(&input, size);
    if (type == STREAM_INPUT) {
      add_input(program, payload);
      if (size == 0 && !(sim.flags & HAS_TERMINAL)) program->is_closed = true;
    } else if (type != STREAM_WINDOW || size != WINDOW_BYTES) {
      return false;
    } else if (payload.size == size && (sim.flags & HAS_TERMINAL) && !program->is_closed) {
      struct winsize *window = &program->windows[program->window_count++];
      window->ws_row = (unsigned short)take_number(&payload, 2);
      window->ws_col = (unsigned short)take_number(&payload, 2);
    }
  }
  return true;
}

/* Runs the event loop until the relay has consumed both connections. */
static void relay(struct streams *s, size_t gap) {
  for (size_t round = 0;; round++) {
    CHECK(round < MAX_ROUNDS);
    bool is_consumed = !is_attached() || sim.unread[sim.connections - 1].size == 0;
    if (sim.connections == 2 && is_consumed && !has_incoming(s)) return;
    struct pollfd polls[STREAM_SOURCES];
    streams_prepare_poll(s, polls);
    for (int i = 0; i < STREAM_SOURCES; i++) polls[i].revents = polls[i].fd < 0 ? 0 : polls[i].events;
    if (has_hung_up(s->agent)) polls[STREAM_AGENT].revents |= POLLHUP;
    bool is_due = is_attached() ? !has_hung_up(s->agent) : sim.detached_bytes >= gap || sim.produced[0] == sim.output_size;
    if (sim.connections == 2 || !is_consumed || !is_due) polls[STREAM_LISTENER].revents = 0;
    streams_serve(s, polls);
  }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  if (size > MAX_INPUT_BYTES) return -1;
  struct bytes input = {data, size};
  sim = (struct simulation){.flags = take_number(&input, 1), .is_open = {true, true, true, true, true}};
  size_t gap = take_number(&input, 1);
  sim.output_size = take_number(&input, 2) % MAX_OUTPUT_BYTES;
  sim.results = take_counted(&input);
  sim.unread[0] = take(&input, take_number(&input, 2));
  sim.unread[1] = input;
  struct received expected = {0};
  decode(sim.unread[0], &expected);
  bool stays_attached = decode(sim.unread[1], &expected), has_terminal = sim.flags & HAS_TERMINAL;

  struct streams s = {.logs = sim.logs};
  streams_clear(&s);
  CHECK(streams_listen(&s, -1) == 0);
  s.input = STDIN_FD;
  s.outputs[0] = OUTPUT_FD;
  if (has_terminal) s.terminal = TERMINAL_FD;
  else s.outputs[1] = OUTPUT_FD + 1;
  relay(&s, gap);
  CHECK(!sim.is_open[AGENT_FD] && sim.is_open[AGENT_FD + 1] == stays_attached);
  fake_close(LISTENER_FD);
  streams_finish(&s, -1);

  CHECK(!is_attached() && sim.program.is_closed == expected.is_closed);
  CHECK(sim.program.size == expected.size && memcmp(sim.program.bytes, expected.bytes, expected.size) == 0);
  CHECK(sim.program.window_count == expected.window_count);
  CHECK(memcmp(sim.program.windows, expected.windows, expected.window_count * sizeof *expected.windows) == 0);
  for (int i = 0; i < (has_terminal ? 1 : 2); i++) {
    CHECK(sim.logged[i] == sim.output_size);
    if (stays_attached) CHECK(sim.delivered[i] == sim.output_size && sim.header_size + sim.payload_left == 0);
  }
  return 0;
}
