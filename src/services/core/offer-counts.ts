/** Offer matching statistics of one app since this process became the scheduler, for `/v2/queue` and `why app`. */
import type { Reject, UnusedOffer, Wait } from './view.js';

export class OfferCounts {
  lastUnused: readonly UnusedOffer[] = [];
  #offers: Wait['offers'] = { processed: 0, unused: 0, rejects: [] };

  get now(): Wait['offers'] {
    return this.#offers;
  }

  passed(processed: number, used: number, rejects: readonly Reject[], at: number): void {
    const unused = processed - used;
    this.#offers = {
      processed: this.#offers.processed + processed,
      unused: this.#offers.unused + unused,
      lastUnusedAt: unused > 0 ? at : this.#offers.lastUnusedAt,
      lastUsedAt: used > 0 ? at : this.#offers.lastUsedAt,
      rejects,
    };
  }
}
