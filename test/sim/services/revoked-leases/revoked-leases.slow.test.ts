/**
 * The models with takeovers, in which each takeover revokes the lease of a scheduler that keeps running
 * (deposed-scheduler.ts). Seeds start at MESOCTL_SEED, and MESOCTL_SEEDS sets their number for each model.
 */
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import type { SourceChange } from '../../../harness/planted.js';
import { cpuTimeMs } from '../../../harness/random-budget.js';
import { testSeed } from '../../../harness/seed.js';
import { bundleModel } from '../bundle-model.js';
import { scenarioOf as dataScenarioOf } from '../data-model/data-accidents.js';
import { loadModel as loadDataModel } from '../data-model/load-model.js';
import type { Revocations } from '../deposed-scheduler.js';
import { loadModel as loadMembersModel } from '../members-model/load-model.js';
import { scenarioOf as membersScenarioOf } from '../members-model/scenario.js';
import { loadModel as loadStorageModel } from '../storage-model/load-model.js';
import { scenarioOf as storageScenarioOf } from '../storage-model/scenario.js';
import type { Outcome, Scenario } from './session.js';

const SEEDS = Number(process.env.MESOCTL_SEEDS ?? 0);
/** The CPU time for each model without MESOCTL_SEEDS. */
const CPU_BUDGET_MS = 1_500;
const MAX_FAILURES = 10;
const MAX_SEEDS_FOR_BUG = 200;
const TIMEOUT_MS = 600_000;

const EARLY_KILL: SourceChange = {
  file: 'services/core/step/kills.ts',
  from: "{ type: 'afterPersist', kind: 'kill', ...kill }",
  to: "{ type: 'now', kind: 'kill', ...kill }",
};

type Play = (revocations: Revocations) => Promise<Outcome>;

let playBundled: (scenario: Scenario, bug?: SourceChange) => Promise<Outcome>;
beforeAll(async () => {
  playBundled = await bundleModel(join(import.meta.dirname, 'session.ts'), [EARLY_KILL]);
}, TIMEOUT_MS);

function playerOf(model: Scenario['model'], bug?: SourceChange): Play {
  return (revocations) => playBundled({ model, seed: revocations.seed, revocations }, bug);
}

async function loadPlayer<Steps>(
  load: () => Promise<(scenario: Steps) => Promise<Outcome>>,
  scenarioOf: (seed: number) => Steps,
): Promise<Play> {
  const play = await load();
  return (revocations) => play({ ...scenarioOf(revocations.seed), revocations });
}

const MODELS: Readonly<Record<string, () => Play | Promise<Play>>> = {
  apps: () => playerOf('apps'),
  pods: () => playerOf('pods'),
  volumes: () => playerOf('volumes'),
  operator: () => playerOf('operator'),
  releases: () => playerOf('releases'),
  data: () => loadPlayer(loadDataModel, dataScenarioOf),
  members: () => loadPlayer(loadMembersModel, membersScenarioOf),
  storage: () => loadPlayer(loadStorageModel, storageScenarioOf),
};

async function errorOf(play: Play, revocations: Revocations): Promise<Error | undefined> {
  // Yield, because a scenario does no I/O and the test worker has to respond to its runner.
  await setImmediate();
  return (await play(revocations)).error;
}

async function findFailure(play: Play, lacksFence: boolean) {
  for (let seed = 1; seed <= MAX_SEEDS_FOR_BUG; seed++) {
    const error = await errorOf(play, { seed, lacksFence });
    if (error !== undefined) return { seed, summary: `Seed ${seed}: ${error.message.slice(0, 200)}` };
  }
  return expect.unreachable(`none of ${MAX_SEEDS_FOR_BUG} seeds detects the bug`);
}

describe('wrongly revoked leases lose and double nothing', { timeout: TIMEOUT_MS + SEEDS * 5_000 }, () => {
  it.for(Object.entries(MODELS))('in the model %s', async ([name, load], { annotate }) => {
    const play = await load();
    const startMs = cpuTimeMs();
    const failures: string[] = [];
    let count = 0;
    while (failures.length < MAX_FAILURES && (SEEDS > 0 ? count < SEEDS : cpuTimeMs() < startMs + CPU_BUDGET_MS)) {
      const seed = testSeed() + count++;
      const error = await errorOf(play, { seed });
      if (error !== undefined) failures.push(`Seed ${seed}: ${error.message.slice(0, 500)}`);
    }
    const seconds = ((cpuTimeMs() - startMs) / 1000).toFixed(1);
    await annotate(`The model ${name} ran ${count} seeds from ${testSeed()}, in ${seconds} s of CPU time.`);
    expect(failures.length, failures.join('\n')).toBe(0);
  });
});

describe('planted bugs that need a deposed scheduler', { timeout: TIMEOUT_MS }, () => {
  it.for(['apps', 'volumes'] as const)(
    'the model %s detects a store that accepts writes with a revoked lease',
    async (model, { annotate }) => {
      const { seed, summary } = await findFailure(playerOf(model), true);
      await annotate(summary);
      expect(await errorOf(playerOf(model), { seed })).toBeUndefined();
    },
  );

  it('the model apps detects a KILL that does not wait for the store', async ({ annotate }) => {
    const { seed, summary } = await findFailure(playerOf('apps', EARLY_KILL), false);
    await annotate(summary);
    expect(await errorOf(playerOf('apps'), { seed })).toBeUndefined();
    expect(await playBundled({ model: 'apps', seed }, EARLY_KILL)).toEqual({});
  });
});
