/** How a services process competes for the lease, and how a standby finds the holder and notices its exit. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Lease } from '../../../src/client/store.js';
import type { Address } from '../../../src/net/address.js';
import { Leadership } from '../../../src/services/shell/leadership.js';
import { waitForExit } from '../../../src/services/shell/process-watch.js';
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
    store: { lease: () => Promise.resolve(lease), readLease: () => Promise.resolve(undefined) },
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
      readLease: async () => answers.shift() ?? Promise.reject(new MesoError('NO_LEADER', 'cut off')),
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
      readLease: () => Promise.resolve(undefined),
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

async function listenAsHolder() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const accept = async () => ((await once(server, 'connection')) as [Socket])[0];
  return { accept, server, address: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } };
}

it('a standby revokes the lease of a holder that has exited, and then tries to acquire it at once', async () => {
  const { accept, address, server } = await listenAsHolder();
  const over = new AbortController();
  onTestFinished(() => over.abort());
  const events: unknown[] = [];
  const retried = Promise.withResolvers<void>();
  void new Leadership({
    store: {
      lease: (_, { retrySignal }) => {
        retrySignal?.().addEventListener('abort', () => retried.resolve(void events.push('retry')));
        return new Promise(() => undefined);
      },
      readLease: async () => ({ holder: 'm2', value: `127.0.0.1:${address.port}`, token: 7 }),
      revokeLease: async (...call) => void events.push(call),
    },
    holder: 'm1',
    address: { host: 'm1', port: 8080 },
    delayMs: 0,
    logger: silentLogger,
    signal: over.signal,
    lead: () => Promise.resolve(),
  }).run();
  const connection = await accept();
  server.close();
  connection.destroy();
  await retried.promise;
  expect(events).toEqual([['scheduler', 7], 'retry']);
});

it('a standby stops forwarding to a holder that has exited, and asks for its successor at once', async () => {
  const { accept, address, server } = await listenAsHolder();
  const over = new AbortController();
  onTestFinished(() => over.abort());
  const revoked = Promise.withResolvers<Address | undefined>();
  const successor = await listenAsHolder();
  let lease = { holder: 'm2', value: `127.0.0.1:${address.port}`, token: 7 };
  const leadership: Leadership = new Leadership({
    store: {
      lease: () => new Promise(() => undefined),
      readLease: async () => lease,
      async revokeLease() {
        lease = { holder: 'm3', value: `127.0.0.1:${successor.address.port}`, token: 8 };
        revoked.resolve(leadership.holder);
      },
    },
    holder: 'm1',
    address: { host: 'm1', port: 8080 },
    delayMs: 0,
    logger: silentLogger,
    signal: over.signal,
    lead: () => Promise.resolve(),
  });
  void leadership.run();
  const connection = await accept();
  expect(leadership.holder).toEqual(address);
  server.close();
  connection.destroy();
  expect(await revoked.promise).toBeUndefined();
  await setImmediate();
  expect(leadership.holder).toEqual(successor.address);
});

it('a process that closes idle connections has not exited', async () => {
  const { accept, address } = await listenAsHolder();
  const over = new AbortController();
  const hasExited = waitForExit(address, over.signal);
  (await accept()).end();
  (await accept()).resetAndDestroy();
  const third = await accept();
  over.abort();
  expect(await hasExited).toBe(false);
  await once(third.resume(), 'close');
});

it('a port that has never accepted a connection, as behind a firewall, does not count as an exit', async () => {
  const { accept, address, server } = await listenAsHolder();
  await once(server.close(), 'close');
  const over = new AbortController();
  const hasExited = waitForExit(address, over.signal);
  // The watch has connected first, so it has been refused by the time that this connection is.
  await once(connect(address), 'error');
  server.listen(address.port, address.host);
  expect(await Promise.race([hasExited, accept().then(() => 'connected')])).toBe('connected');
  over.abort();
});
