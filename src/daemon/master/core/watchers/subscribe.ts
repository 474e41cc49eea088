/**
 * SUBSCRIBE of the extension API: sends SUBSCRIBED, a snapshot, and then every change, with a heartbeat after each idle
 * second. At the subscriber limit, the oldest is dropped. A restricted caller receives only the visible part of the
 * cluster. Source: mesoctl/api.proto, `Event`.
 */
import type { Caller } from '../../../../security/caller.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { flushBatch, publishEvent } from '../events/broadcast.js';
import { WATCH_HEARTBEAT_INTERVAL_MS } from '../limits.js';
import type { MasterView } from '../model/view.js';
import type { ConnectionId, MasterEvent } from '../protocol.js';
import { filterCluster } from '../read/filtered-cluster.js';
import type { Context } from '../step/context.js';
import { DEFAULT_WATCHED_KINDS, SubscriberGroup, type Watcher, type WatchInterest } from '../step/watchers.js';
import { callerVisibilityKey } from '../validation/authorization.js';
import { ViewAuthorizer } from '../validation/view-authorizer.js';
import { continueSnapshot, generateSnapshot } from './initial-snapshot.js';

const HEARTBEAT_S = WATCH_HEARTBEAT_INTERVAL_MS / 1000;

type WatchEvent = Extract<MasterEvent, { kind: 'watch' }>;

export function handleWatch(context: Context, event: WatchEvent, view: MasterView): void {
  const { requestId, connectionId, caller, subscribe, info } = event;
  context.outbox.acceptStream(requestId, connectionId);
  evictOldest(context);
  const group = groupOf(context, caller, view);
  flushBatch(group);
  const watcher: Watcher = {
    connectionId,
    group,
    interests: interestsOf(subscribe),
    isSnapshotOnly: subscribe.snapshot_only ?? false,
    maxHealthy: subscribe.snapshot_only === true ? subscribe.max_healthy : undefined,
    begin: () => begin(context, watcher, info),
    snapshot: undefined,
    backlogged: false,
    lastEventMs: context.now.monotonicMs,
    heartbeat: undefined,
  };
  context.watchers.add(watcher);
  watcher.begin();
  scheduleHeartbeat(context, watcher);
}

function groupOf(context: Context, caller: Caller, view: MasterView): SubscriberGroup {
  const { approver, watchers } = context;
  const visibilityKey = callerVisibilityKey(approver, caller);
  return watchers.groupFor(visibilityKey, () => {
    if (visibilityKey === '') return new SubscriberGroup(view, undefined);
    const authorizer = new ViewAuthorizer(approver, caller, view);
    return new SubscriberGroup(filterCluster(view, authorizer), authorizer);
  });
}

/**
 * Sends SUBSCRIBED and starts a snapshot. Also called when visibility changes, because clients reset their state on
 * SUBSCRIBED.
 */
function begin(context: Context, watcher: Watcher, info: api.Response_Info): void {
  const { group } = watcher;
  const isInProgress = watcher.snapshot !== undefined;
  const limits = watcher.interests.has('RUN_LIMITS') && visibleRunLimits(context, group);
  const problems = watcher.interests.has('PROBLEMS') && context.listProblems(group.authorizer?.seesSymptom);
  watcher.sentProblems = JSON.stringify(problems);
  publishEvent(context, group, watcher, {
    type: 'SUBSCRIBED',
    subscribed: subscribed(context, group, info),
    ...limits,
    ...(problems && { problems }),
  });
  watcher.snapshot = generateSnapshot(context, watcher, () => finishSnapshot(context, watcher));
  // If a snapshot was in progress, its scheduled work continues with the new one.
  if (!isInProgress) continueSnapshot(context, watcher);
}

/**
 * Sends the problem list to each subscriber group whose visible problems have changed. Other groups get no event,
 * because it would reveal a change in a problem that they may not see.
 */
export function publishProblems(context: Context): void {
  for (const group of context.watchers.activeGroups) {
    if (!group.watches('PROBLEMS')) continue;
    const problems = context.listProblems(group.authorizer?.seesSymptom);
    const json = JSON.stringify(problems);
    const watchers = [...context.watchers.all].filter((one) => one.group === group && one.interests.has('PROBLEMS'));
    if (watchers.every(({ sentProblems }) => sentProblems === json)) continue;
    for (const watcher of watchers) watcher.sentProblems = json;
    publishEvent(context, group, 'PROBLEMS', { type: 'PROBLEMS', problems });
  }
}

