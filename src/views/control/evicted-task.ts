/** Rebuilds a task that the master no longer lists from the records of the services scheduler. */

import type { ServicesClient } from '../../services/api/services-client.js';
import { appIdFromInstanceId, formatPodExecutorId, parseTaskId } from '../../services/records/instance-id.js';
import type { EndedTask } from '../../services/records/instances.js';
import type { Run, RunState } from '../../services/records/jobs.js';
import { jobIdFromRunId, splitMemberId, unitIdFromTaskId } from '../../services/records/run-id.js';
import type { Task } from '../../wire/gen/mesoctl-api.js';
import type { TaskState } from '../../wire/gen/mesos.js';
import { listEndedTasks } from '../fields/services/log-tasks.js';

export type ServicesRecords = Pick<ServicesClient, 'app' | 'frameworkId' | 'job' | 'runMembers'>;

const TASK_STATES: Readonly<Partial<Record<RunState, TaskState>>> = {
  succeeded: 'TASK_FINISHED',
  failed: 'TASK_FAILED',
  'timed-out': 'TASK_KILLED',
  stopped: 'TASK_KILLED',
};

/** Builds a placeholder from the id of a terminated task that the master has evicted from its history. */
export function buildEvictedTask(frameworkId: string, taskId: string): Task {
  const name = parseTaskId(taskId);
  return {
    framework_id: { value: frameworkId },
    task_id: { value: taskId },
    place: 'COMPLETED',
    state: 'TASK_UNKNOWN',
    ...(name?.container === undefined ? {} : { executor_id: { value: formatPodExecutorId(name) }, in_group: true }),
  };
}

/** Rebuilds an evicted task from the scheduler's records. Without a record, the result has no `agent_id`. */
export async function fetchEvictedTask(
  services: ServicesRecords,
  frameworkId: string,
  taskId: string,
  signal: AbortSignal,
): Promise<Task> {
  const task = buildEvictedTask(frameworkId, taskId);
  const ended = (await endedTasksLike(services, taskId, signal)).find((one) => one.taskId === taskId);
  if (ended === undefined) return task;
  const { agentId, at, message, reason, state } = ended;
  return { ...task, agent_id: { value: agentId }, state, reason, message, since: at / 1000 };
}

/** Returns the terminated tasks of the app or job that `taskId` belongs to. */
async function endedTasksLike(
  services: ServicesRecords,
  taskId: string,
  signal: AbortSignal,
): Promise<readonly EndedTask[]> {
  const name = parseTaskId(taskId);
  if (name !== undefined)
    return listEndedTasks((await services.app(appIdFromInstanceId(name.instanceId), signal)) ?? {});
  const { index, runId } = splitMemberId(unitIdFromTaskId(taskId));
  const runs = (await services.job(jobIdFromRunId(runId), signal))?.runs ?? [];
  const run = runs.find(({ id }) => id === runId);
  if (run === undefined || index === undefined) return runs.flatMap(endedTasksOfRun);
  const [member] = await services.runMembers(run, { from: index, first: 1 }, signal);
  if (member?.agentId === undefined) return [];
  // A member's outcome has no time of its own.
  const { agentId, message, state } = member;
  return [
    {
      taskId: member.taskId,
      agentId,
      message,
      state: TASK_STATES[state] ?? 'TASK_UNKNOWN',
      at: run.endedAt ?? run.dueAt,
    },
  ];
}

function endedTasksOfRun(run: Run): readonly EndedTask[] {
  const { earlierTasks = [], endedAt: at, message, place, taskId } = run;
  const state = TASK_STATES[run.state];
  if (state === undefined || place === undefined || at === undefined) return earlierTasks;
  return [{ taskId, agentId: place.agentId, state, message, at }, ...earlierTasks];
}
