/**
 * The launch plan sent to the supervisor, and its encoding (supervisor/protocol.h, enum plan_field). Pure. The plan is
 * complete: the supervisor makes no lookups or isolation decisions.
 */
import { dirname } from 'node:path';
import { MesoError } from '../../base/error.js';
import { capabilityMaskFromNumbers } from '../../wire/capability-sets.js';
import type { CgroupWrite } from '../cgroups/cgroup.js';
import { clampTerminalDimension, type WindowSize } from '../streams/frames.js';
import type { UserMap } from '../users/user-map.js';
import { MAX_FRAME_BYTES } from './protocol.js';

/** A container's root file system, which replaces the host's. */
export interface ContainerRootfs {
  /** Shared overlay layer directories, base first, or a single private directory. */
  readonly layers: readonly string[];
  /**
   * Local directory for the container's writable layer. If undefined, writes go to the single directory in `layers`.
   */
  readonly changesDir?: string | undefined;
}

/**
 * Returns a host directory that the container cannot see. The directory is on the same file system as the container's
 * writable layer, and is deleted with that layer.
 */
export function privateDirOf({ changesDir, layers: [copy = ''] }: ContainerRootfs): string {
  return changesDir ?? dirname(copy);
}

/** Configuration of attachable standard streams. */
export interface StreamsSpec {
  /** Allocates a terminal of this size instead of three pipes. 0 rows and columns mean an unknown size. */
  readonly terminal?: WindowSize | undefined;
  /**
   * If true, the program runs with or without an attached client, and its output is logged in the sandbox. If false, it
   * is killed when the client disconnects and is not logged; call `attach` from `starting`.
   */
  readonly isDetachable: boolean;
}

/** A mount(2) call to make in the container's mount namespace. */
export interface MountStep {
  readonly source: string;
  /** Subpath of `source` to mount, resolved without following symbolic links. */
  readonly inside?: string | undefined;
  readonly target: string;
  readonly type: string;
  /** MS_* bits. */
  readonly flags: number;
  readonly data: string;
  /** Makes a bind mount idmapped, so that ids on disk equal those in the container. */
  readonly isIdMapped?: boolean | undefined;
  /** Whether an empty volume is populated from the image directory at its mount point. */
  readonly populates?: boolean | undefined;
  /** Whether its mount point may be created inside another volume. */
  readonly nests?: boolean | undefined;
  /** Whether the mount point is created inside the closest enclosing mount, without following symlinks. */
  readonly isBeneath?: boolean | undefined;
  /** Whether `source` is a secret file, which is opened before the agent's directories are masked. */
  readonly isSecret?: boolean | undefined;
  /** Whether `source` is a device node, of which the container's root file system gets a private copy. */
  readonly isDevice?: boolean | undefined;
}

/** The values of `enum process_mode`. */
const PROCESS_MODES = { shell: 1, 'under-init': 2, 'pid-1': 3 } as const;

/** Process mode and stop signal of a container with Docker semantics. */
export interface DockerProcessSettings {
  readonly mode: keyof typeof PROCESS_MODES;
  readonly stopSignal: number;
}

/** Arguments of a setrlimit(2) call. The maximum 64-bit value means unlimited. */
export interface Rlimit {
  readonly resource: number;
  readonly soft: bigint;
  readonly hard: bigint;
}

export interface TaskGroupCgroup {
  readonly path: string;
  /**
   * Settings written by the first child, which creates the cgroup; the last removes it. Undefined if it belongs to a
   * running container.
   */
  readonly setup?: readonly CgroupWrite[] | undefined;
}

/** A container's root file system. Symbolic links in its paths are resolved without leaving it. */
export interface RootfsPlan extends ContainerRootfs {
  /** MS_* flags of the root mount. */
  readonly flags: number;
  /**
   * If set, the root is mounted at this directory and the program keeps the host's file system. Otherwise it becomes /.
   */
  readonly mountPoint?: string | undefined;
  /**
   * Mounts in the root; missing targets are created. A bind gets its flags atomically, and without a source binds the
   * target itself. Mounts with `inside` are task-controlled: they follow all other mounts, links and files, and nothing
   * is created in them.
   */
  readonly mounts: readonly MountStep[];
  /** Absolute paths that are created if the image lacks them. */
  readonly directories?: readonly string[] | undefined;
  /** Symbolic links to create. */
  readonly links: readonly (readonly [path: string, target: string])[];
  readonly files: readonly (readonly [path: string, text: string])[];
}

