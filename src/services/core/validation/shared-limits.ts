/** The cluster-wide limits on what the definitions of apps declare. They are checked before anything is allocated. */

import { groupBy } from '../../../base/group-by.js';
import { formatBytes } from '../../../base/text/format.js';
import {
  type BoundRoles,
  countLimit,
  findExceededLimit,
  findExceededRoleShare,
  findExceededTeamShare,
  isBoundTo,
  readShares,
  type SharedLimit,
  teamShareOf,
} from '../../../security/rules/shares.js';
import { type Teams, teamOf, teamsOf } from '../../../security/rules/teams.js';
import { isNearLimit, type Reading } from '../../../wire/monitored-limits.js';
import { SCOPE_WIRE_LIMITS } from '../../../wire/scopes.js';
import { SERVICE_PORT_RANGE } from '../../../wire/service-port-range.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isOnHostNetwork } from '../../spec/app-traits.js';
import { countServicePorts, servicePortsOf } from '../../spec/network/service-ports.js';
import { maxInstancesOf } from '../../spec/rules/autoscale-rules.js';
import { measureDefinition } from '../../spec/rules/definition-size.js';
import type { ServicesView } from '../model/view.js';
import type { JobChange } from '../protocol/job-protocol.js';
import type { AppChange, AppChangeResult } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';
import { countDeclaredEntries, countScopes, countVipLabels } from './scope-conflicts.js';

interface DefinitionLimit extends SharedLimit {
  readonly status: 409 | 422;
  readonly fix: string;
  /** The count of several definitions never exceeds the sum of their single counts. */
  count(specs: readonly AppSpec[]): number;
}

function servicePortLimit(maxPort = SERVICE_PORT_RANGE.last): DefinitionLimit {
  const { first } = SERVICE_PORT_RANGE;
  return {
    ...countLimit(maxPort - first + 1, `service ports from ${first} to ${maxPort}`),
    status: 422,
    fix: 'Specify ports outside that range, delete apps, or raise --max-service-port on all masters',
    count: (specs) => countServicePorts(specs, maxPort),
  };
}

const LIMITS: readonly DefinitionLimit[] = [
  {
    ...countLimit(10_000, 'routes'),
    status: 409,
    fix: 'Remove some, or combine hosts with a wildcard',
    count: (specs) => specs.reduce((sum, { routes }) => sum + (routes?.length ?? 0), 0),
  },
  {
    ...countLimit(1_000, 'scopes'),
    status: 422,
    fix: 'Delete one, or use an existing one',
    count: (specs) => countScopes(specs).named,
  },
  {
    // This limit and the next stay below the masters' limits, to leave headroom for rollouts. If the masters' limits
    // were exceeded, they would refuse all of the scheduler's scopes.
    ...countLimit(SCOPE_WIRE_LIMITS.scopes - 2_000, 'roles with VIPs'),
    status: 422,
    fix: 'Use fewer roles',
    count: (specs) => countScopes(specs).withVips,
  },
  {
    ...countLimit(SCOPE_WIRE_LIMITS.entriesPerFramework * 0.75, 'names, ports and backends of scopes and VIPs'),
    status: 422,
    fix: 'Use fewer instances, ports or aliases',
    count: countDeclaredEntries,
  },
  { ...countLimit(100_000, 'VIP labels'), status: 422, fix: 'Remove some', count: countVipLabels },
];

/**
 * Estimated scheduler memory per instance. A running instance may use somewhat more, which is safe because only half of
 * the memory is budgeted.
 */
const INSTANCE_BYTES = 800;

/**
 * Limits definitions and instances to half of the scheduler's memory, leaving the rest for histories, jobs and
 * requests. The store's limit does not suffice, because it counts compressed sizes.
 */
function memoryLimit(memoryBytes: number): DefinitionLimit {
  return {
    max: memoryBytes / 2,
    reading: { item: 'scheduler memory', in_bytes: true },
    format: (bytes) => `${formatBytes(bytes)} of scheduler memory for definitions and instances`,
    status: 409,
    fix: 'Scale down or delete apps, or raise --services-memory on all masters',
    count: (specs) =>
      specs.reduce((sum, spec) => sum + measureDefinition(spec).bytes + maxInstancesOf(spec) * INSTANCE_BYTES, 0),
  };
}

