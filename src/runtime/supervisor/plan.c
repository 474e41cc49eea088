/*
 * Parses a launch plan (protocol.h, enum plan_field). The agent's requests are trusted, but their encoding is not: all
 * lengths are checked and unknown fields are rejected. Only the arrays are copied.
 */
#define _GNU_SOURCE
#include "plan.h"

#include <linux/bpf.h>
#include <linux/filter.h>
#include <linux/mount.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "protocol.h"

#define ALLOWED_CLONE_FLAGS \
  ((uint64_t)CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWIPC | CLONE_NEWUTS | CLONE_NEWUSER | CLONE_NEWCGROUP | CLONE_NEWNET)

static uint32_t read_u32(const uint8_t *at) {
  return (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static uint64_t read_u64(const uint8_t *at) {
  return (uint64_t)read_u32(at) | (uint64_t)read_u32(at + 4) << 32;
}

/* Splits `length` bytes into exactly `count` strings. */
static bool read_strings(const uint8_t *at, size_t length, const char **out, size_t count) {
  for (size_t i = 0; i < count; i++) {
    size_t size = strnlen((const char *)at, length);
    if (size == length) return false;
    out[i] = (const char *)at;
    at += size + 1;
    length -= size + 1;
  }
  return length == 0;
}

static size_t count_strings(const uint8_t *at, size_t length) {
  size_t count = 0;
  for (size_t i = 0; i < length; i++) count += at[i] == '\0';
  return count;
}

struct counts {
  size_t args, envs, writes, outer_writes, unmounts, mounts, rlimits, layers, directories, root_mounts, links, files, sysctls;
};

static const char *count_fields(const uint8_t *bytes, size_t length, struct counts *counts) {
  for (size_t at = 0; at < length;) {
    if (length - at < 5) return "a field header is truncated";
    uint8_t field = bytes[at];
    uint32_t size = read_u32(bytes + at + 1);
    if (size > length - at - 5) return "a field is truncated";
    at += 5 + (size_t)size;
    if (field == FIELD_ARG) counts->args++;
    if (field == FIELD_ENV) counts->envs++;
    if (field == FIELD_CGROUP_WRITE) counts->writes++;
    if (field == FIELD_OUTER_WRITE) counts->outer_writes++;
    if (field == FIELD_UNMOUNT) counts->unmounts++;
    if (field == FIELD_MOUNT) counts->mounts++;
    if (field == FIELD_RLIMIT) counts->rlimits++;
    if (field == FIELD_ROOT_LAYER) counts->layers++;
    if (field == FIELD_ROOT_DIRECTORY) counts->directories++;
    if (field == FIELD_ROOT_MOUNT) counts->root_mounts++;
    if (field == FIELD_ROOT_LINK) counts->links++;
    if (field == FIELD_ROOT_FILE) counts->files++;
    if (field == FIELD_SYSCTL) counts->sysctls++;
  }
  return NULL;
}

#define PRIVILEGES_HEADER 17

static const char *read_privileges(struct privileges *out, const uint8_t *at, size_t size) {
  size_t filter_size = size - PRIVILEGES_HEADER;
  if (size < PRIVILEGES_HEADER || filter_size % sizeof(struct sock_filter) != 0 ||
      filter_size / sizeof(struct sock_filter) > BPF_MAXINSNS)
    return "the privileges have the wrong size";
  *out = (struct privileges){.bytes = at,
                             .size = size,
                             .bounding = read_u64(at + 1),
                             .effective = read_u64(at + 9),
                             .has_bounding = at[0] & PRIVILEGES_BOUNDING,
                             .has_effective = at[0] & PRIVILEGES_EFFECTIVE,
                             .no_new_privs = at[0] & PRIVILEGES_NO_NEW_PRIVS,
                             .exec_only = at[0] & PRIVILEGES_EXEC_ONLY,
                             .filter = at + PRIVILEGES_HEADER,
                             .filter_size = filter_size};
  return NULL;
}

static const char *read_numbers(struct plan *plan, uint8_t field, const uint8_t *at, size_t size) {
  switch (field) {
    case FIELD_CLONE_FLAGS:
      if (size != 8) return "clone flags have the wrong size";
      plan->clone_flags = read_u64(at);
      if (plan->clone_flags & ~ALLOWED_CLONE_FLAGS) return "clone flags include non-namespace flags";
      return NULL;
    case FIELD_USER:
      if (size != 9) return "the user field has the wrong size";
      plan->uid = read_u32(at);
      plan->gid = read_u32(at + 4);
      plan->switch_user = at[8] != 0;
      return NULL;
    case FIELD_OWNER:
      if (size != 8) return "the owner field has the wrong size";
      plan->owner_uid = read_u32(at);
      plan->owner_gid = read_u32(at + 4);
      plan->has_owner = true;
      return NULL;
    case FIELD_GROUPS:
      if (size % 4 != 0 || plan->groups != NULL) return "groups are malformed";
      plan->groups = calloc(size / 4 + 1, sizeof *plan->groups);
      if (plan->groups == NULL) return "out of memory";
      plan->group_count = size / 4;
      for (size_t i = 0; i < plan->group_count; i++) plan->groups[i] = read_u32(at + 4 * i);
      return NULL;
    case FIELD_RLIMIT:
      if (size != 20) return "a resource limit has the wrong size";
      plan->rlimits[plan->rlimit_count++] =
          (struct rlimit_step){.resource = read_u32(at), .soft = read_u64(at + 4), .hard = read_u64(at + 12)};
      return NULL;
    case FIELD_LOGS:
      if (size != 12) return "log settings have the wrong size";
      plan->log_max_bytes = read_u64(at);
      plan->log_old_files = read_u32(at + 8);
      return NULL;
    case FIELD_JOIN:
      if (size != 12) return "the join field has the wrong size";
      plan->join = (pid_t)read_u32(at);
      plan->join_ticks = read_u64(at + 4);
      return plan->join > 0 ? NULL : "the join field has an invalid pid";
    case FIELD_STREAMS:
      if (size != 5) return "the streams field has the wrong size";
      plan->streams = true;
      plan->terminal = at[0] & STREAMS_TERMINAL;
      plan->detachable = at[0] & STREAMS_DETACHABLE;
      plan->rows = (uint16_t)(at[1] | at[2] << 8);
      plan->columns = (uint16_t)(at[3] | at[4] << 8);
      return NULL;
    case FIELD_PROCESS:
      if (size != 2 || at[0] > PROCESS_PID_1) return "the process mode is malformed";
      plan->process_mode = at[0];
      plan->stop_signal = at[1];
      return NULL;
    case FIELD_ROOT_FLAGS:
      if (size != 8) return "the root mount flags have the wrong size";
      plan->root.flags = read_u64(at) & ~(uint64_t)MS_RDONLY;
      plan->root.read_only = read_u64(at) & MS_RDONLY;
      return NULL;
    case FIELD_ROOT_CAPABILITIES:
      if (size != 8) return "the capabilities have the wrong size";
      plan->root.capabilities = read_u64(at);
      return NULL;
    case FIELD_DEVICES:
      if (size == 0 || size % sizeof(struct bpf_insn) != 0) return "the device BPF program has the wrong size";
      plan->devices = at;
      plan->devices_size = size;
      return NULL;
    case FIELD_PRIVILEGES:
      return read_privileges(&plan->privileges, at, size);
    case FIELD_DENY_SETGROUPS:
      plan->deny_setgroups = true;
      return NULL;
    case FIELD_REVOCABLE:
      plan->oom_score = "1000\n";
      return NULL;
    case FIELD_MAKE_OUTER:
      plan->make_outer = true;
      return NULL;
    default:
      return "unknown field";
  }
}

static const char **string_slot(struct plan *plan, uint8_t field) {
  switch (field) {
    case FIELD_ID: return &plan->id;
    case FIELD_RECORD_DIR: return &plan->record_dir;
    case FIELD_SANDBOX: return &plan->sandbox;
    case FIELD_OOM_SCORE: return &plan->oom_score;
    case FIELD_CWD: return &plan->cwd;
    case FIELD_CGROUP: return &plan->cgroup;
    case FIELD_HOSTNAME: return &plan->hostname;
    case FIELD_UID_MAP: return &plan->uid_map;
    case FIELD_GID_MAP: return &plan->gid_map;
    case FIELD_BOOT_ID: return &plan->boot_id;
    case FIELD_PROGRAM: return &plan->program;
    case FIELD_OUTER: return &plan->outer;
    case FIELD_TOP: return &plan->top;
    case FIELD_NETWORK: return &plan->network;
    case FIELD_ROOT_CHANGES: return &plan->root.changes;
    case FIELD_ROOT_CWD: return &plan->root.cwd;
    case FIELD_ROOT_MOUNT_POINT: return &plan->root.mount_point;
    default: return NULL;
  }
}

static const char *read_write(struct cgroup_write *out, const uint8_t *at, size_t size) {
  const char *strings[2];
  if (!read_strings(at, size, strings, 2) || strchr(strings[0], '/') != NULL) return "a cgroup write is malformed";
  *out = (struct cgroup_write){strings[0], strings[1]};
  return NULL;
}

static const char *read_mount(struct mount_step *out, const uint8_t *at, size_t size) {
  const char *strings[5] = {NULL};
  if (size < 8 || !read_strings(at + 8, size - 8, strings, count_strings(at + 8, size - 8) == 5 ? 5 : 4))
    return "a mount is malformed";
  *out = (struct mount_step){read_u64(at), strings[0], strings[1], strings[2], strings[3], strings[4], -1, -1};
  return NULL;
}

static const char *read_text(struct text_step *out, const uint8_t *at, size_t size) {
  const char *strings[2];
  if (!read_strings(at, size, strings, 2)) return "a file, link or sysctl entry is malformed";
  *out = (struct text_step){strings[0], strings[1]};
  return NULL;
}

static const char *read_field(struct plan *plan, uint8_t field, const uint8_t *at, size_t size) {
  const char *strings[1];
  const char **slot = string_slot(plan, field);
  if (slot != NULL) return read_strings(at, size, slot, 1) ? NULL : "a string does not end with NUL";
  switch (field) {
    case FIELD_ARG:
      if (!read_strings(at, size, strings, 1)) return "an argument does not end with NUL";
      plan->argv[plan->argc++] = (char *)strings[0];
      return NULL;
    case FIELD_ENV:
      if (!read_strings(at, size, strings, 1)) return "an environment entry does not end with NUL";
      plan->envp[plan->envc++] = (char *)strings[0];
      return NULL;
    case FIELD_CGROUP_WRITE:
      return read_write(&plan->cgroup_writes[plan->cgroup_write_count++], at, size);
    case FIELD_OUTER_WRITE:
      return read_write(&plan->outer_writes[plan->outer_write_count++], at, size);
    case FIELD_UNMOUNT:
      if (!read_strings(at, size, strings, 1)) return "an unmount path does not end with NUL";
      plan->unmounts[plan->unmount_count++] = strings[0];
      return NULL;
    case FIELD_MOUNT:
      return read_mount(&plan->mounts[plan->mount_count++], at, size);
    case FIELD_ROOT_MOUNT:
      return read_mount(&plan->root.mounts[plan->root.mount_count++], at, size);
    case FIELD_ROOT_LINK:
      return read_text(&plan->root.links[plan->root.link_count++], at, size);
    case FIELD_ROOT_FILE:
      return read_text(&plan->root.files[plan->root.file_count++], at, size);
    case FIELD_SYSCTL:
      return read_text(&plan->sysctls[plan->sysctl_count++], at, size);
    case FIELD_ROOT_DIRECTORY:
      if (!read_strings(at, size, strings, 1)) return "a directory does not end with NUL";
      plan->root.directories[plan->root.directory_count++] = strings[0];
      return NULL;
    case FIELD_ROOT_LAYER:
      if (!read_strings(at, size, strings, 1)) return "a layer does not end with NUL";
      plan->root.layers[plan->root.layer_count++] = strings[0];
      return NULL;
    default:
      return read_numbers(plan, field, at, size);
  }
}

static const char *check_root(const struct plan *plan) {
  const struct root_plan *root = &plan->root;
  if (root->layer_count == 0)
    return root->changes != NULL || root->mount_point != NULL || root->mount_count > 0 || root->link_count > 0 ||
                   root->file_count > 0
               ? "root file system fields require at least one layer"
               : NULL;
  if (!(plan->clone_flags & CLONE_NEWNS)) return "a root file system requires a mount namespace";
  if (root->cwd == NULL) return "a root file system requires a working directory";
  if (root->layer_count > 1 && root->changes == NULL) return "multiple layers require a writable layer";
  return NULL;
}

static const char *check_complete(const struct plan *plan) {
  if (plan->id == NULL || plan->record_dir == NULL || plan->sandbox == NULL || plan->cwd == NULL ||
      plan->boot_id == NULL || plan->argc == 0)
    return "a required field is missing";
  if (plan->log_max_bytes == 0) return "the log size is missing";
  if (plan->join != 0 && (plan->clone_flags != 0 || plan->network != NULL))
    return "cannot both join and create namespaces";
  if (plan->cgroup == NULL && plan->join == 0 && !(plan->clone_flags & CLONE_NEWPID))
    return "a container needs a cgroup or a pid namespace for process tracking";
  if (plan->cgroup_write_count > 0 && plan->cgroup == NULL) return "cgroup writes require a cgroup";
  if (plan->devices != NULL && plan->cgroup == NULL) return "a device BPF program requires a cgroup";
  if (plan->outer != NULL && plan->cgroup == NULL) return "an outer cgroup requires a child cgroup";
  if ((plan->make_outer || plan->outer_write_count > 0) && plan->outer == NULL) return "the outer cgroup has no path";
  if (plan->mount_count + plan->unmount_count > 0 && !(plan->clone_flags & CLONE_NEWNS)) return "mounts require a mount namespace";
  if ((plan->clone_flags & CLONE_NEWNET) && !(plan->clone_flags & CLONE_NEWUSER)) return "a new network namespace requires a user namespace";
  if (plan->hostname != NULL && !(plan->clone_flags & CLONE_NEWUTS)) return "a host name requires a UTS namespace";
  if ((plan->uid_map == NULL) != !(plan->clone_flags & CLONE_NEWUSER)) return "uid map does not match CLONE_NEWUSER";
  if ((plan->uid_map == NULL) != (plan->gid_map == NULL)) return "uid and gid maps must be set together";
  return check_root(plan);
}

static bool make_root_arrays(struct root_plan *root, const struct counts *counts) {
  root->layers = calloc(counts->layers + 1, sizeof *root->layers);
  root->mounts = calloc(counts->root_mounts + 1, sizeof *root->mounts);
  root->links = calloc(counts->links + 1, sizeof *root->links);
  root->files = calloc(counts->files + 1, sizeof *root->files);
  root->directories = calloc(counts->directories + 1, sizeof *root->directories);
  return root->layers && root->directories && root->mounts && root->links && root->files;
}

const char *plan_parse(struct plan *plan, const uint8_t *bytes, size_t length) {
  struct counts counts = {0};
  *plan = (struct plan){.detachable = true, .stop_signal = SIGTERM};
  const char *error = count_fields(bytes, length, &counts);
  if (error != NULL) return error;
  plan->argv = calloc(counts.args + 1, sizeof *plan->argv);
  plan->envp = calloc(counts.envs + 1, sizeof *plan->envp);
  plan->cgroup_writes = calloc(counts.writes + 1, sizeof *plan->cgroup_writes);
  plan->outer_writes = calloc(counts.outer_writes + 1, sizeof *plan->outer_writes);
  plan->unmounts = calloc(counts.unmounts + 1, sizeof *plan->unmounts);
  plan->mounts = calloc(counts.mounts + 1, sizeof *plan->mounts);
  plan->rlimits = calloc(counts.rlimits + 1, sizeof *plan->rlimits);
  plan->sysctls = calloc(counts.sysctls + 1, sizeof *plan->sysctls);
  if (!plan->argv || !plan->envp || !plan->cgroup_writes || !plan->outer_writes || !plan->unmounts || !plan->mounts ||
      !plan->rlimits || !plan->sysctls || !make_root_arrays(&plan->root, &counts))
    error = "out of memory";
  for (size_t at = 0; error == NULL && at < length;) {
    uint32_t size = read_u32(bytes + at + 1);
    error = read_field(plan, bytes[at], bytes + at + 5, size);
    at += 5 + (size_t)size;
  }
  if (plan->top == NULL) plan->top = plan->sandbox;
  if (!plan->has_owner) {
    plan->has_owner = plan->switch_user;
    plan->owner_uid = plan->uid;
    plan->owner_gid = plan->gid;
  }
  /* Privileges for exec processes are only stored in the record, not applied. */
  if (plan->privileges.exec_only && plan->join == 0)
    plan->privileges = (struct privileges){.bytes = plan->privileges.bytes, .size = plan->privileges.size};
  if (error == NULL) error = check_complete(plan);
  if (error != NULL) plan_free(plan);
  return error;
}

void plan_free(struct plan *plan) {
  free(plan->argv);
  free(plan->envp);
  free(plan->cgroup_writes);
  free(plan->outer_writes);
  free(plan->unmounts);
  free(plan->mounts);
  free(plan->rlimits);
  free(plan->sysctls);
  free(plan->groups);
  free(plan->root.layers);
  free(plan->root.mounts);
  free(plan->root.links);
  free(plan->root.directories);
  free(plan->root.files);
  *plan = (struct plan){0};
}
