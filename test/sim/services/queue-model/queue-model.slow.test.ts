/** The queue model over many seeds, and the planted bugs that it must find. The long form draws new seeds until `--duration` is over. */
import { randomInt } from 'node:crypto';
import { expect, it } from 'vitest';
import { commitSeed } from '../../../harness/commit-seed.js';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import { checkSeed, play } from './check-seed.js';
import { plantProduct, QUEUE_BUGS } from './planted-bugs.js';
import { isFortnight, scenarioOf } from './scenario.js';

/** A seed takes about a second, so the search for new faults is left to the long form. 495 has estimates under a quota limit. */
const SHORT_FORM_SEEDS = [1, 2, 3, 4, 160, 303, 495];
const SOAK_MS = isLong ? soakDurationMs('1h') : 0;
/** A fortnight that begins late in the soak is played to its end. */
const DEADLINE_MS = isLong ? 3_600_000 : 600_000;
const MAX_SEEDS_FOR_BUG = 499;

function* seeds(): Generator<number> {
  if (process.env.MESOCTL_SEED) yield commitSeed();
  else if (isLong) {
    const endMs = performance.now() + SOAK_MS;
    for (let seed = randomInt(2 ** 30); performance.now() < endMs; seed++) yield seed;
  } else yield* SHORT_FORM_SEEDS;
}

it('keeps the invariants of the queue for many seeds', { timeout: SOAK_MS + DEADLINE_MS }, async ({ annotate }) => {
  const totals: Record<string, number> = {};
  for (const seed of seeds()) {
    const counts = { seeds: 1, fortnights: Number(isFortnight(seed)), ...(await checkSeed(seed)) };
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  }
  await annotate(`The queue model passed: ${JSON.stringify(totals)}`);
  expect(totals.tasks).toBeGreaterThan(0);
  if (!process.env.MESOCTL_SEED) expect(totals.keptEstimates).toBeGreaterThan(10);
});

it.for(QUEUE_BUGS)(
  'finds the planted bug: $name',
  { timeout: DEADLINE_MS },
  async (bug, { annotate, onTestFinished }) => {
    const { product, remove } = await plantProduct(bug);
    onTestFinished(remove);
    expect(await play(bug.scenario)).toBeUndefined();
    expect(await play(bug.scenario, product)).toMatchObject({ invariant: bug.invariant });
    if (!isLong) return;
    let seed = 1;
    while (seed <= MAX_SEEDS_FOR_BUG && (await play(scenarioOf(seed), product)) === undefined) seed++;
    await annotate(`found by seed ${seed}`);
    expect(seed).toBeLessThanOrEqual(MAX_SEEDS_FOR_BUG);
    expect(await play(scenarioOf(seed))).toBeUndefined();
  },
);
