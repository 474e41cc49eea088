/**
 * Sends messages to agents. Messages to a disconnected agent are dropped, and re-registration reconciles what it
 * missed.
 */
import type { AgentRecord } from '../model/agent.js';
import type { MasterToAgentMessage } from '../protocol.js';
import type { Context } from '../step/context.js';

/** Sends a message to the agent. Returns false if it is disconnected. */
export function sendToAgent(context: Context, agent: AgentRecord, message: MasterToAgentMessage): boolean {
  if (agent.link === undefined) return false;
  agent.lastSentMs = context.now.monotonicMs;
  context.outbox.agentMessage(agent.link, message);
  return true;
}
