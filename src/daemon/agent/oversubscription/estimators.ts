/**
 * The estimators of --resource-estimator: a fixed amount of revocable resources, or the amount that tasks have left
 * idle.
 */
import { isRejection } from '../../../base/rejection.js';
import { Resources } from '../../../offers/resources/resources.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AgentView } from '../core/model/view.js';
import { Comparison, type ComparisonOptions } from './comparison.js';
import { findMemoryShortage } from './shortage.js';
import { amountsOf, sumOf, tenantsOf } from './tenants.js';
import { NOTHING, Unused, unusedOf } from './unused.js';

/** Resolves to the current total of revocable resources, including those already in use. */
export type Estimator = (view: AgentView) => Promise<Resources>;

/** Returns a constant estimator. `text` is the validated value of --oversubscribed-resources. */
export function fixedEstimator(text: string): Estimator {
  const lent = revocable(text);
  return () => Promise.resolve(lent);
}

/** Estimates from measured idle CPU and memory. `most` is an optional upper limit, as resource text. */
export function pressureEstimator(options: ComparisonOptions, most: string | undefined): Estimator {
  const comparison = new Comparison(options);
  const unused = new Unused();
  const bound = most === undefined ? undefined : revocable(most);
  const bounded = (name: string, amount: number) => Math.min(amount, bound?.scalar(name) ?? Number.POSITIVE_INFINITY);
  return async (view) => {
    const { cpus, memWaited, now } = await comparison.lookAtMachine();
    const tenants = tenantsOf(view);
    const borrowers = await comparison.lookAt(tenants.filter(({ isLent }) => isLent));
    if (cpus !== undefined) {
      const use = {
        capacity: amountsOf(view.total.nonRevocable()),
        promised: sumOf(tenants.map(({ firm }) => firm)),
        inUse: { cpus, memMb: now.memMb - now.freeMemMb },
        inUseOnLoan: sumOf(borrowers.map(({ used }) => used)),
      };
      unused.add(findMemoryShortage({ ...now, waited: memWaited }) === undefined ? unusedOf(use) : NOTHING);
    }
    const { cpus: freeCpus, memMb } = unused.always;
    return Resources.of([scalar('cpus', bounded('cpus', freeCpus)), scalar('mem', bounded('mem', memMb))]);
  };
}

function revocable(text: string): Resources {
  const resources = Resources.parse(text);
  if (isRejection(resources)) return Resources.empty;
  return Resources.of(resources.toWire().map((resource) => ({ ...resource, revocable: {} })));
}

function scalar(name: string, value: number): mesos.Resource {
  return { name, type: 'SCALAR', scalar: { value }, revocable: {} };
}
