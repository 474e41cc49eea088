/** Generates a lab: its agents and limits, the work of its users, and what happens to its machines. Times are seconds. */
import { type Random, seededRandom } from '../../../../src/base/random.js';
import { pick } from '../operator/scenario.js';

export interface Size {
  readonly cpus: number;
  readonly gpus: number;
}

export interface Job extends Size {
  readonly do: 'submit';
  readonly id: string;
  readonly role: string;
  readonly account: string;
  readonly priority: number;
  /** In MB. The default is the agents' ratio of memory to CPUs. */
  readonly mem?: number | undefined;
  /** How long its command needs, which may be longer than `limit`. Indexes differ by up to a half. */
  readonly seconds: number;
  /** A session changes this limit and `maxActive` in its own copy of the job. */
  limit?: number | undefined;
  /** The value of `--requeue`. The command then saves its progress when it is killed. */
  readonly requeue?: number | undefined;
  readonly indexes?: number | undefined;
  maxActive?: number | undefined;
  readonly nodes?: number | undefined;
  /** The agents alternate between the racks 0 and 1. */
  readonly rack?: number | undefined;
  readonly retries?: number | undefined;
  readonly preemptible?: boolean | undefined;
  /** `flaky` fails once. `typo` never launches. `stubborn` uses all of its grace period. */
  readonly quirk?: 'flaky' | 'typo' | 'stubborn' | undefined;
}

export interface Outage {
  /** A broken agent cannot create sandboxes. Maintenance is announced 20 minutes ahead, and is a reboot. `exclude` restarts the agent without one of its GPUs. */
  readonly do: 'crash' | 'break' | 'drain' | 'maintain' | 'exclude';
  readonly agent: number;
  readonly seconds: number;
}

/** A request for an active run. An administrator sets the time limit. */
export type RunChange = { readonly id: string } & (
  | { readonly do: 'stop' | 'pause' | 'resume' | 'requeue' }
  | { readonly do: 'set'; readonly limit: number }
  | { readonly do: 'throttle'; readonly maxActive: number }
);

type Action = Job | Outage | RunChange | { readonly do: 'take-over' };
export type Step = Action & { readonly at: number };

export interface Policy {
  readonly agents: readonly Size[];
  /** The limits of role `a`, and of each of its accounts. */
  readonly roleLimit?: Partial<Size> | undefined;
  readonly accountLimit?: Partial<Size> | undefined;
  readonly maxLimit?: number | undefined;
  readonly maxPriority?: number | undefined;
  /** True if the master may preempt every task of role `a`. Only written scenarios set it. */
  readonly isRolePreemptible?: boolean;
  /** The GPUs that are guaranteed to role `b`. */
  readonly guarantee?: number | undefined;
  /** True if the scheduler requests its offers, as it does in a large cluster. */
  readonly requestsOffers?: boolean | undefined;
}

export interface Scenario {
  readonly policy: Policy;
  readonly steps: readonly Step[];
}

export const GRACE_SECONDS = 10;
export const MAINTENANCE_NOTICE_SECONDS = 1_200;
const FORTNIGHT_EVERY = 500;
const AGENTS = [
  { cpus: 8, gpus: 0 },
  { cpus: 16, gpus: 0 },
  { cpus: 16, gpus: 4 },
  { cpus: 16, gpus: 4 },
  { cpus: 32, gpus: 8 },
];

/** Returns a step of a written scenario. The job is named after its time. */
export function submit(at: number, { seconds = 20, ...job }: Partial<Job>): Job & Step {
  const owner = { role: 'a', account: 'ann', priority: 50 };
  return { at, do: 'submit', id: `j${at}`, ...owner, cpus: 1, gpus: 0, seconds, limit: seconds + 5, ...job };
}

/** Whether the seed has two weeks of jobs that take hours. The others have a burst of jobs that take minutes. */
export function isFortnight(seed: number): boolean {
  return seed % FORTNIGHT_EVERY === 0;
}

