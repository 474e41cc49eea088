import type { Place } from '../../net/place.js';
import type { CapabilityName } from '../../runtime/capability-sets.js';
import type { HugetlbLimits } from '../../runtime/cgroups/hugetlb.js';
import type { IoLimits } from '../../runtime/cgroups/io.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { AgentAccessConfig } from './agent-access-flags.js';
import type { AgentDriverConfig } from './agent-driver-flags.js';
import type { DaemonConfig } from './daemon-config.js';
import type { ImageCollection } from './image-kinds.js';

/** Validated settings of an agent; one field per flag (docs/protocol.md#flags). */
export interface AgentConfig extends DaemonConfig, AgentAccessConfig, AgentDriverConfig {
  /** HOST:PORT of the masters, at least one. */
  readonly masters: readonly string[];
  /** Somebody has chosen `ip`. If not, an agent of a secured cluster listens where it reaches its masters from. */
  readonly hasOwnIp?: boolean | undefined;
  /** Mesos text format or a JSON array; undefined: all detected. */
  readonly resources?: string | undefined;
  readonly attributes?: string | undefined;
  readonly defaultRole: string;
  /** Names as in runtime/containerizer-names.ts. */
  readonly containerizers: readonly string[];
  /** undefined or `auto`: what this machine offers (shell/settled-isolation). */
  readonly isolation?: readonly string[] | undefined;
  /** Directory below the cgroup v2 mount. */
  readonly cgroupsRoot: string;
  readonly cgroupsEnableCfs: boolean;
  /** Who says what is lent; undefined: nobody. */
  readonly resourceEstimator?: 'none' | 'fixed' | 'pressure' | undefined;
  /** Mesos text format or a JSON array. */
  readonly oversubscribedResources?: string | undefined;
  readonly oversubscribedResourcesIntervalMs?: number | undefined;
  /** Who takes it back; undefined: nobody. */
  readonly qosController?: 'none' | 'load' | 'pressure' | undefined;
  readonly qosCorrectionIntervalMinMs?: number | undefined;
  readonly qosLoad5Threshold?: number | undefined;
  readonly qosLoad15Threshold?: number | undefined;
  /** undefined: true. */
  readonly revocableCpuLowPriority?: boolean | undefined;
  readonly pidsLimit: number;
  /** A list as of the kernel; undefined: all. */
  readonly cpusetCpus?: string | undefined;
  /** Of each container, on the disk of the work directory. */
  readonly ioLimits?: IoLimits | undefined;
  readonly hugetlbLimits?: HugetlbLimits | undefined;
  readonly allowedDevices?: readonly mesos.DeviceAccess[] | undefined;
  /** Places in the list of nvidia-smi; undefined: all. */
  readonly nvidiaGpuDevices?: readonly number[] | undefined;
  readonly effectiveCapabilities?: readonly CapabilityName[] | undefined;
  /** undefined: all. */
  readonly boundingCapabilities?: readonly CapabilityName[] | undefined;
  readonly seccompConfigDir?: string | undefined;
  readonly seccompProfileName?: string | undefined;
  /** undefined: half of the machine's memory. */
  readonly defaultShmSizeBytes?: number | undefined;
  readonly disallowsAgentIpc: boolean;
  readonly disallowsAgentPids: boolean;
  readonly userNamespaceFirstId?: number | undefined;
  readonly enforcesDiskQuota: boolean;
  readonly containerDiskWatchIntervalMs: number;
  /** Inclusive pairs. */
  readonly xfsProjectRange: readonly number[];
  readonly xfsKillsContainers: boolean;
  readonly enforcesPorts: boolean;
  readonly containerPortsWatchIntervalMs: number;
  readonly checksAgentPortsOnly: boolean;
  /** Inclusive pairs; undefined: all. */
  readonly isolatedPorts?: readonly number[] | undefined;
  readonly switchUser: boolean;
  readonly executorEnvironmentVariables: Readonly<Record<string, string>>;
  readonly executorShutdownGracePeriodMs: number;
  readonly recoveryTimeoutMs: number;
  readonly executorRegistrationTimeoutMs: number;
  readonly executorReregistrationTimeoutMs: number;
  readonly registrationBackoffFactorMs: number;
  /** What may differ from the agent's last start: nothing, or additions; undefined: `equal` (docs/protocol.md#agent-recovery). */
  readonly reconfigurationPolicy?: 'equal' | 'additive' | undefined;
  /** undefined: in the work directory. */
  readonly fetcherCacheDir?: string | undefined;
  readonly fetcherCacheSizeBytes: number;
  readonly fetcherStallTimeoutMs: number;
  /** By scheme of a URI. */
  readonly fetcherCommands: Readonly<Record<string, string>>;
  readonly frameworksHome?: string | undefined;
  /** Of the Docker engine. */
  readonly dockerSocket: Place;
  /** A URL, or an absolute directory. */
  readonly dockerRegistry: string;
  /** URLs by the name of a registry. */
  readonly dockerMirrors: Readonly<Record<string, readonly string[]>>;
  /** A path, or the text itself. */
  readonly dockerConfig?: string | undefined;
  readonly dockerCredentialHelpers: boolean;
  readonly dockerCertsDir: string;
  /** undefined: in the work directory. */
  readonly dockerStoreDir?: string | undefined;
  readonly imageCollection: ImageCollection;
  /** Absolute, without `..`. */
  readonly volumeCreationDirs?: readonly string[] | undefined;
  /** Absolute, in the order in which to look. */
  readonly volumeDriverDirs: readonly string[];
  /** undefined: the usual place. */
  readonly networkCniConfigDir?: string | undefined;
  /** undefined: the usual places. */
  readonly networkCniPluginsDirs?: readonly string[] | undefined;
  /** undefined: one that this machine does not use. */
  readonly networkBridgeSubnet?: string | undefined;
  readonly gcDelayMs: number;
  readonly gcDiskHeadroom: number;
  readonly diskWatchIntervalMs: number;
  /** Size at which stdout and stderr are rotated, bytes, and how many old files stay. */
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
}
