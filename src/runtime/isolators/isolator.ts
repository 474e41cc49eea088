/**
 * The isolator interface. Hooks are called in declaration order. `cleanup` runs in reverse isolator order and must
 * tolerate unknown containers. Isolators are independent. Each must persist external resources before acquiring them
 * (`state/container-state-store.ts`), because `cleanup` may run after a restart. See docs/reference/protocol.md#isolators.
 */

import { MesoError } from '../../base/error.js';
import type { FileOptions } from '../../wire/file-modes.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { Cgroup, CgroupWrite } from '../cgroups/cgroup.js';
import type { Containerizer, ContainerSpec, ContainerTermination } from '../containerizer.js';
import type { DeviceRule } from '../devices/device-rules.js';
import type { MountStep, Privileges, Rlimit, RootfsPlan } from '../launcher/launch-plan.js';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import type { FinalMemoryCounters } from '../state/records.js';
import type { BuiltInIsolator, IsolatorName } from './names.js';

/** Settings that an isolator adds to a launch, for the supervisor to apply. */
export interface LaunchContribution {
  /** CLONE_NEW* bits. */
  readonly cloneFlags?: number | undefined;
  /** Host mounts to drop from the new mount namespace, which would otherwise keep them busy. */
  readonly unmounts?: readonly string[] | undefined;
  /** Mounts whose targets are paths inside the container. */
  readonly mounts?: readonly MountStep[] | undefined;
  /** Mounts at the sandbox's host path, made before all others. */
  readonly sandboxMounts?: readonly MountStep[] | undefined;
  /**
   * Mounts that mask host files, so that host volumes of a container with an image cannot expose them. Other containers
   * use `mounts`.
   */
  readonly hostMasks?: readonly MountStep[] | undefined;
  /** Host directories that `mounts` binds at the same path in an image. The masks below them are repeated there. */
  readonly sharedHostDirs?: readonly string[] | undefined;
  /**
   * Resolved host paths, keyed by the volume objects of `ContainerSpec.containerInfo`. Treated as if the task had named
   * them.
   */
  readonly volumeSources?: ReadonlyMap<mesos.Volume, string> | undefined;
  /** Like `volumeSources`, for real paths of directories that the agent must not access, because they could hang. */
  readonly checkedDirectories?: ReadonlyMap<mesos.Volume, string> | undefined;
  /** Like `volumeSources`, for secret files that only the agent can access. */
  readonly secretFiles?: ReadonlyMap<mesos.Volume, string> | undefined;
  readonly cgroupWrites?: readonly CgroupWrite[] | undefined;
  /** Writes to the enclosing task group's cgroup (`ContainerSpec.within`). */
  readonly outerCgroupWrites?: readonly CgroupWrite[] | undefined;
  /** Allowed devices, merged across isolators. Without any rules, all devices are allowed. */
  readonly deviceRules?: readonly DeviceRule[] | undefined;
  readonly rlimits?: readonly Rlimit[] | undefined;
  readonly privileges?: PrivilegeContribution | undefined;
  /** Hostname in the container's UTS namespace. */
  readonly hostname?: string | undefined;
  /** Path of the container's network namespace file (network/namespaces.ts). Defaults to the agent's namespace. */
  readonly network?: string | undefined;
  /** Environment variables for all processes. They override the task's. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** Text files to create in the container's root file system. The last entry for a path wins. */
  readonly files?: RootfsPlan['files'] | undefined;
  /** Host device nodes to copy to the same paths in the container's root file system. */
  readonly devices?: readonly string[] | undefined;
  /** Settings that apply only to a container with its own root file system. */
  readonly root?: RootfsContribution | undefined;
}

export interface PrivilegeContribution extends Pick<Privileges, 'capabilities' | 'noNewPrivileges'> {
  /** Returns the seccomp filter for a capability bounding set. Throws LAUNCH_FAILED. */
  readonly filterFor?: ((bounding: bigint) => Buffer) | undefined;
}

export interface RootfsContribution {
  readonly links: RootfsPlan['links'];
  /** Masking and read-only mounts, made after all others. */
  readonly protections: readonly MountStep[];
}

/** Information available after a container has terminated. */
export interface ContainerExitInfo {
  readonly memory?: FinalMemoryCounters | undefined;
}

/** Absolute paths of a container's cgroups. */
export interface CgroupPaths {
  readonly own: string;
  /** The parent container's cgroup. */
  readonly outer?: string | undefined;
}

