/**
 * Watching the holder's port causes no takeover that the lease's TTL alone would not. The election, the port watch, the
 * lease client and the masters' store are real. Time and the network are simulated.
 */
import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { MesoError } from '../../../src/base/error.js';
import { seededRandom } from '../../../src/base/random.js';
import { isRejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { acquireLease, type LeaseSource } from '../../../src/client/lease.js';
import type { Address } from '../../../src/net/address.js';
import { Leadership, type LeadershipOptions } from '../../../src/services/shell/leadership.js';
import { silentLogger } from '../http/fixture.js';
import { SimulatedCluster, sleep } from '../master/support/simulated-masters.js';

const hosts = vi.hoisted(() => new Map<string, { dial(): unknown }>());
vi.mock('../../../src/net/dial.js', async (importOriginal) => ({
  ...(await importOriginal<object>()),
  dial: ({ host }: Address) => hosts.get(host)?.dial(),
}));
// Jitter and the heap's size would differ between the two runs that a test compares.
vi.mock('../../../src/base/system/random.js', async (importOriginal) => ({
  ...(await importOriginal<object>()),
  systemRandom: { next: () => 0.5 },
}));
vi.mock('../../../src/services/shell/heap-size.js', () => ({
  freeEndedTerm: async () => undefined,
  pauseGraceMs: () => 0,
  usedHeapMb: () => 0,
}));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const NAMESPACE = 'services';
const WRITER = {};
/** Outages below, around and above the TTL of 5 s. */
const OUTAGES_MS = [300, 2_000, 3_000, 1_000, 4_500, 7_000, 500, 2_500, 30_000, 1_500];
const PAUSE_MS = 4_000;

/** What a host's peers observe during an outage. */
interface Outage {
  /** The outcome of a new connection: accepted by the kernel, no response, or an error code. */
  readonly connect: 'accepted' | 'silent' | `E${string}`;
  /** How established connections end when the outage begins: closed in order, or with an error code. */
  readonly drop?: 'closed' | `E${string}`;
  /** Whether calls to the masters are sent after the outage, instead of being lost. */
  readonly delaysCalls?: boolean;
}

class FakeSocket extends EventEmitter {
  #timer: NodeJS.Timeout | undefined;

  setTimeout(ms: number, onTimeout?: () => void): this {
    clearTimeout(this.#timer);
    if (ms > 0 && onTimeout !== undefined) this.#timer = setTimeout(onTimeout, ms);
    return this;
  }

  resume(): void {}

  destroy(code?: string): void {
    this.setTimeout(0);
    if (code !== undefined) this.emit('error', Object.assign(new Error(code), { code }));
    this.emit('close');
  }
}

class Host {
  #outage: Outage | undefined;
  #recovered = Promise.resolve();
  readonly #connections = new Set<FakeSocket>();

  constructor(private readonly cluster: SimulatedCluster) {}

  suffer(outage: Outage, ms: number): void {
    this.#outage = outage;
    this.#recovered = sleep(ms).then(() => {
      this.#outage = undefined;
    });
    if (outage.drop !== undefined)
      for (const socket of this.#connections) socket.destroy(outage.drop === 'closed' ? undefined : outage.drop);
  }

  dial(): FakeSocket {
    const socket = new FakeSocket().once('close', () => this.#connections.delete(socket));
    void sleep(1).then(() => {
      const outcome = this.#outage?.connect ?? 'accepted';
      if (outcome === 'accepted') this.#connections.add(socket) && socket.emit('connect');
      else if (outcome !== 'silent') socket.destroy(outcome);
    });
    return socket;
  }

  /** Returns the leader's store, once a call from this host has reached it. */
  async reachLeader() {
    if (this.#outage?.delaysCalls === true) await this.#recovered;
    if (this.#outage !== undefined) throw new MesoError('NO_MASTER', 'cannot reach any master');
    return assertPresent(this.cluster.leader, 'a master leads').desk;
  }
}

function storeOf(host: Host, onRevoke: () => boolean): LeadershipOptions['store'] {
  const client: LeaseSource['client'] = {
    async callExtension({ lease_take: take, type }) {
      const lease = await (await host.reachLeader()).takeLease(assertPresent(take, 'no term releases'), WRITER);
      if (isRejection(lease)) throw new MesoError('REFUSED', lease.message);
      return { type, lease };
    },
  };
  return {
    lease: (name, options) => acquireLease({ client, clock: systemClock, namespace: NAMESPACE }, name, options),
    async readLease(name) {
      const lease = await (await host.reachLeader()).holderOf({ namespace: NAMESPACE, name });
      return lease && { holder: lease.holder, value: lease.value ?? '', token: Number(lease.token) };
    },
    async revokeLease(name, token) {
      if (onRevoke()) await (await host.reachLeader()).releaseLease({ namespace: NAMESPACE, name, token }, WRITER);
    },
  };
}

/** Subjects the current holder to each outage in turn. Without `mayRevoke`, only the TTL ends a lease. */
async function simulate(outage: Outage, outagesMs: readonly number[], mayRevoke: boolean) {
  const cluster = new SimulatedCluster(seededRandom(1));
  const over = new AbortController();
  const terms: { readonly holder: string; readonly atMs: number }[] = [];
  const startMs = performance.now();
  let revocations = 0;
  cluster.elect();
  await vi.advanceTimersByTimeAsync(100);
  for (const [at, holder] of ['m1', 'm2', 'm3'].entries()) {
    const host = new Host(cluster);
    hosts.set(holder, host);
    void new Leadership({
      store: storeOf(host, () => ++revocations > 0 && mayRevoke),
      holder,
      address: { host: holder, port: 8080 },
      delayMs: 200 * at,
      logger: silentLogger,
      signal: over.signal,
      lead: ({ lost }) => {
        terms.push({ holder, atMs: performance.now() - startMs });
        return new Promise((_, reject) => lost.addEventListener('abort', () => reject(lost.reason)));
      },
    }).run();
  }
  await vi.advanceTimersByTimeAsync(PAUSE_MS);
  for (const ms of outagesMs) {
    (hosts.get(terms.at(-1)?.holder ?? '') as Host).suffer(outage, ms);
    await vi.advanceTimersByTimeAsync(ms + PAUSE_MS);
  }
  over.abort();
  vi.clearAllTimers();
  cluster.close();
  return { revocations, terms };
}

it.each<readonly [string, Outage]>([
  ['a scheduler whose event loop stalls', { connect: 'accepted', delaysCalls: true }],
  ['a scheduler that closes idle connections and stalls', { connect: 'accepted', drop: 'closed', delaysCalls: true }],
  ['a scheduler whose accept queue is full', { connect: 'silent', drop: 'closed', delaysCalls: true }],
  ['a scheduler that resets the connections beyond its accept queue', { connect: 'ECONNRESET', drop: 'closed' }],
  ['a flapping link that drops packets', { connect: 'silent' }],
  ['a flapping link that resets connections', { connect: 'silent', drop: 'ECONNRESET' }],
  ['a flapping link whose router reports the host as unreachable', { connect: 'EHOSTUNREACH', drop: 'ETIMEDOUT' }],
  ['a flapping link without a route', { connect: 'ENETUNREACH', drop: 'ECONNRESET' }],
])('%s has the same takeovers as with the TTL alone', async (_, outage) => {
  const { revocations, terms } = await simulate(outage, OUTAGES_MS, true);
  expect(revocations).toBe(0);
  expect(terms).toEqual((await simulate(outage, OUTAGES_MS, false)).terms);
  expect(terms.length).toBeGreaterThan(1);
});

it('a port that closes and then refuses connections ends the lease before its TTL', async () => {
  const exit: Outage = { connect: 'ECONNREFUSED', drop: 'closed' };
  const delayMsOf = async (mayRevoke: boolean) =>
    ((await simulate(exit, [10_000], mayRevoke)).terms[1]?.atMs ?? Number.NaN) - PAUSE_MS;
  expect(await delayMsOf(true)).toBeLessThan(1_000);
  expect(await delayMsOf(false)).toBeGreaterThan(4_000);
});
