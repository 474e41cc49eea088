/**
 * Maintains the task rows, including their owner names, severities and derived counts. Completed tasks are retained up
 * to a limit and evicted oldest first. A starting task is re-evaluated only when it becomes overdue. Pure.
 */

import type * as api from '../../wire/gen/mesoctl-api.js';
import { taskOwner } from '../fields/entities/task-owner.js';
import { assessTaskHealth, isStarting } from '../fields/health/health.js';
import { type TaskRow, taskRowKey } from '../fields/rows.js';
import { TaskCompactor } from './compact-task.js';
import { DueQueue } from './due-queue.js';
import type { ModelState } from './model-state.js';
import type { NameIndex } from './name-index.js';
import { deepEqualIgnoringUndefined } from './same-value.js';

export const MAX_COMPLETED_TASKS = 10_000;

export class TaskRowTracker {
  /** Completed tasks, ordered by completion time. */
  readonly #completed = new DueQueue();
  /** Starting tasks, ordered by the time at which they become overdue. */
  readonly #starting = new DueQueue();
  readonly #compactor = new TaskCompactor();

  constructor(private readonly state: ModelState) {}

  put(task: api.Task): void {
    const { tables, generation } = this.state;
    const old = tables.tasks.get(taskRowKey(task.framework_id.value, task.task_id.value));
    const row = this.#rowOf(
      old !== undefined && deepEqualIgnoringUndefined(old.task, task)
        ? old.task
        : this.#compactor.compact(task, old?.task),
      old,
    );
    if (row !== old) this.#track(old, row);
    tables.tasks.put(row, generation);
  }

  remove(key: string): void {
    const old = this.state.tables.tasks.remove(key);
    if (old !== undefined) this.#track(old, undefined);
  }

  /** Recomputes the derived fields of a task row: framework name, hostname and severity. */
  refresh(key: string): void {
    const old = this.state.tables.tasks.get(key);
    if (old === undefined) return;
    const row = this.#rowOf(old.task, old);
    if (row === old) return;
    this.#track(old, row);
    this.state.tables.tasks.replace(row);
  }

  /** Flags tasks that have now been starting for too long. Returns whether any row changed. */
  tick(): boolean {
    const { now } = this.state.clock;
    let changed = false;
    for (let key = this.#starting.popDue(now); key !== undefined; key = this.#starting.popDue(now)) {
      this.refresh(key);
      changed = true;
    }
    return changed;
  }

  /** Evicts the oldest completed tasks until no more than `max` remain. */
  evictCompleted(max: number): void {
    while (this.#completed.size > max) this.remove(this.#completed.first?.key ?? '');
  }

  /** Builds the current row for `task`. Returns `old` if nothing changed. */
  #rowOf(task: api.Task, old: TaskRow | undefined): TaskRow {
    const { severity, note } = assessTaskHealth(task, this.state.clock.now);
    const frameworkName = this.state.frameworkName(task.framework_id.value);
    const hostname = this.state.agentNames.nameOf(task.agent_id?.value ?? '');
    const agentName = this.state.agentNames.displayNameOf(task.agent_id?.value ?? '');
    const isSame =
      old?.task === task &&
      old.severity === severity &&
      old.note === note &&
      old.frameworkName === frameworkName &&
      old.hostname === hostname &&
      old.agentName === agentName;
    if (isSame) return old;
    const key = old?.key ?? taskRowKey(task.framework_id.value, task.task_id.value);
    const owner = old?.owner ?? taskOwner({ task });
    return { key, severity, note, task, frameworkName, hostname, agentName, owner };
  }

  /** Updates all derived data for a row change. `old` is undefined for an insert, and `row` for a removal. */
  #track(old: TaskRow | undefined, row: TaskRow | undefined): void {
    const key = (row ?? old)?.key ?? '';
    if (old !== undefined) this.state.totals.addTask(old, -1);
    if (row !== undefined) this.state.totals.addTask(row, 1);
    this.#trackReference(this.state.agentNames, key, old?.task, row?.task, agentOf);
    this.#trackReference(this.state.frameworkNames, key, old?.task, row?.task, frameworkOf);
    this.#trackQueues(key, row);
  }

  #trackReference(
    names: NameIndex,
    key: string,
    old: api.Task | undefined,
    task: api.Task | undefined,
    idOf: (task: api.Task) => string | undefined,
  ): void {
    const before = old === undefined ? undefined : idOf(old);
    const after = task === undefined ? undefined : idOf(task);
    if (before === after) return;
    if (before !== undefined) names.removeTask(before, key);
    if (after !== undefined) names.addTask(after, key);
  }

  #trackQueues(key: string, row: TaskRow | undefined): void {
    if (row?.task.place === 'COMPLETED') this.#completed.set(key, row.task.since ?? 0);
    else this.#completed.delete(key);
    const isLaunching = row !== undefined && isStarting(row.task.state);
    const dueAt = isLaunching ? assessTaskHealth(row.task, this.state.clock.now).dueAt : undefined;
    if (dueAt === undefined) this.#starting.delete(key);
    else this.#starting.set(key, dueAt);
  }
}

function agentOf(task: api.Task): string | undefined {
  return task.agent_id?.value;
}

function frameworkOf(task: api.Task): string {
  return task.framework_id.value;
}
