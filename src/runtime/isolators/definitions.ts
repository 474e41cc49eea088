/**
 * Declares each isolator that --isolation can select: its flags, its requirements and its factory. The agent's flags and
 * configuration type, its startup checks and `mesoctl doctor` are derived from this table.
 *
 * The CLI and the master read the table too, so it imports only the types of the implementations.
 */
import { BYTES_PER_MB } from '../../base/byte-units.js';
import { type FlagTable, type FlagValues, flagWithDefault, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';
import type { HostRequirement, IsolatorFactory } from './definition.js';
import type * as factories from './factories.js';
import * as isolatorKinds from './flag-kinds.js';
import type { IsolatorName } from './names.js';

interface IsolatorDefinition<Flags extends FlagTable, Values = FlagValues<Flags>> {
  /** Flags of `mesoctl agent join`. Several isolators may list the same row. */
  readonly flags?: Flags;
  /** The flags also apply to Docker containers, so setting them without this isolator causes no warning. */
  readonly sharesFlagsWithDocker?: boolean;
  /** Returns an error message if the flag values contradict each other. Runs even if the isolator is disabled. */
  readonly validateFlags?: (values: Values) => string | undefined;
  readonly requires?: HostRequirement;
  /** An isolator that must also be enabled, and what would happen without it. */
  readonly dependsOn?: { readonly isolator: IsolatorName; readonly otherwise: string };
  /** For a default isolator: the effect on tasks if the host does not support it. */
  readonly ifMissing?: string;
  /** For a default isolator: the replacement that `--isolation auto` selects if the host does not support it. */
  readonly fallback?: IsolatorName;
  /** Selects the isolator's factory from factories.ts. */
  readonly factory: (all: typeof factories) => IsolatorFactory<Values>;
}

/** Infers the types of an entry's flags, so that the compiler checks its factory against them. */
function defineIsolator<Flags extends FlagTable = Record<never, never>>(
  definition: IsolatorDefinition<Flags, NoInfer<FlagValues<Flags>>>,
): IsolatorDefinition<Flags> {
  return definition;
}

const group = 'isolation';

const DEVICE_FLAGS = {
  allowedDevices: optionalFlag({
    name: 'allowed-devices',
    summary: 'devices to allow in addition to the defaults; requires cgroups/devices or linux/devices in --isolation',
    kind: isolatorKinds.devices,
    group,
  }),
};

const DISK_FLAGS = {
  enforcesDiskQuota: flagWithDefault(
    {
      name: 'enforce-container-disk-quota',
      summary: 'kill tasks that exceed their disk quota; requires disk/du or disk/xfs',
      kind: kinds.boolean,
      group,
    },
    'false',
  ),
  containerDiskWatchIntervalMs: flagWithDefault(
    {
      name: 'container-disk-watch-interval',
      summary: 'interval between checks of task disk usage',
      kind: kinds.duration({ min: 1 }),
      group,
    },
    '15secs',
  ),
};

const DEFINITIONS = {
  'cgroups/cpu': defineIsolator({
    flags: {
      enableCfs: flagWithDefault(
        {
          name: 'cgroups-enable-cfs',
          summary: 'limit each task to its requested CPU, even when the host is idle',
          kind: kinds.boolean,
          group,
        },
        'false',
      ),
      revocableCpuLowPriority: flagWithDefault(
        {
          name: 'revocable-cpu-low-priority',
          summary: 'run tasks on revocable CPUs only while the CPUs are otherwise idle',
          kind: kinds.boolean,
          group,
        },
        'true',
      ),
    },
    sharesFlagsWithDocker: true,
    requires: { kind: 'controller', controller: 'cpu' },
    ifMissing: 'no CPU shares or limits',
    fallback: 'posix/cpu',
    factory: (all) => all.cgroupsCpuIsolator,
  }),
  'cgroups/mem': defineIsolator({
    flags: {
      totalMemoryLimitBytes: optionalFlag({
        name: 'total-memory-limit',
        summary: "combined memory limit of all tasks (default: the host's memory minus at most 768 MB)",
        kind: kinds.size({ min: 64 * BYTES_PER_MB }),
        group,
      }),
    },
    requires: { kind: 'controller', controller: 'memory' },
    ifMissing: 'no memory limit',
    fallback: 'posix/mem',
    factory: (all) => all.cgroupsMemIsolator,
  }),
  'cgroups/pids': defineIsolator({
    flags: {
      pidsLimit: flagWithDefault(
        {
          name: 'pids-limit',
          summary: 'maximum processes and threads per container',
          kind: kinds.integer({ min: 1, max: 4_194_304 }),
          group,
        },
        '4096',
      ),
    },
    sharesFlagsWithDocker: true,
    requires: { kind: 'controller', controller: 'pids' },
    ifMissing: 'no process limit',
    factory: (all) => all.cgroupsPidsIsolator,
  }),
  'cgroups/cpuset': defineIsolator({
    flags: {
      cpusetCpus: optionalFlag({
        name: 'cpuset-cpus',
        summary: 'CPUs that tasks run on (default: all); requires cgroups/cpuset in --isolation',
        kind: isolatorKinds.cpus,
        group,
      }),
    },
    requires: { kind: 'controller', controller: 'cpuset' },
    factory: (all) => all.cgroupsCpusetIsolator,
  }),
  'cgroups/io': defineIsolator({
    flags: {
      ioLimits: optionalFlag({
        name: 'io-limits',
        summary:
          'per-container read and write limits per second on the disk of --work-dir; name cgroups/io in --isolation',
        kind: isolatorKinds.ioLimits,
        group,
      }),
    },
    requires: { kind: 'controller', controller: 'io' },
    factory: (all) => all.cgroupsIoIsolator,
  }),
  'cgroups/hugetlb': defineIsolator({
    flags: {
      hugetlbLimits: optionalFlag({
        name: 'hugetlb-limits',
        summary: 'per-container huge page limits by page size; requires cgroups/hugetlb in --isolation',
        kind: isolatorKinds.hugetlbLimits,
        group,
      }),
    },
    requires: { kind: 'controller', controller: 'hugetlb' },
    factory: (all) => all.cgroupsHugetlbIsolator,
  }),
  'cgroups/devices': defineIsolator({
    flags: DEVICE_FLAGS,
    requires: {
      kind: 'feature',
      probe: 'devices',
      problem: 'cannot restrict device access',
      remedy: 'a kernel with CONFIG_CGROUP_BPF, and an agent with the capabilities BPF and NET_ADMIN',
      privilege: 'cgroups',
    },
    factory: (all) => all.cgroupsDevicesIsolator,
  }),
  'gpu/nvidia': defineIsolator({
    flags: {
      nvidiaGpuDevices: optionalFlag({
        name: 'nvidia-gpu-devices',
        summary: 'GPUs for tasks, by nvidia-smi index (default: all); requires gpu/nvidia in --isolation',
        kind: isolatorKinds.gpus,
        group,
      }),
    },
    requires: { kind: 'nvidia-driver' },
    dependsOn: { isolator: 'cgroups/devices', otherwise: 'tasks could use GPUs allocated to other tasks' },
    factory: (all) => all.gpuNvidiaIsolator,
  }),
  'linux/capabilities': defineIsolator({
    flags: {
      effectiveCapabilities: optionalFlag({
        name: 'effective-capabilities',
        aliases: ['allowed-capabilities'],
        summary: 'default capabilities of tasks; requires linux/capabilities in --isolation',
        kind: isolatorKinds.capabilities,
        group,
      }),
      boundingCapabilities: optionalFlag({
        name: 'bounding-capabilities',
        summary: 'capabilities that tasks may request (default: all); requires linux/capabilities',
        kind: isolatorKinds.capabilities,
        group,
      }),
    },
    validateFlags: ({ boundingCapabilities: bounding, effectiveCapabilities: effective = [] }) => {
      const excess = effective.filter((name) => bounding?.includes(name) === false);
      return excess.length === 0
        ? undefined
        : `--effective-capabilities includes ${excess.join()}, which is missing from --bounding-capabilities. Add it there or remove it`;
    },
    requires: {
      kind: 'feature',
      probe: 'capabilities',
      problem: 'cannot drop task capabilities',
      remedy: 'an agent with the capability SETPCAP',
      privilege: 'namespace',
    },
    factory: (all) => all.linuxCapabilitiesIsolator,
  }),
  'linux/devices': defineIsolator({
    flags: DEVICE_FLAGS,
    factory: (all) => all.linuxDevicesIsolator,
  }),
  'linux/nnp': defineIsolator({
    factory: (all) => all.linuxNnpIsolator,
  }),
  'linux/seccomp': defineIsolator({
    flags: {
      seccompConfigDir: optionalFlag({
        name: 'seccomp-config-dir',
        summary: "directory of seccomp profiles in Docker's format, for teams and for linux/seccomp",
        kind: kinds.path,
        group,
      }),
      seccompProfileName: optionalFlag({
        name: 'seccomp-profile-name',
        summary: 'seccomp profile for tasks that do not specify one (default: no filter)',
        kind: kinds.text,
        group,
      }),
    },
    requires: {
      kind: 'feature',
      probe: 'seccomp',
      problem: 'cannot filter system calls',
      remedy: 'a kernel with CONFIG_SECCOMP_FILTER, and an agent with the capability SYS_ADMIN',
      privilege: 'namespace',
    },
    factory: (all) => all.linuxSeccompIsolator,
  }),
  'namespaces/cgroup': defineIsolator({
    requires: { kind: 'namespace', namespace: 'cgroup' },
    dependsOn: { isolator: 'namespaces/mnt', otherwise: "tasks would see the host's cgroups" },
    ifMissing: 'tasks can see host cgroups',
    factory: (all) => all.namespacesCgroupIsolator,
  }),
  'namespaces/ipc': defineIsolator({
    flags: {
      defaultShmSizeBytes: optionalFlag({
        name: 'default-container-shm-size',
        summary: "size of /dev/shm for tasks that do not specify one (default: half of the host's memory)",
        kind: kinds.size({ min: 4096 }),
        group,
      }),
      disallowsAgentIpc: flagWithDefault(
        {
          name: 'disallow-sharing-agent-ipc-namespace',
          summary: "prevent tasks from sharing the host's IPC namespace, even on request",
          kind: kinds.boolean,
          group,
        },
        'false',
      ),
    },
    requires: { kind: 'namespace', namespace: 'ipc' },
    dependsOn: { isolator: 'namespaces/mnt', otherwise: 'tasks would share /dev/shm with the host' },
    ifMissing: 'tasks can access host shared memory',
    factory: (all) => all.namespacesIpcIsolator,
  }),
  'namespaces/mnt': defineIsolator({
    requires: { kind: 'namespace', namespace: 'mnt' },
    ifMissing: 'tasks can see host mounts',
    factory: (all) => all.namespacesMntIsolator,
  }),
  'namespaces/user': defineIsolator({
    flags: {
      userNamespaceFirstId: optionalFlag({
        name: 'user-namespace-first-id',
        summary:
          'first of 65536 host user ids reserved for container users, including root (default: 1879048192); requires namespaces/user',
        kind: kinds.integer({ min: 65_536, max: 4_294_901_759 }),
        group,
      }),
    },
    requires: { kind: 'namespace', namespace: 'user' },
    factory: (all) => all.namespacesUserIsolator,
  }),
  'namespaces/pid': defineIsolator({
    flags: {
      disallowsAgentPids: flagWithDefault(
        {
          name: 'disallow-sharing-agent-pid-namespace',
          summary: "prevent tasks from sharing the host's PID namespace, even on request",
          kind: kinds.boolean,
          group,
        },
        'false',
      ),
    },
    requires: { kind: 'namespace', namespace: 'pid' },
    dependsOn: { isolator: 'namespaces/mnt', otherwise: 'tasks would see the processes of the host in /proc' },
    ifMissing: 'tasks can see host processes',
    factory: (all) => all.namespacesPidIsolator,
  }),
  'namespaces/uts': defineIsolator({
    requires: { kind: 'namespace', namespace: 'uts' },
    ifMissing: 'tasks use the hostname of the host',
    factory: (all) => all.namespacesUtsIsolator,
  }),
  'disk/du': defineIsolator({
    flags: DISK_FLAGS,
    factory: (all) => all.diskDuIsolator,
  }),
  'disk/xfs': defineIsolator({
    flags: {
      ...DISK_FLAGS,
      xfsProjectRange: flagWithDefault(
        {
          name: 'xfs-project-range',
          summary: 'project ids for disk/xfs quotas; nothing else may use them on that disk',
          kind: isolatorKinds.ranges({ min: 1, max: 4_294_967_294 }),
          group,
        },
        '[5000-10000]',
      ),
      xfsKillsContainers: flagWithDefault(
        {
          name: 'xfs-kill-containers',
          summary: 'with disk/xfs, kill tasks that reach their quota instead of failing their writes',
          kind: kinds.boolean,
          group,
        },
        'false',
      ),
    },
    requires: {
      kind: 'feature',
      probe: 'projects',
      problem: 'project quotas are not enabled on the file system of the work directory',
      remedy: 'a work directory on xfs, or on ext4 after "tune2fs -O quota,project", that is mounted with prjquota',
      privilege: 'root',
    },
    factory: (all) => all.diskXfsIsolator,
  }),
  'network/ports': defineIsolator({
    flags: {
      enforcesPorts: flagWithDefault(
        {
          name: 'enforce-container-ports',
          summary: 'kill tasks that listen on ports not allocated to them; requires network/ports in --isolation',
          kind: kinds.boolean,
          group,
        },
        'false',
      ),
      containerPortsWatchIntervalMs: flagWithDefault(
        {
          name: 'container-ports-watch-interval',
          summary: 'interval between checks of the ports that tasks listen on',
          kind: kinds.duration({ min: 1 }),
          group,
        },
        '30secs',
      ),
      checksAgentPortsOnly: flagWithDefault(
        {
          name: 'check-agent-port-range-only',
          summary: 'check only ports that the agent offers; other ports are unrestricted',
          kind: kinds.boolean,
          group,
        },
        'false',
      ),
      isolatedPorts: optionalFlag({
        name: 'container-ports-isolated-range',
        summary: 'check only these ports (default: all)',
        kind: isolatorKinds.ranges({ min: 0, max: 65_535 }),
        group,
      }),
    },
    validateFlags: ({ checksAgentPortsOnly, isolatedPorts }) =>
      checksAgentPortsOnly && isolatedPorts !== undefined
        ? '--check-agent-port-range-only and --container-ports-isolated-range are mutually exclusive'
        : undefined,
    requires: {
      kind: 'feature',
      probe: 'listeners',
      problem: 'cannot attribute listening sockets to containers',
      remedy: 'Linux 5.7 or later with CONFIG_INET_DIAG and CONFIG_SOCK_CGROUP_DATA',
      privilege: 'cgroups',
    },
    factory: (all) => all.networkPortsIsolator,
  }),
  'posix/cpu': defineIsolator({
    factory: (all) => all.posixCpuIsolator,
  }),
  'posix/mem': defineIsolator({
    factory: (all) => all.posixMemIsolator,
  }),
  'posix/rlimits': defineIsolator({
    factory: (all) => all.posixRlimitsIsolator,
  }),
} satisfies Record<IsolatorName, unknown>;

/** The intersection of all entries' flag tables: inferring one parameter from a union of functions intersects their parameters. */
type IsolatorFlags = {
  [Name in IsolatorName]: (flags: NonNullable<(typeof DEFINITIONS)[Name]['flags']>) => void;
}[IsolatorName] extends (flags: infer All extends FlagTable) => void
  ? All
  : never;

export type IsolatorFlagValues = FlagValues<IsolatorFlags>;

export const ISOLATOR_DEFINITIONS: Readonly<Record<IsolatorName, IsolatorDefinition<FlagTable, IsolatorFlagValues>>> =
  DEFINITIONS;

/** The flags of all isolators, for the agent's flag table. */
export const ISOLATOR_FLAGS: IsolatorFlags = Object.assign({}, ...Object.values(DEFINITIONS).map(({ flags }) => flags));
