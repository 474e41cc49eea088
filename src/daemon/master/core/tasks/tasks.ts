/**
 * Adds, updates and removes tasks in the master's state. Only this module changes a task's state, returns its resources
 * to the allocator, or moves it between live, unreachable and completed. See
 * src/wire/proto/DESIGN.md#task-states-and-reasons.
 */

import { assert, assertPresent } from '../../../../base/assert.js';
import { getOrInsert } from '../../../../base/get-or-insert.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { listDriverVolumeUses } from '../driver-volumes.js';
import { publishChange } from '../events/publish.js';
import { ACTIVE_TASK_METRIC_NAMES } from '../metrics/framework-counts.js';
import type { AgentRecord } from '../model/agent.js';
import { AgentAllocation, type ExecutorRecord } from '../model/agent-allocation.js';
import { trimOldest } from '../model/bounded-history.js';
import type { FrameworkRecord } from '../model/framework.js';
import { isBorrower } from '../model/preemption-index.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import { joinScopes, leaveScopes, releasePrivatePorts } from './scope-members.js';
import { isMarkedLongRunning, reportTaskAdded, reportTaskEnded } from './sharing.js';

function allocationOf(agent: AgentRecord, framework: FrameworkRecord): AgentAllocation {
  const known = agent.allocations.get(framework.id);
  if (known !== undefined) return known;
  const made = new AgentAllocation(framework.id, agent.id);
  agent.allocations.set(framework.id, made);
  framework.allocations.set(agent.id, made);
  return made;
}

function dropIfEmpty(agent: AgentRecord, framework: FrameworkRecord, allocation: AgentAllocation): void {
  if (!allocation.isEmpty) return;
  assert(allocation.used.isEmpty, 'an allocation without tasks or executors must use no resources');
  agent.allocations.delete(framework.id);
  framework.allocations.delete(agent.id);
}

/** Adds a task reported by a re-registering agent. The allocator must already account for its resources. */
export function addReportedTask(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  task: TaskRecord,
): void {
  addTaskWithoutAccounting(context, framework, agent, task, 'reported');
  if (task.holdsResources) addTaskResourceUsage(context, framework, agent, task.resources);
}

/**
 * Like `addReportedTask`, but without resource accounting. The caller batches that with `addTaskResourceUsage` before anything reads the
 * totals.
 */
export function addTaskWithoutAccounting(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  task: TaskRecord,
  origin: 'launched' | 'reported',
): void {
  assert(!framework.tasks.has(task.id), 'live task ids must be unique within a framework');
  noteRoleOf(context, framework, task);
  const allocation = allocationOf(agent, framework);
  task.shareIds(framework.id, agent.id);
  framework.tasks.set(task.id, task);
  allocation.tasks.set(task.id, task);
  joinScopes(context, framework, agent, task);
  ownDriverVolumes(context, task.resources, task.container);
  task.location = 'live';
  task.holdsResources = !task.isTerminal;
  if (task.holdsResources && context.config.claims && isBorrower(task, agent)) {
    context.state.preemption.borrowers.add(task);
    context.allocator.lending.countBorrower(task.resources, 1);
  }
  if (task.holdsResources) {
    context.state.preemption.add(task, undefined, isMarkedLongRunning(context, framework));
    reportTaskAdded(context, task, origin === 'reported');
  }
  countLive(context, framework, task.state, 1);
  publishChange(context, { type: 'task-added', task });
  encodeIfManyTasks(context, framework, task);
}

/**
 * Records the allocation role as an owner of the container's driver volumes. This also runs for tasks that agents
 * report, which may have started before volume ownership was recorded.
 */
function ownDriverVolumes(context: Context, resources: Resources, container: mesos.ContainerInfo | undefined): void {
  if (container?.volumes === undefined || resources.allocationRole === undefined) return;
  context.driverVolumes?.add(listDriverVolumeUses(resources.allocationRole, container));
}

function encodeIfManyTasks(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  if (context.state.liveTaskCount > context.maxDecodedTasks) task.encodeInto(framework.taskArena);
}

function noteRoleOf(context: Context, framework: FrameworkRecord, { resources }: TaskRecord): void {
  const role = resources.allocationRole;
  const before = framework.scope;
  if (role === undefined || before.roles.has(role)) return;
  framework.widenScope([role]);
  publishChange(context, { type: 'framework-widened', framework, before });
}

