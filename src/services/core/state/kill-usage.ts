/**
 * The CPU usage of an autoscaled app's tasks just before they were killed. An overload can make tasks fail their health
 * checks before they are old enough for a usage report. It is not stored, because a lasting overload kills more tasks.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { formatContainerTaskId, parseTaskId } from '../../records/instance-id.js';

export class KillUsage {
  /** Cores by container name, for each incarnation of an instance. */
  readonly #cpus = new Map<string, Map<string | undefined, number>>();

  record(taskId: string, cpus: number): void {
    this.#entryOf(taskId).set(parseTaskId(taskId)?.container, cpus);
  }

  /**
   * Lets a task that is being killed share the latest measurement with its predecessor. A measurement arrives only when
   * a task exits, which can take its whole grace period.
   */
  inherit(taskId: string, predecessorId: string): void {
    this.#cpus.set(incarnationOf(taskId), this.#entryOf(predecessorId));
  }

  #entryOf(taskId: string): Map<string | undefined, number> {
    return getOrInsert(this.#cpus, incarnationOf(taskId), () => new Map());
  }

  /** Returns the cores that the task, or its whole pod, was using. Returns 0 if that is unknown. */
  cpusOf(taskId: string): number {
    return [...(this.#cpus.get(incarnationOf(taskId))?.values() ?? [])].reduce((sum, cpus) => sum + cpus, 0);
  }

  retainOnly(taskIds: readonly string[]): void {
    const retained = new Set(taskIds.map(incarnationOf));
    for (const key of this.#cpus.keys()) if (!retained.has(key)) this.#cpus.delete(key);
  }

  get isEmpty(): boolean {
    return this.#cpus.size === 0;
  }
}

function incarnationOf(taskId: string): string {
  const parsed = parseTaskId(taskId);
  return parsed === undefined ? taskId : formatContainerTaskId(parsed);
}