/** Store capacity budgeted per instance. An instance's actual size in a stored page is 35 to 55 bytes. */
const INSTANCE_STORE_BYTES = 80;

/**
 * Limits the declared instances to what the store can hold. The store's own check misses waiting instances, which are
 * stored only once placed.
 */
function storeLimit(storeBytes: number): DefinitionLimit {
  return {
    ...countLimit(Math.floor(storeBytes / INSTANCE_STORE_BYTES), 'instances'),
    status: 409,
    fix: 'Scale down or delete apps, or raise --store-limit on all masters',
    count: (specs) => specs.reduce((sum, spec) => sum + maxInstancesOf(spec), 0),
  };
}

export type LimitSettings = Pick<ServicesContext['options'], 'maxServicePort' | 'memoryBytes' | 'storeBytes'>;

function listLimits({ maxServicePort, memoryBytes, storeBytes }: LimitSettings): readonly DefinitionLimit[] {
  return [
    servicePortLimit(maxServicePort),
    ...LIMITS,
    ...(memoryBytes === undefined ? [] : [memoryLimit(memoryBytes)]),
    ...(storeBytes === undefined ? [] : [storeLimit(storeBytes())]),
  ];
}

/** Yields the readings of each limit that are near it. Apps are visited only if their upper bounds are near it too. */
export function* generateSharedLimitReadings(
  settings: LimitSettings,
  { apps, teams }: ServicesView,
): Generator<Reading[]> {
  for (const [position, limit] of listLimits(settings).entries()) {
    const read = (amounts: Iterable<readonly [string, number]>) => {
      const uses = Array.from(amounts, ([id, used]) => ({ subject: { kind: 'role', id }, roles: [id], used }));
      const reading = { ...limit.reading, remedy: `${limit.fix}.` };
      return readShares({ ...limit, reading }, uses, teams).filter((one) => isNearLimit(one, 0));
    };
    const mayBeNear = read(apps.sumByRole(`limit ${position}`, (spec) => limit.count([spec]))).length > 0;
    const specs = mayBeNear ? [...apps.values()].flatMap(({ isDeleting, spec }) => (isDeleting ? [] : spec)) : [];
    const byRole = groupBy(specs, ({ role }) => role);
    yield read(Array.from(byRole, ([role, own]) => [role, limit.count(own)]));
  }
}

export function checkSharedLimits(
  { options, state: { apps, teams } }: ServicesContext,
  changes: readonly AppChange[],
  boundRoles: BoundRoles,
): AppChangeResult | undefined {
  const changed = changes.flatMap(({ spec }) => spec ?? []);
  const limits = listLimits(options).filter((limit, position) => {
    if (limit.count(changed) === 0) return false;
    const amountOf = (spec: AppSpec) => limit.count([spec]);
    const sums = new Map(apps.sumByRole(`limit ${position}`, amountOf));
    const add = (spec: AppSpec, sign: number) =>
      sums.set(spec.role, (sums.get(spec.role) ?? 0) + sign * amountOf(spec));
    for (const app of new Set(changes.map(({ id }) => apps.get(id)))) if (app && !app.isDeleting) add(app.spec, -1);
    for (const spec of changed) add(spec, 1);
    return mayExceed(limit, [...sums], { boundRoles, changed, teams });
  });
  if (limits.length === 0) return undefined;
  const replaced = new Set(changes.map(({ id }) => apps.get(id)?.spec));
  const before = [...apps.values()].filter(({ isDeleting }) => !isDeleting).map(({ spec }) => spec);
  const after = before.filter((spec) => !replaced.has(spec)).concat(changed);
  const ofTeams = teamsOf(
    teams,
    changed.map(({ role }) => role),
  ).map((team) => {
    const isOwn = ({ role }: AppSpec) => teamOf(teams, role) === team;
    return { team, had: before.filter(isOwn), has: after.filter(isOwn) };
  });
  for (const limit of limits) {
    const usageOf = (specs: readonly AppSpec[]) => ({
      total: limit.count(specs),
      own: boundRoles === undefined ? 0 : limit.count(specs.filter(({ role }) => isBoundTo(boundRoles, role))),
    });
    const usage = usageOf(after);
    // Check against a zero baseline first, so that `usageOf(before)` is computed only if the new usage is over a limit.
    const cause =
      (findExceededLimit(limit, { total: 0, own: 0 }, usage) && findExceededLimit(limit, usageOf(before), usage)) ??
      ofTeams
        .map(({ had, has, team }) => findExceededTeamShare(limit, team, limit.count(had), limit.count(has)))
        .find(Boolean);
    if (cause === undefined) continue;
    const subject = changed.length === 1 ? changed[0]?.id : `${changed.length} apps`;
    return { type: 'refused', status: limit.status, message: `cannot deploy ${subject}: ${cause}. ${limit.fix}` };
  }
  return undefined;
}

