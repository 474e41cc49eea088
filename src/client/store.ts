/**
 * Client for the small durable key-value store in the masters' registry, which replaces ZooKeeper for frameworks. It
 * provides compare-and-set writes within one namespace, and leases for leader election. See
 * docs/reference/extension-api.md#the-key-value-store.
 *
 * Invariant: a write that may have been applied is never retried. Calls that were rate-limited or found no leader are
 * retried for ten seconds.
 */
import { setMaxListeners } from 'node:events';
import { MesoError } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { systemClock } from '../base/system/clock.js';
import { pause } from '../base/system/pause.js';
import { type Address, parseAddresses } from '../net/address.js';
import * as extension from '../wire/gen/mesoctl-api.js';
import * as wire from '../wire/gen/mesoctl-store.js';
import { encodeMessage } from '../wire/message-body.js';
import { LeaderRoute, type LeaderRouteOptions } from './leader-route.js';
import { acquireLease, type Lease, type LeaseOptions } from './lease.js';
import { decodeMessage, mediaHeaders } from './message-codec.js';
import { OperatorClient } from './operator-client.js';
import { readResponseError } from './response-error.js';
import { type Disconnected, subscribe } from './subscription.js';

export type { Lease, LeaseOptions } from './lease.js';

/** A stored value. */
export interface StoreEntry {
  /** The key within the namespace. */
  readonly key: string;
  /** Arbitrary bytes. A `Store` returns a `Buffer`, so `String(value)` decodes them as UTF-8. */
  readonly value: Uint8Array;
  /** Revision of the write that set this value. Revisions increase with every write to the store. */
  readonly revision: number;
}

/** One change of a `Store.write`. */
export interface StoreChange {
  /** The key to set or delete. */
  readonly key: string;
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** The whole write fails unless the key has this revision. 0 requires that the key does not exist. */
  readonly ifRevision?: number | undefined;
}

/**
 * Watch events: existing entries (ENTRIES), SNAPSHOT_END, then CHANGED for each write. The sequence restarts after
 * DISCONNECTED.
 */
export type StoreEvent =
  | { readonly type: 'ENTRIES' | 'CHANGED'; readonly entries: readonly WatchedEntry[] }
  /** The snapshot is complete; keys that it did not include do not exist. */
  | { readonly type: 'SNAPSHOT_END' }
  | Disconnected;

/** An entry in a `StoreEvent`. */
export interface WatchedEntry extends Omit<StoreEntry, 'value'> {
  /** The bytes, as in `StoreEntry`, or undefined if the key was deleted. */
  readonly value: Uint8Array | undefined;
}

/** The calls of a `Store`, without its watches. */
export interface StoreClient {
  /** Yields all entries under `prefix` in key order, fetching them page by page. */
  list(prefix: string): AsyncIterable<StoreEntry>;
  /** Returns the entries of those keys that exist. */
  read(keys: readonly string[]): Promise<readonly StoreEntry[]>;
  /**
   * Applies the changes atomically and resolves with the new revision. Rejects with REFUSED if a revision does not
   * match or `lease` was lost. After OUTCOME_UNKNOWN, read the keys to learn whether the write was applied.
   */
  write(
    changes: readonly StoreChange[],
    options?: { readonly lease?: Omit<Lease, 'confirm'> | undefined },
  ): Promise<number>;
  /** Acquires a lease, retrying until it succeeds or `signal` aborts. */
  lease(name: string, options: LeaseOptions): Promise<Lease>;
  /** Returns the current holder of a lease, if any. */
  holderOf(name: string): Promise<LeaseHolder | undefined>;
}

/** The process that holds a lease. */
export interface LeaseHolder {
  /** The `holder` of its `LeaseOptions`. */
  readonly holder: string;
  /** The `value` of its `LeaseOptions`. */
  readonly value: string;
}

/** Total capacity of a namespace, given the current usage of the other namespaces. */
export interface StoreCapacity {
  /** Maximum combined size of keys and values. */
  readonly bytes: number;
  readonly keys: number;
  /** The limit of all namespaces together. Undefined if the leader is older than 0.5.0. */
  readonly totalBytes?: number | undefined;
}

