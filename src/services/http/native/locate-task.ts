/** Finds the agent and executor of a task in the scheduler's records. */

import type { TaskResource } from '../../api/resources.js';
import { executorIdOf } from '../../placement/task/task-info.js';
import { hasTaskEnded, toEndedTask, toInstanceTasks, toMemberTask, toRunTasks } from '../../plan/to-resource.js';
import { appIdFromInstanceId, formatPodExecutorId, parseTaskId } from '../../records/instance-id.js';
import { runIdFromTaskId, splitMemberId, unitIdFromTaskId } from '../../records/run-id.js';
import type { ApiRequest } from '../api-request.js';

export interface TaskLocation {
  /** False if the app or run exists, but has no record of the task. `agentId` and `hasEnded` then mean nothing. */
  readonly isKnown: boolean;
  /** Undefined if the task has not been placed. */
  readonly agentId: string | undefined;
  readonly hasEnded: boolean;
  /** Set for a task of another framework. */
  readonly frameworkId?: string;
  readonly executorId: string;
  readonly isInPod: boolean;
}

/**
 * Finds where a task runs or ran. Returns undefined unless the id belongs to an app or a run that the caller may see.
 */
export function locateTask(
  { permissions, services: { jobs, view } }: ApiRequest,
  taskId: string,
): TaskLocation | undefined {
  const locate = (tasks: readonly TaskResource[], executorId: string, isInPod = false): TaskLocation => {
    const task = tasks.find(({ id }) => id === taskId);
    const hasEnded = task !== undefined && hasTaskEnded(task);
    return { isKnown: task !== undefined, agentId: task?.agent_id, hasEnded, executorId, isInPod };
  };
  const parsed = parseTaskId(taskId);
  if (parsed !== undefined) {
    const id = appIdFromInstanceId(parsed.instanceId);
    const spec = view.apps.get(id)?.spec;
    if (spec === undefined || !permissions.maySee(spec)) return undefined;
    const instance = view.instancesOf(id).get(parsed.instanceId);
    const tasks = [...view.endedTasksOf(id).map(toEndedTask), ...(instance ? toInstanceTasks(instance, spec) : [])];
    const isInPod = parsed.container !== undefined;
    return locate(tasks, isInPod ? formatPodExecutorId(parsed) : executorIdOf(spec, taskId), isInPod);
  }
  const run = jobs.findRun(runIdFromTaskId(taskId) ?? '');
  if (run === undefined || !permissions.maySee(run.spec.run)) return undefined;
  const { index } = splitMemberId(unitIdFromTaskId(taskId));
  if (index === undefined) return locate(toRunTasks(run), taskId);
  const [member] = jobs.membersOf(run.id, index);
  return locate(member ? [toMemberTask(member)] : [], taskId);
}