/** Accounts for the resources of tasks added with `addTaskWithoutAccounting`. */
export function addTaskResourceUsage(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  resources: Resources,
): void {
  const allocation = assertPresent(agent.allocations.get(framework.id), 'the allocation of a live task must exist');
  changeUsage(context, framework, allocation, resources, 1);
}

function countLive(context: Context, framework: FrameworkRecord, state: mesos.TaskState, by: 1 | -1): void {
  context.state.countTask(state, by);
  framework.count(ACTIVE_TASK_METRIC_NAMES.get(state), by);
}

/** Adds or subtracts used resources. A shared volume is counted once, regardless of how many tasks use it. */
function changeUsage(
  context: Context,
  framework: FrameworkRecord,
  allocation: AgentAllocation,
  resources: Resources,
  sign: 1 | -1,
): void {
  const { hasShared } = resources;
  context.allocator.sharing.countUse(framework.id, resources, sign);
  if (hasShared) framework.allocatedTally.subtract(allocation.used.shared());
  allocation.setUsed(sign === 1 ? allocation.used.add(resources) : allocation.used.subtract(resources));
  if (sign === 1) framework.allocatedTally.add(resources.nonShared());
  else framework.allocatedTally.subtract(resources.nonShared());
  if (hasShared) framework.allocatedTally.add(allocation.used.shared());
  publishChange(context, { type: 'usage-changed', frameworkId: framework.id, agentId: allocation.agentId });
}

/** Adds an executor. The allocator must already account for its resources. */
export function addExecutor(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  executor: ExecutorRecord,
): void {
  const allocation = allocationOf(agent, framework);
  assert(!allocation.executors.has(executor.id), 'executor ids must be unique within an allocation');
  allocation.executors.set(executor.id, executor);
  ownDriverVolumes(context, executor.resources, executor.info.container);
  changeUsage(context, framework, allocation, executor.resources, 1);
}

/** Removes an executor and releases its resources, which can be offered immediately. */
export function removeExecutor(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  executor: ExecutorRecord,
): void {
  const allocation = assertPresent(agent.allocations.get(framework.id), 'the allocation of an executor must exist');
  assert(allocation.executors.delete(executor.id), 'the executor to remove must exist');
  context.state.preemption.terminating.delete(executor);
  changeUsage(context, framework, allocation, executor.resources, -1);
  returnToAllocator(context, framework.id, agent.id, executor.resources);
  dropIfEmpty(agent, framework, allocation);
}

/**
 * Applies a status update. `latestState` is the agent's newest state, which may be ahead of the update being delivered.
 * A terminal state is final.
 */
export function applyTaskStatusUpdate(
  context: Context,
  framework: FrameworkRecord,
  task: TaskRecord,
  status: mesos.TaskStatus,
  latestState: mesos.TaskState = status.state,
): void {
  const before = task.state;
  const wasTerminal = task.isTerminal;
  const next = wasTerminal ? before : latestState;
  const isChanged = next !== before || task.lastStatusState !== status.state || checksChanged(task, status);
  if (next !== before) {
    countLive(context, framework, before, -1);
    countLive(context, framework, next, 1);
    task.setState(next, context.now.unixMs);
  }
  if (status.uuid !== undefined) task.setForwarded(status.state, status.uuid);
  task.recordStatus(status);
  if (isTerminal(next) || next === 'TASK_UNREACHABLE') releaseResources(context, framework, task);
  publishChange(context, {
    type: 'task-updated',
    task,
    status,
    isChanged,
    becameTerminal: !wasTerminal && isTerminal(next),
  });
}

function checksChanged(task: TaskRecord, status: mesos.TaskStatus): boolean {
  return task.healthy !== status.healthy || status.reason === 'REASON_TASK_CHECK_STATUS_UPDATED';
}

/** Changes a task's resources without consuming an offer. Released resources can be offered immediately. */
export function resizeTask(context: Context, framework: FrameworkRecord, task: TaskRecord, resources: Resources): void {
  const before = task.resources;
  if (before.equals(resources)) return;
  task.setResources(resources);
  if (context.state.preemption.borrowers.has(task)) {
    context.allocator.lending.countBorrower(before, -1);
    context.allocator.lending.countBorrower(resources, 1);
  }
  encodeIfManyTasks(context, framework, task);
  if (task.holdsResources) {
    const allocation = assertPresent(
      framework.allocations.get(task.agentId),
      'the allocation of a live task must exist',
    );
    const more = resources.subtract(before);
    const less = before.subtract(resources);
    if (!more.isEmpty) context.allocator.addAllocated(framework.id, task.agentId, more);
    changeUsage(context, framework, allocation, more, 1);
    changeUsage(context, framework, allocation, less, -1);
    returnToAllocator(context, framework.id, task.agentId, less);
  }
  publishChange(context, { type: 'task-resized', task });
}

