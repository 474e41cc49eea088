/**
 * Infers from an app's history and rollout which of its versions were healthy, because earlier releases did not store
 * this.
 */

import { findLastHealthyVersion, withInferredHealth } from '../../records/app-versions.js';
import { storeApp } from '../apps/history.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { hasRolloutEnded } from './rollouts.js';

/** Infers the version health of every app. Call after all records are loaded. */
export function inferLegacyVersionHealth(context: ServicesContext): void {
  for (const appId of context.state.apps.keys()) {
    const appEntry = context.state.appEntry(appId);
    if (appEntry !== undefined) inferHealthOf(context, appEntry);
  }
}

function inferHealthOf(context: ServicesContext, appEntry: AppEntry): void {
  const stored = [appEntry.app, ...appEntry.older];
  if (stored.every(({ isUnproven }) => isUnproven !== undefined)) return;
  const versions = withInferredHealth(stored, appEntry.rollout);
  const [app = appEntry.app, ...older] = versions;
  context.state.setApp(app);
  const hasNewMarks = older.some(
    ({ isUnproven }, at) => isUnproven === true && appEntry.older[at]?.isUnproven !== true,
  );
  appEntry.older = older;
  // Persist the result, because it was inferred partly from the rollout, which is deleted on completion.
  if (hasNewMarks) context.outbox.put({ kind: 'versions', appId: app.spec.id, versions: older });

  // Earlier releases could make a version that had been rolled back the target of the next rollback.
  const { rollout } = appEntry;
  if (rollout?.from === undefined || rollout.state === 'returning' || hasRolloutEnded(rollout)) return;
  const healthy = findLastHealthyVersion(versions);
  if (healthy === undefined || appEntry.appOf(rollout.from)?.isUnproven !== true) return;
  appEntry.rollout = { ...rollout, from: healthy.lastConfigChangeAt };
  storeApp(context, appEntry);
}
