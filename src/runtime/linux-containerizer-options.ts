/**
 * What the Linux containerizer is told at agent start. Data only; `createLinuxContainerizer` (linux-containerizer.ts)
 * takes it.
 */
import type { Clock } from '../base/clock.js';
import type { Logger } from '../base/system/logger.js';
import type * as mesos from '../wire/gen/mesos.js';
import type { CapabilityName } from './capability-sets.js';
import type { ContainerizerEvents } from './containerizer.js';
import type { FixedLimitSettings } from './isolators/fixed-limits.js';
import type { IpcSettings } from './isolators/namespaces-ipc.js';
import type { PidSettings } from './isolators/namespaces-pid.js';
import type { Networks } from './network/network.js';
import type { SeccompSettings } from './seccomp/profiles.js';
import type { UserIds } from './users.js';
import type { WatchSettings } from './watches.js';

export interface LinuxContainerizerOptions
  extends SeccompSettings,
    IpcSettings,
    PidSettings,
    FixedLimitSettings,
    WatchSettings {
  /**
   * Directory of container records and exit statuses, absolute, local file system, mode 0700; made if missing.
   * Each agent needs its own; it must survive the agent, it need not survive a reboot.
   */
  readonly runtimeDir: string;
  /**
   * Where to write down what is prepared for containers and has to be given back, also after a reboot; made if missing. undefined: in
   * `runtimeDir`.
   */
  readonly memoryDir?: string | undefined;
  /** Names as in --isolation; undefined: the default, which is an error where the machine cannot enforce it. */
  readonly isolation?: readonly string[] | undefined;
  /** Directory of this agent's cgroups, below the cgroup v2 mount ("mesos"); each agent needs its own. */
  readonly cgroupsRoot: string;
  /** Where cgroup v2 is mounted; undefined: found in /proc/self/mountinfo; null: do as if there were none. */
  readonly cgroupMount?: string | null | undefined;
  /** --cgroups-enable-cfs: the cpu request is a hard limit when no limit is given. */
  readonly enableCfs: boolean;
  /** --revocable-cpu-low-priority: cores that are only lent give way to others; undefined: they do. */
  readonly revocableCpuLowPriority?: boolean | undefined;
  /** pids.max of each container. */
  readonly pidsLimit: number;
  /** Run tasks as `ContainerSpec.user`; false: always as the agent's own user. */
  readonly switchUser: boolean;
  /** What a user keeps that no program of a container may get at, in words; undefined: nothing. */
  findKept?(user: UserIds): Promise<string | undefined>;
  /** Of the ids that are nobody's, with namespaces/user and an agent that is root; undefined: as in user-map.ts. */
  readonly userNamespaceFirstId?: number | undefined;
  /** Size at which stdout and stderr are rotated (bytes), and how many old files stay. */
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  /**
   * Directories that tasks must not see, such as the agent's checkpoint; `runtimeDir` always is one. Hidden where
   * namespaces/mnt is on. None may hold a sandbox.
   */
  readonly maskedDirs?: readonly string[] | undefined;
  /** Finds further directories to hide at each launch. They belong to other processes and may disappear at any time. */
  readonly findForeignMaskedDirs?: (() => Promise<readonly string[]>) | undefined;
  /** What containers may ask for by name; undefined: they have the network of the machine. */
  readonly networks?: Networks | undefined;
  /** Absolute directories in which what volumes name of the machine is made if it is missing (--host-path-volume-force-creation). */
  readonly volumeCreationDirs?: readonly string[] | undefined;
  /** Where the files of images lie. They include setuid programs, so only a task of root may have a volume in there. */
  readonly imageDirs?: readonly string[] | undefined;
  /** What tasks have that ask for none, and all that any can have; undefined: as ever. With linux/capabilities only. */
  readonly effectiveCapabilities?: readonly CapabilityName[] | undefined;
  readonly boundingCapabilities?: readonly CapabilityName[] | undefined;
  /** What containers can use beside the usual devices. With cgroups/devices or linux/devices only. */
  readonly allowedDevices?: readonly mesos.DeviceAccess[] | undefined;
  /** GPUs that tasks may use, by their places in the list of nvidia-smi; undefined: all. With gpu/nvidia only. */
  readonly nvidiaGpuDevices?: readonly number[] | undefined;
  /** What stands for / where the driver of NVIDIA is looked for; for tests. */
  readonly nvidiaRoot?: string | undefined;
  /** Others that no second agent may use while this one runs; made if missing. */
  readonly ownDirs?: readonly string[] | undefined;
  /** Where Docker's volume drivers have their sockets and files, in the order in which to look; undefined: there are none. */
  readonly volumeDriverDirs?: readonly string[] | undefined;
  /** The compiled supervisor; undefined: the one that `npm run build` made. */
  readonly supervisorPath?: string | undefined;
  readonly events: ContainerizerEvents;
  readonly clock: Clock;
  readonly logger: Logger;
}
