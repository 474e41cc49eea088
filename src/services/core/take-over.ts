/**
 * Loads the stored state after a takeover, and reconciles tasks after each connection to the master.
 *
 * Every known task is reconciled explicitly, followed by an implicit reconciliation. Unanswered tasks are retried, and
 * are assumed to be running meanwhile.
 */

import { loadArchiveEntry, markArchiveStart } from './archive.js';
import { askAgainMs } from './ask-again.js';
import { hasSchedulerProtocol } from './check-targets.js';
import type { Context } from './context.js';
import { healthChecksOf } from './image-notices.js';
import { inferHealth } from './inferred-health.js';
import { drainMsOf, killLater } from './instances.js';
import { type HealthResult, type Instance, taskIdsOf } from './model.js';
import type { StoredRecord, TaskToReconcile } from './protocol.js';
import { loadReservation } from './reservations.js';
import { beginRollout, hasEnded } from './rollouts.js';
import { tell } from './tell.js';
import { probeUnconfirmed } from './unconfirmed-tasks.js';

/** Maximum number of tasks per RECONCILE call and per step. */
const TASKS_OF_A_CALL = 1000;
/** Health result assumed for an instance stored as ready. It has no success time, so the grace period applies again. */
const GOOD: HealthResult = { isAlive: true, consecutiveFailures: 0 };

export function load(context: Context, records: readonly StoredRecord[], hasMore: boolean): void {
  const { books, jobRecords } = context;
  // Load apps before their histories, and both before instances.
  for (const record of records) if (record.kind === 'app') loadApp(context, record);
  for (const record of records) if (record.kind === 'versions') loadVersions(context, record);
  for (const record of records) {
    switch (record.kind) {
      case 'framework':
        books.framework = { id: record.id, isConnected: false };
        break;
      case 'app':
      case 'versions':
        break;
      case 'group':
        books.groups.set(record.group.id, record.group);
        context.sawVersion(record.group.version);
        break;
      case 'instance':
        loadInstance(context, record.instance);
        break;
      case 'reservation':
        loadReservation(context, record.reservation);
        break;
      case 'deployment':
        books.addDeployment(record.deployment);
        context.checked.add(record.deployment.id);
        break;
      default:
        jobRecords.push(record);
    }
  }
  if (hasMore) return;
  markArchiveStart(context);
  inferHealth(context);
  beginOrphans(context);
  context.options.jobs?.load(jobRecords.splice(0), context.jobsHost);
  books.isLoaded = true;
}

function loadApp(context: Context, record: Extract<StoredRecord, { readonly kind: 'app' }>): void {
  const { app, endedTasks = [], lastFailure, rollout } = record;
  const book = context.books.setApp(app);
  if (app.isUnproven === undefined && app.version > context.newestLegacyVersion)
    context.newestLegacyVersion = app.version;
  book.endedTasks = endedTasks;
  book.lastFailure = lastFailure;
  if (!app.isDeleting) context.books.servicePorts.add(app.spec);
  context.sawVersion(app.version);
  // An ended rollout keeps its time, which the problem list reports.
  book.rollout = rollout === undefined || hasEnded(rollout) ? rollout : { ...rollout, progressAt: context.now.unixMs };
  context.changed.add(app.spec.id);
}

/**
 * Starts blocked rollouts whose deployment is missing, which a partly stored multi-write request can cause. Those of a
 * failed deployment have a `reason` and stay blocked.
 */
function beginOrphans(context: Context): void {
  for (const appId of context.books.apps.keys()) {
    const book = context.books.book(appId);
    const rollout = book?.rollout;
    if (book === undefined || rollout?.state !== 'blocked' || rollout.reason !== undefined) continue;
    if (!context.books.deployments.has(rollout.deploymentId)) beginRollout(context, book, rollout);
  }
}

function loadVersions(
  context: Context,
  { appId, archived, versions }: Extract<StoredRecord, { readonly kind: 'versions' }>,
): void {
  const book = context.books.book(appId);
  if (book !== undefined) book.older = versions;
  if (archived !== undefined) loadArchiveEntry(context, appId, { ...archived, versions });
}

/**
 * Loads an instance. A placed one is assumed to be running until a status update arrives, and a ready one stays ready
 * until a check fails.
 */
