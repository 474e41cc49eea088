/**
 * Adjusts the reconciliation of an app whose current configuration lacks a secret. Pure.
 *
 * Invariant: no task is stopped to make way for one that cannot launch, whatever the upgrade strategy allows.
 */

import type { Rollout } from '../../api/records/apps.js';
import type { Instance } from '../../api/records/instances.js';
import type { ReconcileDecision } from '../model.js';
import type { ReconcileInput } from '../rollouts/reconcile-app.js';
import type { AppEntry } from '../state/app-entry.js';
import type { SecretCatalogView } from './secret-catalog.js';

/** Returns the decision of `reconcile`, adjusted if a secret of the current configuration is unavailable. */
export function withSecretWait(
  catalog: SecretCatalogView,
  appEntry: AppEntry,
  reconcile: (input: ReconcileInput) => ReconcileDecision,
): ReconcileDecision {
  const { app } = appEntry;
  const unavailable = catalog.findUnavailable(app.spec);
  if (unavailable === undefined || app.isDeleting || app.spec.instances === 0) return reconcile(appEntry);
  // The list arrives shortly after a takeover, which is no reason to launch the old configuration again.
  const rollout = unavailable.reason === 'unknown' ? appEntry.rollout : pausedIfOldCanLaunch(catalog, appEntry);
  const { end, launch } = reconcile({ ...appEntry, rollout });
  return { launch, end: withoutNeededTasks(appEntry, end) };
}

/** Presents an update as paused if its old configuration has its secrets, so that lost instances are replaced with that one. */
function pausedIfOldCanLaunch(catalog: SecretCatalogView, appEntry: AppEntry): Rollout | undefined {
  const { app, rollout } = appEntry;
  if (rollout?.state !== 'rolling' || rollout.from === undefined) return rollout;
  const old = appEntry.appOf(rollout.from);
  if (old === undefined || catalog.findUnavailable(old.spec) !== undefined) return rollout;
  const instancesBefore = Math.min(rollout.instancesBefore, app.spec.instances);
  return { ...rollout, state: 'paused', pausedFrom: 'rolling', instancesBefore };
}

/** Drops the stops that would need a replacement. Tasks above the desired count still stop, such as an aborted canary. */
function withoutNeededTasks({ app, instances }: AppEntry, end: ReconcileDecision['end']): ReconcileDecision['end'] {
  if (end.length === 0) return end;
  const tasks = [...instances.values()].filter(hasLiveTask);
  let spare = tasks.length - app.spec.instances;
  let spareReady = tasks.filter(({ isReady }) => isReady).length - app.spec.instances;
  return end.filter(({ instance }) => {
    if (!hasLiveTask(instance)) return true;
    if ((instance.isReady ? spareReady : spare) <= 0) return false;
    spare--;
    if (instance.isReady) spareReady--;
    return true;
  });
}

function hasLiveTask({ phase }: Instance): boolean {
  return phase === 'placed' || phase === 'starting' || phase === 'running';
}
