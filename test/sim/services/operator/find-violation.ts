/** Runs seeds, and shrinks the scenario of a seed that fails. */
import { Violation } from './reference-model.js';
import * as releases from './releases/scenario.js';
import { Session as ReleaseSession } from './releases/session.js';
import { type AnyScenario, describeScenario, type Scenario, scenarioOf } from './scenario.js';
import { type Product, Session } from './session.js';

export interface Model<S extends AnyScenario = AnyScenario> {
  readonly name: string;
  /** The settings that shrinking tries. */
  readonly plainPolicy: Partial<S['policy']>;
  scenarioOf(seed: number): S;
  /** Returns the error of a scenario that fails, or undefined. */
  play(scenario: S, product?: Product): Promise<Error | undefined>;
}

export const APP_MODEL: Model<Scenario> = {
  name: 'app',
  plainPolicy: {
    placement: 'anywhere',
    canary: 'none',
    onFailure: 'none',
    isNative: false,
    stopSeconds: 0,
    onSecretChange: undefined,
    waitsForUnreachable: false,
    hasDependency: false,
  },
  scenarioOf,
  play: (scenario, product) => errorOf(new Session(scenario, product).run()),
};

export const RELEASE_MODEL: Model<releases.Scenario> = {
  name: 'release',
  plainPolicy: releases.PLAIN_POLICY,
  scenarioOf: releases.scenarioOf,
  play: (scenario, product) => errorOf(new ReleaseSession(scenario, product).run()),
};

export const MODELS: readonly Model[] = [APP_MODEL, RELEASE_MODEL];

function errorOf(run: Promise<void>): Promise<Error | undefined> {
  return run.then(
    () => undefined,
    (error: Error) => error,
  );
}

/** Rejects with the seed and the shortest sequence found that breaks the same invariant. */
export async function checkSeed(model: Model, seed: number, product?: Product): Promise<void> {
  let scenario = model.scenarioOf(seed);
  let error = await model.play(scenario, product);
  if (error === undefined) return;
  const kind = kindOf(error);
  for (let isSmaller = true; isSmaller;) {
    isSmaller = false;
    for (const simplify of simplificationsOf(model, scenario)) {
      const candidate = simplify(scenario);
      if (JSON.stringify(candidate) === JSON.stringify(scenario)) continue;
      const found = await model.play(candidate, product);
      if (found === undefined || kindOf(found) !== kind) continue;
      [scenario, error, isSmaller] = [candidate, found, true];
    }
  }
  const repeat = `To repeat it: MESOCTL_SEED=${seed} npm test -- operator/operator.test -t ${model.name}`;
  throw new Error(`Seed ${seed} breaks "${kind}": ${error.message}\n${describeScenario(scenario)}\n${repeat}`, {
    cause: error,
  });
}

function kindOf(error: Error): string {
  return error instanceof Violation ? error.invariant : error.message;
}

type Simplification = (scenario: AnyScenario) => AnyScenario;

/** Removes long runs of steps first. Each size starts at the end, so that the indexes before a removal stay valid. */
function simplificationsOf({ plainPolicy }: Model, { steps }: AnyScenario): readonly Simplification[] {
  const removals: Simplification[] = [];
  for (const size of [8, 3, 1])
    for (let at = steps.length - size; at >= 0; at -= size)
      removals.push((it) => ({ ...it, steps: it.steps.toSpliced(at, size) }));
  const settings = Object.entries(plainPolicy).map(([key, value]) => (it: AnyScenario) => ({
    ...it,
    policy: { ...it.policy, [key]: value },
  }));
  return [...removals, ...settings];
}
