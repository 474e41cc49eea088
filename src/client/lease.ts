/**
 * Acquires and renews a lease, which the masters grant to one of several competing processes.
 *
 * Invariants:
 * - `lost` aborts before another process can acquire the lease, unless the holder has set `graceMs` or the lease is revoked.
 * - The TTL is measured from when the call was sent, and only 80% of it is used, to allow for clock drift.
 * - Reading `lost` checks the clock, so a process that was paused notices the expiry. A machine suspend shows only in
 *   the wall clock, so the larger of the wall and monotonic elapsed times applies.
 */
import { setMaxListeners } from 'node:events';
import type { Clock, Instant } from '../base/clock.js';
import { getErrorMessage, isTransient, isUnknownCall, MesoError } from '../base/error.js';
import { deferred } from '../base/system/deferred.js';
import { pause } from '../base/system/pause.js';
import type * as extension from '../wire/gen/mesoctl-api.js';
import type * as wire from '../wire/gen/mesoctl-store.js';
import type { OperatorClient } from './operator-client.js';

/** The options of `Store.lease`. */
export interface LeaseOptions {
  /** Time to live of the lease, in ms. Must be between 2 and 60 seconds. */
  readonly ttlMs: number;
  /** Value that other clients can read from the lease, usually the holder's address. */
  readonly value: string;
  /** Identifies the holder. A restarted process with the same value reacquires its lease immediately. */
  readonly holder: string;
  /** Cancels the wait for the lease. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each failed attempt with the reason: another process holds the lease, or no master can grant it. */
  readonly onWaiting?: ((reason: MesoError) => void) | undefined;
  /** Called before each attempt. If the returned signal aborts, the next attempt follows without the usual pause. */
  readonly retrySignal?: (() => AbortSignal) | undefined;
  /**
   * Returns a grace period of 0 to 30,000 ms, which lets the lease survive process pauses. For that long beyond the
   * TTL, the leader keeps the lease and this process waits for a renewal. `lost` may then abort only after another
   * process has acquired the lease, so fence every write with `id`, and await `confirm` before every read.
   */
  readonly graceMs?: (() => number) | undefined;
}

/** A lease that this process holds, and renews in the background. */
export interface Lease {
  /** Lease ID for the `Mesoctl-Lease` header, in the form "NAMESPACE/NAME/TOKEN". */
  readonly id: string;
  /** Aborts when this process can no longer be sure that it holds the lease. */
  readonly lost: AbortSignal;
  /**
   * Resolves to true once it is certain that the lease was held at the time of this call, or to false if it is lost.
   * That follows from the TTL, unless the lease was revoked. With `renew`, the masters are asked instead.
   */
  confirm(options?: { readonly renew?: boolean }): Promise<boolean>;
  /** Releases the lease, so that another process can acquire it immediately. */
  release(): Promise<void>;
}

export interface LeaseSource {
  /** Must be configured not to wait for a leader election. */
  readonly client: Pick<OperatorClient, 'callExtension'>;
  readonly clock: Clock;
  readonly namespace: string;
  /** Cancels the wait, or releases the lease if it is already held. */
  readonly signal?: AbortSignal | undefined;
}

/** Fractions of the TTL: how long the lease is considered held, and when it is renewed. */
const SAFE_TTL_FRACTION = 0.8;
const RENEW_TTL_FRACTION = 0.2;
/** Retry delays for acquiring the lease and for a failed renewal. */
const ACQUIRE_RETRY_MS = 500;
const RENEW_RETRY_MS = 100;
/** Timeout of the release call. It is short, because it delays shutdown and the lease expires anyway. */
const RELEASE_TIMEOUT_MS = 2_000;

/** Resolves when the lease is acquired. Rejects with a signal's reason or a non-retryable error. */
export async function acquireLease(source: LeaseSource, name: string, options: LeaseOptions): Promise<Lease> {
  const { client, clock, namespace } = source;
  const { holder, onWaiting, ttlMs, value } = options;
  const signals = [source.signal, options.signal].filter((each) => each !== undefined);
  const signal = AbortSignal.any(signals);
  const call: extension.Call = { type: 'LEASE_TAKE', lease_take: { namespace, name, holder, ttl_ms: ttlMs, value } };
  for (;;) {
    signal.throwIfAborted();
    const sentAt = clock.now();
    const retry = options.retrySignal?.();
    try {
      const { lease } = await client.callExtension(call, { signal, timeoutMs: ttlMs * SAFE_TTL_FRACTION });
      if (lease === undefined) throw new MesoError('PROTOCOL', "the master's response to LEASE_TAKE has no lease");
      const held = new HeldLease(source, { name, lease, graceMs: options.graceMs }, sentAt);
      if (!held.lost.aborted) return held;
    } catch (error) {
      signal.throwIfAborted();
      if (!isRetryable(error)) throw error;
      onWaiting?.(error);
    }
    await pause(ACQUIRE_RETRY_MS, retry === undefined ? signal : AbortSignal.any([signal, retry]));
  }
}

