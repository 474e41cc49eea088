/** How the core merges offers, infers what other frameworks use, and retries offer operations. */
import { expect, it } from 'vitest';
import { mergeOffers } from '../../../src/services/core/offers/merge-offers.js';
import { WithheldResources } from '../../../src/services/core/offers/withheld-resources.js';
import { OperationAttempts } from '../../../src/services/core/volumes/operation-attempts.js';
import { lentAmountsOf } from '../../../src/services/placement/lent-resources.js';
import { LENT_ATTRIBUTE_PREFIX } from '../../../src/wire/claims.js';
import type { Offer } from '../../../src/wire/gen/mesos.js';

function offer(id: string, value: number, { agent = 'a1', role = 'ml', ...resource }: Record<string, unknown> = {}) {
  return {
    id: { value: id },
    agent_id: { value: agent },
    allocation_info: { role },
    attributes: [{ name: 'rack' }, { name: `${LENT_ATTRIBUTE_PREFIX}cpus`, scalar: { value } }],
    resources: [{ name: 'disk', scalar: { value }, ...resource }],
  } as unknown as Offer;
}

it.each<[Record<string, unknown>, Record<string, unknown>, number[][]]>([
  [{}, {}, [[0.3]]],
  [{}, { agent: 'a2' }, [[0.1], [0.2]]],
  [{}, { role: 'web' }, [[0.1], [0.2]]],
  [{ role: 'unmerged' }, { role: 'unmerged' }, [[0.1], [0.2]]],
  [{}, { revocable: {} }, [[0.1, 0.2]]],
  [{ disk: {} }, { disk: {} }, [[0.1, 0.2]]],
])('merges the offers %j and %j into the amounts %j', (first, second, expected) => {
  const { offers, parts } = mergeOffers(
    [offer('x', 0.1, first), offer('y', 0.2, second)],
    (role) => role !== 'unmerged',
  );
  expect(offers.map(({ resources }) => resources?.map(({ scalar }) => scalar?.value))).toEqual(expected);
  expect(parts.get('x')).toEqual(expected.length === 1 ? ['x', 'y'] : undefined);
});

it('counts the loan of each merged offer once', () => {
  expect(mergeOffers([offer('x', 1), offer('y', 2)], () => true).offers.map(lentAmountsOf)).toMatchObject([
    { cpus: 3000 },
  ]);
});

const size = (cpus: number) => ({ cpus, mem: 0, disk: 0, gpus: 0 });

it.each<[Partial<Record<'since' | 'quota' | 'nextOffer' | 'nextFree', number>>, number | undefined]>([
  [{}, 5],
  [{ since: 101 }, 8],
  [{ quota: 4 }, 5],
  [{ quota: 3 }, undefined],
  [{ nextOffer: 1 }, 5],
  [{ nextOffer: 6 }, 2],
  [{ nextOffer: 8 }, undefined],
  [{ nextFree: 4 }, 4],
  [{ nextFree: 9 }, 5],
])('after an offer of 3 of 8 free CPUs at time 100 and %j, %s are withheld', (given, expected) => {
  const { nextFree = 8, nextOffer, quota = Infinity, since = 100 } = given;
  const agent = { id: 'a1' };
  const timeline = { freeNow: size(8) };
  const withheld = new WithheldResources(
    { now: { monotonicMs: 100, unixMs: 0 }, options: {}, state: { agents: new Map([['a1', agent]]) } } as never,
    { timelineOf: () => timeline } as never,
    () => ({ freeNow: () => quota }) as never,
  );
  withheld.noteOffer('a1', size(3));
  expect(withheld.isEmpty).toBe(true);
  withheld.noteMissingOffer('a1', since);
  if (nextOffer !== undefined) withheld.noteOffer('a1', size(nextOffer));
  timeline.freeNow = size(nextFree);
  withheld.refresh();
  expect(withheld.on('a1')?.amounts.cpus).toBe(expected);
  const blocks = (cpus: number) => withheld.blocks({ agents: [agent], amounts: size(cpus) } as never);
  expect([blocks(nextFree), blocks(nextFree + 1)]).toEqual([expected !== undefined, false]);
});

it('backs off an offer operation for up to a minute, until its last attempt expires', () => {
  const attempts = new OperationAttempts();
  const now = { monotonicMs: 0 };
  const expiries: (() => void)[] = [];
  let delayMs = 0;
  const scheduleReconciliation = (_: unknown, ms: number) => {
    delayMs = ms;
  };
  const context = {
    now,
    volumes: { scheduleReconciliation },
    after: (_: number, run: () => void) => expiries.push(run),
  };
  const claim = () => attempts.claim(context as never, 'create');
  for (const expected of [250, 1_000, 4_000, 16_000, 60_000]) {
    now.monotonicMs += delayMs;
    expect([claim(), claim(), delayMs]).toEqual([true, false, expected]);
  }
  expiries[0]?.();
  expect(claim()).toBe(false);
  expiries.at(-1)?.();
  expect(claim()).toBe(true);
});
