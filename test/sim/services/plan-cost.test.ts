/** Plans examine a bounded part of a large cluster, and the loads that they read equal a recount. */
import { expect, it, vi } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { OfferManager } from '../../../src/services/core/offers/offer-manager.js';
import { planWork, type Slot } from '../../../src/services/placement/backfill/planner.js';
import { RoleLimits } from '../../../src/services/placement/backfill/role-limits.js';
import { Timeline } from '../../../src/services/placement/backfill/timeline.js';
import type { App } from '../../../src/services/records/apps.js';
import type { Instance } from '../../../src/services/records/instances.js';
import { createContext } from '../../unit/services/bare-context.js';
import { MasterSimulation } from './master-simulation.js';
import { appSpec } from './specs.js';

const amounts = { cpus: 100, mem: 1, disk: 0, gpus: 0 };
const agents = Array.from({ length: 10_000 }, (_, i) => ({
  id: `${i}`,
  host: `n${i}`,
  isDraining: false,
  attributes: [],
  total: amounts,
}));

/** Returns the slots of one sweep over the agents. `freeAt` gives the time at which an agent's task ends, or 0. */
function sweep(nodes: number, freeAt: (agent: number) => number, offeredIds: string[] = []): readonly Slot[] {
  const slots: Slot[] = [];
  for (let round = 0; round < 20; round++) {
    let reads = 0;
    const plan = planWork({
      now: 0,
      round,
      work: [{ id: 'run', priority: 50, nodes, durationMs: 60_000, amounts, agents }],
      previous: slots.slice(-1),
      offered: new Map(offeredIds.map((id) => [id, amounts])),
      limits: new RoleLimits([], 0),
      mayPromise: true,
      timelineOf({ id }) {
        reads++;
        const endsAt = freeAt(Number(id));
        return new Timeline(amounts, endsAt === 0 ? [] : [{ amounts, endsAt }], 0);
      },
    });
    expect(reads).toBeLessThan(520);
    slots.push(...plan.slots);
  }
  return slots;
}

const idsIn = (slot?: Slot) => slot?.agents.map(({ id }) => Number(id)).sort((a, b) => a - b);

it('keeps a due slot on its agents, and prefers the offered ones', () => {
  for (const slot of sweep(3, () => 0, ['9000'])) expect([slot.isDue, idsIn(slot)]).toEqual([true, [0, 1, 9000]]);
});

it.each([1, 4])('finds the earliest start for %i agents in one sweep, and never postpones it', (nodes) => {
  const slots = sweep(nodes, (agent) => (1 + ((agent * 7919 + 13) % 10_000)) * 10_000);
  const starts = slots.map(({ start }) => start);
  expect(starts).toEqual(starts.toSorted((a, b) => b - a));
  expect(slots.at(-1)).toMatchObject({ start: nodes * 10_000, sweep: { left: 0 } });
});

it('collects the scattered free agents that a gang needs', () => {
  const slots = sweep(4, (agent) => (agent % 2_500 === 7 ? 0 : Infinity));
  expect(idsIn(slots.at(-1))).toEqual([7, 2507, 5007, 7507]);
});

it('starts a gang on the only agents of a large cluster that become free', { timeout: 120_000 }, () => {
  const sim = new MasterSimulation(Array.from({ length: 1_100 }, () => 1));
  sim.submit('short', {
    cpus: 1,
    array: '1-3',
    timeoutSeconds: 600,
    constraints: [['hostname', 'LIKE', 'n(7|707|1077)']],
  });
  sim.deploy('/web', { cpus: 1, instances: 1_097 });
  sim.advance(10_000);
  sim.submit('gang', { cpus: 1, nodes: 3, timeoutSeconds: 60 });
  expect(sim.world.core.jobs.queue.list()[0]?.plan?.hosts.toSorted()).toEqual(['n1077', 'n7', 'n707']);
  for (const id of sim.tasksOf('short')) sim.finish(id);
  sim.advance(3_000);
  expect(sim.tasksOf('gang')).toHaveLength(3);
});

it('does not list the agents that are too small among the exclusions of a claim', () => {
  const sim = new MasterSimulation([1, 4, 4]);
  const run = { cpus: 4, constraints: [['hostname', 'UNLIKE', 'n2']] } as const;
  sim.submit('busy', run);
  const step = vi.spyOn(sim.world.core, 'step');
  sim.submit('next', run);
  sim.advance(6_000);
  const claim = step.mock.results.flatMap(({ value }) => value).find(({ kind }) => kind === 'claim');
  expect(claim.request.excluded_agents).toEqual([{ value: sim.master.harness.agents[2]?.id }]);
});

it('keeps the load of each agent equal to a recount of instances and kept places', () => {
  const [offers, random] = [new OfferManager(), seededRandom(1)];
  const [context, { loads }] = [createContext(offers), offers.plans];
  const pick = (count: number) => Math.floor(random.next() * count);
  let keptPlaces = 0;
  for (let step = 0; step < 2_000; step++) {
    // The id of a configuration is its number of CPUs. Earlier definitions are forgotten at once.
    const configId = `${1 + Math.floor(step / 100)}`;
    const entry = context.state.setApp({
      spec: appSpec('/web', { cpus: Number(configId) }),
      lastConfigChangeAt: configId,
    } as App);
    const phase = ['waiting', 'placed', 'running', 'stopping'][pick(4)];
    const instance = {
      id: `${pick(20)}`,
      configId,
      phase,
      phaseSince: 0,
      place: { agentId: `${pick(5)}` },
    } as Instance;
    if (pick(4) === 0) entry.remove(instance);
    else entry.replace(instance);
    if (pick(3) > 0) continue;
    loads.appChanged('/web');
    loads.settleApps(context, step > 100);
    const all = [...entry.instances.values()];
    const keptOn = (id: string) => loads.vacancies.get(id)?.get('/web') ?? [];
    for (const agent of agents.slice(0, 5)) {
      const placed = all.filter((one) => one.phase !== 'waiting' && one.place?.agentId === agent.id);
      const cpus = [
        ...placed.map((one) => 1000 * Number(one.configId)),
        ...keptOn(agent.id).map((one) => one.amounts.cpus),
      ];
      expect(loads.roomBesideApps(agent).cpus).toBe(cpus.reduce((left, used) => left - used, 100_000));
    }
    const kept = [...loads.vacancies.keys()].flatMap(keptOn).length;
    expect(kept).toBeLessThanOrEqual(all.filter((one) => one.phase === 'waiting').length);
    keptPlaces += kept;
  }
  expect(keptPlaces).toBeGreaterThan(0);
});
