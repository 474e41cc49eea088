/**
 * Handles resource exhaustion on the host. The agent keeps its tasks, rejects new ones and notifies the master, which
 * stops offering its resources. The state is not checkpointed; the next process measures again.
 */

import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type { LimitReading } from '../../../../wire/gen/mesoctl-problems.js';
import type { PrivatePort } from '../../../../wire/gen/mesoctl-scopes.js';
import type { AgentEvent } from '../protocol.js';
import { type AgentStepContext, sendWhenDurable } from '../step/context.js';

export function updateResourcePressure(
  context: AgentStepContext,
  event: Extract<AgentEvent, { readonly kind: 'resource-pressure' }>,
): void {
  const { out, state } = context;
  if (state.machineShutdown !== undefined) return;
  const isRepeat = state.full === event.full;
  if (!isRepeat) setFull(context, event.full);
  if (event.full === undefined) return;
  if (isRepeat) retireEndedSandboxes(context);
  // Bypass the blocked commit, which delays other messages. This is safe only without operations: the message carries
  // the total resources, and an operation's change may not be durable yet.
  if (event.isCheckpointBlocked === true && state.registered && state.operations.size === 0)
    out.emit({ type: 'now', kind: 'send', frame: { update_agent: buildUpdateAgentMessage(context) } });
}

/**
 * Makes the sandboxes of terminated executors eligible for garbage collection without waiting for the usual
 * acknowledgement. A full agent cannot wait: the scheduler may be disconnected, and reporting the exit may need the
 * sandbox's disk space.
 */
function retireEndedSandboxes({ out, state }: AgentStepContext): void {
  for (const { executors } of state.frameworks.values())
    for (const { container, executorId, frameworkId } of executors.values())
      if (container.phase === 'over')
        out.emit({
          type: 'now',
          kind: 'retire-sandbox',
          frameworkId,
          executorId,
          containerId: container.id,
          over: 'run',
        });
}

export function setFull(context: AgentStepContext, full: string | undefined): void {
  const { out, state } = context;
  state.full = full;
  if (full === undefined) out.log('info', 'resource pressure cleared; accepting new tasks', {});
  else out.log('warn', 'host is under resource pressure; rejecting new tasks', { reason: full });
  if (state.registered) sendWhenDurable(context, { update_agent: buildUpdateAgentMessage(context) });
}

export function setFirewallBlock(context: AgentStepContext, block: link.FirewallBlock | undefined): void {
  context.state.firewallBlock = block;
  if (context.state.registered) sendWhenDurable(context, { update_agent: buildUpdateAgentMessage(context) });
}

export function setAbandonedWorkDirs(context: AgentStepContext, workDirs: readonly link.AbandonedWorkDir[]): void {
  context.state.abandonedWorkDirs = workDirs;
  if (context.state.registered) sendWhenDurable(context, { update_agent: buildUpdateAgentMessage(context) });
}

export function setLimitReadings(context: AgentStepContext, readings: readonly LimitReading[]): void {
  context.state.limitReadings = readings;
  if (context.state.registered) sendWhenDurable(context, { update_agent: buildUpdateAgentMessage(context) });
}

export function setUnansweredPorts(context: AgentStepContext, ports: readonly PrivatePort[]): void {
  context.state.unansweredPorts = ports;
  if (context.state.registered) sendWhenDurable(context, { update_agent: buildUpdateAgentMessage(context) });
}

/** Builds the UpdateAgent message with the total resources and any exhausted host resource. */
export function buildUpdateAgentMessage({ state }: AgentStepContext): link.UpdateAgent {
  return {
    total_resources: state.total.toWire(),
    ...(state.full === undefined ? {} : { full: state.full }),
    ...(state.unansweredPorts && { unanswered_ports: [...state.unansweredPorts] }),
    ...(state.firewallBlock && { firewall_block: state.firewallBlock }),
    ...(state.abandonedWorkDirs && { abandoned_work_dirs: [...state.abandonedWorkDirs] }),
    ...(state.limitReadings && { limit_readings: [...state.limitReadings] }),
  };
}
