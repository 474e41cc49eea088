/**
 * Chooses the instances to stop when there are too many, in this order: those that violate UNIQUE or MAX_PER; those
 * that serve no requests (waiting, unreachable, starting, never ready, not ready); with GROUP_BY, those in the largest group; then
 * by `killSelection`. Ties are broken by id, so the result does not depend on event order.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Instance } from '../../records/instances.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { type InstanceStatus, type InstancesByStatus, instanceStatusOf } from '../state/instance-index.js';

type Comparator = (a: Instance, b: Instance) => number;

const ORDER: readonly InstanceStatus[] = ['waiting', 'unreachable', 'starting', 'unready', 'ready'];

/** Up to this count, partial selection is faster than a full sort. */
const PARTIAL_SELECTION_LIMIT = 100;

/** Returns at most `count` instances to stop. Instances with no status since a takeover are never chosen. */
export function chooseVictims(
  spec: AppSpec,
  all: readonly InstancesByStatus[],
  count: number,
  timeOf = startTimeOf,
): readonly Instance[] {
  if (count <= 0) return [];
  const fields = spec.constraints.filter(([, operator]) => operator === 'GROUP_BY').map(([field]) => field);
  const byAge = createAgeComparator(spec.killSelection, timeOf);
  const candidates = ORDER.flatMap((status) =>
    all.flatMap((byStatus) => [...byStatus[status].values()]).sort(orderWithin(status, byAge)),
  );
  const violators = violatorsOf(spec, candidates);
  const first = candidates.filter((instance) => violators.has(instance)).slice(0, count);
  const others = candidates.filter((instance) => !violators.has(instance));
  const left = count - first.length;
  if (fields.length === 0) return [...first, ...others.slice(0, left)];
  // Stop unready instances before ready ones, even if that makes the spread uneven.
  const idle = others.filter(({ isReady }) => !isReady);
  if (idle.length >= left) return [...first, ...evenly(idle, fields, left)];
  const ready = others.filter(({ isReady }) => isReady);
  return [...first, ...idle, ...evenly(ready, fields, left - idle.length)];
}

/**
 * Returns at most `count` instances for an update to replace: those that serve no requests, then the oldest. It does not
 * sort all candidates, because an update calls it for every new instance that becomes ready.
 */
export function chooseReplaced(
  instances: InstancesByStatus,
  count: number,
  irreplaceableIds: ReadonlySet<string> | undefined,
): readonly Instance[] {
  const chosen: Instance[] = [];
  for (const status of ORDER) {
    const eligible = irreplaceableIds
      ? new Map([...instances[status]].filter(([id]) => !irreplaceableIds.has(id)))
      : instances[status];
    const order = orderWithin(status, createAgeComparator('OLDEST_FIRST'));
    chosen.push(...firstInstancesBy([eligible], count - chosen.length, order));
  }
  return chosen;
}

/**
 * Returns the stop order within one status. Completed instances stop before serving instances. Instances that were
 * never ready stop before previously ready instances, which may only be awaiting their next check. Age breaks ties.
 */
function orderWithin(status: InstanceStatus, byAge: Comparator): Comparator {
  if (status === 'ready') return (a, b) => Number(a.isReady) - Number(b.isReady) || byAge(a, b);
  if (status !== 'unready') return byAge;
  return (a, b) => Number(a.hasBeenReady === true) - Number(b.hasBeenReady === true) || byAge(a, b);
}

/** Whether an instance that is reachable again violates UNIQUE or MAX_PER, given the instances placed meanwhile. */
export function breaksConstraintOnReturn(spec: AppSpec, byStatus: InstancesByStatus, returning: Instance): boolean {
  if (!spec.constraints.some(([, operator]) => operator === 'UNIQUE' || operator === 'MAX_PER')) return false;
  const { starting, leaving, ready, unconfirmed, unready } = byStatus;
  const others = [starting, unready, ready, unconfirmed, leaving].flatMap((instances) => [...instances.values()]);
  return violatorsOf(spec, [returning, ...others.filter(({ id }) => id !== returning.id)]).has(returning);
}

