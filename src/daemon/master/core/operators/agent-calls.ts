/**
 * Handles MARK_AGENT_GONE, DRAIN_AGENT, DEACTIVATE_AGENT and REACTIVATE_AGENT. The response is sent once the registry
 * has committed the change. Changes to one agent are serialized, and each is validated when it reaches the front of the
 * queue. See src/wire/proto/DESIGN.md#operator-calls.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type * as master from '../../../../wire/gen/master.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { canonicalInt64 } from '../../../../wire/int64.js';
import { deactivateAgentRecord, reactivateAgentRecord } from '../agents/drain.js';
import { markGone as makeGone } from '../agents/gone.js';
import { findAgentMachine } from '../model/machine-id.js';
import { formatMachineId } from '../model/maintenance-plan.js';
import type { RequestId } from '../protocol.js';
import { asBadRequest, type CallError, enqueueRegistryChange } from '../registry/queued-change.js';
import type { Context } from '../step/context.js';
import { agentQueueKey } from '../step/keyed-queue.js';

export function markAgentGone(
  context: Context,
  requestId: RequestId,
  agentId: string,
  principal: string | undefined,
): void {
  if (context.state.goneAgents.has(agentId)) {
    context.outbox.respond(requestId, 200);
    return;
  }
  const error = validateMarkAgentGone(context, agentId);
  if (error !== undefined) {
    context.outbox.refuse(requestId, error.status, error.rejection);
    return;
  }
  if (context.changeQueue.isBusy(agentQueueKey(agentId))) {
    const message = `another change to agent '${agentId}' is in progress: try again`;
    context.outbox.refuseUnavailable(requestId, message);
    return;
  }
  makeGone(context, agentId, principal, (result) => {
    if (result.ok) context.outbox.respond(requestId, 200);
    else
      context.outbox.refuse(
        requestId,
        409,
        reject('conflict', `the masters rejected the change to the cluster state: ${result.message}`),
      );
  });
}

/** Handles DRAIN_AGENT. `max_grace_period` has already been validated. */
export function drainAgent(
  context: Context,
  requestId: RequestId,
  call: master.Call_DrainAgent,
  principal: string | undefined,
): void {
  const { agent_id, max_grace_period: grace, mark_gone } = call;
  const config: mesos.DrainConfig = {
    max_grace_period: grace === undefined ? undefined : { nanoseconds: nanosecondsOf(grace) },
    mark_gone,
  };
  change(context, requestId, {
    agentId: agent_id.value,
    operation: { drain_agent: { agent_id, config } },
    validate: () => validateDrain(context, agent_id.value),
    apply: () => {
      context.outbox.log('info', 'draining agent', { agentId: agent_id.value, markGone: mark_gone === true });
      const agent = context.state.agents.get(agent_id.value);
      if (agent !== undefined) agent.drainedBy = principal;
      deactivateAgentRecord(context, agent_id.value, { drain: { state: 'DRAINING', config } });
    },
  });
}

/** Validates a deactivate, drain or reactivate call against the current state. Returns the error, if any. */
export function validateAgentStateChange(
  context: Context,
  type: 'DEACTIVATE_AGENT' | 'DRAIN_AGENT' | 'REACTIVATE_AGENT',
  agentId: string,
): CallError | undefined {
  if (context.state.markingGone.has(agentId)) return beingMarkedGone(agentId);
  if (!isKnown(context, agentId)) return asBadRequest(unknownAgent(agentId));
  if (type === 'DEACTIVATE_AGENT') return undefined;
  return asBadRequest((type === 'DRAIN_AGENT' ? validateDrain : validateReactivation)(context, agentId));
}

/** Validates MARK_AGENT_GONE against the current state. Returns the error, if any. */
export function validateMarkAgentGone(context: Context, agentId: string): CallError | undefined {
  if (context.state.goneAgents.has(agentId) || isKnown(context, agentId)) return undefined;
  return { status: 404, rejection: reject('not-found', `Agent '${agentId}' not found`) };
}

