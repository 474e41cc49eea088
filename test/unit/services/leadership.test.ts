/** A lease holder that cannot schedule retries with exponential backoff. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Lease } from '../../../src/client/store.js';
import { Leadership } from '../../../src/services/shell/leadership.js';
import { silentLogger } from '../http/fixture.js';
import { newLease } from './memory-store.js';

it('a term that fails immediately does not reset the backoff', async () => {
  const over = new AbortController();
  const lease = { lost: new AbortController().signal, release: () => Promise.resolve() } as unknown as Lease;
  const pauses: number[] = [];
  const warn = (fields: object) => {
    if (pauses.push((fields as { readonly retryInMs: number }).retryInMs) === 4) over.abort();
  };
  await new Leadership({
    store: { lease: () => Promise.resolve(lease), holderOf: () => Promise.resolve(undefined) },
    holder: 'm1',
    address: { host: '127.0.0.1', port: 1 },
    delayMs: 0,
    logger: { ...silentLogger, warn },
    signal: over.signal,
    lead: () => Promise.reject(new MesoError('NOT_AUTHENTICATED', 'the master wants to know who you are')),
  }).run();
  expect(pauses[0]).toBeLessThanOrEqual(250);
  expect(pauses[3]).toBeGreaterThanOrEqual(1_000);
});

it("drops the scheduler's address when the masters have not confirmed it for five seconds", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const over = new AbortController();
  const answers = [{ holder: 'm2', value: 'm2:8080' }];
  const leadership = new Leadership({
    store: {
      lease: () => new Promise(() => undefined),
      holderOf: async () => answers.shift() ?? Promise.reject(new MesoError('NO_LEADER', 'cut off')),
    },
    holder: 'm1',
    address: { host: 'm1', port: 8080 },
    delayMs: 0,
    logger: silentLogger,
    signal: over.signal,
    lead: () => Promise.resolve(),
  });
  void leadership.run();
  await vi.advanceTimersByTimeAsync(4_000);
  expect(leadership.holder).toEqual({ host: 'm2', port: 8080 });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(leadership.holder).toBeUndefined();
  over.abort();
});

it('asks for a longer lease after repeated losses, and for the usual one after a long term', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const over = new AbortController();
  const termsMs = [30_000, 30_000, 30_000, 30_000, 3_600_000];
  const ttls: number[] = [];
  const leadership = new Leadership({
    store: {
      lease: (_, { ttlMs }) => {
        ttls.push(ttlMs);
        return Promise.resolve({ ...newLease(), lost: AbortSignal.abort() });
      },
      holderOf: () => Promise.resolve(undefined),
    },
    holder: 'm1',
    address: { host: 'm1', port: 8080 },
    delayMs: 0,
    logger: silentLogger,
    signal: over.signal,
    lead: async () => {
      await new Promise((resolve) => setTimeout(resolve, termsMs.shift() ?? 86_400_000));
      throw new MesoError('NOT_LEADER', 'lost the scheduler lease');
    },
  });
  void leadership.run();
  await vi.advanceTimersByTimeAsync(2 * 3_600_000);
  over.abort();
  expect(ttls).toEqual([5_000, 5_000, 10_000, 20_000, 20_000, 5_000]);
});
