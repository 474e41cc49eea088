/** Finds the app or job that a task belongs to. Pure. */

import { workloadName } from '../../../base/text/format.js';
import { appIdFromInstanceId, parseTaskId, uuidOf } from '../../../services/records/instance-id.js';
import { jobIdFromRunId, runIdFromTaskId, taskNumberOf, unitIdFromTaskId } from '../../../services/records/run-id.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { TaskRow } from '../rows.js';

const SHORT_UUID_LENGTH = 8;

/** Returns the app or job that owns a task. Undefined unless the task is the built-in scheduler's. */
export function taskOwner({
  task,
}: {
  readonly task: Pick<TaskRow['task'], 'framework_id' | 'task_id'>;
}): TaskRow['owner'] {
  if (!isBuiltInFrameworkId(task.framework_id.value)) return undefined;
  const instanceId = parseTaskId(task.task_id.value)?.instanceId;
  if (instanceId !== undefined) return { table: 'apps', key: appIdFromInstanceId(instanceId) };
  const runId = runIdFromTaskId(task.task_id.value);
  return runId === undefined ? undefined : { table: 'jobs', key: jobIdFromRunId(runId) };
}

/** Returns `app shop/web` or `job report`, or undefined like `taskOwner`. */
export function taskOwnerName(row: Parameters<typeof taskOwner>[0], keepsId: boolean): string | undefined {
  const owner = taskOwner(row);
  return owner && `${owner.table === 'apps' ? 'app' : 'job'} ${keepsId ? owner.key : workloadName(owner.key)}`;
}

/** Returns the name of the task's app or job, or otherwise the name of its framework. */
export function ownerOrFrameworkName({ frameworkName, owner }: TaskRow): string {
  return owner ? workloadName(owner.key) : frameworkName;
}

/**
 * Names the task of an app or job by its owner and a short ID: `shop/web 7f3a11d0` or `report 20260102T030400Z`. A pod's
 * container and the number of a relaunch follow, because these tasks share that ID. Any other task keeps its ID.
 */
export function taskDisplayName(taskId: string, owner: TaskRow['owner']): string {
  if (owner === undefined) return taskId;
  const name = workloadName(owner.key);
  const parsed = parseTaskId(taskId);
  if (parsed !== undefined) {
    const { container, incarnation, instanceId } = parsed;
    return joinWords(
      name,
      uuidOf(instanceId).slice(0, SHORT_UUID_LENGTH),
      container,
      incarnation > 1 && `#${incarnation}`,
    );
  }
  if (runIdFromTaskId(taskId) === undefined) return taskId;
  const attempt = taskNumberOf(taskId);
  return joinWords(name, unitIdFromTaskId(taskId).slice(owner.key.length + 1), attempt > 1 && `#${attempt}`);
}

function joinWords(...words: readonly (string | false | undefined)[]): string {
  return words.filter(Boolean).join(' ');
}

/** Whether the ID has the form that the tasks of apps and jobs have. */
export function isServicesTaskId(taskId: string): boolean {
  return parseTaskId(taskId) !== undefined || runIdFromTaskId(taskId) !== undefined;
}
