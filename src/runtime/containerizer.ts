/**
 * The agent's interface to containers. The agent's core decides; a containerizer executes and reports. Each container
 * type has an implementation, and `composing-containerizer.ts` composes them.
 */

import type { Duplex } from 'node:stream';
import type { Address } from '../net/address.js';
import type { ConfinedTeam } from '../security/rules/team-policy.js';
import type { Tmpfs } from '../wire/container-settings.js';
import type { LabelledCause } from '../wire/failure-cause.js';
import type { FileModes, FileOptions } from '../wire/file-modes.js';
import type { AbandonedWorkDir } from '../wire/gen/mesoctl-link.js';
import type * as mesos from '../wire/gen/mesos.js';
import type { RateLimits } from '../wire/rate-limits.js';
import type { ContainerizerName } from './containerizer-names.js';
import type { ContainerRootfs, DockerProcessSettings, Rlimit, StreamsSpec } from './launcher/launch-plan.js';
import type { ContainerStreams } from './streams/container-streams.js';
import type { UserIds } from './users/users.js';

/** Mount point of the sandbox in a container with its own root file system, as in Mesos. */
export const SANDBOX_PATH_IN_CONTAINER = '/mnt/mesos/sandbox';

/** A host directory that is mounted into a container. */
export interface ContainerVolume {
  readonly source: string;
  /** Subpath of `source` to mount, created if missing. Tasks may control its components. */
  readonly inside?: string | undefined;
  /** Relative to the sandbox, or absolute in the container's own root file system. Has no `.` or `..` components. */
  readonly containerPath: string;
  readonly readOnly: boolean;
  /** Whether `updateVolumes` manages this volume after launch, like the volumes that it attached itself. */
  readonly isDetachable?: boolean | undefined;
  /** Whether an empty persistent volume stays empty, instead of getting the image's files at its mount point. */
  readonly isUnfilled?: boolean | undefined;
}

