/**
 * Handles KILL, ACKNOWLEDGE, SHUTDOWN and MESSAGE by forwarding them to the agent. See
 * src/wire/proto/DESIGN.md#calls-about-tasks.
 */
import { assertPresent } from '../../../../base/assert.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { jobIdOfTask } from '../../../../wire/usage.js';
import { sendToAgent } from '../events/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import { type TaskRecord, taskReference } from '../model/task.js';
import type { Context } from '../step/context.js';
import { completeTask } from '../tasks/tasks.js';
import { reconcileTask } from './reconcile.js';

const MAX_CAUSE_CHARS = 300;
const AGENT_DISCONNECTED = 'the agent is not connected';

/** Kills a live task. For an unknown task, sends a reconciliation update instead. */
export function handleKill(
  context: Context,
  framework: FrameworkRecord,
  kill: scheduler.Call_Kill,
  cause?: string,
): void {
  context.counters.add('messages_kill_task');
  const task = framework.tasks.get(kill.task_id.value);
  if (task === undefined) {
    framework.calls.drop(whyNotLive(context, framework, kill.task_id.value));
    reconcileTask(context, framework, kill.task_id.value, kill.agent_id?.value);
    return;
  }
  const fields = { frameworkId: framework.id, taskId: task.id, agentId: task.agentId };
  if (kill.agent_id !== undefined && kill.agent_id.value !== task.agentId) {
    context.outbox.log('warn', 'kill ignored: the task is on another agent', fields);
    framework.calls.drop('the task is on another agent');
    return;
  }
  context.state.preemption.killedByFramework.add(task);
  killLiveTask(
    context,
    task,
    kill.kill_policy,
    cause === undefined ? undefined : { text: cause.slice(0, MAX_CAUSE_CHARS) },
  );
}

function whyNotLive({ state }: Context, { unreachableTasks }: FrameworkRecord, taskId: string): string {
  if (unreachableTasks.has(taskId)) return 'the agent of the task is unreachable';
  return state.recoveredAgents.size > 0
    ? 'unknown task: it may be on an agent that has not re-registered with the new leader'
    : 'unknown task: it has terminated or never existed';
}

/**
 * Sends a kill to the agent. It stays pending until the task is terminal, and is resent when the agent re-registers.
 */
export function killLiveTask(
  context: Context,
  task: TaskRecord,
  kill_policy: mesos.KillPolicy | undefined,
  given?: link.KillCause,
): void {
  const { frameworkId } = task;
  const cause = jobIdOfTask(task.id) !== undefined ? given : undefined;
  const agent = assertPresent(context.state.agents.get(task.agentId), 'the agent of a live task must exist');
  if (!task.isTerminal) {
    const kills = agent.pendingKills.get(frameworkId) ?? new Map();
    agent.pendingKills.set(frameworkId, kills.set(task.id, { kill_policy, cause }));
    context.taskEvidence.onKill(task, kill_policy?.grace_period, context.now.unixMs);
  }
  const { framework_id, task_id } = taskReference(task);
  if (sendToAgent(context, agent, { kill_task: { framework_id, task_id, kill_policy, cause } })) return;
  const fields = { frameworkId, taskId: task.id, agentId: task.agentId };
  context.outbox.log('info', 'task kill deferred until the agent re-registers', fields);
}

/**
 * Passes on the acknowledgement of an update that the master forwarded. Acknowledging the terminal update completes the
 * task.
 */
export function handleAcknowledge(
  context: Context,
  framework: FrameworkRecord,
  { agent_id, task_id, uuid }: scheduler.Call_Acknowledge,
): void {
  context.counters.add('messages_status_update_acknowledgement');
  const agent = context.state.agents.get(agent_id.value);
  const task = framework.tasks.get(task_id.value);
  const isForwarded = task?.agentId !== agent_id.value || task.hasForwardedUpdate;
  if (agent?.link === undefined || !isForwarded) {
    context.counters.add('invalid_status_update_acknowledgements');
    const fields = { frameworkId: framework.id, taskId: task_id.value, agentId: agent_id.value };
    context.outbox.log('warn', 'acknowledgement dropped', fields);
    framework.calls.drop(agent?.link === undefined ? AGENT_DISCONNECTED : 'no status update was sent for the task');
    return;
  }
  context.counters.add('valid_status_update_acknowledgements');
  sendToAgent(context, agent, {
    acknowledge_update: { framework_id: framework.wireId, task_id, uuid },
  });
  if (task === undefined || task.agentId !== agent.id) return;
  if (task.isTerminalUpdate(uuid)) completeTask(context, framework, task);
}

export function handleShutdownExecutor(
  context: Context,
  framework: FrameworkRecord,
  { agent_id, executor_id }: scheduler.Call_Shutdown,
): void {
  const agent = context.state.agents.get(agent_id.value);
  const message = { shutdown_executor: { framework_id: { value: framework.id }, executor_id } };
  if (agent === undefined || !sendToAgent(context, agent, message)) {
    const fields = { frameworkId: framework.id, executorId: executor_id.value, agentId: agent_id.value };
    context.outbox.log('warn', 'executor shutdown dropped: the agent is not connected', fields);
    framework.calls.drop(AGENT_DISCONNECTED);
  }
}

/** Forwards a framework message to an executor. The API promises only best-effort delivery. */
export function handleMessageToExecutor(
  context: Context,
  framework: FrameworkRecord,
  { agent_id, executor_id, data }: scheduler.Call_Message,
): void {
  context.counters.add('messages_framework_to_executor');
  const agent = context.state.agents.get(agent_id.value);
  const message = { framework_message: { framework_id: { value: framework.id }, executor_id, data } };
  const isSent = agent !== undefined && sendToAgent(context, agent, message);
  if (!isSent) framework.calls.drop(AGENT_DISCONNECTED);
  context.counters.add(isSent ? 'valid_framework_to_executor_messages' : 'invalid_framework_to_executor_messages');
}