/** Privilege restrictions for a container's processes, whatever their user. Capabilities are bit sets. */
export interface Privileges {
  /** Overrides `inRoot.capabilities`. Without `effective`, root gets the bounding set and other users get none. */
  readonly capabilities?: { readonly bounding: bigint; readonly effective?: bigint | undefined } | undefined;
  /** Sets no_new_privs, so that exec cannot grant privileges. */
  readonly noNewPrivileges?: boolean | undefined;
  /** A seccomp filter, as an array of `struct sock_filter`. */
  readonly systemCalls?: Buffer | undefined;
  /** If true, the restrictions apply only to exec processes, not to the container's own program. */
  readonly isExecOnly?: boolean | undefined;
}

export interface LaunchPlan {
  readonly containerId: string;
  readonly bootId: string;
  /** Directory for the container's record, created by the supervisor. */
  readonly recordDir: string;
  readonly sandboxDir: string;
  /** The ancestor of the sandbox below which tasks could plant symbolic links. Defaults to the sandbox. */
  readonly topDir?: string | undefined;
  /** Defaults to the sandbox. */
  readonly workingDir?: string | undefined;
  readonly argv: readonly string[];
  /** Executable to run. Defaults to argv[0]. */
  readonly program?: string | undefined;
  readonly environment: Readonly<Record<string, string>>;
  /** Path of the cgroup that the supervisor creates. */
  readonly cgroup?: string | undefined;
  readonly cgroupWrites: readonly CgroupWrite[];
  /** eBPF device filter (`devices/device-program.ts`). Undefined allows all devices. */
  readonly devices?: Buffer | undefined;
  /** The parent of `cgroup`, whose limits also apply. */
  readonly outerCgroup?: TaskGroupCgroup | undefined;
  /** CLONE_NEW* bits. */
  readonly cloneFlags: number;
  /** Init process of the container whose namespaces to join. If set, `cloneFlags` is 0. */
  readonly join?: { readonly pid: number; readonly startTicks: number } | undefined;
  /** Path of the network namespace to enter. Defaults to the agent's. */
  readonly network?: string | undefined;
  /** The user to switch to. Defaults to the agent's. */
  readonly user?: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] } | undefined;
  /** Host ids that own the container's files. Defaults to `user`. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  /** Inherited host mounts to detach recursively before `mounts`, so that they are not kept busy. */
  readonly unmounts?: readonly string[] | undefined;
  readonly mounts: readonly MountStep[];
  /** The root file system. Undefined means the host's. */
  readonly root?: RootfsPlan | undefined;
  /** Settings that apply if the container, or the one it joins, has its own root file system. */
  readonly inRoot?:
    | {
        /** Overrides the plan's `workingDir`. */
        readonly workingDir: string;
        /** The bounding set, as capability numbers. */
        readonly capabilities: readonly number[];
      }
    | undefined;
  /** Privilege restrictions. A Buffer holds the encoded ones from the joined container's record. */
  readonly privileges?: Privileges | Buffer | undefined;
  readonly rlimits: readonly Rlimit[];
  readonly hostname?: string | undefined;
  /** Sysctls of the container's own namespaces, by their dotted names. */
  readonly sysctls?: Readonly<Record<string, string>> | undefined;
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  readonly streams?: StreamsSpec | undefined;
  /** The oom_score_adj of its processes. Defaults to 0. */
  readonly oomScore?: number | undefined;
  /** Process settings for Docker semantics. Undefined with Mesos semantics. */
  readonly process?: DockerProcessSettings | undefined;
  /** The uid and gid maps. Only used with CLONE_NEWUSER. */
  readonly userMap?: UserMap | undefined;
}

