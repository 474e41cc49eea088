/**
 * Leader election among services processes. The lease holder schedules; standbys track its address to forward requests.
 * Invariant: `lead` starts only while this process holds the lease. It keeps running after the process was paused; if
 * another process acquired the lease meanwhile, the masters reject this process's writes, launches and renewals.
 * A standby may therefore revoke the lease of a process that seems to have exited. If it has not, that process answers
 * reads from its old state until its next renewal.
 */

import { BackOff, nextBackoffMs } from '../../base/backoff.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import { systemRandom } from '../../base/system/random.js';
import type { Lease, Store } from '../../client/store.js';
import { type Address, formatAddress, parseAddress } from '../../net/address.js';
import { freeEndedTerm, pauseGraceMs, usedHeapMb } from './heap-size.js';
import { waitForExit } from './process-watch.js';

export interface LeadershipOptions {
  readonly store: Pick<Store, 'lease' | 'readLease' | 'revokeLease'>;
  /** This process's name as lease holder. It is stable across restarts. */
  readonly holder: string;
  /** The advertised address of this process's HTTP server. */
  readonly address: Address;
  /** Delay before the first attempt to acquire the lease, so that the process closest to the leading master wins. */
  readonly delayMs: number;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Runs one term as scheduler. Rejects when the lease is lost or the term fails. */
  lead(lease: Lease): Promise<void>;
}

const NAME = 'scheduler';
const TTL_MS = 5_000;
/** Maximum TTL of the lease. It is shorter than the time that CLI commands wait for a scheduler failover. */
const MAX_TTL_MS = 20_000;
/** If the lease is lost twice within this time, its TTL is considered too short and is doubled. */
const REPEATED_LOSS_MS = 10 * 60_000;
/** Polling interval for the current lease holder. */
const POLL_INTERVAL_MS = 1_000;
/** Polling interval for the successor of a holder that has exited. */
const SUCCESSOR_POLL_INTERVAL_MS = 50;
const BACK_OFF = { firstMs: 250, maxMs: 10_000 };

export class Leadership {
  readonly #options: LeadershipOptions;
  #isLeading = false;
  #ttlMs = TTL_MS;
  /** When this process last lost the lease, in monotonic ms. */
  #lostAtMs = Number.NEGATIVE_INFINITY;
  #holder: Address | undefined;
  /** When the masters last confirmed the lease holder, in monotonic ms. */
  #confirmedAtMs = Number.NEGATIVE_INFINITY;
  /** The lease whose holder is watched for its exit. */
  #watched: { readonly token: number; readonly ended: AbortController } | undefined;
  /** The token of the last holder that was seen to exit, and when, in monotonic ms. */
  #exited: { readonly token: number; readonly atMs: number } | undefined;
  #revoked = new AbortController();

  constructor(options: LeadershipOptions) {
    this.#options = options;
  }

  /**
   * Address of the active scheduler. Undefined if that is this process, if there is none, if it has just exited, or if
   * the masters have not confirmed it within the lease TTL.
   */
  get holder(): Address | undefined {
    const isStale = systemClock.now().monotonicMs - this.#confirmedAtMs > TTL_MS;
    return this.#isLeading || isStale || this.#awaitsSuccessor ? undefined : this.#holder;
  }

