import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  LeaderChangeNotifier,
  NOTIFY_BATCH,
  plaintextReconnectJitterMs,
} from '../../../src/daemon/link/leader-change-notifier.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const WATCHERS = Array.from({ length: 2 * NOTIFY_BATCH.count + 1 }, (_, at) => at);

test('watchers are told round by round, each once', () => {
  const told: number[] = [];
  new LeaderChangeNotifier().tell(WATCHERS, (watcher) => told.push(watcher));
  expect(told).toHaveLength(NOTIFY_BATCH.count);
  vi.advanceTimersByTime(NOTIFY_BATCH.intervalMs);
  expect(told).toHaveLength(2 * NOTIFY_BATCH.count);
  vi.advanceTimersByTime(NOTIFY_BATCH.intervalMs);
  expect(told).toEqual(WATCHERS);
  expect(vi.getTimerCount()).toBe(0);
});

test('newer news ends the telling of the older', () => {
  const herald = new LeaderChangeNotifier();
  const [older, newer]: [number[], number[]] = [[], []];
  herald.tell(WATCHERS, (watcher) => older.push(watcher));
  herald.tell(WATCHERS, (watcher) => newer.push(watcher));
  vi.runAllTimers();
  expect([older.length, newer.length]).toEqual([NOTIFY_BATCH.count, WATCHERS.length]);
});

test('only agents beyond what the queue of a port holds wait before they dial again', () => {
  expect([1, 4_096, 6_096, 50_096].map(plaintextReconnectJitterMs)).toEqual([undefined, undefined, 1_000, 23_000]);
});
