/** Plays a seed, and shrinks its scenario if it fails. */
import { cpuTimeMs } from '../../../harness/random-budget.js';
import { recordDigest } from '../digests.js';
import type { Product } from './lab.js';
import { type Scenario, scenarioOf } from './scenario.js';
import { type Invariant, Session } from './session.js';

type Failure = Error & { readonly invariant?: Invariant };

const SHRINK_CPU_MS = 60_000;
const PLAIN_JOB = {
  ...{ role: 'a', account: 'ann', priority: 50, quirk: undefined, retries: undefined, rack: undefined },
  ...{ maxActive: undefined, indexes: undefined, nodes: undefined, preemptible: undefined, requeue: undefined },
};

export function play(scenario: Scenario, product?: Product): Promise<Failure | undefined> {
  return new Session(scenario, product).run().then(
    () => undefined,
    (error: Failure) => error,
  );
}

/** Returns how much was checked, and records the digest. Rejects with the seed and the smallest scenario found that breaks the same invariant. */
export async function checkSeed(seed: number, shrinkMs = SHRINK_CPU_MS): Promise<Session['counts']> {
  let scenario = scenarioOf(seed);
  const session = new Session(scenario);
  let error = await session.run().catch((thrown: Failure) => thrown);
  recordDigest('queue', seed, session.lab.digest);
  if (!error) return session.counts;
  const [kind, endMs] = [kindOf(error), cpuTimeMs() + shrinkMs];
  scenario = { ...scenario, steps: scenario.steps.filter(({ at }) => at <= session.lab.now) };
  for (let before: Scenario | undefined; before !== scenario;) {
    before = scenario;
    for (const candidate of simplify(() => scenario)) {
      if (cpuTimeMs() >= endMs) break;
      const found = JSON.stringify(candidate) === JSON.stringify(scenario) ? undefined : await play(candidate);
      if (found !== undefined && kindOf(found) === kind) [scenario, error] = [candidate, found];
    }
  }
  const lines = [scenario.policy, ...scenario.steps].map((part) => JSON.stringify(part).replaceAll(/"(\w+)":/g, '$1:'));
  const repeat = `To repeat it: MESOCTL_SEED=${seed} npm run test:long -- queue-model.slow -t seeds --duration 1s`;
  throw new Error([`Seed ${seed} breaks "${kind}": ${error.message}`, ...lines, repeat].join('\n'), { cause: error });
}

function kindOf({ invariant, message }: Failure): string {
  return invariant ?? message;
}

/** Yields variants of the smallest scenario so far: without some steps, without a limit, and with a plainer job. */
function* simplify(best: () => Scenario): Generator<Scenario> {
  for (let size = best().steps.length >> 1; size > 0; size >>= 1)
    for (let at = best().steps.length - size; at >= 0; at -= size)
      yield { ...best(), steps: best().steps.toSpliced(at, size) };
  for (const key of Object.keys(best().policy))
    if (key !== 'agents') yield { ...best(), policy: { ...best().policy, [key]: undefined } };
  for (const at of best().steps.keys())
    for (const [key, value] of Object.entries(PLAIN_JOB)) {
      const step = best().steps[at];
      if (step?.do === 'submit') yield { ...best(), steps: best().steps.with(at, { ...step, [key]: value }) };
    }
}
