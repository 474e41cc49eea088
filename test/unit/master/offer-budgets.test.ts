/** A framework limits its offers with a REQUEST call. */
import { expect, it } from 'vitest';
import { OFFER_BUDGET_MS, toOfferBudgetRequest } from '../../../src/wire/offer-budget.js';
import { ClaimCluster } from './support/claim-cluster.js';
import { cpusMem } from './support/harness.js';

function startWithBudget(offers: number, role = 'a') {
  const { harness } = new ClaimCluster(0);
  const subscribe = (own: string) => {
    const scheduler = harness.scheduler({ roles: [own], capabilities: [{ type: 'MULTI_ROLE' }] });
    scheduler.subscribe();
    return scheduler;
  };
  const limited = subscribe('a');
  const request = (count: number) =>
    limited.call({ type: 'REQUEST', request: { requests: [toOfferBudgetRequest({ role, offers: count })] } });
  request(offers);
  for (let i = 0; i < 5; i++) harness.agent({ hostname: `n${i}`, resources: cpusMem(4, 4096) }).register();
  const offersAfter = (ms: number, scheduler = limited) => {
    harness.advance(ms);
    return scheduler.events.splice(0).flatMap((event) => event.offers?.offers ?? []).length;
  };
  return { limited, offersAfter, request, subscribe };
}

it('limits the offers until it expires', () => {
  const { offersAfter } = startWithBudget(2);
  expect([offersAfter(OFFER_BUDGET_MS / 2), offersAfter(OFFER_BUDGET_MS)]).toEqual([2, 3]);
});

it.each([
  [1, 1],
  [0, 3],
  [-1, 3],
  [Number.NaN, 3],
])('is replaced by a request for %d offers', (requested, received) => {
  const { offersAfter, request } = startWithBudget(2);
  offersAfter(1_000);
  request(requested);
  expect(offersAfter(2_000)).toBe(received);
});

it('ends when the framework subscribes again', () => {
  const { limited, offersAfter } = startWithBudget(2);
  offersAfter(1_000);
  limited.subscribe();
  expect(offersAfter(2_000)).toBe(5);
});

it('leaves the other agents to another framework of the role', () => {
  const { offersAfter, subscribe } = startWithBudget(2);
  offersAfter(1_000);
  expect(offersAfter(1_000, subscribe('a'))).toBe(3);
});

it('is ignored for a role to which the framework is not subscribed', () => {
  expect(startWithBudget(2, 'b').offersAfter(1_000)).toBe(5);
});
