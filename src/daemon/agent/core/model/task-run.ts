/**
 * One task on this agent, from its RunTasks to the acknowledgement of its terminal update, and what of it is durable.
 * Plain data; tasks/ decides what its scheduler hears of it.
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { type ContainerRun, containerIdOf, fromCheckpointKill, toCheckpointKill } from './container-run.js';
import { type CheckTimers, fromCheckpointChecks, type TaskChecks, toCheckpointChecks } from './task-checks.js';
import type { Delivery, TaskView } from './view.js';

export interface TaskRun extends TaskView {
  /** The one that its program runs in; it ends with it. */
  readonly container: ContainerRun;
  /** It has no executor but the one that the agent made for it. */
  readonly isCommand: boolean;
  /** Its resources may change while it runs. */
  info: mesos.TaskInfo;
  /** Under way: `info` has what covers both sizes. */
  resize: checkpoint.TaskResize | undefined;
  state: mesos.TaskState;
  statuses: mesos.TaskStatus[];
  completionTimer: TimerHandle | undefined;
  delivery: Delivery;
  /** Those with the same one come to that program together, or not at all; under the built-in executor they also end together. */
  readonly group: string | undefined;
  /** Asked of that program, which may not have heard it. */
  killCall: checkpoint.KillCall | undefined;
  /** Of the last updates from that program: it sends again what it does not know to have arrived. */
  receivedUuids: readonly Uint8Array[];
  /** By the clock of an old driver: up to then it may have spoken of earlier tasks with this id. */
  namesakesUntil: number | undefined;
  /** Set for Docker semantics, once the image is there. */
  image: checkpoint.TaskImage | undefined;
  /** Once it runs, if it has any. */
  checks: TaskChecks | undefined;
  readonly checkTimers: CheckTimers;
  /** As `checks.sinceMs`, monotonic: somebody may set the wall clock. */
  checkedSinceMs: number;
}

export interface NewTaskRun {
  readonly info: mesos.TaskInfo;
  readonly container: ContainerRun;
  readonly launchedAtMs: number;
  readonly isCommand: boolean;
  readonly group?: string | undefined;
}

export function createTaskRun({ info, container, group, isCommand, launchedAtMs }: NewTaskRun): TaskRun {
  return {
    frameworkId: container.frameworkId,
    taskId: info.task_id.value,
    executorId: container.executorId,
    info,
    container,
    isCommand,
    launchedAtMs,
    resize: undefined,
    state: 'TASK_STAGING',
    statuses: [],
    completionTimer: undefined,
    delivery: 'waits',
    group,
    killCall: undefined,
    receivedUuids: [],
    namesakesUntil: undefined,
    image: undefined,
    checks: undefined,
    checkTimers: {},
    checkedSinceMs: 0,
  };
}

export function toCheckpointTask(task: TaskRun): checkpoint.Task {
  // Other containers have more in them than this task.
  const kill = task.isCommand || task.container.parentId !== undefined ? task.container.kill : undefined;
  return {
    framework_id: { value: task.frameworkId },
    ...(task.isCommand ? {} : { executor_id: { value: task.executorId } }),
    task_info: task.info,
    container_id: containerIdOf(task.container),
    state: task.state,
    launched_at_ms: Math.round(task.launchedAtMs),
    statuses: task.statuses,
    ...(kill === undefined ? {} : { kill_intent: toCheckpointKill(kill) }),
    ...(task.delivery === 'sent' ? { delivered: true } : {}),
    ...(task.group === undefined ? {} : { group: task.group }),
    ...(task.receivedUuids.length === 0 ? {} : { received_uuids: [...task.receivedUuids] }),
    ...(task.namesakesUntil === undefined ? {} : { namesakes_until: task.namesakesUntil }),
    ...(task.checks === undefined ? {} : { checks: toCheckpointChecks(task.checks) }),
    ...(task.killCall === undefined ? {} : { kill_call: task.killCall }),
    ...(task.resize === undefined ? {} : { resize: task.resize }),
    ...(task.image === undefined ? {} : { image: task.image }),
  };
}

export function executorIdOf({ executor_id, task_info }: checkpoint.Task): string {
  return (executor_id ?? task_info.task_id).value;
}

export function fromCheckpointTask(row: checkpoint.Task, container: ContainerRun): TaskRun {
  const { group, launched_at_ms: launchedAtMs, task_info: info } = row;
  const isCommand = row.executor_id === undefined;
  const task = createTaskRun({ info, container, group, isCommand, launchedAtMs: Number(launchedAtMs) });
  task.state = row.state;
  task.statuses = [...(row.statuses ?? [])];
  if (row.delivered === true) task.delivery = 'sent';
  if (container.parentId !== undefined && row.kill_intent !== undefined)
    container.kill = fromCheckpointKill(row.kill_intent);
  task.receivedUuids = row.received_uuids ?? [];
  task.namesakesUntil = row.namesakes_until;
  if (row.checks !== undefined) task.checks = fromCheckpointChecks(row.checks);
  task.image = row.image;
  task.killCall = row.kill_call;
  if (!isTerminal(row.state)) task.resize = row.resize;
  return task;
}
