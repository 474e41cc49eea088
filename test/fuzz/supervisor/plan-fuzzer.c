/*
 * The input is a launch plan. Encoding an accepted plan must give back each field of the input, and no other. The plan
 * must also have the properties that the code that runs it takes for granted.
 */
#include "plan.c"

#include "fuzz.h"

#define FIELD_COUNT 256

/* The value of the field that was encoded last. */
static struct {
  uint8_t bytes[MAX_INPUT_BYTES];
  size_t size;
} encoded;

/* The put functions return whether the value is present. */
static bool put_bytes(const void *bytes, size_t size) {
  if (bytes == NULL) return false;
  CHECK(size <= sizeof encoded.bytes - encoded.size);
  memcpy(encoded.bytes + encoded.size, bytes, size);
  encoded.size += size;
  return true;
}

static bool put_number(uint64_t value, size_t size) {
  for (size_t i = 0; i < size; i++) put_bytes(&(uint8_t){(uint8_t)(value >> 8 * i)}, 1);
  return true;
}

static bool put_string(const char *text) {
  return text != NULL && put_bytes(text, strlen(text) + 1);
}

static bool put_write(const struct cgroup_write *step) {
  CHECK(strchr(step->file, '/') == NULL);
  return put_string(step->file) && put_string(step->value);
}

static bool put_text(const struct text_step *step) {
  return put_string(step->path) && put_string(step->text);
}

static bool put_mount(const struct mount_step *step) {
  CHECK(step->source_fd == -1 && step->mount_fd == -1);
  return put_number(step->flags, 8) && put_string(step->source) && put_string(step->target) && put_string(step->type) &&
         put_string(step->data) && (step->inside == NULL || put_string(step->inside));
}

static bool put_privileges(const struct plan *plan) {
  const struct privileges *p = &plan->privileges;
  if (p->bytes == NULL) return false;
  if ((p->bytes[0] & PRIVILEGES_EXEC_ONLY) && plan->join == 0) {
    CHECK(!p->has_bounding && !p->has_effective && !p->no_new_privs && p->filter_size == 0);
    return put_bytes(p->bytes, p->size);
  }
  CHECK(p->filter_size % 8 == 0 && p->size == 17 + p->filter_size);
  return put_number(p->has_bounding | p->has_effective << 1 | p->no_new_privs << 2 | p->exec_only << 3, 1) &&
         put_number(p->bounding, 8) && put_number(p->effective, 8) && put_bytes(p->filter, p->filter_size);
}

/* Encodes element `i` of a repeated field. Returns false if there is none, or if the field is not repeated. */
static bool encode_element(const struct plan *plan, int field, size_t i) {
  const struct root_plan *root = &plan->root;
  encoded.size = 0;
  switch (field) {
    case FIELD_ARG: return i < plan->argc && put_string(plan->argv[i]);
    case FIELD_ENV: return i < plan->envc && put_string(plan->envp[i]);
    case FIELD_CGROUP_WRITE: return i < plan->cgroup_write_count && put_write(&plan->cgroup_writes[i]);
    case FIELD_OUTER_WRITE: return i < plan->outer_write_count && put_write(&plan->outer_writes[i]);
    case FIELD_UNMOUNT: return i < plan->unmount_count && put_string(plan->unmounts[i]);
    case FIELD_MOUNT: return i < plan->mount_count && put_mount(&plan->mounts[i]);
    case FIELD_SYSCTL: return i < plan->sysctl_count && put_text(&plan->sysctls[i]);
    case FIELD_ROOT_LAYER: return i < root->layer_count && put_string(root->layers[i]);
    case FIELD_ROOT_MOUNT: return i < root->mount_count && put_mount(&root->mounts[i]);
    case FIELD_ROOT_LINK: return i < root->link_count && put_text(&root->links[i]);
    case FIELD_ROOT_FILE: return i < root->file_count && put_text(&root->files[i]);
    case FIELD_ROOT_DIRECTORY: return i < root->directory_count && put_string(root->directories[i]);
    case FIELD_RLIMIT:
      return i < plan->rlimit_count && put_number(plan->rlimits[i].resource, 4) && put_number(plan->rlimits[i].soft, 8) &&
             put_number(plan->rlimits[i].hard, 8);
    default: return false;
  }
}

