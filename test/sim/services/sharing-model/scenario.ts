/** Generates a cluster whose services share it with batch work, and what happens to them. Times are seconds. */
import { type Random, seededRandom } from '../../../../src/base/random.js';
import { pick } from '../operator/scenario.js';
import { requestsOffers } from '../queue-model/scenario.js';

export type OwnerKind = 'marathon' | 'aurora' | 'singularity' | 'apps';

export interface Service {
  readonly name: string;
  /** The CPUs of an instance, including its executor. */
  readonly cpus: number;
  readonly instances: number;
  /** The indexes of the only agents whose offers it accepts. The master cannot see this constraint. */
  readonly agents?: readonly number[] | undefined;
  /** The index of the agent on which its first instances start. */
  readonly firstAgent?: number | undefined;
}

export type Step =
  /** An instance fails, or exits with status 0, and its framework waits for `backoff` before it launches another. */
  | { readonly do: 'crash' | 'exit'; readonly service: string; readonly backoff: number }
  /** `update` stops each instance before it starts the next. `surge` first starts an extra one. */
  | { readonly do: 'update' | 'surge'; readonly service: string }
  /** The framework wants one instance of a new service. */
  | { readonly do: 'add'; readonly cpus: number }
  | { readonly do: 'wait'; readonly seconds: number }
  /** `measure` judges the use of the array and of Toil. `probe` submits a small run in a role of its own. */
  | { readonly do: 'measure' }
  | { readonly do: 'probe' }
  /** A gang is submitted that fits beside the services on `nodes` agents. */
  | { readonly do: 'gang'; readonly nodes: number; readonly role: string };

/** An endless supply of tasks that finish. */
export interface Stream {
  readonly role: string;
  readonly cpus: number;
  readonly seconds: number;
}

/** The agents, frameworks and work of a scenario. */
export interface Cluster {
  readonly seed: number;
  readonly agents: number;
  readonly agentCpus: number;
  /** The CPUs of the first agents, if they differ from `agentCpus`. */
  readonly cpusByAgent?: readonly number[] | undefined;
  /** The framework that runs the services. */
  readonly owner: OwnerKind;
  readonly role: string;
  readonly services: readonly Service[];
  /** The CPUs of each instance's custom executor. By default, only Aurora has one. */
  readonly executorCpus?: number | undefined;
  /** Whether the operator has marked the owner's tasks as long-running. */
  readonly isMarked?: boolean | undefined;
  readonly array?: (Stream & { readonly mem?: number | undefined; readonly hasLimit: boolean }) | undefined;
  /** A gang on all agents, which waits for the services, or for a run that outlasts the scenario. */
  readonly blockedGang?: { readonly role: string; readonly by: 'services' | 'run' } | undefined;
  readonly toil?: Stream | undefined;
  /** True if the built-in scheduler requests its offers, as it does in a large cluster. */
  readonly requestsOffers?: boolean | undefined;
}

export interface SharingScenario extends Cluster {
  readonly kind?: undefined;
  readonly steps: readonly Step[];
}

export type DemandStep =
  /** The first `count` instances fail, or exit with status 0, at the same time. */
  | { readonly do: 'crash' | 'exit'; readonly service: string; readonly count: number; readonly backoff: number }
  /** An update replaces each instance by a larger one. With `hasFailover`, the leader changes after the first kill. */
  | { readonly do: 'grow'; readonly service: string; readonly percent: number; readonly hasFailover?: boolean }
  /** The agent of the service's first instance is drained, and never reactivated. */
  | { readonly do: 'drain'; readonly service: string }
  /** The framework wants one instance of a new service, below its fair share. */
  | { readonly do: 'add'; readonly cpus: number; readonly agents?: readonly number[] | undefined }
  /** Aurora must get an offer of at least `cpus`, and never another offer for the same agent together with it. */
  | { readonly do: 'watch offers'; readonly cpus: number; readonly seconds: number }
  | { readonly do: 'wait'; readonly seconds: number }
  | { readonly do: 'failover' };

