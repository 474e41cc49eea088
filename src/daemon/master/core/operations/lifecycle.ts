/**
 * The lifecycle of an offer operation. It is sent to its agent, resolved by the agent's update, reported to its
 * framework if it has an id, and deleted once the outcome is acknowledged. The master acknowledges outcomes that no
 * framework waits for. See src/wire/proto/DESIGN.md#operation-feedback.
 */

import { randomUuidBytes } from '../../../../base/random.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { validateResources } from '../../../../offers/resources/validation.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { sendToAgent } from '../events/agent.js';
import { sendOperationUpdate } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { MAX_OPERATIONS_PER_RECONCILE, ORPHAN_OPERATION_TIMEOUT_MS } from '../limits.js';
import { countOperation } from '../metrics/framework-counts.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import { hasPendingOperations, isTerminalOperation, OperationRecord, operationKey } from '../model/operation.js';
import type { Context } from '../step/context.js';
import { applySpeculativeOperations, updateAgentTotal } from './totals.js';

/**
 * Records an operation that is already applied speculatively, and sends it to the agent. `framework` is undefined for
 * operator calls.
 */
export function startOperation(
  context: Context,
  agent: AgentRecord,
  framework: FrameworkRecord | undefined,
  info: mesos.Offer_Operation,
): void {
  const uuid = randomUuidBytes(context.random);
  const framework_id = framework === undefined ? undefined : { value: framework.id };
  const agent_id = { value: agent.id };
  const latest_status: mesos.OperationStatus = { operation_id: info.id, state: 'OPERATION_PENDING', agent_id };
  track(
    context,
    agent,
    new OperationRecord(agent.id, { framework_id, agent_id, info, latest_status, uuid: { value: uuid } }),
  );
  if (framework !== undefined && info.type !== undefined) countOperation(framework, info.type);
  context.outbox.log('info', 'operation sent', { agentId: agent.id, frameworkId: framework?.id, operation: info.type });
  sendToAgent(context, agent, { apply_operation: { framework_id, uuid, info } });
}

function track(context: Context, agent: AgentRecord, record: OperationRecord): void {
  agent.operations.set(record.key, record);
  if (record.id !== undefined) frameworkOf(context, record)?.operations.set(record.id.value, record);
}

function untrack(context: Context, record: OperationRecord): void {
  const agent = context.state.agents.get(record.agentId);
  agent?.operations.delete(record.key);
  if (agent?.deactivation?.drain?.state === 'DRAINING') context.state.maybeDrained.add(agent.id);
  const framework = frameworkOf(context, record);
  if (record.id !== undefined && framework?.operations.get(record.id.value) === record)
    framework.operations.delete(record.id.value);
}

function frameworkOf({ state }: Context, { frameworkId }: OperationRecord): FrameworkRecord | undefined {
  return frameworkId === undefined ? undefined : state.frameworks.get(frameworkId);
}

// Updates from agents.

export function handleOperationUpdate(context: Context, agent: AgentRecord, update: link.OperationUpdate): void {
  context.counters.add('messages_operation_status_update');
  const { uuid, status, total_resources } = update;
  const record = agent.operations.get(operationKey(uuid));
  if (record === undefined) {
    // The terminal update was already acknowledged, but the agent missed the acknowledgement.
    context.counters.add('invalid_operation_status_updates');
    acknowledge(context, agent, uuid, status);
    return;
  }
  if (!isTerminalOperation(status.state)) {
    context.counters.add('invalid_operation_status_updates');
    return;
  }
  context.counters.add('valid_operation_status_updates');
  const wasPending = !record.isTerminal;
  record.take({ ...status, operation_id: record.id, agent_id: { value: agent.id } });
  if (wasPending) applyOutcome(context, agent, record, total_resources ?? []);
  if (wasPending && !hasPendingOperations(agent))
    publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'CHANGED' });
  deliver(context, agent, record);
}

function applyOutcome(
  context: Context,
  agent: AgentRecord,
  record: OperationRecord,
  reported: readonly mesos.Resource[],
): void {
  record.isSpeculative = false;
  const { state, message } = record.status;
  countOperationOutcome(context, record.message.info, state);
  const fields = { agentId: agent.id, frameworkId: record.frameworkId, operation: record.message.info.type, state };
  if (state === 'OPERATION_FINISHED') context.outbox.log('debug', 'operation finished', fields);
  else context.outbox.log('warn', 'operation failed', { ...fields, reason: message });
  const invalid = validateResources(reported);
  if (invalid !== undefined) {
    context.outbox.log('warn', 'ignoring invalid total resources in an operation update', {
      ...fields,
      reason: invalid.message,
    });
    return;
  }
  // An update without a total is a reconciliation reply. The agent reported its total just before.
  if (reported.length > 0) updateAgentTotal(context, agent, Resources.of(reported));
}

/** Counts an operation's final state under the Mesos metric names (docs/reference/protocol.md#metrics). */
export function countOperationOutcome(
  context: Context,
  { type }: mesos.Offer_Operation,
  state: mesos.OperationState,
): void {
  const name = state.slice('OPERATION_'.length).toLowerCase();
  context.counters.add(`operations/${name}`);
  if (type !== undefined) context.counters.add(`operations/${type.toLowerCase()}/${name}`);
}

