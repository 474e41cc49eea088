import { spawnSync } from 'node:child_process';
import { performance } from 'node:perf_hooks';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scheduleStartupCollection } from '../../../src/base/system/startup-garbage.js';

vi.mock('node:v8', () => ({ getHeapStatistics: () => ({ used_heap_size: 0 }) }));

/** Grows the young generation, and then exits once the collection has shrunk it. */
const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8';
  const { scheduleStartupCollection } = await import(process.argv[1]);
  const youngBytes = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size;
  for (const kept = []; youngBytes() < 8 * 2 ** 20; ) kept.push(Array.from({ length: 1000 }, () => ({})));
  const grown = youngBytes();
  scheduleStartupCollection(0);
  const poll = setInterval(() => youngBytes() < grown && clearInterval(poll), 100);`;

test('the startup collection shrinks the heap silently, and lets the process exit', () => {
  const source = new URL('../../../src/base/system/startup-garbage.ts', import.meta.url).href;
  // Without the first flag, V8 might shrink the heap by itself.
  const args = ['--no-memory-reducer', '--import', 'tsx', '--input-type=module', '-e', PROGRAM, source];
  expect(spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })).toMatchObject({
    status: 0,
    stderr: '',
  });
});

test('the startup collection is postponed until the process is idle', () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  const load = vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 1, active: 1, utilization: 0.5 });
  onTestFinished(() => {
    load.mockRestore();
    vi.useRealTimers();
  });
  scheduleStartupCollection(10);
  vi.advanceTimersByTime(100);
  expect(vi.getTimerCount()).toBe(1);
  load.mockReturnValue({ idle: 1, active: 0, utilization: 0 });
  vi.advanceTimersByTime(10);
  expect(vi.getTimerCount()).toBe(0);
});
