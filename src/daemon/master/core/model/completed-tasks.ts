/**
 * A framework's most recent completed tasks, oldest first. Frameworks may reuse task ids, so a lookup by id returns the
 * newest.
 */
import { BoundedHistory } from './bounded-history.js';
import { Pages } from './paged.js';
import type { TaskRecord } from './task.js';

export class CompletedTasks implements Iterable<TaskRecord> {
  readonly #tasks: BoundedHistory<TaskRecord>;
  readonly pages = new Pages<TaskRecord>();
  readonly #newest = new Map<string, TaskRecord>();

  constructor(capacity: number) {
    this.#tasks = new BoundedHistory(capacity);
  }

  get size(): number {
    return this.#tasks.size;
  }

  /** Appends a task and returns the evicted one, if any. With capacity 0, that is `task` itself. */
  push(task: TaskRecord): TaskRecord | undefined {
    const evicted = this.#tasks.push(task);
    if (evicted === task) return task;
    this.#newest.set(task.id, task);
    this.pages.append(task);
    if (evicted === undefined) return undefined;
    this.pages.remove(evicted);
    if (this.#newest.get(evicted.id) === evicted) this.#newest.delete(evicted.id);
    return evicted;
  }

  /** Returns the newest completed task with this id. */
  find(taskId: string): TaskRecord | undefined {
    return this.#newest.get(taskId);
  }

  [Symbol.iterator](): IterableIterator<TaskRecord> {
    return this.#tasks[Symbol.iterator]();
  }
}
