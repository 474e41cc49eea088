/** Finds the app or job that a task belongs to. Pure. */

import { workloadName } from '../../../base/text/format.js';
import { appIdFromInstanceId, parseTaskId } from '../../../services/records/instance-id.js';
import { jobIdFromRunId, runIdFromTaskId } from '../../../services/records/run-id.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { TaskRow } from '../rows.js';

/** Returns the app or job that owns a task. Undefined unless the task is the built-in scheduler's. */
export function taskOwner({ task }: Pick<TaskRow, 'task'>): TaskRow['owner'] {
  if (!isBuiltInFrameworkId(task.framework_id.value)) return undefined;
  const instanceId = parseTaskId(task.task_id.value)?.instanceId;
  if (instanceId !== undefined) return { table: 'apps', key: appIdFromInstanceId(instanceId) };
  const runId = runIdFromTaskId(task.task_id.value);
  return runId === undefined ? undefined : { table: 'jobs', key: jobIdFromRunId(runId) };
}

/** Returns `app shop/web` or `job report`, or undefined like `taskOwner`. */
export function taskOwnerName(row: Pick<TaskRow, 'task'>, keepsId: boolean): string | undefined {
  const owner = taskOwner(row);
  return owner && `${owner.table === 'apps' ? 'app' : 'job'} ${keepsId ? owner.key : workloadName(owner.key)}`;
}

/** Returns the name of the task's app or job, or otherwise the name of its framework. */
export function ownerOrFrameworkName({ frameworkName, owner }: TaskRow): string {
  return owner ? workloadName(owner.key) : frameworkName;
}

/**
 * Shortens the ID of an app's task to a prefix, which filters and commands accept: `web.instance-7f3a11d0`. A pod's
 * container and the number of a relaunch follow it, because these tasks share the prefix.
 */
export function taskDisplayName({ owner, task }: TaskRow): string {
  const parsed = owner && parseTaskId(task.task_id.value);
  if (parsed === undefined) return task.task_id.value;
  const { container, incarnation, instanceId } = parsed;
  const prefix = instanceId.replace(/(-[\da-f]{4}){3}-[\da-f]{12}$/, '');
  return [prefix, container, incarnation > 1 && `#${incarnation}`].filter(Boolean).join(' ');
}

/** Whether the ID has the form that the tasks of apps and jobs have. */
export function isServicesTaskId(taskId: string): boolean {
  return parseTaskId(taskId) !== undefined || runIdFromTaskId(taskId) !== undefined;
}
