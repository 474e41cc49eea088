/**
 * Tasks that have streams of their own, joined to those who attach for as long as somebody is there. In between the supervisor reads alone, so
 * that a task is never held up by people who have left.
 */
import type { Containerizer } from '../../../runtime/containerizer.js';
import { Switchboard } from './switchboard.js';

export class Attachments {
  readonly #containerizer: Pick<Containerizer, 'attach'>;
  readonly #open = new Map<string, Promise<Switchboard>>();

  constructor(containerizer: Pick<Containerizer, 'attach'>) {
    this.#containerizer = containerizer;
  }

  /** To be used at once: it goes with its last user. Throws NOT_FOUND when the container is gone. */
  find(containerId: string, hasTerminal: boolean): Promise<Switchboard> {
    const found = this.#open.get(containerId) ?? this.#attach(containerId, hasTerminal);
    this.#open.set(containerId, found);
    return found;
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
      // Who asked for it is to watch from the beginning.
      setImmediate(() => switchboard.start());
      void switchboard.ended.then(forget);
      return switchboard;
    } catch (error) {
      forget();
      throw error;
    }
  }
}
