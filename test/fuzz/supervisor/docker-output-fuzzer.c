/*
 * Copies a simulated attach connection to rotated logs in a temporary sandbox, in which the task has written the offset
 * record and the cursor of stdout. However the reads split the connection, the logs must end with what a decoder of whole
 * frames finds in it, and must record each loss. The input is:
 *   u8 enum flag | u8 size of a log, less 1 | u8 old files | u8 bytes that arrive on stdin | u8 length, sizes of reads |
 *   u8 length, offset record | u8 length, cursor | the connection
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <setjmp.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "files.h"
#include "fuzz.h"

#define MAX_OLD_FILES 3
#define MAX_OPEN_FILES 8
#define NOW_MS 1000
#define NO_CURSOR UINT64_MAX
#define INIT_RECORD "{\"pid\":7,\"startTicks\":9}"

enum flag { IS_RAW = 1, IS_RUNNING = 2 };

static char sandbox_path[PATH_MAX];
static DIR *sandbox_dir;
static jmp_buf exit_point;

static struct simulation {
  size_t flags, max_bytes, old_files, calls;
  struct bytes sizes, head, rest, cursor;
  uint8_t output[2][MAX_INPUT_BYTES]; /* from the reference decoder */
  size_t output_size[2];
  bool knows_start, knows_cursor; /* false if the task's record is malformed, which leaves its meaning open */
  uint64_t start, cursor_offset;
  int64_t now_ms;
  int open_files[MAX_OPEN_FILES], open_count, status;
  struct pollfd *source;
  bool is_end_recorded, has_failed;
} sim;

/* Reads a file of the sandbox. Returns its size, or -1 if it does not exist. */
static ssize_t load(const char *format, const char *log, size_t age, void *into, size_t size) {
  char name[32];
  snprintf(name, sizeof name, format, log, age);
  int fd = openat(dirfd(sandbox_dir), name, O_RDONLY);
  if (fd < 0) return -1;
  ssize_t got = read(fd, into, size);
  CHECK(got >= 0 && close(fd) == 0);
  return got;
}

static void store(const char *name, struct bytes content) {
  if (content.size == 0) return;
  int fd = openat(dirfd(sandbox_dir), name, O_WRONLY | O_CREAT | O_EXCL, 0600);
  CHECK(fd >= 0 && write(fd, content.at, content.size) == (ssize_t)content.size && close(fd) == 0);
}

/* Parses three numbers as strictly as the agent does (sandbox/log-offsets.ts), with up to 15 digits each. */
static bool parse_record(struct bytes text, uint64_t numbers[3]) {
  for (int i = 0; i < 3; i++) {
    size_t digits = 0;
    for (numbers[i] = 0; digits < 15 && text.size > 0 && *text.at >= '0' && *text.at <= '9'; digits++)
      numbers[i] = 10 * numbers[i] + take_number(&text, 1) - '0';
    if (digits == 0 || take_number(&text, 1) != (i < 2 ? ' ' : '\n')) return false;
  }
  return text.size == 0;
}

/* The copier exits without closing its files, so the target keeps a list of them. */
static int track(int fd) {
  CHECK(sim.open_count < MAX_OPEN_FILES);
  if (fd >= 0) sim.open_files[sim.open_count++] = fd;
  return fd;
}

static int untrack(int fd) {
  int i = 0;
  while (i < sim.open_count && sim.open_files[i] != fd) i++;
  CHECK(i < sim.open_count);
  sim.open_files[i] = sim.open_files[--sim.open_count];
  return close(fd);
}

/* The client never reads, so the copier waits until the lease has expired. */
static int fake_poll(struct pollfd *source) {
  if (source != NULL) {
    sim.source = source;
    return 1;
  }
  CHECK(sim.now_ms == NOW_MS && (sim.flags & IS_RUNNING) && (!sim.knows_cursor || sim.cursor_offset != NO_CURSOR));
  sim.now_ms = INT64_MAX;
  return 0;
}

/* A size of 0 interrupts the read, but never twice in a row. */
static ssize_t fake_read(int fd, void *into, size_t size) {
  size_t limit = sim.sizes.size == 0 ? SIZE_MAX : sim.sizes.at[sim.calls++ % sim.sizes.size];
  sim.has_failed = limit == 0 && !sim.has_failed;
  errno = EINTR;
  if (sim.has_failed) return -1;
  struct bytes got = take(fd == STDIN_FILENO ? &sim.head : &sim.rest, min_size(size, limit == 0 ? 1 : limit));
  memcpy(into, got.at, got.size);
  return (ssize_t)got.size;
}

static int fake_fstat(struct stat *info) {
  *info = (struct stat){.st_nlink = 1, .st_uid = geteuid(), .st_gid = getegid()};
  return 0;
}

static _Noreturn void fake_exit(int status) {
  sim.status = status;
  longjmp(exit_point, 1);
}

#define close untrack
#define open(...) track(open(__VA_ARGS__))
#define openat(...) track(openat(__VA_ARGS__))
#define wall_clock_ms() sim.now_ms
#include "logs.c"
#define exit fake_exit
#define fstat(fd, info) fake_fstat(info)
#define futimens(...) 0
#define poll(source, ...) fake_poll(source)
#define read fake_read
#define read_file_at(dir, name, text, size) ((void)name, snprintf(text, size, INIT_RECORD))
#define start_ticks_of(pid) (pid == 7 && (sim.flags & IS_RUNNING) ? 9u : 0u)
#define write_all(...) (sim.is_end_recorded = true, 0)
#include "docker-output.c"

