/**
 * A framework's request for a limited number of offers (docs/reference/protocol.md#offer-budgets). It travels in a REQUEST call,
 * which Mesos and masters before 0.3.0 ignore.
 */
import type * as mesos from './gen/mesos.js';

const RESOURCE_NAME = 'mesoctl.offers';
const BORROW_RESOURCE_NAME = 'mesoctl.borrow';
const RUNS_RESOURCE_NAME = 'mesoctl.runs';

/** Lifetime of an offer budget. It expires so that a lost or late call cannot starve a framework. */
export const OFFER_BUDGET_MS = 10_000;

export interface OfferBudget {
  readonly role: string;
  /** The number of additional offers that the framework wants. Zero removes the limit. */
  readonly offers: number;
  /** Whether offers may include the unused guarantees of other roles. It applies until the role's next budget. */
  readonly borrows?: boolean;
  /** Whether runs of the built-in scheduler wait in the role. It also applies until the role's next budget. */
  readonly hasRuns?: boolean;
}

export function toOfferBudgetRequest({ borrows, hasRuns, offers, role }: OfferBudget): mesos.Request {
  const scalar = (name: string, value: number): mesos.Resource => ({
    name,
    type: 'SCALAR',
    scalar: { value },
    allocation_info: { role },
  });
  const flag = (name: string, isSet = false) => (isSet ? [scalar(name, 1)] : []);
  return {
    resources: [
      scalar(RESOURCE_NAME, offers),
      ...flag(BORROW_RESOURCE_NAME, borrows),
      ...flag(RUNS_RESOURCE_NAME, hasRuns),
    ],
  };
}

export function offerBudgetsIn(requests: readonly mesos.Request[]): readonly OfferBudget[] {
  return requests.flatMap(({ resources = [] }) => {
    const has = (flag: string) => resources.some(({ name, scalar }) => name === flag && scalar?.value === 1);
    return resources
      .filter(({ name }) => name === RESOURCE_NAME)
      .map(({ allocation_info, scalar }) => ({
        role: allocation_info?.role ?? '*',
        offers: scalar?.value ?? 0,
        borrows: has(BORROW_RESOURCE_NAME),
        hasRuns: has(RUNS_RESOURCE_NAME),
      }));
  });
}
