/** Converts a service's resources, placement and update settings. Pure. */

import { isJsonObject } from '../base/json-object.js';
import { printPlacement } from '../services/formats/native/placement.js';
import { DURATION, SIZE } from '../services/formats/native/units.js';
import type { AppSpec } from '../services/spec/app-spec.js';
import { withoutEmpty } from '../services/spec/warnings.js';
import { EXTENSION_KEY, type Json } from './compose-schema.js';
import type { Service, ServiceContext } from './project.js';

const DEFAULT_CPUS = 0.1;
const DEFAULT_MEM_MB = 128;
/** A higher memory limit without a reservation gets a warning. */
const MAX_UNRESERVED_LIMIT_MB = 2 * DEFAULT_MEM_MB;

/** Maps the values of Compose's `restart` and `restart_policy.condition` to native restart policies. */
const RESTART_POLICIES: Readonly<Record<string, string>> = {
  ...{ always: 'always', 'unless-stopped': 'always', any: 'always' },
  ...{ no: 'never', false: 'never', none: 'never' },
};

export function convertResources({ report, service: { keys } }: ServiceContext): Json {
  const { limits, reservations } = keys.deploy?.resources ?? {};
  for (const [name, { devices, pids } = { devices: undefined, pids: undefined }] of Object.entries({
    limits,
    reservations,
  })) {
    const own = report.at('deploy', 'resources', name);
    if (devices !== undefined) own.at('devices').fail('not supported: for GPUs, replace it with x-mesoctl: {gpus: 1}');
    if (pids !== undefined) own.at('pids').note("ignored: the agent's limit applies");
  }
  // As in Docker, 0 means that a value is not set.
  const cpus = limits?.cpus || keys.cpus || undefined;
  const mem = limits?.memory || keys.mem_limit || undefined;
  const reserved = reservations?.memory || keys.mem_reservation;
  if (!reserved && mem !== undefined && mem > MAX_UNRESERVED_LIMIT_MB)
    report
      .at(...(limits?.memory ? ['deploy', 'resources', 'limits', 'memory'] : ['mem_limit']))
      .warn(
        `only ${SIZE.format(DEFAULT_MEM_MB)} of its memory limit of ${SIZE.format(mem)} is reserved, so its agent may lack the rest. Set mem_reservation to what it uses`,
      );
  return {
    cpus: reservations?.cpus || Math.min(DEFAULT_CPUS, cpus ?? DEFAULT_CPUS),
    mem: SIZE.format(reserved || Math.min(DEFAULT_MEM_MB, mem ?? DEFAULT_MEM_MB)),
    limits: { cpus: cpus ?? 'unlimited', mem: mem === undefined ? 'unlimited' : SIZE.format(mem) },
  };
}

