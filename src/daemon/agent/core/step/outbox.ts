/**
 * Collects the effects of one step. An executor or task that changes several times is written once, in its final state.
 *
 * Invariant: a row's removal keeps its position in the list of changes, and any later write of that row follows it.
 */

import { type ExecutorRun, toCheckpointExecutor } from '../model/executor-run.js';
import { type TaskRun, toCheckpointTask } from '../model/task-run.js';
import type { AgentEffect, CheckpointChange, Durability } from '../protocol.js';

type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export class Outbox {
  #effects: AgentEffect[] = [];
  readonly #executors = new Map<ExecutorRun, Durability>();
  readonly #tasks = new Map<TaskRun, Durability>();

  /** Queues an effect other than a checkpoint change. */
  emit(effect: Exclude<AgentEffect, { readonly type: 'persist' }>): void {
    this.#effects.push(effect);
  }

  persist(change: CheckpointChange, durability: Durability): void {
    // Deferred writes must not recreate rows after the clear.
    if (change.kind === 'clear') {
      this.#executors.clear();
      this.#tasks.clear();
    }
    this.#effects.push({ type: 'persist', kind: 'change', change, durability });
  }

  /** Writes the executor's row at the end of the step, without its tasks. A command executor has no row. */
  saveExecutor(executor: ExecutorRun, durability: Durability): void {
    if (executor.info !== undefined) mark(this.#executors, executor, durability);
  }

  /** Writes the task's row at the end of the step. */
  saveTask(task: TaskRun, durability: Durability): void {
    mark(this.#tasks, task, durability);
  }

  removeExecutor(executor: ExecutorRun): void {
    if (executor.info === undefined) return;
    this.#executors.delete(executor);
    const { executorId, frameworkId } = executor;
    this.persist({ kind: 'remove-executor', frameworkId, executorId }, 'process');
  }

  removeTask(task: TaskRun): void {
    this.#tasks.delete(task);
    this.persist({ kind: 'remove-task', frameworkId: task.frameworkId, taskId: task.taskId }, 'process');
  }

  log(level: LogLevel, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#effects.push({ type: 'now', kind: 'log', level, message, fields });
  }

  /** Returns and clears the collected effects. */
  take(): readonly AgentEffect[] {
    for (const [executor, durability] of this.#executors)
      this.persist({ kind: 'put-executor', executor: toCheckpointExecutor(executor) }, durability);
    for (const [task, durability] of this.#tasks)
      this.persist({ kind: 'put-task', task: toCheckpointTask(task) }, durability);
    this.#executors.clear();
    this.#tasks.clear();
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}

/** Marks a row for writing, with the strongest durability requested. */
function mark<T>(rows: Map<T, Durability>, row: T, durability: Durability): void {
  rows.set(row, rows.get(row) === 'machine' ? 'machine' : durability);
}