const FIELD = {
  id: 1,
  recordDir: 2,
  sandbox: 3,
  cwd: 4,
  arg: 5,
  env: 6,
  cgroup: 7,
  cgroupWrite: 8,
  cloneFlags: 9,
  user: 10,
  groups: 11,
  mount: 12,
  hostname: 13,
  rlimit: 14,
  logs: 15,
  uidMap: 16,
  gidMap: 17,
  denySetgroups: 18,
  bootId: 19,
  program: 20,
  join: 21,
  streams: 22,
  outerCgroup: 23,
  makeOuter: 24,
  outerWrite: 25,
  top: 26,
  rootLayer: 27,
  rootChanges: 28,
  rootFlags: 29,
  rootMount: 30,
  rootLink: 31,
  rootFile: 32,
  rootWorkingDir: 33,
  rootCapabilities: 34,
  network: 35,
  unmount: 36,
  rootMountPoint: 37,
  privileges: 38,
  oomScore: 45,
  devices: 40,
  owner: 41,
  rootDirectory: 42,
  process: 43,
  sysctl: 44,
} as const;

/** Supervisor mount flags, above the kernel's 32 bits. */
const MOUNT_IDMAPPED = 2 ** 32;
const MOUNT_POPULATES = 2 ** 33;
const MOUNT_NESTS = 2 ** 34;
const MOUNT_SECRET = 2 ** 35;
const MOUNT_DEVICE = 2 ** 36;
const MOUNT_BENEATH = 2 ** 37;

const PRIVILEGES_BOUNDING = 1;
const PRIVILEGES_EFFECTIVE = 2;
const PRIVILEGES_NO_NEW_PRIVS = 4;
const PRIVILEGES_EXEC_ONLY = 8;

const STREAMS_TERMINAL = 1;
const STREAMS_DETACHABLE = 2;

/** Each field is its number (u8), its length (u32) and its value. */
const FIELD_HEADER_BYTES = 5;
/** Holds a typical plan, and is small enough to come from Node's buffer pool. */
const INITIAL_PLAN_BYTES = 4000;

/** A UTF-16 code unit takes at most this many bytes in UTF-8. */
const MAX_BYTES_PER_CHAR = 3;

class PlanWriter {
  #buffer = Buffer.allocUnsafe(INITIAL_PLAN_BYTES);
  #length = 0;

  /** Writes a field that consists of `value` and any NUL-terminated strings after it. */
  bytes(field: number, value: Buffer, strings: readonly string[] = []): void {
    const start = this.#beginField(field);
    this.#reserve(value.length);
    this.#buffer.set(value, this.#length);
    this.#length += value.length;
    this.#endField(start, strings);
  }

  strings(field: number, ...values: readonly string[]): void {
    this.#endField(this.#beginField(field), values);
  }

  finish(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  /** Returns the field's offset. */
  #beginField(field: number): number {
    const start = this.#length;
    this.#reserve(FIELD_HEADER_BYTES);
    this.#buffer[start] = field;
    this.#length += FIELD_HEADER_BYTES;
    return start;
  }

  /** Appends the strings to the field at `start`, and fills in its length. */
  #endField(start: number, strings: readonly string[]): void {
    for (const text of strings) {
      if (text.includes('\0'))
        throw new MesoError('LAUNCH_FAILED', `a NUL character cannot be passed to a program: ${JSON.stringify(text)}`);
      this.#reserve(MAX_BYTES_PER_CHAR * text.length + 1);
      this.#length += this.#buffer.write(text, this.#length);
      this.#buffer[this.#length++] = 0;
    }
    this.#buffer.writeUInt32LE(this.#length - start - FIELD_HEADER_BYTES, start + 1);
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], needed + this.#length);
  }
}

/** Rejects names with "=", which could shadow a variable that the agent sets. */
function writeEnvironment(out: PlanWriter, environment: LaunchPlan['environment']): void {
  for (const name of Object.keys(environment)) {
    if (name === '' || name.includes('='))
      throw new MesoError('LAUNCH_FAILED', `invalid environment variable name: ${JSON.stringify(name)}`);
    out.strings(FIELD.env, `${name}=${environment[name]}`);
  }
}

