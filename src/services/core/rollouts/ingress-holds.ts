/** Keeps rollouts and drains from stopping the instances to which a disconnected ingress still sends requests. */

import type { Instance } from '../../records/instances.js';
import type { KnownIngress, LostIngress } from '../../records/routes.js';
import { storeApp } from '../apps/history.js';
import { findAppLosses, type IngressLoss } from '../decisions/lost-ingresses.js';
import type { ReconcileDecision } from '../model/records.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

type Stops = ReconcileDecision['end'];

export function setIngresses(context: ServicesContext, all: readonly KnownIngress[]): void {
  const { now, state } = context;
  state.ingresses = {
    since: state.ingresses.since || now.unixMs,
    connected: all.filter(({ loss }) => loss === undefined),
    lost: all.filter((one): one is LostIngress => one.loss !== undefined).sort((a, b) => b.loss.at - a.loss.at),
  };
  for (const appId of state.ingressHolds.keys()) context.changed.add(appId);
}

/** Returns the loss of an ingress whose last route table has the instance, unless a change was forced since. */
export function findIngressHold(
  { now, state }: ServicesContext,
  { app, forcedAt = 0 }: AppEntry,
  instance: Instance,
): IngressLoss | undefined {
  if (instance.phase !== 'running' || !instance.isReady) return undefined;
  // The phase begins again when a task returns from being unreachable, but its address stays the same.
  const runningSince = Math.min(instance.phaseSince, instance.task?.startedAt ?? instance.phaseSince);
  return findAppLosses(state, app, now.unixMs).find(
    ({ holdsUntil, ingress: { loss } }) => now.unixMs < holdsUntil && runningSince <= loss.at && forcedAt < loss.at,
  );
}

/** Returns the stops that may proceed, and records for which ingress the others wait. */
export function withoutHeldStops(context: ServicesContext, appEntry: AppEntry, stops: Stops): Stops {
  const { changed, now, state, timers } = context;
  const { id } = appEntry.app.spec;
  const holds = stops.map(({ instance, why }) =>
    why === 'rollout' || why === 'maintenance' ? findIngressHold(context, appEntry, instance) : undefined,
  );
  const [before, hold] = [state.ingressHolds.get(id), holds.find(Boolean)];
  if (before?.ingress !== hold?.ingress) appEntry.revision++;
  timers.cancel(before?.timer);
  state.ingressHolds.delete(id);
  if (hold === undefined) return stops;
  const timer = context.after(hold.holdsUntil - now.unixMs, () => changed.add(id));
  state.ingressHolds.set(id, { ingress: hold.ingress, timer });
  // An `instances: all` app decides again only for the slots that are marked.
  for (const { instance } of stops) if (instance.place) appEntry.slots?.dirty.add(instance.place.agentId);
  return stops.filter((_, i) => holds[i] === undefined);
}

/** Records whether an accepted request was forced, which lifts the holds on its apps until their next change. */
export function recordForce(context: ServicesContext, change: ServicesChange, result: AppChangeResult): void {
  const { changed, now, state } = context;
  if (state.ingresses.lost.length === 0 || ('isDryRun' in change && change.isDryRun === true)) return;
  const record = (id: string, isForced: boolean) => {
    const appEntry = state.appEntry(id);
    if (appEntry === undefined || (!isForced && appEntry.forcedAt === undefined)) return;
    appEntry.forcedAt = isForced ? now.unixMs : undefined;
    storeApp(context, appEntry);
    changed.add(id);
  };
  if (change.type === 'project' && result.type === 'release')
    for (const id of Object.keys(result.release.steps)) record(id, change.force);
  if (change.type === 'apps' && result.type === 'deployed')
    for (const { id } of change.apps) record(id, change.force && change.isForceImplied !== true);
}
