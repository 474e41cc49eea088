/** Task validation that is independent of the host and its isolators. Used by the agent and `migrate check`. Pure. */
import { isRejection, type Rejection } from '../../base/rejection.js';
import { upgradeResource } from '../../offers/resources/validation.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { validateRunOptions } from '../docker-semantics/run-options.js';
import { volumesToAttachForTask } from '../volumes/task-volume-uses.js';
import { parseVolumeUses } from '../volumes/volume.js';
import type { EffectiveTask } from './effective-task.js';
import { findUnsupportedExecutorField, findUnsupportedTaskField, hasProgram } from './support.js';
import { validateContainerConfig } from './validate-container.js';

/** The tasks of one launch command from the master. */
export interface TaskLaunchCommand {
  readonly tasks?: readonly mesos.TaskInfo[] | undefined;
  readonly group: boolean;
  readonly launch_executor: boolean;
}

/**
 * Validates one of the tasks in `launch`. Returns why no agent can run it, or undefined if it is valid.
 */
export function findTaskRejection(launch: TaskLaunchCommand, { executor, task }: EffectiveTask): string | undefined {
  if (launch.group && executor === undefined) return 'a task group needs an executor';
  const field =
    executor === undefined
      ? findUnsupportedTaskField(task)
      : findUnsupportedExecutorField(executor, task, launch.group);
  if (field !== undefined) return `this agent does not support ${field}`;
  // The built-in executor has no command.
  const { command, container, resources = [] } = executor?.command === undefined ? task : executor;
  const volumes = parseVolumeUses(resources.map(upgradeResource));
  if (isRejection(volumes)) return volumes.message;
  const added = executor?.command === undefined ? [] : volumesToAttachForTask(executor, task);
  if (isRejection(added)) return added.message;
  const taskRejection =
    executor?.command === undefined
      ? (validateContainerConfig(task.container, task.resources ?? []) ?? validateRunOptions(task))
      : undefined;
  const rejection = taskRejection ?? validateExecutorContainer(launch, executor);
  if (rejection !== undefined) return rejection.message;
  if (command === undefined) return 'the task has no command';
  return hasProgram(command, container) ? undefined : 'command.value is missing';
}

/**
 * Validates a new executor's container. Its shared network is created with the first tasks, which may supply the ports.
 */
function validateExecutorContainer(
  { launch_executor, tasks = [] }: TaskLaunchCommand,
  executor: mesos.ExecutorInfo | undefined,
): Rejection | undefined {
  if (executor === undefined || !launch_executor) return undefined;
  return validateContainerConfig(
    executor.container,
    [executor, ...tasks].flatMap(({ resources }) => resources ?? []),
  );
}
