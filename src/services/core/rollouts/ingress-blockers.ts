/**
 * Keeps the instances running to which an ingress may still send requests. A stopping instance waits for the
 * acknowledgements of the ingresses, and rollouts and drains stop no instance that a lost ingress knows.
 */

import { isRolloutActive } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import { isReleaseActive } from '../../records/projects.js';
import { type KnownIngress, type LostIngress, STREAM_LEASE_MS } from '../../records/routes.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { storeApp } from '../apps/history.js';
import { findAcknowledgingIngresses, findAppLosses, type IngressLoss } from '../decisions/lost-ingresses.js';
import { endIngressWait } from '../instances/instances.js';
import type { KillReason, ReconcileDecision } from '../model/records.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

type Stops = ReconcileDecision['end'];

interface Blocker {
  /** Undefined while the wait is too short to be reported. */
  readonly ingress?: KnownIngress;
  /** When the app must be reviewed again, in Unix ms. */
  readonly blocksUntil: number;
}

/** An ingress normally acknowledges well within this time. */
const USUAL_WAIT_MS = 2_000;

export function setIngresses(context: ServicesContext, all: readonly KnownIngress[]): void {
  const { now, state } = context;
  state.ingresses = {
    since: state.ingresses.since || now.unixMs,
    connected: all.filter(({ loss }) => loss === undefined),
    lost: all.filter((one): one is LostIngress => one.loss !== undefined).sort((a, b) => b.loss.at - a.loss.at),
  };
  for (const id of state.ingressWaits.acknowledged.keys())
    if (!all.some((one) => one.id === id)) state.ingressWaits.acknowledged.delete(id);
  for (const appId of state.ingressBlockers.keys()) context.changed.add(appId);
}

export function recordAcknowledgement({ changed, state }: ServicesContext, ingressId: string, revision: number): void {
  // The previous stream of an ingress may still be open, and lag behind.
  state.ingressWaits.acknowledged.set(
    ingressId,
    Math.max(revision, state.ingressWaits.acknowledged.get(ingressId) ?? 0),
  );
  for (const appId of state.ingressWaits.byApp.keys()) changed.add(appId);
}

/** Returns the loss of an ingress whose last route table has the instance, unless a change was forced since. */
export function findBlockingIngressLoss(
  { now, state }: ServicesContext,
  { app, forcedAt = 0 }: AppEntry,
  instance: Instance,
): IngressLoss | undefined {
  if (instance.phase !== 'running' || !instance.isReady) return undefined;
  // The phase begins again when a task returns from being unreachable, but its address stays the same.
  const runningSince = Math.min(instance.phaseSince, instance.task?.startedAt ?? instance.phaseSince);
  return findAppLosses(state, app, now.unixMs).find(
    ({ blocksUntil, ingress: { loss } }) => now.unixMs < blocksUntil && runningSince <= loss.at && forcedAt < loss.at,
  );
}

/** Whether a lost ingress blocks a stop with this reason. */
export function isReplacementStop(why: KillReason): boolean {
  return why === 'rollout' || why === 'maintenance';
}

/** Returns the stops that may proceed, and the loss that blocks the others. */
export function withoutBlockedStops(context: ServicesContext, appEntry: AppEntry, all: Stops) {
  const blockers = all.map(({ instance, why }) =>
    isReplacementStop(why) ? findBlockingIngressLoss(context, appEntry, instance) : undefined,
  );
  const blocker = blockers.find(Boolean);
  if (blocker === undefined) return { blocker, stops: all };
  // An `instances: all` app decides again only for the slots that are marked.
  for (const { instance } of all) if (instance.place) appEntry.slots?.dirty.add(instance.place.agentId);
  return { blocker, stops: all.filter((_, i) => blockers[i] === undefined) };
}

/**
 * Ends the wait of each stopping instance that no ingress uses any more, and records for which ingress the app waits.
 * `ofRunning` is the result of `withoutBlockedStops`.
 */
