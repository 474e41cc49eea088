/** Measures what sharing gives to frameworks and costs batch work, by the tasks on the agents. Times are seconds. */
import { sumOf } from '../queue-model/oracle.js';
import { DemandSession } from './demand-session.js';
import { GreedyFramework } from './frameworks.js';
import { type DemandScenario, scenarioOf } from './scenario.js';
import { play as playScenario } from './session.js';

/** A framework that accepts every offer. */
export interface GreedyCase {
  /** How its tasks end, and after how long. By default, they never do. */
  readonly end?: { readonly by: 'finish' | 'failure' | 'kill'; readonly after: number };
  /** If true, only every second task ends, so that a framework which is credited twice for a loss would grow. */
  readonly keepsHalf?: boolean;
  /** If true, it sends REVIVE every 5 s. */
  readonly revives?: boolean;
  /** If true, it has the whole cluster when the array arrives. Otherwise the array has. */
  readonly startsFirst?: boolean;
}

/** An idle framework, whose services use a quarter of the CPUs below the fair share, and about two thirds above it. */
export interface IdleCase {
  readonly owner: 'aurora' | 'singularity';
  readonly agents: number;
}

export type Measurement = { readonly greedy: GreedyCase } | { readonly idle: IdleCase };

const AGENT_CPUS = 4;
const GREEDY_AGENTS = 3;
/** The fair share of a greedy framework, in its tasks of one CPU. */
export const FAIR_TASKS = (GREEDY_AGENTS * AGENT_CPUS) / 2;

const finish = { by: 'finish', after: 30 } as const;
export const GREEDY_CASES: Readonly<Record<string, GreedyCase>> = {
  'never finishes': {},
  'never finishes and revives': { revives: true },
  finishes: { end: finish },
  'finishes and revives': { end: finish, revives: true },
  'finishes and starts with the whole cluster': { end: finish, startsFirst: true },
  'finishes, revives and starts with the whole cluster': { end: finish, revives: true, startsFirst: true },
  'fails at once': { end: { by: 'failure', after: 1 } },
  'fails after a delay': { end: { by: 'failure', after: 30 } },
  'fails every second task': { end: { by: 'failure', after: 10 }, keepsHalf: true },
  'kills at once': { end: { by: 'kill', after: 0 } },
  'kills after a delay': { end: { by: 'kill', after: 30 } },
  'kills every second task and revives': { end: { by: 'kill', after: 10 }, keepsHalf: true, revives: true },
};

class MeasuringSession extends DemandSession {
  #total = { framework: 0, array: 0 };

  measureGreedy({ end, keepsHalf, revives, startsFirst }: GreedyCase) {
    const { lab } = this;
    if (!startsFirst) this.startBatchWork();
    this.until(10);
    const framework = new GreedyFramework(lab, 'greedy', 'shop');
    lab.addFramework(framework);
    let launches = 0;
    lab.onLaunch = (task) => {
      if (end === undefined || (++launches % 2 === 0 && keepsHalf)) return;
      // Different lengths keep the tasks from ending in lockstep.
      lab.after(end.after * (1 - (launches % 5) / 8), () => {
        if (end.by === 'kill') framework.scheduler.kill(task.id);
        else lab.end(task, end.by === 'finish' ? 'TASK_FINISHED' : 'TASK_FAILED');
      });
    };
    const revive = () => {
      framework.scheduler.call({ type: 'REVIVE' });
      lab.after(5, revive);
    };
    if (revives) revive();
    this.until(10);
    if (startsFirst) this.startBatchWork();
    return this.#averageCpus(200, 1000);
  }

  measureIdle(isSuppressed: boolean, seconds: number) {
    this.startServices();
    // Offers that the framework has held since the cluster was idle are not a cost of its turns.
    this.lab.owner?.suppress();
    this.startBatchWork();
    this.until(10);
    if (!isSuppressed) this.lab.owner?.scheduler.call({ type: 'REVIVE' });
    // A framework above its share gets no turn in the first minute.
    return this.#averageCpus(60, seconds);
  }

  #averageCpus(warmUp: number, seconds: number) {
    this.lab.advanceTo(this.lab.now + warmUp);
    this.#total = { framework: 0, array: 0 };
    this.until(seconds);
    return { framework: this.#total.framework / seconds, array: this.#total.array / seconds };
  }

  protected override sample(): void {
    this.#total.framework += this.serviceCpus();
    this.#total.array += sumOf(this.runsOf('array'), ({ job }) => job.cpus);
  }
}

function besideArray(agents: number, cpus: number): DemandScenario {
  const array = { role: 'ml', cpus, mem: 32, seconds: 20, hasLimit: false };
  return {
    kind: 'demand',
    seed: 1,
    agents,
    agentCpus: AGENT_CPUS,
    owner: 'apps',
    role: 'shop',
    services: [],
    array,
    steps: [],
  };
}

/** Returns the average CPUs of the framework's tasks, and of the array's. */
export function measureGreedyFramework(greedy: GreedyCase): { readonly framework: number; readonly array: number } {
  return new MeasuringSession(besideArray(GREEDY_AGENTS, 1), {}).measureGreedy(greedy);
}

/** Returns the percentage of the cluster's CPU time that an array loses, compared with a framework that suppresses offers. */
export function measureIdleCost({ agents, owner }: IdleCase) {
  // A large cluster has larger and fewer tasks, and a shorter measurement, to limit the cost of the simulation.
  const [cpus, seconds] = agents > 10 ? [2, 130] : [0.5, 1500];
  const serviceCpus = Math.max(1, cpus);
  const costAt = (use: number) => {
    const instances = Math.round((use * agents * AGENT_CPUS) / serviceCpus);
    const scenario = { ...besideArray(agents, cpus), owner, services: [{ name: 's0', cpus: serviceCpus, instances }] };
    const arrayCpus = (isSuppressed: boolean) =>
      new MeasuringSession(scenario, {}).measureIdle(isSuppressed, seconds).array;
    return (100 * (arrayCpus(true) - arrayCpus(false))) / (agents * AGENT_CPUS);
  };
  const [below, above] = [costAt(1 / 4), costAt(2 / 3)];
  return { below, above, mean: (below + above) / 2 };
}

/** Returns the wait of the gang in each of these sharing seeds that has one, or the invariant that the seed breaks. */
export function measureGangWaits(first: number, count: number): Map<number, number | string> {
  const waits = new Map<number, number | string>();
  for (let seed = first; seed < first + count; seed++) {
    const scenario = scenarioOf(seed);
    if (!scenario.steps.some((step) => step.do === 'gang')) continue;
    const { failure, gangWait } = playScenario(scenario);
    const result = failure ?? gangWait;
    if (result !== undefined) waits.set(seed, result);
  }
  return waits;
}

/** The entry point for `bundleModel`. */
export function play(measurement: Measurement): Readonly<Record<string, number>> {
  return 'greedy' in measurement ? measureGreedyFramework(measurement.greedy) : measureIdleCost(measurement.idle);
}
