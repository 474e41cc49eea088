// Tests how many registrations the queue admits per event-loop tick.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  BATCH_INTERVAL_WHEN_BUSY_MS,
  BATCH_LIMIT,
  MAX_BATCHES_PER_TICK,
  MAX_WAITING_BYTES,
  MAX_WAITING_COUNT,
  RegistrationQueue,
} from '../../../src/daemon/link/registration-queue.js';

class QueueFixture {
  isBusy = false;
  readonly line = new RegistrationQueue(() => this.isBusy);
  readonly admitted: number[] = [];

  /** Enqueues `count` registrations with channels numbered from 0, ten per connection. */
  constructor(count: number, bytes = 100) {
    for (let channel = 0; channel < count; channel++) {
      const admit = () => this.admitted.push(channel);
      this.line.join({ connectionId: Math.floor(channel / 10), channel, bytes, admit });
    }
  }

  /** Returns the number of admitted registrations now and after each tick, until the queue is empty. */
  async counts(): Promise<number[]> {
    const counts = [this.admitted.length];
    while (this.line.length > 0) {
      await nextTurn();
      counts.push(this.admitted.length);
    }
    return counts;
  }
}

test('admits one batch of registrations immediately and one per tick, in order', async () => {
  const many = new QueueFixture(2 * BATCH_LIMIT.count + 1);
  expect(await many.counts()).toEqual([BATCH_LIMIT.count, 2 * BATCH_LIMIT.count, 2 * BATCH_LIMIT.count + 1]);
  expect(many.admitted).toEqual([...many.admitted.keys()]);
});

test('reports how long the oldest registration may have waited', async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(1_000);
  onTestFinished(() => now.mockRestore());
  const { line } = new QueueFixture(2, BATCH_LIMIT.bytes);
  now.mockReturnValue(1_500);
  for (const channel of [0, 1]) line.join({ connectionId: 9, channel, bytes: BATCH_LIMIT.bytes, admit: () => {} });
  now.mockReturnValue(1_700);
  const delays = [line.delayMs];
  while (line.length > 0) delays.push(await nextTurn().then(() => line.delayMs));
  expect(delays).toEqual([700, 700, 200, 0]);
});

test('admits fewer large registrations per batch, but at least one', async () => {
  expect(await new QueueFixture(5, BATCH_LIMIT.bytes / 2).counts()).toEqual([2, 4, 5]);
  expect(await new QueueFixture(3, BATCH_LIMIT.bytes * 10).counts()).toEqual([1, 2, 3]);
});

test('a busy master admits registrations at a lower rate', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const busy = new QueueFixture(4, BATCH_LIMIT.bytes);
  busy.isBusy = true;
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  expect(busy.admitted).toEqual([0]);
  vi.advanceTimersByTime(BATCH_INTERVAL_WHEN_BUSY_MS);
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  busy.isBusy = false;
  expect(await busy.counts()).toEqual([2, 3, 4]);
});

test.each([
  [2.5, 2],
  [100, MAX_BATCHES_PER_TICK],
])('after a tick that lasts %d intervals, a busy master admits %d batches', async (intervals, lots) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => {
    clock.mockRestore();
    vi.useRealTimers();
  });
  const busy = new QueueFixture(10, BATCH_LIMIT.bytes);
  busy.isBusy = true;
  // The time passes before the queue's turn in the tick, as it does during reads and steps.
  clock.mockReturnValue(intervals * BATCH_INTERVAL_WHEN_BUSY_MS);
  await nextTurn();
  vi.advanceTimersByTime(BATCH_INTERVAL_WHEN_BUSY_MS);
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  expect(busy.admitted).toHaveLength(1 + lots);
  busy.isBusy = false;
  await busy.counts();
});

test('admits the oldest registrations immediately when the queue exceeds its byte limit', async () => {
  expect(await new QueueFixture(6, MAX_WAITING_BYTES / 2).counts()).toEqual([4, 5, 6]);
});

test('limits the number of queued registrations regardless of their size', () => {
  const tiny = new QueueFixture(MAX_WAITING_COUNT + 2 * BATCH_LIMIT.count, 1);
  onTestFinished(() => {
    for (let connectionId = 0; tiny.line.length > 0; connectionId++) tiny.line.drop(connectionId);
  });
  expect(tiny.line.length).toBe(MAX_WAITING_COUNT);
});

test('drops the queued registrations of a closed connection or channel', async () => {
  const some = new QueueFixture(22, BATCH_LIMIT.bytes);
  some.line.drop(0);
  some.line.drop(1);
  some.line.drop(2, 20);
  await some.counts();
  expect(some.admitted).toEqual([0, 21]);
});
