/**
 * Grants and renews leases during one leadership term. The registry stores the holder, but the expiry exists only in
 * this leader's memory.
 *
 * Invariants:
 * - Two clients never both consider themselves the holder. A client measures the TTL from sending its call, and the
 *   leader from responding.
 * - A renewal passes a read barrier, so a deposed leader cannot extend a lease.
 * - A lease not yet seen in this term has an unknown expiry, so its TTL starts with the term.
 * - Changes to one lease are serialized.
 * - A request is decided in the term in which it arrived, because a later term may have seen other renewals.
 */
import { assertPresent } from '../../../base/assert.js';
import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type * as store from '../../../wire/gen/mesoctl-store.js';
import { type LeaseKey, MAX_LEASE_TTL_MS } from '../../../wire/validation/store-call.js';
import type { RegistryResult } from '../core/protocol.js';
import { KeyedQueue } from '../core/step/keyed-queue.js';
import type { Registry } from '../registry/registry.js';
import { failedResultToRejection } from '../registry/registry-result.js';
import { mayUseNamespace, rejectNotOwner } from '../registry/store-operations.js';

export interface LeaseManagerOptions {
  readonly clock: Clock;
  readonly registry: Pick<Registry, 'proposeToStore' | 'queryStore' | 'readBarrier'>;
  readonly limits: registry.StoreLimits;
}

interface LeaseState {
  /**
   * Start of the TTL in monotonic ms: the latest time at which the lease may have been acquired or renewed, plus the
   * `grace_ms` that its holder requested.
   */
  readonly sinceMs: number;
  /** The current token. 0 if the lease is free, and undefined if it must be read from the registry. */
  readonly token?: number | undefined;
  /** The cached lease and the principal that requested it, which can renew it without a disk read. */
  readonly held?: { readonly lease: store.Lease; readonly principal: string | undefined } | undefined;
}

/** The identity for the master's own writes. */
const OWN: registry.StoreWriter = { may_all: true };

export class LeaseManager {
  readonly #options: LeaseManagerOptions;
  readonly #queue = new KeyedQueue();
  readonly #electedMs: number;
  /** The leases requested during this term, by namespace and name. */
  readonly #known = new Map<string, LeaseState>();
  #isClosed = false;

  /** Create an instance when this master becomes the leader. */
  constructor(options: LeaseManagerOptions) {
    this.#options = options;
    this.#electedMs = this.#nowMs;
  }

  /** Fails pending and future requests, because the term has ended. */
  close(): void {
    this.#isClosed = true;
  }

