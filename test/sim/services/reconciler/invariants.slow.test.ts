/** The reconciler's invariants in every phase, for every combination of up to two instances, or four in the long form. */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isLong } from '../../../harness/long.js';
import { combinationsOf, findBrokenInvariant, KINDS, PHASES, Situation } from './invariants.js';

const MAX_INSTANCES = isLong ? 4 : 2;
/** The targets count an unproven instance like a starting one, and do not count a draining one. The random test has both. */
const COUNTED_KINDS = KINDS.filter(({ state }) => state !== 'unproven' && state !== 'draining');
const DEADLINE_MS = isLong ? 3_600_000 : 300_000;

it(
  `keeps its invariants for every combination of up to ${MAX_INSTANCES} instances`,
  async () => {
    const examples = new Map<string, object>();
    let checked = 0;
    for (const kinds of combinationsOf(COUNTED_KINDS, MAX_INSTANCES)) {
      const situation = new Situation(kinds);
      for (const phase of PHASES) {
        const broken = findBrokenInvariant(phase, situation);
        if (broken !== undefined && !examples.has(broken)) examples.set(broken, { phase, kinds });
      }
      checked += PHASES.length;
      // Yield, because the check does no I/O and the test worker has to respond to its runner.
      await setImmediate();
    }
    if (isLong) console.log(`The reconciler's invariants were checked in ${checked} situations.`);
    expect(Object.fromEntries(examples)).toEqual({});
    expect(checked).toBeGreaterThan(PHASES.length);
  },
  DEADLINE_MS,
);