class HeldLease implements Lease {
  readonly id: string;
  readonly #source: LeaseSource;
  readonly #key: wire.ReleaseLease;
  readonly #safeTtlMs: number;
  readonly #ttlMs: number;
  readonly #lost = new AbortController();
  /** When the last successful acquire or renew call was sent. */
  #since: Instant;
  #timer: NodeJS.Timeout | undefined;
  readonly #graceMs: LeaseOptions['graceMs'];
  /**
   * Number of renewals started since the last successful one. With a grace period, the timeout is based on this count,
   * because elapsed time would include process pauses.
   */
  #unanswered = 0;
  /** Resolves at the next renewal, or when the lease is lost. */
  #changed = deferred<void>();

  constructor(
    source: LeaseSource,
    { graceMs, lease, name }: Pick<LeaseOptions, 'graceMs'> & { readonly lease: wire.Lease; readonly name: string },
    since: Instant,
  ) {
    const { namespace } = source;
    this.id = `${namespace}/${name}/${lease.token}`;
    this.#source = source;
    this.#key = { namespace, name, token: lease.token };
    this.#ttlMs = lease.ttl_ms;
    this.#safeTtlMs = lease.ttl_ms * SAFE_TTL_FRACTION;
    this.#since = since;
    this.#graceMs = graceMs;
    // Removes the listener limit, because every pending renewal adds a listener to this signal.
    setMaxListeners(0, this.#lost.signal);
    this.#scheduleExpiry();
    void this.#renewLoop();
  }

  get lost(): AbortSignal {
    if (this.#graceMs === undefined && this.#leftMs <= 0) this.#lose('renewal timed out');
    return this.#lost.signal;
  }

  async confirm({ renew = false } = {}): Promise<boolean> {
    const calledAtMs = this.#source.clock.now().monotonicMs;
    const needsRenewal = () =>
      renew ? this.#since.monotonicMs < calledAtMs : this.#leftMs <= 0 && this.#since.monotonicMs <= calledAtMs;
    if (renew) void this.#renew(calledAtMs + this.#ttlMs * RENEW_TTL_FRACTION, this.#graceMs?.());
    while (!this.lost.aborted && needsRenewal()) await this.#changed.promise;
    return !this.lost.aborted;
  }

  async release(): Promise<void> {
    this.#lose('released by its holder');
    const { client } = this.#source;
    await client.callExtension({ type: 'LEASE_RELEASE', lease_release: this.#key }, { timeoutMs: RELEASE_TIMEOUT_MS });
  }

  /**
   * Sends renewals at a fixed interval until the lease is lost. A renewal does not wait for the previous one, which may
   * be stuck at a hung master, and does not cancel it, because a late response still extends the lease.
   */
  async #renewLoop(): Promise<void> {
    const { clock, signal: shutdown } = this.#source;
    const { signal } = this.#lost;
    shutdown?.addEventListener('abort', () => void this.release().catch(() => undefined), { once: true, signal });
    const intervalMs = this.#ttlMs * RENEW_TTL_FRACTION;
    await pause(Math.max(0, this.#since.monotonicMs + intervalMs - clock.now().monotonicMs), signal);
    while (!this.lost.aborted) {
      const graceMs = this.#graceMs?.();
      if (graceMs !== undefined && this.#unanswered++ * intervalMs >= this.#safeTtlMs + graceMs)
        return this.#lose('renewal timed out');
      void this.#renew(clock.now().monotonicMs + intervalMs, graceMs);
      await pause(intervalMs, signal);
    }
  }

  /** Renews the lease, and retries transient errors until the next renewal is due at `untilMs`. Never rejects. */
  async #renew(untilMs: number, graceMs: number | undefined): Promise<void> {
    const { client, clock } = this.#source;
    const { signal } = this.#lost;
    const call: extension.Call = { type: 'LEASE_TAKE', lease_take: { ...this.#key, grace_ms: graceMs } };
    for (let sentAt = clock.now(); sentAt.monotonicMs < untilMs && !signal.aborted; sentAt = clock.now())
      try {
        await client.callExtension(call, { signal, timeoutMs: this.#safeTtlMs + (graceMs ?? 0) });
        if (this.lost.aborted || sentAt.monotonicMs < this.#since.monotonicMs) return;
        this.#since = sentAt;
        this.#unanswered = 0;
        this.#changed.resolve();
        this.#changed = deferred();
        this.#scheduleExpiry();
        return;
      } catch (error) {
        if (!isRetryable(error) || error.code === 'REFUSED') this.#lose(getErrorMessage(error));
        await pause(RENEW_RETRY_MS, signal);
      }
  }

  #scheduleExpiry(): void {
    clearTimeout(this.#timer);
    // Timers can fire up to a millisecond early.
    this.#timer = setTimeout(() => this.lost, Math.max(0, this.#leftMs) + 1);
    this.#timer.unref();
  }

  get #leftMs(): number {
    const { monotonicMs, unixMs } = this.#source.clock.now();
    return this.#safeTtlMs - Math.max(monotonicMs - this.#since.monotonicMs, unixMs - this.#since.unixMs);
  }

  #lose(why: string): void {
    if (this.#lost.signal.aborted) return;
    clearTimeout(this.#timer);
    this.#lost.abort(new MesoError('REFUSED', `lost the lease ${this.id}: ${why}`));
    this.#changed.resolve();
  }
}

/** Whether an error is transient. A 501 is, because a leader too old for leases will be replaced by an upgraded one. */
function isRetryable(error: unknown): error is MesoError {
  return (
    error instanceof MesoError && (error.code === 'REFUSED' || isTransient(error, 'store') || isUnknownCall(error))
  );
}
