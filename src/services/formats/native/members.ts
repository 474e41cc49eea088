/**
 * Converts `members` and `leader` to an app's stored fields, and back. The defaults that `members` changes are stored
 * like written values, so the scheduler needs no second set. Pure.
 */
import type { AppSpec, HealthCheck, LeaderCheck, PortDefinition, PortMapping } from '../../spec/app-spec.js';
import { declaredPortsOf } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { AppDocument } from './document-schema.js';
import { compact, type DraftBuilder } from './draft-builder.js';
import { DEFAULT_HEALTH } from './health.js';
import { DURATION, formatUnlessDefault, wholeAmountOf } from './units.js';

type Port = PortDefinition | PortMapping;

const DEFAULT_LEADER_INTERVAL_SECONDS = 1;
const ONE_AT_A_TIME = 'members stop one at a time, and only while all the others are ready: remove this key';

/** Returns the document with `instances` and the defaults of `members` written out. */
export function withMemberDefaults(app: AppDocument, builder: DraftBuilder): AppDocument {
  const { health, instances, members, rollout = {}, unique = 'hostname' } = app;
  if (members === undefined) return app;
  if (instances !== undefined)
    builder.fail(['instances'], '"members" already sets the number, and members do not autoscale: remove this key');
  for (const key of ['min_ready', 'max_extra'] as const)
    if (rollout[key] !== undefined) builder.fail(['rollout', key], ONE_AT_A_TIME);
  const hasProbe = health && (health.http ?? health.https ?? health.tcp ?? health.cmd) !== undefined;
  return {
    ...app,
    instances: members,
    unique,
    health: hasProbe ? { failures: 0, ...health } : health,
    rollout: { drain: '0s', ...rollout, min_ready: '0%', max_extra: '0%' },
  };
}

/** Returns the TCP check that accompanies a member's command, because a dead agent reports no failure of the command. */
export function companionChecksOf(check: HealthCheck | undefined, ports: readonly Port[]): HealthCheck[] {
  const portIndex = ports.findIndex(isTcpPort);
  if (check?.protocol !== 'COMMAND' || portIndex === -1) return [];
  const { command: _, ...times } = check;
  return [{ ...times, protocol: 'TCP', portIndex, maxConsecutiveFailures: 0 }];
}

export function expandLeader({ leader }: AppDocument, ports: readonly Port[], builder: DraftBuilder) {
  if (leader === undefined) return undefined;
  const { http, https, interval, port } = leader;
  const path = http ?? https;
  if (path === undefined || (http !== undefined && https !== undefined))
    return builder.fail(['leader'], 'needs exactly one of "http" and "https", as in {http: /primary}');
  const portIndex = ports.findIndex((one) => isTcpPort(one) && [undefined, one.name, numberOf(one)].includes(port));
  if (portIndex === -1)
    return port === undefined
      ? builder.fail(['leader'], 'the check needs a TCP port: add "ports", as in {http: 8000}')
      : builder.fail(['leader', 'port'], `the app has no TCP port ${port}: add it to "ports"`);
  const intervalSeconds = wholeAmountOf(DURATION, interval) ?? DEFAULT_LEADER_INTERVAL_SECONDS;
  if (intervalSeconds < 1) return builder.fail(['leader', 'interval'], 'must be at least 1s');
  return { protocol: http === undefined ? 'HTTPS' : 'HTTP', path, portIndex, intervalSeconds } satisfies LeaderCheck;
}

/** Returns the health checks that a document has to state. */
export function writtenChecksOf(spec: AppSpec): readonly HealthCheck[] {
  const [first, ...others] = spec.healthChecks;
  const [companion] = spec.hasMembers ? companionChecksOf(first, declaredPortsOf(spec)) : [];
  return first && companion && isDeepEqual(others[0], companion) ? [first, ...others.slice(1)] : spec.healthChecks;
}

/** Rewrites the printed document of an app with members. The inverse of `withMemberDefaults` and `expandLeader`. */
export function printMembers(printed: AppDocument, spec: AppSpec): AppDocument {
  if (spec.hasMembers !== true) return printed;
  const { health, rollout = {}, unique } = printed;
  const { max_extra: _extra, min_ready: _ready, ...pacing } = rollout;
  const drain = formatUnlessDefault(DURATION, spec.rollout?.drainSeconds, 0);
  const changes = {
    members: spec.instances,
    health: health && compact({ ...health, failures: health.failures ?? DEFAULT_HEALTH.failures }, { failures: 0 }),
    leader: spec.leader && printLeader(spec.leader, declaredPortsOf(spec)),
    unique: unique === 'hostname' ? undefined : unique,
    rollout: compact({ ...pacing, drain }),
  };
  // `members` takes the position of `instances`.
  const entries = Object.entries(printed).map(([key, value]) => [key === 'instances' ? 'members' : key, value]);
  return { ...compact({ ...Object.fromEntries(entries), ...changes }), ...(unique === undefined && { unique: [] }) };
}

function printLeader({ intervalSeconds, path, portIndex, protocol }: LeaderCheck, ports: readonly Port[]) {
  const port = portIndex === ports.findIndex(isTcpPort) ? undefined : ports[portIndex];
  return compact({
    [protocol.toLowerCase()]: path,
    port: port && (port.name ?? numberOf(port)),
    interval: formatUnlessDefault(DURATION, intervalSeconds, DEFAULT_LEADER_INTERVAL_SECONDS),
  });
}

function isTcpPort({ protocol }: Port): boolean {
  return protocol !== 'udp';
}

function numberOf(port: Port): number {
  return 'containerPort' in port ? port.containerPort : port.port;
}
