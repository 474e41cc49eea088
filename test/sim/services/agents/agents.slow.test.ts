/** Runs random-session.ts with many seeds. */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isLong } from '../../../harness/long.js';
import { testSeed } from '../../../harness/seed.js';
import { checkAgentsSeed } from './random-session.js';

const SEEDS = isLong ? 2_000 : 40;

it('keeps one instance on each agent, and moves apps without losing capacity', { timeout: SEEDS * 5_000 }, async () => {
  for (let run = 0; run < SEEDS; run++) {
    await expect(checkAgentsSeed(testSeed() + run)).resolves.toBeUndefined();
    // Yield, because a session does no I/O and the test worker has to respond to its runner.
    await setImmediate();
  }
});
