/**
 * Offers allocated but idle resources as revocable, in addition to the agent's total. oversubscription/ decides the
 * amount and which executors to preempt. The amount is sent to the master but not checkpointed; the next process
 * measures again. See docs/reference/protocol.md#oversubscription.
 */
import type { Resources } from '../../../../offers/resources/resources.js';
import { destroyExecutor } from '../executors/stop.js';
import type { AgentEvent } from '../protocol.js';
import { type AgentStepContext, sendWhenDurable } from '../step/context.js';
import type { TaskContext } from '../tasks/context.js';
import { buildUpdateAgentMessage } from './resource-pressure.js';

/**
 * Sets the revocable total. If it is below current use, nothing more is offered until enough revocable tasks terminate.
 */
export function updateRevocableResources(context: AgentStepContext, resources: Resources): void {
  const { out, state } = context;
  if (resources.equals(state.revocable)) return;
  state.total = state.total.subtract(state.revocable).add(resources);
  state.revocable = resources;
  out.log('info', 'updated revocable resources', { resources: resources.toString() });
  if (state.registered) sendWhenDurable(context, { update_agent: buildUpdateAgentMessage(context) });
}

export function preemptRevocableExecutor(
  context: TaskContext,
  request: Extract<AgentEvent, { readonly kind: 'preempt' }>,
): void {
  const { containerId, executorId, frameworkId, message } = request;
  const { out, state } = context;
  const framework = state.frameworks.get(frameworkId);
  const executor = framework?.executors.get(executorId);
  if (executor === undefined || framework?.terminating === true) return;
  const { container } = executor;
  if (container.id !== containerId || container.phase === 'over' || container.kill !== undefined) return;
  state.preemptions += 1;
  out.log('warn', 'preempting executor to reclaim revocable resources', { frameworkId, executorId, reason: message });
  destroyExecutor(context, executor, { cause: 'PREEMPTED', message });
}
