import { afterEach, expect, test } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { Dialer } from '../../../../src/raft/transport/dialer.js';
import { DEFAULT_TRANSPORT_LIMITS } from '../../../../src/raft/transport/peer-protocol.js';
import { closeAll, listenRaw, until } from './fixture.js';

const LIMITS = { ...DEFAULT_TRANSPORT_LIMITS, reconnectMinMs: 1, reconnectMaxMs: 3_600_000 };
const dialers: Dialer[] = [];

function dialerTo(
  address: string,
  loopbackReconnectMaxMs = LIMITS.reconnectMaxMs,
): { readonly dialer: Dialer; readonly seen: string[] } {
  const seen: string[] = [];
  const dialer = new Dialer({
    address,
    limits: { ...LIMITS, loopbackReconnectMaxMs },
    random: seededRandom(1),
    onSocket: (socket) => {
      seen.push('connected');
      socket.destroy();
    },
    onFailed: (detail) => seen.push(detail),
  });
  dialers.push(dialer);
  return { dialer, seen };
}

afterEach(async () => {
  for (const dialer of dialers.splice(0)) dialer.stop();
  await closeAll();
});

test('retryNow cuts a long backoff short', async () => {
  const { address } = await listenRaw(() => undefined);
  const { dialer, seen } = dialerTo(address);
  for (let i = 0; i < 40; i++) dialer.scheduleRetry('failed');
  dialer.retryNow();
  await until('the attempt', () => seen.length > 0);
  expect(seen).toEqual(['connected']);
});

test('retryNow does nothing after a rejection or a self-connection', async () => {
  const { address } = await listenRaw(() => undefined);
  const refused = dialerTo(address);
  refused.dialer.scheduleRetry('refused');
  const self = dialerTo(address);
  self.dialer.scheduleRetry('self');
  for (const { dialer } of [refused, self]) dialer.retryNow();
  const other = dialerTo(address);
  other.dialer.scheduleRetry('was-healthy');
  await until('one that is armed later', () => other.seen.length > 0);
  expect([...refused.seen, ...self.seen]).toEqual([]);
});

test('a healthy connection resets the backoff', async () => {
  const { address } = await listenRaw(() => undefined);
  const { dialer, seen } = dialerTo(address);
  for (let i = 0; i < 40; i++) dialer.scheduleRetry('failed');
  dialer.scheduleRetry('was-healthy');
  await until('the attempt', () => seen.length > 0);
});

test('the backoff for a loopback address has its own limit', async () => {
  const { address } = await listenRaw(() => undefined);
  const { dialer, seen } = dialerTo(address, 1);
  for (let i = 0; i < 40; i++) dialer.scheduleRetry('failed');
  await until('the attempt', () => seen.length > 0);
});

test('connection failures are reported and retried', async () => {
  const { address, server } = await listenRaw(() => undefined);
  await new Promise((resolve) => server.close(resolve));
  const { dialer, seen } = dialerTo(address);
  dialer.start();
  await until('three attempts', () => seen.length === 3);
  expect(seen[0]).toContain('ECONNREFUSED');
});

test('an unresolvable host name is reported as a DNS error', async () => {
  const { dialer, seen } = dialerTo('no-such-host.invalid:1');
  dialer.start();
  await until('the failure', () => seen.length > 0);
  expect(seen[0]).toMatch(/ENOTFOUND|EAI_AGAIN/);
});

test('a stopped dialer invokes no callbacks', async () => {
  const { address } = await listenRaw(() => undefined);
  const stopped = dialerTo(address);
  stopped.dialer.start();
  stopped.dialer.stop();
  const other = dialerTo(address);
  other.dialer.start();
  await until('one that was started later', () => other.seen.length > 0);
  expect(stopped.seen).toEqual([]);
});