function loadInstance(context: Context, stored: Instance): void {
  const { id, appId, incarnation, version, phase, phaseSince, place, ends, notBefore, isReady, isReplacement } = stored;
  const book = context.books.book(appId);
  if (book === undefined) {
    // The app has been removed, so this instance record is a leftover.
    context.outbox.remove({ kind: 'instance', appId, id });
    return;
  }
  const isResting = phase === 'waiting' || phase === 'stopping';
  const checks = healthChecksOf(book.appOf(version)?.spec, place);
  const hasBeenReady = isReady || stored.hasBeenReady;
  if (!isResting && hasBeenReady === true && checks.some(hasSchedulerProtocol)) context.books.probed.inherit(id);
  if (phase === 'unreachable' || phase === 'replaced') book.storedAsUnreachable.add(id);
  book.replace({
    id,
    appId,
    incarnation,
    version,
    phase: isResting ? phase : 'running',
    phaseSince,
    place,
    ends,
    notBefore,
    isReplacement,
    isRetired: stored.isRetired,
    health: isReady ? checks.map(() => GOOD) : [],
    isHealthy: isReady || undefined,
    hasBeenReady,
    isReady,
  });
  context.changed.add(appId);
  if (phase === 'stopping') killLater(context, book, stored, drainMsOf(book));
}

/** Handles SUBSCRIBED: stores the framework id, and restarts placement, kills and reconciliation. */
export function handleConnected(context: Context, frameworkId: string, region: string | undefined): void {
  const { books, outbox } = context;
  const isFirst = books.framework.id !== frameworkId;
  if (isFirst) outbox.put({ kind: 'framework', id: frameworkId });
  books.framework = { id: frameworkId, isConnected: true };
  books.region = region;
  tell(context, isFirst ? 'scheduler_registered_event' : 'scheduler_reregistered_event', { frameworkId });
  reviewRollouts(context);
  context.placing.restart();
  context.kills.restart(context);
  // A pending retry would replace the full reconciliation that starts here.
  context.timers.cancel(context.asksAgain);
  context.works.begin('reconcile', reconcileAll(context));
}

export function handleDisconnected(context: Context): void {
  const { books, placing } = context;
  if (!books.framework.isConnected) return;
  books.framework = { id: books.framework.id, isConnected: false };
  placing.restart();
  reviewRollouts(context);
  tell(context, 'scheduler_disconnected_event', {});
}

/** The deadline of a rollout runs only while the scheduler is connected. */
function reviewRollouts({ books, changed }: Context): void {
  for (const appId of books.apps.keys()) if (books.rolloutOf(appId) !== undefined) changed.add(appId);
}

function* reconcileAll(context: Context): Generator<void, void> {
  context.unanswered.clear();
  let seen = 0;
  for (const appId of context.books.apps.keys())
    for (const { id, place } of context.books.instancesOf(appId).values()) {
      if (place !== undefined) context.unanswered.add(id);
      if (++seen % TASKS_OF_A_CALL === 0) yield;
    }
  yield* ask(context, context.options.jobs?.tasksToReconcile() ?? []);
  yield* askUnanswered(context);
  context.outbox.push({ type: 'now', kind: 'reconcile', tasks: [] });
  askAgain(context, 0);
}

function* ask(context: Context, tasks: readonly TaskToReconcile[]): Generator<void, void> {
  for (let at = 0; at < tasks.length; at += TASKS_OF_A_CALL) {
    context.outbox.push({ type: 'now', kind: 'reconcile', tasks: tasks.slice(at, at + TASKS_OF_A_CALL) });
    yield;
  }
}

function* askUnanswered(context: Context): Generator<void, void> {
  let tasks: TaskToReconcile[] = [];
  for (const id of context.unanswered) {
    const instance = context.books.instance(id);
    if (instance?.place === undefined) context.unanswered.delete(id);
    else for (const taskId of taskIdsOf(instance)) tasks.push({ taskId, agentId: instance.place.agentId });
    if (tasks.length < TASKS_OF_A_CALL) continue;
    yield* ask(context, tasks);
    tasks = [];
  }
  yield* ask(context, tasks);
}

function* askOnce(context: Context, nextRound: number): Generator<void, void> {
  if (nextRound === 1) yield* probeUnconfirmed(context);
  yield* askUnanswered(context);
  askAgain(context, nextRound);
}

/**
 * Schedules another reconciliation of unanswered tasks. The master does not answer for agents that may still
 * re-register.
 */
function askAgain(context: Context, round: number): void {
  const { id } = context.books.framework;
  context.timers.cancel(context.asksAgain);
  context.asksAgain = context.after(askAgainMs(round), () => {
    const { framework } = context.books;
    if (!framework.isConnected || framework.id !== id || context.unanswered.size === 0) return;
    context.works.begin('reconcile', askOnce(context, round + 1));
  });
}
