/**
 * Mutation tests for the simulator: some seed must detect each planted bug, and the unmodified core must pass that
 * seed.
 */
import { describe, expect, it } from 'vitest';
import { Cluster, type ClusterOptions } from './cluster.js';
import { PLANTED_BUGS, type PlantedBug, plant } from './planted-bugs.js';

const STEPS = 20_000;
const MAX_SEEDS = 400;
const DEADLINE_MS = 300_000;

/** Runs one seed. Returns its failure, or undefined if it passes. */
function play(seed: number, options: Partial<ClusterOptions>): string | undefined {
  try {
    new Cluster({ seed, steps: STEPS, ...options }).run();
    return undefined;
  } catch (error) {
    return String(error);
  }
}

/** Searches for a seed that detects the bug. Tries the known seed first, to skip the many seeds that miss it. */
async function hunt(bug: PlantedBug): Promise<{ readonly seed: number; readonly found: string } | undefined> {
  const planted = bug.change === undefined ? undefined : await plant(bug.change);
  const seeds = Array.from({ length: MAX_SEEDS }, (_, index) => index + 1);
  try {
    for (const seed of [bug.foundBy ?? 1, ...seeds]) {
      const found = play(seed, { ...bug.options, ...planted });
      if (found !== undefined) return { seed, found };
    }
    return undefined;
  } finally {
    planted?.remove();
  }
}

describe('planted bugs', () => {
  it.each(PLANTED_BUGS.map((bug) => [bug.name, bug] as const))(
    'the Raft simulation detects: %s',
    async (_name, bug) => {
      const catchOf = await hunt(bug);
      expect(catchOf?.found).toMatch(/^(Violation|AssertionError): /);
      expect(play(catchOf?.seed ?? 0, {})).toBeUndefined();
    },
    DEADLINE_MS,
  );
});
