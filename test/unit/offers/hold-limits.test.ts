/** The boundaries of "Limits of holding" in src/offers/DESIGN.md. */
import { describe, expect, it } from 'vitest';
import { ClaimCluster } from './claim-cluster.js';
import { agent, framework, NO_USE } from './fixtures.js';

const BIG = { frameworkId: 'big', role: 'ml' };
const SMALL = { frameworkId: 'small', role: 'web' };
const MINUTE = 60_000;

/** `big` claims whole agents of 4 cpus. On each of them, `small` has a task of the given size and age. */
function setUp({ agents = 1, ageMs = 0, cpus = 1, isIdle = false, limitMs = Infinity, together = true, weight = 1 }) {
  const cluster = new ClaimCluster();
  const { allocator } = cluster;
  for (const { frameworkId, role } of [BIG, SMALL]) allocator.addFramework(framework(frameworkId, [role]), NO_USE);
  allocator.updateWeights(new Map([[SMALL.role, weight]]));
  if (isIdle) allocator.suppressRoles('small', []);
  const tasks = Array.from({ length: agents }, (_, i) => {
    allocator.addAgent(agent(`a${i}`, 'cpus:4'));
    return cluster.start(SMALL, `a${i}`, `cpus:${cpus}`);
  });
  Object.assign(cluster, { limitMs, nowMs: ageMs });
  cluster.claim(BIG, 'cpus:4', { count: agents, together });
  /** Lets time pass, declines the new offers, and returns their frameworks. */
  const step = (ms: number) => {
    const offers = cluster.run(ms);
    cluster.declineAll();
    return offers.map(({ frameworkId }) => frameworkId);
  };
  step(0);
  return {
    isSharedAfter: (ms: number) => [...step(ms), ...step(0), ...step(0)].includes('small'),
    isPausedAfter(ms: number) {
      step(ms);
      return allocator.claims.status(BIG)?.isPaused;
    },
    replaceTask(i = 0) {
      cluster.finish(tasks[i] as never);
      tasks[i] = cluster.start(SMALL, `a${i}`, `cpus:${cpus}`);
    },
  };
}

describe('held resources', () => {
  it.each([
    [{}, 4_999, false],
    [{}, 5_000, true],
    [{ cpus: 2 }, 5_000, false],
    [{ cpus: 2, weight: 2 }, 5_000, true],
    [{ weight: 0.25 }, 5_000, false],
    [{ ageMs: 84_999 }, 5_000, false],
    [{ ageMs: 85_000 }, 5_000, true],
    [{ limitMs: 294_999 }, 5_000, false],
    [{ limitMs: 295_000 }, 5_000, true],
    [{ limitMs: 115_001 }, 5_000, false],
    [{ limitMs: 115_000 }, 5_000, true],
  ])('are offered to a framework with %j after %i ms: %s', (given, ms, expected) => {
    expect(setUp({ ageMs: 200_000, ...given }).isSharedAfter(ms)).toBe(expected);
  });

  it('are shared for 30 s in every 120 s, even if the awaited tasks are young', () => {
    const { isSharedAfter, replaceTask } = setUp({});
    const shared = [5_000, 89_999, 1, 29_999, 1, 89_999, 1].map((ms) => {
      replaceTask();
      return isSharedAfter(ms);
    });
    expect(shared).toEqual([false, false, true, true, false, false, true]);
  });
});

describe('a claim', () => {
  it.each([
    [Infinity, 10 * MINUTE - 1, false],
    [Infinity, 10 * MINUTE, true],
    [30 * MINUTE, 40 * MINUTE - 1, false],
    [30 * MINUTE, 40 * MINUTE, true],
  ])('that awaits a task with a limit of %d ms is paused after %i ms: %s', (limitMs, ms, expected) => {
    expect(setUp({ isIdle: true, limitMs }).isPausedAfter(ms)).toBe(expected);
  });

  it('resumes when the task has terminated, and then waits twice as long', () => {
    const { isPausedAfter, replaceTask } = setUp({ isIdle: true });
    expect(isPausedAfter(12 * MINUTE)).toBe(true);
    replaceTask();
    expect([MINUTE, 26 * MINUTE - 1, MINUTE].map(isPausedAfter)).toEqual([false, false, true]);
  });

  it.each([true, false])('with one overdue agent of two stays paused only for a gang (%s)', (together) => {
    const { isPausedAfter, replaceTask } = setUp({ agents: 2, isIdle: true, together });
    expect(isPausedAfter(12 * MINUTE)).toBe(true);
    replaceTask();
    expect(isPausedAfter(MINUTE)).toBe(together);
  });
});