/** Whether the seed's scheduler requests its offers. Consecutive seeds alternate, and so do the fortnights. */
export function requestsOffers(seed: number): boolean {
  return (seed + Math.floor(seed / FORTNIGHT_EVERY)) % 2 === 1;
}

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const maybe = <Value>(chance: number, ...values: Value[]) => maybeOf(random, chance, values);
  const agents = Array.from({ length: pick(random, [2, 3, 4, 6]) }, () => pick(random, AGENTS));
  const [length, scale] = isFortnight(seed) ? [14 * 86_400, 100] : [pick(random, [200, 200, 400, 1_200]), 1];
  const lab = {
    scale,
    roles: maybe(0.35, ['a', 'a', 'b'], ['a', 'b', 'c']) ?? ['a'],
    accounts: maybe(0.6, ['ann', 'bob', 'cy']) ?? ['ann'],
    unlimited: maybe(0.3, 0.2, 1) ?? 0,
    preemptible: maybe(0.5, 0.3) ?? 0,
  };
  const policy = {
    agents,
    roleLimit: maybe<Partial<Size>>(0.15, { gpus: 6 }, { cpus: 20 }),
    accountLimit: maybe<Partial<Size>>(0.2, { gpus: 4 }, { cpus: 16 }),
    maxLimit: maybe(0.1, 300 * scale),
    maxPriority: maybe(0.1, 60),
    guarantee: lab.roles.length > 1 && agents.some(({ gpus }) => gpus > 0) ? maybe(0.4, 2, 4) : undefined,
    requestsOffers: requestsOffers(seed),
  };
  const trouble = maybe(0.5, 0.1, 0.25) ?? 0;
  const steps: Step[] = [];
  for (
    let at = 0;
    at < length;
    at += Math.ceil(pick(random, [4, 30, (length > 400 ? 900 : 200) / agents.length]) * scale * random.next())
  ) {
    const outage = { agent: Math.floor(random.next() * agents.length), seconds: pick(random, [30, 200, 900]) * scale };
    const action = maybe<Action>(
      trouble,
      ...(['crash', 'break', 'drain', 'maintain'] as const).map((kind) => ({ do: kind, ...outage })),
      { do: 'take-over' },
      { do: 'stop', id: `j${steps.length - pick(random, [1, 2, 5])}` },
    );
    steps.push({ at, ...(action ?? jobOf(random, `j${steps.length}`, lab)) });
  }
  return { policy, steps: maybe(0.6, true) ? withChanges(random, steps, agents.length, scale) : steps };
}

/** Gives some jobs `--requeue`, follows others with a change of their run, and excludes GPUs. */
function withChanges(random: Random, steps: readonly Step[], agents: number, scale: number): readonly Step[] {
  const delay = () => Math.ceil(pick(random, [5, 40, 150]) * scale * random.next());
  const follow = (job: Job & Step): readonly Step[] => {
    const { id, seconds } = job;
    const at = job.at + delay();
    return (
      maybeOf<readonly Step[]>(random, 0.5, [
        [job, { at, do: 'pause', id }, { at: at + 2 * delay(), do: 'resume', id }],
        [job, { at, do: 'set', id, limit: Math.ceil(seconds * pick(random, [0.7, 1.5, 3, 6])) }],
        [job, { at, do: 'requeue', id }],
        [{ ...job, limit: Math.ceil(seconds * pick(random, [0.3, 0.6])), requeue: pick(random, [1, 3]) }],
        [job, { at, do: 'exclude', agent: Math.floor(random.next() * agents), seconds: 3 * delay() }],
      ]) ?? [job]
    );
  };
  const changed = steps.flatMap((step) => (step.do === 'submit' ? follow(step) : step));
  const throttles = steps.flatMap((step): readonly Step[] => {
    if (step.do !== 'submit' || step.indexes === undefined) return [];
    const maxActive = maybeOf(random, 0.25, [1, 4]);
    return maxActive === undefined ? [] : [{ at: step.at + delay(), do: 'throttle', id: step.id, maxActive }];
  });
  return [...changed, ...throttles].sort((a, b) => a.at - b.at);
}

interface Lab {
  readonly scale: number;
  readonly roles: readonly string[];
  readonly accounts: readonly string[];
  /** The shares of such jobs. */
  readonly unlimited: number;
  readonly preemptible: number;
}

function jobOf(random: Random, id: string, lab: Lab): Job {
  const maybe = <const Value>(chance: number, ...values: Value[]) => maybeOf(random, chance, values);
  const gpus = maybe(0.55, 1, 1, 1, 2, 4, 8) ?? 0;
  const indexes = maybe(0.2, 3, 6, 12);
  const seconds = Math.ceil(pick(random, indexes ? [30, 60] : [30, 60, 120, 300]) * (0.5 + random.next()) * lab.scale);
  const preemptible = maybe(lab.preemptible, true);
  return {
    do: 'submit',
    id,
    role: pick(random, lab.roles),
    account: pick(random, lab.accounts),
    priority: preemptible ? 10 : (maybe(0.3, 30, 70, 90) ?? 50),
    cpus: gpus === 0 ? pick(random, [1, 2, 4, 8, 12]) : gpus * pick(random, [1, 2, 4]),
    gpus,
    seconds,
    limit: random.next() < lab.unlimited ? undefined : Math.ceil(seconds * pick(random, [0.8, 1.1, 1.1, 1.5, 2, 4])),
    indexes,
    maxActive: indexes && maybe(0.25, 2),
    nodes: indexes ? undefined : maybe(0.25, 2, 2, 3),
    rack: maybe(0.2, 0, 1),
    retries: maybe(0.3, 2),
    preemptible,
    quirk: maybe(0.2, 'flaky', 'typo', 'stubborn', 'stubborn'),
  };
}

function maybeOf<Value>(random: Random, chance: number, values: readonly Value[]): Value | undefined {
  return random.next() < chance ? pick(random, values) : undefined;
}
