import { expect, it } from 'vitest';
import { addToHistory } from '../../../../src/services/jobs/history.js';
import type { Run } from '../../../../src/services/records/jobs.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { liveHeapBytes } from '../../../harness/heap.js';

it('does not keep a parsed pattern of 100 kB for each schedule', () => {
  const schedules = Array.from({ length: 1_000 }, (_, i) => ({
    cron: `${i % 60} ${Math.floor(i / 60)} * * *`,
    timezone: 'UTC',
  }));
  const before = liveHeapBytes();
  for (const schedule of schedules) nextDue(schedule, 0);
  expect((liveHeapBytes() - before) / schedules.length).toBeLessThan(30_000);
});

it.each([
  [{ jobs: 10_000, runs: 29_999 }, 50],
  [{ jobs: 10_000, runs: 30_000 }, 3],
  [{ jobs: 1_000, runs: 30_000 }, 10],
])('with the totals %o, a history keeps %i successful runs and its last failure', (totals, kept) => {
  const succeeded = { state: 'succeeded' } as Run;
  const runs = [...Array.from({ length: 50 }, () => succeeded), { state: 'failed' } as Run];
  const states = addToHistory(runs, succeeded, totals).map(({ state }) => state);
  expect(states).toEqual([...Array.from({ length: kept }, () => 'succeeded'), 'failed']);
});
