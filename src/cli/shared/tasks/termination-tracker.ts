/**
 * Detects the termination of a set of tasks in the extension event stream, across reconnections and failovers. A task
 * that is missing from a complete snapshot is considered gone.
 */

import type * as api from '../../../wire/gen/mesoctl-api.js';
import type { Event } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminalOrCompleted } from '../../../wire/task-state.js';

export interface TaskKey {
  readonly framework_id: mesos.FrameworkID;
  readonly task_id: mesos.TaskID;
}

export interface TaskTermination {
  readonly key: string;
  /** The terminated task, or undefined if the master no longer knows it. */
  readonly task: api.Task | undefined;
}

export function formatTaskKey({ framework_id, task_id }: TaskKey): string {
  return `${framework_id.value}/${task_id.value}`;
}

export class TaskTerminationTracker {
  readonly #pending: Set<string>;
  /** Keys of the tasks seen in or since the latest snapshot. */
  #seen = new Set<string>();
  #isWhole = false;

  constructor(tasks: Iterable<TaskKey>) {
    this.#pending = new Set(Array.from(tasks, formatTaskKey));
  }

  /** Keys of the tasks that have not terminated, in the given order. */
  get pending(): ReadonlySet<string> {
    return this.#pending;
  }

  /**
   * Resumes waiting for a task that was reported missing too early. The next heartbeat reports it again unless it has
   * appeared.
   */
  expect(key: string): void {
    this.#pending.add(key);
  }

  /** Stops waiting for a task. */
  drop(key: string): void {
    this.#pending.delete(key);
  }

  /** Processes an event and returns the tasks that it shows as terminated. Each is returned once. */
  take(event: Event): readonly TaskTermination[] {
    const ends: TaskTermination[] = [];
    if (event.type === 'SUBSCRIBED') {
      this.#seen = new Set();
      this.#isWhole = false;
    }
    for (const task of [...(event.snapshot?.tasks ?? []), ...(event.tasks_updated ?? [])]) {
      const key = formatTaskKey(task);
      if (!this.#pending.has(key)) continue;
      this.#seen.add(key);
      if (isTerminalOrCompleted(task)) this.#end(key, task, ends);
    }
    for (const removed of event.tasks_removed ?? []) this.#end(formatTaskKey(removed), undefined, ends);
    this.#isWhole ||= event.type === 'SNAPSHOT_END';
    if (this.#isWhole && (event.type === 'SNAPSHOT_END' || event.type === 'HEARTBEAT'))
      for (const key of [...this.#pending]) if (!this.#seen.has(key)) this.#end(key, undefined, ends);
    return ends;
  }

  #end(key: string, task: api.Task | undefined, ends: TaskTermination[]): void {
    if (this.#pending.delete(key)) ends.push({ key, task });
  }
}
