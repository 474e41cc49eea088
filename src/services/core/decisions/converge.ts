/** Launches and stops instances until each configuration has its target count. It knows nothing about rollouts. Pure. */
import type { Instance } from '../../records/instances.js';
import type { KillReason, ReconcileDecision } from '../model/records.js';
import { countLive, type InstanceIndex, type InstancesByStatus, instanceStatusOf } from '../state/instance-index.js';
import { type ByConfiguration, sum } from './targets.js';
import { createAgeComparator, firstInstancesBy } from './victims.js';

/**
 * The target instance count of one configuration. `launchUpTo` and `stopDownTo` differ only while some instances have
 * no confirmed status after a takeover.
 */
export interface Target {
  readonly launchUpTo: number;
  readonly stopDownTo: number;
  readonly why: KillReason;
}

export interface ConvergeLimits {
  /** A ready instance stops only while more than this many are ready. */
  readonly minReady: number;
  /** Launches may not raise the number of tasks, including stopping tasks, above this limit. */
  readonly maxRunning: number;
  /** The maximum number of stops in one decision. */
  readonly maxStops: number;
  /** Returns up to `count` instances, least useful first. */
  chooseVictims(instances: InstancesByStatus, count: number, why: KillReason): readonly Instance[];
}

/** Returns the launches and stops that approach `targets`. Earlier entries get free capacity first. */
export function converge(
  targets: ByConfiguration<Target>,
  limits: ConvergeLimits,
  index: InstanceIndex,
): ReconcileDecision {
  const all = Array.from(index.configIds(), (id) => index.of(id));
  let spareReady = sum(all.map(({ ready }) => ready.size)) - limits.minReady;
  const end: ReconcileDecision['end'][number][] = [];
  for (const [id, target] of targets)
    for (const instance of surplusOf(index.of(id), target, limits))
      if (end.length < limits.maxStops && (instanceStatusOf(instance) !== 'ready' || spareReady-- > 0))
        end.push({ instance, why: target.why });

  // Stopping a waiting or unreachable instance removes it immediately, so it does not count against `maxRunning`.
  const removed = end.filter(({ instance }) => instance.phase === 'waiting' || instance.phase === 'unreachable').length;
  const tasks = sum(all.map((instances) => countLive(instances) + instances.stopping.size)) - removed;
  let headroom = limits.maxRunning - tasks;
  const launch: ReconcileDecision['launch'][number][] = [];
  for (const [configId, { launchUpTo }] of targets) {
    const instances = index.of(configId);
    const count = Math.min(headroom, launchUpTo - countLive(instances) - countRestarting(instances));
    if (count <= 0) continue;
    launch.push({ configId, count });
    headroom -= count;
  }
  return { launch, end };
}

/**
 * Returns the instances to stop because they exceed the target. Unconfirmed instances are not counted, since they may
 * be lost. Restarting instances can cause queued launches to be cancelled, but never cause a task to be stopped.
 */
function surplusOf(instances: InstancesByStatus, target: Target, limits: ConvergeLimits): readonly Instance[] {
  const surplus = countLive(instances) - instances.unconfirmed.size - target.stopDownTo;
  const queued = Math.min(instances.waiting.size, surplus + countRestarting(instances));
  return queued > Math.max(0, surplus)
    ? firstInstancesBy([instances.waiting], queued, createAgeComparator('YOUNGEST_FIRST'))
    : limits.chooseVictims(instances, Math.min(limits.maxStops, surplus), target.why);
}

/** Counts the stopping instances that launch again when their task has ended. */
export function countRestarting({ stopping }: InstancesByStatus): number {
  let restarting = 0;
  for (const { isRetired } of stopping.values()) if (isRetired !== true) restarting++;
  return restarting;
}
