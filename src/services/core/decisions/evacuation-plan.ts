/** Decides which instances can be replaced before their agent is drained. The core and the progress report share it. Pure. */

import type { EvacuatedTask, StayReason } from '../../api/reports.js';
import { CountedConstraints, constraintFieldsOf } from '../../placement/counted-constraints.js';
import { constraintValuesOf } from '../../placement/field-value.js';
import { isAgentLeaving } from '../../placement/open-offer.js';
import { agentSuitsProfile, resourceProfileOf } from '../../placement/resource-profile.js';
import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isResidentApp } from '../../spec/app-traits.js';
import type { ServicesView } from '../model/view.js';
import { isKnownReady } from './missing-member.js';
import { maxRunningInstances, minReadyInstances } from './phases.js';

interface AppOnAgent {
  readonly app: App;
  readonly instances: readonly Instance[];
}

/** Returns the instances on the agent, by app. It scans all instances, because drains are too rare to justify an index. */
export function appsOnAgent(
  view: ServicesView,
  agentId: string,
  apps: Iterable<App> = view.apps.values(),
): readonly AppOnAgent[] {
  const found: AppOnAgent[] = [];
  for (const app of apps) {
    const instances: Instance[] = [];
    for (const instance of view.instancesOf(app.spec.id).values())
      if (instance.place?.agentId === agentId) instances.push(instance);
    if (instances.length > 0) found.push({ app, instances });
  }
  return found;
}

/** Returns undefined if the instances can move. `now` is in Unix ms. */
export function findStayReason(
  view: ServicesView,
  { app, instances }: AppOnAgent,
  agentId: string,
  now: number,
): StayReason | undefined {
  const { spec } = app;
  if (spec.allAgents === true) return 'all-agents';
  if (isResidentApp(spec)) return 'persistent-volumes';
  const withOtherAgent = mustStopFirst(spec) ? 'stops-first' : undefined;
  // A move that has begun continues, because the other agents may be missing only briefly.
  if (!view.hasAgentList || instances.some(({ isEvacuating }) => isEvacuating)) return withOtherAgent;
  // During a rollout, the replacement may have either configuration.
  const configurations = new Set([app.lastConfigChangeAt, ...instances.map(({ configId }) => configId)]);
  const versions = view
    .versionsOf(spec.id)
    .filter(({ lastConfigChangeAt }) => configurations.delete(lastConfigChangeAt));
  return versions.some((version) => hasOtherAgent(view, version, agentId, now)) ? withOtherAgent : 'no-other-agent';
}

/** Returns what is left of the app if its ready instances on the agent stop, provided that an update would keep more. */
export function findShortfall(
  view: ServicesView,
  { app: { spec }, instances }: AppOnAgent,
  now: number,
): EvacuatedTask['shortfall'] {
  if (spec.instances < 2 || !instances.some(({ isReady }) => isReady)) return undefined;
  const others = [...view.instancesOf(spec.id).values()].filter((one) => !instances.includes(one));
  const ready = others.filter((one) => isKnownReady(view, one, now)).length;
  return ready < minReadyInstances(spec) ? { ready, wanted: spec.instances } : undefined;
}

/**
 * Whether the app allows only one task even during an update, as one that `neverRunsTwice` does. A drain also stops first
 * for an unprotected driver volume, whose driver may refuse a second mount.
 */
function mustStopFirst(spec: AppSpec): boolean {
  const volumes = spec.container?.volumes ?? [];
  return maxRunningInstances(spec) === 1 || volumes.some((it) => 'external' in it && it.external.shared !== true);
}

/** Whether another agent could take one more instance if it had the resources. */
export function hasOtherAgent(
  view: ServicesView,
  { lastConfigChangeAt, spec }: App,
  agentId: string,
  now: number,
): boolean {
  const placed = [...view.instancesOf(spec.id).values()].flatMap(({ phase, place, configId }) =>
    configId === lastConfigChangeAt && phase !== 'stopping' && phase !== 'replaced' ? (place ?? []) : [],
  );
  const counted = new CountedConstraints(spec.constraints, {
    placed: placed.filter((place) => place.agentId !== agentId),
    departing: placed.filter((place) => place.agentId === agentId),
    total: spec.instances,
    candidates: () => [],
  });
  const [profile, fields] = [resourceProfileOf(spec), constraintFieldsOf(spec.constraints)];
  for (const agent of view.agents.values()) {
    if (agent.id === agentId || agent.isUnreachable === true || isAgentLeaving(agent, now)) continue;
    // The capabilities of a disconnected agent are unknown.
    const support = agent.isAway === true ? { features: { docker: true } } : agent;
    if (agentSuitsProfile(profile, agent, support, view.region) && counted.allow(constraintValuesOf(agent, fields)))
      return true;
  }
  return false;
}