/** Forwards the status if the framework requested feedback. A disconnected framework gets it when the agent retries. */
function deliver(context: Context, agent: AgentRecord, record: OperationRecord): void {
  const framework = frameworkOf(context, record);
  if (record.id === undefined || isOrphan(context, agent, record)) {
    acknowledge(context, agent, record.uuid, record.status);
    untrack(context, record);
    return;
  }
  if (framework === undefined) return;
  framework.operations.set(record.id.value, record);
  sendOperationUpdate(context, framework, record.status);
  if (record.status.uuid === undefined) untrack(context, record);
}

/** Returns whether the operation's framework is removed or has been unknown for `ORPHAN_OPERATION_TIMEOUT_MS`. */
function isOrphan(context: Context, agent: AgentRecord, record: OperationRecord): boolean {
  const framework = frameworkOf(context, record);
  if (framework !== undefined) return framework.removing;
  const isRemoved = record.frameworkId !== undefined && context.state.tombstones.has(record.frameworkId);
  const knownSince = agent.reregisteredAtUnixMs ?? agent.registeredAtUnixMs;
  return isRemoved || context.now.unixMs - knownSince >= ORPHAN_OPERATION_TIMEOUT_MS;
}

function acknowledge(
  context: Context,
  agent: AgentRecord,
  operation_uuid: Uint8Array,
  { uuid }: mesos.OperationStatus,
): void {
  if (uuid === undefined) return;
  sendToAgent(context, agent, { acknowledge_operation: { operation_uuid, status_uuid: uuid.value } });
}

/** Forwards the scheduler's acknowledgement to the agent, and deletes the operation if it is terminal. */
export function acknowledgeOperation(context: Context, agent: AgentRecord, record: OperationRecord): void {
  acknowledge(context, agent, record.uuid, record.status);
  if (record.isTerminal) untrack(context, record);
}

// Agent re-registration, agent removal and framework removal.

/**
 * Adds the reported operations that the master does not know. Their effect is part of the total that the agent reports.
 */
export function addReportedOperations(
  context: Context,
  agent: AgentRecord,
  reported: readonly mesos.Operation[],
): void {
  for (const operation of reported) {
    const known = agent.operations.get(operationKey(operation.uuid.value));
    if (known === undefined) track(context, agent, new OperationRecord(agent.id, operation));
    else if (isTerminalOperation(operation.latest_status.state)) known.isSpeculative = false;
  }
}

/**
 * Reconciles a re-registering agent's operations with `reported`. A missing operation is no longer applied
 * speculatively. If it is terminal, it is deleted. If it is pending, it never arrived: the agent is queried, and only
 * its reply terminates the operation.
 */
export function reconcileOperations(context: Context, agent: AgentRecord, reported: readonly mesos.Operation[]): void {
  const keys = new Set(reported.map(({ uuid }) => operationKey(uuid.value)));
  const missing: link.ReconcileOperations_Operation[] = [];
  for (const record of [...agent.operations.values()]) {
    if (keys.has(record.key)) continue;
    record.isSpeculative = false;
    if (record.isTerminal) untrack(context, record);
    else missing.push({ framework_id: record.message.framework_id, uuid: record.uuid, operation_id: record.id });
  }
  addReportedOperations(context, agent, reported);
  for (let from = 0; from < missing.length; from += MAX_OPERATIONS_PER_RECONCILE) {
    const operations = missing.slice(from, from + MAX_OPERATIONS_PER_RECONCILE);
    sendToAgent(context, agent, { reconcile_operations: { operations } });
  }
}

/** Returns the agent's `reported` total with its pending operations applied. */
export function totalAfterPendingOperations(agent: AgentRecord, reported: Resources): Resources {
  return applySpeculativeOperations(reported, agent.operations.values());
}

/**
 * Deletes the operations of a departing agent. Frameworks get one update per pending operation, which needs no
 * acknowledgement.
 */
export function terminateAgentOperations(
  context: Context,
  agent: AgentRecord,
  state: 'OPERATION_UNREACHABLE' | 'OPERATION_GONE_BY_OPERATOR',
  message: string,
): void {
  for (const record of [...agent.operations.values()]) {
    const framework = frameworkOf(context, record);
    untrack(context, record);
    if (record.isTerminal) continue;
    countOperationOutcome(context, record.message.info, state);
    if (record.id === undefined || framework === undefined) continue;
    const agent_id = { value: agent.id };
    sendOperationUpdate(context, framework, { operation_id: record.id, state, message, agent_id });
  }
}

/** Acknowledges the terminal operations of a removed framework. Its pending operations complete as orphans. */
export function orphanFrameworkOperations(context: Context, framework: FrameworkRecord): void {
  for (const record of [...framework.operations.values()]) {
    if (!record.isTerminal) continue;
    const agent = context.state.agents.get(record.agentId);
    if (agent !== undefined) acknowledge(context, agent, record.uuid, record.status);
    untrack(context, record);
  }
  framework.operations.clear();
}
