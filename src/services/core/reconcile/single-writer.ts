/**
 * Enforces that no task launches on a protected driver volume while another may write to it. Every launch of an app's
 * task begins as a queued instance, so the rule needs no knowledge of why the previous task is being replaced.
 */

import { writtenDriverVolumesOf } from '../../spec/app-traits.js';
import { listUnreachableWriters, listWritingInstances } from '../decisions/driver-writers.js';
import { removeInstance } from '../instances/instances.js';
import type { ReconcileDecision } from '../model/records.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

/** Returns the launches that may proceed. It also removes the instances that were queued before the rule applied. */
export function deferSecondWriters(
  context: ServicesContext,
  appEntry: AppEntry,
  launch: ReconcileDecision['launch'],
): ReconcileDecision['launch'] {
  for (const configId of [...appEntry.instanceIndex.configIds()]) {
    const { waiting } = appEntry.instanceIndex.of(configId);
    if (waiting.size > 0 && mustWait(context, appEntry, configId))
      for (const instance of [...waiting.values()]) removeInstance(context, appEntry, instance, 'Killed');
  }
  return launch.filter(({ configId }) => !mustWait(context, appEntry, configId));
}

/** For a volume that an old configuration shares with the current definition, the key of the current one decides. */
function mustWait({ state }: ServicesContext, appEntry: AppEntry, configId: string): boolean {
  const { spec } = appEntry.app;
  const hasWriter = writtenDriverVolumesOf(appEntry.appOf(configId)?.spec ?? spec).some(
    (volume) =>
      (writtenDriverVolumesOf(spec).find(({ id }) => id === volume.id) ?? volume).protect === true &&
      listUnreachableWriters(state, volume).length + listWritingInstances(state, spec.id, volume).length > 0,
  );
  if (hasWriter) state.awaitingWriters.add(spec.id);
  return hasWriter;
}
