import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test, vi } from 'vitest';
import { setRunningTimeout } from '../../../src/base/system/running-timeout.js';

afterEach(() => void vi.useRealTimers());

test('a timeout expires once and on time, unless it is cancelled', () => {
  vi.useFakeTimers();
  const [expired, cancelled] = [vi.fn(), vi.fn()];
  setRunningTimeout(3_000, expired);
  const cancel = setRunningTimeout(3_000, cancelled);
  vi.advanceTimersByTime(2_999);
  expect(expired).not.toHaveBeenCalled();
  cancel();
  vi.advanceTimersByTime(1);
  expect(expired).toHaveBeenCalledOnce();
  vi.advanceTimersByTime(10_000);
  expect([expired.mock.calls.length, cancelled.mock.calls.length]).toEqual([1, 0]);
});

test('a timeout outlasts a suspension that is longer than itself', async () => {
  const expired = vi.fn();
  const cancel = setRunningTimeout(2_000, expired);
  // This timer is due last, so every overdue timer has run when it fires.
  const resumed = sleep(2_050);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_100);
  await resumed;
  cancel();
  expect(expired).not.toHaveBeenCalled();
});