/* Encodes a field that is not repeated. Returns false if the plan has its default value, unless `is_forced`. */
static bool encode_single(const struct plan *plan, int field, bool is_forced) {
  const struct root_plan *root = &plan->root;
  encoded.size = 0;
  switch (field) {
    case FIELD_ID: return put_string(plan->id);
    case FIELD_RECORD_DIR: return put_string(plan->record_dir);
    case FIELD_SANDBOX: return put_string(plan->sandbox);
    case FIELD_CWD: return put_string(plan->cwd);
    case FIELD_CGROUP: return put_string(plan->cgroup);
    case FIELD_HOSTNAME: return put_string(plan->hostname);
    case FIELD_UID_MAP: return put_string(plan->uid_map);
    case FIELD_GID_MAP: return put_string(plan->gid_map);
    case FIELD_BOOT_ID: return put_string(plan->boot_id);
    case FIELD_PROGRAM: return put_string(plan->program);
    case FIELD_OUTER: return put_string(plan->outer);
    case FIELD_NETWORK: return put_string(plan->network);
    case FIELD_OOM_SCORE: return put_string(plan->oom_score);
    case FIELD_ROOT_CHANGES: return put_string(root->changes);
    case FIELD_ROOT_CWD: return put_string(root->cwd);
    case FIELD_ROOT_MOUNT_POINT: return put_string(root->mount_point);
    case FIELD_TOP: return (is_forced || plan->top != plan->sandbox) && put_string(plan->top);
    case FIELD_DENY_SETGROUPS: return plan->deny_setgroups;
    case FIELD_MAKE_OUTER: return plan->make_outer;
    case FIELD_DEVICES: return put_bytes(plan->devices, plan->devices_size);
    case FIELD_PRIVILEGES: return put_privileges(plan);
    case FIELD_LOGS: return put_number(plan->log_max_bytes, 8) && put_number(plan->log_old_files, 4);
    case FIELD_JOIN: return plan->join != 0 && put_number((uint64_t)plan->join, 4) && put_number(plan->join_ticks, 8);
    case FIELD_CLONE_FLAGS: return (is_forced || plan->clone_flags != 0) && put_number(plan->clone_flags, 8);
    case FIELD_ROOT_CAPABILITIES: return (is_forced || root->capabilities != 0) && put_number(root->capabilities, 8);
    case FIELD_ROOT_FLAGS:
      return (is_forced || root->flags != 0 || root->read_only) && put_number(root->flags + root->read_only, 8);
    case FIELD_GROUPS:
      for (size_t i = 0; i < plan->group_count; i++) put_number(plan->groups[i], 4);
      return is_forced || plan->group_count > 0;
    case FIELD_USER:
      return (is_forced || plan->uid != 0 || plan->gid != 0 || plan->switch_user) && put_number(plan->uid, 4) &&
             put_number(plan->gid, 4) && put_number(plan->switch_user, 1);
    case FIELD_OWNER:
      if (!is_forced && plan->has_owner == plan->switch_user && plan->owner_uid == plan->uid && plan->owner_gid == plan->gid)
        return false;
      CHECK(plan->has_owner);
      return put_number(plan->owner_uid, 4) && put_number(plan->owner_gid, 4);
    case FIELD_STREAMS:
      return (plan->streams || !plan->detachable) && put_number(plan->terminal | plan->detachable << 1, 1) &&
             put_number(plan->rows, 2) && put_number(plan->columns, 2);
    case FIELD_PROCESS:
      return (is_forced || plan->process_mode != PROCESS_DEFAULT || plan->stop_signal != SIGTERM) &&
             put_number(plan->process_mode, 1) && put_number(plan->stop_signal, 1);
    default: return false;
  }
}