function releaseResources(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  if (!task.holdsResources) return;
  task.holdsResources = false;
  releasePrivatePorts(context, framework, task);
  reportTaskEnded(context, task);
  context.state.preemption.remove(task);
  if (context.state.preemption.borrowers.delete(task)) context.allocator.lending.countBorrower(task.resources, -1);
  const allocation = assertPresent(framework.allocations.get(task.agentId), 'the allocation of a live task must exist');
  changeUsage(context, framework, allocation, task.resources, -1);
  returnToAllocator(context, framework.id, task.agentId, task.resources);
}

function returnToAllocator(
  context: Context,
  frameworkId: string,
  agentId: string,
  resources: TaskRecord['resources'],
): void {
  if (resources.isEmpty) return;
  context.allocator.recoverResources({ frameworkId, agentId, resources, allocated: true });
  context.allocation.requestNow(context.now.monotonicMs, agentId);
}

/** Removes a task from the live tasks and releases its resources. The caller moves it to another collection. */
function removeTask(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  const agent = assertPresent(context.state.agents.get(task.agentId), 'the agent of a live task must exist');
  const allocation = assertPresent(agent.allocations.get(framework.id), 'the allocation of a live task must exist');
  releaseResources(context, framework, task);
  assert(framework.tasks.delete(task.id), 'the task to remove must be live');
  allocation.tasks.delete(task.id);
  leaveScopes(context, framework, agent, task);
  dropIfEmpty(agent, framework, allocation);
  clearPendingKill(agent, task);
  if (agent.deactivation?.drain?.state === 'DRAINING') context.state.maybeDrained.add(agent.id);
  countLive(context, framework, task.state, -1);
  publishChange(context, { type: 'usage-changed', frameworkId: framework.id, agentId: agent.id });
}

/** Moves a live task to the completed history. */
export function completeTask(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  removeTask(context, framework, task);
  appendToCompletedTasks(context, framework, task);
}

/** Appends a task to its framework's completed history. The task must not be in any other collection. */
export function appendToCompletedTasks(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  noteRoleOf(context, framework, task);
  task.location = 'completed';
  task.encodeInto(framework.taskArena);
  const forgotten = framework.completedTasks.push(task);
  publishChange(context, { type: 'task-moved', task });
  if (forgotten !== undefined) evictTask(context, framework, forgotten);
}

/** Marks a task as evicted from all collections and publishes the change. */
export function evictTask(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  task.location = 'evicted';
  task.releaseEncoded();
  publishChange(context, { type: 'task-evicted', framework, task });
}

/**
 * Moves a live task to the unreachable tasks, evicting the oldest beyond the limit. It becomes live again if its agent
 * reports it.
 */
export function moveToUnreachable(context: Context, framework: FrameworkRecord, task: TaskRecord): void {
  removeTask(context, framework, task);
  task.location = 'unreachable';
  framework.unreachableTasks.set(task.id, task);
  publishChange(context, { type: 'task-moved', task });
  const { unreachableTasksByAgent } = context.state;
  getOrInsert(unreachableTasksByAgent, task.agentId, () => new Set()).add(task);
  const dropped = trimOldest(framework.unreachableTasks, context.config.maxUnreachableTasksPerFramework);
  for (const oldest of dropped) {
    unindexUnreachable(context, oldest);
    evictTask(context, framework, oldest);
  }
}

/** Removes a task from the unreachable tasks, if present. The caller moves it to another collection. */
export function removeFromUnreachable(context: Context, framework: FrameworkRecord, taskId: string): void {
  const task = framework.unreachableTasks.get(taskId);
  if (task === undefined) return;
  framework.unreachableTasks.delete(taskId);
  task.location = 'evicted';
  task.releaseEncoded();
  unindexUnreachable(context, task);
}

function unindexUnreachable({ state }: Context, task: TaskRecord): void {
  const ofAgent = state.unreachableTasksByAgent.get(task.agentId);
  if (ofAgent?.delete(task) === true && ofAgent.size === 0) state.unreachableTasksByAgent.delete(task.agentId);
}

export function clearPendingKill(agent: AgentRecord, task: TaskRecord): void {
  const kills = agent.pendingKills.get(task.frameworkId);
  if (kills?.delete(task.id) === true && kills.size === 0) agent.pendingKills.delete(task.frameworkId);
}
