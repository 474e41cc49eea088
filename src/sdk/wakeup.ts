/** A condition variable for the drivers' event loops. */
import { pause } from '../base/system/pause.js';

export class Wakeup {
  #next = new AbortController();

  /** Waits until `isDone`, which is checked after each `wake`, or until a deadline in terms of `performance.now()`. */
  async until(isDone: () => boolean, deadlineMs = Number.POSITIVE_INFINITY): Promise<void> {
    while (!isDone()) {
      await pause(Math.max(0, deadlineMs - performance.now()), this.#next.signal);
      if (performance.now() >= deadlineMs) return;
    }
  }

  wake(): void {
    this.#next.abort('woken');
    this.#next = new AbortController();
  }
}
