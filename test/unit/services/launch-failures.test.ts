/** The rules of docs/reference/jobs.md#failed-launches. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ALL_WORK, LaunchFailures } from '../../../src/services/core/state/launch-failures.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp() {
  const failures = new LaunchFailures();
  const changes: string[] = [];
  const deps = {
    now: { monotonicMs: 0, unixMs: 7 },
    after: (ms: number, run: () => void) => setTimeout(run, ms),
    avoidanceChanged: ({ agentId }: { agentId: string }) => void changes.push(agentId),
  };
  const launch = (agentId: string, workId: string) => ({ agentId, host: agentId, message: 'no user', workId });
  const evidence = { hasStarted: false, nodes: 1, units: [], usable: ['a', 'b', 'c', 'd'] };
  return {
    changes,
    failures,
    fail: (agentId: string, more = {}) => failures.failed(deps, launch(agentId, 'web'), { ...evidence, ...more }),
    failSandbox: () => failures.failed(deps, launch('a', ALL_WORK)),
    start: (agentId: string) => failures.started(deps, 'web', agentId),
  };
}

it.each([
  [{}, 2],
  [{ usable: ['a'] }, 0],
  [{ hasStarted: true }, 3],
  [{ hasStarted: true, nodes: 3 }, 1],
  [{ units: [{ place: { agentId: 'd' } }] }, 3],
  [{ units: [{}, { place: { agentId: 'a' } }] }, 2],
])('a workload with %j is blamed after failures on %i of four agents were excused', (evidence, count) => {
  const { fail, failures } = setUp();
  expect(['a', 'b', 'c', 'd'].findIndex((id) => !fail(id, evidence))).toBe(count);
  expect([failures.avoidedBy('web'), failures.describe('web')]).toEqual([undefined, undefined]);
});

it.each([
  [false, 1],
  [true, 150],
])('a workload with hasStarted=%s is excused %i times on one agent', (hasStarted, count) => {
  const { fail, failures } = setUp();
  const results = Array.from({ length: count + 1 }, () => {
    vi.advanceTimersByTime(600_000);
    return fail('a', { hasStarted });
  });
  expect([results.indexOf(false), failures.list()]).toEqual([count, []]);
});

it('avoids an agent without sandboxes with exponential backoff, and reports it for another hour', () => {
  const { changes, failSandbox, failures } = setUp();
  const faultsAround = (ms: number) =>
    [ms - 1, 1].map((step) => {
      vi.advanceTimersByTime(step);
      return failures.faultOf('a');
    });
  for (const ms of [10_000, 20_000]) {
    expect([failSandbox(), failSandbox()]).toEqual([true, true]);
    expect(failures.list()).toMatchObject([{ host: 'a', since: 7 }]);
    expect(failures.describe('web')).toBe('Agent a is avoided for now: it cannot create sandboxes.');
    expect(faultsAround(ms)).toEqual(['avoided', 'on-trial']);
  }
  expect(faultsAround(3_600_000)).toEqual(['on-trial', undefined]);
  expect(changes).toHaveLength(5);
});

it.each([
  ['a', 9_999, 'avoided'],
  ['a', 10_000, undefined],
  ['b', 10_000, 'on-trial'],
])('a task that starts on %s after %i ms leaves the fault of agent a as %s', (agentId, ms, expected) => {
  const { failSandbox, failures, start } = setUp();
  failSandbox();
  vi.advanceTimersByTime(ms);
  start(agentId);
  expect(failures.faultOf('a')).toBe(expected);
});

it('reports an agent when it fails again with a workload that has started elsewhere', () => {
  const { fail, failures, start } = setUp();
  fail('a');
  start('b');
  expect([failures.avoidedBy('web'), failures.list()]).toEqual([new Set(['a']), []]);
  vi.advanceTimersByTime(10_000);
  fail('a', { hasStarted: true });
  expect(failures.list()).toMatchObject([{ host: 'a', message: 'no user' }]);
});

it('clears the failures on all agents once a blamed workload starts', () => {
  const { fail, start } = setUp();
  for (const id of ['a', 'b', 'c']) fail(id);
  start('d');
  expect(fail('a')).toBe(true);
});
