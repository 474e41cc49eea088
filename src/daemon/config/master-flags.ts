/** The flags of `mesoctl master start`, one row each: names, defaults and limits as in Mesos (src/wire/proto/DESIGN.md#flags). */
import { hostname } from 'node:os';
import { type FlagTable, flagWithDefault, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';
import { isRejection, type Rejection } from '../../base/rejection.js';
import { validateResourceSpelling } from '../../offers/resources/amount-text.js';
import { Resources } from '../../offers/resources/resources.js';
import { AUTHENTICATION_FLAGS } from './authentication-flags.js';
import { AUTHORIZATION_FLAGS } from './authorization-flags.js';
import * as daemonKinds from './flag-kinds.js';
import { SERVICES_FLAGS } from './services-flags.js';
import { sharedFlags, validateRoleNames } from './shared-flags.js';
import { ZOOKEEPER_FLAGS } from './zookeeper-flags.js';

const MINUTE_MS = 60_000;
const SORTERS = kinds.oneOf(['drf', 'random']);

export const MASTER_FLAGS = {
  ...sharedFlags('master', 5050),
  ...AUTHENTICATION_FLAGS,
  ...AUTHORIZATION_FLAGS,
  ...SERVICES_FLAGS,
  name: flagWithDefault(
    {
      name: 'name',
      summary: 'unique name of this master in its cluster',
      kind: daemonKinds.memberName,
      group: 'raft',
    },
    () => defaultMemberName(),
  ),
  peers: optionalFlag({
    name: 'peers',
    summary: 'initial masters of a new cluster and their Raft addresses, including this one; must match on all of them',
    kind: daemonKinds.namedAddresses,
    group: 'raft',
  }),
  join: optionalFlag({
    name: 'join',
    summary: 'Raft address of a master in the cluster to join',
    kind: daemonKinds.address,
    group: 'raft',
  }),
  joinHttp: optionalFlag({
    name: 'join-http',
    summary: 'API address of a master in the cluster to join, for --token (default: the --join address, port minus 10)',
    kind: daemonKinds.address,
    group: 'raft',
  }),
  securityFile: optionalFlag({
    name: 'security-file',
    summary: 'CA for a new secured cluster, from "mesoctl security init" or "export" (default: generated)',
    kind: kinds.path,
    group: 'security',
  }),
  raftIp: optionalFlag({
    name: 'raft-ip',
    summary: 'address to listen on for other masters (default: --ip)',
    kind: daemonKinds.ip,
    group: 'raft',
  }),
  raftPort: optionalFlag({
    name: 'raft-port',
    summary: 'port to listen on for other masters (default: --port plus 10)',
    kind: kinds.port,
    group: 'raft',
  }),
  raftAdvertiseIp: optionalFlag({
    name: 'raft-advertise-ip',
    summary: 'address advertised to other masters (default: --advertise-ip or --raft-ip)',
    kind: daemonKinds.ip,
    group: 'raft',
  }),
  raftReads: flagWithDefault(
    {
      name: 'raft-reads',
      summary: 'consistency mode for reads of the cluster state: confirm with a quorum, or rely on a clock-based lease',
      kind: kinds.oneOf(['quorum', 'lease']),
      group: 'raft',
    },
    'quorum',
  ),
  cluster: optionalFlag({
    name: 'cluster',
    summary: 'display name of the cluster',
    kind: kinds.text,
    group: 'cluster',
  }),
  ...ZOOKEEPER_FLAGS,
  whitelist: optionalFlag({
    name: 'whitelist',
    summary: 'file of agent hostnames to offer, one per line; reloaded every 5 s',
    kind: kinds.path,
    group: 'cluster',
  }),
  requireAgentDomain: flagWithDefault(
    {
      name: 'require-agent-domain',
      summary: 'reject agents without a fault domain',
      kind: kinds.boolean,
      group: 'cluster',
    },
    'false',
  ),
  rootSubmissions: flagWithDefault(
    {
      name: 'root-submissions',
      summary: 'accept frameworks, tasks and containers whose user is root',
      kind: kinds.boolean,
      group: 'cluster',
    },
    'true',
  ),
  relayAgents: optionalFlag({
    name: 'relay-agents',
    summary: 'keep agent connections across leader changes and relay them to the leader (default: in secured clusters)',
    kind: kinds.boolean,
    group: 'cluster',
  }),
  v0Drivers: flagWithDefault(
    {
      name: 'v0-drivers',
      summary: 'accept frameworks that use the v0 driver (MesosSchedulerDriver)',
      kind: kinds.boolean,
      group: 'cluster',
    },
    'true',
  ),
  requirePeerAddressIpMatch: flagWithDefault(
    {
      name: 'require-peer-address-ip-match',
      summary: 'connect to a driver only at its source address; disable for NAT',
      kind: kinds.boolean,
      group: 'cluster',
    },
    'true',
  ),
  roles: optionalFlag({
    name: 'roles',
    summary: 'roles that frameworks may use in addition to * (default: any)',
    kind: kinds.list('ROLE,...', validateRoleNames),
    group: 'offers',
  }),
  weights: flagWithDefault(
    {
      name: 'weights',
      summary: 'initial role weights, used until changed through the API',
      kind: daemonKinds.weights,
      group: 'offers',
    },
    '',
  ),
  allocationIntervalMs: flagWithDefault(
    {
      name: 'allocation-interval',
      summary: 'interval between allocations of declined resources',
      kind: kinds.duration({ min: 1 }),
      group: 'offers',
    },
    '1secs',
  ),
  offerTimeoutMs: optionalFlag({
    name: 'offer-timeout',
    summary: 'rescind an offer after this time (default: never)',
    kind: kinds.duration({ min: 1 }),
    group: 'offers',
  }),
  rescindHeldOffersAfterMs: optionalFlag({
    name: 'rescind-held-offers-after',
    summary:
      'rescind offers older than this while a framework without offers is waiting (default: 30secs for a team, otherwise never)',
    kind: kinds.duration({ min: 1000 }),
    group: 'offers',
  }),
  claims: flagWithDefault(
    {
      name: 'claims',
      summary: 'let frameworks claim resources, which gangs and preemption need',
      kind: kinds.boolean,
      group: 'offers',
    },
    'true',
  ),
  preemptionGraceMs: flagWithDefault(
    {
      name: 'preemption-grace',
      summary: 'maximum grace period of a preempted task',
      kind: kinds.duration(),
      group: 'offers',
    },
    '2mins',
  ),
  longRunningFrameworks: optionalFlag({
    name: 'long-running-frameworks',
    summary: 'names or ids of frameworks whose tasks are services, for which no claim waits',
    kind: kinds.list('FRAMEWORK,...', () => undefined),
    group: 'offers',
  }),
  maxOfferFraction: optionalFlag({
    name: 'max-offer-fraction',
    summary: 'maximum fraction of an agent that one offer includes as unreserved resources (default: all)',
    kind: kinds.fraction({ min: 0.001, max: 1 }),
    group: 'offers',
  }),
  maxOffersPerFramework: optionalFlag({
    name: 'max-offers-per-framework',
    summary: 'maximum outstanding offers per framework (default: no limit)',
    kind: kinds.integer({ min: 1, max: 1_000_000 }),
    group: 'offers',
  }),
  storeLimitBytes: flagWithDefault(
    {
      name: 'store-limit',
      summary: "maximum total size of framework data in the key-value store; the leader's setting applies",
      kind: kinds.size({ min: 1024 ** 2, max: 1024 ** 3 }),
      group: 'limits',
    },
    '256MB',
  ),
  imageStoreLimitBytes: flagWithDefault(
    {
      name: 'image-store-limit',
      summary: "maximum uncompressed size of all pushed images; the leader's setting applies",
      kind: kinds.size({ min: 0, max: 1024 ** 4 }),
      group: 'limits',
    },
    '20GB',
  ),
  offerConstraintsRe2MaxMem: flagWithDefault(
    {
      name: 'offer-constraints-re2-max-mem',
      summary: 'maximum length of a regular expression in an offer constraint',
      kind: kinds.size({ min: 1, max: 1_048_576, bareBytes: 1 }),
      group: 'limits',
    },
    '4096',
  ),
  offerConstraintsRe2MaxProgramSize: flagWithDefault(
    {
      name: 'offer-constraints-re2-max-program-size',
      summary: 'maximum size of a regular expression in an offer constraint, in instructions',
      kind: kinds.integer({ min: 1, max: 100_000 }),
      group: 'limits',
    },
    '100',
  ),
  minAllocatableResources: flagWithDefault(
    {
      name: 'min-allocatable-resources',
      summary: 'minimum resources in an offer; separate alternatives with |',
      kind: kinds.textOf(
        'RESOURCES|...',
        'sets of resources separated by |, for example cpus:0.01|mem:32',
        checkMinimum,
      ),
      group: 'offers',
    },
    'cpus:0.01|mem:32',
  ),
  roleSorter: flagWithDefault(
    {
      name: 'role-sorter',
      summary: 'order in which roles get offers',
      kind: SORTERS,
      group: 'offers',
      aliases: ['user-sorter'],
    },
    'drf',
  ),
  frameworkSorter: flagWithDefault(
    {
      name: 'framework-sorter',
      summary: 'order in which the frameworks of a role get offers',
      kind: SORTERS,
      group: 'offers',
    },
    'drf',
  ),
  fairSharingExcludedResourceNames: flagWithDefault(
    {
      name: 'fair-sharing-excluded-resource-names',
      summary: 'resources to exclude from fair sharing',
      kind: kinds.list('NAME,...', (names) => names.map(validateResourceSpelling).find(isRejection)),
      group: 'offers',
    },
    '',
  ),
  filterGpuResources: flagWithDefault(
    {
      name: 'filter-gpu-resources',
      summary: 'offer agents with GPUs only to frameworks that request GPUs',
      kind: kinds.boolean,
      group: 'offers',
    },
    'true',
  ),
  agentPingTimeoutMs: flagWithDefault(
    {
      name: 'agent-ping-timeout',
      summary: 'time to wait for an agent to answer a ping',
      kind: kinds.duration({ min: 1000, max: 15 * MINUTE_MS }),
      group: 'limits',
      aliases: ['slave-ping-timeout'],
    },
    '15secs',
  ),
  maxAgentPingTimeouts: flagWithDefault(
    {
      name: 'max-agent-ping-timeouts',
      summary: 'consecutive missed pings before an agent is marked unreachable',
      kind: kinds.integer({ min: 1, max: 1_000_000 }),
      group: 'limits',
      aliases: ['max-slave-ping-timeouts'],
    },
    '5',
  ),
  agentReregisterTimeoutMs: flagWithDefault(
    {
      name: 'agent-reregister-timeout',
      summary: 'time for agents to reregister after a leader change or disconnection',
      kind: kinds.duration({ min: 1000 }),
      group: 'limits',
      aliases: ['slave-reregister-timeout'],
    },
    '10mins',
  ),
  agentRemovalRateLimit: optionalFlag({
    name: 'agent-removal-rate-limit',
    summary: 'maximum rate at which agents are marked unreachable (default: no limit)',
    kind: kinds.rate,
    group: 'limits',
    aliases: ['slave-removal-rate-limit'],
  }),
  recoveryAgentRemovalLimitPercent: flagWithDefault(
    {
      name: 'recovery-agent-removal-limit',
      summary: 'stop if more than this percentage of agents fails to reregister after a leader change',
      kind: kinds.percent,
      group: 'limits',
      aliases: ['recovery-slave-removal-limit'],
    },
    '100%',
  ),
  allocatorAgentRecoveryFactor: flagWithDefault(
    {
      name: 'allocator-agent-recovery-factor',
      summary: 'with quotas, the fraction of agents that must reregister after a leader change before offers resume',
      kind: kinds.fraction({ min: 0, max: 1 }),
      group: 'limits',
    },
    '0.8',
  ),
  allocatorRecoveryTimeoutMs: flagWithDefault(
    {
      name: 'allocator-recovery-timeout',
      summary: 'with quotas, the maximum time that offers wait for agents after a leader change',
      kind: kinds.duration(),
      group: 'limits',
    },
    '10mins',
  ),
  registryGcIntervalMs: flagWithDefault(
    {
      name: 'registry-gc-interval',
      summary: 'interval between removals of old agents from the cluster state',
      kind: kinds.duration({ min: 1000 }),
      group: 'storage',
    },
    '15mins',
  ),
  registryMaxAgentAgeMs: flagWithDefault(
    {
      name: 'registry-max-agent-age',
      summary: 'remove unreachable and gone agents from the cluster state after this time',
      kind: kinds.duration({ min: 1000 }),
      group: 'storage',
    },
    '2weeks',
  ),
  registryMaxAgentCount: flagWithDefault(
    {
      name: 'registry-max-agent-count',
      summary: 'maximum unreachable and gone agents in the cluster state; the oldest are removed first',
      kind: kinds.integer({ min: 0 }),
      group: 'storage',
    },
    '102400',
  ),
  maxCompletedFrameworks: flagWithDefault(
    {
      name: 'max-completed-frameworks',
      summary: 'completed frameworks kept in memory',
      kind: kinds.integer({ min: 0, max: 1_000_000 }),
      group: 'limits',
    },
    '50',
  ),
  maxCompletedTasksPerFramework: flagWithDefault(
    {
      name: 'max-completed-tasks-per-framework',
      summary: 'completed tasks kept in memory, per framework',
      kind: kinds.integer({ min: 0, max: 1_000_000 }),
      group: 'limits',
    },
    '1000',
  ),
  maxUnreachableTasksPerFramework: flagWithDefault(
    {
      name: 'max-unreachable-tasks-per-framework',
      summary: 'unreachable tasks kept in memory, per framework',
      kind: kinds.integer({ min: 0, max: 1_000_000 }),
      group: 'limits',
    },
    '1000',
  ),
  publishPerFrameworkMetrics: flagWithDefault(
    {
      name: 'publish-per-framework-metrics',
      summary: 'publish per-framework metrics; their number grows with the number of frameworks',
      kind: kinds.boolean,
      group: 'limits',
    },
    'true',
  ),
  maxOperatorEventStreamSubscribers: flagWithDefault(
    {
      name: 'max-operator-event-stream-subscribers',
      summary: 'maximum operator event streams; exceeding it closes the oldest',
      kind: kinds.integer({ min: 1, max: 1_000_000 }),
      group: 'limits',
    },
    '1000',
  ),
} as const satisfies FlagTable;

function checkMinimum(text: string): Rejection | undefined {
  return text
    .split('|')
    .filter((part) => part.trim() !== '')
    .map((part) => Resources.parse(part))
    .find(isRejection);
}

/**
 * Returns the default member name: the host name with invalid characters replaced. Host names can be arbitrary, such as
 * "(none)" on an unnamed machine.
 */
export function defaultMemberName(machine: string = hostname()): string {
  return (
    machine
      .replaceAll(/[^A-Za-z0-9._-]/g, '-')
      .replace(/^[._-]+/, '')
      .slice(0, 63)
      .replace(/-+$/, '') || 'master'
  );
}
