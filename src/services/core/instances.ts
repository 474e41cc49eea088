/**
 * Instance transitions that the scheduler initiates: queue, place, stop, requeue and remove. Transitions caused by the
 * agent are in `status-updates.ts`.
 *
 * Invariants: an instance is stored before its ACCEPT is sent, and stored as "stopping" before its KILL. Readiness is
 * stored too. The record is deleted when the last task has terminated.
 */

import type { AppSpec } from '../spec/app-spec.js';
import { graceSecondsOf } from '../spec/app-traits.js';
import type { AppBook } from './app-book.js';
import { standingOf } from './census.js';
import { delegatedCheckOf } from './check-targets.js';
import { conditionOf } from './condition.js';
import type { Context } from './context.js';
import { drainSecondsOf } from './draining.js';
import { instanceIdOf } from './instance-id.js';
import { launchTimeoutMessage } from './launch-timeout.js';
import { type Instance, type Place, type Reservation, taskIdOf, taskIdsOf } from './model.js';
import { endProbes } from './probes.js';
import { tell, tellInstance, tellStatus } from './tell.js';

/** Replaces an instance record, publishes the resulting events, and marks the app for reconciliation if needed. */
export function put(context: Context, book: AppBook, instance: Instance): Instance {
  const before = book.instances.get(instance.id);
  context.books.underWay += isUnderWay(instance) - isUnderWay(before);
  book.replace(instance);
  if (before === undefined || before.version !== instance.version || standingOf(before) !== standingOf(instance))
    context.changed.add(instance.appId);
  if (before === undefined || conditionOf(before) !== conditionOf(instance)) tellInstance(context, instance);
  // Store readiness. Otherwise load balancers would have no backends after a takeover until all were checked again.
  if (before !== undefined && before.isReady !== instance.isReady) {
    context.outbox.put({ kind: 'instance', instance });
    const { appId, id: instanceId, isReady } = instance;
    tell(context, 'instance_ready_changed_event', { appId, instanceId, isReady }, true);
  }
  return instance;
}

/** Returns 1 if the instance is launching (between ACCEPT and TASK_RUNNING), otherwise 0. */
function isUnderWay(instance: Instance | undefined): number {
  return instance?.phase === 'placed' || instance?.phase === 'starting' ? 1 : 0;
}

/** Queues a new instance. With `home`, it reuses that reservation's instance id and volumes. */
export function addWaiting(context: Context, book: AppBook, version: string, home?: Reservation): void {
  const { id: appId } = book.app.spec;
  const isReplacement = book.losses > 0 || undefined;
  if (book.losses > 0) book.losses--;
  book.waits++;
  put(context, book, {
    id: home?.instanceId ?? instanceIdOf(appId, context.options.uuid()),
    appId,
    incarnation: (home?.incarnation ?? 0) + 1,
    version,
    phase: 'waiting',
    phaseSince: context.now.unixMs,
    isReplacement,
    health: [],
    isReady: false,
  });
}

/** Marks an instance as placed on an agent, stores it, and starts its launch timeout. */
export function placeIn(context: Context, book: AppBook, waiting: Instance, place: Place): void {
  const { id, appId, incarnation, version } = waiting;
  const phaseSince = context.now.unixMs;
  const spec = book.appOf(version)?.spec;
  const hasDelegatedCheck = spec !== undefined && delegatedCheckOf(spec, place.ports) !== undefined;
  const placed = put(context, book, {
    id,
    appId,
    incarnation,
    version,
    phase: 'placed',
    phaseSince,
    place: hasDelegatedCheck ? { ...place, hasDelegatedCheck } : place,
    health: [],
    isReady: false,
  });
  context.outbox.put({ kind: 'instance', instance: placed });
  watchStart(context, book, placed);
}

/** Starts or restarts the launch timeout. It also restarts with each connection to the master, because no update can arrive without one. */
export function watchStart(context: Context, book: AppBook, { id }: Instance, waitMs = context.launchTimeoutMs): void {
  context.wake(id, waitMs, () => {
    const instance = book.instances.get(id);
    if (instance === undefined) return;
    const leftMs = context.launchTimeoutMs - context.connectedForMs;
    if (leftMs >= 1) watchStart(context, book, instance, leftMs);
    else abandonLaunch(context, book, instance);
  });
}

function abandonLaunch(context: Context, book: AppBook, instance: Instance): void {
  const { appId, place, task, version } = instance;
  const taskId = taskIdOf(instance);
  context.outbox.log('warn', 'a task did not start in time', { task_id: taskId });
  book.delays.killedAsUnready(version);
  book.lastFailure = {
    appId,
    taskId,
    agentId: place?.agentId,
    host: place?.host ?? '',
    state: 'TASK_KILLED',
    message: launchTimeoutMessage(context.launchTimeoutMs, task?.message),
    version,
    at: context.now.unixMs,
  };
  stop(context, book, instance, 0);
}

