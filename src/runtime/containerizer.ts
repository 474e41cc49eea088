/**
 * What the agent asks of the machine. The agent's core decides when; a containerizer does it and reports. There is one for each kind of
 * container, and one that is all of them (containerizers.ts); fakes in tests.
 */
import type { Duplex } from 'node:stream';
import type { Address } from '../net/address.js';
import type { LabelledCause } from '../wire/failure-cause.js';
import type * as mesos from '../wire/gen/mesos.js';
import type { ContainerizerName } from './containerizer-names.js';
import type { ProjectCounts } from './disk/projects.js';
import type { DockerSpec } from './docker-semantics/run-options.js';
import type { ContainerStreams } from './streams/container-streams.js';
import type { WindowSize } from './streams/frames.js';
import type { UserIds } from './users.js';

/** Where a container with a root file system of its own sees its sandbox; as in Mesos. */
export const SANDBOX_IN_ROOT = '/mnt/mesos/sandbox';

/** A directory of the host that a container sees. */
export interface ContainerVolume {
  readonly source: string;
  /** Of `source` only what lies at this path in it, whose parts may belong to tasks; made if missing. */
  readonly inside?: string | undefined;
  /** In the sandbox, or with a slash in front in a root file system of the container's own; components without `.` and `..`. */
  readonly containerPath: string;
  readonly readOnly: boolean;
  /** Whether `updateVolumes` manages it after the launch, as if it had attached it. */
  readonly isDetachable?: boolean | undefined;
}

/** The file system that a container sees in place of the machine's. */
export interface ContainerRoot {
  /** Directories of finished overlay layers, the base first, which others use as well; or one directory that is its own. */
  readonly layers: readonly string[];
  /** Where what the container changes goes, on the same machine for as long as it lives; undefined: into the one directory. */
  readonly changesDir?: string | undefined;
}

/** Who has the standard streams of a program, and what they are. */
export interface StreamsSpec {
  /** One terminal of that size in place of three pipes; 0 rows and columns: the size is not known. */
  readonly terminal?: WindowSize | undefined;
  /**
   * True: it runs whether somebody is attached or not, and the files of the sandbox have all that it wrote. False: it runs for who is
   * attached, is killed when that connection ends, and its output is kept nowhere; `attach` is to be called from `starting`.
   */
  readonly lasting: boolean;
}

