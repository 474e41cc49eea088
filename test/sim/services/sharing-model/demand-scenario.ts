/** Generates small clusters whose services grow, move, exit or are added beside batch work. Times are seconds. */
import { type Random, seededRandom } from '../../../../src/base/random.js';
import { pick } from '../operator/scenario.js';
import { requestsOffers } from '../queue-model/scenario.js';
import type { DemandScenario, DemandStep, OwnerKind, Service } from './scenario.js';

export const HOUR = 3600;
const AGENT_CPUS = 4;
/** Delays before a relaunch that end while a turn is still on offer, or with a REVIVE. */
const BACKOFFS: Readonly<Record<OwnerKind, readonly number[]>> = {
  marathon: [1, 1, 20],
  aurora: [0, 1, 30],
  singularity: [0, 1],
  apps: [1],
};
const EXECUTOR_CPUS: Readonly<Record<OwnerKind, readonly number[]>> = {
  marathon: [0],
  aurora: [0.1, 0.25, 0.4],
  singularity: [0, 0.1],
  apps: [0],
};

export function demandScenarioOf(seed: number): DemandScenario {
  const random = seededRandom(seed);
  const chance = (probability: number) => random.next() < probability;
  const owner = pick<OwnerKind>(random, ['aurora', 'aurora', 'aurora', 'marathon', 'singularity', 'apps']);
  const batch = pick(random, ['short', 'short', 'short', 'short', 'short', 'gang', 'hour', 'hour'] as const);
  const arrangement = batch === 'hour' ? pick(random, [undefined, 'preemptible', 'reserved'] as const) : undefined;
  const agents = arrangement === undefined ? pick(random, batch === 'gang' ? [2, 3] : [1, 2, 2, 3]) : 3;
  const hasGuarantee = arrangement === 'preemptible' || chance(0.2);
  const role = hasGuarantee || arrangement !== undefined ? 'shop' : pick(random, ['*', 'shop']);
  const batchRole = role === '*' && chance(0.5) ? '*' : 'ml';
  // The built-in scheduler sends its constraints to the master.
  const mayConstrain = agents > 1 && owner !== 'apps' && arrangement === undefined;
  const constraint = () => {
    if (!mayConstrain || !chance(0.25)) return undefined;
    const first = Math.floor(random.next() * agents);
    return Array.from({ length: pick(random, [1, agents - 1]) }, (_, offset) => (first + offset) % agents);
  };

  const kinds: ('crash' | 'exit' | 'grow' | 'drain' | 'add')[] = [];
  if (batch === 'hour') kinds.push(arrangement === undefined ? pick(random, ['crash', 'exit'] as const) : 'drain');
  else {
    kinds.push(pick(random, ['grow', 'grow', 'exit', 'add', agents > 1 ? 'drain' : 'exit'] as const));
    if (chance(0.25)) kinds.push(pick(random, ['grow', 'crash', 'add', agents > 1 ? 'drain' : 'grow'] as const));
  }
  // A new job needs room below the fair share, and a drain needs room on the other agents.
  const maxUse = {
    add: 0.35,
    drain: arrangement === 'reserved' ? 0.35 : (agents - 1) / agents,
    grow: 0.75,
    exit: 0.9,
    crash: 0.9,
  };
  const use = maxUse[kinds[0] ?? 'exit'] * (0.4 + 0.6 * random.next());
  const services = servicesOf(random, agents * AGENT_CPUS * use).map((service) => ({
    ...service,
    agents: constraint(),
  }));
  const actions = kinds.map((kind): DemandStep => {
    const { instances, name: service } = pick(random, services);
    if (kind === 'add') return { do: kind, cpus: pick(random, [0.5, 1, 1.4]), agents: constraint() };
    if (kind === 'drain') return { do: kind, service };
    if (kind === 'grow') return { do: kind, service, percent: pick(random, [7, 36, 100]), hasFailover: chance(0.12) };
    return { do: kind, service, count: pick(random, [1, instances]), backoff: pick(random, BACKOFFS[owner]) };
  });
  const seconds = batch === 'hour' ? HOUR : pick(random, [10, 20, 20]);
  // The first step meets the first turn, its offer, a rest, or the end of the first minute of batch work.
  const wait = 3 + Math.floor(random.next() ** 2 * 110);
  const array = { role: batchRole, cpus: pick(random, [0.5, 1, 1, 2]), seconds, mem: chance(0.5) ? 32 : undefined };
  const isArrayLarger = services.every(({ cpus }) => cpus < array.cpus);
  return {
    ...{ kind: 'demand', seed, agents, agentCpus: AGENT_CPUS, owner, role, services, arrangement },
    executorCpus: pick(random, EXECUTOR_CPUS[owner]),
    isMarked: chance(0.1),
    requestsOffers: requestsOffers(seed),
    spareGuaranteedCpus: hasGuarantee ? pick(random, [0, 1, 1.5]) : undefined,
    // Only its age distinguishes a service that exits with 0 from a batch task, whose end a gang or a large run waits for.
    serviceAge: actions.some((step) => step.do === 'exit' && (step.count > 1 || batch === 'gang' || isArrayLarger))
      ? 600
      : undefined,
    array: batch === 'gang' ? undefined : { ...array, hasLimit: chance(0.5) },
    blockedGang: batch === 'gang' ? { role: batchRole, by: 'services' } : undefined,
    steps: [
      { do: 'wait', seconds: wait },
      ...(chance(0.04) ? [{ do: 'failover' } as const, { do: 'wait', seconds: 5 } as const] : []),
      ...actions,
    ],
  };
}

function servicesOf(random: Random, cpus: number): readonly Service[] {
  const services: Service[] = [];
  for (let left = Math.max(0.5, cpus); left >= 0.5;) {
    const size = pick(
      random,
      [0.5, 1, 1, 1.4, 1.4, 2].filter((one) => one <= left),
    );
    const instances = Math.min(Math.floor(left / size), pick(random, [1, 1, 2, 3]));
    services.push({ name: `s${services.length}`, cpus: size, instances });
    left -= size * instances;
  }
  return services;
}