/**
 * Stops an instance: marks it as not ready immediately and kills it after `drainMs`. A waiting or unreachable instance
 * is removed without a KILL.
 */
export function stop(context: Context, book: AppBook, instance: Instance, drainMs: number): void {
  if (instance.phase === 'stopping') return;
  if (instance.phase === 'waiting' || instance.phase === 'unreachable' || instance.phase === 'replaced') {
    forget(context, book, instance, 'Killed');
    return;
  }
  endProbes(context, instance);
  const isDraining = drainMs > 0 && instance.phase === 'running';
  const phaseSince = context.now.unixMs;
  // Clear the health results, because many load balancers consider nothing else.
  const out = { isReady: false, health: [], isHealthy: undefined } as const;
  const stopping = put(context, book, { ...instance, ...out, phase: 'stopping', phaseSince });
  context.outbox.put({ kind: 'instance', instance: stopping });
  // marathon-lb and Traefik reload after a status update, and the agent sends none until the task has terminated.
  for (const value of taskIdsOf(stopping)) tellStatus(context, stopping, { task_id: { value }, state: 'TASK_KILLING' });
  if (isDraining) killLater(context, book, stopping, drainMs);
  else kill(context, book, stopping);
}

/**
 * Kills the instance after `drainMs`. Also used after a takeover, because load balancers may not have learned that it
 * is stopping.
 */
export function killLater(context: Context, book: AppBook, stopping: Instance, drainMs: number): void {
  context.wake(stopping.id, drainMs, () => kill(context, book, stopping));
}

export function drainMsOf({ app }: AppBook): number {
  return app.isDeleting ? 0 : drainSecondsOf(app.spec) * 1000;
}

export function kill(context: Context, book: AppBook, instance: Instance): void {
  context.letSleep(instance.id);
  // Use the latest record: some containers of a pod may have exited while it drained.
  orderKills(context, book, book.instances.get(instance.id) ?? instance);
}

/** Queues a KILL for each live task of the instance. For pods, the agent applies each container's own grace period. */
export function orderKills(context: Context, book: AppBook, instance: Instance): void {
  const { spec } = book.appOf(instance.version) ?? book.app;
  const own = spec.pod === undefined ? graceSecondsOf(spec) : undefined;
  // A deployment that raises the grace period must not kill the old tasks after the one that was too short.
  const graceSeconds = own === undefined ? undefined : Math.max(own, book.app.spec.taskKillGracePeriodSeconds ?? 0);
  for (const taskId of taskIdsOf(instance))
    context.kills.order({ taskId, agentId: instance.place?.agentId, graceSeconds });
}

/** Removes an instance from memory and from the store. `condition` is its final Marathon condition. */
export function forget(context: Context, book: AppBook, instance: Instance, condition: string): void {
  leaveTask(context, instance);
  context.books.underWay -= isUnderWay(book.instances.get(instance.id));
  book.remove(instance);
  context.changed.add(instance.appId);
  if (wasStored(instance)) context.outbox.remove({ kind: 'instance', appId: instance.appId, id: instance.id });
  tellInstance(context, instance, condition);
}

/** Requeues an instance with the next incarnation after its task has terminated. */
export function waitAgain(context: Context, book: AppBook, instance: Instance, notBefore: number | undefined): void {
  const { id, appId, incarnation, version } = instance;
  leaveTask(context, instance);
  book.waits++;
  const waiting = put(context, book, {
    id,
    appId,
    incarnation: incarnation + 1,
    version,
    phase: 'waiting',
    phaseSince: context.now.unixMs,
    notBefore,
    isReplacement: notBefore === undefined || undefined,
    health: [],
    isReady: false,
  });
  context.outbox.put({ kind: 'instance', instance: waiting });
}

/** Requeues a failed instance with a launch backoff, because an immediate retry would probably fail too. */
export function backOff(context: Context, book: AppBook, instance: Instance, spec: AppSpec): void {
  const { unixMs } = context.now;
  const waitMs = book.delays.failed(instance.version, spec, instance.place?.launchedAt ?? unixMs, context.now);
  waitAgain(context, book, instance, unixMs + waitMs);
  context.after(waitMs, () => context.changed.add(instance.appId));
}

function leaveTask(context: Context, instance: Instance): void {
  context.letSleep(instance.id);
  for (const taskId of taskIdsOf(instance)) context.kills.ended(context, taskId);
  if (instance.place !== undefined)
    context.restingPorts.add(instance.place.agentId, instance.place.ports, context.now.monotonicMs);
  endProbes(context, instance);
}

function wasStored({ place, incarnation }: Instance): boolean {
  return place !== undefined || incarnation > 1;
}