/**
 * Returns the candidates that exceed a UNIQUE or MAX_PER limit. Among candidates with the same value, later ones are
 * kept.
 */
function violatorsOf({ constraints }: AppSpec, candidates: readonly Instance[]): ReadonlySet<Instance> {
  const violators = new Set<Instance>();
  for (const [field, operator, limit] of constraints) {
    if (operator !== 'UNIQUE' && operator !== 'MAX_PER') continue;
    const counts = new Map<string, number>();
    for (const instance of candidates.toReversed()) {
      const value = instance.place?.values[field];
      if (value === undefined || violators.has(instance)) continue;
      const key = `${instance.configId} ${value}`;
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      if (count > (operator === 'UNIQUE' ? 1 : Number(limit))) violators.add(instance);
    }
  }
  return violators;
}

/** Returns the first `count` instances according to `order`. */
export function firstInstancesBy(
  groups: readonly ReadonlyMap<string, Instance>[],
  count: number,
  order: Comparator,
): readonly Instance[] {
  if (count <= 0) return [];
  if (count > PARTIAL_SELECTION_LIMIT)
    return groups
      .flatMap((instances) => [...instances.values()])
      .sort(order)
      .slice(0, count);
  const first: Instance[] = [];
  for (const instances of groups)
    for (const instance of instances.values()) {
      if (first.length === count && order(instance, first[count - 1] as Instance) > 0) continue;
      let at = first.length;
      while (at > 0 && order(instance, first[at - 1] as Instance) < 0) at--;
      first.splice(at, 0, instance);
      if (first.length > count) first.pop();
    }
  return first;
}

/** Returns a comparator that sorts instances youngest or oldest first. */
export function createAgeComparator(selection: AppSpec['killSelection'], timeOf = startTimeOf): Comparator {
  const sign = selection === 'YOUNGEST_FIRST' ? -1 : 1;
  return (a, b) => sign * (timeOf(a) - timeOf(b) || (a.id < b.id ? -1 : 1));
}

/** Returns an instance's start time from stored fields, so that the next scheduler chooses the same victims. */
function startTimeOf({ place, phaseSince }: Instance): number {
  return place?.launchedAt ?? phaseSince;
}

/** Picks `count` instances: unplaced ones first, then repeatedly from the largest group of equal `fields` values. */
function evenly(candidates: readonly Instance[], fields: readonly string[], count: number): readonly Instance[] {
  const unplaced = candidates.filter(({ place }) => place === undefined).slice(0, count);
  const groups = new Map<string, Instance[]>();
  for (const candidate of candidates) {
    if (candidate.place === undefined) continue;
    const key = fields.map((field) => candidate.place?.values[field] ?? '').join('\0');
    getOrInsert(groups, key, () => []).push(candidate);
  }
  const taken = [...unplaced];
  while (taken.length < count) {
    const next = fullest([...groups.values()]);
    if (next === undefined) break;
    taken.push(next.shift() as Instance);
  }
  return taken;
}

/** Returns the largest group. Ties go to the group whose first candidate is furthest from ready, then by id. */
function fullest(groups: readonly Instance[][]): Instance[] | undefined {
  let best: Instance[] | undefined;
  for (const group of groups) if (group.length > 0 && (best === undefined || isFuller(group, best))) best = group;
  return best;
}

function isFuller(a: readonly Instance[], b: readonly Instance[]): boolean {
  if (a.length !== b.length) return a.length > b.length;
  const x = a[0] as Instance;
  const y = b[0] as Instance;
  const order = ORDER.indexOf(instanceStatusOf(x)) - ORDER.indexOf(instanceStatusOf(y));
  return order !== 0 ? order < 0 : x.id < y.id;
}
