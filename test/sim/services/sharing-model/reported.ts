/** Outages that were seen beside the real Marathon and Aurora, and the arrangements that prevent one, as scenarios. */
import type { Scenario } from './scenario.js';

const cluster = { seed: 1, agents: 2, agentCpus: 4 };
const service = (name: string, cpus: number, instances = 1) => ({ name, cpus, instances });

const besideGang = {
  ...cluster,
  role: 'shop',
  services: [service('s0', 2.5, 2)],
  blockedGang: { role: 'ml', by: 'run' },
  steps: [{ do: 'crash', service: 's0', backoff: 1 }],
} as const;

const auroraBesideShortTasks = {
  ...cluster,
  kind: 'demand',
  agents: 1,
  owner: 'aurora',
  role: '*',
  array: { role: '*', cpus: 0.5, mem: 32, seconds: 8, hasLimit: false },
} as const;

const drainBesideLongTasks = {
  ...cluster,
  kind: 'demand',
  agents: 3,
  owner: 'aurora',
  role: 'shop',
  services: [
    { ...service('s0', 1.4, 2), firstAgent: 0 },
    { ...service('s1', 1), firstAgent: 1 },
  ],
  array: { role: 'ml', cpus: 0.5, mem: 32, seconds: 3600, hasLimit: false },
  steps: [
    { do: 'wait', seconds: 90 },
    { do: 'drain', service: 's0' },
  ],
} as const;

export const REPORTED = {
  /** A waiting gang keeps a crashed app of Marathon down. */
  marathonBesideGang: { ...besideGang, owner: 'marathon' },
  /** A waiting gang keeps a crashed built-in app down. */
  appBesideGang: { ...besideGang, owner: 'apps' },
  /** An array starves Marathon below its fair share. */
  marathonBesideArray: {
    ...cluster,
    owner: 'marathon',
    role: 'shop',
    services: [service('s0', 1), service('s1', 0.5, 2)],
    array: { role: 'ml', cpus: 0.25, mem: 32, seconds: 38, hasLimit: true },
    steps: [{ do: 'add', cpus: 2 }],
  },
  /** A new app uses up Marathon's one task above its fair share, and an array then blocks its updates. */
  marathonAboveShare: {
    ...cluster,
    owner: 'marathon',
    role: 'shop',
    services: [service('s0', 1, 4)],
    array: { role: 'ml', cpus: 0.25, mem: 32, seconds: 38, hasLimit: true },
    steps: [
      { do: 'add', cpus: 1 },
      { do: 'surge', service: 's101' },
    ],
  },
  /** An array starves Aurora while it holds an offer of leftovers. */
  auroraBesideArray: {
    ...cluster,
    agents: 1,
    owner: 'aurora',
    role: '*',
    services: [service('s0', 1)],
    array: { role: '*', cpus: 0.5, mem: 32, seconds: 30, hasLimit: false },
    steps: [
      { do: 'wait', seconds: 10 },
      { do: 'add', cpus: 1 },
    ],
  },
  /** A gang that cannot start stops an update of Aurora. */
  auroraBesideGang: {
    ...cluster,
    owner: 'aurora',
    role: '*',
    services: [service('s0', 2.25, 2), service('s1', 0.5)],
    blockedGang: { role: '*', by: 'services' },
    steps: [{ do: 'update', service: 's1' }],
  },
  /** An update that raises an instance's CPUs stops it, and its place is too small for the replacement. */
  largerUpdate: {
    ...auroraBesideShortTasks,
    services: [service('s0', 1, 3)],
    steps: [
      { do: 'wait', seconds: 10 },
      { do: 'grow', service: 's0', percent: 25 },
    ],
  },
  /** The place of a drained instance stays on the drained agent. */
  lastingDrain: {
    ...auroraBesideShortTasks,
    agents: 2,
    cpusByAgent: [4, 1],
    services: [service('s0', 3), { ...service('s1', 1), firstAgent: 1 }],
    steps: [
      { do: 'wait', seconds: 10 },
      { do: 'drain', service: 's1' },
    ],
  },
  /** Instances that exit with 0 have no place, and their framework is resting. */
  exitsWithZero: {
    ...auroraBesideShortTasks,
    agents: 3,
    services: [service('s0', 1.4, 6)],
    serviceAge: 900,
    steps: [
      { do: 'wait', seconds: 150 },
      { do: 'exit', service: 's0', count: 3, backoff: 0 },
    ],
  },
  /** A new job below the fair share waits for the rest that follows an unused turn. */
  newJobDuringRest: {
    ...auroraBesideShortTasks,
    services: [service('s0', 1)],
    steps: [
      { do: 'wait', seconds: 82 },
      { do: 'add', cpus: 1 },
    ],
  },
  /** The remainder of an agent arrives as a second offer, and Aurora returns it together with its turn's offer. */
  secondOffer: {
    ...auroraBesideShortTasks,
    agentCpus: 4.9,
    services: [service('s0', 1.4, 2)],
    steps: [{ do: 'watch offers', cpus: 1.4, seconds: 150 }],
  },
  /** Beside preemptible tasks of an hour, a guarantee replaces drained instances. */
  drainBesidePreemptibleTasks: { ...drainBesideLongTasks, arrangement: 'preemptible' as const, spareGuaranteedCpus: 0 },
  /** A drained app waits on a busy agent and preempts nothing, because it fits into what the array's claim holds. */
  drainedAppBesideHeldRoom: {
    ...drainBesideLongTasks,
    seed: 798,
    owner: 'apps',
    requestsOffers: true,
    services: [service('s0', 1.4, 2), service('s1', 0.5)],
    array: { ...drainBesideLongTasks.array, cpus: 2 },
    steps: [
      { do: 'wait', seconds: 45 },
      { do: 'drain', service: 's0' },
    ],
    arrangement: 'preemptible' as const,
    spareGuaranteedCpus: 0,
  },
  /** Beside tasks of an hour, drained instances move to another reserved agent. */
  drainWithReservedAgents: { ...drainBesideLongTasks, arrangement: 'reserved' as const },
  /** Toil gets its share although the services leave too little room for its tasks on one of two agents. */
  streamBesideCrowdedAgent: {
    ...cluster,
    seed: 197_967_529,
    owner: 'aurora',
    role: 'shop',
    requestsOffers: false,
    services: [service('s0', 0.5, 3), service('s1', 1.5), service('s2', 1)],
    toil: { role: 'toil', cpus: 1.5, seconds: 40 },
    array: { role: 'ml', cpus: 1, mem: 32, seconds: 200, hasLimit: false },
    steps: [{ do: 'add', cpus: 0.5 }, { do: 'surge', service: 's1' }, { do: 'measure' }],
  },
} satisfies Record<string, Scenario>;
