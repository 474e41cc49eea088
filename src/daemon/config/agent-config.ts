import type { SocketEndpoint } from '../../net/socket-endpoint.js';
import type { HugetlbLimits } from '../../runtime/cgroups/hugetlb.js';
import type { IoLimits } from '../../runtime/cgroups/io.js';
import type { CapabilityName } from '../../runtime/users/capability-sets.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { AgentAccessConfig } from './agent-access-flags.js';
import type { AgentDriverConfig } from './agent-driver-flags.js';
import type { DaemonConfig } from './daemon-config.js';
import type { ImageGcConfig } from './image-kinds.js';

/** Validated settings of an agent; one field per flag (docs/protocol.md#flags). */
export interface AgentConfig extends DaemonConfig, AgentAccessConfig, AgentDriverConfig {
  /** HOST:PORT of the masters, at least one. */
  readonly masters: readonly string[];
  /**
   * True if `ip` was set explicitly. Otherwise an agent in a secured cluster listens on the local address that routes
   * to its masters.
   */
  readonly hasOwnIp?: boolean | undefined;
  /** Mesos text format or a JSON array. If undefined, all resources are detected. */
  readonly resources?: string | undefined;
  readonly attributes?: string | undefined;
  readonly defaultRole: string;
  /** Names as in runtime/containerizer-names.ts. */
  readonly containerizers: readonly string[];
  /** Isolator names. Undefined or `auto` selects those that this machine supports. */
  readonly isolation?: readonly string[] | undefined;
  /** Directory below the cgroup v2 mount. */
  readonly cgroupsRoot: string;
  readonly cgroupsEnableCfs: boolean;
  /** Estimator of revocable resources for oversubscription. Undefined means `none`. */
  readonly resourceEstimator?: 'none' | 'fixed' | 'pressure' | undefined;
  /** Mesos text format or a JSON array. */
  readonly oversubscribedResources?: string | undefined;
  readonly oversubscribedResourcesIntervalMs?: number | undefined;
  /** Controller that evicts revocable tasks. Undefined means `none`. */
  readonly qosController?: 'none' | 'load' | 'pressure' | undefined;
  readonly qosCorrectionIntervalMinMs?: number | undefined;
  readonly qosLoad5Threshold?: number | undefined;
  readonly qosLoad15Threshold?: number | undefined;
  /** Defaults to true. */
  readonly revocableCpuLowPriority?: boolean | undefined;
  readonly pidsLimit: number;
  /** CPUs that tasks may use, in the kernel's list format. Defaults to all. */
  readonly cpusetCpus?: string | undefined;
  /** Per-container I/O limits for the disk that holds the work directory. */
  readonly ioLimits?: IoLimits | undefined;
  readonly hugetlbLimits?: HugetlbLimits | undefined;
  readonly allowedDevices?: readonly mesos.DeviceAccess[] | undefined;
  /** GPU indexes as listed by nvidia-smi. Defaults to all. */
  readonly nvidiaGpuDevices?: readonly number[] | undefined;
  readonly effectiveCapabilities?: readonly CapabilityName[] | undefined;
  /** Defaults to all capabilities. */
  readonly boundingCapabilities?: readonly CapabilityName[] | undefined;
  readonly seccompConfigDir?: string | undefined;
  readonly seccompProfileName?: string | undefined;
  /** Defaults to half of the machine's memory. */
  readonly defaultShmSizeBytes?: number | undefined;
  readonly disallowsAgentIpc: boolean;
  readonly disallowsAgentPids: boolean;
  readonly userNamespaceFirstId?: number | undefined;
  readonly enforcesDiskQuota: boolean;
  readonly containerDiskWatchIntervalMs: number;
  /** Project id ranges, as a flat list of inclusive begin and end values. */
  readonly xfsProjectRange: readonly number[];
  readonly xfsKillsContainers: boolean;
  readonly enforcesPorts: boolean;
  readonly containerPortsWatchIntervalMs: number;
  readonly checksAgentPortsOnly: boolean;
  /** Port ranges to check, as a flat list of inclusive begin and end values. Defaults to all ports. */
  readonly isolatedPorts?: readonly number[] | undefined;
  readonly switchUser: boolean;
  readonly executorEnvironmentVariables: Readonly<Record<string, string>>;
  readonly executorShutdownGracePeriodMs: number;
  readonly recoveryTimeoutMs: number;
  readonly executorRegistrationTimeoutMs: number;
  readonly executorReregistrationTimeoutMs: number;
  readonly registrationBackoffFactorMs: number;
  /**
   * Whether the configuration must equal that of the last start (the default) or may add to it. See
   * docs/protocol.md#agent-recovery.
   */
  readonly reconfigurationPolicy?: 'equal' | 'additive' | undefined;
  /** Defaults to a directory in the work directory. */
  readonly fetcherCacheDir?: string | undefined;
  readonly fetcherCacheSizeBytes: number;
  readonly fetcherStallTimeoutMs: number;
  /** Shell commands that fetch files, keyed by URI scheme. */
  readonly fetcherCommands: Readonly<Record<string, string>>;
  readonly frameworksHome?: string | undefined;
  /** Endpoint of the Docker daemon. */
  readonly dockerSocket: SocketEndpoint;
  /** A URL, or an absolute directory. */
  readonly dockerRegistry: string;
  /** Mirror URLs, keyed by registry name. */
  readonly dockerMirrors: Readonly<Record<string, readonly string[]>>;
  /** Path of a Docker config.json, or its inline JSON. */
  readonly dockerConfig?: string | undefined;
  readonly dockerCredentialHelpers: boolean;
  readonly dockerCertsDir: string;
  /** Defaults to a directory in the work directory. */
  readonly dockerStoreDir?: string | undefined;
  readonly imageCollection: ImageGcConfig;
  /** Directories under which missing host path volumes are created. Absolute and without `..`. */
  readonly volumeCreationDirs?: readonly string[] | undefined;
  /** Absolute directories to search for volume drivers, in order. */
  readonly volumeDriverDirs: readonly string[];
  /** Defaults to /etc/cni/net.d. */
  readonly networkCniConfigDir?: string | undefined;
  /** Defaults to the standard CNI plugin directories. */
  readonly networkCniPluginsDirs?: readonly string[] | undefined;
  /** Defaults to a subnet that this machine does not use. */
  readonly networkBridgeSubnet?: string | undefined;
  readonly gcDelayMs: number;
  readonly gcDiskHeadroom: number;
  readonly diskWatchIntervalMs: number;
  /** Size at which stdout and stderr are rotated. `maxLogFiles` rotated files are retained. */
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
}
