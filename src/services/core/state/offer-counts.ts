/** Offer matching statistics of one app since this process became the scheduler, for `/v2/queue` and `why app`. */

import type { UnusedOffer } from '../../placement/placement.js';
import type { LaunchQueueStatus, OfferRejectionCount } from '../../records/queues.js';

export class OfferCounts {
  lastUnused: readonly UnusedOffer[] = [];
  #offers: LaunchQueueStatus['offers'] = { processed: 0, unused: 0, rejects: [] };

  get now(): LaunchQueueStatus['offers'] {
    return this.#offers;
  }

  /** Without `rejects`, the reasons of the previous pass remain. */
  recordPass(processed: number, used: number, rejects: readonly OfferRejectionCount[] | undefined, at: number): void {
    const unused = processed - used;
    this.#offers = {
      processed: this.#offers.processed + processed,
      unused: this.#offers.unused + unused,
      lastUnusedAt: unused > 0 ? at : this.#offers.lastUnusedAt,
      lastUsedAt: used > 0 ? at : this.#offers.lastUsedAt,
      rejects: rejects ?? this.#offers.rejects,
    };
  }
}
