/** Helpers shared by the code that applies a release and the code that rolls it back. */

import { describeIngressBlocker } from '../../api/messages/ingress-loss.js';
import { simplifyFailureMessage } from '../../api/messages/plain-cause.js';
import { LOOP_FAILURES } from '../../diagnosis/failure-streak.js';
import { nameOf } from '../../plan/planner.js';
import { isObstacle } from '../../plan/superseding.js';
import type { Release, ReleaseFailure, ReleaseStep } from '../../records/projects.js';
import type { Reservation } from '../../records/reservations.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { ServiceSpec } from '../../spec/project-spec.js';
import { mustStopBefore } from '../../spec/succession.js';
import { isRestoredExceptForAgents } from '../decisions/restart-blockers.js';
import { findBlockingIngressLoss } from '../rollouts/ingress-blockers.js';
import { isInventoryConfirmed } from '../state/reservation-inventory.js';
import { presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { listRouteMoves } from './route-moves.js';
import { appStatusOf, deployService } from './services.js';

/** Returns the release with `changes` applied to one step, or the same object if nothing changes. */
export function withStep(release: Release, id: string, changes: Partial<ReleaseStep>): Release {
  const before = release.steps[id];
  const step = before && { ...before, ...changes };
  return step === undefined || isDeepEqual(step, before)
    ? release
    : { ...release, steps: { ...release.steps, [id]: step } };
}

export function withObstacle(release: Release, obstacle: ReleaseFailure | undefined): Release {
  return isDeepEqual(release.obstacle, obstacle) ? release : { ...release, obstacle };
}

/**
 * Removes each app in `leaving` whose name or data `service` takes over, unless it has an unreachable instance. Returns
 * true while `service` must wait for such an app to stop.
 */
export function awaitPredecessors(
  context: ServicesContext,
  release: Release,
  service: ServiceSpec,
  leaving: readonly string[],
): boolean {
  const isNew = context.state.apps.get(service.spec.id)?.isDeleting !== false;
  const replaced = leaving.filter((id) => {
    const app = context.state.apps.get(id);
    return app !== undefined && mustStopBefore(app.spec, service, isNew);
  });
  // Keep an app while any of its agents is unreachable, because its successor could not start there.
  const isReachable = (id: string) =>
    [...context.state.instancesOf(id).values()].every(({ phase }) => phase !== 'unreachable');
  for (const id of replaced.filter(isReachable)) deployService(context, release, id, null);
  return replaced.length > 0 || (isNew && mayMeetRemovedApp(context, release, service));
}

/**
 * Whether the step of `id` must wait, because it removes the port of a route whose new service is not ready. It does not
 * wait for a service that may in turn wait for it or its resources. `awaitedBy` returns the steps that precede a step.
 */
export function awaitsRouteMove(
  context: ServicesContext,
  release: Release,
  id: string,
  awaitedBy: (id: string) => readonly string[],
): boolean {
  const moves = listRouteMoves(context.state, release).filter(({ losesPort }) => losesPort);
  return moves.some(({ from, to }) => {
    if (from.id !== id || to.instances === 0) return false;
    const awaited = new Set([to.id]);
    for (const one of awaited) for (const next of awaitedBy(one)) awaited.add(next);
    const isBlocked = [...awaited].some((one) => isObstacle(appStatusOf(context, one)?.verdict.code ?? 'starting'));
    return !isBlocked && !moves.some((move) => awaited.has(move.from.id));
  });
}

/** Returns an obstacle while the release would move a route away from instances that a disconnected ingress uses. */
export function awaitIngresses(context: ServicesContext, release: Release): ReleaseFailure | undefined {
  const { state } = context;
  const moves = state.ingresses.lost.length === 0 ? [] : listRouteMoves(state, release);
  for (const appEntry of moves.flatMap(({ from }) => state.appEntry(from.id) ?? []))
    for (const instance of appEntry.instances.values()) {
      const blocker = findBlockingIngressLoss(context, appEntry, instance);
      if (blocker === undefined) continue;
      const { advice, cause, code } = describeIngressBlocker(blocker.ingress);
      return { code, reason: `The ${cause}.`, advice };
    }
  return undefined;
}

/**
 * Whether a task of a removed app may still run on the agent of the service's volumes. This is inferred from the app's
 * reservation, which exists until the task has exited.
 */
function mayMeetRemovedApp({ state }: ServicesContext, { project }: Release, service: ServiceSpec): boolean {
  if (service.kind !== 'app') return false;
  const agentIds = service.spec.sharedVolumes?.map(({ volume }) => state.sharedVolumeOf(volume).current?.place.agentId);
  // Check the agent's inventory, because a reservation that was never created also keeps its record for a while.
  const mayExist = (one: Reservation) =>
    state.inventory.of(one) !== undefined || !isInventoryConfirmed(state.agents.get(one.place.agentId));
  return state.reservations
    .ofProject(project)
    .filter(({ place }) => agentIds?.includes(place.agentId))
    .some((one) => state.apps.get(one.appId)?.isDeleting ?? (presenceOf(one) === 'released' && mayExist(one)));
}

/**
 * Checks an app's deployment, and returns either the update for its release step or a failure. Task failures do not
 * count towards a crash loop while the app's dependencies are not ready.
 */
export function watchApp(
  context: ServicesContext,
  release: Release,
  id: string,
  areNeedsReady: boolean,
  done: ReleaseStep['state'],
): Partial<ReleaseStep> | ReleaseFailure {
  const status = appStatusOf(context, id);
  if (status === undefined) return { state: done };
  const { hasRun, isSettled, streak, verdict } = status;
  const count = streak?.count ?? 0;
  const excused = areNeedsReady ? Math.min(count, release.steps[id]?.excusedFailures ?? 0) : count;
  if (streak !== undefined && count - excused >= LOOP_FAILURES) {
    const reason = `${nameOf(id)} failed ${count} times: ${simplifyFailureMessage(streak.message)}`;
    return { code: streak.code, serviceId: id, reason: reason.replace(/\.?$/, '.'), taskId: streak.taskId };
  }
  // The app will not try again, because its deployment was cancelled or it never restarts.
  if (verdict.state === 'failed' && count < LOOP_FAILURES)
    return { code: verdict.code, serviceId: id, reason: verdict.message, taskId: verdict.subject.task };
  const app = done === 'restored' ? context.state.apps.get(id) : undefined;
  const isDone = isSettled || (app !== undefined && isRestoredExceptForAgents(context.state, app));
  return {
    ...(isDone && { state: done }),
    ...(hasRun && done === 'applied' && { hasStarted: true }),
    excusedFailures: excused || undefined,
  };
}
