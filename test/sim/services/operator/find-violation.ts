/** Runs seeds, and shrinks the scenario of a seed that fails. */
import { Violation } from './reference-model.js';
import { describeScenario, type Policy, type Scenario, scenarioOf } from './scenario.js';
import { type Product, Session } from './session.js';

const PLAIN_POLICY: Partial<Policy> = {
  placement: 'anywhere',
  canary: 'none',
  onFailure: 'none',
  stopSeconds: 0,
  onSecretChange: undefined,
  waitsForUnreachable: false,
  hasDependency: false,
};

/** Returns the error of a scenario that fails, or undefined. */
export function play(scenario: Scenario, product?: Product): Promise<Error | undefined> {
  return new Session(scenario, product).run().then(
    () => undefined,
    (error: Error) => error,
  );
}

/** Rejects with the seed and the shortest sequence found that breaks the same invariant. */
export async function checkSeed(seed: number, product?: Product): Promise<void> {
  let scenario = scenarioOf(seed);
  let error = await play(scenario, product);
  if (error === undefined) return;
  const kind = kindOf(error);
  for (let isSmaller = true; isSmaller; ) {
    isSmaller = false;
    for (const simplify of simplificationsOf(scenario)) {
      const candidate = simplify(scenario);
      if (JSON.stringify(candidate) === JSON.stringify(scenario)) continue;
      const found = await play(candidate, product);
      if (found === undefined || kindOf(found) !== kind) continue;
      [scenario, error, isSmaller] = [candidate, found, true];
    }
  }
  const repeat = `To repeat it: MESOCTL_SEED=${seed} npm test -- test/sim/services/operator`;
  throw new Error(`Seed ${seed} breaks "${kind}": ${error.message}\n${describeScenario(scenario)}\n${repeat}`, {
    cause: error,
  });
}

function kindOf(error: Error): string {
  return error instanceof Violation ? error.invariant : error.message;
}

/** Removes long runs of steps first. Each size starts at the end, so that the indexes before a removal stay valid. */
function simplificationsOf({ steps }: Scenario): readonly ((scenario: Scenario) => Scenario)[] {
  const removals: ((scenario: Scenario) => Scenario)[] = [];
  for (const size of [8, 3, 1])
    for (let at = steps.length - size; at >= 0; at -= size)
      removals.push((it) => ({ ...it, steps: it.steps.toSpliced(at, size) }));
  const settings = Object.entries(PLAIN_POLICY).map(([key, value]) => (it: Scenario) => ({
    ...it,
    policy: { ...it.policy, [key]: value },
  }));
  return [...removals, ...settings];
}
