/** Handles one change request. The response is sent after the change is stored. */

import { unreachable } from '../../base/assert.js';
import type { AppBook } from './app-book.js';
import { changeApps } from './changes.js';
import type { Context } from './context.js';
import { cancelDeployment } from './deployments.js';
import { stop } from './instances.js';
import type { ChangeNote, Instance, Reservation } from './model.js';
import type { Answer, AppChange, Change } from './protocol.js';
import { lastHealthyOf, withInstances } from './releases.js';
import { isKept } from './reservation-book.js';
import { release } from './reservations.js';
import { revertedAppsOf, revertedGroupsOf } from './revert.js';
import { isHalted, setRollout, turnBack } from './rollouts.js';

export function answerTo(context: Context, change: Change, by: ChangeNote): Answer {
  switch (change.type) {
    case 'apps':
      return changeApps(context, change, by);
    case 'kill':
      return killInstances(context, change, by);
    case 'cancel':
      return cancel(context, change.deploymentId, change.force, by);
    case 'reset-delay':
      return resetDelay(context, change.appId);
    case 'rollout':
      return steer(context, change.appId, change.action, by);
    default:
      return unreachable(change);
  }
}

function killInstances(context: Context, change: Extract<Change, { readonly type: 'kill' }>, by: ChangeNote): Answer {
  const { books } = context;
  const instances: Instance[] = [];
  const wiped: Reservation[] = [];
  for (const id of new Set(change.instances)) {
    const instance = books.instance(id);
    const reservation = change.wipe ? books.reservations.get(id) : undefined;
    if (instance === undefined && reservation === undefined) return { type: 'unknown', what: id };
    if (instance !== undefined) instances.push(instance);
    if (reservation !== undefined) wiped.push(reservation);
  }
  let answer: Answer = { type: 'done' };
  if (change.scale) {
    answer = changeApps(context, { type: 'apps', apps: withFewer(context, instances), force: change.force }, by);
    if (answer.type !== 'deployed') return answer;
  }
  for (const reservation of wiped) release(context, reservation);
  for (const { id, appId } of instances) {
    const [book, instance] = [books.book(appId), books.instance(id)];
    if (book !== undefined && instance !== undefined) stop(context, book, instance, 0);
  }
  return answer;
}

function withFewer({ books }: Context, instances: readonly Instance[]): readonly AppChange[] {
  const fewer = new Map<string, number>();
  for (const { appId, phase } of instances) if (phase !== 'stopping') fewer.set(appId, (fewer.get(appId) ?? 0) + 1);
  return [...fewer].flatMap(([id, count]) => {
    const app = books.apps.get(id);
    if (app === undefined) return [];
    const spec = { ...app.spec, instances: Math.max(0, app.spec.instances - count) };
    return [{ id, spec, basedOn: app.version }];
  });
}

function cancel(context: Context, deploymentId: string, force: boolean, by: ChangeNote): Answer {
  const { books } = context;
  const deployment = books.deployments.get(deploymentId);
  if (deployment === undefined) return { type: 'unknown', what: deploymentId };
  if (force) {
    cancelDeployment(context, deployment);
    return { type: 'done' };
  }
  const apps = revertedAppsOf(books, deployment);
  // Rolling back would delete a new app whose first instances may already have written data.
  const withData = apps.find(({ id, spec }) => spec === null && books.reservations.of(id).some(isKept));
  if (withData !== undefined) {
    const message = `going back would delete ${withData.id} with the data in its persistent volumes: delete the app, or end the deployment with force=true`;
    return { type: 'refused', status: 409, message };
  }
  const groups = revertedGroupsOf(books, deployment);
  return changeApps(context, { type: 'apps', apps, groups, force: true }, by, deploymentId);
}

function resetDelay(context: Context, appId: string): Answer {
  const book = context.books.book(appId);
  if (book === undefined) return { type: 'unknown', what: appId };
  book.delays.reset();
  book.revision++;
  context.changed.add(appId);
  return { type: 'done' };
}

type Action = Extract<Change, { readonly type: 'rollout' }>['action'];

function steer(context: Context, appId: string, action: Action, by: ChangeNote): Answer {
  const book = context.books.book(appId);
  if (book === undefined) return { type: 'unknown', what: appId };
  const { rollout } = book;
  const state = rollout?.state;
  const refusal = { type: 'refused', status: 409, message: `${appId} has no rollout to ${action}` } as const;
  if (rollout === undefined) return refusal;
  if (isHalted(rollout) && (action === 'resume' || action === 'abort')) return redeploy(context, book, action, by);
  const progressAt = context.now.unixMs;
  if (action === 'promote' && state === 'awaiting')
    setRollout(context, book, { ...rollout, state: 'rolling', isPromoted: true, progressAt });
  else if (action === 'pause' && (state === 'rolling' || state === 'awaiting'))
    setRollout(context, book, { ...rollout, state: 'paused', pausedFrom: state });
  else if (action === 'resume' && state === 'paused') {
    const { pausedFrom = 'rolling', reason: _, ...rest } = rollout;
    book.delays.reset();
    setRollout(context, book, { ...rest, state: pausedFrom, progressAt });
  } else if (action !== 'abort' || !['rolling', 'awaiting', 'paused'].includes(rollout.state)) return refusal;
  else if (!turnBack(context, book, rollout, 'aborted', by.principal)) return refuseAbort(appId);
  return { type: 'done' };
}

/** A halted rollout has no deployment any more, so a new one finishes it or takes it back. */
function redeploy(context: Context, { app, older }: AppBook, action: 'resume' | 'abort', by: ChangeNote): Answer {
  const { id, instances } = app.spec;
  const target = action === 'resume' ? app : lastHealthyOf([app, ...older]);
  if (target === undefined || (action === 'abort' && target === app)) return refuseAbort(id);
  const change = {
    id,
    spec: withInstances(target.spec, instances),
    basedOn: app.version,
    restores: target.lastConfigChangeAt,
  };
  return changeApps(context, { type: 'apps', apps: [change], force: false }, by);
}

function refuseAbort(appId: string): Answer {
  const message = `cannot abort the change of ${appId}: it replaces no healthy version. Scale the app, deploy another version or delete it`;
  return { type: 'refused', status: 409, message };
}