/* The reference decoder. Docker's own errors, stream 3, go to stderr. Returns false if the last frame is incomplete. */
static bool decode(struct bytes input) {
  while (input.size > 0) {
    size_t stream = 0, size = input.size;
    if (!(sim.flags & IS_RAW)) {
      if (input.size < 8) return false;
      const uint8_t *header = take(&input, 8).at;
      stream = header[0] > 1;
      size = (size_t)header[4] << 24 | (size_t)header[5] << 16 | (size_t)header[6] << 8 | header[7];
    }
    struct bytes payload = take(&input, size);
    memcpy(sim.output[stream] + sim.output_size[stream], payload.at, payload.size);
    sim.output_size[stream] += payload.size;
    if (payload.size < size) return false;
  }
  return true;
}

/* Writes the task's records, and notes what they mean to the agent. */
static void prepare_sandbox(struct bytes offsets) {
  uint64_t numbers[3];
  struct stat live;
  int fd = (openat)(dirfd(sandbox_dir), "stdout", O_WRONLY | O_CREAT | O_EXCL, 0600);
  CHECK((fstat)(fd, &live) == 0 && untrack(track(fd)) == 0);
  store(".stdout.offset", offsets);
  store(".stdout.cursor", sim.cursor);
  bool is_valid = parse_record(offsets, numbers);
  sim.knows_start = is_valid || offsets.size == 0;
  sim.start = !is_valid ? 0 : numbers[numbers[0] == live.st_ino ? 1 : 2];
  /* Beyond this, the offsets could outgrow their 15 digits. */
  if (sim.start > 900000000000000) sim.knows_start = false;
  is_valid = sim.cursor.size == CURSOR_BYTES && parse_record(sim.cursor, numbers) && numbers[2] < 2;
  sim.knows_cursor = is_valid || sim.cursor.size != CURSOR_BYTES;
  sim.cursor_offset = is_valid && numbers[1] > NOW_MS ? numbers[0] : NO_CURSOR;
}

static void check_log(int stream, const char *name) {
  uint8_t content[MAX_INPUT_BYTES + 1];
  bool has_client = stream == 0 && (!sim.knows_cursor || sim.cursor_offset != NO_CURSOR);
  size_t lost = sim.output_size[stream], live_start = 0;
  for (size_t age = 0; age <= sim.old_files + 1; age++) {
    ssize_t size = load(age == 0 ? "%s" : "%s.%zu", name, age, content, sizeof content);
    if (size < 0 && age > 0) continue;
    CHECK(age <= sim.old_files && size >= (age > 0) && (size_t)size <= lost);
    CHECK(has_client || (size_t)size <= sim.max_bytes);
    lost -= (size_t)size;
    CHECK(memcmp(content, sim.output[stream] + lost, (size_t)size) == 0);
    if (age == 0) live_start = lost;
  }
  CHECK((load("%s.truncated", name, 0, content, 1) == 0) == (lost > 0));
  if (stream == 0 && !sim.knows_start) return;
  uint64_t start = stream == 0 ? sim.start : 0, numbers[3];
  if (stream == 0 && lost > 0 && sim.now_ms == NOW_MS) CHECK(start + lost <= sim.cursor_offset);
  if (live_start == 0) return;
  ssize_t size = load(".%s.offset", name, 0, content, sizeof content);
  CHECK(size > 0 && parse_record((struct bytes){content, (size_t)size}, numbers) && numbers[2] == start + live_start);
}

static void remove_sandbox(void) {
  rmdir(sandbox_path);
}

static void empty_sandbox(void) {
  rewinddir(sandbox_dir);
  for (struct dirent *entry; (entry = readdir(sandbox_dir)) != NULL;)
    if (entry->d_type != DT_DIR) CHECK(unlinkat(dirfd(sandbox_dir), entry->d_name, 0) == 0);
}

static void run_copier(void) {
  char max_bytes[24], old_files[24];
  snprintf(max_bytes, sizeof max_bytes, "%zu", sim.max_bytes);
  snprintf(old_files, sizeof old_files, "%zu", sim.old_files);
  char *args[DOCKER_OUTPUT_ARGS] = {sandbox_path, max_bytes, old_files, sim.flags & IS_RAW ? "raw" : "framed", "init"};
  if (setjmp(exit_point) == 0) sim.status = copy_docker_output(args);
  while (sim.open_count > 0) untrack(sim.open_files[0]);
  /* The copier's source is static, because a real copier runs once. */
  sim.source->fd = STDIN_FILENO;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  if (size > MAX_INPUT_BYTES) return -1;
  if (sandbox_dir == NULL) {
    snprintf(sandbox_path, sizeof sandbox_path, "%s/sandbox-XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    CHECK(mkdtemp(sandbox_path) != NULL && (sandbox_dir = opendir(sandbox_path)) != NULL && atexit(remove_sandbox) == 0);
  }
  struct bytes input = {data, size};
  sim = (struct simulation){.flags = take_number(&input, 1), .now_ms = NOW_MS};
  sim.max_bytes = 1 + take_number(&input, 1);
  sim.old_files = take_number(&input, 1) % (MAX_OLD_FILES + 1);
  size_t head_size = take_number(&input, 1);
  sim.sizes = take_counted(&input);
  struct bytes offsets = take_counted(&input);
  sim.cursor = take_counted(&input);
  bool is_complete = decode(input);
  sim.head = take(&input, head_size);
  sim.rest = input;
  prepare_sandbox(offsets);
  run_copier();
  CHECK(sim.status == !is_complete && sim.is_end_recorded == is_complete);
  check_log(0, "stdout");
  check_log(1, "stderr");
  empty_sandbox();
  return 0;
}
