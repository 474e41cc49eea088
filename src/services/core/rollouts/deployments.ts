/**
 * Runs deployments in Marathon's steps: deleted apps stop first, then new and changed apps follow in dependency order.
 * The actions of a step run concurrently, and the next step begins when all are done.
 *
 * Invariant: an app belongs to at most one deployment.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { hostUsersOf } from '../../spec/app-traits.js';
import { publishCheckChanges } from '../events/health-check-events.js';
import { publishDeploymentEvent, publishEvent } from '../events/publish.js';
import type { Deployment } from '../model/records.js';
import type { ServicesView } from '../model/view.js';
import { keepReservation, releaseReservation } from '../reservations/transitions.js';
import type { ServicesContext } from '../step/context.js';
import type { AppChangeOutcome } from './change-app.js';
import { beginRollout, hasRolloutEnded, setRollout } from './rollouts.js';

type Step = Deployment['steps'][number];

export function planDeploymentSteps(
  outcomes: readonly AppChangeOutcome[],
  depths: ReadonlyMap<string, number>,
): readonly Step[] {
  const actions = outcomes.flatMap(({ appId: app, action }) => (action === undefined ? [] : [{ action, app }]));
  const stopped = actions.filter(({ action }) => action === 'StopApplication');
  const started = outcomes.flatMap(({ appId: app, isNew }) =>
    isNew ? [{ action: 'StartApplication' as const, app }] : [],
  );
  const byDepth = new Map<number, Step[number][]>();
  for (const it of actions) {
    if (it.action === 'StopApplication') continue;
    const depth = depths.get(it.app) ?? 0;
    getOrInsert(byDepth, depth, () => []).push(it);
  }
  const others = [...byDepth].sort(([a], [b]) => a - b).map(([, step]) => step);
  return [stopped, started, ...others].filter(({ length }) => length > 0);
}

export function beginDeployment(context: ServicesContext, deployment: Deployment): void {
  context.state.addDeployment(deployment);
  publishStep(context, 'deployment_info', deployment);
  for (const id of deployment.affectedApps) {
    const app = context.state.apps.get(id);
    if (app !== undefined) publishCheckChanges(context, deployment.original[id] ?? undefined, app);
  }
  runStep(context, deployment);
}

/** Publishes an event about the current step. A deployment that affects no task has no steps. */
function publishStep(context: ServicesContext, type: string, deployment: Deployment): void {
  const step = deployment.steps[deployment.step];
  if (step !== undefined) publishDeploymentEvent(context, type, deployment, { step });
}

/** Starts the actions of the current step, and advances immediately if there is nothing to wait for. */
function runStep(context: ServicesContext, deployment: Deployment): void {
  for (const { app } of deployment.steps[deployment.step] ?? []) {
    const appEntry = context.state.appEntry(app);
    const rollout = appEntry?.rollout;
    if (
      appEntry !== undefined &&
      rollout?.state === 'blocked' &&
      rollout.deploymentId === deployment.id &&
      !isStart(deployment)
    )
      beginRollout(context, appEntry, rollout);
  }
  context.outbox.put({ kind: 'deployment', deployment });
  advanceDeployment(context, deployment.id);
}

function isStart({ steps, step }: Deployment): boolean {
  return steps[step]?.[0]?.action === 'StartApplication';
}

/** Advances, completes or fails a deployment. Called whenever one of its apps finishes its rollout or is removed. */
export function advanceDeployment(context: ServicesContext, id: string): void {
  const deployment = context.state.deployments.get(id);
  if (deployment === undefined) return;
  const actions = deployment.steps[deployment.step] ?? [];
  // A successful rollout's record is deleted, so an ended rollout that still has one did not succeed.
  const failed = actions
    .map(({ app }) => context.state.rolloutOf(app))
    .find((rollout) => rollout?.deploymentId === id && hasRolloutEnded(rollout));
  if (failed !== undefined) {
    failDeployment(context, deployment, `${failed.appId}: ${failed.reason ?? failed.state}`);
    return;
  }
  if (!actions.every((action) => isDone(context.state, deployment, action))) return;
  publishStep(context, 'deployment_step_success', deployment);
  if (deployment.step + 1 < deployment.steps.length) {
    const next = { ...deployment, step: deployment.step + 1 };
    context.state.deployments.set(id, next);
    publishStep(context, 'deployment_info', next);
    runStep(context, next);
    return;
  }
  endDeployment(context, deployment);
  publishDeploymentEvent(context, 'deployment_success', deployment);
}

