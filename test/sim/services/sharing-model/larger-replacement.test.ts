import { describe, expect, it } from 'vitest';
import { SharedLab } from './lab.js';

interface Case {
  /** The CPUs of each agent. An agent has 1,024 MiB for each. */
  readonly agents?: readonly number[];
  readonly instances?: number;
  readonly growsMemory?: boolean;
  readonly lacksTimeLimit?: boolean;
  readonly quotaCpus?: number;
  /** What happens once the first instance has stopped. */
  readonly event?: 'failOver' | 'takeOver';
}

const ROLE = 'shop';
/** The array's time limit of 40 s, and 10 s to stop the predecessor and to get an offer. */
const SECONDS_PER_INSTANCE = 50;
const CASES: Record<string, Case> = {
  'more CPUs': {},
  'more memory': { growsMemory: true },
  'runs without a time limit': { lacksTimeLimit: true },
  'a master failover': { event: 'failOver' },
  'a scheduler takeover': { event: 'takeOver' },
  'instances on two agents': { agents: [4, 4], instances: 2 },
  'two instances on one agent': { agents: [6], instances: 2 },
  'a quota limit': { agents: [8], quotaCpus: 4 },
  'a quota limit and two agents': { agents: [4, 4], quotaCpus: 4 },
};

function limitCpus({ harness, world }: SharedLab, value: number): void {
  const quotas = [{ role: ROLE, limits: { cpus: { value } } }];
  harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs: quotas } });
  world.post({ kind: 'quotas', quotas });
}

describe.for([false, true])(
  'a larger replacement beside an array of its role, requested offers: %s',
  (requestsOffers) => {
    it.for(Object.entries(CASES))('starts once the runs have made room, with %s', { timeout: 60_000 }, ([, given]) => {
      const { agents = [4], event, growsMemory, instances = 1, lacksTimeLimit, quotaCpus } = given;
      const cluster = { agents: agents.length, agentCpus: 4, cpusByAgent: agents, requestsOffers };
      const lab = new SharedLab({ ...cluster, seed: 1, owner: 'apps', role: ROLE, services: [] });
      const deploy = (size: number) =>
        lab.putApp(
          { name: 's0', cpus: growsMemory ? 0.5 : size, instances },
          {
            mem: growsMemory ? size * 1024 : 32,
            upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
          },
        );
      if (quotaCpus !== undefined) limitCpus(lab, quotaCpus);
      deploy(2);
      lab.advanceTo(20);
      const old = [...lab.others.keys()];
      expect(old).toHaveLength(instances);
      // The arrays start at different times, so that their tasks never end together.
      for (const [index, seconds] of [10, 9, 7].entries()) {
        const size = growsMemory ? { cpus: 0.1, mem: 512 } : { cpus: 0.5, mem: 32 };
        const run = { id: `array${index}`, account: 'ann', role: ROLE, priority: 50, gpus: 0, seconds, ...size };
        const maxActive = index === 2 ? 20 : 1;
        lab.submit({ do: 'submit', ...run, limit: lacksTimeLimit ? undefined : 40, indexes: 1000, maxActive });
        lab.advanceTo(lab.now + 3);
      }

      deploy(2.72);
      const deadline = lab.now + SECONDS_PER_INSTANCE * instances;
      const waitUntil = (isDone: () => boolean) => {
        while (!isDone() && lab.now < deadline) lab.advanceTo(lab.now + 1);
      };
      waitUntil(() => old.some((id) => !lab.others.has(id)));
      if (event !== undefined) lab[event]();
      const listNew = () => [...lab.others.keys()].filter((id) => !old.includes(id));
      waitUntil(() => listNew().length === instances);
      expect(listNew()).toHaveLength(instances);
    });
  },
);
