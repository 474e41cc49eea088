/**
 * Moves the tasks of an unregistered agent to a terminal state: its unreachable tasks, and those that it reports when
 * it returns only to be shut down. Only the master can report their outcome.
 */
import type * as mesos from '../../../../wire/gen/mesos.js';
import { sendStatusUpdate } from '../events/framework.js';
import { removeDetachedFrameworkIfDone } from '../frameworks/removal.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import { buildLostTaskStatus, type TaskLossCause } from '../tasks/loss.js';
import { appendToCompletedTasks, removeFromUnreachable } from '../tasks/tasks.js';
import { findLiveFramework } from './admission.js';
import { parseReportedTask } from './report.js';

export function terminateUnreachableTasks(context: Context, agentId: string, loss: TaskLossCause): void {
  for (const task of [...(context.state.unreachableTasksByAgent.get(agentId) ?? [])]) {
    const framework = context.state.frameworks.get(task.frameworkId);
    if (framework === undefined) continue;
    removeFromUnreachable(context, framework, task.id);
    end(context, framework, task, loss);
  }
}

/**
 * Terminates the tasks reported by an agent that is being shut down. No update is sent for tasks that are already
 * terminal.
 */
export function terminateReportedTasks(context: Context, reported: readonly mesos.Task[], loss: TaskLossCause): void {
  for (const message of reported) {
    const framework = findLiveFramework(context, message.framework_id.value);
    const task = framework === undefined ? undefined : parseReportedTask(message, framework);
    if (framework === undefined || task === undefined || framework.tasks.has(task.id)) continue;
    if (framework.completedTasks.find(task.id)?.agentId === task.agentId) continue;
    end(context, framework, task, loss);
  }
}

function end(context: Context, framework: FrameworkRecord, task: TaskRecord, loss: TaskLossCause): void {
  if (!task.isTerminal) {
    const status = buildLostTaskStatus(context, framework, task, loss);
    task.setState(status.state, context.now.unixMs);
    task.recordStatus(status);
    sendStatusUpdate(context, framework, status);
  }
  appendToCompletedTasks(context, framework, task);
  removeDetachedFrameworkIfDone(context, framework);
}
