/** The flags of `mesoctl agent join`, one row each: names, defaults and limits as in Mesos (docs/protocol.md#flags). */
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type { Place } from '../../net/place.js';
import { parseAttributes } from '../../offers/resources/attributes.js';
import { Resources } from '../../offers/resources/resources.js';
import type { CapabilityName } from '../../runtime/capability-sets.js';
import type { HugetlbLimits } from '../../runtime/cgroups/hugetlb.js';
import type { IoLimits } from '../../runtime/cgroups/io.js';
import { checkContainerizers } from '../../runtime/containerizer-names.js';
import { parseIsolation } from '../../runtime/isolators/names.js';
import { parseSubnet } from '../../runtime/network/bridge/subnet.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { validateRole } from '../../wire/validation/roles.js';
import { AGENT_ACCESS_FLAGS } from './agent-access-flags.js';
import { AGENT_DRIVER_FLAGS } from './agent-driver-flags.js';
import { AGENT_IMAGE_FLAGS } from './agent-image-flags.js';
import { doubtAboutAttributes } from './doubts.js';
import { type FlagTable, flag, optionalFlag } from './flag.js';
import * as kinds from './flag-kinds.js';
import * as imageKinds from './image-kinds.js';
import * as limitKinds from './limit-kinds.js';
import { sharedFlags } from './shared-flags.js';

const MINUTE_MS = 60_000;

