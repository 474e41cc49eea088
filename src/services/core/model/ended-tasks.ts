/**
 * Tracks the most recently terminated tasks of an app or job run. Masters keep terminated tasks only in memory, so
 * these records provide a task's sandbox location and outcome after a leader change. Pure.
 */
import type { TaskStatus } from '../../../wire/gen/mesos.js';
import { parseNoticeLabels } from '../../../wire/task-notices.js';
import { formatContainerTaskId } from '../../records/instance-id.js';
import type { EndedTask, Instance } from '../../records/instances.js';

/** Together, these limits keep the list at a few kilobytes in the store. */
const MAX_ENDED_TASKS = 20;
const MAX_MESSAGE_CHARS = 200;

/** Returns the list with `ended` added, newest first. */
export function withEndedTasks(known: readonly EndedTask[], ended: readonly EndedTask[]): readonly EndedTask[] {
  const added = ended.map((task) => ({ ...task, message: task.message?.slice(0, MAX_MESSAGE_CHARS) }));
  return [...added, ...known].slice(0, MAX_ENDED_TASKS);
}

/** The tasks of an instance that has ended with `status`: one for an app, one for each container of a pod. */
export function buildEndedTasks(instance: Instance, status: TaskStatus, at: number): readonly EndedTask[] {
  const { ends, id: instanceId, incarnation, place } = instance;
  if (place === undefined) return [];
  const { agentId } = place;
  const { message, reason, state, task_id } = status;
  const { killedAfterGraceSeconds } = parseNoticeLabels(status.labels);
  if (ends === undefined)
    return [{ taskId: task_id.value, agentId, state, reason, message, killedAfterGraceSeconds, at }];
  return ends.map(({ name, ...end }) => ({
    ...end,
    taskId: formatContainerTaskId({ instanceId, incarnation }, name),
    agentId,
  }));
}
