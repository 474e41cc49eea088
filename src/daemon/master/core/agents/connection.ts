/**
 * Handles agents connecting and disconnecting. A lost link only rescinds the agent's offers: its tasks stay live until
 * the master learns otherwise (src/DESIGN.md#what-may-be-lost).
 */

import { publishChange } from '../events/publish.js';
import type { AgentRecord } from '../model/agent.js';
import { rescindAgentOffers } from '../offers/inverse-offers.js';
import { rescindOffer } from '../offers/outstanding-offers.js';
import type { ConnectionId } from '../protocol.js';
import type { Context } from '../step/context.js';
import type { AgentChannelState } from '../step/state.js';
import { resendScopes } from '../tasks/scope-members.js';
import { bindAgent, findChannel } from './channels.js';
import { resumeDrain } from './drain.js';
import { resolveDuplicateChecks } from './duplicate-ids.js';
import { handleSignOfLife, recordMessageFrom, startReregistrationTimer } from './liveness.js';
import { applyMaintenanceMode } from './machine-mode.js';
import { failLostResizes } from './resizes.js';
import { startUsageReports } from './usage-reports.js';

/**
 * Marks the agent as connected on `channel`. If the channel closed during the registry write, marks it as disconnected
 * instead.
 */
export function connectAgent(
  context: Context,
  agent: AgentRecord,
  channel: AgentChannelState,
  how: 'REGISTERED' | 'REREGISTERED',
): void {
  channel.registering = false;
  context.state.privatePorts.resetAgent(agent, agent.reportedPortRules);
  recordMessageFrom(context, agent);
  handleSignOfLife(context, agent);
  agent.wasPinged = false;
  context.timers.cancel(agent.reregisterTimer);
  agent.reregisterTimer = undefined;
  if (findChannel(context, channel.link) !== channel) {
    disconnectAgent(context, agent);
    return;
  }
  if (!agent.connected) agent.connectionSinceUnixMs = context.now.unixMs;
  bindAgent(context, agent, channel);
  failLostResizes(context, agent);
  agent.awaitsReregistration = false;
  applyMaintenanceMode(context, agent);
  publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: how });
  resumeDrain(context, agent);
  resendScopes(context, agent);
  startUsageReports(context, agent);
  if (!agent.active) return;
  context.allocator.activateAgent(agent.id);
  context.allocation.requestNow(context.now.monotonicMs, agent.id);
}

export function disconnectAgent(context: Context, agent: AgentRecord): void {
  if (agent.connected) agent.connectionSinceUnixMs = agent.silentSinceUnixMs ?? context.now.unixMs;
  agent.link = undefined;
  agent.silentSinceUnixMs = undefined;
  failLostResizes(context, agent);
  context.allocator.deactivateAgent(agent.id);
  rescindAgentOffers(context, agent);
  publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'DISCONNECTED' });
  startReregistrationTimer(context, agent);
  resolveDuplicateChecks(agent, false);
}

/** Disconnects every agent that used the closed connection. */
export function handleLinkClosed(context: Context, connectionId: ConnectionId): void {
  const { channels, agents } = context.state;
  const closed = channels.get(connectionId);
  channels.delete(connectionId);
  for (const { agentId } of closed?.values() ?? []) {
    const agent = agentId === undefined ? undefined : agents.get(agentId);
    if (agent?.link?.connectionId !== connectionId) continue;
    context.outbox.log('warn', 'agent disconnected', { agentId: agent.id });
    disconnectAgent(context, agent);
  }
}

/** Pauses or resumes the offers of an agent whose host has changed its condition, and publishes that change. */
export function applyActivity(context: Context, agent: AgentRecord, wasActive: boolean): void {
  if (wasActive && !agent.active) {
    context.allocator.deactivateAgent(agent.id);
    for (const offer of agent.offers.values()) rescindOffer(context, offer);
  } else if (agent.active && !wasActive) {
    context.allocator.activateAgent(agent.id);
    context.allocation.requestNow(context.now.monotonicMs, agent.id);
  }
  publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'CHANGED' });
}
