/**
 * Handles RECONCILE and RECONCILE_OPERATIONS incrementally, with one update per task, so that a million tasks neither
 * block the master nor form one huge message. Each update has the state at the time it is sent. See
 * src/wire/proto/DESIGN.md#reconciliation.
 */
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { buildTaskDigest, taskDigestToEvent } from '../../../../wire/task-digests.js';
import { sendOperationUpdate, sendStatusUpdate, sendToFramework } from '../events/framework.js';
import { MAX_PAUSED_RECONCILIATIONS, MAX_RECONCILIATIONS, TASKS_PER_DIGEST_ANSWER } from '../limits.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { Context } from '../step/context.js';
import type { WorkIterator } from '../step/incremental-work.js';
import { agentQueueKey } from '../step/keyed-queue.js';
import { buildMasterTaskStatus, currentTaskStatus, lostUnlessPartitionAware } from '../tasks/status.js';

export function handleReconcile(context: Context, framework: FrameworkRecord, call: scheduler.Call_Reconcile): void {
  context.counters.add('messages_reconcile_tasks');
  const requested = call.tasks ?? [];
  const work = requested.length === 0 ? reconcileAll(context, framework) : reconcileEach(context, framework, requested);
  begin(context, framework, work);
}

/** Returns whether the framework is below its limit of concurrent reconciliations. */
export function isBelowReconciliationLimit(framework: FrameworkRecord): boolean {
  return framework.reconciliations.size < MAX_RECONCILIATIONS;
}

function begin(context: Context, framework: FrameworkRecord, work: WorkIterator): void {
  framework.reconciliations.add(work);
  context.work.add(withBackPressure(framework, work));
}

/** Resumes paused reconciliations after the scheduler has drained its stream. */
export function continueReconciliations(context: Context, framework: FrameworkRecord): void {
  for (const work of framework.reconciliations) context.work.add(withBackPressure(framework, work));
}

/**
 * Runs `work` until the stream is back-pressured. The master writes faster than schedulers read, and would otherwise
 * overflow the stream. Only a limited number of reconciliations pause, so a scheduler that keeps requesting without
 * reading is still disconnected.
 */
function* withBackPressure(framework: FrameworkRecord, work: WorkIterator): Generator<void, void> {
  while (!framework.backPressured || framework.reconciliations.size > MAX_PAUSED_RECONCILIATIONS) {
    if (work.next().done === true) {
      framework.reconciliations.delete(work);
      return;
    }
    yield;
  }
}

function* reconcileAll(context: Context, framework: FrameworkRecord): Generator<void, void> {
  const { stream } = framework;
  if (stream?.digestedAgents !== undefined) return yield* sendDigests(context, framework, stream.digestedAgents);
  for (const task of framework.tasks.values()) {
    if (framework.stream !== stream) return;
    sendStatusUpdate(context, framework, currentTaskStatus(context, task, 'REASON_RECONCILIATION'));
    yield;
  }
}

/**
 * Sends the framework a digest of its task statuses on each agent, stopping with `has_more` after
 * TASKS_PER_DIGEST_ANSWER tasks. Skips an agent whose digest was already sent unless it has re-registered since,
 * because status updates report all later changes.
 */
function* sendDigests(
  context: Context,
  framework: FrameworkRecord,
  sent: WeakMap<object, number>,
): Generator<void, void> {
  const { stream } = framework;
  let listed = 0;
  for (const agent of context.state.agents.values()) {
    if (listed >= TASKS_PER_DIGEST_ANSWER)
      return sendToFramework(context, framework, taskDigestToEvent({ has_more: true }));
    const registration = agent.reregisteredAtUnixMs ?? 0;
    const tasks = sent.get(agent) === registration ? undefined : agent.allocations.get(framework.id)?.tasks.values();
    sent.set(agent, registration);
    const statuses = Array.from(tasks ?? [], (task) => currentTaskStatus(context, task, 'REASON_RECONCILIATION'));
    if (statuses.length > 0) sendToFramework(context, framework, taskDigestToEvent(buildTaskDigest(statuses)));
    listed += statuses.length;
    // Yield only after sending, because no update may be sent between reading a task and sending its digest.
    for (let units = statuses.length; units >= 0; units--) yield;
    if (framework.stream !== stream) return;
  }
  const end = { awaited_agent_ids: [...context.state.recoveredAgents.keys()] };
  sendToFramework(context, framework, taskDigestToEvent({ end }));
}

function* reconcileEach(
  context: Context,
  framework: FrameworkRecord,
  requested: readonly scheduler.Call_Reconcile_Task[],
): Generator<void, void> {
  const { stream } = framework;
  for (const { task_id, agent_id } of requested) {
    if (framework.stream !== stream) return;
    reconcileTask(context, framework, task_id.value, agent_id?.value);
    yield;
  }
}

