/**
 * Reconciles tasks after each connection to the master. Unanswered tasks are retried, and are assumed to be running
 * meanwhile.
 *
 * An implicit reconciliation yields a digest for each agent, and only the tasks that no digest lists are reconciled
 * explicitly. A master without digests is asked about every known task first.
 */

import type { TaskDigest } from '../../../wire/gen/mesoctl-digests.js';
import { routableAddressesOf } from '../../placement/task/task-addresses.js';
import { liveTaskIds } from '../../records/instances.js';
import { beginProbes } from '../instances/probes.js';
import type { TaskToReconcile } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';
import { confirmTasks } from './confirm-tasks.js';
import { reconcileRetryDelayMs } from './reconcile-retry.js';

const PROBES_PER_STEP = 1_000;
const TASKS_PER_CALL = 1000;
const INSTANCES_PER_STEP = 5000;

export function beginReconciliation(context: ServicesContext, hasDigests: boolean): void {
  reviewConfirmedApps(context);
  // Cancel any pending retry, which would replace the full reconciliation that starts here.
  context.timers.cancel(context.reconcileRetry);
  context.reconciliationPhase = 'listing';
  context.incrementalWork.cancel('reconcile-missing');
  context.incrementalWork.begin('reconcile', reconcileAll(context, hasDigests));
}

export function handleDigest(context: ServicesContext, { end, groups = [], has_more }: TaskDigest): void {
  if (has_more === true) context.outbox.push({ type: 'now', kind: 'reconcile', tasks: [] });
  confirmTasks(context, groups);
  if (end !== undefined) reviewConfirmedApps(context);
  if (context.reconciliationPhase === 'listing') return;
  context.reconciliationPhase = end === undefined ? 'receiving' : 'waiting';
  if (has_more === true) context.reconciliationPhase = 'continuing';
  if (end !== undefined)
    context.incrementalWork.begin('reconcile-missing', reconcileUnanswered(context, new Set(end.awaited_agent_ids)));
}

function reviewConfirmedApps({ changed, confirmedApps }: ServicesContext): void {
  for (const appId of confirmedApps) changed.add(appId);
  confirmedApps.clear();
}

function* reconcileAll(context: ServicesContext, hasDigests: boolean): Generator<void, void> {
  context.unanswered.clear();
  let seen = 0;
  for (const appId of context.state.apps.keys())
    for (const { id, place } of context.state.instancesOf(appId).values()) {
      if (place !== undefined) context.unanswered.add(id);
      if (++seen % INSTANCES_PER_STEP === 0) yield;
    }
  yield* reconcileTasks(context, context.options.jobs?.tasksToReconcile() ?? []);
  const writers = Array.from(context.state.unreachableWriters.values(), ({ agentId, taskId }) => ({ agentId, taskId }));
  yield* reconcileTasks(context, writers);
  if (!hasDigests) yield* reconcileUnanswered(context);
  context.reconciliationPhase = 'waiting';
  context.outbox.push({ type: 'now', kind: 'reconcile', tasks: [] });
  scheduleRetry(context, hasDigests, 0);
}

function* reconcileTasks(context: ServicesContext, tasks: readonly TaskToReconcile[]): Generator<void, void> {
  for (let at = 0; at < tasks.length; at += TASKS_PER_CALL) {
    context.outbox.push({ type: 'now', kind: 'reconcile', tasks: tasks.slice(at, at + TASKS_PER_CALL) });
    yield;
  }
}

/**
 * Reconciles the unanswered tasks explicitly, except those on `awaitedAgents`, for which the master would not answer.
 */
function* reconcileUnanswered(context: ServicesContext, awaitedAgents?: ReadonlySet<string>): Generator<void, void> {
  let tasks: TaskToReconcile[] = [];
  let seen = 0;
  for (const id of context.unanswered) {
    const instance = context.state.instance(id);
    if (instance?.place === undefined) context.unanswered.delete(id);
    else if (awaitedAgents?.has(instance.place.agentId) !== true)
      for (const taskId of liveTaskIds(instance)) tasks.push({ taskId, agentId: instance.place.agentId });
    if (++seen % INSTANCES_PER_STEP === 0) yield;
    if (tasks.length < TASKS_PER_CALL) continue;
    yield* reconcileTasks(context, tasks);
    tasks = [];
  }
  yield* reconcileTasks(context, tasks);
}

function* retryReconciliation(context: ServicesContext, hasDigests: boolean, nextRound: number): Generator<void, void> {
  if (nextRound === 1) yield* probeUnconfirmed(context);
  if (hasDigests) context.outbox.push({ type: 'now', kind: 'reconcile', tasks: [] });
  else yield* reconcileUnanswered(context);
  scheduleRetry(context, hasDigests, nextRound);
}

/**
 * Schedules another reconciliation of unanswered tasks. The master does not answer for agents that may still
 * re-register.
 */
function scheduleRetry(context: ServicesContext, hasDigests: boolean, round: number): void {
  const { id } = context.state.framework;
  context.timers.cancel(context.reconcileRetry);
  context.reconcileRetry = context.after(reconcileRetryDelayMs(round), () => {
    const { framework } = context.state;
    if (!framework.isConnected || framework.id !== id || context.unanswered.size === 0) return;
    if (context.reconciliationPhase !== 'waiting') scheduleRetry(context, hasDigests, round);
    else context.incrementalWork.begin('reconcile', retryReconciliation(context, hasDigests, round + 1));
    // Reset the phase, so that the next timer retries if the request for more digests was lost.
    if (context.reconciliationPhase === 'continuing') context.reconciliationPhase = 'waiting';
  });
}

/**
 * Probes the tasks that no status update has confirmed since a takeover. A new leading master reports nothing about an
 * agent until that agent re-registers or times out, which takes ten minutes. Without probes, the instances on a dead
 * agent would stay ready and published for that long.
 */
function* probeUnconfirmed(context: ServicesContext): Generator<void, void> {
  let seen = 0;
  for (const id of context.unanswered) {
    if (++seen % PROBES_PER_STEP === 0) yield;
    const instance = context.state.instance(id);
    if (instance?.phase !== 'running' || instance.task !== undefined || instance.hasBeenReady !== true) continue;
    const appEntry = context.state.appEntry(instance.appId);
    const spec = appEntry?.appOf(instance.configId)?.spec;
    if (appEntry === undefined || spec === undefined || spec.healthChecks.length === 0) continue;
    // The target of a port number may be the task's own address, which only a status update reports.
    const needsAddress =
      routableAddressesOf(spec, undefined) === undefined && spec.healthChecks.some(({ port }) => port !== undefined);
    if (!needsAddress) beginProbes(context, appEntry, instance);
  }
}
