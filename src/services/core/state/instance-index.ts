/**
 * Indexes the instances of one app by configuration, then by status. The index is updated incrementally, so the cost of
 * a reconciler decision does not grow with the number of instances.
 */
import { addToCount } from '../../../base/group-by.js';
import { isInCrashLoop, LOOP_FAILURES } from '../../diagnosis/failure-streak.js';
import { type Instance, isCompleted } from '../../records/instances.js';

export type InstanceStatus =
  /** No task yet. */
  | 'waiting'
  /** The task is being launched or is starting. */
  | 'starting'
  /** The task is running but not ready, or has failed and will not restart. */
  | 'unready'
  /** The task is ready, or has completed. */
  | 'ready'
  /**
   * Loaded after a takeover, with no status update yet. It is assumed to be running, but never justifies killing
   * another instance.
   */
  | 'unconfirmed'
  /** Its agent is unreachable. */
  | 'unreachable'
  /** Its agent is about to enter maintenance or to be drained. It runs until a replacement is ready. */
  | 'leaving'
  /** Unreachable, and a replacement has been started. */
  | 'replaced'
  | 'stopping';

export type InstancesByStatus = Readonly<Record<InstanceStatus, ReadonlyMap<string, Instance>>>;

/** The statuses that count towards the desired number of instances. */
export const LIVE_STATUSES: readonly InstanceStatus[] = [
  'waiting',
  'starting',
  'unready',
  'ready',
  'unconfirmed',
  'unreachable',
];

/** The statuses of instances that have an agent and are not about to stop. */
export const PLACED_STATUSES: readonly InstanceStatus[] = LIVE_STATUSES.filter((status) => status !== 'waiting');

export function instanceStatusOf(instance: Instance): InstanceStatus {
  const isLeaving = instance.leavingAt !== undefined || instance.isEvacuating === true;
  switch (instance.phase) {
    case 'waiting':
      if (instance.finished === undefined) return 'waiting';
      return isCompleted(instance) ? 'ready' : 'unready';
    case 'replaced':
    case 'stopping':
      return instance.phase;
    case 'unreachable':
      return 'unreachable';
    case 'placed':
    case 'starting':
      return isLeaving ? 'leaving' : 'starting';
    case 'running':
      if (isLeaving) return 'leaving';
      if (instance.task === undefined) return 'unconfirmed';
      return instance.isReady ? 'ready' : 'unready';
  }
}

type Groups = Record<InstanceStatus, Map<string, Instance>>;

const noGroups = (): Groups => ({
  waiting: new Map(),
  starting: new Map(),
  unready: new Map(),
  ready: new Map(),
  unconfirmed: new Map(),
  unreachable: new Map(),
  leaving: new Map(),
  replaced: new Map(),
  stopping: new Map(),
});

const NO_INSTANCES: InstancesByStatus = noGroups();

export class InstanceIndex {
  readonly #byConfigId = new Map<string, Groups>();
  /** The results of `countsOf`, by configuration and field. */
  readonly #counts = new Map<string, Map<string, Map<string, number>>>();
  /** The instances whose failure streak is long enough for a crash loop, by id. They may have recovered since. */
  readonly #failing = new Map<string, Instance>();

  /** Updates the index for one instance. `before` is undefined for an addition, `after` for a removal. */
  replace(before: Instance | undefined, after: Instance | undefined): void {
    // Adding first spares the maps a deletion when only the status changes.
    if (after !== undefined) this.#count(after, 1);
    if (before !== undefined) this.#count(before, -1);
    if (before !== undefined && !isSameBucket(before, after)) this.#remove(before);
    if (after !== undefined) this.#groupsOf(after.configId)[instanceStatusOf(after)].set(after.id, after);
    if (after !== undefined && (after.failures?.count ?? 0) >= LOOP_FAILURES) this.#failing.set(after.id, after);
    else if (before?.failures !== undefined) this.#failing.delete(before.id);
  }

  /** Returns an instance of the configuration that is in a crash loop, if any. `now` is in Unix ms. */
  findCrashLoop(configId: string, now: number): Instance | undefined {
    for (const instance of this.#failing.values())
      if (instance.configId === configId && isInCrashLoop(instance, now)) return instance;
    return undefined;
  }

  of(configId: string): InstancesByStatus {
    return this.#byConfigId.get(configId) ?? NO_INSTANCES;
  }

  /** Returns the number of placed instances for each value of a constraint field. Only the first call counts them. */
  countsOf(configId: string, field: string): ReadonlyMap<string, number> {
    const byField = this.#counts.get(configId) ?? new Map<string, Map<string, number>>();
    const known = byField.get(field);
    if (known !== undefined) return known;
    const counts = new Map<string, number>();
    for (const status of PLACED_STATUSES)
      for (const { place } of this.of(configId)[status].values()) addTo(counts, place?.values[field], 1);
    if (this.#byConfigId.has(configId)) this.#counts.set(configId, byField.set(field, counts));
    return counts;
  }

  #count(instance: Instance, change: 1 | -1): void {
    const byField = this.#counts.get(instance.configId);
    if (byField === undefined || !PLACED_STATUSES.includes(instanceStatusOf(instance))) return;
    for (const [field, counts] of byField) addTo(counts, instance.place?.values[field], change);
  }

  /** Returns the configurations that have at least one instance. */
  configIds(): Iterable<string> {
    return this.#byConfigId.keys();
  }

  get configCount(): number {
    return this.#byConfigId.size;
  }

  #groupsOf(configId: string): Groups {
    const known = this.#byConfigId.get(configId);
    if (known !== undefined) return known;
    const groups = noGroups();
    this.#byConfigId.set(configId, groups);
    return groups;
  }

  #remove(instance: Instance): void {
    const groups = this.#groupsOf(instance.configId);
    const group = groups[instanceStatusOf(instance)];
    group.delete(instance.id);
    if (group.size > 0 || Object.values(groups).some(({ size }) => size > 0)) return;
    this.#byConfigId.delete(instance.configId);
    this.#counts.delete(instance.configId);
  }
}

function addTo(counts: Map<string, number>, value: string | undefined, change: 1 | -1): void {
  if (value !== undefined) addToCount(counts, value, change);
}

function isSameBucket(before: Instance, after: Instance | undefined): boolean {
  return (
    after !== undefined && before.configId === after.configId && instanceStatusOf(before) === instanceStatusOf(after)
  );
}

export function countLive(byStatus: InstancesByStatus): number {
  return LIVE_STATUSES.reduce((sum, status) => sum + byStatus[status].size, 0);
}
