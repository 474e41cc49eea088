/**
 * A rollout that cannot advance replaces lost instances with the previous configuration. For a project's service that is
 * a rollback, so it must not risk the data either. The old instances that still run are left alone.
 */

import { projectNameOf } from '../../spec/project-spec.js';
import type { Phase } from '../decisions/phases.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { findClassChange } from '../validation/resident-changes.js';

/** Whether starting the rollout's previous configuration would risk the data of a project or a protected volume. */
export function isFallbackUnsafe(context: ServicesContext, appEntry: AppEntry): boolean {
  const { app, rollout } = appEntry;
  const isGuarded =
    app.spec.volumeProtection || app.spec.volumeClasses || context.state.projects.has(projectNameOf(app.spec.id) ?? '');
  if (rollout?.from === undefined || !isGuarded) return false;
  const old = appEntry.appOf(rollout.from);
  return (
    old !== undefined &&
    (findClassChange(context.state, old.spec, app.spec) ?? context.findRollbackRisk(old)) !== undefined
  );
}

export function withSafeFallback(context: ServicesContext, appEntry: AppEntry, phase: Phase): Phase {
  const isStalled = phase.name === 'halted' || (phase.name === 'moving' && phase.lacksSecret);
  return isStalled && isFallbackUnsafe(context, appEntry) ? { ...phase, previous: undefined, maxRestored: 0 } : phase;
}
