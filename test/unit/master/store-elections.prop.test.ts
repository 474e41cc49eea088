// Several clients take leases and write while leaders change, messages are delayed and responses are lost. A lease
// never has two holders, and each acknowledged write is applied exactly once. If leases are revoked by mistake, their
// tokens still keep a former holder from writing.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { seededRandom } from '../../../src/base/random.js';
import { isRejection, type Rejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { acquireLease, type Lease } from '../../../src/client/lease.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { budgetedRuns } from '../../harness/random-budget.js';
import { testSeed } from '../../harness/seed.js';
import { SimulatedCluster, type SimulatedMaster, sleep } from './support/simulated-masters.js';

const SEEDS = 6;
const SIMULATED_MS = 60_000;
const CLIENTS = 4;
const REVOCATIONS = 20;
const TTL_MS = 2_000;
const NAMESPACE = 'n';
const WRITER = {};

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** One client's unreliable connection to the masters. */
class UnreliableClient {
  isCut = false;

  constructor(private readonly cluster: SimulatedCluster) {}

  async callExtension(
    call: api.Call,
    { signal, timeoutMs = 3_000 }: { signal?: AbortSignal | undefined; timeoutMs?: number | undefined } = {},
  ): Promise<api.Response> {
    const { cluster } = this;
    const lost = sleep(timeoutMs).then((): never => {
      throw new MesoError('OUTCOME_UNKNOWN', 'no answer');
    });
    const answered = (async () => {
      const isSlow = cluster.random.next() < 0.1;
      await cluster.pause(isSlow ? 1_000 : 50);
      // Any master that considers itself the leader may respond, even a deposed one.
      const master = cluster.pick(cluster.masters.filter(({ isLeading }) => isLeading));
      if (master === undefined || this.isCut) throw new MesoError('NO_LEADER', 'nobody leads');
      const answer = await answerOf(master, call);
      await cluster.pause(cluster.random.next() < 0.1 ? 1_000 : 50);
      if (this.isCut) await lost;
      return answer;
    })();
    answered.catch(() => undefined);
    lost.catch(() => undefined);
    const answer = await Promise.race([answered, lost]);
    signal?.throwIfAborted();
    return answer;
  }
}

async function answerOf({ desk }: SimulatedMaster, call: api.Call): Promise<api.Response> {
  const { lease_release: release, lease_take: take, store_read: read, store_write: write, type } = call;
  if (take !== undefined) return { type, lease: passed(await desk.takeLease(take, WRITER)) };
  if (release !== undefined) {
    passed(await desk.releaseLease(release, WRITER));
    return { type };
  }
  if (read !== undefined) return { type, store_entries: passed(await desk.read(read, WRITER)) };
  if (write !== undefined) return { type, store_written: { revision: passed(await desk.write(write, WRITER)) } };
  throw new Error(`nobody calls ${type} here`);
}

function passed<T>(answer: T | Rejection): T {
  if (isRejection(answer)) throw new MesoError(answer.code === 'conflict' ? 'REFUSED' : 'OVERLOADED', answer.message);
  return answer;
}

interface History {
  readonly holders: Map<string, Lease>;
  taken: number;
  readonly written: Set<string>;
  readonly refused: Set<string>;
}

/** Repeatedly acquires the lease, holds it for a while, and then releases it or loses the connection. */
async function hold(cluster: SimulatedCluster, holder: string, history: History): Promise<never> {
  for (;;) {
    const line = new UnreliableClient(cluster);
    const source = { client: line, clock: systemClock, namespace: NAMESPACE };
    const lease = await acquireLease(source, 'leader', { holder, ttlMs: TTL_MS, value: holder });
    for (const [name, { id, lost }] of history.holders)
      if (!lost.aborted) throw new Error(`${name} has ${id}, and ${holder} has ${lease.id}`);
    history.holders.set(holder, lease);
    history.taken += 1;
    await cluster.pause(4 * TTL_MS);
    if (cluster.random.next() < 0.5) line.isCut = true;
    else await lease.release().catch(() => undefined);
    while (!lease.lost.aborted) await sleep(100);
    history.holders.delete(holder);
  }
}

/** Repeatedly appends a word to a shared value by compare-and-set. */
async function add(cluster: SimulatedCluster, client: string, history: History): Promise<never> {
  const line = new UnreliableClient(cluster);
  for (let count = 0; ; count++) {
    const word = `${client}.${count}`;
    try {
      const read = await line.callExtension({
        type: 'STORE_READ',
        store_read: { namespace: NAMESPACE, keys: ['words'] },
      });
      const [entry] = read.store_entries?.entries ?? [];
      const value = Buffer.from(`${Buffer.from(entry?.value ?? []).toString()} ${word}`);
      const changes = [{ key: 'words', value, if_revision: entry?.revision ?? 0 }];
      await line.callExtension({ type: 'STORE_WRITE', store_write: { namespace: NAMESPACE, changes } });
      history.written.add(word);
    } catch (error) {
      if (!(error instanceof MesoError)) throw error;
      if (error.code === 'REFUSED') history.refused.add(word);
    }
    await cluster.pause(300);
  }
}

test('a lease never has two holders, and no acknowledged write is lost', async () => {
  for (const run of budgetedRuns(SEEDS)) {
    const seed = testSeed() + run;
    await simulate(seed).catch((cause: unknown) => {
      throw new Error(`The simulation failed with MESOCTL_SEED=${seed}.`, { cause });
    });
    vi.clearAllTimers();
  }
});

async function simulate(seed: number): Promise<void> {
  const cluster = new SimulatedCluster(seededRandom(seed));
  const history: History = { holders: new Map(), taken: 0, written: new Set(), refused: new Set() };
  let failure: unknown;
  const clients = Array.from({ length: CLIENTS }, (_, i) => `c${i}`);
  for (const client of clients)
    Promise.race([hold(cluster, client, history), add(cluster, client, history)]).catch((error: unknown) => {
      failure ??= error;
    });
  cluster.elect();
  for (let ms = 0; ms < SIMULATED_MS && failure === undefined;) {
    const stepMs = 500 + cluster.random.next() * 8_000;
    await vi.advanceTimersByTimeAsync(stepMs);
    ms += stepMs;
    cluster.elect();
  }
  if (failure !== undefined) throw failure;
  await vi.advanceTimersByTimeAsync(10_000);
  const written = [...history.written];
  const last = cluster.masters.find(({ isLeading }) => isLeading);
  const reading = last?.desk.read({ namespace: NAMESPACE, keys: ['words'] }, WRITER);
  await vi.advanceTimersByTimeAsync(1_000);
  const page = passed(await (reading as NonNullable<typeof reading>));
  const words = Buffer.from(page.entries?.[0]?.value ?? [])
    .toString()
    .trim()
    .split(' ');
  expect(new Set(words).size).toBe(words.length);
  const known = new Set(words);
  expect(written.filter((word) => !known.has(word))).toEqual([]);
  expect([...history.refused].filter((word) => known.has(word))).toEqual([]);
  expect(written.length).toBeGreaterThan(20);
  expect(history.taken).toBeGreaterThan(3);
  cluster.close();
}

/** Reads a list once for each lease, and then extends it without compare-and-set, so only the lease protects it. */
async function addAsHolder(cluster: SimulatedCluster, holder: string, written: Set<string>, isFenced: boolean) {
  const line = new UnreliableClient(cluster);
  const source = { client: line, clock: systemClock, namespace: NAMESPACE };
  for (let count = 0; ;) {
    const lease = await acquireLease(source, 'leader', { holder, ttlMs: TTL_MS, value: holder });
    try {
      const store_read = { namespace: NAMESPACE, keys: ['words'] };
      const { store_entries } = await line.callExtension({ type: 'STORE_READ', store_read });
      let text = Buffer.from(store_entries?.entries?.[0]?.value ?? []).toString();
      while (!lease.lost.aborted) {
        const word = `${holder}.${count++}`;
        text += ` ${word}`;
        const changes = [{ key: 'words', value: Buffer.from(text) }];
        const store_write = { namespace: NAMESPACE, changes, lease: isFenced ? lease.id : undefined };
        await line.callExtension({ type: 'STORE_WRITE', store_write });
        written.add(word);
      }
    } catch (error) {
      if (!(error instanceof MesoError)) throw error;
      await lease.release().catch(() => undefined);
    }
  }
}

/** Revokes the lease of a running holder every few seconds. Returns the acknowledged words that the list lacks. */
async function simulateRevocations(seed: number, isFenced: boolean): Promise<readonly string[]> {
  const cluster = new SimulatedCluster(seededRandom(seed));
  const written = new Set<string>();
  for (let i = 0; i < CLIENTS; i++) void addAsHolder(cluster, `c${i}`, written, isFenced);
  cluster.elect();
  for (let round = 0; round < REVOCATIONS; round++) {
    await vi.advanceTimersByTimeAsync(500 + cluster.random.next() * 3_000);
    const key = { namespace: NAMESPACE, name: 'leader' };
    const desk = cluster.leader?.desk;
    desk
      ?.holderOf(key)
      .then((lease) => lease && desk.releaseLease({ ...key, token: lease.token }, WRITER))
      .catch(() => undefined);
    if (cluster.random.next() < 0.2) cluster.elect();
  }
  await vi.advanceTimersByTimeAsync(10_000);
  const acknowledged = [...written];
  const reading = cluster.leader?.desk.read({ namespace: NAMESPACE, keys: ['words'] }, WRITER);
  await vi.advanceTimersByTimeAsync(1_000);
  const page = passed(await (reading as NonNullable<typeof reading>));
  vi.clearAllTimers();
  cluster.close();
  expect(new Set(acknowledged.map((word) => word.split('.')[0])).size).toBeGreaterThan(1);
  const words = String(Buffer.from(page.entries?.[0]?.value ?? [])).split(' ');
  return acknowledged.filter((word) => !words.includes(word));
}

test('a holder whose lease was revoked by mistake overwrites no acknowledged write', async () => {
  for (const run of budgetedRuns(Number(process.env.MESOCTL_SEEDS ?? SEEDS))) {
    const seed = testSeed() + run;
    expect(await simulateRevocations(seed, true), `MESOCTL_SEED=${seed}`).toEqual([]);
  }
});

test('the simulation of revocations detects writes that do not carry the lease', async () => {
  expect(await simulateRevocations(1, false)).not.toEqual([]);
});
