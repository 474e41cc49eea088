import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { CountedConstraints } from '../../../../src/services/placement/counted-constraints.js';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import type { PlacedTask, PlacementDemand, PlacementResult } from '../../../../src/services/placement/placement.js';
import type { Constraint } from '../../../../src/services/spec/common-spec.js';
import { appSpec, demandOf, matchOffers, offerOf, passInput, schedulerAgentsOf } from './small-cluster.js';

const constraint = fc.constantFrom<Constraint>(
  ['hostname', 'UNIQUE'],
  ['rack', 'UNIQUE'],
  ['rack', 'CLUSTER'],
  ['rack', 'GROUP_BY'],
  ['rack', 'GROUP_BY', '2'],
  ['hostname', 'MAX_PER', '2'],
  ['rack', 'MAX_PER', '3'],
  ['rack', 'UNLIKE', 'r0'],
);
const app = fc.record({
  constraints: fc.array(constraint, { maxLength: 2 }),
  cpus: fc.constantFrom(0.1, 0.5, 1, 3),
  ports: fc.integer({ min: 0, max: 2 }),
  count: fc.integer({ min: 1, max: 12 }),
});
const cluster = fc.record({
  apps: fc.array(app, { minLength: 1, maxLength: 6 }),
  racks: fc.array(fc.integer({ min: 0, max: 3 }), { minLength: 1, maxLength: 8 }),
});
type Cluster = typeof cluster extends fc.Arbitrary<infer T> ? T : never;

function demandsOf({ apps }: Cluster): PlacementDemand[] {
  return apps.map(({ constraints, count, cpus, ports }, i) => {
    const portDefinitions = Array.from({ length: ports }, () => ({ port: 0, protocol: 'tcp' as const }));
    return demandOf(appSpec({ id: `/app-${i}`, constraints, cpus, portDefinitions, instances: count }), count);
  });
}

function offersOf({ racks }: Cluster) {
  return racks.map((rack, i) => offerOf(`a${i}`, rack === 0 ? {} : { attributes: `rack:r${rack}` }));
}

/** Asserts the placement invariants, which hold for any demands and any number of passes. */
function expectLegal(placed: readonly PlacedTask[], demands: readonly PlacementDemand[]): void {
  for (const agent of new Set(placed.map(({ place }) => place.agentId))) {
    const tasks = placed.filter(({ place }) => place.agentId === agent);
    const cpus = tasks.reduce(
      (sum, { demandId }) => sum + (demands.find(({ id }) => id === demandId)?.spec.cpus ?? 0),
      0,
    );
    expect(cpus).toBeLessThanOrEqual(4.0001);
    const ports = tasks.flatMap(({ place }) => place.ports);
    expect(new Set(ports).size).toBe(ports.length);
  }
  expect(new Set(placed.map(({ taskId }) => taskId)).size).toBe(placed.length);
  for (const { id, spec } of demands) {
    const places = placed.filter(({ demandId }) => demandId === id).map(({ place }) => place);
    for (const [field, operator, value] of spec.constraints) {
      const found = places.map(({ values }) => values[field]);
      const counts = [...new Set(found)].map((one) => found.filter((other) => other === one).length);
      if (operator === 'UNIQUE') expect(Math.max(0, ...counts)).toBeLessThanOrEqual(1);
      if (operator === 'MAX_PER') expect(Math.max(0, ...counts)).toBeLessThanOrEqual(Number(value));
      if (operator === 'CLUSTER') expect(counts.length).toBeLessThanOrEqual(1);
      if (operator === 'GROUP_BY' && value !== undefined) expect(counts.length).toBeLessThanOrEqual(Number(value));
      if (operator === 'UNLIKE') expect(places.every(({ values }) => values[field] !== 'r0')).toBe(true);
    }
  }
}

/** Returns the demands for the next pass, as the core builds them: placed tasks no longer wait. */
function afterwards(demands: readonly PlacementDemand[], { placed }: PlacementResult): PlacementDemand[] {
  return demands.map((demand) => {
    const own = placed.filter(({ demandId }) => demandId === demand.id);
    const done = new Set(own.map(({ taskId }) => taskId));
    const waiting = demand.waiting.filter(({ taskId }) => !done.has(taskId));
    return { ...demand, waiting, placed: [...demand.placed, ...own.map(({ place }) => place)] };
  });
}

describe('placement', () => {
  it('respects constraints and capacity, and picks the same offers for any random seed', async () => {
    await fc.assert(
      fc.property(cluster, (given) => {
        const demands = demandsOf(given);
        const input = passInput(demands, offersOf(given));
        const whole = matchOffers(input);
        expectLegal(whole.placed, demands);

        const other = matchOffers(passInput(demands, offersOf(given), { random: seededRandom(7) }));
        const pass = matchOffersInTimeSlices({ ...input, random: seededRandom(1) });
        let step = pass.next();
        while (step.done !== true) step = pass.next();
        expect(step.value).toEqual(whole);
        expect(other.placed.map(({ offerId, taskId }) => [taskId, offerId])).toEqual(
          whole.placed.map(({ offerId, taskId }) => [taskId, offerId]),
        );
      }),
    );
  });

  it('respects constraints when offers arrive one by one, and declines only offers that fit nothing', async () => {
    await fc.assert(
      fc.property(cluster, (given) => {
        const offers = offersOf(given);
        const agents = schedulerAgentsOf(offers);
        let demands = demandsOf(given);
        const placed: PlacedTask[] = [];
        for (const offer of offers) {
          const result = matchOffers(passInput(demands, [offer], { agents }));
          placed.push(...result.placed);
          demands = afterwards(demands, result);
          const used = new Set(result.placed.map(({ offerId }) => offerId));
          expect(result.unused).toEqual(used.size > 0 ? [] : [offer.id.value]);
          if (used.size === 0) expect(matchOffers(passInput(demands, [offer], { agents })).placed).toEqual([]);
        }
        expectLegal(placed, demandsOf(given));
      }),
    );
  });

  it('keeps incremental constraint counters equal to a full recount', async () => {
    const values = fc.record({ hostname: fc.constantFrom('a', 'b', 'c'), rack: fc.constantFrom('r1', 'r2') });
    await fc.assert(
      fc.property(fc.array(constraint, { maxLength: 3 }), fc.array(values, { maxLength: 12 }), (constraints, added) => {
        const agents = ['a', 'b', 'c'].flatMap((hostname) => ['r1', 'r2'].map((rack) => ({ hostname, rack })));
        const crowd = { total: 12, candidates: () => agents };
        const counted = new CountedConstraints(constraints, { ...crowd, placed: [] });
        for (const [i, one] of added.entries()) {
          counted.add(one);
          const placed = added.slice(0, i + 1).map((each) => ({ values: each }));
          const recounted = new CountedConstraints(constraints, { ...crowd, placed });
          for (const hostname of ['a', 'b', 'c', 'd'])
            for (const rack of ['r1', 'r2'])
              expect(counted.accept({ hostname, rack })).toBe(recounted.accept({ hostname, rack }));
        }
      }),
      {
        examples: [
          [
            [
              ['rack', 'CLUSTER'],
              ['rack', 'GROUP_BY'],
            ],
            ['r2', 'r2', 'r1'].map((rack) => ({ hostname: 'a', rack })),
          ],
        ],
      },
    );
  });
});
