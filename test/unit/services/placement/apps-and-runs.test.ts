/** The order and the cost of a placement pass that has both apps and runs. */
import { expect, it } from 'vitest';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import type { PlacementDemand } from '../../../../src/services/placement/placement.js';
import { appSpec, demandOf, matchOffers, offerOf, passInput, threeOffers } from './small-cluster.js';

function app(id: string, priority: number, count = 1, cpus = 0.5): PlacementDemand {
  return demandOf(appSpec({ id, cpus }), count, { traits: { priority, claimKey: id } });
}

function run(id: string, priority: number, count = 1, gangId?: string): PlacementDemand {
  const positions = Array.from({ length: count }, (_, i) => i);
  return { ...app(id, priority, count), positions, traits: { priority, claimKey: id, gangId } };
}

function orderOf(demands: readonly PlacementDemand[], maxLaunching = 1_000): string {
  const { placed } = matchOffers(passInput(demands, threeOffers(), { allowsGangs: true, maxLaunching }));
  return placed.map(({ demandId }) => demandId.slice(1)).join(' ');
}

const STUCK = app('/stuck', 100, 1, 64);

it.each([
  ['an array', [run('/array', 50, 50)]],
  ['runs of different priorities', Array.from({ length: 50 }, (_, i) => run(`/run${i}`, i))],
])('does not try an app that fits nowhere before each task of %s', (_, runs) => {
  const offers = Array.from({ length: 40 }, (__, i) => offerOf(`a${i}`));
  const slicesOf = (demands: PlacementDemand[]) => [...matchOffersInTimeSlices(passInput(demands, offers))].length;
  expect(slicesOf([STUCK, ...runs]) - slicesOf(runs)).toBeLessThan(3 * offers.length);
  expect(matchOffers(passInput([STUCK, ...runs], offers)).placed).toHaveLength(50);
});

it('places apps and runs by priority behind an app that fits nowhere', () => {
  const demands = [STUCK, run('/r60', 60, 2), run('/r40', 40, 2), app('/a60', 60), app('/a50', 50), app('/a30', 30)];
  expect(orderOf(demands)).toBe('a60 r60 r60 a50 r40 r40 a30');
});

it('places the rest of an app before a gang once it no longer shares the launch limit', () => {
  const demands = [app('/web', 60, 4), run('/job', 50), run('/gang', 40, 2, 'g')];
  expect(orderOf(demands, 6)).toBe('web web web job web gang gang');
});