function encodeU32s(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32LE(value, 4 * index);
  return bytes;
}

function encodeU64s(...values: readonly (number | bigint)[]): Buffer {
  const bytes = Buffer.allocUnsafe(8 * values.length);
  for (const [index, value] of values.entries()) bytes.writeBigUInt64LE(BigInt(value), 8 * index);
  return bytes;
}

function writeMount(out: PlanWriter, field: number, step: MountStep): void {
  const { data, flags, inside, isDevice, isIdMapped, isSecret, nests, populates, source, target, type } = step;
  const strings = [source, target, type, data, ...(inside === undefined ? [] : [inside === '' ? '.' : inside])];
  const allFlags =
    flags +
    (isIdMapped === true ? MOUNT_IDMAPPED : 0) +
    (populates === true ? MOUNT_POPULATES : 0) +
    (nests === true ? MOUNT_NESTS : 0) +
    (isSecret === true ? MOUNT_SECRET : 0) +
    (isDevice === true ? MOUNT_DEVICE : 0) +
    (step.isBeneath === true ? MOUNT_BENEATH : 0);
  out.bytes(field, encodeU64s(allFlags), strings);
}

function writeRoot(
  out: PlanWriter,
  { changesDir, directories = [], files, flags, layers, links, mounts, mountPoint }: RootfsPlan,
): void {
  for (const layer of layers) out.strings(FIELD.rootLayer, layer);
  if (changesDir !== undefined) out.strings(FIELD.rootChanges, changesDir);
  if (mountPoint !== undefined) out.strings(FIELD.rootMountPoint, mountPoint);
  out.bytes(FIELD.rootFlags, encodeU64s(flags));
  for (const step of mounts) writeMount(out, FIELD.rootMount, step);
  for (const directory of directories) out.strings(FIELD.rootDirectory, directory);
  for (const link of links) out.strings(FIELD.rootLink, ...link);
  for (const file of files) out.strings(FIELD.rootFile, ...file);
}

function writeOuterCgroup(out: PlanWriter, { path, setup }: TaskGroupCgroup): void {
  out.strings(FIELD.outerCgroup, path);
  if (setup === undefined) return;
  out.bytes(FIELD.makeOuter, Buffer.alloc(0));
  for (const { file, value } of setup) out.strings(FIELD.outerWrite, file, value);
}

function writeIsolation(out: PlanWriter, plan: LaunchPlan): void {
  out.bytes(FIELD.cloneFlags, encodeU64s(plan.cloneFlags));
  if (plan.join !== undefined)
    out.bytes(FIELD.join, Buffer.concat([encodeU32s(plan.join.pid), encodeU64s(plan.join.startTicks)]));
  if (plan.network !== undefined) out.strings(FIELD.network, plan.network);
  if (plan.cgroup !== undefined) out.strings(FIELD.cgroup, plan.cgroup);
  for (const { file, value } of plan.cgroupWrites) out.strings(FIELD.cgroupWrite, file, value);
  if (plan.devices !== undefined) out.bytes(FIELD.devices, plan.devices);
  if (plan.outerCgroup !== undefined) writeOuterCgroup(out, plan.outerCgroup);
  for (const path of plan.unmounts ?? []) out.strings(FIELD.unmount, path);
  for (const step of plan.mounts) writeMount(out, FIELD.mount, step);
  if (plan.inRoot !== undefined) {
    out.strings(FIELD.rootWorkingDir, plan.inRoot.workingDir);
    out.bytes(FIELD.rootCapabilities, encodeU64s(capabilityMaskFromNumbers(plan.inRoot.capabilities)));
  }
  if (plan.root !== undefined) writeRoot(out, plan.root);
  for (const { resource, soft, hard } of plan.rlimits)
    out.bytes(FIELD.rlimit, Buffer.concat([encodeU32s(resource), encodeU64s(soft, hard)]));
  if (plan.hostname !== undefined) out.strings(FIELD.hostname, plan.hostname);
  for (const [name, value] of Object.entries(plan.sysctls ?? {}))
    out.strings(FIELD.sysctl, `/proc/sys/${name.replaceAll('.', '/')}`, value);
  if (plan.userMap === undefined) return;
  out.strings(FIELD.uidMap, plan.userMap.uidMap);
  out.strings(FIELD.gidMap, plan.userMap.gidMap);
  if (plan.userMap.denySetgroups) out.bytes(FIELD.denySetgroups, Buffer.alloc(0));
}