export const AGENT_FLAGS = {
  ...sharedFlags('agent', 5051),
  ...AGENT_ACCESS_FLAGS,
  masters: optionalFlag<readonly string[]>({
    name: 'master',
    summary: 'the masters; the same as the argument',
    kind: kinds.masters,
    group: 'cluster',
  }),
  resources: optionalFlag<string>({
    name: 'resources',
    summary: 'what to offer, as name(role):value;... or a JSON array (default: what the machine has)',
    kind: kinds.textOf('RESOURCES', 'resources, for example cpus:4;mem:8192;ports:[31000-32000]', checkResources),
    group: 'cluster',
  }),
  attributes: optionalFlag<string>({
    name: 'attributes',
    summary: 'facts about the machine, as name:value;...',
    kind: {
      ...kinds.textOf('ATTRIBUTES', 'attributes, for example rack:b2;ssd:1', checkAttributes),
      doubt: doubtAboutAttributes,
    },
    group: 'cluster',
  }),
  defaultRole: flag<string>(
    {
      name: 'default-role',
      summary: 'role of resources that name none',
      kind: kinds.textOf('ROLE', 'the name of a role', validateRole),
      group: 'cluster',
    },
    '*',
  ),
  containerizers: flag<readonly string[]>(
    {
      name: 'containerizers',
      summary: 'who may make containers, joined by commas: mesos, docker (a Docker engine), lxc',
      kind: kinds.list('NAME,...', checkContainerizers),
      group: 'isolation',
    },
    'mesos',
  ),
  isolation: optionalFlag<readonly string[]>({
    name: 'isolation',
    summary: 'isolators, joined by commas; auto (default) is the strongest that works here, never less than before',
    kind: kinds.list('NAME,...', checkIsolation),
    group: 'isolation',
  }),
  cgroupsRoot: flag<string>(
    {
      name: 'cgroups-root',
      summary: 'directory of the containers below the cgroup v2 mount; a second agent gets one in it',
      kind: kinds.textOf('DIR', 'a directory below the cgroup v2 mount, for example mesos', checkCgroupsRoot),
      group: 'isolation',
    },
    'mesos',
  ),
  cgroupsEnableCfs: flag<boolean>(
    {
      name: 'cgroups-enable-cfs',
      summary: 'a task gets no more cpu than it asked for, even where the machine is idle',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  resourceEstimator: flag<'none' | 'fixed' | 'pressure'>(
    {
      name: 'resource-estimator',
      summary: 'who says what is lent as revocable resources: pressure measures what tasks do not use',
      kind: kinds.oneOf(['none', 'fixed', 'pressure'], { org_apache_mesos_fixedresourceestimator: 'fixed' }),
      group: 'isolation',
    },
    'none',
  ),
  oversubscribedResources: optionalFlag<string>({
    name: 'oversubscribed-resources',
    summary: 'what --resource-estimator=fixed lends, and the most that pressure does',
    kind: kinds.textOf('RESOURCES', 'cpus, memory and the like, for example cpus:4;mem:8192', checkLent),
    group: 'isolation',
  }),
  oversubscribedResourcesIntervalMs: flag<number>(
    {
      name: 'oversubscribed-resources-interval',
      summary: 'time between looks at what can be lent',
      kind: kinds.duration({ min: 1 }),
      group: 'isolation',
    },
    '15secs',
  ),
  qosController: flag<'none' | 'load' | 'pressure'>(
    {
      name: 'qos-controller',
      summary: 'who takes back what is lent: pressure as soon as other tasks lack it, load above a load',
      kind: kinds.oneOf(['none', 'load', 'pressure'], { org_apache_mesos_loadqoscontroller: 'load' }),
      group: 'isolation',
    },
    'none',
  ),
  qosCorrectionIntervalMinMs: flag<number>(
    {
      name: 'qos-correction-interval-min',
      summary: 'least time between looks at whether something has to be taken back (never below 2secs)',
      kind: kinds.duration({ min: 0 }),
      group: 'isolation',
    },
    '0secs',
  ),
  qosLoad5Threshold: optionalFlag<number>({
    name: 'qos-load5-threshold',
    summary: 'load of 5 minutes above which --qos-controller=load takes everything back',
    kind: kinds.fraction({ min: 0, max: 100_000 }),
    group: 'isolation',
  }),
  qosLoad15Threshold: optionalFlag<number>({
    name: 'qos-load15-threshold',
    summary: 'the same for the load of 15 minutes',
    kind: kinds.fraction({ min: 0, max: 100_000 }),
    group: 'isolation',
  }),
  revocableCpuLowPriority: flag<boolean>(
    {
      name: 'revocable-cpu-low-priority',
      summary: 'tasks on revocable cpus get them only while nobody else wants them',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'true',
  ),
  pidsLimit: flag<number>(
    {
      name: 'pids-limit',
      summary: 'processes and threads of one container',
      kind: kinds.integer({ min: 1, max: 4_194_304 }),
      group: 'isolation',
    },
    '4096',
  ),
  cpusetCpus: optionalFlag<string>({
    name: 'cpuset-cpus',
    summary: 'cpus that tasks run on (default: all); needs cgroups/cpuset in --isolation',
    kind: limitKinds.cpus,
    group: 'isolation',
  }),
  ioLimits: optionalFlag<IoLimits>({
    name: 'io-limits',
    summary: 'most that one container reads and writes a second on the disk of --work-dir; needs cgroups/io',
    kind: limitKinds.ioLimits,
    group: 'isolation',
  }),
  hugetlbLimits: optionalFlag<HugetlbLimits>({
    name: 'hugetlb-limits',
    summary: 'most huge pages of one container, by their size; needs cgroups/hugetlb in --isolation',
    kind: limitKinds.hugetlbLimits,
    group: 'isolation',
  }),
  allowedDevices: optionalFlag<readonly mesos.DeviceAccess[]>({
    name: 'allowed-devices',
    summary: 'what tasks can use beside the usual devices; needs cgroups/devices or linux/devices in --isolation',
    kind: limitKinds.devices,
    group: 'isolation',
  }),
  nvidiaGpuDevices: optionalFlag<readonly number[]>({
    name: 'nvidia-gpu-devices',
    summary: 'GPUs for tasks, as nvidia-smi counts them (default: all); needs gpu/nvidia in --isolation',
    kind: limitKinds.gpus,
    group: 'isolation',
  }),
  effectiveCapabilities: optionalFlag<readonly CapabilityName[]>({
    name: 'effective-capabilities',
    aliases: ['allowed-capabilities'],
    summary: 'capabilities of tasks that ask for none; needs linux/capabilities in --isolation',
    kind: kinds.capabilities,
    group: 'isolation',
  }),
  boundingCapabilities: optionalFlag<readonly CapabilityName[]>({
    name: 'bounding-capabilities',
    summary: 'capabilities that tasks can ask for, and no others (default: all); needs linux/capabilities',
    kind: kinds.capabilities,
    group: 'isolation',
  }),
  seccompConfigDir: optionalFlag<string>({
    name: 'seccomp-config-dir',
    summary: "directory of seccomp profiles in Docker's format; needs linux/seccomp in --isolation",
    kind: kinds.path,
    group: 'isolation',
  }),
  seccompProfileName: optionalFlag<string>({
    name: 'seccomp-profile-name',
    summary: 'which of them tasks have that ask for none (default: no filter)',
    kind: kinds.text,
    group: 'isolation',
  }),
  defaultShmSizeBytes: optionalFlag<number>({
    name: 'default-container-shm-size',
    summary: "size of /dev/shm of tasks that do not say it (default: half of the machine's memory)",
    kind: kinds.size({ min: 4096 }),
    group: 'isolation',
  }),
  disallowsAgentIpc: flag<boolean>(
    {
      name: 'disallow-sharing-agent-ipc-namespace',
      summary: 'no task has the shared memory of the machine, also if it asks for it',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  userNamespaceFirstId: optionalFlag<number>({
    name: 'user-namespace-first-id',
    summary:
      'the first of 65536 user ids of this machine that are nobody but root and others in containers (default: 1879048192); needs namespaces/user',
    kind: kinds.integer({ min: 65_536, max: 4_294_901_759 }),
    group: 'isolation',
  }),
  disallowsAgentPids: flag<boolean>(
    {
      name: 'disallow-sharing-agent-pid-namespace',
      summary: 'no task sees the processes of the machine, also if it asks for it',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  enforcesDiskQuota: flag<boolean>(
    {
      name: 'enforce-container-disk-quota',
      summary: 'end tasks that take more of the disk than they asked for; needs disk/du or disk/xfs',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  containerDiskWatchIntervalMs: flag<number>(
    {
      name: 'container-disk-watch-interval',
      summary: 'time between looks at what tasks take of the disk',
      kind: kinds.duration({ min: 1 }),
      group: 'isolation',
    },
    '15secs',
  ),
  xfsProjectRange: flag<readonly number[]>(
    {
      name: 'xfs-project-range',
      summary: 'projects for the quotas of disk/xfs; nobody else may use them on that disk',
      kind: kinds.ranges({ min: 1, max: 4_294_967_294 }),
      group: 'isolation',
    },
    '[5000-10000]',
  ),
  xfsKillsContainers: flag<boolean>(
    {
      name: 'xfs-kill-containers',
      summary: 'with disk/xfs: end tasks that reach their quota, in place of refusing them more',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  enforcesPorts: flag<boolean>(
    {
      name: 'enforce-container-ports',
      summary: 'end tasks that listen on ports that they were not given; needs network/ports in --isolation',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  containerPortsWatchIntervalMs: flag<number>(
    {
      name: 'container-ports-watch-interval',
      summary: 'time between looks at the ports on which tasks listen',
      kind: kinds.duration({ min: 1 }),
      group: 'isolation',
    },
    '30secs',
  ),
  checksAgentPortsOnly: flag<boolean>(
    {
      name: 'check-agent-port-range-only',
      summary: 'look only at ports that the agent offers: others are free for all',
      kind: kinds.boolean,
      group: 'isolation',
    },
    'false',
  ),
  isolatedPorts: optionalFlag<readonly number[]>({
    name: 'container-ports-isolated-range',
    summary: 'look only at these ports (default: all)',
    kind: kinds.ranges({ min: 0, max: 65_535 }),
    group: 'isolation',
  }),
  switchUser: flag<boolean>(
    {
      name: 'switch-user',
      summary: "run tasks as their framework's or their own user, not as the agent's",
      kind: kinds.boolean,
      group: 'tasks',
    },
    'true',
  ),
  executorEnvironmentVariables: flag<Readonly<Record<string, string>>>(
    {
      name: 'executor-environment-variables',
      summary: 'environment of all executors and command tasks',
      kind: kinds.environmentVariables,
      group: 'tasks',
    },
    '{}',
  ),
  ...AGENT_DRIVER_FLAGS,
  executorShutdownGracePeriodMs: flag<number>(
    {
      name: 'executor-shutdown-grace-period',
      summary: 'time between asking an executor to end and killing it',
      kind: kinds.duration({ min: 0 }),
      group: 'tasks',
    },
    '5secs',
  ),
  executorRegistrationTimeoutMs: flag<number>(
    {
      name: 'executor-registration-timeout',
      summary: 'time that an executor has from its launch until it subscribes',
      kind: kinds.duration({ min: 1000 }),
      group: 'tasks',
    },
    '1mins',
  ),
  executorReregistrationTimeoutMs: flag<number>(
    {
      name: 'executor-reregistration-timeout',
      summary: 'longest retry interval of executors; after a restart the agent waits 15 times as long for them',
      kind: kinds.duration({ min: 1, max: 15_000 }),
      group: 'tasks',
    },
    '2secs',
  ),
  recoveryTimeoutMs: flag<number>(
    {
      name: 'recovery-timeout',
      summary: 'time after which executors that wait for their agent give up',
      kind: kinds.duration({ min: 1000 }),
      group: 'tasks',
    },
    '15mins',
  ),
  reconfigurationPolicy: flag<'equal' | 'additive'>(
    {
      name: 'reconfiguration-policy',
      summary: 'what may differ from the last start without a new agent id',
      kind: kinds.oneOf(['equal', 'additive']),
      group: 'tasks',
    },
    'equal',
  ),
  maxLogSizeBytes: flag<number>(
    {
      name: 'max-log-size',
      summary: 'size at which stdout and stderr of a task are rotated',
      kind: kinds.size({ min: 4096 }),
      group: 'tasks',
    },
    '10MB',
  ),
  maxLogFiles: flag<number>(
    {
      name: 'max-log-files',
      summary: 'rotated files kept of each, stdout.1 being the newest',
      kind: kinds.integer({ min: 0, max: 1000 }),
      group: 'tasks',
    },
    '5',
  ),
  fetcherCacheDir: optionalFlag<string>({
    name: 'fetcher-cache-dir',
    summary: 'where files that tasks fetch are kept for the next task (default: in the work directory)',
    kind: kinds.path,
    group: 'storage',
  }),
  fetcherCacheSizeBytes: flag<number>(
    {
      name: 'fetcher-cache-size',
      summary: 'most room that these files take together',
      kind: kinds.size({ min: 0 }),
      group: 'storage',
    },
    '2GB',
  ),
  fetcherStallTimeoutMs: flag<number>(
    {
      name: 'fetcher-stall-timeout',
      summary: 'time after which a fetch that brings less than a byte a second has failed',
      kind: kinds.duration({ min: 1000 }),
      group: 'tasks',
    },
    '1mins',
  ),
  fetcherCommands: flag<Readonly<Record<string, string>>>(
    {
      name: 'fetcher-commands',
      summary: 'commands for sh that fetch files of other schemes: each writes the file "$URI" to its output',
      kind: kinds.commandsByScheme,
      group: 'tasks',
    },
    '{}',
  ),
  frameworksHome: optionalFlag<string>({
    name: 'frameworks-home',
    summary: 'directory in which files of tasks are looked for that have a relative path',
    kind: kinds.path,
    group: 'tasks',
  }),
  dockerSocket: flag<Place>(
    {
      name: 'docker-socket',
      summary: 'where the Docker engine listens that makes containers for --containerizers=docker',
      kind: imageKinds.enginePlace,
      group: 'tasks',
    },
    '/var/run/docker.sock',
  ),
  ...AGENT_IMAGE_FLAGS,
  volumeCreationDirs: optionalFlag<readonly string[]>({
    name: 'host-path-volume-force-creation',
    summary: 'where directories of the machine that volumes name are made if they are missing',
    kind: kinds.directories,
    group: 'tasks',
  }),
  volumeDriverDirs: flag<readonly string[]>(
    {
      name: 'volume-driver-dirs',
      summary: "where volume drivers of Docker's kind have their sockets and spec files",
      kind: kinds.directories,
      group: 'tasks',
    },
    '/run/docker/plugins:/etc/docker/plugins:/usr/lib/docker/plugins',
  ),
  networkCniConfigDir: optionalFlag<string>({
    name: 'network-cni-config-dir',
    summary:
      'directory that says which networks tasks can have by plugins (CNI); read again as it changes (/etc/cni/net.d)',
    kind: kinds.path,
    group: 'tasks',
  }),
  networkCniPluginsDirs: optionalFlag<readonly string[]>({
    name: 'network-cni-plugins-dir',
    summary: 'where these plugins are (/opt/cni/bin, /usr/lib/cni, /usr/libexec/cni)',
    kind: kinds.directories,
    group: 'tasks',
  }),
  networkBridgeSubnet: optionalFlag<string>({
    name: 'network-bridge-subnet',
    summary: 'addresses of tasks in the network "bridge" (default: some that this machine does not use)',
    kind: kinds.textOf('ADDRESS/BITS', 'a range of IPv4 addresses, for example 10.1.2.0/24', checkSubnet),
    group: 'tasks',
  }),
  registrationBackoffFactorMs: flag<number>(
    {
      name: 'registration-backoff-factor',
      summary: 'the first wait before registering again is a random part of this',
      kind: kinds.duration({ min: 1, max: MINUTE_MS }),
      group: 'limits',
    },
    '1secs',
  ),
  gcDelayMs: flag<number>(
    {
      name: 'gc-delay',
      summary: 'longest time that sandboxes of ended tasks stay',
      kind: kinds.duration({ min: 0 }),
      group: 'storage',
    },
    '1weeks',
  ),
  gcDiskHeadroom: flag<number>(
    {
      name: 'gc-disk-headroom',
      summary: 'part of the disk that is to stay free; sandboxes go earlier for it',
      kind: kinds.fraction({ min: 0, max: 1 }),
      group: 'storage',
    },
    '0.1',
  ),
  diskWatchIntervalMs: flag<number>(
    {
      name: 'disk-watch-interval',
      summary: 'time between looks at the free disk space',
      kind: kinds.duration({ min: 1000 }),
      group: 'storage',
    },
    '1mins',
  ),
} as const satisfies FlagTable;

function checkResources(text: string): Rejection | undefined {
  const resources = Resources.parse(text);
  return isRejection(resources) ? resources : undefined;
}

/** Validates --oversubscribed-resources. Reservations and disk info are rejected, because they cannot be revocable. */
function checkLent(text: string): Rejection | undefined {
  const resources = Resources.parse(text);
  if (isRejection(resources)) return resources;
  const isPlain = resources.entries.every(({ kind }) => kind.reservations.length === 0 && kind.disk === undefined);
  return isPlain ? undefined : reject('invalid', 'must be amounts alone, without roles and disks of their own');
}

function checkSubnet(text: string): Rejection | undefined {
  return parseSubnet(text) === undefined ? reject('invalid', 'must be a range such as 10.1.2.0/24') : undefined;
}

function checkAttributes(text: string): Rejection | undefined {
  const attributes = parseAttributes(text);
  return isRejection(attributes) ? attributes : undefined;
}

function checkIsolation(names: readonly string[]): Rejection | undefined {
  if (names.length === 0) return reject('invalid', 'must name at least one isolator');
  const isolation = parseIsolation(names);
  return isRejection(isolation) ? isolation : undefined;
}

function checkCgroupsRoot(name: string): Rejection | undefined {
  const isPlain =
    name !== '' && !name.startsWith('/') && name.split('/').every((part) => part !== '' && !part.startsWith('.'));
  return isPlain ? undefined : reject('invalid', 'must be a relative directory without . and ..');
}
