/** The queue model over many seeds, and the planted bugs that it must find. The long form draws new seeds until `--duration` is over. */
import { expect, it } from 'vitest';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import { testSeed } from '../../../harness/seed.js';
import { checkSeed, play } from './check-seed.js';
import { plantProduct, QUEUE_BUGS } from './planted-bugs.js';
import { isFortnight, scenarioOf } from './scenario.js';

/** Many seeds check no estimate, so these are always played. The last two have estimates under a quota limit. */
const SEEDS_WITH_ESTIMATES = [160, 303, 495, 31_000_077];
/** An agent restarts to exclude a GPU at the moment at which it gets a task. */
const REGRESSION_SEEDS = [920_154];
const SHORT_FORM_SEED_COUNT = 3;
const SOAK_MS = isLong ? soakDurationMs('1h') : 0;
/** A fortnight that begins late in the soak is played to its end. */
const DEADLINE_MS = isLong ? 3_600_000 : 600_000;
const MAX_SEEDS_FOR_BUG = 499;

function* seeds(): Generator<number> {
  yield* [...SEEDS_WITH_ESTIMATES, ...REGRESSION_SEEDS];
  const [first, endMs] = [testSeed(), performance.now() + SOAK_MS];
  for (let seed = first; isLong ? performance.now() < endMs : seed < first + SHORT_FORM_SEED_COUNT; seed++)
    if (isLong || !isFortnight(seed)) yield seed;
}

it('keeps the invariants of the queue for many seeds', { timeout: SOAK_MS + DEADLINE_MS }, async ({ annotate }) => {
  const totals: Record<string, number> = {};
  for (const seed of seeds()) {
    const counts = { seeds: 1, fortnights: Number(isFortnight(seed)), ...(await checkSeed(seed)) };
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  }
  await annotate(`The queue model passed: ${JSON.stringify(totals)}`);
  expect(totals.tasks).toBeGreaterThan(0);
  expect(totals.keptEstimates).toBeGreaterThan(10);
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