function writeUser(out: PlanWriter, { owner, user }: LaunchPlan): void {
  const ids = encodeU32s(user?.uid ?? 0, user?.gid ?? 0);
  out.bytes(FIELD.user, Buffer.concat([ids, Buffer.of(user === undefined ? 0 : 1)]));
  if (user !== undefined) out.bytes(FIELD.groups, encodeU32s(...user.groups));
  if (owner !== undefined) out.bytes(FIELD.owner, encodeU32s(owner.uid, owner.gid));
}

function encodePrivileges(privileges: Privileges | Buffer): Buffer {
  if (Buffer.isBuffer(privileges)) return privileges;
  const { isExecOnly, capabilities, noNewPrivileges, systemCalls } = privileges;
  const flags =
    (capabilities === undefined ? 0 : PRIVILEGES_BOUNDING) |
    (capabilities?.effective === undefined ? 0 : PRIVILEGES_EFFECTIVE) |
    (noNewPrivileges === true ? PRIVILEGES_NO_NEW_PRIVS : 0) |
    (isExecOnly === true ? PRIVILEGES_EXEC_ONLY : 0);
  const sets = encodeU64s(capabilities?.bounding ?? 0, capabilities?.effective ?? 0);
  return Buffer.concat([Buffer.of(flags), sets, systemCalls ?? Buffer.alloc(0)]);
}

function writeStreams(out: PlanWriter, { isDetachable, terminal }: StreamsSpec): void {
  const bytes = Buffer.alloc(5);
  bytes.writeUInt8((terminal === undefined ? 0 : STREAMS_TERMINAL) | (isDetachable ? STREAMS_DETACHABLE : 0), 0);
  bytes.writeUInt16LE(clampTerminalDimension(terminal?.rows ?? 0), 1);
  bytes.writeUInt16LE(clampTerminalDimension(terminal?.columns ?? 0), 3);
  out.bytes(FIELD.streams, bytes);
}

/** Encodes the plan. Throws LAUNCH_FAILED for NUL characters, invalid variable names or an oversized frame. */
export function encodeLaunchPlan(plan: LaunchPlan): Buffer {
  const out = new PlanWriter();
  out.strings(FIELD.id, plan.containerId);
  out.strings(FIELD.bootId, plan.bootId);
  out.strings(FIELD.recordDir, plan.recordDir);
  out.strings(FIELD.sandbox, plan.sandboxDir);
  out.strings(FIELD.cwd, plan.workingDir ?? plan.sandboxDir);
  if (plan.topDir !== undefined) out.strings(FIELD.top, plan.topDir);
  for (const arg of plan.argv) out.strings(FIELD.arg, arg);
  if (plan.program !== undefined) out.strings(FIELD.program, plan.program);
  writeEnvironment(out, plan.environment);
  out.bytes(FIELD.logs, Buffer.concat([encodeU64s(plan.maxLogSizeBytes), encodeU32s(plan.maxLogFiles)]));
  writeUser(out, plan);
  writeIsolation(out, plan);
  if (plan.process !== undefined)
    out.bytes(FIELD.process, Buffer.of(PROCESS_MODES[plan.process.mode], plan.process.stopSignal));
  if (plan.oomScore) out.strings(FIELD.oomScore, `${plan.oomScore}\n`);
  if (plan.privileges !== undefined) out.bytes(FIELD.privileges, encodePrivileges(plan.privileges));
  if (plan.streams !== undefined) writeStreams(out, plan.streams);
  const bytes = out.finish();
  if (bytes.length > MAX_FRAME_BYTES - 16)
    throw new MesoError(
      'LAUNCH_FAILED',
      `the command and environment are too large to execute (${bytes.length} bytes)`,
    );
  return bytes;
}
