/** The flags of `mesoctl agent join`, one row each: names, defaults and limits as in Mesos (src/wire/proto/DESIGN.md#flags). */

import { type FlagKind, type FlagTable, flagWithDefault, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { parseSubnet } from '../../base/subnet.js';
import { parseSize } from '../../base/text/size.js';
import { isIpAddress } from '../../net/ip.js';
import { parseAttributes } from '../../offers/resources/attributes.js';
import { Resources } from '../../offers/resources/resources.js';
import { validateContainerizersFlag } from '../../runtime/containerizer-names.js';
import { ISOLATOR_FLAGS } from '../../runtime/isolators/definitions.js';
import { parseIsolation } from '../../runtime/isolators/parse-isolation.js';
import { RATE_UNITS } from '../../wire/rate-limits.js';
import { validateRole } from '../../wire/validation/roles.js';
import { AGENT_ACCESS_FLAGS } from './agent-access-flags.js';
import { AGENT_IMAGE_FLAGS } from './agent-image-flags.js';
import * as daemonKinds from './flag-kinds.js';
import * as imageKinds from './image-kinds.js';
import { sharedFlags } from './shared-flags.js';

const MINUTE_MS = 60_000;

/** The path must be absolute, because executors open it from their own sandboxes. */
const absolutePath: FlagKind<string> = {
  label: 'PATH',
  allowed: 'an absolute path',
  isPath: true,
  parse: (text) => (/^\/[^\0]+$/.test(text) ? text : reject('invalid', 'must be an absolute path')),
};

const bytesPerSecond: FlagKind<number> = {
  label: 'SIZE',
  allowed: 'bytes per second from 1KB to 11GB, for example 10MB, or 0 for no limit',
  parse(text) {
    const bytes = parseSize(text, { bareBytes: 1 });
    const { max, min } = RATE_UNITS.net_out;
    const isValid = !isRejection(bytes) && (bytes === 0 || (bytes >= min && bytes <= max));
    return isValid ? Math.round(bytes) : reject('invalid', `must be ${bytesPerSecond.allowed}`);
  },
};

export const AGENT_FLAGS = {
  ...sharedFlags('agent', 5051),
  ...AGENT_ACCESS_FLAGS,
  masters: optionalFlag({
    name: 'master',
    summary: 'master addresses; an alternative to the argument',
    kind: daemonKinds.masters,
    group: 'cluster',
  }),
  resources: optionalFlag({
    name: 'resources',
    summary: 'resources to offer, as name(role):value;... or a JSON array (default: detected)',
    kind: kinds.textOf('RESOURCES', 'resources, for example cpus:4;mem:8192;ports:[31000-32000]', checkResources),
    group: 'cluster',
  }),
  attributes: optionalFlag({
    name: 'attributes',
    summary: 'agent attributes, as name:value;...',
    kind: {
      ...kinds.textOf('ATTRIBUTES', 'attributes, for example rack:b2;ssd:1', checkAttributes),
      warningFor: attributesWarning,
    },
    group: 'cluster',
  }),
  defaultRole: flagWithDefault(
    {
      name: 'default-role',
      summary: 'role for resources that do not specify one',
      kind: kinds.textOf('ROLE', 'a role name', validateRole),
      group: 'cluster',
    },
    '*',
  ),
  containerizers: flagWithDefault(
    {
      name: 'containerizers',
      summary: 'comma-separated containerizers to enable: mesos, docker (Docker Engine), lxc',
      kind: kinds.list('NAME,...', validateContainerizersFlag),
      group: 'isolation',
    },
    'mesos',
  ),
  isolation: optionalFlag({
    name: 'isolation',
    summary: 'comma-separated isolators; auto (default) selects the strongest available, never weaker than before',
    kind: kinds.list('NAME,...', checkIsolation),
    group: 'isolation',
  }),
  cgroupsRoot: flagWithDefault(
    {
      name: 'cgroups-root',
      summary: 'parent cgroup of containers, relative to the cgroup v2 mount; a second agent uses a child of it',
      kind: kinds.textOf('DIR', 'a directory below the cgroup v2 mount, for example mesos', checkCgroupsRoot),
      group: 'isolation',
    },
    'mesos',
  ),
  resourceEstimator: flagWithDefault(
    {
      name: 'resource-estimator',
      summary: 'estimator of revocable resources; pressure measures what tasks leave unused',
      kind: kinds.oneOf(['none', 'fixed', 'pressure'], { org_apache_mesos_fixedresourceestimator: 'fixed' }),
      group: 'revocable',
    },
    'none',
  ),
  oversubscribedResources: optionalFlag({
    name: 'oversubscribed-resources',
    summary: 'revocable resources to offer with --resource-estimator=fixed; the maximum with pressure',
    kind: kinds.textOf('RESOURCES', 'unreserved resources, for example cpus:4;mem:8192', checkOversubscribed),
    group: 'revocable',
  }),
  oversubscribedResourcesIntervalMs: flagWithDefault(
    {
      name: 'oversubscribed-resources-interval',
      summary: 'interval between estimates of revocable resources',
      kind: kinds.duration({ min: 1 }),
      group: 'revocable',
    },
    '15secs',
  ),
  qosController: flagWithDefault(
    {
      name: 'qos-controller',
      summary:
        'controller that reclaims revocable resources: pressure when other tasks need them, load above a threshold',
      kind: kinds.oneOf(['none', 'load', 'pressure'], { org_apache_mesos_loadqoscontroller: 'load' }),
      group: 'revocable',
    },
    'none',
  ),
  qosCorrectionIntervalMinMs: flagWithDefault(
    {
      name: 'qos-correction-interval-min',
      summary: 'minimum interval between checks for resources to reclaim (never below 2secs)',
      kind: kinds.duration({ min: 0 }),
      group: 'revocable',
    },
    '0secs',
  ),
  qosLoad5Threshold: optionalFlag({
    name: 'qos-load5-threshold',
    summary: '5-minute load average above which --qos-controller=load reclaims all revocable resources',
    kind: kinds.fraction({ min: 0, max: 100_000 }),
    group: 'revocable',
  }),
  qosLoad15Threshold: optionalFlag({
    name: 'qos-load15-threshold',
    summary: '15-minute load average above which --qos-controller=load reclaims all revocable resources',
    kind: kinds.fraction({ min: 0, max: 100_000 }),
    group: 'revocable',
  }),
  ...ISOLATOR_FLAGS,
  switchUser: flagWithDefault(
    {
      name: 'switch-user',
      summary: "run tasks as the task's or framework's user instead of the agent's",
      kind: kinds.boolean,
      group: 'tasks',
    },
    'true',
  ),
  executorEnvironmentVariables: flagWithDefault(
    {
      name: 'executor-environment-variables',
      summary: 'environment variables for all executors and command tasks',
      kind: daemonKinds.environmentVariables,
      group: 'tasks',
    },
    '{}',
  ),
  v0Drivers: flagWithDefault(
    {
      name: 'v0-drivers',
      summary: 'accept executors that use the v0 driver (MesosExecutorDriver) in addition to the v1 API',
      kind: kinds.boolean,
      group: 'tasks',
    },
    'true',
  ),
  nativeJavaLibrary: optionalFlag({
    name: 'native-java-library',
    summary: 'path of libmesos.so on this host, for executors and tasks that load it and have no image',
    kind: absolutePath,
    group: 'tasks',
  }),
  executorShutdownGracePeriodMs: flagWithDefault(
    {
      name: 'executor-shutdown-grace-period',
      summary: 'time to wait for an executor to shut down before killing it',
      kind: kinds.duration({ min: 0 }),
      group: 'tasks',
    },
    '5secs',
  ),
  executorRegistrationTimeoutMs: flagWithDefault(
    {
      name: 'executor-registration-timeout',
      summary: 'time to wait for an executor to subscribe after launch',
      kind: kinds.duration({ min: 1000 }),
      group: 'tasks',
    },
    '1mins',
  ),
  executorReregistrationTimeoutMs: flagWithDefault(
    {
      name: 'executor-reregistration-timeout',
      summary: 'maximum executor retry interval; a restarted agent waits 15 times as long for executors',
      kind: kinds.duration({ min: 1, max: 15_000 }),
      group: 'tasks',
    },
    '2secs',
  ),
  recoveryTimeoutMs: flagWithDefault(
    {
      name: 'recovery-timeout',
      summary: 'time that executors wait for their agent before exiting',
      kind: kinds.duration({ min: 1000 }),
      group: 'tasks',
    },
    '15mins',
  ),
  recover: flagWithDefault(
    {
      name: 'recover',
      summary: 'what to do with tasks that still run: reconnect to them, or stop them and exit (cleanup)',
      kind: kinds.oneOf(['reconnect', 'cleanup']),
      group: 'tasks',
    },
    'reconnect',
  ),
  reconfigurationPolicy: flagWithDefault(
    {
      name: 'reconfiguration-policy',
      summary: 'configuration changes allowed across restarts without a new agent id',
      kind: kinds.oneOf(['equal', 'additive']),
      group: 'tasks',
    },
    'equal',
  ),
  maxLogSizeBytes: flagWithDefault(
    {
      name: 'max-log-size',
      summary: 'size at which stdout and stderr of a task are rotated',
      kind: kinds.size({ min: 4096 }),
      group: 'tasks',
    },
    '10MB',
  ),
  maxLogFiles: flagWithDefault(
    {
      name: 'max-log-files',
      summary: 'rotated files to keep per stream; stdout.1 is the newest',
      kind: kinds.integer({ min: 0, max: 1000 }),
      group: 'tasks',
    },
    '5',
  ),
  fetcherCacheDir: optionalFlag({
    name: 'fetcher-cache-dir',
    summary: 'cache directory for fetched files (default: in the work directory)',
    kind: kinds.path,
    group: 'storage',
  }),
  fetcherCacheSizeBytes: flagWithDefault(
    {
      name: 'fetcher-cache-size',
      summary: 'maximum total size of the fetcher cache',
      kind: kinds.size({ min: 0 }),
      group: 'storage',
    },
    '2GB',
  ),
  fetcherStallTimeoutMs: flagWithDefault(
    {
      name: 'fetcher-stall-timeout',
      summary: 'fail a download that stays below one byte per second for this long',
      kind: kinds.duration({ min: 1000 }),
      group: 'tasks',
    },
    '1mins',
  ),
  fetcherCommands: flagWithDefault(
    {
      name: 'fetcher-commands',
      summary: 'sh commands that fetch other URI schemes; each writes the contents of "$URI" to stdout',
      kind: daemonKinds.commandsByScheme,
      group: 'tasks',
    },
    '{}',
  ),
  frameworksHome: optionalFlag({
    name: 'frameworks-home',
    summary: 'base directory for task URIs that are relative paths',
    kind: kinds.path,
    group: 'tasks',
  }),
  dockerSocket: flagWithDefault(
    {
      name: 'docker-socket',
      summary: 'Docker Engine socket for --containerizers=docker',
      kind: imageKinds.dockerEndpoint,
      group: 'tasks',
    },
    '/var/run/docker.sock',
  ),
  dockerStopTimeoutMs: flagWithDefault(
    {
      name: 'docker-stop-timeout',
      summary: 'minimum grace period of Docker tasks that have no kill policy',
      kind: kinds.duration({ min: 0 }),
      group: 'tasks',
    },
    '0ns',
  ),
  ...AGENT_IMAGE_FLAGS,
  volumeCreationDirs: optionalFlag({
    name: 'host-path-volume-force-creation',
    summary: 'directories under which missing host paths of volumes are created',
    kind: kinds.directories,
    group: 'tasks',
  }),
  csiPluginConfigDir: optionalFlag({
    name: 'csi-plugin-config-dir',
    summary: 'directory with a JSON file for each CSI plugin, read at startup (default: no plugins)',
    // An empty value selects no directory. Earlier releases accepted it.
    kind: { ...kinds.path, parse: (text: string) => (text === '' ? text : kinds.path.parse(text)) },
    group: 'tasks',
  }),
  volumeDriverDirs: flagWithDefault(
    {
      name: 'volume-driver-dirs',
      summary: 'directories with the sockets and spec files of Docker volume drivers',
      kind: kinds.directories,
      group: 'tasks',
    },
    '/run/docker/plugins:/etc/docker/plugins:/usr/lib/docker/plugins',
  ),
  networkCniConfigDir: optionalFlag({
    name: 'network-cni-config-dir',
    summary: 'directory of CNI network configurations; reloaded on change (/etc/cni/net.d)',
    kind: kinds.path,
    group: 'tasks',
  }),
  networkCniPluginsDirs: optionalFlag({
    name: 'network-cni-plugins-dir',
    summary: 'directories of CNI plugins (/opt/cni/bin, /usr/lib/cni, /usr/libexec/cni)',
    kind: kinds.directories,
    group: 'tasks',
  }),
  networkBridgeSubnet: optionalFlag({
    name: 'network-bridge-subnet',
    summary: 'subnet for tasks on the "bridge" network (default: one that this host does not use)',
    kind: kinds.textOf('ADDRESS/BITS', 'an IPv4 subnet in CIDR notation, for example 10.1.2.0/24', checkSubnet),
    group: 'tasks',
  }),
  egressRateLimit: optionalFlag({
    name: 'egress-rate-limit-per-container',
    summary: 'highest rate at which each container on the "bridge" network sends (default: no limit)',
    kind: bytesPerSecond,
    group: 'tasks',
  }),
  ingressRateLimit: optionalFlag({
    name: 'ingress-rate-limit-per-container',
    summary: 'highest rate at which each container on the "bridge" network receives (default: no limit)',
    kind: bytesPerSecond,
    group: 'tasks',
  }),
  publishedPortSources: optionalFlag({
    name: 'published-port-sources',
    summary: "addresses and subnets that may connect to containers' published ports (default: all)",
    kind: {
      ...kinds.list('SUBNET,...', checkPortSources),
      allowed: 'comma-separated IP addresses and subnets, for example 10.0.0.0/16,192.0.2.7',
    },
    group: 'tasks',
  }),
  registrationBackoffFactorMs: flagWithDefault(
    {
      name: 'registration-backoff-factor',
      summary: 'upper limit of the random delay before the first registration retry',
      kind: kinds.duration({ min: 1, max: MINUTE_MS }),
      group: 'limits',
    },
    '1secs',
  ),
  gcDelayMs: flagWithDefault(
    {
      name: 'gc-delay',
      summary: 'maximum time to keep sandboxes of terminated tasks',
      kind: kinds.duration({ min: 0 }),
      group: 'storage',
    },
    '1weeks',
  ),
  gcDiskHeadroom: flagWithDefault(
    {
      name: 'gc-disk-headroom',
      summary: 'fraction of the disk to keep free by deleting sandboxes early',
      kind: kinds.fraction({ min: 0, max: 1 }),
      group: 'storage',
    },
    '0.1',
  ),
  diskWatchIntervalMs: flagWithDefault(
    {
      name: 'disk-watch-interval',
      summary: 'interval between checks of free disk space',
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
function checkOversubscribed(text: string): Rejection | undefined {
  const resources = Resources.parse(text);
  if (isRejection(resources)) return resources;
  const isPlain = resources.entries.every(({ kind }) => kind.reservations.length === 0 && kind.disk === undefined);
  return isPlain ? undefined : reject('invalid', 'must not include roles or disk info');
}

function checkSubnet(text: string): Rejection | undefined {
  return parseSubnet(text) === undefined ? reject('invalid', 'must be an IPv4 subnet such as 10.1.2.0/24') : undefined;
}

function checkPortSources(sources: readonly string[]): Rejection | undefined {
  if (sources.length === 0) return reject('invalid', 'must name a source; 127.0.0.1 admits no other machine');
  const invalid = sources.find((source) => {
    const [, ipv6 = '', prefixLength = 0] = /^([\da-f]*:[\da-f:]*)(?:\/(0|[1-9]\d*))?$/i.exec(source) ?? [];
    return parseSubnet(source) === undefined && !(isIpAddress(ipv6) && Number(prefixLength) <= 128);
  });
  if (invalid === undefined) return undefined;
  return reject('invalid', `"${invalid}" is neither an IP address nor a subnet such as 10.1.2.0/24`);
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

function attributesWarning(attributes: string): string | undefined {
  const [, first] = /([^:;\n]+:[^:;\n]*,\s*[\w.-]+:[^;\n]*)/.exec(attributes) ?? [];
  return first && `"${first.trim()}" is parsed as a single attribute: separate attributes with ";"`;
}