/** The options of a `Store`. */
export interface StoreOptions extends Omit<LeaderRouteOptions, 'masters'> {
  /** Master addresses, either parsed or as `HOST:PORT[,HOST:PORT...]`. */
  readonly masters: string | readonly Address[];
  /** May contain letters, digits, dots, dashes and underscores. The first writer becomes the namespace's owner. */
  readonly namespace: string;
  /** Aborting this signal calls `close()`. */
  readonly signal?: AbortSignal | undefined;
}

const PATH = '/api/mesoctl/v1';
const WRITE_TIMEOUT_MS = 30_000;
const WATCH_TIMEOUT_MS = 5_000;
/** Maximum number of keys per read call. */
const MAX_KEYS = 1_000;
/** Delay before retrying a rate-limited call. */
const RATE_LIMIT_RETRY_MS = 1_000;
const RETRY_BUDGET_MS = 10_000;

/** One namespace of the masters' key-value store: `new Store({ ...client.connection, namespace })`. */
export class Store implements StoreClient {
  readonly #options: StoreOptions;
  readonly #route: LeaderRoute;
  readonly #client: OperatorClient;
  /** Client for lease calls. It does not wait for a leader, because the TTL runs from when a call is sent. */
  readonly #leases: OperatorClient;
  readonly #closing = new AbortController();

