/** Ends a failed release, and rolls the project back to its state before that release. */

import type { ChangeFailure } from '../../records/apps.js';
import type { Release, ReleaseFailure, ReleaseStep } from '../../records/projects.js';
import type { ReleaseSettings } from '../../spec/project-spec.js';
import { isDeployedAs, needsOf } from '../model/releases.js';
import { requestFailureOf } from '../rollouts/check-requests.js';
import { hasRolloutEnded, setRollout } from '../rollouts/rollouts.js';
import { deployedServiceOf } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { findKeptServices } from './data-risk.js';
import { awaitMigrations } from './migrations.js';
import { appStatusOf, controlRollout, deployService, handOverRoutes } from './services.js';
import { awaitPredecessors, awaitsRouteMove, watchApp, withObstacle, withStep } from './steps.js';

/**
 * Whether a failure of the release can be rolled back. Only a deploy or a restart can, and only once an earlier release
 * has succeeded.
 */
export function rollsBackOnFailure({ plan }: Release): boolean {
  return plan.before !== undefined && (plan.action === 'deploy' || plan.action === 'restart');
}

export function failRelease(
  context: ServicesContext,
  release: Release,
  failure: ReleaseFailure,
  action: ReleaseSettings['onFailure'],
): Release {
  if (release.state === 'rolling-back') return endRelease(context, { ...release, rollbackFailure: failure }, 'failed');
  if (action === 'pause') {
    // Pause only the apps that could return to their last healthy version, which can be even older than the version
    // before this release. The others can only go forward.
    const restored = Object.fromEntries(
      Object.keys(release.steps).flatMap((id) => {
        const old = context.state.appEntry(id)?.appOf(context.state.rolloutOf(id)?.from ?? '');
        return old === undefined
          ? []
          : [[id, { kind: 'app', spec: old.spec, imageDigests: old.imageDigests ?? {}, needs: {} }] as const];
      }),
    );
    const kept = findKeptServices(context, release, { spec: release.plan.spec, restored, target: release.number });
    for (const id of Object.keys(release.steps)) if (!kept.has(id)) controlRollout(context, release, id, 'pause');
  }
  if (action !== 'rollback' || !rollsBackOnFailure(release))
    return endRelease(context, { ...release, failure }, 'failed');
  // Resume apps that `on_failure: pause` paused while they were already returning to their pre-release version. No
  // rollback step would resume them.
  for (const [id, { change }] of Object.entries(release.steps))
    if (change !== 'none' && context.state.rolloutOf(id)?.state === 'paused' && !needsRestoring(context, release, id))
      controlRollout(context, release, id, 'resume');
  return { ...release, state: 'rolling-back', failure, obstacle: undefined, endedAt: undefined };
}

/**
 * Ends a release. If it ends as `failed` because of an app, that app's rollout fails too, unless it is paused or still
 * being rolled back. This unlocks the app, but its tasks keep restarting.
 */
export function endRelease(context: ServicesContext, release: Release, state: Release['state']): Release {
  for (const cause of state === 'failed' ? [release.failure, release.rollbackFailure] : []) {
    const appEntry = context.state.appEntry(cause?.serviceId ?? '');
    const rollout = appEntry?.rollout;
    const isCulprit = cause === release.rollbackFailure || release.steps[cause?.serviceId ?? '']?.state !== 'restoring';
    if (
      appEntry === undefined ||
      rollout === undefined ||
      hasRolloutEnded(rollout) ||
      rollout.state === 'paused' ||
      !isCulprit
    )
      continue;
    const reason = `release ${release.number} failed`;
    const ofRequests: Partial<ChangeFailure> = {
      ...requestFailureOf(context.state, appEntry.app),
      message: appEntry.requestFailure,
    };
    const { code = 'deadline-exceeded', message, taskId } = appEntry.currentStreak ?? ofRequests;
    setRollout(context, appEntry, { ...rollout, state: 'failed', reason, failure: { code, message, reason, taskId } });
  }
  // From now on, each app's own rollout logic decides whether it has failed.
  for (const id of Object.keys(release.steps)) if (context.state.apps.has(id)) context.changed.add(id);
  // The admissions to private ports depend on the active release.
  for (const id of Object.keys(release.steps)) context.state.backendChanges.appChanged(id);
  const level = state === 'succeeded' ? 'info' : 'warn';
  context.outbox.log(level, 'release ended', {
    project: release.project,
    release: release.number,
    state,
    reason: release.failure?.reason,
  });
  return { ...release, state, obstacle: undefined, endedAt: context.now.unixMs };
}

