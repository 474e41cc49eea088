/**
 * Removes a framework after a teardown or when its failover_timeout expires. The tombstone is durable before anything
 * is killed. Then its agents are notified, and its tasks are marked killed incrementally, without status updates. See
 * src/wire/proto/DESIGN.md#framework-failover.
 */
import { assertPresent } from '../../../../base/assert.js';
import { isDetachedCliLaunch } from '../../../../wire/launch-label.js';
import { sendToAgent } from '../events/agent.js';
import { publishChange } from '../events/publish.js';
import { MAX_FAILOVER_TIMEOUT_SECONDS, MAX_FRAMEWORK_TOMBSTONES, MIN_FAILOVER_TIMEOUT_MS } from '../limits.js';
import { trimOldest } from '../model/bounded-history.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import { discardInverseOffer } from '../offers/inverse-offers.js';
import { discardOffer } from '../offers/outstanding-offers.js';
import { orphanFrameworkOperations } from '../operations/lifecycle.js';
import { unixMsToTimeInfo } from '../read/v1.js';
import type { Context } from '../step/context.js';
import { frameworkQueueKey } from '../step/keyed-queue.js';
import { buildMasterTaskStatus } from '../tasks/status.js';
import {
  appendToCompletedTasks,
  applyTaskStatusUpdate,
  completeTask,
  removeExecutor,
  removeFromUnreachable,
} from '../tasks/tasks.js';
import { detachStream } from './lifecycle.js';

export type RemovalReason = 'teardown' | 'failover-timeout';

/**
 * Removes a framework. `answer` receives true once the removal has started, and false if the framework is already
 * removed or no longer due for removal.
 */
export function removeFramework(
  context: Context,
  framework: FrameworkRecord,
  reason: RemovalReason,
  answer: (removed: boolean) => void,
): void {
  context.changeQueue.take(frameworkQueueKey(framework.id), (done) => {
    const isCurrent = context.state.frameworks.get(framework.id) === framework;
    if (!isCurrent || (reason === 'failover-timeout' && framework.connected)) {
      answer(false);
      done();
      return;
    }
    const removed = { framework_id: { value: framework.id }, removed_at: unixMsToTimeInfo(context.now.unixMs) };
    context.registry.propose({ remove_framework: removed }, (result) => {
      if (!result.ok) {
        const fields = { frameworkId: framework.id, reason: result.message };
        context.outbox.log('error', 'registry refused the removal of a framework', fields);
        answer(false);
        done();
        return;
      }
      context.outbox.log('info', 'framework removed', { frameworkId: framework.id, reason });
      begin(context, framework);
      context.work.add(finish(context, framework, reason, done));
      answer(true);
    });
  });
}

function begin(context: Context, framework: FrameworkRecord): void {
  const { state } = context;
  framework.removing = true;
  state.registeredFrameworks.delete(framework.id);
  addTombstone(context, framework.id);
  context.timers.cancel(framework.failoverTimer);
  if (framework.stream !== undefined) context.outbox.closeStream(framework.stream.connectionId);
  detachStream(context, framework);
  for (const offer of framework.offers.values()) discardOffer(context, offer, { outcome: 'RETURNED' });
  for (const offer of framework.inverseOffers.values()) discardInverseOffer(context, offer);
  context.allocator.deactivateFramework(framework.id);
  context.allocation.requestAtInterval(context.now.monotonicMs);
  publishChange(context, { type: 'framework-changed', framework, reason: 'CHANGED' });
  for (const agentId of framework.allocations.keys()) {
    const agent = assertPresent(state.agents.get(agentId), 'the agent of an allocation must exist');
    sendToAgent(context, agent, { shutdown_framework: { framework_id: { value: framework.id } } });
  }
}

function* finish(
  context: Context,
  framework: FrameworkRecord,
  reason: RemovalReason,
  done: () => void,
): Generator<void, void> {
  for (const task of framework.tasks.values()) {
    if (!task.isTerminal) markKilled(context, framework, task);
    completeTask(context, framework, task);
    yield;
  }
  for (const task of framework.unreachableTasks.values()) {
    removeFromUnreachable(context, framework, task.id);
    markKilled(context, framework, task);
    appendToCompletedTasks(context, framework, task);
    yield;
  }
  for (const executor of framework.executors) {
    const agent = assertPresent(context.state.agents.get(executor.agentId), 'the agent of an executor must exist');
    removeExecutor(context, framework, agent, executor);
  }
  close(context, framework, reason);
  done();
}

