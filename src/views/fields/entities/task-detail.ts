/** Detail fields of one task, derived from the master's FIND response. Pure. */

import { sandboxPath } from '../../../client/agent-client.js';
import type { IoRates } from '../../../wire/gen/mesoctl-agent.js';
import type { Response_Match, Task } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { parseIgnoredFieldLabels } from '../../../wire/ignored-fields.js';
import { parseNoticeLabels } from '../../../wire/task-notices.js';
import { parseGpuIndexesLabel } from '../../../wire/usage.js';
import { assessTaskHealth } from '../health/health.js';
import { type JsonField, jsonField, jsonListField, toJsonRecord } from '../json.js';
import { type TaskRow, taskRowKey } from '../rows.js';
import { agentAddress } from './agent.js';
import { LABEL_JSON_FIELDS } from './framework-detail.js';
import { TASK_JSON_FIELDS } from './task.js';

export type TaskFindMatch = Response_Match & {
  readonly task: Task;
  /** Describes the file that the agent is currently fetching for the task. */
  readonly fetching?: string | undefined;
  /** The network and disk rates, from the agent. */
  readonly io?: IoRates | undefined;
};

/** Builds a task row from a FIND match. `now` is the estimated master time, in Unix seconds. */
export function taskRow({ task, framework, agent }: TaskFindMatch, now: number): TaskRow {
  const { severity, note } = assessTaskHealth(task, now);
  return {
    key: taskRowKey(task.framework_id.value, task.task_id.value),
    task,
    frameworkName: framework?.name ?? task.framework_id.value,
    hostname: agent?.hostname ?? '',
    severity,
    note,
  };
}

const STATUS_JSON: readonly JsonField<mesos.TaskStatus>[] = [
  jsonField('state', 'task-state', ({ state }) => state),
  jsonField('time', 'time', ({ timestamp }) => timestamp),
  jsonField('source', 'text?', ({ source }) => source),
  jsonField('reason', 'text?', ({ reason }) => reason),
  jsonField('message', 'text?', ({ message }) => message),
  jsonField('healthy', 'flag?', ({ healthy }) => healthy),
];

const IO_JSON: readonly (readonly [name: string, key: keyof IoRates, description: string])[] = [
  ['net_in_bytes_per_second', 'net_in', "Null on the host's network. All rates cover the last ten seconds."],
  ['net_out_bytes_per_second', 'net_out', "Null on the host's network."],
  ['disk_read_bytes_per_second', 'disk_read', "On the task's busiest disk."],
  ['disk_write_bytes_per_second', 'disk_write', "On the task's busiest disk."],
  ['disk_reads_per_second', 'disk_read_ops', "On the task's busiest disk."],
  ['disk_writes_per_second', 'disk_write_ops', "On the task's busiest disk."],
  ['disk_wait_share', 'disk_wait_share', 'The share of the time in which the task waited for I/O, from 0 to 1.'],
];

/** The JSON fields that a task's detail output has in addition to `TASK_JSON_FIELDS`. */
export const TASK_DETAIL_JSON_FIELDS: readonly JsonField<TaskFindMatch>[] = [
  jsonField('user', 'text?', ({ task_detail }) => task_detail?.user),
  jsonListField('labels', LABEL_JSON_FIELDS, ({ task_detail }) => task_detail?.labels?.labels ?? []),
  jsonField(
    'agent_address',
    'text?',
    ({ agent }) => (agent === undefined ? undefined : agentAddress(agent)),
    "HOST:PORT of the agent's API.",
  ),
  jsonField(
    'fetching',
    'text?',
    ({ fetching }) => fetching,
    'The file that the agent is currently fetching for the task.',
  ),
  jsonField('sandbox', 'text?', taskSandboxPath, "Sandbox path in the agent's file API."),
  jsonField(
    'ignored_fields',
    'texts',
    listFieldsIgnoredByAgent,
    'Fields of the task that have no effect on its agent, with the reason.',
  ),
  jsonField('gpu_indexes', 'counts', taskGpuIndexes, 'As in nvidia-smi. Empty if unknown.'),
  jsonField(
    'gpu_utilization',
    'number?',
    ({ task_gpus }) => task_gpus?.utilization,
    "The mean of the task's GPUs over the last ten minutes, from 0 to 1.",
  ),
  jsonField('gpu_mem_mb', 'number?', ({ task_gpus }) => task_gpus?.mem_mb, "The memory in use on the task's GPUs."),
  jsonListField('statuses', STATUS_JSON, taskStatusHistory, 'Oldest first.'),
  ...IO_JSON.map(([name, key, text]) => jsonField(name, 'number?', ({ io }: TaskFindMatch) => io?.[key], text)),
];

export function taskDetailRecord(match: TaskFindMatch, now: number): object {
  return { ...toJsonRecord(TASK_JSON_FIELDS, taskRow(match, now)), ...toJsonRecord(TASK_DETAIL_JSON_FIELDS, match) };
}

/** Returns the task's status updates, oldest first. */
export function taskStatusHistory({ task_detail }: Response_Match): readonly mesos.TaskStatus[] {
  return [...(task_detail?.statuses ?? [])].sort((left, right) => (left.timestamp ?? 0) - (right.timestamp ?? 0));
}

/** Returns the fields that the task's agent has reported as having no effect. */
export function listFieldsIgnoredByAgent(match: Response_Match): readonly string[] {
  return [...new Set(taskStatusHistory(match).flatMap(({ labels }) => parseIgnoredFieldLabels(labels)))];
}

/** Returns the GPUs of a running task, or those that a job's task had when it ended. */
export function taskGpuIndexes(match: Response_Match): readonly number[] {
  return match.task_gpus?.indexes ?? taskStatusHistory(match).flatMap(({ labels }) => parseGpuIndexesLabel(labels));
}

/** Returns the task's container ID, from the newest status update that has one. */
export function taskContainerId(match: Response_Match): mesos.ContainerID | undefined {
  return taskStatusHistory(match)
    .map(({ container_status }) => container_status?.container_id)
    .findLast((id) => id !== undefined);
}

/**
 * Returns the task's sandbox path, or undefined if it was never assigned to an agent. For a task group member without
 * status updates, assumes the latest run of its executor.
 */
export function taskSandboxPath(match: Response_Match): string | undefined {
  if (match.task?.agent_id === undefined) return undefined;
  const { executor_id, framework_id, in_group, task_id } = match.task;
  const executorId = executor_id?.value ?? task_id.value;
  if (in_group !== true) return sandboxPath(framework_id.value, executorId);
  return sandboxPath(framework_id.value, executorId, task_id.value, taskContainerId(match)?.parent?.value);
}

/** Whether the task's process never started, so that it has no output. */
export function taskNeverStarted({ reason, state }: Task): boolean {
  const isRefused = state === 'TASK_ERROR' || state === 'TASK_DROPPED' || state === 'TASK_STAGING';
  return isRefused || reason === 'REASON_CONTAINER_LAUNCH_FAILED' || reason === 'REASON_TASK_KILLED_DURING_LAUNCH';
}

/** Returns the grace period after which the task got SIGKILL, in seconds. A period of 0 asks for SIGKILL and is ignored. */
export function expiredKillGraceSeconds(match: Response_Match): number | undefined {
  return taskStatusHistory(match)
    .map(({ labels }) => parseNoticeLabels(labels).killedAfterGraceSeconds)
    .find(Boolean);
}
