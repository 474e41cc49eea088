/**
 * Holds back launches that would run next to the task that they replace. The reconciler passes each decision through here.
 *
 * Invariants: a task that is killed in order to be replaced ends before its replacement starts. A single-instance app launches a task only when
 * its previous task has ended, was given up under `unreachableStrategy`, or was killed by an operator while it was unreachable.
 */

import type { App } from '../../api/records/apps.js';
import { isSingleInstance } from '../../spec/app-traits.js';
import type { ReconcileDecision } from '../model.js';
import { countLive, type InstanceIndex, type InstancesByStatus, LIVE_STATUSES } from '../state/instance-index.js';
import { createAgeComparator } from './victims.js';

export function stopBeforeStart(
  app: App,
  instanceIndex: InstanceIndex,
  decision: ReconcileDecision,
): ReconcileDecision {
  if (isSingleInstance(app.spec)) return limitToOneTask(app, instanceIndex, decision);
  const launch = decision.launch.map(({ version, count }) => {
    const restarting = countRestarting(instanceIndex.of(version));
    // A held rollout refills to its earlier instance count. `withdrawEarlyLaunches` would undo each launch above the current one.
    const isLimited = restarting > 0 && version === app.lastConfigChangeAt;
    const allowed = isLimited ? Math.min(count, app.spec.instances - countLive(instanceIndex.of(version))) : count;
    return { version, count: allowed - restarting };
  });
  return {
    launch: launch.filter(({ count }) => count > 0),
    end: [...decision.end, ...withdrawEarlyLaunches(app, instanceIndex, decision)],
  };
}

/**
 * Cancels queued launches that would displace a restarting instance. A launch can become unnecessary while queued, for
 * example when maintenance is cancelled or the app is scaled down.
 */
function withdrawEarlyLaunches(
  { spec, lastConfigChangeAt }: App,
  instanceIndex: InstanceIndex,
  { end }: ReconcileDecision,
): ReconcileDecision['end'] {
  const current = instanceIndex.of(lastConfigChangeAt);
  const restarting = countRestarting(current);
  if (current.waiting.size === 0 || restarting === 0 || countLive(current) + restarting <= spec.instances) return [];
  const ended = new Set(end.map(({ instance }) => instance));
  const staying = LIVE_STATUSES.flatMap((status) => [...current[status].values()]).filter((it) => !ended.has(it));
  const excess = Math.min(restarting, staying.length + restarting - spec.instances);
  return staying
    .filter(({ phase }) => phase === 'waiting')
    .sort(createAgeComparator('YOUNGEST_FIRST'))
    .slice(0, Math.max(0, excess))
    .map((instance) => ({ instance, why: 'surplus' }));
}

/** Counts the stopping instances that launch again when their task has ended. */
export function countRestarting({ stopping }: InstancesByStatus): number {
  let restarting = 0;
  for (const { isRetired } of stopping.values()) if (isRetired !== true) restarting++;
  return restarting;
}

function limitToOneTask(
  { lastConfigChangeAt }: App,
  instanceIndex: InstanceIndex,
  decision: ReconcileDecision,
): ReconcileDecision {
  // Keep unreachable instances: removing one only deletes its record, and its task may still be running.
  const end = decision.end.filter(({ instance }) => instance.phase !== 'unreachable');
  let tasks = 0;
  for (const version of instanceIndex.versions()) {
    const byStatus = instanceIndex.of(version);
    tasks += countLive(byStatus) + byStatus.leaving.size + byStatus.stopping.size;
    if (version === lastConfigChangeAt || !decision.launch.some((it) => it.version === lastConfigChangeAt)) continue;
    // Other apps stop such a task when its replacement is ready. Here the update would wait until the maintenance begins.
    for (const instance of byStatus.leaving.values()) end.push({ instance, why: 'maintenance' });
  }
  const launch = tasks > 0 ? [] : decision.launch.slice(0, 1).map(({ version }) => ({ version, count: 1 }));
  return { launch, end };
}