export function reviewIngressWaits(context: ServicesContext, appEntry: AppEntry, ofRunning: Blocker | undefined): void {
  const { changed, now, state, timers } = context;
  const { id } = appEntry.app.spec;
  const waits = state.ingressWaits.byApp.get(id);
  const isForced = reviewForce(context, appEntry);
  let blocker = ofRunning;
  for (const [instanceId, revision] of waits ?? []) {
    const instance = appEntry.instances.get(instanceId);
    const own = instance?.awaitedIngresses && !isForced ? findWait(context, appEntry, instance, revision) : undefined;
    blocker ??= own;
    if (own !== undefined) continue;
    waits?.delete(instanceId);
    if (instance?.awaitedIngresses !== undefined) endIngressWait(context, appEntry, instance);
  }
  if (waits?.size === 0) state.ingressWaits.byApp.delete(id);
  const before = state.ingressBlockers.get(id);
  if (before?.ingress !== blocker?.ingress) appEntry.revision++;
  timers.cancel(before?.timer);
  state.ingressBlockers.delete(id);
  if (blocker === undefined) return;
  const timer = context.after(blocker.blocksUntil - now.unixMs, () => changed.add(id));
  state.ingressBlockers.set(id, { ingress: blocker.ingress, timer });
}

/** Returns what keeps a stopping instance waiting. Route tables of `revision` and later do not have the instance. */
function findWait(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  revision: number,
): Blocker | undefined {
  const { state } = context;
  const now = context.now.unixMs;
  const { awaitedIngresses, phaseSince } = instance;
  const behind = findAcknowledgingIngresses(state, appEntry).filter(
    ({ id }) => (state.ingressWaits.acknowledged.get(id) ?? 0) < revision,
  );
  // A wait can delay the replacement, so without a ready instance it would prolong the outage at the working ingresses.
  const mayBlock = awaitedIngresses === 'all' && state.hasReadyInstance(instance.appId);
  const losses = mayBlock ? findAppLosses(state, appEntry.app, now) : [];
  const blockingLoss = losses.find(
    ({ blocksUntil, ingress }) => now < blocksUntil && ingress.loss.at >= phaseSince && behind.includes(ingress),
  );
  if (blockingLoss !== undefined) return blockingLoss;
  // A new scheduler lists every ingress as silent, so each gets the time of a lease to subscribe.
  const subscribeUntil = state.ingresses.since + STREAM_LEASE_MS;
  const ingress = behind.find(({ loss }) => loss === undefined || (loss.cause === 'silent' && now < subscribeUntil));
  if (ingress === undefined) return undefined;
  if (now < phaseSince + USUAL_WAIT_MS) return { blocksUntil: phaseSince + USUAL_WAIT_MS };
  // The route feed declares a connected ingress lost if it does not acknowledge within the time of a lease.
  return { ingress, blocksUntil: ingress.loss === undefined ? now + STREAM_LEASE_MS : subscribeUntil };
}

/** Returns whether the app's stops are forced. Forgets the force once it no longer ends any wait. */
function reviewForce(context: ServicesContext, appEntry: AppEntry): boolean {
  const { now, state } = context;
  const { app, forcedAt, rollout } = appEntry;
  if (forcedAt === undefined) return false;
  const [release] = state.projects.get(projectNameOf(app.spec.id) ?? '') ?? [];
  if (app.isDeleting || isRolloutActive(rollout) || (release !== undefined && isReleaseActive(release))) return true;
  if (state.ingresses.lost.length === 0) {
    appEntry.forcedAt = undefined;
    storeApp(context, appEntry);
  }
  // Forcing an unchanged definition ends the waits of a drain.
  return forcedAt === now.unixMs;
}

/** Records whether an accepted request was forced, which ends the waits of its apps until their next change. */
export function recordForce(context: ServicesContext, change: ServicesChange, result: AppChangeResult): void {
  const { changed, now, state } = context;
  const mayBlock = state.ingresses.lost.length > 0 || state.ingresses.connected.some((one) => one.acknowledges);
  if (!mayBlock || ('isDryRun' in change && change.isDryRun === true)) return;
  const record = (id: string, isForced: boolean) => {
    const appEntry = state.appEntry(id);
    if (appEntry === undefined || (!isForced && appEntry.forcedAt === undefined)) return;
    appEntry.forcedAt = isForced ? now.unixMs : undefined;
    storeApp(context, appEntry);
    changed.add(id);
  };
  if (change.type === 'project' && result.type === 'release')
    for (const id of Object.keys(result.release.steps)) record(id, change.force && change.action !== 'delete');
  if (change.type === 'apps' && result.type === 'deployed')
    for (const { id } of change.apps) record(id, change.force && change.isForceImplied !== true);
}
