/**
 * Refuse filters (src/wire/proto/DESIGN.md#offers-and-filters): "until time t, do not offer client C any subset of
 * these resources on agent A". A client is a framework under one role. Filters are stored in typed-array columns, with
 * a hash on (client, agent), a list per client and a heap by expiry. A large cluster can hold millions, and objects
 * would use ten times the memory.
 *
 * Invariant: a live filter is in one bucket, in its client's list and in the heap. Removal unlinks it from the bucket
 * and list immediately. It leaves the heap when popped, or when removed entries outnumber live ones.
 */

import { Heap } from '../../base/heap.js';
import type { Resources } from '../resources/resources.js';

const NONE = -1;
const INITIAL_CAPACITY = 256;

/** The decline that created a filter. Used only by `explain`. */
export interface DeclineRecord {
  readonly atMs: number;
  /** The caller's sequence number of the declined offer. */
  readonly offer: number;
}

/** A decline filter that blocks an offer. */
export interface BlockingFilter {
  readonly untilMs: number;
  /** The decline that created the filter, if it was recorded. */
  readonly decline: DeclineRecord | undefined;
}

/** Filter ids, ordered by the expiry times in the `untilMs` column. */
class ExpiryHeap extends Heap<number> {
  constructor(public untilMs: Float64Array) {
    super();
  }

  protected isBefore(a: number, b: number): boolean {
    return (this.untilMs[a] ?? 0) < (this.untilMs[b] ?? 0);
  }
}

export class RefuseFilters {
  #client = new Int32Array(INITIAL_CAPACITY);
  #agent = new Int32Array(INITIAL_CAPACITY);
  #untilMs = new Float64Array(INITIAL_CAPACITY);
  /** Decline time and offer number of filter i, at 2i and 2i + 1. An offer of -1 is unknown. Allocated on first use. */
  #declines: Float64Array<ArrayBuffer> | undefined;
  #refused: (Resources | undefined)[] = [];
  #nextInBucket = new Int32Array(INITIAL_CAPACITY);
  #nextOfClient = new Int32Array(INITIAL_CAPACITY);
  #previousOfClient = new Int32Array(INITIAL_CAPACITY);
  #buckets = new Int32Array(INITIAL_CAPACITY).fill(NONE);
  readonly #firstOfClient: number[] = [];
  readonly #countOfAgent: number[] = [];
  readonly #countOfClient: number[] = [];
  readonly #heap = new ExpiryHeap(this.#untilMs);
  #free: number[] = [];
  #used = 0;
  #live = 0;

  /** Number of live filters. */
  get size(): number {
    return this.#live;
  }

  /** Returns the client's number of live filters. */
  countOf(client: number): number {
    return this.#countOfClient[client] ?? 0;
  }

  /** Allocated length of the columns, which determines memory use. */
  get capacity(): number {
    return this.#client.length;
  }