  /** True after the holder's exit, until the masters name another holder or the TTL has passed. */
  get #awaitsSuccessor(): boolean {
    return this.#exited !== undefined && systemClock.now().monotonicMs - this.#exited.atMs < TTL_MS;
  }

  /** Competes for the lease until the signal aborts. Rejects on an internal error, or if the process must restart. */
  async run(): Promise<void> {
    const watching = this.#watchHolder();
    await this.#campaign();
    await watching;
  }

  async #campaign(): Promise<void> {
    const { delayMs, signal } = this.#options;
    const backOff = new BackOff(BACK_OFF, systemRandom);
    await pause(delayMs, signal);
    while (!signal.aborted) await freeEndedTerm(await this.#attempt(backOff), signal);
  }

  /**
   * Acquires the lease and runs one scheduling term. Returns the heap usage before the term in MB, or Infinity if no
   * term began. The lease and any caught error must not outlive this method, because they would keep the term's state
   * from being garbage collected.
   */
  async #attempt(backOff: BackOff): Promise<number> {
    const { logger, signal } = this.#options;
    let heapBeforeMb = Number.POSITIVE_INFINITY;
    let beganMs = Number.POSITIVE_INFINITY;
    try {
      const lease = await this.#acquireLease();
      beganMs = systemClock.now().monotonicMs;
      heapBeforeMb = usedHeapMb();
      await this.#lead(lease);
    } catch (error) {
      if (signal.aborted) return heapBeforeMb;
      if (!(error instanceof MesoError) || error.code === 'INTERNAL') throw error;
      // Reset the backoff only after a long term. Acquiring the lease is not enough, because the masters may reject
      // the framework each time.
      if (systemClock.now().monotonicMs - beganMs > BACK_OFF.maxMs) backOff.reset();
      const retryInMs = backOff.nextMs();
      logger.warn(
        { reason: getErrorMessage(error), retryInMs },
        'failed to become or remain the active services scheduler; retrying',
      );
      await pause(retryInMs, signal);
    }
    return heapBeforeMb;
  }

  #acquireLease(): Promise<Lease> {
    const { address, holder, signal, store } = this.#options;
    return store.lease(NAME, {
      ttlMs: this.#ttlMs,
      graceMs: pauseGraceMs,
      retrySignal: () => this.#revoked.signal,
      value: formatAddress(address),
      holder,
      signal,
    });
  }

  async #lead(lease: Lease): Promise<void> {
    this.#isLeading = true;
    this.#watchExit(undefined);
    try {
      await this.#options.lead(lease);
    } finally {
      this.#isLeading = false;
      // Release the lease if it is still held, so that standbys need not wait for it to expire.
      if (lease.lost.aborted) this.#adaptTtl();
      else await lease.release().catch(() => undefined);
    }
  }

  /**
   * Doubles the TTL after repeated losses of the lease, and resets it after an isolated loss. A slower failover is
   * better than terms that are too short for any work.
   */
  #adaptTtl(): void {
    const { monotonicMs } = systemClock.now();
    this.#ttlMs = monotonicMs - this.#lostAtMs < REPEATED_LOSS_MS ? nextBackoffMs(this.#ttlMs, MAX_TTL_MS) : TTL_MS;
    this.#lostAtMs = monotonicMs;
  }

  async #watchHolder(): Promise<void> {
    const { holder: self, signal, store } = this.#options;
    while (!signal.aborted) {
      if (!this.#isLeading)
        try {
          const found = await store.readLease(NAME);
          if (found !== undefined && found.token !== this.#exited?.token) this.#exited = undefined;
          const address = found && found.holder !== self ? parseAddress(found.value) : undefined;
          this.#holder = isRejection(address) ? undefined : address;
          this.#confirmedAtMs = systemClock.now().monotonicMs;
          this.#watchExit(found && this.holder && { address: this.holder, token: found.token });
        } catch {
          // The last known holder stays in use during a short election.
        }
      const intervalMs = this.#awaitsSuccessor ? SUCCESSOR_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
      await pause(intervalMs, AbortSignal.any([signal, this.#revoked.signal]));
    }
  }

  #watchExit(lease: { readonly address: Address; readonly token: number } | undefined): void {
    if (lease?.token === this.#watched?.token) return;
    this.#watched?.ended.abort();
    this.#watched = undefined;
    if (lease === undefined) return;
    const ended = new AbortController();
    this.#watched = { token: lease.token, ended };
    void this.#revokeAfterExit(lease.address, lease.token, AbortSignal.any([ended.signal, this.#options.signal]));
  }

  /** Never rejects. If the holder only falls silent, or the call fails, the lease expires after its TTL. */
  async #revokeAfterExit(address: Address, token: number, signal: AbortSignal): Promise<void> {
    if (!(await waitForExit(address, signal))) return;
    this.#exited = { token, atMs: systemClock.now().monotonicMs };
    const { logger, store } = this.#options;
    logger.info({ address: formatAddress(address) }, 'the active services scheduler has exited; revoking its lease');
    await store.revokeLease(NAME, token).catch(() => undefined);
    this.#revoked.abort();
    this.#revoked = new AbortController();
  }
}
