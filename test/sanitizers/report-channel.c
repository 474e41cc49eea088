/*
 * Linked into the sanitized supervisor, and sends the sanitizers' output to REPORTS_FILE. Each run of the program maps
 * that file first, and its forks inherit the mapping. A report therefore needs no descriptor, path, permission or system
 * call, any of which a process in a container may lack.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

/* The layout of REPORTS_FILE, which sanitized-supervisor.ts creates and reads. */
static struct {
  atomic_uint length;
  char text[REPORTS_BYTES - sizeof(atomic_uint)];
} *reports;

__attribute__((constructor)) static void map_reports(void) {
  int fd = open(REPORTS_FILE, O_RDWR | O_CLOEXEC);
  void *mapping = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof *reports, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (mapping == MAP_FAILED) {
    perror("mesoctl-supervisor: cannot run without a channel for sanitizer reports: " REPORTS_FILE);
    _exit(125);
  }
  reports = mapping;
  close(fd);
}

/*
 * Replaces the runtime's write to stderr. Its public hook, __sanitizer_on_print, runs only after that write, which blocks
 * or raises SIGPIPE if the pipe has no reader.
 */
void write_report(const char *text) __asm__("__wrap__ZN11__sanitizer8RawWriteEPKc");

__attribute__((disable_sanitizer_instrumentation)) void write_report(const char *text) {
  unsigned int length = 0;
  while (text[length] != '\0') length++;
  if (reports == NULL) {
    (void)!write(STDERR_FILENO, text, length);
    return;
  }
  size_t at = atomic_fetch_add(&reports->length, length);
  for (; *text != '\0' && at < sizeof reports->text; at++) reports->text[at] = *text++;
}

int __real_sigprocmask(int how, const sigset_t *set, sigset_t *old);

/* The supervisor and init block all signals, and a fault with a blocked signal kills a process without a report. */
int __wrap_sigprocmask(int how, const sigset_t *set, sigset_t *old) {
  if (set == NULL || how == SIG_UNBLOCK) return __real_sigprocmask(how, set, old);
  sigset_t blocked = *set;
  sigdelset(&blocked, SIGSEGV);
  sigdelset(&blocked, SIGBUS);
  return __real_sigprocmask(how, &blocked, old);
}

/* The agent starts the supervisor with an empty environment, so the options are compiled in. */
const char *__asan_default_options(void) {
  return "symbolize=0"                     /* a container has no symbolizer */
         ":handle_segv=2:handle_sigbus=2" /* the launcher would reset these handlers */
         ":disable_coredump=0"            /* tasks would inherit the changed limit */
         ":detect_leaks=0";               /* the check needs ptrace and exit(3), and most processes call _exit */
}

const char *__ubsan_default_options(void) {
  return "print_stacktrace=1";
}
