/* A parsed launch plan. Its pointers refer to the source frame, which must outlive it. */
#ifndef MESOCTL_PLAN_H
#define MESOCTL_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct mount_step {
  uint64_t flags;
  const char *source, *target, *type, *data;
  const char *inside; /* task-controlled subpath of `source` to mount; NULL for all of it */
  int source_fd;      /* the source of a MOUNT_SECRET or MOUNT_DEVICE step while it is open, otherwise -1 */
  int mount_fd;       /* a volume's or tmpfs's mount while the root is assembled, otherwise -1 */
};

struct cgroup_write {
  const char *file, *value;
};

struct rlimit_step {
  uint32_t resource;
  uint64_t soft, hard;
};

struct text_step {
  const char *path, *text;
};

/* A container's root file system. Without layers it uses the host's. */
struct root_plan {
  const char **layers; /* the base first */
  size_t layer_count;
  const char *changes; /* writable layer; NULL writes to the single layer */
  const char *mount_point; /* mount point on the host's file system; NULL makes it "/" */
  uint64_t flags;
  bool read_only;
  struct mount_step *mounts;
  size_t mount_count;
  struct text_step *links, *files;
  const char **directories;
  size_t link_count, file_count, directory_count;
  /* These also apply when joining a container with its own root. */
  const char *cwd;
  uint64_t capabilities;
};

struct privileges {
  const uint8_t *bytes; /* the encoded field; NULL if unrestricted */
  size_t size;
  uint64_t bounding, effective; /* capabilities, a bit for each */
  bool has_bounding, has_effective, no_new_privs, exec_only;
  const uint8_t *filter; /* struct sock_filter, not aligned */
  size_t filter_size;
};

struct plan {
  const char *id, *record_dir, *sandbox, *cwd, *cgroup, *hostname, *uid_map, *gid_map, *boot_id;
  const char *program; /* NULL: argv[0] */
  const char *outer;   /* the parent container's cgroup, or NULL */
  const char *network; /* path of the network namespace; NULL for the agent's */
  const char *top;     /* tasks control all paths below it, including the sandbox's (open_through) */
  char **argv, **envp; /* NULL-terminated */
  size_t argc, envc;
  struct cgroup_write *cgroup_writes, *outer_writes;
  size_t cgroup_write_count, outer_write_count;
  const char **unmounts;
  struct mount_step *mounts;
  size_t unmount_count, mount_count;
  struct root_plan root;
  struct rlimit_step *rlimits;
  struct text_step *sysctls;
  size_t rlimit_count, sysctl_count;
  uint32_t *groups;
  size_t group_count;
  uint64_t clone_flags;
  pid_t join; /* init of the container to join, or 0 */
  uint64_t join_ticks;
  uint32_t uid, gid;
  uint32_t owner_uid, owner_gid; /* host ids for chown, if `has_owner` */
  struct privileges privileges;
  const uint8_t *devices; /* unaligned struct bpf_insn; NULL allows all devices */
  size_t devices_size;
  bool switch_user, has_owner, deny_setgroups, make_outer;
  const char *oom_score;
  bool streams, terminal, detachable; /* enum stream_flag; `detachable` also without streams */
  uint16_t rows, columns;
  uint8_t process_mode, stop_signal; /* FIELD_PROCESS */
  uint64_t log_max_bytes;
  uint32_t log_old_files;
};

/* Parses a plan. Returns an error message, or NULL on success, in which case the caller must call plan_free. */
const char *plan_parse(struct plan *plan, const uint8_t *bytes, size_t length);
void plan_free(struct plan *plan);

#endif
