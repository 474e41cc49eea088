import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTick } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import {
  afterDeferredReads,
  countDeferredReads,
  deferReadIfBusy,
  READ_TIME_PER_TICK_MS,
  takeUndeliveredInput,
} from '../../../src/base/system/read-throttle.js';
import { DEFAULT_LINK_LIMITS } from '../../../src/daemon/link/link-protocol.js';
import { RecordConnection } from '../../../src/daemon/link/record-connection.js';

let nowMs = 0;
beforeEach(() => void vi.spyOn(performance, 'now').mockImplementation(() => nowMs));
afterEach(() => void vi.restoreAllMocks());

/** Returns a throttled stream that logs its events, and spends `costMs` on each chunk. */
function open(log: string[], costMs: number): PassThrough {
  const stream = new PassThrough();
  stream.on('end', () => log.push('end'));
  return stream.on('data', (chunk: Buffer) => {
    if (deferReadIfBusy(stream, chunk, 0, () => stream.resume())) return;
    nowMs += costMs;
    log.push(chunk.toString());
  });
}

it('delivers input immediately while the budget lasts', async () => {
  const log: string[] = [];
  const streams = [open(log, READ_TIME_PER_TICK_MS - 1), open(log, 1), open(log, 0)];
  await nextTick();
  for (const [at, stream] of streams.entries()) stream.write(`${at}`);
  expect(log).toEqual(['0', '1']);
  await nextTick();
  expect(log).toEqual(['0', '1', '2']);
});

it('spends one budget in each tick, and serves a busy sender after those that have waited', async () => {
  const log: string[] = [];
  const streams = Array.from({ length: 4 }, () => open(log, READ_TIME_PER_TICK_MS));
  await nextTick();
  for (const [at, stream] of streams.entries()) stream.write(`${at}`);
  const ticks = [log.splice(0)];
  for (let tick = 0; tick < 4; tick++) {
    await nextTick();
    if (tick === 0) streams[0]?.write('again');
    ticks.push(log.splice(0));
  }
  expect(ticks).toEqual([['0'], ['1'], ['2'], ['3'], ['again']]);
});

it('delivers deferred input in order, before the end of the stream', async () => {
  const log: string[] = [];
  const stream = open(log, READ_TIME_PER_TICK_MS);
  await nextTick();
  for (const text of ['a', 'b', 'c']) stream.write(text);
  await new Promise((resolve) => stream.end().once('close', resolve));
  expect(log).toEqual(['a', 'b', 'c', 'end']);
});

it('counts waiting sockets, and runs a later event after all their input', async () => {
  const log: string[] = [];
  const streams = [open(log, READ_TIME_PER_TICK_MS), open(log, READ_TIME_PER_TICK_MS)];
  await nextTick();
  for (const [at, stream] of streams.entries()) for (const text of 'ab') stream.write(`${at}${text}`);
  expect(countDeferredReads()).toBe(2);
  expect(await new Promise((resolve) => afterDeferredReads(() => resolve(log.join())))).toBe('0a,0b,1a,1b');
  expect(countDeferredReads()).toBe(0);
});

it('takes every chunk of undelivered input', () => {
  const stream = new PassThrough();
  for (const text of ['ab', 'cd', 'ef']) stream.push(text);
  expect([takeUndeliveredInput(stream), takeUndeliveredInput(stream)].map(String)).toEqual(['abcdef', '']);
});

it('a link defers only the chunk that completes a record, and delivers it if the socket then fails', async () => {
  const log: string[] = [];
  const socket = Object.assign(new PassThrough(), { setTimeout: vi.fn(), setNoDelay: vi.fn(), setKeepAlive: vi.fn() });
  const link = new RecordConnection({
    socket: socket as unknown as Socket,
    head: Buffer.alloc(0),
    limits: DEFAULT_LINK_LIMITS,
    clock: systemClock,
    isThrottled: true,
    observer: { onPayload: (payload) => log.push(payload.toString()), onClosed: (_, detail) => log.push(detail) },
  });
  await nextTick();
  socket.write('3\na');
  nowMs += READ_TIME_PER_TICK_MS;
  socket.write('b');
  expect(countDeferredReads()).toBe(0);
  socket.write('c');
  expect(countDeferredReads()).toBe(1);
  socket.destroy(new Error('EPIPE'));
  await nextTick();
  expect([link.isClosed, log]).toEqual([true, ['abc', 'EPIPE']]);
});