/** The number of leading actions of the current step that are done. Without it, listing all blocked apps takes quadratic time. */
const doneActions = new WeakMap<Deployment, number>();

/** Returns the first app that keeps the deployment in its current step, or undefined if the deployment has ended. */
export function findAwaitedApp(view: ServicesView, id: string): string | undefined {
  const deployment = view.deployments.get(id);
  if (deployment === undefined) return undefined;
  const actions = deployment.steps[deployment.step] ?? [];
  let at = doneActions.get(deployment) ?? 0;
  for (let action = actions[at]; action && isDone(view, deployment, action); action = actions[at]) at++;
  doneActions.set(deployment, at);
  return actions[at]?.app;
}

function isDone(view: ServicesView, { id }: Deployment, { action, app }: Step[number]): boolean {
  if (action === 'StartApplication' || !view.apps.has(app)) return true;
  return action !== 'StopApplication' && view.rolloutOf(app)?.deploymentId !== id;
}

/** Fails a deployment after one of its rollouts has failed. Rollouts that have not started stay blocked. */
function failDeployment(context: ServicesContext, deployment: Deployment, reason: string): void {
  endDeployment(context, deployment);
  for (const app of deployment.affectedApps) {
    const appEntry = context.state.appEntry(app);
    if (appEntry?.rollout?.deploymentId === deployment.id && appEntry.rollout.state === 'blocked')
      setRollout(context, appEntry, { ...appEntry.rollout, reason, failure: { code: 'refused', reason } });
  }
  publishStep(context, 'deployment_step_failure', deployment);
  publishDeploymentEvent(context, 'deployment_failed', deployment, { reason });
}

/** Cancels a deployment without rolling back, and unlocks its apps. */
export function cancelDeployment(context: ServicesContext, deployment: Deployment): void {
  endDeployment(context, deployment);
  for (const app of deployment.affectedApps) {
    const appEntry = context.state.appEntry(app);
    const rollout = appEntry?.rollout;
    if (appEntry !== undefined && rollout?.deploymentId === deployment.id && !hasRolloutEnded(rollout))
      setRollout(context, appEntry, { ...rollout, state: 'cancelled' });
  }
  publishDeploymentEvent(context, 'deployment_failed', deployment, { reason: 'cancelled' });
}

function endDeployment(context: ServicesContext, deployment: Deployment): void {
  context.state.removeDeployment(deployment);
  context.outbox.remove({ kind: 'deployment', id: deployment.id });
  // A secret update may be queued behind the deployment.
  for (const appId of deployment.affectedApps) if (context.state.secretUsers.has(appId)) context.changed.add(appId);
}

/** Removes a deleted app after its last instance has terminated. */
export function removeApp(context: ServicesContext, appId: string): void {
  const { state, outbox } = context;
  const app = state.apps.get(appId);
  const dispose = app?.keepsVolumes === true ? keepReservation : releaseReservation;
  for (const reservation of state.reservations.of(appId)) dispose(context, reservation);
  // The event takes its role from the app, so it is created before the app is removed.
  publishEvent(context, 'app_terminated_event', { appId });
  if (app !== undefined)
    context.recordDeletion({ kind: 'app', name: appId, role: app.spec.role, users: hostUsersOf(app.spec) });
  state.removeApp(appId);
  outbox.remove({ kind: 'app', id: appId });
  outbox.remove({ kind: 'versions', id: appId });
  const deploymentId = state.lockOf(appId);
  if (deploymentId !== undefined) advanceDeployment(context, deploymentId);
}
