/**
 * The sharing model over many seeds, and the planted bugs that it must find. The seeds start at MESOCTL_SEED. Their number
 * is MESOCTL_SEEDS, or as many as fit the `--duration` of the long form.
 */
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { beforeAll, expect, it } from 'vitest';
import { isLong, soakDurationMs } from '../../../harness/long.js';
import type { SourceChange } from '../../../harness/planted.js';
import { testSeed } from '../../../harness/seed.js';
import { bundleModel } from '../bundle-model.js';
import { recordDigest } from '../digests.js';
import { demandScenarioOf } from './demand-scenario.js';
import { SHARING_BUGS } from './planted-bugs.js';
import { type Scenario, scenarioOf } from './scenario.js';
import type { Outcome } from './session.js';

const SEEDS = Number(process.env.MESOCTL_SEEDS ?? 0);
const SHORT_FORM_SEEDS = 60;
const GENERATORS = [
  { name: 'sharing', generate: scenarioOf },
  { name: 'demand', generate: demandScenarioOf },
] as const;
const SOAK_MS = isLong ? soakDurationMs('1h') / GENERATORS.length : 0;
const MAX_FAILURES = 10;
const MAX_SEEDS_FOR_BUG = 1000;

let play: (scenario: Scenario, bug?: SourceChange) => Outcome;
beforeAll(async () => {
  play = await bundleModel(join(import.meta.dirname, 'session.ts'), SHARING_BUGS);
}, 300_000);

it.for(GENERATORS)(
  'keeps the rules for many $name seeds',
  { timeout: SOAK_MS + SEEDS * 3000 + 300_000 },
  async ({ generate, name: model }, { annotate }) => {
    const first = testSeed();
    const endMs = performance.now() + SOAK_MS;
    const failures: string[] = [];
    const totals: Record<string, number> = {};
    let count = 0;
    while (
      failures.length < MAX_FAILURES &&
      (isLong && SEEDS === 0 ? performance.now() < endMs : count < (SEEDS || SHORT_FORM_SEEDS))
    ) {
      const scenario = generate(first + count++);
      const { checks, digest, failure, message } = play(scenario);
      recordDigest(model, scenario.seed, digest);
      if (failure) failures.push(`Seed ${scenario.seed} breaks "${failure}": ${message}\n${JSON.stringify(scenario)}`);
      for (const [name, times] of Object.entries(checks)) totals[name] = (totals[name] ?? 0) + times;
      // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
      await setImmediate();
    }
    await annotate(`The ${model} model ran ${count} seeds from ${first}, and checked ${JSON.stringify(totals)}.`);
    expect(failures.length, failures.join('\n\n')).toBe(0);
  },
);

it.for(SHARING_BUGS)('finds that $name', { timeout: 900_000 }, async (bug, { annotate }) => {
  for (const scenario of bug.scenarios ?? []) {
    expect(play(scenario, bug).failure).toBe(bug.invariant);
    expect(play(scenario).message).toBeUndefined();
  }
  if (bug.seed === undefined) {
    expect(bug.scenarios?.length).toBeGreaterThan(0);
    return;
  }
  // Some bugs are so rare that only their recorded seed finds them in time, and it does so with ordinary offers.
  const generate = bug.needsDemand ? demandScenarioOf : scenarioOf;
  const withOrdinaryOffers = (seed: number) => ({ ...generate(seed), requestsOffers: false });
  let { seed } = bug;
  while (play(withOrdinaryOffers(seed), bug).failure !== bug.invariant) {
    expect(++seed - bug.seed, 'the number of seeds that have missed the bug').toBeLessThan(MAX_SEEDS_FOR_BUG);
    await setImmediate();
  }
  await annotate(`found by seed ${seed}`);
  expect(play(withOrdinaryOffers(seed)).message).toBeUndefined();
});