export function publishRunLimits(context: Context): void {
  for (const group of context.watchers.activeGroups)
    if (group.watches('RUN_LIMITS'))
      publishEvent(context, group, 'RUN_LIMITS', { type: 'RUN_LIMITS_UPDATED', ...visibleRunLimits(context, group) });
}

function visibleRunLimits(
  { deletedAccounts, runLimits }: Context,
  { authorizer }: SubscriberGroup,
): Pick<api.Event, 'deleted_accounts' | 'run_limits'> {
  const seesQuota = (role: string) => authorizer?.seesQuota(role) !== false;
  return {
    run_limits: runLimits.filter(({ role }) => seesQuota(role)),
    deleted_accounts: seesQuota('*') ? [...deletedAccounts] : [],
  };
}

/** Returns the requested kinds. A subscription to all default kinds also includes the counts. */
function interestsOf(subscribe: api.Call_Subscribe): ReadonlySet<WatchInterest> {
  const { kinds = [], problems, run_limits, snapshot_only, volume_identities } = subscribe;
  const wanted = new Set<WatchInterest>(
    kinds.length === 0 ? DEFAULT_WATCHED_KINDS : kinds.filter((kind) => kind !== 'UNKNOWN_KIND'),
  );
  if (problems === true) wanted.add('PROBLEMS');
  if (run_limits === true) wanted.add('RUN_LIMITS');
  if (volume_identities === true && wanted.has('AGENTS') && snapshot_only !== true) wanted.add('VOLUME_IDENTITIES');
  return DEFAULT_WATCHED_KINDS.every((kind) => wanted.has(kind)) ? wanted.add('COUNTS') : wanted;
}

function evictOldest(context: Context): void {
  for (const oldest of context.watchers.all) {
    if (context.watchers.size < context.config.maxOperatorEventStreamSubscribers) return;
    endWatch(context, oldest);
  }
}

function subscribed(
  { state }: Context,
  { authorizer }: SubscriberGroup,
  info: api.Response_Info,
): api.Event_Subscribed {
  // The totals for a restricted caller are unknown until the snapshot has been filtered.
  if (authorizer !== undefined)
    return { info, heartbeat_interval_seconds: HEARTBEAT_S, partial: true, roles: authorizer.boundTo };
  const { frameworks, completedFrameworks } = state;
  let tasks = 0;
  for (const table of [frameworks, completedFrameworks])
    for (const { tasks: live, unreachableTasks, completedTasks } of table.values())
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

function finishSnapshot(context: Context, watcher: Watcher): void {
  watcher.snapshot = undefined;
  if (watcher.isSnapshotOnly) endWatch(context, watcher);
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
  const { group } = watcher;
  flushBatch(group);
  context.watchers.remove(watcher);
  watcher.snapshot = undefined;
  context.timers.cancel(watcher.heartbeat);
  if (!group.isEmpty) return;
  context.timers.cancel(group.usageTimer);
  group.usageTimer = undefined;
}

/** Pauses the snapshot when the subscriber falls behind (`high`), and resumes it otherwise. */
export function handleWatchBacklog(context: Context, connectionId: ConnectionId, high: boolean): void {
  const watcher = context.watchers.get(connectionId);
  if (watcher === undefined || watcher.backlogged === high) return;
  watcher.backlogged = high;
  continueSnapshot(context, watcher);
}

/** Sends a heartbeat after an idle interval. The timer is rescheduled only when it fires, not on every event. */
function scheduleHeartbeat(context: Context, watcher: Watcher): void {
  const dueMs = watcher.lastEventMs + WATCH_HEARTBEAT_INTERVAL_MS;
  watcher.heartbeat = context.timers.arm(dueMs, () => {
    if (watcher.lastEventMs + WATCH_HEARTBEAT_INTERVAL_MS <= context.now.monotonicMs)
      publishEvent(context, watcher.group, watcher, { type: 'HEARTBEAT' });
    scheduleHeartbeat(context, watcher);
  });
}
