/**
 * A framework's request for a limited number of offers (docs/protocol.md#offer-budgets). It travels in a REQUEST call,
 * which Mesos and masters before 0.3.0 ignore.
 */
import type * as mesos from './gen/mesos.js';

const RESOURCE_NAME = 'mesoctl.offers';

/** A budget expires, so a lost or late call cannot starve a framework. */
export const OFFER_BUDGET_MS = 10_000;

export interface OfferBudget {
  readonly role: string;
  /** The number of further offers. Zero removes the budget. */
  readonly offers: number;
}

export function toOfferBudgetRequest({ offers, role }: OfferBudget): mesos.Request {
  return { resources: [{ name: RESOURCE_NAME, type: 'SCALAR', scalar: { value: offers }, allocation_info: { role } }] };
}

export function offerBudgetsIn(requests: readonly mesos.Request[]): readonly OfferBudget[] {
  return requests
    .flatMap(({ resources = [] }) => resources)
    .filter(({ name }) => name === RESOURCE_NAME)
    .map(({ allocation_info, scalar }) => ({ role: allocation_info?.role ?? '*', offers: scalar?.value ?? 0 }));
}
