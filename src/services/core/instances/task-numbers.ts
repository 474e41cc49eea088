/**
 * Keeps task ids unique after a snapshot restore. The restored counters may repeat numbers that were used after the
 * snapshot was taken, so numbering jumps to the Unix time of the restore, which no counter can have reached.
 */
import type { ServicesContext } from '../step/context.js';

/**
 * Raises an incarnation or task number to at least the restore time in Unix seconds, so that no task from before the
 * restore has it. `restoredAt` is in Unix ms.
 */
export function unusedTaskNumber(number: number, restoredAt = 0): number {
  return Math.max(number, Math.floor(restoredAt / 1000));
}

/** Stores the framework id, together with what the scheduler knows about snapshot restores. */
export function putFrameworkRecord({ origin, outbox, state }: ServicesContext, id: string): void {
  const { forgottenTasks, seenOrphans } = state;
  outbox.put({
    kind: 'framework',
    id,
    ...origin,
    ...(seenOrphans.length > 0 && { seenOrphans }),
    ...(forgottenTasks.length > 0 && { forgottenTasks }),
  });
}

/** Detects a restore, which always gives the cluster a new id. Call it once all records are loaded. */
export function detectRestore(context: ServicesContext, clusterId: string | undefined): void {
  const { now, origin, state } = context;
  if (clusterId !== undefined && clusterId !== origin.clusterId) {
    context.origin = { clusterId, restoredAt: origin.clusterId === undefined ? undefined : now.unixMs };
    if (state.framework.id !== undefined) putFrameworkRecord(context, state.framework.id);
  }
  const { restoredAt } = context.origin;
  if (restoredAt === undefined) return;
  for (const appId of state.apps.keys())
    for (const instance of [...state.instancesOf(appId).values()])
      if (instance.phase === 'waiting')
        state
          .appEntry(appId)
          ?.replace({ ...instance, incarnation: unusedTaskNumber(instance.incarnation, restoredAt) });
}