/** Context of a launch in preparation. */
export interface IsolatorLaunchContext {
  /** The task's user. */
  readonly owner: Owner;
  /** Returns the host ids of a secret volume's file, or undefined for the agent's own. Throws LAUNCH_FAILED. */
  ownerOfFile(given: FileOptions, target: string): Owner | undefined;
  /** The host uid and gid of the container's root user. Defaults to the host's root user. */
  readonly containerRoot?: Owner | undefined;
  /** Aborted if the container is destroyed, to cancel waits for external programs. */
  readonly signal: AbortSignal;
}

export interface IsolatedContainer {
  readonly containerId: string;
  /** Pid of the container's init, or the init pids of its nested containers. */
  readonly initPids: readonly number[];
  /** The container's cgroup. Undefined if it is tracked only by its pid namespace. */
  readonly cgroup?: Cgroup | undefined;
  /** The parent container, if any. */
  readonly within?: ContainerSpec['within'];
  /** Whether only the parent's limits apply. */
  readonly sharesLimits?: boolean | undefined;
  readonly sandboxDir?: string | undefined;
  /** Requests and limits, if known. */
  readonly resources?: ContainerResources | undefined;
}

export interface RunningContainer extends IsolatedContainer {
  /** Resolves when all processes of the container have exited. */
  readonly ended: Promise<ContainerExitInfo>;
}

export type ContainerLimitation = NonNullable<ContainerTermination['limitation']>;
export type ContainerResources = Pick<ContainerSpec, 'requests' | 'limits'>;

export interface Isolator {
  readonly name: IsolatorName | BuiltInIsolator;
  /** Called for each running container after an agent restart. For a task group, called only for the parent. */
  recover(container: IsolatedContainer): Promise<void>;
  /**
   * Called before the container is created. Throws LAUNCH_FAILED to reject it. `cgroups` is undefined without cgroups.
   * `context` is undefined if only the limits are needed, without a launch.
   */
  prepare(spec: ContainerSpec, cgroups?: CgroupPaths, context?: IsolatorLaunchContext): Promise<LaunchContribution>;
  /** Called when the first process exists and is waiting to exec. */
  isolate(container: IsolatedContainer): Promise<void>;
  /**
   * Resolves with a limitation if the container hits one, or with undefined if it terminates without one. Never
   * rejects.
   */
  watch(container: RunningContainer): Promise<ContainerLimitation | undefined>;
  /** Applies new resources, but never lowers the memory limit. */
  update(container: IsolatedContainer, resources: ContainerResources): Promise<void>;
  /**
   * Lowers the limits that `update` does not, before the `update` of an explicit resize. Throws REFUSED if usage is too
   * high. `isDryRun` requests a dry run.
   */
  shrink(container: IsolatedContainer, resources: ContainerResources, isDryRun?: boolean): Promise<void>;
  usage(container: IsolatedContainer): Promise<Partial<mesos.ResourceStatistics>>;
  status(container: IsolatedContainer): Promise<Partial<mesos.ContainerStatus>>;
  /** May wait for the container's peers, but only briefly if `urgent` is aborted or undefined. */
  cleanup(containerId: string, urgent?: AbortSignal): Promise<void>;
  /** Stops timers and helper processes when the agent shuts down. Containers keep running. */
  close(): Promise<void>;
  /** Returns the counts of quota project ids, if this isolator allocates them. */
  projectCounts?(): Containerizer['projects'];
  /** Returns the containers' GPUs, if this isolator allocates them. */
  listGpus?(): Containerizer['gpus'];
}

/** Creates an isolator whose omitted hooks do nothing. */
export function createIsolator(name: Isolator['name'], hooks: Partial<Omit<Isolator, 'name'>>): Isolator {
  return {
    name,
    recover: () => Promise.resolve(),
    prepare: () => Promise.resolve({}),
    isolate: () => Promise.resolve(),
    watch: () => Promise.resolve(undefined),
    update: () => Promise.resolve(),
    shrink: () => Promise.resolve(),
    usage: () => Promise.resolve({}),
    status: () => Promise.resolve({}),
    cleanup: () => Promise.resolve(),
    close: () => Promise.resolve(),
    ...hooks,
  };
}

/** Creates the LAUNCH_FAILED error with which an isolator rejects a container. */
export function launchFailedError(why: string): MesoError {
  return new MesoError('LAUNCH_FAILED', why);
}

/** Applies the writes to the task group's cgroup if there is one, otherwise to the container's. */
export function taskGroupCgroupContribution(
  { within }: ContainerSpec,
  writes: readonly CgroupWrite[],
): LaunchContribution {
  return within?.size === undefined ? { cgroupWrites: writes } : { outerCgroupWrites: writes };
}
