/*
 * Numbers shared with src/runtime/launcher/protocol.ts; change both together, and PROTOCOL_VERSION with them.
 *
 * Agent and launcher talk over one stream socket in frames, all integers little-endian:
 *   u32 length of what follows | u8 type | u32 token | payload
 * The token names one launch (or watch) for as long as it lasts; the agent chooses it.
 */
#ifndef MESOCTL_PROTOCOL_H
#define MESOCTL_PROTOCOL_H

#define PROTOCOL_VERSION 15
/* Size limit of a launch plan. The kernel accepts only about 2 MiB of arguments and environment. */
#define MAX_FRAME_BYTES (4u << 20)
#define FRAME_HEADER_BYTES 9

/* Requests from the agent to the launcher. */
enum request_type {
  REQUEST_LAUNCH = 1, /* plan */
  REQUEST_GO = 2,     /* let the task run; only after STARTING */
  REQUEST_CANCEL = 3, /* roll back a launch before GO */
  REQUEST_WATCH = 4,  /* u32 pid, u64 start ticks: report the exit of an earlier launcher's supervisor */
};

/* Events from the launcher to the agent. */
enum event_type {
  EVENT_READY = 0x81,    /* u32 version */
  EVENT_STARTING = 0x82, /* u32 supervisor pid, u64 supervisor start ticks, u32 init pid */
  EVENT_STARTED = 0x83,  /* the task's program runs */
  EVENT_FAILED = 0x84,   /* u32 stage, u32 errno, text: nothing ran, nothing is left */
  EVENT_GONE = 0x85,     /* the supervisor has ended; its status file, if any, is final */
};

/* The stage at which a launch failed. */
enum stage {
  STAGE_NONE = 0,
  STAGE_PLAN = 1,
  STAGE_LOCK = 2,
  STAGE_SUPERVISOR = 3,
  STAGE_SANDBOX = 4,
  STAGE_LOGS = 5,
  STAGE_RECORD = 6,
  STAGE_CGROUP = 7,
  STAGE_CGROUP_WRITE = 8,
  STAGE_NAMESPACES = 9,
  STAGE_USER_MAP = 10,
  STAGE_MOUNT = 11,
  STAGE_HOSTNAME = 12,
  STAGE_FORK = 13,
  STAGE_RLIMIT = 14,
  STAGE_GROUPS = 15,
  STAGE_USER = 16,
  STAGE_CHDIR = 17,
  STAGE_EXEC = 18,
  STAGE_KILLED = 19, /* something killed the container before its program ran */
  STAGE_JOIN = 20,
  STAGE_STREAMS = 21,
  STAGE_ROOT = 22,
  STAGE_NETWORK = 23,
  STAGE_PRIVILEGES = 24,
  STAGE_DEVICES = 25,
  STAGE_SYSCTL = 26,
};

enum stream_flag {
  STREAMS_TERMINAL = 1, /* one terminal in place of three pipes */
  STREAMS_DETACHABLE = 2, /* the program survives a disconnect, and its output is also logged */
};

enum privilege_flag {
  PRIVILEGES_BOUNDING = 1,  /* the bounding set is present */
  PRIVILEGES_EFFECTIVE = 2, /* the effective set is present; otherwise root gets all and others none */
  PRIVILEGES_NO_NEW_PRIVS = 4, /* set no_new_privs */
  PRIVILEGES_EXEC_ONLY = 8, /* apply only to exec processes, not to the container's program */
};

/* A supervisor mount flag: idmap the mount, so that ids on disk equal those in the container. */
#define MOUNT_IDMAPPED (1ull << 32)
/* Custom mount flag that populates an empty volume from the image directory at its mount point (populate.h). */
#define MOUNT_POPULATES (1ull << 33)
/* The mount point, and the working directory, may be created inside a volume. */
#define MOUNT_NESTS (1ull << 34)
/* The source is a secret file in a directory that other mounts mask (binds.h). */
#define MOUNT_SECRET (1ull << 35)
/* The source is a device node of the host, which the container must not be able to change (binds.h). */
#define MOUNT_DEVICE (1ull << 36)
/* The target is inside an earlier volume or tmpfs of the task, and is created there without following symlinks. */
#define MOUNT_BENEATH (1ull << 37)

/* How the program of a container with Docker semantics runs. */
enum process_mode {
  PROCESS_DEFAULT = 0,    /* Mesos semantics: a child of init, which forwards signals to all processes */
  PROCESS_SHELL = 1,      /* the same for a shell command with Docker semantics */
  PROCESS_UNDER_INIT = 2, /* a child of init, which forwards signals to it alone */
  PROCESS_PID_1 = 3,      /* it replaces init */
};