/** Checks upper bounds of the usage by role. Only a change that fails here needs an exact count of all apps. */
function mayExceed(
  limit: DefinitionLimit,
  bounds: readonly (readonly [role: string, amount: number])[],
  { boundRoles, changed, teams }: { boundRoles: BoundRoles; changed: readonly AppSpec[]; teams: Teams },
): boolean {
  const sumOf = (includes: (role: string) => boolean) =>
    bounds.reduce((sum, [role, amount]) => sum + (includes(role) ? amount : 0), 0);
  const usage = { total: sumOf(() => true), own: sumOf((role) => isBoundTo(boundRoles, role)) };
  if (findExceededLimit(limit, { total: 0, own: 0 }, usage) !== undefined) return true;
  const roles = changed.map(({ role }) => role);
  return teamsOf(teams, roles).some(
    (team) => sumOf((role) => teamOf(teams, role) === team) > teamShareOf(limit.max, team),
  );
}

export function checkRoleShare(
  { state }: ServicesContext,
  apps: readonly AppChange[],
  jobs: readonly JobChange[] = [],
): AppChangeResult | undefined {
  const roles = [
    ...apps.flatMap(({ spec }) => spec?.role ?? []),
    ...jobs.flatMap((job) => (job.type === 'put-job' ? job.spec.run.role : [])),
  ];
  const cause = findExceededRoleShare(state.teams, state.roles, roles);
  return cause === undefined
    ? undefined
    : { type: 'refused', status: 409, message: `cannot deploy: ${cause}. Use an existing role` };
}

/**
 * Refuses a newly added service port that a team would share with roles outside it, because a load balancer merges the
 * apps of one port.
 */
export function checkTeamServicePorts(
  { state: { apps, servicePorts, teams } }: ServicesContext,
  changes: readonly AppChange[],
): AppChangeResult | undefined {
  if (teams.size === 0) return undefined;
  // Ignore required host ports, which are local to an agent and not cluster-wide.
  const portsOf = (spec?: AppSpec | null) =>
    !spec || (spec.requirePorts && isOnHostNetwork(spec)) ? [] : servicePortsOf(spec);
  const added = changes.flatMap(({ id, spec }) => {
    const before = apps.get(id);
    const kept = new Set(before?.isDeleting ? [] : portsOf(before?.spec));
    const team = teamOf(teams, spec?.role ?? '');
    return portsOf(spec).flatMap((port) => (servicePorts.taken.has(port) && !kept.has(port) ? { id, port, team } : []));
  });
  if (added.length === 0) return undefined;
  const uses = [...apps.values()].flatMap(({ isDeleting, spec }) =>
    isDeleting ? [] : portsOf(spec).map((port) => ({ port, team: teamOf(teams, spec.role) })),
  );
  const byPort = groupBy(uses, ({ port }) => port);
  const clash = added.find(({ port, team }) => byPort.get(port)?.every((use) => use.team !== team));
  return (
    clash && {
      type: 'refused',
      status: 409,
      message: `cannot deploy ${clash.id}: service port ${clash.port} belongs to another role. Specify another port, or 0`,
    }
  );
}