/** A scenario in which the framework needs resources that differ from those that its tasks have released. */
export interface DemandScenario extends Cluster {
  readonly kind: 'demand';
  /** If set, the services' role has a guarantee of its initial use and this many more CPUs. */
  readonly spareGuaranteedCpus?: number | undefined;
  /**
   * How the operator protects services from long batch tasks. `preemptible` applies to the array, and needs a guarantee.
   * `reserved` reserves all agents but the last for the services' role.
   */
  readonly arrangement?: 'preemptible' | 'reserved' | undefined;
  /** How long the services run before batch work arrives. The default is 6. */
  readonly serviceAge?: number | undefined;
  readonly steps: readonly DemandStep[];
}

export type Scenario = SharingScenario | DemandScenario;

/** The first, a later and the longest delay before a failed task is launched again. */
const BACKOFFS: Readonly<Record<OwnerKind, readonly number[]>> = {
  marathon: [1, 1, 20, 300],
  aurora: [0, 30, 30, 300],
  singularity: [0, 1, 1, 120],
  apps: [1, 1, 20, 120],
};

export function scenarioOf(seed: number): SharingScenario {
  const random = seededRandom(seed);
  const maybe = <Value>(chance: number, value: Value) => (random.next() < chance ? value : undefined);
  const [agents, agentCpus] = [pick(random, [1, 2, 2, 3]), pick(random, [4, 4, 8])];
  const owner = pick<OwnerKind>(random, ['marathon', 'aurora', 'singularity', 'apps']);
  const role = pick(random, ['*', 'shop']);
  const batchRole = () => pick(random, ['ml', 'ml', role]);
  const unit = agentCpus / 8;
  const services = servicesOf(random, unit, agents * agentCpus * (0.1 + 0.8 * random.next() ** 1.5));
  const batch = agents === 1 ? 'array' : pick(random, ['array', 'array', 'gang', 'gang', 'both', 'toil']);
  const stream = (streamRole: string, sizes: number[]) => ({
    role: streamRole,
    cpus: unit * pick(random, sizes),
    seconds: pick(random, [40, 90, 200]),
  });
  const array = { ...stream(batchRole(), [1, 1, 2]), mem: maybe(0.5, 32), hasLimit: random.next() < 0.6 };
  const hasGang = batch === 'gang' || batch === 'both';
  const steps = Array.from({ length: pick(random, [1, 2, 3]) }, (): Step => {
    const service = pick(random, services).name;
    const backoff = pick(random, BACKOFFS[owner]);
    // The master knows only the tasks of Marathon and of apps as services, unless the operator tells it.
    const mayExit = owner === 'marathon' || owner === 'apps';
    return pick<Step>(random, [
      { do: 'crash', service, backoff },
      { do: mayExit ? 'exit' : 'crash', service, backoff },
      { do: 'update', service },
      { do: 'surge', service },
      { do: 'add', cpus: unit * pick(random, [1, 3, 4]) },
      { do: 'add', cpus: unit * pick(random, [1, 2]) },
      { do: 'wait', seconds: pick(random, [7, 45, 200]) },
    ]);
  });
  const gang = { do: 'gang', nodes: pick(random, [2, agents]), role: pick(random, ['train', batchRole()]) } as const;
  const blockedGang = hasGang ? { role: batchRole(), by: pick(random, ['services', 'run'] as const) } : undefined;
  const toil = maybe(batch === 'toil' ? 1 : 0.2, stream(pick(random, ['*', 'toil']), [1, 2, 3]));
  if (batch !== 'toil' && random.next() < (toil ? 0.5 : batch === 'array' ? 0.2 : 0)) steps.push({ do: 'measure' });
  if (batch === 'toil' || (batch === 'array' && agents > 1 && random.next() < 0.3)) steps.push(gang);
  else if (batch === 'gang' && blockedGang?.by === 'services' && toil === undefined) steps.push({ do: 'probe' });
  return {
    ...{ seed, agents, agentCpus, owner, role, services, blockedGang, toil, steps },
    isMarked: maybe(0.2, true),
    requestsOffers: requestsOffers(seed),
    array: batch === 'array' || batch === 'both' ? array : undefined,
  };
}

function servicesOf(random: Random, unit: number, cpus: number): readonly Service[] {
  const services: Service[] = [];
  for (let left = Math.max(unit, cpus); left >= unit;) {
    const size = unit * Math.min(Math.floor(left / unit), pick(random, [1, 2, 2, 3]));
    const instances = Math.min(Math.floor(left / size), pick(random, [1, 2, 3]));
    services.push({ name: `s${services.length}`, cpus: size, instances });
    left -= size * instances;
  }
  return services;
}
