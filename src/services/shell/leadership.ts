/**
 * One of the processes of services schedules: the one that has the lease. The others know where it is, and pass requests on to it.
 *
 * Invariant: `lead` runs only while the lease is ours; what it does afterwards the store and the masters refuse.
 */
import { MesoError, messageOf } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { systemRandom } from '../../base/system/random.js';
import { BackOff, pause } from '../../client/back-off.js';
import type { Lease, StoreClient } from '../../client/store.js';
import { type Address, formatAddress, parseAddress } from '../../net/address.js';

export interface LeadershipOptions {
  readonly store: Pick<StoreClient, 'holderOf' | 'lease'>;
  /** The same after a restart of this process. */
  readonly holder: string;
  /** Where others reach our HTTP server. */
  readonly address: Address;
  /** Before it asks for the first time: who is nearer to the leader of the masters goes first. */
  readonly delayMs: number;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Until the lease is lost, or it cannot go on; then it rejects. */
  lead(lease: Lease): Promise<void>;
}

const NAME = 'scheduler';
const TTL_MS = 5_000;
/** How old the answer to "who schedules?" may be. */
const LOOK_INTERVAL_MS = 1_000;
const BACK_OFF = { firstMs: 250, maxMs: 10_000 };

export class Leadership {
  readonly #options: LeadershipOptions;
  #isLeading = false;
  #holder: Address | undefined;
  /** When the masters last said who holds the lease, in monotonic ms. */
  #confirmedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: LeadershipOptions) {
    this.#options = options;
  }

  /** The process that schedules instead of this one. Undefined if this one does, if none does, or if the masters have not confirmed it for a lease's lifetime. */
  get holder(): Address | undefined {
    const isStale = systemClock.now().monotonicMs - this.#confirmedAtMs > TTL_MS;
    return this.#isLeading || isStale ? undefined : this.#holder;
  }

  /** Until the signal. Rejects with what is our own fault. */
  async run(): Promise<void> {
    const watching = this.#watchHolder();
    await this.#takeTurns();
    await watching;
  }

  async #takeTurns(): Promise<void> {
    const { delayMs, logger, signal } = this.#options;
    const backOff = new BackOff(BACK_OFF, systemRandom);
    await pause(delayMs, signal);
    while (!signal.aborted) {
      let beganMs = Number.POSITIVE_INFINITY;
      try {
        const lease = await this.#take();
        beganMs = systemClock.now().monotonicMs;
        await this.#lead(lease);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof MesoError) || error.code === 'INTERNAL') throw error;
        // Having the lease proves nothing: the masters may refuse the framework each time.
        if (systemClock.now().monotonicMs - beganMs > BACK_OFF.maxMs) backOff.reset();
        const retryInMs = backOff.nextMs();
        logger.warn({ reason: messageOf(error), retryInMs }, 'this process schedules no services');
        await pause(retryInMs, signal);
      }
    }
  }

  #take(): Promise<Lease> {
    const { address, holder, signal, store } = this.#options;
    return store.lease(NAME, { ttlMs: TTL_MS, value: formatAddress(address), holder, signal });
  }

  async #lead(lease: Lease): Promise<void> {
    this.#isLeading = true;
    try {
      await this.#options.lead(lease);
    } finally {
      this.#isLeading = false;
      // Others need not wait for its end. Where it is lost there is nothing to give back.
      if (!lease.lost.aborted) await lease.release().catch(() => undefined);
    }
  }

  async #watchHolder(): Promise<void> {
    const { holder: self, signal, store } = this.#options;
    while (!signal.aborted) {
      if (!this.#isLeading)
        try {
          const found = await store.holderOf(NAME);
          const address = found && found.holder !== self ? parseAddress(found.value) : undefined;
          this.#holder = isRejection(address) ? undefined : address;
          this.#confirmedAtMs = systemClock.now().monotonicMs;
        } catch {
          // The last known holder stays in use during a short election.
        }
      await pause(LOOK_INTERVAL_MS, signal);
    }
  }
}
