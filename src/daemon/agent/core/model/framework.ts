/** The record of a framework with tasks on this agent, and the size-limited history of completed frameworks. */
import type * as mesos from '../../../../wire/gen/mesos.js';
import {
  MAX_COMPLETED_EXECUTORS_PER_FRAMEWORK,
  MAX_COMPLETED_FRAMEWORKS,
  MAX_COMPLETED_TASKS_PER_FRAMEWORK,
} from '../limits.js';
import type { ExecutorRun } from './executor-run.js';
import type { TaskRun } from './task-run.js';
import type { ExecutorView, FrameworkView } from './view.js';

export interface FrameworkRecord extends FrameworkView {
  readonly id: string;
  info: mesos.FrameworkInfo;
  terminating: boolean;
  readonly executors: Map<string, ExecutorRun>;
  /** The tasks of all its executors, by id. */
  readonly tasks: Map<string, TaskRun>;
  readonly completedTasks: TaskRun[];
  readonly completedExecutors: ExecutorView[];
}

export function createFramework(id: string, info: mesos.FrameworkInfo): FrameworkRecord {
  return {
    id,
    info,
    terminating: false,
    executors: new Map(),
    tasks: new Map(),
    completedTasks: [],
    completedExecutors: [],
  };
}

export function addTask(framework: FrameworkRecord, executor: ExecutorRun, task: TaskRun): void {
  executor.tasks.set(task.taskId, task);
  framework.tasks.set(task.taskId, task);
}

export function recordCompletedTask(framework: FrameworkRecord, task: TaskRun): void {
  framework.completedTasks.push(task);
  if (framework.completedTasks.length > MAX_COMPLETED_TASKS_PER_FRAMEWORK) framework.completedTasks.shift();
}

/** Returns the most recently completed task with this id. */
export function findCompletedTask({ completedTasks }: FrameworkRecord, taskId: string): TaskRun | undefined {
  return completedTasks.findLast((task) => task.taskId === taskId);
}

export function recordCompletedExecutor(framework: FrameworkRecord, executor: ExecutorView): void {
  framework.completedExecutors.push(executor);
  if (framework.completedExecutors.length > MAX_COMPLETED_EXECUTORS_PER_FRAMEWORK) framework.completedExecutors.shift();
}

/** Adds the framework to the history and evicts the oldest entries beyond the limit. */
export function recordCompletedFramework(completed: Map<string, FrameworkRecord>, framework: FrameworkRecord): void {
  completed.delete(framework.id);
  completed.set(framework.id, framework);
  for (const id of completed.keys()) {
    if (completed.size <= MAX_COMPLETED_FRAMEWORKS) break;
    completed.delete(id);
  }
}