/* Fields of a launch plan: u8 field | u32 length | bytes. Strings end with NUL, which the length counts. */
enum plan_field {
  FIELD_ID = 1,
  FIELD_RECORD_DIR = 2,    /* this container's own directory; made by the supervisor */
  FIELD_SANDBOX = 3,
  FIELD_CWD = 4,
  FIELD_ARG = 5,           /* repeated, at least one */
  FIELD_ENV = 6,           /* repeated, "NAME=value" */
  FIELD_CGROUP = 7,        /* absolute path; made by the supervisor */
  FIELD_CGROUP_WRITE = 8,  /* repeated: file NUL value NUL */
  FIELD_CLONE_FLAGS = 9,   /* u64, CLONE_NEW* only */
  FIELD_USER = 10,         /* u32 uid, u32 gid, u8 whether to switch to them */
  FIELD_GROUPS = 11,       /* u32 each */
  FIELD_MOUNT = 12,        /* repeated: u64 flags, source NUL target NUL type NUL data NUL, and inside NUL or nothing */
  FIELD_HOSTNAME = 13,
  FIELD_RLIMIT = 14,       /* repeated: u32 resource, u64 soft, u64 hard */
  FIELD_LOGS = 15,         /* u64 bytes of a file, u32 old files */
  FIELD_UID_MAP = 16,
  FIELD_GID_MAP = 17,
  FIELD_DENY_SETGROUPS = 18,
  FIELD_BOOT_ID = 19,
  FIELD_PROGRAM = 20,
  FIELD_JOIN = 21,         /* u32 pid, u64 start ticks: the init of the container whose namespaces are entered */
  FIELD_STREAMS = 22,      /* u8 enum stream_flag, u16 rows, u16 columns: the agent has the standard streams (streams.h) */
  FIELD_OUTER = 23,        /* absolute path of the parent of FIELD_CGROUP, whose limits also apply (outer-cgroup.h) */
  FIELD_MAKE_OUTER = 24,   /* the parent is a task group's: created by its first child, removed by its last */
  FIELD_OUTER_WRITE = 25,  /* repeated, like FIELD_CGROUP_WRITE; written to the parent by its first child */
  FIELD_TOP = 26,          /* ancestor of FIELD_SANDBOX and FIELD_CWD below which tasks control paths; default: FIELD_SANDBOX */
  /* The container's root file system (root.h). Symbolic links are resolved without leaving it. */
  FIELD_ROOT_LAYER = 27,   /* repeated, the base first: a directory */
  FIELD_ROOT_CHANGES = 28, /* directory of the writable layer; default: write to the single layer */
  FIELD_ROOT_FLAGS = 29,   /* u64, MS_NODEV and the like. MS_RDONLY applies after all mounts, and not to FIELD_ROOT_DIRECTORY */
  FIELD_ROOT_MOUNT = 30,   /* repeated, as FIELD_MOUNT, with the target in the root, made if missing; after those of FIELD_MOUNT */
  FIELD_ROOT_LINK = 31,    /* repeated: path NUL target NUL */
  FIELD_ROOT_FILE = 32,    /* repeated: path NUL text NUL */
  /* These two apply if the container, or the one it joins, has its own root. */
  FIELD_ROOT_CWD = 33,          /* in place of FIELD_CWD */
  FIELD_ROOT_CAPABILITIES = 34, /* u64 capability bounding set; default: empty */
  FIELD_NETWORK = 35,           /* path of a network namespace that the container is in; default: the agent's */
  FIELD_UNMOUNT = 36,           /* repeated: an inherited host mount to detach recursively */
  FIELD_ROOT_MOUNT_POINT = 37, /* host directory to mount the root on, for LXC; by default it becomes "/" */
  /*
   * Privilege restrictions (privileges.h), also stored in the record for exec processes: u8 enum privilege_flag, u64
   * bounding set (overrides FIELD_ROOT_CAPABILITIES), u64 effective set, and an optional array of struct sock_filter.
   */
  FIELD_PRIVILEGES = 38,
  FIELD_REVOCABLE = 39, /* a FIELD_OOM_SCORE of 1000, from an earlier agent whose launcher restarts during an upgrade */
  FIELD_DEVICES = 40, /* array of struct bpf_insn: the device filter (devices.h); default: allow all */
  FIELD_OWNER = 41,   /* u32 uid, u32 gid that own its files on the host; default: FIELD_USER, if switched to */
  FIELD_ROOT_DIRECTORY = 42, /* repeated: a directory in the root that is created if it is missing */
  FIELD_PROCESS = 43, /* u8 enum process_mode, u8 the signal that asks the container to stop; default: PROCESS_DEFAULT, SIGTERM */
  FIELD_SYSCTL = 44,  /* repeated: path NUL value NUL, written in the container's namespaces */
  FIELD_OOM_SCORE = 45, /* the line for oom_score_adj; default: 0 */
};

#endif
