/* The state files of a container: `container` while it runs, and `status` after it exits. Each line is "key value". */
#ifndef MESOCTL_RECORD_H
#define MESOCTL_RECORD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "cgroup.h"
#include "plan.h"

#define PRIVILEGES_FILE "privileges"

struct container_record {
  const char *id, *boot_id, *sandbox, *cgroup;
  pid_t supervisor, init;
  uint64_t supervisor_ticks, init_ticks;
};

struct status_record {
  bool launched;      /* false if the launch was aborted before the program ran */
  int wait_status;    /* raw wait(2) status of the task */
  int64_t started_ms, finished_ms, cpu_us;
  long max_rss_kb;
  unsigned killed_descendants; /* processes that an exec process left running */
  struct memory_stats memory;
  int64_t refused_fork_ms; /* when pids.max last refused a fork or a thread; 0 if it never did */
};

/* Creates the record directory with mode 0700 and opens it. Returns -1 with errno on failure. */
int record_create(const char *path);
int record_write_container(int dir, const struct container_record *record);
/* Stores the container's privilege restrictions for later exec processes. */
int record_write_privileges(int dir, const struct privileges *privileges);
/* Writes the status file durably (write, fsync, rename, directory fsync). Returns 0 on success. */
int record_write_status(int dir, const struct status_record *record);
void record_remove(int dir, const char *path);

#endif