export function deactivateAgent(context: Context, requestId: RequestId, agent_id: mesos.AgentID): void {
  const agentId = agent_id.value;
  change(context, requestId, {
    agentId,
    operation: { deactivate_agent: { agent_id } },
    validate: () => undefined,
    apply: () => {
      const before = context.state.deactivatedAgents.get(agentId);
      if (before !== undefined) return;
      context.outbox.log('info', 'agent deactivated', { agentId });
      deactivateAgentRecord(context, agentId, {});
    },
  });
}

export function reactivateAgent(context: Context, requestId: RequestId, agent_id: mesos.AgentID): void {
  const agentId = agent_id.value;
  change(context, requestId, {
    agentId,
    operation: { reactivate_agent: { agent_id } },
    validate: () => validateReactivation(context, agentId),
    apply: () => {
      context.outbox.log('info', 'agent reactivated', { agentId });
      reactivateAgentRecord(context, agentId);
    },
  });
}

function validateReactivation({ state }: Context, agentId: string): Rejection | undefined {
  const deactivation = state.deactivatedAgents.get(agentId);
  if (deactivation === undefined) return invalid(`Agent is not deactivated: '${agentId}'`);
  return deactivation.drain?.state === 'DRAINING'
    ? invalid(`Agent '${agentId}' is still draining: it can be reactivated when it is drained`)
    : undefined;
}

interface AgentChange {
  readonly agentId: string;
  readonly operation: registry.Operation;
  /** Validates the change against the current state and returns the error, if any. */
  validate(): Rejection | undefined;
  /** Applies the change in memory after the registry has committed it. */
  apply(): void;
}

function change(context: Context, requestId: RequestId, { agentId, validate, ...wanted }: AgentChange): void {
  if (context.state.markingGone.has(agentId)) {
    const { status, rejection } = beingMarkedGone(agentId);
    context.outbox.refuse(requestId, status, rejection);
    return;
  }
  enqueueRegistryChange(context, requestId, {
    ...wanted,
    queueKey: agentQueueKey(agentId),
    of: `agent '${agentId}'`,
    validate: () => asBadRequest(isKnown(context, agentId) ? validate() : unknownAgent(agentId)),
  });
}

function validateDrain(context: Context, agentId: string): Rejection | undefined {
  const { agents, recoveredAgents, lostAgents, machines } = context.state;
  const agent = agents.get(agentId);
  const lost = lostAgents.get(agentId);
  const hostname = (agent?.info ?? recoveredAgents.get(agentId) ?? lost?.info)?.hostname;
  const machine =
    hostname === undefined ? undefined : findAgentMachine(machines, hostname, agent?.ip ?? lost?.ip ?? '');
  if (machine !== undefined)
    return invalid(
      `Agent '${agentId}' cannot be drained: its machine ${formatMachineId(machine.id)} is in the maintenance schedule`,
    );
  return agent === undefined || agent.capabilitySet.has('AGENT_DRAINING')
    ? undefined
    : invalid(`Agent '${agentId}' is not capable of draining (AGENT_DRAINING)`);
}

/** Returns whether the agent is registered, recovered or unreachable. */
function isKnown({ state }: Context, agentId: string): boolean {
  return state.agents.has(agentId) || state.recoveredAgents.has(agentId) || state.unreachableAgents.has(agentId);
}

function beingMarkedGone(agentId: string): CallError {
  return { status: 409, rejection: reject('conflict', `Agent '${agentId}' is being marked gone`) };
}

function unknownAgent(agentId: string): Rejection {
  return invalid(`Unknown agent '${agentId}'`);
}

function invalid(message: string): Rejection {
  return reject('invalid', message);
}

function nanosecondsOf({ seconds = 0, nanos = 0 }: NonNullable<master.Call_DrainAgent['max_grace_period']>) {
  return canonicalInt64(BigInt(seconds) * 1_000_000_000n + BigInt(nanos));
}