/* Compares a value of the input with the encoded one, apart from the bits that have no meaning. */
static void check_encoded(int field, struct bytes value) {
  if (field == FIELD_DENY_SETGROUPS || field == FIELD_MAKE_OUTER) return;
  CHECK(value.size == encoded.size);
  for (size_t i = 0; i < value.size; i++) {
    uint8_t mask = i > 0 ? 0xff : field == FIELD_STREAMS ? 0x03 : field == FIELD_PRIVILEGES ? 0x0f : 0xff;
    uint8_t expected = field == FIELD_USER && i == 8 ? value.at[i] != 0 : value.at[i];
    CHECK((expected & mask) == (encoded.bytes[i] & mask));
  }
}

static void check_round_trip(const struct plan *plan, struct bytes input) {
  size_t elements[FIELD_COUNT] = {0};
  struct bytes last[FIELD_COUNT] = {0};
  while (input.size > 0) {
    CHECK(input.size >= 5);
    int field = (int)take_number(&input, 1);
    size_t size = take_number(&input, 4);
    CHECK(size <= input.size);
    struct bytes value = take(&input, size);
    if (encode_element(plan, field, elements[field])) {
      check_encoded(field, value);
      elements[field]++;
    } else if (field == FIELD_REVOCABLE) {
      last[FIELD_OOM_SCORE] = (struct bytes){(const uint8_t *)"1000\n", sizeof "1000\n"};
    } else {
      last[field] = value;
    }
  }
  for (int field = 0; field < FIELD_COUNT; field++) {
    bool is_present = last[field].at != NULL;
    CHECK(!encode_element(plan, field, elements[field]));
    CHECK(encode_single(plan, field, is_present) == is_present);
    if (is_present) check_encoded(field, last[field]);
  }
}

/* Without these properties, a launch would dereference NULL, lose track of its processes, or change the host. */
static void check_preconditions(const struct plan *plan) {
  const struct root_plan *root = &plan->root;
  uint64_t flags = plan->clone_flags;
  CHECK(plan->id && plan->boot_id && plan->record_dir && plan->sandbox && plan->cwd && plan->top);
  CHECK(plan->argv[0] != NULL && plan->argv[plan->argc] == NULL && plan->envp[plan->envc] == NULL);
  CHECK(plan->log_max_bytes > 0 && plan->process_mode <= PROCESS_PID_1 && plan->devices_size % 8 == 0);
  CHECK((flags & ~UINT64_C(0x7e020000)) == 0);
  CHECK(plan->cgroup != NULL || plan->join > 0 || (flags & CLONE_NEWPID));
  if (plan->join != 0) CHECK(plan->join > 0 && flags == 0 && plan->network == NULL);
  if (plan->cgroup == NULL) CHECK(plan->cgroup_write_count == 0 && plan->devices == NULL && plan->outer == NULL);
  if (plan->outer == NULL) CHECK(!plan->make_outer && plan->outer_write_count == 0);
  if (!(flags & CLONE_NEWNS)) CHECK(plan->mount_count + plan->unmount_count + root->layer_count == 0);
  if (!(flags & CLONE_NEWUTS)) CHECK(plan->hostname == NULL);
  if (flags & CLONE_NEWUSER) CHECK(plan->uid_map != NULL && plan->gid_map != NULL);
  if (root->layer_count > 0) CHECK(root->cwd != NULL && (root->layer_count == 1 || root->changes != NULL));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  struct plan plan;
  if (size > MAX_INPUT_BYTES) return -1;
  if (plan_parse(&plan, data, size) != NULL) return 0;
  check_round_trip(&plan, (struct bytes){data, size});
  check_preconditions(&plan);
  plan_free(&plan);
  return 0;
}