  /** Throws BAD_INPUT if an address is invalid. */
  constructor(options: StoreOptions) {
    const masters = typeof options.masters === 'string' ? parseAddresses(options.masters) : options.masters;
    if (isRejection(masters)) throw new MesoError('BAD_INPUT', masters.message);
    this.#options = options;
    this.#route = new LeaderRoute({ ...options, masters });
    this.#client = new OperatorClient({ ...options, masters });
    this.#leases = new OperatorClient({ ...options, masters, leaderTimeoutMs: 0 });
    // Every call in flight listens to this signal, so disable the listener limit.
    setMaxListeners(0, this.#closing.signal);
    if (options.signal?.aborted === true) this.close();
    options.signal?.addEventListener('abort', () => this.close(), { once: true });
  }

  /** Yields the entries under `prefix` in key order. With `after`, it begins after that key. */
  async *list(prefix: string, after?: string): AsyncGenerator<StoreEntry, void> {
    yield* this.#pages({ prefix }, after);
  }

  async read(keys: readonly string[]): Promise<readonly StoreEntry[]> {
    const entries: StoreEntry[] = [];
    for (let from = 0; from < keys.length; from += MAX_KEYS)
      for await (const entry of this.#pages({ keys: keys.slice(from, from + MAX_KEYS) })) entries.push(entry);
    return entries;
  }

  async write(
    changes: readonly StoreChange[],
    { lease }: { readonly lease?: Omit<Lease, 'confirm'> | undefined } = {},
  ): Promise<number> {
    if (lease?.lost.aborted === true) throw new MesoError('REFUSED', `the lease ${lease.id} was lost`);
    const store_write: wire.Write = {
      namespace: this.#options.namespace,
      changes: changes.map(({ key, value, ifRevision }) =>
        value === undefined ? { key, delete: true, if_revision: ifRevision } : { key, value, if_revision: ifRevision },
      ),
      lease: lease?.id,
    };
    const answer = await this.#callWithRetry({ type: 'STORE_WRITE', store_write }, WRITE_TIMEOUT_MS);
    if (answer.store_written === undefined) throw missingResultError('STORE_WRITE');
    return Number(answer.store_written.revision);
  }

  /** Returns the namespace's capacity, or undefined if the leader runs a release that does not report it. */
  async capacity(): Promise<StoreCapacity | undefined> {
    const store_read = { namespace: this.#options.namespace, limit: 1, keys_only: true, with_capacity: true };
    const capacity = (await this.#callWithRetry({ type: 'STORE_READ', store_read })).store_entries?.capacity;
    return (
      capacity && {
        bytes: Number(capacity.bytes),
        keys: capacity.keys,
        totalBytes: Number(capacity.total_bytes) || undefined,
      }
    );
  }

  /** Streams the entries under `prefix` and later changes to them, until `signal` aborts. */
  async *watch(prefix: string, signal: AbortSignal): AsyncGenerator<StoreEvent, void> {
    const { namespace } = this.#options;
    const body = encodeMessage('protobuf', extension.Call, { type: 'STORE_WATCH', store_watch: { namespace, prefix } });
    const source = {
      open: async (opened: AbortSignal) => {
        const what = 'STORE_WATCH';
        const headers = mediaHeaders('protobuf');
        const responseTimeoutMs = WATCH_TIMEOUT_MS;
        const request = { what, path: PATH, headers, body, responseTimeoutMs, isRepeatable: true, signal: opened };
        const response = await this.#route.send(request);
        if (response.status === 200) return response;
        throw await readResponseError(response, what);
      },
      decode: (record: Buffer) => decodeMessage(wire.Event, record, 'protobuf'),
      onEvent: () => undefined,
      onClosed: () => undefined,
    };
    const until = AbortSignal.any([signal, this.#closing.signal]);
    // The master sends a heartbeat every second.
    const heartbeats = { initialMs: 1_000, maxMissed: 2.5 };
    for await (const event of subscribe<wire.Event>(source, { signal: until, waitForMaster: true, heartbeats })) {
      if (event.type === 'DISCONNECTED') yield event;
      else if (event.type === 'SNAPSHOT_END') yield { type: event.type };
      else if (event.type === 'ENTRIES' || event.type === 'CHANGED')
        yield { type: event.type, entries: (event.entries ?? []).map(toWatched) };
    }
  }

  lease(name: string, options: LeaseOptions): Promise<Lease> {
    const { namespace } = this.#options;
    const { signal } = this.#closing;
    return acquireLease({ client: this.#leases, clock: systemClock, namespace, signal }, name, options);
  }

  async holderOf(name: string): Promise<LeaseHolder | undefined> {
    const lease = await this.readLease(name);
    return lease && { holder: lease.holder, value: lease.value };
  }

  /** Like `holderOf`, with the lease's fencing token. */
  async readLease(name: string): Promise<(LeaseHolder & { readonly token: number }) | undefined> {
    const { namespace } = this.#options;
    const { lease } = await this.#callWithRetry({ type: 'LEASE_GET', lease_get: { namespace, name } });
    return lease && { holder: lease.holder, value: lease.value ?? '', token: Number(lease.token) };
  }

  /**
   * Ends the lease of another process, unless the lease has a newer token. If that process still runs, it notices at its
   * next renewal, so this is safe only if all its writes carry the lease.
   */
  async revokeLease(name: string, token: number): Promise<void> {
    const { namespace } = this.#options;
    await this.#callWithRetry({ type: 'LEASE_RELEASE', lease_release: { namespace, name, token } });
  }

  /** Aborts pending calls and releases leases. */
  close(): void {
    this.#closing.abort(new MesoError('REFUSED', 'this store is closed'));
    // The lease client stays open to send the releases.
    this.#client.close();
  }

  async *#pages(of: Pick<wire.Read, 'keys' | 'prefix'>, start?: string): AsyncGenerator<StoreEntry, void> {
    const { namespace } = this.#options;
    let after = start;
    for (;;) {
      const answer = await this.#callWithRetry({ type: 'STORE_READ', store_read: { ...of, namespace, after } });
      const { entries = [], more = false } = answer.store_entries ?? {};
      for (const { key, revision, value = new Uint8Array() } of entries)
        yield { key, value: asBuffer(value), revision: Number(revision) };
      after = entries.at(-1)?.key;
      if (!more || after === undefined) return;
    }
  }

  async #callWithRetry(call: extension.Call, timeoutMs?: number): Promise<extension.Response> {
    const { signal } = this.#closing;
    const untilMs = systemClock.now().monotonicMs + RETRY_BUDGET_MS;
    for (;;) {
      try {
        return await this.#client.callExtension(call, { signal, timeoutMs });
      } catch (error) {
        const isTooFast = error instanceof MesoError && error.code === 'OVERLOADED';
        if (!isTooFast || systemClock.now().monotonicMs > untilMs) throw error;
      }
      await pause(RATE_LIMIT_RETRY_MS, signal);
      signal.throwIfAborted();
    }
  }
}

function toWatched({ key, revision, value }: wire.Entry): WatchedEntry {
  return { key, value: value && asBuffer(value), revision: Number(revision) };
}

/** Returns a view of the same memory. */
function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function missingResultError(what: string): MesoError {
  return new MesoError('PROTOCOL', `the master's response to ${what} has no result`);
}
