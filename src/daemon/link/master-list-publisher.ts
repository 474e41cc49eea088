/**
 * Sends agents the addresses of all masters, after Welcome and whenever the list changes. Raft reports no event for a
 * changed API address, so the list is polled while at least one agent is subscribed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { MasterList } from '../../net/learned-masters.js';
import type { LinkConnection } from './link-connection.js';

const POLL_INTERVAL_MS = 2_000;

type Subscriber = Pick<LinkConnection, 'send'>;

export class MasterListPublisher {
  readonly #read: () => Promise<MasterList>;
  readonly #subscribers = new Set<Subscriber>();
  /** The list that all subscribers have received. Undefined until the first poll has finished. */
  #list: MasterList | undefined;
  #isPolling = false;

  constructor(read: () => Promise<MasterList>) {
    this.#read = read;
  }

  subscribe(subscriber: Subscriber): void {
    this.#subscribers.add(subscriber);
    if (this.#list !== undefined) send(subscriber, this.#list);
    if (!this.#isPolling) void this.#poll();
  }

  unsubscribe(subscriber: Subscriber): void {
    this.#subscribers.delete(subscriber);
  }

  async #poll(): Promise<void> {
    this.#isPolling = this.#subscribers.size > 0;
    if (!this.#isPolling) {
      this.#list = undefined;
      return;
    }
    // A read fails only while the master shuts down.
    const list = await this.#read().catch(() => undefined);
    if (list !== undefined && !isDeepStrictEqual(list, this.#list)) {
      this.#list = list;
      for (const subscriber of [...this.#subscribers]) send(subscriber, list);
    }
    setTimeout(() => void this.#poll(), POLL_INTERVAL_MS).unref();
  }
}

function send(subscriber: Subscriber, { addresses, isPartial }: MasterList): void {
  subscriber.send({ masters: { addresses: [...addresses], is_partial: isPartial } });
}