export function convertPlacement({ report, service }: ServiceContext): Json {
  const { constraints = [], max_replicas_per_node: max, preferences = [] } = service.keys.deploy?.placement ?? {};
  const own = report.at('deploy', 'placement');
  const attributeOf = (field: string) => /^(?:node\.(?=hostname$)|(?:node|engine)\.labels\.)(.+)$/.exec(field)?.[1];
  const remedy = 'not supported: use node.hostname, or node.labels.NAME for an attribute of the agents';
  const result: AppSpec['constraints'][number][] = max ? [['hostname', 'MAX_PER', String(max)]] : [];
  for (const [i, constraint] of constraints.entries()) {
    const [field = '', operator, value = ''] = constraint.trim().split(/\s*([=!]=)\s*/);
    const attribute = operator && attributeOf(field);
    if (attribute)
      result.push([attribute, operator === '==' ? 'LIKE' : 'UNLIKE', value.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')]);
    else if (`${field}${operator}${value}` !== 'node.platform.os==linux') own.at('constraints', i).fail(remedy);
  }
  for (const [i, { spread }] of preferences.entries()) {
    const attribute = attributeOf(spread);
    if (attribute) result.push([attribute, 'GROUP_BY']);
    else own.at('preferences', i).fail(remedy);
  }
  const { others, ...keys } = printPlacement(result);
  if (others.length === 0) return withoutEmpty(keys);
  const named = others.map(([attribute, operator, value]) => ({ attribute, operator, value }));
  return {
    ...withoutEmpty(keys),
    ...(service.kind === 'app'
      ? { marathon: { constraints: others } }
      : { metronome: { run: { placement: { constraints: named } } } }),
  };
}

/** Returns the instance count. For an autoscaled service that is its maximum, so that an update's batch never exceeds `parallelism`. */
export function instancesOf({ keys: { deploy, scale = 1, [EXTENSION_KEY]: overrides } }: Service): number | 'all' {
  const given =
    overrides?.members ??
    overrides?.instances ??
    (deploy?.mode === 'global' || overrides?.allAgents ? 'all' : (deploy?.replicas ?? scale));
  return given === 'all' ? given : Number(isJsonObject(given) ? given.max : given) || 0;
}

export function hasMembers({ keys }: Service): boolean {
  return (keys[EXTENSION_KEY]?.members ?? undefined) !== undefined;
}

/**
 * Whether the service is global, has members, or has several instances and a rule that may spread them over agents. Such a service
 * cannot share a volume.
 */
export function isSpread(service: Service): boolean {
  const { deploy, [EXTENSION_KEY]: overrides = {} } = service.keys;
  const { max_replicas_per_node, preferences } = deploy?.placement ?? {};
  const instances = instancesOf(service);
  const rule = max_replicas_per_node ?? preferences ?? overrides.spread ?? overrides.unique ?? overrides.constraints;
  return instances === 'all' || hasMembers(service) || (instances > 1 && rule !== undefined);
}

/** Returns the instance count, and the restart and update settings of an app. */
export function convertUpdates({ report, service }: ServiceContext, hasVolume: boolean): Json {
  const { deploy = {} } = service.keys;
  const { delay, failure_action, max_failure_ratio, monitor, order, parallelism = 1 } = deploy.update_config ?? {};
  const own = report.at('deploy');
  // As in Compose, `deploy.restart_policy` takes precedence over `restart`.
  const policy = deploy.restart_policy ? (deploy.restart_policy.condition ?? 'any') : (service.keys.restart ?? '');
  if (deploy.restart_policy?.max_attempts || policy.includes(':'))
    (deploy.restart_policy ? own.at('restart_policy') : report.at('restart')).note(
      'the limit is ignored: a failing service restarts with growing delays',
    );
  if (deploy.rollback_config) own.at('rollback_config').note('ignored: a rollback uses update_config');
  if (deploy.endpoint_mode === 'dnsrr')
    own.at('endpoint_mode').note('ignored: the name resolves to one virtual address');
  if (max_failure_ratio)
    own.at('update_config', 'max_failure_ratio').note('ignored: three failed tasks fail an update');
  const instances = instancesOf(service);
  const count = Number(instances) || 1;
  const startsFirst = order === 'start-first' && !hasVolume && instances !== 'all';
  if (order === 'start-first' && !startsFirst)
    own.at('update_config', 'order').note('ignored: with a volume or mode global, the old instance stops first');
  // The scheduler multiplies these fractions by the count. Rounding the batch up keeps it a whole instance.
  const permille = Math.ceil((1000 * Math.min(parallelism || count, count)) / count);
  const minHealthyMs = Math.max(delay ?? 0, monitor ?? 0);
  const restart = Object.hasOwn(RESTART_POLICIES, policy) ? RESTART_POLICIES[policy] : 'on-failure';
  const pacing = withoutEmpty({
    on_failure: failure_action?.replace('continue', 'none'),
    min_healthy: minHealthyMs > 0 ? DURATION.format(minHealthyMs / 1000) : undefined,
  });
  if (hasMembers(service)) {
    if (parallelism !== 1) own.at('update_config', 'parallelism').note('ignored: members stop one at a time');
    // A number of replicas that contradicts `members` is passed on, so that the native rules refuse it.
    const written = deploy.mode === 'global' ? 'all' : (deploy.replicas ?? service.keys.scale ?? instances);
    const contradiction = written === instances ? undefined : written;
    return withoutEmpty({ instances: contradiction, restart: policy === '' ? undefined : restart, rollout: pacing });
  }
  const min_ready = `${startsFirst ? 100 : (1000 - permille) / 10}%`;
  return { instances, restart, rollout: { min_ready, max_extra: `${startsFirst ? permille / 10 : 0}%`, ...pacing } };
}