/** Advances a rollback, which restores the services in the reverse order of their deployment. */
export function rollBack(context: ServicesContext, active: Release): Release | ReleaseFailure {
  let release = withObstacle(active, awaitMigrations(context, active));
  if (release.obstacle !== undefined) return release;
  // Decide which services keep their new version. The decision is final once the first service starts to roll back.
  if (!Object.values(release.steps).some(({ state }) => state === 'restoring' || state === 'restored'))
    for (const [id, keptBecause] of findKeptServices(context, release))
      if (needsRestoring(context, release, id)) release = withStep(release, id, { state: 'kept', keptBecause });
  const ids = Object.keys(release.steps).toReversed();
  for (const id of ids) {
    const step = restore(context, release, id);
    if ('code' in step) return step;
    release = withStep(release, id, step);
  }
  const refusal = handOverRoutes(context, release);
  if (refusal !== undefined) return refusal;
  if (ids.some((id) => isOpen(context, release, id))) return release;
  const states = Object.values(release.steps).map(({ state }) => state);
  return endRelease(
    context,
    release,
    states.includes('restored') && !states.includes('kept') ? 'rolled-back' : 'failed',
  );
}

function needsRestoring({ jobs, state }: ServicesContext, { plan, steps }: Release, id: string): boolean {
  const [before, deployed] = [plan.before?.[id], deployedServiceOf(state, jobs, id)];
  if (before === undefined) return false;
  if (before === null) return deployed !== undefined;
  return !isDeployedAs(deployed, before) || (steps[id]?.state !== 'waiting' && deployed?.configId !== before.configId);
}

function isOpen(context: ServicesContext, release: Release, id: string): boolean {
  const state = release.steps[id]?.state;
  return state === 'restoring' || (state !== 'kept' && state !== 'restored' && needsRestoring(context, release, id));
}

function restore(context: ServicesContext, release: Release, id: string): Partial<ReleaseStep> | ReleaseFailure {
  const before = release.plan.before?.[id] ?? null;
  if (!isOpen(context, release, id)) return {};
  if (release.steps[id]?.state === 'restoring') {
    if (before === null) return context.state.apps.has(id) ? {} : { state: 'restored' };
    const areNeedsReady = needsOf(release.plan.spec, id).every(
      ([needed]) => !isOpen(context, release, needed) && appStatusOf(context, needed)?.isServing !== false,
    );
    return watchApp(context, release, id, areNeedsReady, 'restored');
  }
  if (!isDue(context, release, id) || awaitsRouteMove(context, release, id, (one) => dependentsOf(release, one)))
    return {};
  const added = Object.keys(release.steps).filter(
    (other) => release.plan.before?.[other] === null && release.steps[other]?.state !== 'kept',
  );
  if (before !== null && awaitPredecessors(context, release, before, added)) return {};
  const refusal = deployService(context, release, id, before, { isRollback: true, restores: before?.configId });
  const configId = context.state.apps.get(id)?.lastConfigChangeAt;
  return (
    refusal ?? {
      state: id.startsWith('/') ? 'restoring' : 'restored',
      configId,
      excusedFailures: undefined,
      stop: undefined,
    }
  );
}

/**
 * Whether the service may be rolled back now. It normally waits until each dependent service has been rolled back or
 * fails during its own rollback. It does not wait if it is down, or if its new version has not started yet, because
 * starting could upgrade its data.
 */
function isDue(context: ServicesContext, release: Release, id: string): boolean {
  const hasFailed = (other: string) =>
    release.steps[other]?.state === 'restoring' && appStatusOf(context, other)?.isFailing === true;
  const status = appStatusOf(context, id);
  if (status !== undefined && (!status.isServing || !status.mayHaveRun)) return true;
  return dependentsOf(release, id).every((other) => !isOpen(context, release, other) || hasFailed(other));
}

function dependentsOf({ plan, steps }: Release, id: string): readonly string[] {
  return Object.keys(steps).filter((other) => needsOf(plan.spec, other).some(([needed]) => needed === id));
}
