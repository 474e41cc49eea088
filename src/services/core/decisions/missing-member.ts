/** Decides whether an app with members can spare one of them. Updates, drains and their reports share it. Pure. */

import { isInCrashLoop } from '../../diagnosis/failure-streak.js';
import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import { memberNameOf } from '../../spec/members.js';
import type { ServicesView } from '../model/view.js';
import { lowestUnusedIndex } from '../state/member-indexes.js';
import { agentBlockingReason } from '../state/reservation-index.js';
import { isReservationRetained, reservationUseOf } from '../state/reservation-states.js';

/** Whether the member has a task that is reachable and not stopping yet. */
export function isStoppable({ phase }: Instance): boolean {
  return phase === 'placed' || phase === 'starting' || phase === 'running';
}

/** Whether the member may stop at any time, because its current task has never been ready. */
export function isExemptMember({ hasBeenReady, phase }: Instance): boolean {
  // An unreachable task may have become ready unnoticed.
  return hasBeenReady !== true && phase !== 'unreachable';
}

/**
 * Describes a member that keeps the members `leaving` from stopping, such as "db-2 on node-3". Returns undefined if all
 * other members are ready, or if all of `leaving` are exempt. `now` is in Unix ms.
 */
export function findMissingMember(
  view: ServicesView,
  { spec }: App,
  leaving: readonly Instance[],
  now: number,
): string | undefined {
  if (leaving.every(isExemptMember)) return undefined;
  const instances = view.instancesOf(spec.id);
  const members = view
    .reservationsOf(spec.id)
    .filter((one) => isReservationRetained(one) && reservationUseOf(one) === 'active');
  const missing = members.find(
    ({ instanceId }) =>
      !leaving.some(({ id }) => id === instanceId) && !isKnownReady(view, instances.get(instanceId), now),
  );
  if (missing === undefined) {
    if (members.length >= spec.instances) return undefined;
    return `${memberNameOf(spec, lowestUnusedIndex(members))}, which has no agent,`;
  }
  const { memberIndex, place } = missing;
  return `${memberIndex === undefined ? 'the member' : memberNameOf(spec, memberIndex)} on ${place.host}`;
}

/** Stored readiness does not count before a status update has confirmed the task, or while its agent is silent. */
export function isKnownReady(view: ServicesView, instance: Instance | undefined, now: number): boolean {
  if (instance?.phase !== 'running' || !instance.isReady || instance.task?.state !== 'TASK_RUNNING') return false;
  const obstacle = agentBlockingReason(view.agents.get(instance.place?.agentId ?? ''), now);
  return obstacle !== 'absent' && obstacle !== 'away' && !isInCrashLoop(instance, now);
}

/** Returns the members that run an old configuration, and are not stopping yet. */
export function listOutdatedMembers(view: ServicesView, { lastConfigChangeAt, spec }: App): readonly Instance[] {
  return [...view.instancesOf(spec.id).values()].filter(
    ({ configId, phase }) => configId !== lastConfigChangeAt && phase !== 'stopping',
  );
}

/** Describes the member for which the app's update or rollback waits before it stops a ready one, if any. */
export function findAwaitedMember(view: ServicesView, app: App, now: number): string | undefined {
  const state = app.spec.hasMembers && view.rolloutOf(app.spec.id)?.state;
  if (state !== 'rolling' && state !== 'returning') return undefined;
  const next = listOutdatedMembers(view, app).find((one) => isKnownReady(view, one, now));
  return next && findMissingMember(view, app, [next], now);
}
