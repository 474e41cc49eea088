/**
 * Reconciles the master's state with the report of a re-registering agent. Tasks missing from the report are queried,
 * never declared lost here: the launch may not have arrived, and only the agent knows. Unknown tasks are added so that
 * their resources are accounted for. See src/wire/proto/DESIGN.md#agent-re-registration.
 */
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import { sendToAgent } from '../events/agent.js';
import { removeDetachedFrameworkIfDone } from '../frameworks/removal.js';
import { MAX_TASKS_PER_RECONCILE } from '../limits.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import { type TaskRecord, taskReference } from '../model/task.js';
import type { Context } from '../step/context.js';
import {
  addExecutor,
  addReportedTask,
  appendToCompletedTasks,
  removeFromUnreachable,
  resizeTask,
} from '../tasks/tasks.js';
import { adoptFrameworks, findLiveFramework } from './admission.js';
import { removeExitedExecutor } from './executors.js';
import { parseReportedExecutor, parseReportedTask } from './report.js';

/**
 * Reconciles the agent's tasks with its report. `isNewest` means that the report is newer than every message sent to
 * the agent.
 */
export function reconcileAgentTasks(
  context: Context,
  agent: AgentRecord,
  report: link.Reregister,
  isNewest: boolean,
): void {
  adoptFrameworks(context, report);
  const reported = new Set<string>();
  for (const { framework_id, task_id } of report.tasks ?? []) reported.add(key(framework_id.value, task_id.value));
  queryMissingTasks(context, agent, reported);
  adoptUnknown(context, agent, report, isNewest && agent.features.resize === true);
  resendKills(context, agent, reported);
}

function key(frameworkId: string, id: string): string {
  return `${frameworkId}\n${id}`;
}

function queryMissingTasks(context: Context, agent: AgentRecord, reported: ReadonlySet<string>): void {
  const missing: TaskRecord[] = [];
  for (const task of agent.tasks) if (!reported.has(key(task.frameworkId, task.id))) missing.push(task);
  queryTasks(context, agent, missing);
}

/**
 * Queries a returned agent about the unreachable tasks that it did not report, which either terminated or never reached
 * it. Its reply is forwarded to the scheduler, and the master moves the tasks to the completed history.
 */
export function queryUnreachableTasks(context: Context, agent: AgentRecord): void {
  const unreachableTasksByAgent = [...(context.state.unreachableTasksByAgent.get(agent.id) ?? [])];
  for (const task of unreachableTasksByAgent) {
    const framework = context.state.frameworks.get(task.frameworkId);
    if (framework === undefined) continue;
    removeFromUnreachable(context, framework, task.id);
    appendToCompletedTasks(context, framework, task);
    removeDetachedFrameworkIfDone(context, framework);
  }
  queryTasks(context, agent, unreachableTasksByAgent);
}

function queryTasks(context: Context, agent: AgentRecord, requested: readonly TaskRecord[]): void {
  const missing: link.ReconcileTasks_Task[] = requested.map((task) => {
    const { framework_id, task_id } = taskReference(task);
    const partition_aware = context.state.frameworks.get(task.frameworkId)?.has('PARTITION_AWARE') ?? false;
    return { framework_id, task_id, partition_aware };
  });
  for (let from = 0; from < missing.length; from += MAX_TASKS_PER_RECONCILE)
    sendToAgent(context, agent, { reconcile_tasks: { tasks: missing.slice(from, from + MAX_TASKS_PER_RECONCILE) } });
}

/**
 * Adds reported executors and tasks that the master does not know. With `reportsSizes`, also adopts the reported
 * resources of known tasks.
 */
function adoptUnknown(context: Context, agent: AgentRecord, report: link.Reregister, reportsSizes: boolean): void {
  for (const info of report.executor_infos ?? []) {
    const framework = findLiveFramework(context, info.framework_id?.value);
    if (framework === undefined) continue;
    const executor = parseReportedExecutor(info, framework.id, agent.id);
    if (executor === undefined || agent.allocations.get(framework.id)?.executors.has(executor.id) === true) continue;
    context.allocator.addAllocated(framework.id, agent.id, executor.resources);
    addExecutor(context, framework, agent, executor);
  }
  for (const message of report.tasks ?? []) {
    const framework = findLiveFramework(context, message.framework_id.value);
    if (framework !== undefined) adoptTask(context, agent, framework, message, reportsSizes);
  }
}

/**
 * Adds one reported task. A terminal task is skipped, because the agent retries its status update until it is
 * acknowledged.
 */
function adoptTask(
  context: Context,
  agent: AgentRecord,
  framework: FrameworkRecord,
  message: Parameters<typeof parseReportedTask>[0],
  reportsSizes: boolean,
): void {
  const task = parseReportedTask(message, framework);
  if (task === undefined || task.isTerminal) return;
  const known = framework.tasks.get(task.id);
  if (known === undefined) {
    removeFromUnreachable(context, framework, task.id);
    context.allocator.addAllocated(framework.id, agent.id, task.resources);
    addReportedTask(context, framework, agent, task);
  } else if (known.agentId !== agent.id) {
    const { framework_id, task_id } = message;
    context.outbox.log('error', 'reported task is live on another agent', { taskId: task.id, agentId: agent.id });
    sendToAgent(context, agent, { kill_task: { framework_id, task_id } });
  } else if (reportsSizes) resizeTask(context, framework, known, task.resources);
}

/** Removes the executors that exited while the agent was disconnected. */
export function dropMissingExecutors(context: Context, agent: AgentRecord, report: link.Reregister): void {
  const reported = new Set<string>();
  for (const { framework_id, executor_id } of report.executor_infos ?? [])
    reported.add(key(framework_id?.value ?? '', executor_id.value));
  for (const executor of agent.executors) {
    const framework = context.state.frameworks.get(executor.frameworkId);
    if (framework === undefined || reported.has(key(executor.frameworkId, executor.id))) continue;
    removeExitedExecutor(context, framework, agent, executor);
  }
}

function resendKills(context: Context, agent: AgentRecord, reported: ReadonlySet<string>): void {
  for (const [frameworkId, kills] of agent.pendingKills)
    for (const [taskId, kill] of kills) {
      if (!reported.has(key(frameworkId, taskId))) continue;
      const framework_id = { value: frameworkId };
      sendToAgent(context, agent, { kill_task: { framework_id, task_id: { value: taskId }, ...kill } });
    }
}
