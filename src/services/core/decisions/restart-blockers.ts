/** Decides whether a task could start again if it were stopped now. The core and the reports share it. Pure. */

import { findMissingFeature, resourceProfileOf } from '../../placement/resource-profile.js';
import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import type { RestartBlocker } from '../../records/reservations.js';
import { isResidentApp } from '../../spec/app-traits.js';
import type { ServicesView } from '../model/view.js';
import { instanceStatusOf } from '../state/instance-index.js';
import { agentBlockingReason } from '../state/reservation-index.js';
import { hasOtherAgent } from './evacuation-plan.js';

/**
 * Returns why a task of `app` could not replace the instance's task. Undefined if it could, or if the instance has no
 * live task. `now` is in Unix ms.
 */
export function findRestartBlocker(
  view: ServicesView,
  app: App,
  { id: instanceId, phase, place }: Instance,
  now: number,
): RestartBlocker | undefined {
  if (place === undefined || (phase !== 'placed' && phase !== 'starting' && phase !== 'running')) return undefined;
  const { spec } = app;
  const shared = spec.sharedVolumes?.[0]?.volume;
  const home = (shared === undefined ? undefined : view.sharedVolumeOf(shared).current?.place) ?? place;
  const agent = view.agents.get(home.agentId);
  const obstacle = agentBlockingReason(agent, now);
  const location = { instanceId, host: home.host, full: agent?.full };
  if (isResidentApp(spec)) {
    if (obstacle !== undefined) return { ...location, obstacle };
    const isUnsupported = agent !== undefined && findMissingFeature(resourceProfileOf(spec), agent, true) !== undefined;
    return isUnsupported ? { ...location, obstacle: 'unsupported' } : undefined;
  }
  // Without volumes, a disconnected agent does not block a restart: `unreachableStrategy` handles that case.
  if (obstacle !== 'draining' && obstacle !== 'maintenance') return undefined;
  const mayMove = spec.allAgents !== true && hasOtherAgent(view, app, place.agentId, now);
  return mayMove ? undefined : { ...location, obstacle };
}

/**
 * Finds the first instance that is due for replacement (unhealthy or outdated) but could not restart, and returns the
 * reason.
 */
export function findBlockedRestart(
  view: ServicesView,
  app: App,
  now: number,
  candidates: Iterable<Instance> = view.instancesOf(app.spec.id).values(),
): RestartBlocker | undefined {
  const state = view.rolloutOf(app.spec.id)?.state;
  const isUpdating = (state === 'rolling' || state === 'returning') && app.spec.allAgents !== true;
  for (const instance of candidates) {
    const isDue = instance.isHealthy === false || (isUpdating && instance.configId !== app.lastConfigChangeAt);
    const blocker = isDue ? findRestartBlocker(view, app, instance, now) : undefined;
    if (blocker !== undefined) return blocker;
  }
  return undefined;
}

/**
 * Whether a rollback has done all that it can for an app with volumes. Every instance has the restored configuration,
 * and is ready unless it lacks the agent of its volumes. The rollback has not caused that, and cannot fix it.
 */
export function isRestoredExceptForAgents(view: ServicesView, { lastConfigChangeAt, spec }: App): boolean {
  if (!isResidentApp(spec)) return false;
  const instances = [...view.instancesOf(spec.id).values()];
  const obstacles = new Map(view.reservationsOf(spec.id).map(({ instanceId, obstacle }) => [instanceId, obstacle]));
  const lacksAgent = ({ id, phase }: Instance) => {
    const obstacle = obstacles.get(id);
    return obstacle === 'absent' || obstacle === 'away' || (obstacle !== undefined && phase === 'waiting');
  };
  const others = instances.filter((one) => !lacksAgent(one));
  const isOneOfSeveral = others.length > 0 && others.length < instances.length;
  if (!isOneOfSeveral || instances.length !== spec.instances) return false;
  return (
    instances.every(({ configId }) => configId === lastConfigChangeAt) &&
    others.every((one) => instanceStatusOf(one) === 'ready')
  );
}
