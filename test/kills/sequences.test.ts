/**
 * The agent, the launcher, supervisors, executors and the Docker Engine of a real cluster are killed at the points of a
 * container's life that plan.ts names. Each task must get exactly one terminal state, which must match what the task
 * itself recorded. Nothing may be left on the machine, and agent and master must agree that all resources are free.
 *
 * The sequences follow from the run's seed. The long form runs 500 of them, and shows with planted faults that the
 * checks work. All of this is one file, because the long form's search for leftovers must not see another cluster.
 */
import { afterAll, describe, expect, test } from 'vitest';
import { isLong } from '../harness/long.js';
import { testSeed } from '../harness/seed.js';
import { expectFaultDetected, expectLeaksDetected, FAULTS, FaultyCopy } from './planted-faults.js';
import { LONG_SEQUENCES, nameOfRound, ROUND, Suite } from './suite.js';

const SEQUENCES = isLong ? LONG_SEQUENCES : 10;
const OPTIONS = { timeout: 15 * 60_000 };

describe('random kills', () => {
  const suite = new Suite(testSeed());
  afterAll(() => suite.stop());

  for (let from = 0; from < SEQUENCES; from += ROUND) {
    const to = Math.min(from + ROUND, SEQUENCES);
    const title = `${nameOfRound(from, to)} give each task one true terminal state and leave nothing behind`;
    test(title, OPTIONS, async ({ annotate }) => {
      const summary = await suite.round(from, to);
      expect(summary).toMatch(/^[1-9]\d* of \d+ kills hit/);
      await annotate(summary);
    });
  }

  if (isLong) {
    test('the agent deletes the records of terminated containers', OPTIONS, () => suite.expectNoRecords());

    test('each kind of process was killed at each point', { ...OPTIONS, timeout: 30 * 60_000 }, async ({
      annotate,
    }) => {
      await annotate(await suite.coverAllPoints(SEQUENCES));
    });
  }
});

if (isLong)
  describe('the checks', () => {
    let copy: FaultyCopy | undefined;
    afterAll(() => copy?.remove());

    test('find a leftover process, mount, network namespace and volume', OPTIONS, expectLeaksDetected);

    for (const fault of FAULTS)
      test(`find the planted fault "${fault.name}"`, OPTIONS, () => {
        copy ??= new FaultyCopy();
        return expectFaultDetected(copy.binPath, fault);
      });
  });
