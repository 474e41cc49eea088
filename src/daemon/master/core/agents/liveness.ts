/**
 * Agent health checking. After `maxAgentPingTimeouts` unanswered pings, or `agentReregisterTimeoutMs` without a link,
 * an agent is marked unreachable, subject to the removal rate limit. A pong or re-registration before then cancels the
 * removal. Pings to a disconnected agent count as missed. A ping does not count while its answer may be in
 * the master's own queue. See src/wire/proto/DESIGN.md#agent-liveness.
 */

import { sendToAgent } from '../events/agent.js';
import { publishChange } from '../events/publish.js';
import { AGENT_PING_BATCH_COUNT } from '../limits.js';
import type { AgentRecord } from '../model/agent.js';
import type { Context } from '../step/context.js';
import { nextDueTimeMs } from '../step/periodic.js';
import { markUnreachable } from './departure.js';

/** If a ping or the master's input is delayed by more than this share of the interval, the answer may be waiting in the master. */
const MAX_PING_DELAY = 0.1;

/**
 * Starts pinging the agent at a random offset within the interval, so that agents that registered together are not
 * pinged together.
 */
export function startAgentPings(context: Context, agent: AgentRecord): void {
  const { agentPingTimeoutMs } = context.config;
  const nowMs = context.now.monotonicMs;
  const drawnMs = nowMs + Math.floor(context.random.next() * agentPingTimeoutMs);
  schedulePing(context, agent, Math.max(nowMs, startOfBatchMs(context, drawnMs)));
}

function startOfBatchMs({ config }: Context, atMs: number): number {
  const batchMs = Math.ceil(config.agentPingTimeoutMs / AGENT_PING_BATCH_COUNT);
  return Math.floor(atMs / batchMs) * batchMs;
}

function schedulePing(context: Context, agent: AgentRecord, dueMs: number): void {
  (context.pingBatches.get(dueMs) ?? createPingBatch(context, dueMs)).push(agent);
}

function createPingBatch(context: Context, dueMs: number): AgentRecord[] {
  const batch: AgentRecord[] = [];
  context.pingBatches.set(dueMs, batch);
  context.timers.arm(dueMs, () => {
    context.pingBatches.delete(dueMs);
    const undecided = countUndecidedPings(context);
    for (const agent of batch) if (!agent.isRemoved) ping(context, agent, dueMs, undecided);
  });
  return batch;
}

/** Returns how many of an agent's latest pings may have an answer that the master has received, but not yet processed. */
function countUndecidedPings({ config, inputDelayMs }: Context): number {
  return Math.max(0, Math.ceil(inputDelayMs() / config.agentPingTimeoutMs - MAX_PING_DELAY));
}

function ping(context: Context, agent: AgentRecord, dueMs: number, undecided: number): void {
  const { agentPingTimeoutMs, maxAgentPingTimeouts } = context.config;
  const nowMs = context.now.monotonicMs;
  // A confirmed message is as good as an answered ping, so the interval restarts from it.
  const postponedMs = startOfBatchMs(context, agent.lastConfirmedMs + agentPingTimeoutMs);
  if (postponedMs > nowMs && agent.wasPinged && !agent.awaitsPong) {
    schedulePing(context, agent, postponedMs);
    return;
  }
  schedulePing(context, agent, nextDueTimeMs(dueMs, agentPingTimeoutMs, nowMs));
  agent.wasPinged = true;
  if (agent.awaitsPong) {
    agent.missedPings++;
    if (agent.missedPings > undecided && nowMs - dueMs <= MAX_PING_DELAY * agentPingTimeoutMs)
      markIfSilent(context, agent);
  }
  agent.awaitsPong = true;
  agent.wasHeardSincePing = false;
  sendToAgent(context, agent, { ping: { connected: true } });
  if (agent.missedPings - undecided >= maxAgentPingTimeouts)
    scheduleUnreachable(context, agent, 'the agent did not answer pings');
}

/** Reports an agent from which nothing has arrived since the previous ping. Its offers and tasks are not affected. */
function markIfSilent(context: Context, agent: AgentRecord): void {
  const { config, now } = context;
  if (!agent.connected || agent.silentSinceUnixMs !== undefined || agent.wasHeardSincePing) return;
  agent.silentSinceUnixMs = now.unixMs - config.agentPingTimeoutMs;
  context.outbox.log('warn', 'agent has missed a ping', { agentId: agent.id });
  publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'CHANGED' });
}

/** Records that a message of any kind has arrived, which ends the agent's silence. */
export function recordMessageFrom(context: Context, agent: AgentRecord): void {
  agent.wasHeardSincePing = true;
  if (agent.silentSinceUnixMs === undefined) return;
  agent.silentSinceUnixMs = undefined;
  publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'CHANGED' });
}

export function handleSignOfLife(context: Context, agent: AgentRecord): void {
  agent.missedPings = 0;
  agent.awaitsPong = false;
  agent.signsOfLife++;
  if (!agent.awaitsRemoval) return;
  agent.awaitsRemoval = false;
  if (context.removals.cancel(agent.id)) context.counters.add('slave_unreachable_canceled');
}

/** Starts the timeout within which a disconnected agent must re-register. */
export function startReregistrationTimer(context: Context, agent: AgentRecord): void {
  context.timers.cancel(agent.reregisterTimer);
  agent.reregisterTimer = context.after(context.config.agentReregisterTimeoutMs, () => {
    agent.reregisterTimer = undefined;
    scheduleUnreachable(context, agent, 'the agent did not re-register in time');
  });
}

function scheduleUnreachable(context: Context, agent: AgentRecord, why: string): void {
  if (agent.awaitsRemoval) return;
  agent.awaitsRemoval = true;
  context.counters.add('slave_unreachable_scheduled');
  context.removals.acquire(context.now.monotonicMs, agent.id, () => markUnreachable(context, agent, why));
}