  /** Adds a filter. If one filter covers another in both resources and duration, only the covering one is kept. */
  add(client: number, agent: number, refused: Resources, untilMs: number, decline?: DeclineRecord): void {
    for (let id = this.#first(client, agent); id !== NONE;) {
      const next = this.#nextMatch(id, client, agent);
      if ((this.#untilMs[id] ?? 0) <= untilMs && refused.contains(this.#resourcesOf(id))) this.#remove(id);
      else if ((this.#untilMs[id] ?? 0) >= untilMs && this.#resourcesOf(id).contains(refused)) return;
      id = next;
    }
    const id = this.#insert(client, agent, refused, untilMs);
    if (decline !== undefined || this.#declines !== undefined) this.#record(id, decline);
  }

  /**
   * Returns whether a filter of `client` on `agent` contains `candidate`. The caller must remove expired filters first.
   */
  blocks(client: number, agent: number, candidate: Resources): boolean {
    for (let id = this.#first(client, agent); id !== NONE; id = this.#nextMatch(id, client, agent))
      if (this.#resourcesOf(id).contains(candidate)) return true;
    return false;
  }

  /** Returns the latest-expiring filter of `client` on `agent` that blocks `candidate` at `nowMs`, if any. */
  findBlocking(client: number, agent: number, candidate: Resources, nowMs: number): BlockingFilter | undefined {
    let longest = NONE;
    for (let id = this.#first(client, agent); id !== NONE; id = this.#nextMatch(id, client, agent)) {
      const isLonger = this.#endOf(id) > (longest === NONE ? nowMs : this.#endOf(longest));
      if (isLonger && this.#resourcesOf(id).contains(candidate)) longest = id;
    }
    return longest === NONE ? undefined : { untilMs: this.#endOf(longest), decline: this.#declineOf(longest) };
  }

  /**
   * Removes up to `limit` filters that expired by `nowMs`, calling `onExpired` for each. Returns whether no expired
   * filter remains.
   */
  expire(nowMs: number, onExpired: (client: number, agent: number) => void, limit = Number.POSITIVE_INFINITY): boolean {
    for (let dropped = 0; this.#heap.size > 0; dropped++) {
      const id = this.#heap.first ?? 0;
      const isLive = this.#refused[id] !== undefined;
      if (isLive && (this.#untilMs[id] ?? 0) > nowMs) return true;
      if (dropped >= limit) return false;
      this.#heap.pop();
      if (isLive) {
        onExpired(this.#client[id] ?? 0, this.#agent[id] ?? 0);
        this.#unlink(id);
      }
      this.#free.push(id);
    }
    return true;
  }

  removeClient(client: number): void {
    for (let id = this.#firstOfClient[client] ?? NONE; id !== NONE;) {
      const next = this.#nextOfClient[id] ?? NONE;
      this.#remove(id);
      id = next;
    }
  }

  /** Removes all filters on `agent`. `clients` is an upper bound on the client numbers in use. */
  removeAgent(agent: number, clients: number): void {
    for (let client = 0; client < clients && this.#isFiltered(agent); client++) {
      if ((this.#firstOfClient[client] ?? NONE) === NONE) continue;
      for (let id = this.#first(client, agent); id !== NONE;) {
        const next = this.#nextMatch(id, client, agent);
        this.#remove(id);
        id = next;
      }
    }
  }

  #isFiltered(agent: number): boolean {
    return (this.#countOfAgent[agent] ?? 0) > 0;
  }

  #resourcesOf(id: number): Resources {
    return this.#refused[id] as Resources;
  }

  #endOf(id: number): number {
    return this.#untilMs[id] ?? 0;
  }

  #record(id: number, decline: DeclineRecord | undefined): void {
    this.#declines ??= new Float64Array(2 * this.#client.length).fill(NONE);
    this.#declines[2 * id] = decline?.atMs ?? NONE;
    this.#declines[2 * id + 1] = decline?.offer ?? NONE;
  }

  #declineOf(id: number): DeclineRecord | undefined {
    const offer = this.#declines?.[2 * id + 1] ?? NONE;
    return offer === NONE ? undefined : { atMs: this.#declines?.[2 * id] ?? 0, offer };
  }

  #bucketOf(client: number, agent: number): number {
    let hash = Math.imul(client + 1, 0x9e3779b1) ^ Math.imul(agent + 1, 0x85ebca6b);
    hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
    return (hash ^ (hash >>> 13)) & (this.#buckets.length - 1);
  }

  #first(client: number, agent: number): number {
    return this.#match(this.#buckets[this.#bucketOf(client, agent)] ?? NONE, client, agent);
  }

  #nextMatch(id: number, client: number, agent: number): number {
    return this.#match(this.#nextInBucket[id] ?? NONE, client, agent);
  }

  #match(from: number, client: number, agent: number): number {
    let id = from;
    while (id !== NONE && (this.#client[id] !== client || this.#agent[id] !== agent))
      id = this.#nextInBucket[id] ?? NONE;
    return id;
  }

  #insert(client: number, agent: number, refused: Resources, untilMs: number): number {
    const id = this.#free.pop() ?? this.#used++;
    if (id >= this.#client.length) this.#grow();
    this.#client[id] = client;
    this.#agent[id] = agent;
    this.#untilMs[id] = untilMs;
    this.#refused[id] = refused;
    this.#linkBucket(id);
    const first = this.#firstOfClient[client] ?? NONE;
    this.#nextOfClient[id] = first;
    this.#previousOfClient[id] = NONE;
    if (first !== NONE) this.#previousOfClient[first] = id;
    this.#firstOfClient[client] = id;
    this.#countOfAgent[agent] = (this.#countOfAgent[agent] ?? 0) + 1;
    this.#countOfClient[client] = this.countOf(client) + 1;
    this.#live++;
    this.#heap.push(id);
    return id;
  }

  #linkBucket(id: number): void {
    const bucket = this.#bucketOf(this.#client[id] ?? 0, this.#agent[id] ?? 0);
    this.#nextInBucket[id] = this.#buckets[bucket] ?? NONE;
    this.#buckets[bucket] = id;
  }

  /** Unlinks a filter and leaves a tombstone in the heap. */
  #remove(id: number): void {
    this.#unlink(id);
    if (this.#heap.size > 2 * this.#live + INITIAL_CAPACITY) this.#dropDead();
  }

  #unlink(id: number): void {
    const client = this.#client[id] ?? 0;
    const agent = this.#agent[id] ?? 0;
    const bucket = this.#bucketOf(client, agent);
    const after = this.#nextInBucket[id] ?? NONE;
    if (this.#buckets[bucket] === id) this.#buckets[bucket] = after;
    else {
      let before = this.#buckets[bucket] ?? NONE;
      while (this.#nextInBucket[before] !== id) before = this.#nextInBucket[before] ?? NONE;
      this.#nextInBucket[before] = after;
    }
    const next = this.#nextOfClient[id] ?? NONE;
    const previous = this.#previousOfClient[id] ?? NONE;
    if (previous === NONE) this.#firstOfClient[client] = next;
    else this.#nextOfClient[previous] = next;
    if (next !== NONE) this.#previousOfClient[next] = previous;
    this.#refused[id] = undefined;
    this.#countOfAgent[agent] = (this.#countOfAgent[agent] ?? 0) - 1;
    this.#countOfClient[client] = this.countOf(client) - 1;
    this.#live--;
  }

  #grow(): void {
    const capacity = this.#client.length * 2;
    this.#client = grown(this.#client, capacity);
    this.#agent = grown(this.#agent, capacity);
    this.#nextInBucket = grown(this.#nextInBucket, capacity);
    this.#nextOfClient = grown(this.#nextOfClient, capacity);
    this.#previousOfClient = grown(this.#previousOfClient, capacity);
    const untilMs = new Float64Array(capacity);
    untilMs.set(this.#untilMs);
    this.#untilMs = untilMs;
    this.#heap.untilMs = untilMs;
    if (this.#declines !== undefined) {
      const declines = new Float64Array(2 * capacity).fill(NONE);
      declines.set(this.#declines);
      this.#declines = declines;
    }
    this.#buckets = new Int32Array(capacity).fill(NONE);
    for (let id = 0; id < this.#refused.length; id++) if (this.#refused[id] !== undefined) this.#linkBucket(id);
  }

  #dropDead(): void {
    this.#heap.retain((id) => {
      const isLive = this.#refused[id] !== undefined;
      if (!isLive) this.#free.push(id);
      return isLive;
    });
  }
}

function grown(column: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> {
  const out = new Int32Array(length);
  out.set(column);
  return out;
}
