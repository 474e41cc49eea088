/**
 * Resolves two processes claiming the same agent id. Usually the old one is dead behind a half-open connection, because
 * its machine lost power or its address. But both may be running if a work directory was copied. So the registered
 * process is pinged, and keeps the id if it responds.
 */

import { sendToAgent } from '../events/agent.js';
import type { AgentRecord } from '../model/agent.js';
import type { Context } from '../step/context.js';

/** Pings the agent and calls `then` once: with true on a pong, with false on a timeout or disconnection. */
export function probeExistingAgent(context: Context, agent: AgentRecord, then: (isAlive: boolean) => void): void {
  const resolve = (isAlive: boolean) => {
    agent.duplicateChecks?.delete(resolve);
    context.timers.cancel(timer);
    then(isAlive);
  };
  const timer = context.after(context.config.agentPingTimeoutMs, () => resolve(false));
  agent.duplicateChecks ??= new Set();
  agent.duplicateChecks.add(resolve);
  sendToAgent(context, agent, { ping: { connected: true } });
}

/** Completes the pending duplicate-id checks after the agent has answered a ping or disconnected. */
export function resolveDuplicateChecks(agent: AgentRecord, isAlive: boolean): void {
  if (agent.duplicateChecks === undefined) return;
  for (const resolve of [...agent.duplicateChecks]) resolve(isAlive);
}
