/**
 * Connects clients to the streams of attachable tasks. Without clients only the supervisor reads the output, so a
 * client that has left never blocks a task.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import { Switchboard } from './switchboard.js';

export class SwitchboardRegistry {
  readonly #containerizer: Pick<Containerizer, 'attach'>;
  readonly #open = new Map<string, Promise<Switchboard>>();

  constructor(containerizer: Pick<Containerizer, 'attach'>) {
    this.#containerizer = containerizer;
  }

  /**
   * Returns the container's switchboard. Use it immediately, because it closes when its last client leaves. Throws
   * NOT_FOUND if the container is gone.
   */
  find(containerId: string, hasTerminal: boolean): Promise<Switchboard> {
    return getOrInsert(this.#open, containerId, () => this.#attach(containerId, hasTerminal));
  }

  async #attach(containerId: string, hasTerminal: boolean): Promise<Switchboard> {
    let isCurrent = true;
    // The connection closes some time after its last user has left. A newer attachment may be in the map by then.
    const forget = () => {
      if (isCurrent) this.#open.delete(containerId);
      isCurrent = false;
    };
    try {
      const streams = await this.#containerizer.attach(containerId);
      const switchboard = new Switchboard(streams, hasTerminal, () => {
        forget();
        streams.leave();
      });
      // Defer reading so that the caller can subscribe before the first output.
      setImmediate(() => switchboard.start());
      void switchboard.ended.then(forget);
      return switchboard;
    } catch (error) {
      forget();
      throw error;
    }
  }
}
