/**
 * A framework's request for a limited number of offers (docs/protocol.md#offer-budgets). It travels in a REQUEST call,
 * which Mesos and masters before 0.3.0 ignore.
 */
import type * as mesos from './gen/mesos.js';

const RESOURCE_NAME = 'mesoctl.offers';
const BORROW_RESOURCE_NAME = 'mesoctl.borrow';

/** Lifetime of an offer budget. It expires so that a lost or late call cannot starve a framework. */
export const OFFER_BUDGET_MS = 10_000;

export interface OfferBudget {
  readonly role: string;
  /** The number of additional offers that the framework wants. Zero removes the limit. */
  readonly offers: number;
  /** Whether offers may include the unused guarantees of other roles. It applies until the role's next budget. */
  readonly borrows?: boolean;
}

export function toOfferBudgetRequest({ borrows, offers, role }: OfferBudget): mesos.Request {
  const scalar = (name: string, value: number): mesos.Resource => ({
    name,
    type: 'SCALAR',
    scalar: { value },
    allocation_info: { role },
  });
  return { resources: [scalar(RESOURCE_NAME, offers), ...(borrows === true ? [scalar(BORROW_RESOURCE_NAME, 1)] : [])] };
}

export function offerBudgetsIn(requests: readonly mesos.Request[]): readonly OfferBudget[] {
  return requests.flatMap(({ resources = [] }) => {
    const borrows = resources.some(({ name, scalar }) => name === BORROW_RESOURCE_NAME && scalar?.value === 1);
    return resources
      .filter(({ name }) => name === RESOURCE_NAME)
      .map(({ allocation_info, scalar }) => ({
        role: allocation_info?.role ?? '*',
        offers: scalar?.value ?? 0,
        borrows,
      }));
  });
}
