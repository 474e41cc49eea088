/**
 * Agent deactivation and draining (src/wire/proto/DESIGN.md#draining). A deactivated agent is not offered; a draining
 * agent also kills its tasks. `state.deactivatedAgents` holds the desired state, including that of disconnected agents,
 * whose drain starts when they return. Callers commit the change to the registry first.
 *
 * A drain completes when the agent has no tasks or operations left, including unacknowledged ones. This is checked at
 * the end of each step for the agents in `state.maybeDrained`.
 */
import type * as mesos from '../../../../wire/gen/mesos.js';
import { sendToAgent } from '../events/agent.js';
import { publishChange } from '../events/publish.js';
import type { AgentRecord } from '../model/agent.js';
import { rescindAgentOffers } from '../offers/inverse-offers.js';
import type { AgentDeactivation } from '../protocol.js';
import type { Context } from '../step/context.js';
import { agentQueueKey } from '../step/keyed-queue.js';
import { markGone } from './gone.js';

/** Stops offering the agent, and starts draining it if `deactivation` includes a drain. */
export function deactivateAgentRecord(context: Context, agentId: string, deactivation: AgentDeactivation): void {
  context.state.deactivatedAgents.set(agentId, deactivation);
  const agent = context.state.agents.get(agentId);
  if (agent === undefined) return;
  agent.deactivation = deactivation;
  agent.deactivatedSinceUnixMs = context.now.unixMs;
  agent.drainStartUnixMs = undefined;
  context.allocator.deactivateAgent(agentId);
  rescindAgentOffers(context, agent);
  resumeDrain(context, agent);
  publishChange(context, { type: 'agent-changed', agentId, reason: 'CHANGED' });
}

/** Resumes offering the agent. A drained agent must re-register first, so that it accepts tasks again. */
export function reactivateAgentRecord(context: Context, agentId: string): void {
  const wasDrained = context.state.deactivatedAgents.get(agentId)?.drain !== undefined;
  context.state.deactivatedAgents.delete(agentId);
  const agent = context.state.agents.get(agentId);
  if (agent === undefined) return;
  agent.deactivation = undefined;
  agent.deactivatedSinceUnixMs = undefined;
  agent.drainStartUnixMs = undefined;
  agent.awaitsReregistration = wasDrained && sendToAgent(context, agent, { ping: { connected: false } });
  publishChange(context, { type: 'agent-changed', agentId, reason: 'CHANGED' });
  if (!agent.active) return;
  context.allocator.activateAgent(agentId);
  context.allocation.requestNow(context.now.monotonicMs, agentId);
}

/**
 * Sends the drain request to a draining agent. Called on every reconnection, because the agent may have lost or missed
 * it.
 */
export function resumeDrain(context: Context, agent: AgentRecord): void {
  const drain = agent.deactivation?.drain;
  if (drain === undefined) return;
  context.state.maybeDrained.add(agent.id);
  if (drain.state !== 'DRAINING') return;
  if (!agent.capabilitySet.has('AGENT_DRAINING')) {
    context.outbox.log('warn', 'agent does not support draining: its tasks keep running', { agentId: agent.id });
    return;
  }
  if (sendToAgent(context, agent, { drain_agent: { config: drain.config, stopped_by: agent.drainedBy } }))
    agent.drainStartUnixMs ??= context.now.unixMs;
}

/** Completes the drains of agents that have become empty. Called at the end of each step. */
export function completeDrains(context: Context): void {
  const { maybeDrained, deactivatedAgents } = context.state;
  if (maybeDrained.size === 0) return;
  const agentIds = [...maybeDrained];
  maybeDrained.clear();
  for (const agentId of agentIds) {
    const drain = deactivatedAgents.get(agentId)?.drain;
    if (drain === undefined) continue;
    if (context.changeQueue.isBusy(agentQueueKey(agentId))) maybeDrained.add(agentId);
    else if (drain.state === 'DRAINED') markGoneIfWanted(context, agentId, drain.config);
    else if (isEmpty(context, agentId)) markDrained(context, agentId);
  }
}

/** Returns whether the agent has no tasks or operations. False for an unregistered agent, whose workload is unknown. */
function isEmpty({ state }: Context, agentId: string): boolean {
  const agent = state.agents.get(agentId);
  if (agent === undefined || agent.operations.size > 0) return false;
  return [...agent.allocations.values()].every(({ tasks }) => tasks.size === 0);
}

function markDrained(context: Context, agentId: string): void {
  context.changeQueue.take(agentQueueKey(agentId), (done) => {
    context.registry.propose({ mark_agent_drained: { agent_id: { value: agentId } } }, (result) => {
      const drain = context.state.deactivatedAgents.get(agentId)?.drain;
      if (result.ok && drain !== undefined) applyDrained(context, agentId, { ...drain, state: 'DRAINED' });
      else context.outbox.log('error', 'registry refused to mark an agent drained', { agentId });
      done();
    });
  });
}

function applyDrained(context: Context, agentId: string, drain: mesos.DrainInfo): void {
  const deactivation: AgentDeactivation = { drain };
  context.state.deactivatedAgents.set(agentId, deactivation);
  context.outbox.log('info', 'agent drained', { agentId });
  const agent = context.state.agents.get(agentId);
  if (agent !== undefined) {
    agent.deactivation = deactivation;
    agent.deactivatedSinceUnixMs = context.now.unixMs;
    publishChange(context, { type: 'agent-changed', agentId, reason: 'CHANGED' });
  }
  context.state.maybeDrained.add(agentId);
}

function markGoneIfWanted(context: Context, agentId: string, { mark_gone }: mesos.DrainConfig): void {
  if (mark_gone !== true) return;
  markGone(context, agentId, undefined, (result) => {
    if (!result.ok) context.outbox.log('error', 'registry refused to mark an agent gone', { agentId });
  });
}
