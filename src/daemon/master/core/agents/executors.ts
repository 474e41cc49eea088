/**
 * Handles executor exits: releases their resources and sends FAILURE to the framework. The agent reports each exit, and
 * an executor that is missing from a re-registration has also exited. See docs/reference/protocol.md#executor-calls.
 */
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import { sendToFramework } from '../events/framework.js';
import type { AgentRecord } from '../model/agent.js';
import type { ExecutorRecord } from '../model/agent-allocation.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import { removeExecutor } from '../tasks/tasks.js';

/** Placeholder for an unknown wait status. */
const UNKNOWN_STATUS = -1;

export function handleExecutorExited(context: Context, agent: AgentRecord, exited: link.ExecutorExited): void {
  context.counters.add('messages_exited_executor');
  const { framework_id, executor_id, status } = exited;
  const framework = context.state.frameworks.get(framework_id.value);
  const executor = agent.allocations.get(framework_id.value)?.executors.get(executor_id.value);
  if (framework !== undefined && executor !== undefined)
    removeExitedExecutor(context, framework, agent, executor, status);
}

/** Removes an exited executor and notifies its framework. `status` is a wait(2) status. */
export function removeExitedExecutor(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  executor: ExecutorRecord,
  status: number = UNKNOWN_STATUS,
): void {
  removeExecutor(context, framework, agent, executor);
  const { executor_id } = executor.info;
  sendToFramework(context, framework, { type: 'FAILURE', failure: { agent_id: agent.wireId, executor_id, status } });
}

/**
 * Removes an executor once its last task is terminal, on older agents that reject executor tasks and never report
 * executor exits.
 */
export function removeRejectedExecutor(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  terminated: TaskRecord,
): void {
  const executorId = terminated.executorId?.value;
  if (agent.features['executor-exits'] || executorId === undefined) return;
  const allocation = agent.allocations.get(framework.id);
  const executor = allocation?.executors.get(executorId);
  if (allocation === undefined || executor === undefined) return;
  for (const task of allocation.tasks.values()) if (!task.isTerminal && task.executorId?.value === executorId) return;
  removeExitedExecutor(context, framework, agent, executor);
}
