/**
 * A CPU time budget for random tests. A property stops after its `numRuns` cases or when its budget is spent,
 * whichever comes first. CPU time is used instead of elapsed time, so a busy machine checks as many cases as an idle one.
 */
import * as fc from 'fast-check';

/** The budget of each property in ms. MESOCTL_RANDOM_BUDGET_MS sets another; `npm run test:long` has none. */
const DEFAULT_BUDGET_MS = 100;
/** A property always gets this many cases, even if they exceed the budget. That also covers its explicit `examples`. */
const MIN_RUNS = 3;

export function randomBudgetMs(): number {
  const given = process.env.MESOCTL_RANDOM_BUDGET_MS;
  if (given !== undefined && given !== '') return Number(given);
  return process.env.MESOCTL_TEST_LONG === '1' ? Number.POSITIVE_INFINITY : DEFAULT_BUDGET_MS;
}

export function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Yields 0, 1, 2 and so on, for a random test without fast-check: at most `maxRuns` numbers, and at least `minRuns`. */
export function* budgetedRuns(maxRuns: number, minRuns = 1): Generator<number> {
  const endMs = cpuTimeMs() + randomBudgetMs();
  for (let run = 0; run < maxRuns && (run < minRuns || cpuTimeMs() <= endMs); run++) yield run;
}

const EXEMPT = Symbol('exempt from the CPU time budget');

/** A plugin for a property that must run all its cases, for example because the test then asserts what they covered. */
export const withoutBudget: fc.Plugin<unknown> = (_index, store) => {
  store.set(EXEMPT, true);
  return {};
};

/** Shrinking is not limited: the budget stops applying at the first failure. */
export function cpuBudget(budgetMs: () => number, clockMs = cpuTimeMs): fc.Plugin<unknown> {
  return (_index, store) => {
    const endMs = clockMs() + budgetMs();
    let passedRuns = 0;
    let hasFailed = false;
    const record = (outcome: fc.PreconditionFailure | fc.PropertyFailure | null) => {
      if (outcome === null) passedRuns += 1;
      else if (!fc.PreconditionFailure.isFailure(outcome)) hasFailed = true;
      return outcome;
    };
    return {
      decorateRun: (run) => (value) => {
        const isSpent = !hasFailed && passedRuns >= MIN_RUNS && clockMs() > endMs;
        if (isSpent && store.get(EXEMPT) !== true) return new fc.PreconditionFailure(true);
        const outcome = run(value);
        return outcome instanceof Promise ? outcome.then(record) : record(outcome);
      },
    };
  };
}

/** Runs a property, and returns its result instead of rejecting if it fails. */
export async function checkProperty<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<Values>,
): Promise<fc.RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Values>>();
  const plugins = [...(parameters.plugins ?? []), () => ({ onAllRunsComplete: resolve })];
  // The result precedes the rejection, unless the run itself is broken.
  return Promise.race([promise, fc.assert(property, { ...parameters, plugins }).then(() => promise)]);
}
