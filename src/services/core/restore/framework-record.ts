/** The stored framework record, by which a scheduler detects a snapshot restore. */

import { unusedTaskNumber } from '../instances/task-numbers.js';
import type { ServicesContext } from '../step/context.js';

/** Stores the framework id, together with what the scheduler knows about snapshot restores. Without an id, it stores nothing. */
export function putFrameworkRecord({ outbox, state }: ServicesContext, id = state.framework.id): void {
  if (id !== undefined) outbox.put({ kind: 'framework', id, ...state.restoreRecord.toFrameworkFields() });
}

/** Detects a restore, and gives the waiting instances unused task numbers. Call it once all records are loaded. */
export function detectRestore(context: ServicesContext, clusterId: string | undefined): void {
  const { now, state } = context;
  if (state.restoreRecord.observeClusterId(clusterId, now.unixMs)) putFrameworkRecord(context);
  const { restoredAt } = state.restoreRecord;
  if (restoredAt === undefined) return;
  for (const appId of state.apps.keys())
    for (const instance of [...state.instancesOf(appId).values()])
      if (instance.phase === 'waiting')
        state
          .appEntry(appId)
          ?.replace({ ...instance, incarnation: unusedTaskNumber(instance.incarnation, restoredAt) });
}