/** See `ContainerSpec.within`. */
export interface ContainerAround {
  readonly containerId: string;
  readonly size?: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
  /** With `size`: those that all in it share but who names networks of its own. undefined or empty: the machine's. */
  readonly networkInfos?: readonly mesos.NetworkInfo[] | undefined;
  /** In its sandbox, for those in it that ask for a directory there. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
}

/** Everything needed to start one container. All paths absolute, on the host. */
export interface ContainerSpec {
  /** A UUID; no dot, no slash. */
  readonly containerId: string;
  /**
   * A running container that this one joins: it has that one's namespaces and working directory, lives within its limits, and
   * ends with it at the latest. `requests`, `limits` and `volumes` count for nothing then. Such a container is not recovered: it
   * ends with the agent that knows it. undefined: it stands by itself.
   */
  readonly joins?: string | undefined;
  /**
   * The container whose cgroup this one lives in, with namespaces, sandbox and volumes of its own. Without `size` that one runs, its limits
   * hold for both, and this one ends with it at the latest. With `size` it has no process: it is made for the first container in it, grown
   * for further ones, and goes with the last; only `update` makes it smaller. undefined: it stands by itself.
   */
  readonly within?: ContainerAround | undefined;
  /**
   * Program and arguments of the task as the kernel gets them (a shell command is already ["sh", "-c", value]). Where the containerizer brings the
   * image: arguments alone, of `program` or else of what the image runs.
   */
  readonly argv: readonly string[];
  /** The file to run where it is not argv[0] (multi-call programs); looked up in PATH alike. */
  readonly program?: string | undefined;
  /** The complete environment of the task. */
  readonly environment: Readonly<Record<string, string>>;
  /** Working directory and home of stdout and stderr; exists and belongs to `user` when launch returns. */
  readonly sandboxDir: string;
  /** None lies in another. Those that `containerInfo` names are not here. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
  /** What those of the volumes in `containerInfo` show that are images, in their order. */
  readonly imageVolumes?: readonly ContainerRoot[] | undefined;
  /** undefined: it sees the file system of the machine. */
  readonly root?: ContainerRoot | undefined;
  /** In its root, where it has one; undefined: its sandbox. */
  readonly workingDir?: string | undefined;
  /** User name or number; undefined: as the agent. */
  readonly user?: string | undefined;
  /** With `joins`: the user that the client named in place of `user`. With Docker semantics it is looked up in the container. */
  readonly execUser?: string | undefined;
  /** Set for Docker semantics. `user` is then the host user, whose rights the container does not exceed. */
  readonly docker?: DockerSpec | undefined;
  /** Requests: cores, MB, MB of the disk for its sandbox. */
  readonly requests: {
    readonly cpus: number;
    readonly memMb: number;
    readonly diskMb: number;
    /** TCP ports of the machine, ranges as inclusive pairs; undefined: none. */
    readonly ports?: readonly number[] | undefined;
    /** Of these, what it has only as long as nobody else needs it (revocable resources); undefined: nothing. */
    readonly lent?: readonly ('cpus' | 'mem')[] | undefined;
    /** Whole ones; undefined: none. */
    readonly gpus?: number | undefined;
  };
  /** TaskInfo.limits: Infinity is no limit; undefined is not given. */
  readonly limits: { readonly cpus?: number | undefined; readonly memMb?: number | undefined };
  readonly hostname?: string | undefined;
  /** What others in its networks may call it, beside its host name; those that are no host names count for nothing. */
  readonly names?: readonly string[] | undefined;
  readonly containerInfo?: mesos.ContainerInfo | undefined;
  /** Its launch fails where nobody saw its program begin. Else its end says whether it did, and it may be launched again. */
  readonly mustBegin?: boolean | undefined;
  /** undefined: input from nowhere, output into the files stdout and stderr of the sandbox. */
  readonly streams?: StreamsSpec | undefined;
}

export interface ContainerProcess {
  readonly containerId: string;
  /** Pid of the container's init in the agent's pid namespace (what ContainerStatus.executor_pid shows). */
  readonly pid: number;
  /** Absolute path of its cgroup, if it has one. */
  readonly cgroup?: string | undefined;
  /** To be checkpointed by the agent: what `recover` needs. */
  readonly checkpoint: ContainerCheckpoint;
  /** Of its own, with addresses that it has only now. */
  readonly networks?: readonly mesos.NetworkInfo[] | undefined;
  /** What schedulers are told of it once, as TaskStatus.data. */
  readonly description?: Uint8Array | undefined;
}

/** Matches checkpoint.proto `Container`. */
export interface ContainerCheckpoint {
  readonly containerId: string;
  readonly supervisorPid: number;
  readonly supervisorStartTicks: number;
  readonly bootId: string;
  readonly initPid?: number | undefined;
  readonly cgroup?: string | undefined;
  readonly runtimeDir: string;
  readonly sandboxDir: string;
  /** Who has it; undefined: `mesos`. One without a supervisor has 0 for what is told of that. */
  readonly containerizer?: ContainerizerName | undefined;
}

/** A container of an earlier agent process, with what its task asked for. */
export interface KnownContainer extends ContainerCheckpoint {
  /** As it was launched, with the size of today. */
  readonly within?: ContainerSpec['within'];
  readonly containerInfo?: mesos.ContainerInfo | undefined;
  readonly resources?: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
}

/** How a container ended. */
export interface ContainerTermination {
  readonly containerId: string;
  /** Raw wait(2) status of the task's process; undefined when it can no longer be known. */
  readonly waitStatus?: number | undefined;
  /** Set when an isolator ended it. */
  readonly limitation?:
    | {
        readonly reason:
          | 'REASON_CONTAINER_LIMITATION_MEMORY'
          | 'REASON_CONTAINER_LIMITATION_DISK'
          | 'REASON_CONTAINER_LIMITATION';
        /** With the numbers, for people. */
        readonly message: string;
        readonly resources: readonly mesos.Resource[];
      }
    | undefined;
  /** Why it was killed although it kept to its limits, for people. */
  readonly cause?: string | undefined;
  /** The same cause for programs, if it has a code. */
  readonly failureCause?: LabelledCause | undefined;
  /** undefined although `finishedAtMs` is set: the task's first instruction never ran. */
  readonly startedAtMs?: number | undefined;
  readonly finishedAtMs?: number | undefined;
  readonly maxRssKb?: number | undefined;
  readonly cpuTimeMs?: number | undefined;
}

export type RecoveredContainer =
  | { readonly state: 'running'; readonly process: ContainerProcess }
  | { readonly state: 'ended'; readonly termination: ContainerTermination };

/** Of a process that works for a task outside of its container. */
export interface Confinement {
  /**
   * Kills it with all that it started. Resolves when nothing of it is left: with why the kernel had ended it, if it wanted more
   * memory than it may have.
   */
  end(): Promise<string | undefined>;
}

export interface ContainerizerEvents {
  /**
   * Exactly once for every container that launched or was recovered as running. Its cgroup is empty and gone.
   * The exit status stays on disk until the returned promise settles, and some seconds longer: return one that settles
   * once the end of the container is durable, so that a crash in between loses nothing.
   */
  onTerminated(termination: ContainerTermination): void | Promise<void>;
}

/** What a container can have here. */
export interface ContainerAbilities {
  /** Names of the isolators in force, as in --isolation. */
  readonly isolation: readonly string[];
  /** Whose files are that it shares with the machine, if it runs as `user`; undefined as there: the agent. Without it: the user's. */
  readonly userOutside?: ((user: UserIds | undefined) => UserIds | undefined) | undefined;
}

/** See `Containerizer.resize`. */
export interface ContainerResize {
  readonly size: Pick<ContainerSpec, 'requests' | 'limits'>;
  /** Of the one without a process around it, with that. */
  readonly outerSize?: Pick<ContainerSpec, 'requests' | 'limits'> | undefined;
  /** Only whether it could be: nothing changes. */
  readonly isTrial?: boolean | undefined;
}

/** See `Containerizer.updateVolumes`. */
export interface VolumeUpdate {
  /** Their paths are relative to the sandbox, and overlap no volume that stays for the life of the container. */
  readonly volumes: readonly ContainerVolume[];
  readonly hasImage: boolean;
}

/** The volumes that could not be attached, each with the cause. */
export type VolumeFailures = ReadonlyMap<ContainerVolume, string>;

/**
 * What `ContainerSpec.execUser` names. `host`: a user of the host. `image`: a user of the image, with no more rights on the host than the task's host
 * user. `docker`: a user of a Docker container, where any name may have uid 0 on the host.
 */
export type UserScope = 'host' | 'image' | 'docker';

export interface Containerizer {
  /** Each container with a quota of the kernel takes one; undefined: none has any. */
  readonly projects?: ProjectCounts | undefined;
  /** Of one that asks for `containerInfo`, before it is launched. */
  abilitiesFor(containerInfo: mesos.ContainerInfo | undefined): ContainerAbilities;
  /**
   * Starts a container. `starting` is called with the checkpoint before the task's first instruction and awaited, so
   * that a crash of the agent between the two loses nothing. Throws MesoError LAUNCH_FAILED with what was tried;
   * nothing is left behind then.
   */
  launch(spec: ContainerSpec, starting: (checkpoint: ContainerCheckpoint) => Promise<void>): Promise<ContainerProcess>;
  /** Finds containers of an earlier agent process. Containers on the machine that are not in the list are destroyed. */
  recover(
    checkpoints: readonly KnownContainer[],
  ): Promise<readonly (RecoveredContainer & { readonly containerId: string })[]>;
  /**
   * Sends a signal to every process of the task. SIGTERM asks the container to end: from then on it lasts as long as any
   * of its processes, and `destroy` is to follow when that takes too long. Otherwise the end of its first process ends
   * it at once. Unknown containers are ignored. One without a process (`ContainerSpec.within`) stands for all that are in it.
   * With Docker semantics, the stop signal replaces SIGTERM, and only a shell command's signals go to every process.
   */
  signal(containerId: string, signalNumber: number): Promise<void>;
  /**
   * Kills everything in the container and cleans up; `onTerminated` follows, for one without a process once for each that is in it. Unknown
   * containers are ignored.
   */
  destroy(containerId: string): Promise<void>;
  /**
   * Lets a process of the agent's, which has started nothing yet, use what a container of that size may, and no more. undefined: there
   * are no cgroups here, so containers have no limits either.
   */
  confine(pid: number, resources: Pick<ContainerSpec, 'requests' | 'limits'>): Promise<Confinement | undefined>;
  /**
   * Changes requests and limits of a running container, or of one without a process. One within another keeps what it was launched with.
   * Unknown containers are ignored.
   */
  update(containerId: string, resources: Pick<ContainerSpec, 'requests' | 'limits'>): Promise<void>;
  /**
   * Attaches the listed persistent volumes to a running top-level container, and detaches those of earlier calls that are no longer listed, also
   * after a restart of the agent. Throws if one cannot be detached.
   */
  updateVolumes(containerId: string, update: VolumeUpdate): Promise<VolumeFailures>;
  /**
   * As `update`, of a program's container and by somebody's wish: memory is taken away as well, and one within another changes, too. Throws REFUSED,
   * with the numbers, where more memory is in use than it would have, and NOT_FOUND; nothing has changed then.
   */
  resize(containerId: string, change: ContainerResize): Promise<void>;
  /**
   * The streams of a container that was launched with `streams`, from its `starting` on. Whoever attaches later takes the place of who
   * was there. Throws NOT_FOUND.
   */
  attach(containerId: string): Promise<ContainerStreams>;
  /**
   * A connection on its way to a port of the container's own 127.0.0.1 or ::1, which is the agent's unless it has a network of its own. It ends with an
   * error where nobody listens, or there is no such container; its caller sets a deadline.
   */
  dial(containerId: string, address: Address): Duplex;
  /** Returns the scope of the users of programs that join this container. */
  userScopeOf(containerId: string): UserScope;
  /** undefined: not running. */
  usage(containerId: string): Promise<mesos.ResourceStatistics | undefined>;
  /** From `starting` on. */
  status(containerId: string): Promise<mesos.ContainerStatus | undefined>;
  /** Returns what impairs a container that has not terminated, if anything is known to. */
  diagnose?(containerId: string): Promise<LabelledCause | undefined>;
  /** Stops watching; containers keep running. */
  close(): Promise<void>;
}