/** Sends the reconciliation update for one task. Sends nothing while an agent may still report the task. */
export function reconcileTask(
  context: Context,
  framework: FrameworkRecord,
  taskId: string,
  requestedAgentId: string | undefined,
): void {
  const task = framework.tasks.get(taskId);
  if (task !== undefined) {
    sendStatusUpdate(context, framework, currentTaskStatus(context, task, 'REASON_RECONCILIATION'));
    return;
  }
  const agentId = requestedAgentId ?? framework.unreachableTasks.get(taskId)?.agentId;
  if (isUndecided(context, agentId)) return;
  const state = stateOfUnknownTask(context, agentId);
  const status = buildMasterTaskStatus(context, {
    taskId,
    agentId,
    state: lostUnlessPartitionAware(framework, state),
    reason: 'REASON_RECONCILIATION',
    message: MESSAGE_OF_STATE[state],
    unreachableTime: agentId === undefined ? undefined : context.state.unreachableAgents.get(agentId),
  });
  sendStatusUpdate(context, framework, status);
}

/**
 * Returns whether an agent may still report the task: it has not re-registered since the election, or has a registry
 * change pending.
 */
function isUndecided(context: Context, agentId: string | undefined): boolean {
  const { recoveredAgents } = context.state;
  if (agentId === undefined) return recoveredAgents.size > 0;
  return recoveredAgents.has(agentId) || context.changeQueue.isBusy(agentQueueKey(agentId));
}

type UnknownTaskState = 'TASK_GONE' | 'TASK_UNREACHABLE' | 'TASK_GONE_BY_OPERATOR' | 'TASK_UNKNOWN';

const MESSAGE_OF_STATE: Readonly<Record<UnknownTaskState, string>> = {
  TASK_GONE: 'the agent is registered and does not run this task',
  TASK_UNREACHABLE: 'the agent is unreachable',
  TASK_GONE_BY_OPERATOR: 'an operator marked the agent gone',
  TASK_UNKNOWN: 'neither the task nor its agent is known',
};

function stateOfUnknownTask(context: Context, agentId: string | undefined): UnknownTaskState {
  const { agents, unreachableAgents, goneAgents } = context.state;
  if (agentId === undefined) return 'TASK_UNKNOWN';
  if (agents.has(agentId)) return 'TASK_GONE';
  if (unreachableAgents.has(agentId)) return 'TASK_UNREACHABLE';
  return goneAgents.has(agentId) ? 'TASK_GONE_BY_OPERATOR' : 'TASK_UNKNOWN';
}

/** Handles RECONCILE_OPERATIONS. An empty list means all known operations. */
export function handleReconcileOperations(
  context: Context,
  framework: FrameworkRecord,
  call: scheduler.Call_ReconcileOperations,
): void {
  context.counters.add('messages_reconcile_operations');
  const all = Array.from(framework.operations.keys(), (value) => ({ operation_id: { value } }));
  const requested = call.operations ?? [];
  const isExplicit = requested.length > 0;
  begin(context, framework, reconcileOperations(context, framework, isExplicit ? requested : all, isExplicit));
}

/**
 * Sends one update per operation. If the scheduler listed them explicitly (`isExplicit`), unknown ones get an update too.
 */
function* reconcileOperations(
  context: Context,
  framework: FrameworkRecord,
  operations: readonly scheduler.Call_ReconcileOperations_Operation[],
  isExplicit: boolean,
): Generator<void, void> {
  const { stream } = framework;
  for (const operation of operations) {
    if (framework.stream !== stream) return;
    const known = framework.operations.get(operation.operation_id.value);
    if (known !== undefined) sendOperationUpdate(context, framework, { ...known.status, uuid: undefined });
    else if (isExplicit) sendOperationUpdate(context, framework, statusOfUnknownOperation(context, operation));
    yield;
  }
}

/** Derives the status of an unknown operation from the state of its agent. */
function statusOfUnknownOperation(
  context: Context,
  { operation_id, agent_id, resource_provider_id }: scheduler.Call_ReconcileOperations_Operation,
): mesos.OperationStatus {
  return {
    operation_id,
    state: stateOfUnknownOperation(context, agent_id?.value),
    message: 'reconciliation: the operation is not known to the master',
    agent_id,
    resource_provider_id,
  };
}

function stateOfUnknownOperation(context: Context, agentId: string | undefined): mesos.OperationState {
  const { recoveredAgents, unreachableAgents, goneAgents } = context.state;
  if (agentId === undefined) return 'OPERATION_UNKNOWN';
  if (recoveredAgents.has(agentId)) return 'OPERATION_RECOVERING';
  if (unreachableAgents.has(agentId)) return 'OPERATION_UNREACHABLE';
  return goneAgents.has(agentId) ? 'OPERATION_GONE_BY_OPERATOR' : 'OPERATION_UNKNOWN';
}