  /** Acquires a lease, or renews it if the request has a token. */
  take(
    take: store.TakeLease,
    writer: registry.StoreWriter,
    limits = this.#options.limits,
  ): Promise<store.Lease | Rejection> {
    return this.#serialized(take, async () => {
      await this.#options.registry.readBarrier();
      this.#assertLeading();
      return take.token === undefined
        ? this.#take(take, writer, limits)
        : this.#renew(take, Number(take.token), writer);
    });
  }

  release(
    { name, namespace, token }: store.ReleaseLease,
    writer: registry.StoreWriter,
  ): Promise<Rejection | undefined> {
    const lease = { namespace, name, token: Number(token) };
    return this.#serialized(lease, () => this.#end(lease, writer));
  }

  /** Returns the lease, or undefined if it is free or expired. */
  async find(get: store.GetLease): Promise<store.Lease | undefined> {
    const { lease } = await this.#options.registry.queryStore({ lease: get });
    return lease === undefined || this.#isExpired(get, lease) ? undefined : lease;
  }

  /** Returns whether the token is still the lease's current one. Synchronous if the token is cached. */
  isCurrent(lease: LeaseKey): boolean | Promise<boolean | Rejection> {
    const token = this.#known.get(idOf(lease))?.token;
    if (token !== undefined) return token === lease.token;
    return this.#serialized(lease, async () => {
      const { name, namespace } = lease;
      const answer = await this.#options.registry.queryStore({ lease: { namespace, name } });
      const newest = Number(answer.lease?.token ?? 0);
      this.#known.set(idOf(lease), { sinceMs: this.#sinceMs(lease), token: newest });
      return newest === lease.token;
    });
  }

  /**
   * Deletes expired leases, which followers would still report and which count against the limit. Called periodically.
   */
  async deleteExpired(): Promise<void> {
    // Drop cache entries that are older than any possible TTL.
    for (const [id, { sinceMs }] of this.#known) if (this.#nowMs - sinceMs >= MAX_LEASE_TTL_MS) this.#known.delete(id);
    const { leases = [] } = await this.#options.registry.queryStore({ all_leases: true });
    for (const { lease, ttl_ms } of leases) {
      const key = { ...lease, token: Number(lease.token) };
      // Check again in the lease's queue, because it may have been renewed.
      if (this.#isExpired(key, { ttl_ms }))
        await this.#serialized(key, async () => (this.#isExpired(key, { ttl_ms }) ? this.#end(key, OWN) : undefined));
    }
  }

  async #renew(key: store.TakeLease, token: number, writer: registry.StoreWriter): Promise<store.Lease | Rejection> {
    const { held, token: newest } = this.#known.get(idOf(key)) ?? {};
    if (held !== undefined && newest === token && held.principal === writer.principal) {
      this.#note(key, held, key.grace_ms);
      return held.lease;
    }
    const lease = await this.#read(key, writer);
    if (isRejection(lease)) return lease;
    if (lease === undefined) return reject('conflict', `The lease ${idOf(key)} is not held`);
    if (lease.token !== token) return taken(key, lease);
    this.#note(key, { lease, principal: writer.principal }, key.grace_ms);
    return lease;
  }

  async #take(
    take: store.TakeLease,
    writer: registry.StoreWriter,
    limits: registry.StoreLimits,
  ): Promise<store.Lease | Rejection> {
    const { holder = '', name, namespace, ttl_ms = 0, value } = take;
    const last = await this.#read(take, writer);
    if (isRejection(last)) return last;
    if (last !== undefined && last.holder !== holder && !this.#isExpired(take, last)) return taken(take, last);
    const wanted = { namespace, name, holder, value, ttl_ms, instead_of: last?.token ?? 0, writer, limits };
    const result = await this.#propose(take, { take_lease: wanted });
    if (!result.ok) return failedResultToRejection(result);
    const lease = {
      holder,
      value,
      ttl_ms,
      token: assertPresent(result.revision, 'an acquired lease must have a token'),
    };
    this.#note(take, { lease, principal: writer.principal });
    return lease;
  }

  async #end(lease: LeaseKey, writer: registry.StoreWriter): Promise<Rejection | undefined> {
    const result = await this.#propose(lease, { end_lease: { lease, writer } });
    if (!result.ok) return failedResultToRejection(result);
    const known = this.#known.get(idOf(lease));
    if (known?.token === lease.token) this.#known.set(idOf(lease), { sinceMs: known.sinceMs, token: 0 });
    return undefined;
  }

  /** Reads a lease from the registry and checks namespace access. Resolves to undefined if it is free. */
  async #read(
    { name, namespace }: store.GetLease,
    writer: registry.StoreWriter,
  ): Promise<store.Lease | Rejection | undefined> {
    const { lease, owner } = await this.#options.registry.queryStore({ lease: { namespace, name } });
    this.#assertLeading();
    return mayUseNamespace(owner, writer) ? lease : failedResultToRejection(rejectNotOwner(namespace));
  }

  /** Proposes a lease operation. If this throws, the operation may still take effect, so the TTL is restarted. */
  async #propose(key: store.GetLease, operation: registry.Operation): Promise<RegistryResult> {
    this.#assertLeading();
    try {
      const [result] = await this.#options.registry.proposeToStore([operation]);
      return assertPresent(result, 'the registry must return one result per operation');
    } catch (error) {
      this.#known.set(idOf(key), { sinceMs: this.#nowMs });
      throw error;
    }
  }

  #note(key: store.GetLease, held: NonNullable<LeaseState['held']>, graceMs = 0): void {
    this.#known.set(idOf(key), { sinceMs: this.#nowMs + graceMs, token: Number(held.lease.token), held });
  }

  #isExpired(key: store.GetLease, { ttl_ms }: Pick<store.Lease, 'ttl_ms'>): boolean {
    return this.#nowMs >= this.#sinceMs(key) + ttl_ms;
  }

  #sinceMs(key: store.GetLease): number {
    return this.#known.get(idOf(key))?.sinceMs ?? this.#electedMs;
  }

  #assertLeading(): void {
    if (this.#isClosed) throw new MesoError('NOT_LEADER', 'the leader changed during the request: try again');
  }

  #serialized<T>(key: store.GetLease, work: () => Promise<T>): Promise<T | Rejection> {
    const id = idOf(key);
    if (this.#queue.isFull(id))
      return Promise.resolve(reject('too-many', `Too many concurrent requests for the lease ${id}`));
    return new Promise((resolve, reject) => {
      this.#queue.take(id, (done) => void work().then(resolve, reject).finally(done));
    });
  }

  get #nowMs(): number {
    return this.#options.clock.now().monotonicMs;
  }
}

function idOf({ name, namespace }: store.GetLease): string {
  return `${namespace}/${name}`;
}

function taken(key: store.GetLease, { holder, value = '' }: store.Lease): Rejection {
  return reject('conflict', `${holder} holds the lease ${idOf(key)}${value === '' ? '' : `: ${value}`}`);
}
