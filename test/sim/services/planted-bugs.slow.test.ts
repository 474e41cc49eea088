/**
 * Mutation tests for the chaos simulation: some seed must detect each planted bug, and the unmodified core must pass
 * that seed.
 */
import { describe, expect, it } from 'vitest';
import { Chaos, type ChaosOptions } from './chaos.js';
import { PLANTED_BUGS, plant } from './planted-bugs.js';

const MAX_SEEDS = 60;
const DEADLINE_MS = 300_000;

/** Runs one seed. Returns its failure, or undefined if it passes. */
function play(seed: number, world?: ChaosOptions['world']): string | undefined {
  try {
    new Chaos({ seed, world }).run();
    return undefined;
  } catch (error) {
    return String(error);
  }
}

describe('planted bugs of services', () => {
  it.each(PLANTED_BUGS.map((bug) => [bug.name, bug] as const))(
    'the chaos simulation detects: %s',
    async (_name, bug) => {
      const { Core, remove } = await plant(bug);
      try {
        const seeds = Array.from({ length: MAX_SEEDS }, (_, index) => index + 1);
        const seed = seeds.find((it) => play(it, { Core }) !== undefined);
        expect(seed).toBeDefined();
        expect(play(seed ?? 0)).toBeUndefined();
      } finally {
        remove();
      }
    },
    DEADLINE_MS,
  );
});
