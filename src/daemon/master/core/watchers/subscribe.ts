/**
 * SUBSCRIBE of the extension API: sends SUBSCRIBED, a snapshot, and then every change, with a heartbeat after each idle
 * second. At the subscriber limit, the oldest is dropped. A restricted caller receives only the visible part of the
 * cluster. Source: mesoctl/api.proto, `Event`.
 */
import type { Caller } from '../../../../security/caller.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { WATCH_HEARTBEAT_MS } from '../limits.js';
import type { MasterView } from '../model/view.js';
import type { ConnectionId, MasterEvent } from '../protocol.js';
import { seenCluster } from '../read/seen-cluster.js';
import type { Context } from '../step/context.js';
import { Audience, type Interest, WATCHED_KINDS, type Watcher } from '../step/watchers.js';
import { closeEvent, tellEvent } from '../tell/broadcast.js';
import { Eyes } from '../validation/eyes.js';
import { sightOf } from '../validation/rights.js';
import { continueOpening, openingFor } from './opening.js';

const HEARTBEAT_S = WATCH_HEARTBEAT_MS / 1000;

type WatchEvent = Extract<MasterEvent, { kind: 'watch' }>;

export function handleWatch(context: Context, event: WatchEvent, view: MasterView): void {
  const { requestId, connectionId, caller, subscribe, info } = event;
  context.outbox.acceptStream(requestId, connectionId);
  makeRoom(context);
  const audience = audienceOf(context, caller, view);
  closeEvent(audience);
  const watcher: Watcher = {
    connectionId,
    audience,
    interests: interestsOf(subscribe),
    endsAfterOpening: subscribe.snapshot_only ?? false,
    begin: () => begin(context, watcher, info),
    opening: undefined,
    backlogged: false,
    lastEventMs: context.now.monotonicMs,
    heartbeat: undefined,
  };
  context.watchers.add(watcher);
  watcher.begin();
  awaitSilence(context, watcher);
}

function audienceOf(context: Context, caller: Caller, view: MasterView): Audience {
  const { approver, watchers } = context;
  const sight = sightOf(approver, caller);
  return watchers.audience(sight, () => {
    if (sight === '') return new Audience(view, undefined);
    const eyes = new Eyes(approver, caller, view);
    return new Audience(seenCluster(view, eyes), eyes);
  });
}

/**
 * Sends SUBSCRIBED and starts a snapshot. Also called when visibility changes, because clients reset their state on
 * SUBSCRIBED.
 */
function begin(context: Context, watcher: Watcher, info: api.Response_Info): void {
  const { audience } = watcher;
  const isTold = watcher.opening !== undefined;
  tellEvent(context, audience, watcher, { type: 'SUBSCRIBED', subscribed: subscribed(context, audience, info) });
  watcher.opening = openingFor(context, watcher, () => endOpening(context, watcher));
  // If a snapshot was in progress, its scheduled work continues with the new one.
  if (!isTold) continueOpening(context, watcher);
}

/** Returns the requested kinds. A subscription to all kinds also includes the counts. */
function interestsOf({ kinds = [] }: api.Call_Subscribe): ReadonlySet<Interest> {
  const wanted = WATCHED_KINDS.filter((kind) => kinds.length === 0 || kinds.includes(kind));
  return new Set<Interest>(wanted.length === WATCHED_KINDS.length ? [...wanted, 'COUNTS'] : wanted);
}

function makeRoom(context: Context): void {
  for (const oldest of context.watchers.all) {
    if (context.watchers.size < context.config.maxOperatorEventStreamSubscribers) return;
    endWatch(context, oldest);
  }
}

function subscribed({ state }: Context, { eyes }: Audience, info: api.Response_Info): api.Event_Subscribed {
  // The totals for a restricted caller are unknown until the snapshot has been filtered.
  if (eyes !== undefined) return { info, heartbeat_interval_seconds: HEARTBEAT_S, partial: true, roles: eyes.boundTo };
  const { frameworks, completedFrameworks } = state;
  let tasks = 0;
  for (const books of [frameworks, completedFrameworks])
    for (const { tasks: live, unreachableTasks, completedTasks } of books.values())
      tasks += live.size + unreachableTasks.size + completedTasks.size;
  return {
    info,
    heartbeat_interval_seconds: HEARTBEAT_S,
    agents: state.agents.size + state.recoveredAgents.size + state.unreachableAgents.size,
    frameworks: frameworks.size + completedFrameworks.size,
    tasks,
    offers: state.offers.size,
  };
}

function endOpening(context: Context, watcher: Watcher): void {
  watcher.opening = undefined;
  if (watcher.endsAfterOpening) endWatch(context, watcher);
}

function endWatch(context: Context, watcher: Watcher): void {
  forget(context, watcher);
  context.outbox.closeStream(watcher.connectionId);
}

/** Handles an extension stream that either side has closed. */
export function handleWatchClosed(context: Context, connectionId: ConnectionId): void {
  const watcher = context.watchers.get(connectionId);
  if (watcher !== undefined) forget(context, watcher);
}

function forget(context: Context, watcher: Watcher): void {
  const { audience } = watcher;
  closeEvent(audience);
  context.watchers.remove(watcher);
  watcher.opening = undefined;
  context.timers.cancel(watcher.heartbeat);
  if (!audience.isEmpty) return;
  context.timers.cancel(audience.usageTimer);
  audience.usageTimer = undefined;
}

/** Pauses the snapshot when the subscriber falls behind (`high`), and resumes it otherwise. */
export function handleWatchBacklog(context: Context, connectionId: ConnectionId, high: boolean): void {
  const watcher = context.watchers.get(connectionId);
  if (watcher === undefined || watcher.backlogged === high) return;
  watcher.backlogged = high;
  continueOpening(context, watcher);
}

/** Sends a heartbeat after an idle interval. The timer is rescheduled only when it fires, not on every event. */
function awaitSilence(context: Context, watcher: Watcher): void {
  const dueMs = watcher.lastEventMs + WATCH_HEARTBEAT_MS;
  watcher.heartbeat = context.timers.arm(dueMs, () => {
    if (watcher.lastEventMs + WATCH_HEARTBEAT_MS <= context.now.monotonicMs)
      tellEvent(context, watcher.audience, watcher, { type: 'HEARTBEAT' });
    awaitSilence(context, watcher);
  });
}
