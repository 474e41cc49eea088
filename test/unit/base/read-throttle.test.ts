import { PassThrough } from 'node:stream';
import { setImmediate as nextTick } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { deferReadIfBusy, READ_TIME_PER_TICK_MS } from '../../../src/base/system/read-throttle.js';

let nowMs = 0;
beforeEach(() => void vi.spyOn(performance, 'now').mockImplementation(() => nowMs));
afterEach(() => void vi.restoreAllMocks());

/** Returns a throttled stream that logs its events, and spends `costMs` on each chunk. */
function open(log: string[], costMs: number): PassThrough {
  const stream = new PassThrough();
  stream.on('end', () => log.push('end'));
  return stream.on('data', (chunk: Buffer) => {
    if (deferReadIfBusy(stream, chunk, () => stream.resume())) return;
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
