/** The options and the result of `createLinuxContainerizer`. */

import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/system/logger.js';
import type { CsiPluginConfig } from '../../csi/plugin-config.js';
import type { Containerizer, ContainerizerEvents } from '../containerizer.js';
import type { IsolatorContext } from '../isolators/definition.js';
import type { IsolatorFlagValues } from '../isolators/definitions.js';
import type { NetworkLookup } from '../network/network.js';
import type { UserIds } from '../users/users.js';

export interface LinuxContainerizerOptions
  extends IsolatorFlagValues,
    Pick<IsolatorContext, 'nvidiaRoot' | 'offeredPorts' | 'workDir'> {
  /**
   * Directory for container records and exit statuses. Must be an absolute path on a local file system, with mode 0700;
   * created if missing. Each agent needs its own. It must survive agent restarts, but need not survive a reboot.
   */
  readonly runtimeDir: string;
  /**
   * Directory that records containers' external resources across reboots; created if missing. Defaults to one in
   * `runtimeDir`.
   */
  readonly containerStateDir?: string | undefined;
  /**
   * Isolator names, as in --isolation. Undefined selects the default set, which fails if the host cannot enforce it.
   */
  readonly isolation?: readonly string[] | undefined;
  /** Directory of this agent's cgroups, below the cgroup v2 mount ("mesos"); each agent needs its own. */
  readonly cgroupsRoot: string;
  /** The memory that the agent offers, for which the limit of all tasks leaves room. */
  readonly offeredMemMb?: number | undefined;
  /** The cgroup v2 mount point. Undefined detects it from /proc/self/mountinfo; null disables cgroups. */
  readonly cgroupMount?: string | null | undefined;
  /** Whether tasks run as `ContainerSpec.user` instead of the agent's user. */
  readonly switchUser: boolean;
  /** Describes secrets that the user owns and containers must not access. A result forbids launches as that user. */
  findSecretsOwnedBy?(user: UserIds): Promise<string | undefined>;
  /** Rotation threshold for stdout and stderr in bytes, and the number of rotated files to retain. */
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  /**
   * Directories to hide from tasks if namespaces/mnt is enabled, such as the agent's checkpoint. `runtimeDir` is always
   * included. None may contain a sandbox.
   */
  readonly maskedDirs?: readonly string[] | undefined;
  /** Finds further directories to hide at each launch. They may disappear at any time, or be absent in a container. */
  readonly findForeignMaskedDirs?: (() => Promise<readonly string[]>) | undefined;
  /** The named networks available to containers. If undefined, they use the host's network. */
  readonly networks?: NetworkLookup | undefined;
  /** The roles of the containers that will be recovered, by container id. */
  readonly recoveredRoles?: ReadonlyMap<string, string> | undefined;
  /** Absolute directories in which missing host volume paths are created (--host-path-volume-force-creation). */
  readonly volumeCreationDirs?: readonly string[] | undefined;
  /**
   * Directories that store image files. They contain setuid programs, so only root tasks may mount volumes from them.
   */
  readonly imageDirs?: readonly string[] | undefined;
  /** Further directories to lock against other agents; created if missing. */
  readonly ownDirs?: readonly string[] | undefined;
  /** Search path for the sockets and spec files of Docker volume drivers. Undefined means none. */
  readonly volumeDriverDirs?: readonly string[] | undefined;
  /** The contents of --csi-plugin-config-dir. Undefined without that flag. */
  readonly csiPlugins?: CsiPluginConfig | undefined;
  /** Returns `MountRecord.directory` of each network volume. */
  readonly listNetworkMounts?: (() => readonly string[]) | undefined;
  /** Path of the supervisor binary. Defaults to the output of `npm run build`. */
  readonly supervisorPath?: string | undefined;
  readonly events: ContainerizerEvents;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface LinuxContainerizer extends Containerizer {
  /** Names of the enabled isolators, as in --isolation. */
  readonly isolation: readonly string[];
  /** Pid of the launcher process, or undefined while it restarts. */
  readonly launcherPid: number | undefined;
  /** Whether tasks may reach their persistent volumes through symlinks, which needs `volumes/roles` to be open. */
  usesVolumeLinks(): boolean;
}
