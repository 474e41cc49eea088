/** Provides the exit status of task and executor containers to API clients. The core does not retain it. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { type Deferred, deferred } from '../../../base/system/deferred.js';
import type { ContainerTermination } from '../../../runtime/containerizer.js';
import type { ContainerView } from '../core/model/view.js';
import { type ContainerExit, toContainerExit } from './container-exit.js';

const POLL_INTERVAL_MS = 500;
const MAX_REMEMBERED = 1_000;

export class ContainerExitTracker {
  readonly #exits = new Map<string, Deferred<ContainerExit>>();
  /** Recent exits, oldest first. */
  readonly #recent = new Map<string, ContainerExit>();

  /** Waits for the exit of a container that the core considers running. */
  of(containerId: string): Promise<ContainerExit> {
    return this.#endOf(containerId).promise;
  }

  /** Waits for the exit of a task group's parent container. It has no process to report an exit, so this polls. */
  waitForGroupExit(container: Pick<ContainerView, 'id' | 'phase'>): Promise<ContainerExit> {
    const isWatched = this.#exits.has(container.id);
    const end = this.#endOf(container.id);
    if (isWatched) return end.promise;
    const timer = setInterval(() => {
      if (container.phase !== 'over') return;
      clearInterval(timer);
      this.#exits.delete(container.id);
      end.resolve({ exit_status: 0 });
    }, POLL_INTERVAL_MS).unref();
    return end.promise;
  }

  /**
   * Publishes an exit to waiting clients. `processed` settles once the core has processed it, after which no new waits
   * arrive.
   */
  record(termination: ContainerTermination, processed: Promise<void>): void {
    const { containerId } = termination;
    const end = toContainerExit(termination);
    this.#endOf(containerId).resolve(end);
    this.#recent.set(containerId, end);
    const [oldest] = this.#recent.keys();
    if (this.#recent.size > MAX_REMEMBERED && oldest !== undefined) this.#recent.delete(oldest);
    const forget = () => void this.#exits.delete(containerId);
    processed.then(forget, forget);
  }

  /** Returns an exit recorded since the agent started, unless it has been evicted. */
  findExit(containerId: string): ContainerExit | undefined {
    return this.#recent.get(containerId);
  }

  forget(containerId: string): void {
    this.#recent.delete(containerId);
  }

  #endOf(containerId: string): Deferred<ContainerExit> {
    return getOrInsert(this.#exits, containerId, () => deferred<ContainerExit>());
  }
}
