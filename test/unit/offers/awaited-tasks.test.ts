/** The boundaries of "Awaited tasks" in src/offers/DESIGN.md. */
import { describe, expect, it } from 'vitest';
import type { TaskOutcome } from '../../../src/offers/sharing/types.js';
import { ClaimCluster } from './claim-cluster.js';
import { agent, framework, NO_USE } from './fixtures.js';

const BIG = { frameworkId: 'big', role: 'ml' };
const SMALL = { frameworkId: 'small', role: 'web' };
const MINUTE = 60_000;

/** `big` claims whole agents of 4 cpus. On each of them, `owner` has a task of the given age. */
function setUp({ agents = 1, ageMs = 0, limitMs = Infinity, owner = SMALL, together = true }) {
  const cluster = new ClaimCluster();
  const { allocator } = cluster;
  for (const { frameworkId, role } of [BIG, SMALL]) allocator.addFramework(framework(frameworkId, [role]), NO_USE);
  allocator.suppressRoles('small', []);
  const tasks = Array.from({ length: agents }, (_, i) => {
    allocator.addAgent(agent(`a${i}`, 'cpus:4'));
    return cluster.start(owner, `a${i}`, 'cpus:1');
  });
  Object.assign(cluster, { limitMs, nowMs: ageMs });
  /** Lets time pass, repeats the claim, and declines the new offers. */
  const step = (ms: number) => {
    cluster.nowMs += ms;
    cluster.claim(BIG, 'cpus:4', { count: agents, together });
    cluster.run();
    cluster.declineAll();
  };
  step(0);
  return {
    isPausedAfter(ms: number) {
      step(ms);
      return allocator.claims.status(BIG)?.isPaused;
    },
    replaceTask(outcome: TaskOutcome = 'finished', i = 0) {
      cluster.finish(tasks[i] as never, outcome);
      tasks[i] = cluster.start(owner, `a${i}`, 'cpus:1');
    },
  };
}

describe('a claim', () => {
  it.each([
    [Infinity, 10 * MINUTE - 1, false],
    [Infinity, 10 * MINUTE, true],
    [30 * MINUTE, 40 * MINUTE - 1, false],
    [30 * MINUTE, 40 * MINUTE, true],
  ])('that awaits a task with a limit of %d ms is paused after %i ms: %s', (limitMs, ms, expected) => {
    expect(setUp({ limitMs }).isPausedAfter(ms)).toBe(expected);
  });

  it('resumes when its own task has terminated, and then waits twice as long', () => {
    const { isPausedAfter, replaceTask } = setUp({ owner: BIG });
    expect(isPausedAfter(12 * MINUTE)).toBe(true);
    replaceTask();
    expect([MINUTE, 26 * MINUTE - 1, MINUTE].map(isPausedAfter)).toEqual([false, false, true]);
  });

  it("does not wait for another framework's task that is 10 minutes old", () => {
    expect([10 * MINUTE - 1, 10 * MINUTE].map((ageMs) => setUp({ ageMs }).isPausedAfter(0))).toEqual([false, true]);
  });

  it("waits for another framework's task up to twice the age at which one has finished", () => {
    const { isPausedAfter, replaceTask } = setUp({});
    expect(isPausedAfter(12 * MINUTE)).toBe(true);
    replaceTask();
    expect([MINUTE, 23 * MINUTE - 1, 1].map(isPausedAfter)).toEqual([false, false, true]);
  });

  it.each(['killed', 'failed'] as const)('stays paused when a service has %s and is replaced', (outcome) => {
    const { isPausedAfter, replaceTask } = setUp({});
    expect(isPausedAfter(12 * MINUTE)).toBe(true);
    replaceTask(outcome);
    expect([0, MINUTE].map(isPausedAfter)).toEqual([true, true]);
  });

  it.each([true, false])('with one overdue agent of two stays paused only for a gang (%s)', (together) => {
    const { isPausedAfter, replaceTask } = setUp({ agents: 2, together });
    expect(isPausedAfter(12 * MINUTE)).toBe(true);
    replaceTask();
    expect(isPausedAfter(MINUTE)).toBe(together);
  });
});
