/** Outages that were seen beside the real Marathon and Aurora, as scenarios. */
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
} satisfies Record<string, Scenario>;
