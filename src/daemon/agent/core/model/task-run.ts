/**
 * The state and checkpoint row of one task, from RunTasks until its terminal update is acknowledged. Status reporting
 * is in tasks/.
 */
import type { TimerHandle } from '../../../../base/timers.js';
import type { EffectiveTask } from '../../../../runtime/validation/effective-task.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import type { VolumeIdentity } from '../../../../wire/volume-identity.js';
import { type ContainerRun, fromCheckpointKill, toCheckpointKill, toMesosContainerId } from './container-run.js';
import { type CheckTimers, fromCheckpointChecks, type TaskCheckState, toCheckpointChecks } from './task-checks.js';
import type { TaskDeliveryStage, TaskView } from './view.js';

export interface TaskRun extends TaskView {
  /** The container that the task runs in. Its exit terminates the task. */
  readonly container: ContainerRun;
  /** Whether this is a command task, whose executor the agent generates. */
  readonly isCommand: boolean;
  /** The task's definition. Its resources change when the task is resized. */
  info: mesos.TaskInfo;
  /** The cached result of `stripIgnoredTaskFields`. A change of `info` clears it. */
  effective: EffectiveTask | undefined;
  /** The resize in progress. Meanwhile `info` has the union of both sizes. */
  resize: checkpoint.TaskResize | undefined;
  state: mesos.TaskState;
  statuses: mesos.TaskStatus[];
  completionTimer: TimerHandle | undefined;
  delivery: TaskDeliveryStage;
  /** The task group id. A group is delivered atomically, and under the built-in executor also terminates together. */
  readonly group: string | undefined;
  /** A kill sent to the custom executor, retained so that it can be resent. */
  killCall: checkpoint.KillCall | undefined;
  killCause: TaskView['killCause'];
  preemption: string | undefined;
  /** The volumes for which the launch of the task, or of another in its group, was refused. Not checkpointed. */
  refusedVolumes?: readonly VolumeIdentity[];
  /** The uuids of the custom executor's latest updates, used to detect duplicates. */
  receivedUuids: readonly Uint8Array[];
  /** Timestamp in a v0 driver's clock. Updates up to this time may belong to earlier tasks with this id. */
  earlierTaskUpdatesUntil: number | undefined;
  /** Image metadata of a task with Docker semantics, set once the image is available. */
  image: checkpoint.TaskImage | undefined;
  /**
   * The task's team, set only for a command task. It is stored here because a command executor has no checkpoint row.
   */
  team: checkpoint.Task['team'];
  /** The check state, set once a task with checks is running. */
  checks: TaskCheckState | undefined;
  readonly checkTimers: CheckTimers;
  /** `checks.sinceMs` on the monotonic clock, which is immune to wall clock changes. */
  checkedSinceMs: number;
}

export interface TaskRunInit {
  readonly info: mesos.TaskInfo;
  readonly container: ContainerRun;
  readonly launchedAtMs: number;
  readonly isCommand: boolean;
  readonly group?: string | undefined;
}

export function createTaskRun({ info, container, group, isCommand, launchedAtMs }: TaskRunInit): TaskRun {
  return {
    frameworkId: container.frameworkId,
    taskId: info.task_id.value,
    executorId: container.executorId,
    info,
    container,
    isCommand,
    launchedAtMs,
    effective: undefined,
    resize: undefined,
    state: 'TASK_STAGING',
    statuses: [],
    completionTimer: undefined,
    delivery: 'awaiting-resize',
    group,
    killCall: undefined,
    killCause: undefined,
    preemption: undefined,
    receivedUuids: [],
    earlierTaskUpdatesUntil: undefined,
    image: undefined,
    team: undefined,
    checks: undefined,
    checkTimers: {},
    checkedSinceMs: 0,
  };
}

export function toCheckpointTask(task: TaskRun): checkpoint.Task {
  // The kill intent of a shared container is stored with its executor.
  const kill = task.isCommand || task.container.parentId !== undefined ? task.container.kill : undefined;
  return {
    framework_id: { value: task.frameworkId },
    ...(task.isCommand ? {} : { executor_id: { value: task.executorId } }),
    task_info: task.info,
    container_id: toMesosContainerId(task.container),
    state: task.state,
    launched_at_ms: Math.round(task.launchedAtMs),
    statuses: task.statuses,
    ...(kill === undefined ? {} : { kill_intent: toCheckpointKill(kill) }),
    ...(task.delivery === 'sent' ? { delivered: true } : {}),
    ...(task.group === undefined ? {} : { group: task.group }),
    ...(task.receivedUuids.length === 0 ? {} : { received_uuids: [...task.receivedUuids] }),
    ...(task.earlierTaskUpdatesUntil === undefined ? {} : { namesakes_until: task.earlierTaskUpdatesUntil }),
    ...(task.checks === undefined ? {} : { checks: toCheckpointChecks(task.checks) }),
    ...(task.killCall === undefined ? {} : { kill_call: task.killCall }),
    ...(task.killCause && { kill_cause: task.killCause.text, stopped_by: task.killCause.stopped_by }),
    ...(task.preemption === undefined ? {} : { preemption: task.preemption }),
    ...(task.resize === undefined ? {} : { resize: task.resize }),
    ...(task.team === undefined ? {} : { team: task.team }),
    ...(task.image === undefined ? {} : { image: task.image }),
  };
}

export function executorIdOfCheckpointTask({ executor_id, task_info }: checkpoint.Task): string {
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
  task.earlierTaskUpdatesUntil = row.namesakes_until;
  if (row.checks !== undefined) task.checks = fromCheckpointChecks(row.checks);
  task.image = row.image;
  task.team = row.team;
  task.killCall = row.kill_call;
  if (row.kill_cause !== undefined) task.killCause = { text: row.kill_cause, stopped_by: row.stopped_by };
  task.preemption = row.preemption;
  if (!isTerminal(row.state)) task.resize = row.resize;
  return task;
}