/** The parent of a nested container. See `ContainerSpec.within`. */
export interface ParentContainer {
  readonly containerId: string;
  readonly size?: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
  /** With `size`: the networks shared by children that name none. Undefined or empty means the host network. */
  readonly networkInfos?: readonly mesos.NetworkInfo[] | undefined;
  /** Volumes in the parent's sandbox, for children that mount a path of it. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
}

/** Settings that a containerizer needs to provide Docker semantics. Docker Engine derives them itself. */
export interface DockerSemanticsSpec {
  readonly addedGroups: readonly string[];
  /** Capabilities to remove from those that the container would otherwise have. */
  readonly droppedCapabilities?: readonly mesos.CapabilityInfo_Capability[] | undefined;
  readonly rlimits: readonly Rlimit[];
  readonly shmSizeBytes: number | undefined;
  /** `USER[:GROUP]` in the image, by name or number. Undefined means root. */
  readonly user: string | undefined;
  readonly process: DockerProcessSettings;
  /** The absolute paths of the image's VOLUME instructions. */
  readonly volumePaths: readonly string[];
  readonly extraHosts?: readonly (readonly [name: string, address: string])[] | undefined;
  /** DNS overrides. Each list that is set replaces the corresponding entries of /etc/resolv.conf. */
  readonly dns?: Partial<Record<'servers' | 'search' | 'options', readonly string[] | undefined>> | undefined;
  readonly sysctls?: Readonly<Record<string, string>> | undefined;
  readonly tmpfs?: readonly (readonly [path: string, tmpfs: Tmpfs])[] | undefined;
  readonly isReadOnly?: boolean | undefined;
}

/** Specification for launching a container. All paths are absolute host paths. */
export interface ContainerSpec {
  /** A UUID. Never contains a dot or a slash. */
  readonly containerId: string;
  /**
   * Id of a running container to join. This container shares its namespaces, working directory and limits, and cannot
   * outlive it. `requests`, `limits` and `volumes` are ignored. A joining container is not recovered after an agent
   * restart.
   */
  readonly joins?: string | undefined;
  /**
   * The parent, whose cgroup contains this container's. Namespaces, sandbox and volumes are separate. Without `size`,
   * the parent is a running container whose limits cover both and which this one cannot outlive. With `size`, it is a
   * task group container without a process: created with its first child, grown for later ones, removed with the last,
   * and shrunk only by `update`.
   */
  readonly within?: ParentContainer | undefined;
  /**
   * The argv for exec (a shell command is already ["sh", "-c", value]). If the containerizer pulls the image itself,
   * only the arguments of `program` or of the image's entry point.
   */
  readonly argv: readonly string[];
  /** Executable to run if it differs from argv[0], as with multi-call binaries. Also looked up in PATH. */
  readonly program?: string | undefined;
  /** The complete environment of the task. */
  readonly environment: Readonly<Record<string, string>>;
  /** Names of the variables in `environment` that `ContainerProcess.description` must not reveal. */
  readonly secretVariables?: readonly string[] | undefined;
  /** Working directory, which holds stdout and stderr. It exists and is owned by `user` when `launch` returns. */
  readonly sandboxDir: string;
  /** Volumes in addition to those of `containerInfo`. None is nested in another. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
  /** Root file systems of the image volumes in `containerInfo`, in the same order. */
  readonly imageVolumes?: readonly ContainerRootfs[] | undefined;
  /** The root file system. Undefined means the host's. */
  readonly root?: ContainerRootfs | undefined;
  /** Working directory within `root`. Defaults to the sandbox. */
  readonly workingDir?: string | undefined;
  /** User name or uid. Defaults to the agent's user. */
  readonly user?: string | undefined;
  /**
   * The user that the client requested instead of `user`. Only applies with `joins`. With Docker semantics it is
   * resolved in the container.
   */
  readonly execUser?: string | undefined;
  /** Settings for Docker semantics. If set, `user` is the host user, whose privileges the container cannot exceed. */
  readonly docker?: DockerSemanticsSpec | undefined;
  /** Resource requests: CPU in cores, memory and sandbox disk in MB. */
  readonly requests: {
    readonly cpus: number;
    readonly memMb: number;
    readonly diskMb: number;
    /** Allocated host TCP ports, if any, as pairs of inclusive range bounds. */
    readonly ports?: readonly number[] | undefined;
    /** The resources that are revocable, if any. */
    readonly revocable?: readonly ('cpus' | 'mem')[] | undefined;
    /** Number of whole GPUs, if any. */
    readonly gpus?: number | undefined;
  };
  /** Limits from TaskInfo.limits. Infinity means unlimited, and undefined means unset. */
  readonly limits: { readonly cpus?: number | undefined; readonly memMb?: number | undefined };
  /** Network and disk limits. In a task group they apply to the whole group. The launch fails unless they are enforced. */
  readonly rateLimits?: RateLimits | undefined;
  readonly hostname?: string | undefined;
  /** The role of the task. It defaults to the parent container's, or else to `*`. */
  readonly role?: string | undefined;
  /** The team whose policy confines the container. */
  readonly team?: ConfinedTeam | undefined;
  /** Network aliases in addition to the hostname. Invalid hostnames are ignored. */
  readonly names?: readonly string[] | undefined;
  /** The scopes that a container on the bridge joins. */
  readonly scopes?: ContainerScopes | undefined;
  readonly containerInfo?: mesos.ContainerInfo | undefined;
  /** Permissions of the secret volumes in `containerInfo`. */
  readonly fileModes?: FileModes | undefined;
  /** The owners and storage of secret volumes, by `container_path`. */
  readonly fileOptions?: ReadonlyMap<string, FileOptions> | undefined;
  /**
   * If true, the launch fails unless the program's start is confirmed. Otherwise the termination reports whether it
   * started, and the launch may be retried.
   */
  readonly requiresConfirmedStart?: boolean | undefined;
  /** If undefined, stdin is empty and output goes to the sandbox files stdout and stderr. */
  readonly streams?: StreamsSpec | undefined;
}

export interface ContainerProcess {
  readonly containerId: string;
  /** Pid of the container's init in the agent's pid namespace (what ContainerStatus.executor_pid shows). */
  readonly pid: number;
  /** Absolute path of its cgroup, if it has one. */
  readonly cgroup?: string | undefined;
  /** State that the agent must checkpoint and later pass to `recover`. */
  readonly checkpoint: ContainerCheckpoint;
  /** The container's own networks, with the addresses assigned at launch. */
  readonly networks?: readonly mesos.NetworkInfo[] | undefined;
  /** Sent to the scheduler once, as TaskStatus.data. */
  readonly description?: Uint8Array | undefined;
}

/** Persisted state for recovering a container. Matches `Container` in checkpoint.proto. */
export interface ContainerCheckpoint {
  readonly containerId: string;
  readonly supervisorPid: number;
  readonly supervisorStartTicks: number;
  readonly bootId: string;
  readonly initPid?: number | undefined;
  readonly cgroup?: string | undefined;
  readonly runtimeDir: string;
  readonly sandboxDir: string;
  /** The owning containerizer; defaults to `mesos`. Without a supervisor, the supervisor fields are 0. */
  readonly containerizer?: ContainerizerName | undefined;
}

/** A container launched by a previous agent process, with its task's requested settings. */
export interface ContainerToRecover extends ContainerCheckpoint {
  /** The parent given at launch, with its current size. */
  readonly within?: ContainerSpec['within'];
  readonly secretVariables?: ContainerSpec['secretVariables'];
  readonly containerInfo?: mesos.ContainerInfo | undefined;
  readonly resources?: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
}

/** Describes how a container terminated. */
export interface ContainerTermination {
  readonly containerId: string;
  /** Raw wait(2) status of the task's process; undefined when it can no longer be known. */
  readonly waitStatus?: number | undefined;
  /** The number of processes that an exec process left running, which were killed. Undefined if there were none. */
  readonly killedDescendants?: number | undefined;
  /** Set if an isolator killed the container. */
  readonly limitation?:
    | {
        readonly reason:
          | 'REASON_CONTAINER_LIMITATION_MEMORY'
          | 'REASON_CONTAINER_LIMITATION_DISK'
          | 'REASON_CONTAINER_LIMITATION'
          /** The agent no longer has a device of the container, which is not the task's fault. */
          | 'REASON_RESOURCES_UNKNOWN';
        /** Human-readable explanation with the figures. */
        readonly message: string;
        readonly resources: readonly mesos.Resource[];
      }
    | undefined;
  /** Human-readable reason for a kill that was not caused by the container's own limits. */
  readonly cause?: string | undefined;
  /** Machine-readable form of `cause`, if it has a code. */
  readonly failureCause?: LabelledCause | undefined;
  /** Start time of the task. If undefined while `finishedAtMs` is set, the task never started executing. */
  readonly startedAtMs?: number | undefined;
  readonly finishedAtMs?: number | undefined;
  readonly maxRssKb?: number | undefined;
  readonly peakWorkingSetMb?: number | undefined;
  readonly cpuTimeMs?: number | undefined;
  /** The cores in use just before a kill began. The agent adds this from its samples. */
  readonly cpusBeforeKill?: number | undefined;
  /** The GPUs that the container had. Undefined if it had none, or ended while the agent was down. */
  readonly gpuIndexes?: readonly number[] | undefined;
}

export type RecoveredContainer =
  | { readonly state: 'running'; readonly process: ContainerProcess }
  | { readonly state: 'ended'; readonly termination: ContainerTermination };

/** The limited cgroup of a process that works for a task outside its container. */
export interface HelperProcessCgroup {
  /**
   * Kills the process and its descendants and waits for them. Resolves with a message if it exceeded its memory limit.
   */
  end(): Promise<string | undefined>;
}

export interface ContainerizerEvents {
  /**
   * Called exactly once for each launched or recovered running container, after its cgroup is emptied and removed. The
   * exit status stays on disk until a few seconds after the returned promise settles. Settle it only once the
   * termination is persisted, so that a crash loses nothing.
   */
  onTerminated(termination: ContainerTermination): void | Promise<void>;
}

/** The container features available on this agent. */
export interface ContainerFeatures {
  /** Names of the enabled isolators, as in --isolation. */
  readonly isolation: readonly string[];
  /** Whether `ContainerSpec.team` can be enforced. */
  readonly supportsTeams?: boolean | undefined;
  /**
   * Maps a container user to the owner of its files on the host; undefined stands for the agent's user. Absent if ids
   * are not remapped.
   */
  readonly toHostUser?: ((user: UserIds | undefined) => UserIds | undefined) | undefined;
}

/** Parameters of `Containerizer.resize`. */
export interface ContainerResize {
  readonly size: Pick<ContainerSpec, 'requests' | 'limits'>;
  /** New total size of the enclosing task group. */
  readonly outerSize?: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
  /** Dry run: only checks that the resize is possible. */
  readonly isDryRun?: boolean | undefined;
}

/** Parameters of `Containerizer.updateVolumes`. */
export interface VolumeUpdate {
  /** The desired volumes. Their paths are relative to the sandbox and do not overlap any non-detachable volume. */
  readonly volumes: readonly ContainerVolume[];
  readonly hasImage: boolean;
}

/** The volumes that could not be attached, each with the cause. */
export type VolumeFailures = ReadonlyMap<ContainerVolume, string>;

/**
 * Where `ContainerSpec.execUser` is resolved:
 * - `host`: on the host.
 * - `image`: in the image. The user has no more privileges on the host than the task's host user.
 * - `docker`: in a Docker container, where any name may map to uid 0 on the host.
 */
export type ExecUserScope = 'host' | 'image' | 'docker';

/** Number of project ids in --xfs-project-range. */
export interface XfsProjectIdCounts {
  readonly total: number;
  readonly free: number;
}

/** The GPUs of each container that has any, by container id. */
export type GpuAllocations = ReadonlyMap<string, readonly { readonly index: number; readonly uuid: string }[]>;

export interface Containerizer {
  /** Undefined if the agent allocates no GPUs. */
  readonly gpus?: GpuAllocations | undefined;
  /** Counts of quota project ids, one per container. Undefined without project quotas. */
  readonly projects?: XfsProjectIdCounts | undefined;
  /** Returns the features that a container with `containerInfo` would get. */
  featuresFor(containerInfo: mesos.ContainerInfo | undefined): ContainerFeatures;
  /**
   * Starts a container. Awaits `starting` with the checkpoint before the task executes, so that an agent crash in
   * between loses nothing. On failure, cleans up and throws MesoError LAUNCH_FAILED naming the attempted operation.
   */
  launch(spec: ContainerSpec, starting: (checkpoint: ContainerCheckpoint) => Promise<void>): Promise<ContainerProcess>;
  /** Recovers the containers of a previous agent process. Destroys containers on the host that are not listed. */
  recover(
    checkpoints: readonly ContainerToRecover[],
  ): Promise<readonly (RecoveredContainer & { readonly containerId: string })[]>;
  /**
   * Signals every process of the task. A container normally terminates with its first process. After SIGTERM it lasts
   * until all processes exit, so the caller must `destroy` it after the grace period. Unknown containers are ignored. A
   * task group container (`ContainerSpec.within`) stands for all its children. With Docker semantics, the stop signal
   * replaces SIGTERM, and only a shell command's signals go to every process.
   */
  signal(containerId: string, signalNumber: number): Promise<void>;
  /**
   * Kills the container and cleans up. `onTerminated` follows, for a task group once per child. Unknown containers are
   * ignored.
   */
  destroy(containerId: string): Promise<void>;
  /**
   * Applies container limits to an agent subprocess that has not forked yet. Returns undefined if cgroups are
   * unavailable.
   */
  confine(pid: number, resources: Pick<ContainerSpec, 'requests' | 'limits'>): Promise<HelperProcessCgroup | undefined>;
  /**
   * Updates the requests and limits of a top-level or task group container. Nested and unknown containers are ignored.
   */
  update(containerId: string, resources: Pick<ContainerSpec, 'requests' | 'limits'>): Promise<void>;
  /**
   * Attaches the listed persistent volumes to a running top-level container. Detaches previously attached volumes that
   * are no longer listed, even across agent restarts. Throws if a volume cannot be detached.
   */
  updateVolumes(containerId: string, update: VolumeUpdate): Promise<VolumeFailures>;
  /**
   * Resizes a container on explicit request. Unlike `update`, it also lowers memory and applies to nested containers.
   * Throws REFUSED if usage exceeds the new memory limit, or NOT_FOUND, and then changes nothing.
   */
  resize(containerId: string, change: ContainerResize): Promise<void>;
  /**
   * Attaches to a container launched with `streams`, replacing any previous client. Available from `starting` on.
   * Throws NOT_FOUND.
   */
  attach(containerId: string): Promise<ContainerStreams>;
  /**
   * Connects to a loopback port in the container's network namespace. The stream fails if nothing listens or the
   * container is unknown. The caller must set a deadline.
   */
  dial(containerId: string, address: PortTarget): Duplex;
  /** Returns where user names are resolved for processes that join this container. */
  userScopeOf(containerId: string): ExecUserScope;
  /** Returns the cgroup of a running container, if the agent may freeze it. */
  cgroupOf?(containerId: string): string | undefined;
  /** Returns resource statistics, or undefined if the container is not running. */
  usage(containerId: string): Promise<mesos.ResourceStatistics | undefined>;
  /** Returns the container's status, which is available from the `starting` callback on. */
  status(containerId: string): Promise<mesos.ContainerStatus | undefined>;
  /** Returns a known problem that affects a live container, if any. */
  diagnose?(containerId: string): Promise<LabelledCause | undefined>;
  /** Lists the other work directories whose containers `recover` has left running, and that have no running agent. */
  listAbandonedWorkDirs?(): Promise<readonly AbandonedWorkDir[]>;
  /** Stops monitoring the containers, which keep running. */
  close(): Promise<void>;
}

export interface ContainerScopes {
  /** Keys in the agent's `ScopeStore`. */
  readonly keys: readonly string[];
  /** The names of the further scopes that the task reaches. Their keys follow the first key, in this order. */
  readonly reached?: readonly string[] | undefined;
  /** True if the task names a scope. It then does not resolve the names of other tasks on its agent. */
  readonly hasNamedScope: boolean;
  readonly privatePorts?: { readonly taskId: string; readonly hostPorts: readonly number[] } | undefined;
  /**
   * The name of the service that the task belongs to. Inside the container, all names of that service resolve to the
   * container's own address.
   */
  readonly serviceName?: string | undefined;
}

/** A loopback address in a container's network. */
export interface PortTarget extends Address {
  /** True for a user's port forwarding, which has its own connection limit so that it cannot block health checks. */
  readonly isForwarded?: boolean;
}