/**
 * Marks a task as TASK_KILLED in the master's state. An unreachable task is not in the live counts, so only its record
 * changes.
 */
function markKilled(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  const status = buildMasterTaskStatus(context, {
    taskId: task.id,
    agentId: task.agentId,
    executorId: task.executorId,
    state: 'TASK_KILLED',
    reason: 'REASON_FRAMEWORK_REMOVED',
    message: `Framework ${framework.id} removed`,
  });
  if (framework.tasks.has(task.id)) {
    applyTaskStatusUpdate(context, framework, task, status);
    return;
  }
  if (!task.isTerminal) task.setState('TASK_KILLED', context.now.unixMs);
  task.recordStatus(status);
}

function close(context: Context, framework: FrameworkRecord, reason: RemovalReason): void {
  const { state, config } = context;
  orphanFrameworkOperations(context, framework);
  context.allocator.removeFramework(framework.id);
  state.frameworks.delete(framework.id);
  framework.networkScopes.scopes.clear();
  framework.unregisteredAtUnixMs = context.now.unixMs;
  state.completedFrameworks.set(framework.id, framework);
  const eventReason = reason === 'teardown' ? 'TEARDOWN' : 'FAILOVER_TIMEOUT';
  publishChange(context, { type: 'framework-removed', framework, reason: eventReason });
  for (const oldest of trimOldest(state.completedFrameworks, config.maxCompletedFrameworks)) evict(context, oldest);
}

/** Evicts a completed framework and its tasks from the history. */
function evict(context: Context, framework: FrameworkRecord): void {
  for (const task of framework.completedTasks) task.location = 'evicted';
  publishChange(context, { type: 'framework-removed', framework, reason: 'FORGOTTEN' });
}

export function addTombstone(context: Context, frameworkId: string): void {
  const { tombstones } = context.state;
  tombstones.add(frameworkId);
  for (const oldest of tombstones) {
    if (tombstones.size <= MAX_FRAMEWORK_TOMBSTONES) break;
    tombstones.delete(oldest);
  }
}

/** Returns the framework's failover_timeout in ms, clamped to the valid range. */
export function failoverTimeoutMs(framework: FrameworkRecord): number {
  const seconds = framework.info.failover_timeout ?? 0;
  return Math.min(Math.max(seconds, 0), MAX_FAILOVER_TIMEOUT_SECONDS) * 1000;
}

/**
 * Starts a timer that removes the framework unless it resubscribes within `graceMs`. If `leftMs()` is positive when the
 * timer fires, the removal is postponed by that long.
 */
export function startFailoverTimer(
  context: Context,
  framework: FrameworkRecord,
  graceMs: number,
  leftMs = () => 0,
): void {
  context.timers.cancel(framework.failoverTimer);
  framework.removalAtUnixMs = context.now.unixMs + graceMs;
  framework.failoverTimer = context.after(graceMs, () => {
    framework.failoverTimer = undefined;
    if (leftMs() >= 1) startFailoverTimer(context, framework, leftMs(), leftMs);
    else removeFramework(context, framework, 'failover-timeout', () => undefined);
  });
}

/**
 * Schedules the removal of a `task launch --detach` framework once all its tasks are terminal. Call it whenever a task
 * terminates. No scheduler returns to acknowledge the last update, so agents would retain it, and drains would block,
 * for the one-year failover timeout. Repeated updates do not postpone the removal.
 */
export function removeDetachedFrameworkIfDone(context: Context, framework: FrameworkRecord): void {
  if (framework.connected || framework.removing || !isDetachedCliLaunch(framework.info.labels)) return;
  const isOver =
    framework.unreachableTasks.size === 0 && [...framework.tasks.values()].every((task) => task.isTerminal);
  const endsSoon =
    (framework.removalAtUnixMs ?? Number.POSITIVE_INFINITY) <= context.now.unixMs + MIN_FAILOVER_TIMEOUT_MS;
  if (isOver && !endsSoon) startFailoverTimer(context, framework, MIN_FAILOVER_TIMEOUT_MS);
}
