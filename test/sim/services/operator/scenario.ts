/** Random sequences of what operators do and what happens to their cluster. Every step is valid in every state, so a sequence can be shrunk freely. */
import { type Random, seededRandom } from '../../../../src/base/random.js';

/** `crashing` never reaches TASK_RUNNING. `sick` runs, but fails every health and readiness check. */
export type Program = 'good' | 'crashing' | 'sick';

/** A bad value makes a good program behave like that program. */
export type SecretValue = Program | 'deleted';

export const CHECKS = ['none', 'http', 'other-http', 'command', 'http+command', 'readiness'] as const;
export const WRONG_CHECKS = ['wrong-http', 'wrong-command', 'wrong-readiness'] as const;
export type Checks = (typeof CHECKS)[number] | (typeof WRONG_CHECKS)[number];

const PLACEMENTS = ['anywhere', 'spread', 'spread-racks', 'two-racks', 'unique', 'two-per-rack', 'single'] as const;

/** The settings of an app that no step changes. */
export interface Policy {
  readonly placement: (typeof PLACEMENTS)[number];
  readonly minimumHealthCapacity: number;
  readonly maximumOverCapacity: number;
  readonly canary: 'none' | 'manual' | 'auto';
  readonly onFailure: 'none' | 'rollback' | 'pause';
  /** Whether changes count as made through the native API, which rolls back a crash loop even with `onFailure: 'none'`. */
  readonly isNative?: boolean | undefined;
  /** How long a task takes to end after its KILL. */
  readonly stopSeconds: number;
  /** Undefined if the apps use no secret. */
  readonly onSecretChange?: 'restart' | 'none' | undefined;
  /** Whether an unreachable instance is replaced at once, or after 30 s and kept for an hour. */
  readonly waitsForUnreachable: boolean;
  /** App b depends on app a. The other apps ignore this. */
  readonly hasDependency: boolean;
}

export function rollsBackCrashLoops({ isNative, onFailure }: Policy): boolean {
  return isNative === true && onFailure === 'none';
}

export const APPS = ['a', 'b', 'c'] as const;
export type AppName = (typeof APPS)[number];

/** An agent of the size `small` fits one task. */
export const AGENTS = {
  n1: { rack: 'r1', size: 'large' },
  n2: { rack: 'r2', size: 'large' },
  n3: { rack: 'r1', size: 'large' },
  n4: { rack: 'r3', size: 'small' },
} as const;
export type AgentName = keyof typeof AGENTS;
export const AGENT_NAMES = Object.keys(AGENTS) as AgentName[];

type GroupEdit = 'keep' | 'remove' | Program;

export type Action =
  | { readonly do: 'deploy'; readonly app: AppName; readonly program: Program; readonly force: boolean }
  | { readonly do: 'set-checks'; readonly app: AppName; readonly checks: Checks; readonly force: boolean }
  | { readonly do: 'scale'; readonly app: AppName; readonly instances: number; readonly force: boolean }
  | { readonly do: 'repeat-put' | 'restart' | 'rollback'; readonly app: AppName; readonly force: boolean }
  | { readonly do: 'abort' | 'promote' | 'pause' | 'cancel' | 'kill-task' | 'crash-task'; readonly app: AppName }
  | { readonly do: 'flap'; readonly app: AppName; readonly seconds: number }
  | { readonly do: 'set-secret'; readonly value: SecretValue }
  | { readonly do: 'put-group'; readonly edits: Readonly<Record<AppName, GroupEdit>>; readonly force: boolean }
  | { readonly do: 'roll-back-group'; readonly changesAgo: number; readonly force: boolean }
  | { readonly do: 'lose' | 'drain' | 'maintain' | 'restore' | 'takeover-without'; readonly agent: AgentName }
  | { readonly do: 'takeover' | 'slow-pull' | 'run-job' | 'settle' };

export type Step = Action & { readonly thenSeconds: number };

export interface Scenario {
  readonly policy: Policy;
  /** The instance count and the checks with which apps are created. */
  readonly instances: number;
  readonly checks: Checks;
  readonly steps: readonly Step[];
}

const STEPS = 24;

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const policy = { ...policyOf(random), isNative: seed % 3 > 0 };
  // Each scenario leaves some kinds of steps out. That makes long runs of the remaining kinds likely.
  const kinds = ACTIONS.filter((_, i) => i === 0 || random.next() < 0.6);
  const apps = pick<readonly AppName[]>(random, [['a'], ['a', 'a', 'b'], APPS]);
  const steps: Step[] = [{ do: 'deploy', app: 'a', program: 'good', force: false, thenSeconds: 30 }];
  while (steps.length < STEPS) {
    const choices = { app: pick(random, apps), agent: pick(random, AGENT_NAMES), force: random.next() < 0.7 };
    const action = random.next() < 0.15 ? ({ do: 'settle' } as const) : pick(random, kinds)(choices, random);
    steps.push({ ...action, thenSeconds: pick(random, [0, 1, 3, 8, 20, 60]) });
  }
  const scenario = {
    policy,
    instances: pick(random, [1, 2, 3, 3, 6]),
    checks: pick(random, ['http', ...CHECKS]),
    steps,
  };
  return random.next() < 0.5 ? withSecret(scenario, random) : scenario;
}

/** Makes the apps use a secret, and inserts changes of it between the steps. */
function withSecret(scenario: Scenario, random: Random): Scenario {
  const change = (): Step => ({
    do: 'set-secret',
    value: pick(random, ['good', 'good', 'good', 'crashing', 'sick', 'deleted']),
    thenSeconds: pick(random, [0, 1, 3, 20, 60, 120]),
  });
  return {
    ...scenario,
    policy: { ...scenario.policy, onSecretChange: pick(random, ['restart', 'restart', 'restart', 'none']) },
    steps: scenario.steps.flatMap((step) => (random.next() < 0.25 ? [change(), step] : [step])),
  };
}

function policyOf(random: Random): Policy {
  const placement = pick(random, ['anywhere', ...PLACEMENTS]);
  const [min, over] = pick(random, [
    [1, 1],
    [1, 0],
    [0.5, 0],
    [0.5, 0.5],
  ] as const);
  const isSingle = placement === 'single';
  return {
    placement,
    minimumHealthCapacity: isSingle ? 0 : min,
    maximumOverCapacity: isSingle ? 0 : over,
    canary: isSingle ? 'none' : pick(random, ['none', 'none', 'manual', 'auto']),
    onFailure: pick(random, ['none', 'rollback', 'rollback', 'pause']),
    stopSeconds: pick(random, [0, 0, 8, 70]),
    waitsForUnreachable: !isSingle && random.next() < 0.4,
    hasDependency: random.next() < 0.4,
  };
}

interface Choices {
  readonly app: AppName;
  readonly agent: AgentName;
  readonly force: boolean;
}

const programOf = (random: Random): Program => pick(random, ['good', 'good', 'crashing', 'sick']);
const editOf = (random: Random): GroupEdit => pick(random, ['keep', 'keep', 'remove', programOf(random), 'good']);

const ACTIONS: readonly ((choices: Choices, random: Random) => Action)[] = [
  ({ app, force }, random) => ({ do: 'deploy', app, program: programOf(random), force }),
  ({ app, force }, random) => ({ do: 'deploy', app, program: programOf(random), force }),
  ({ app, force }, random) => ({ do: 'set-checks', app, checks: pick(random, [...CHECKS, ...WRONG_CHECKS]), force }),
  ({ app, force }, random) => ({ do: 'scale', app, instances: pick(random, [0, 1, 2, 3, 4, 6]), force }),
  ({ app, force }, random) => ({ do: pick(random, ['repeat-put', 'restart']), app, force }),
  ({ app, force }) => ({ do: 'rollback', app, force }),
  ({ app }) => ({ do: 'abort', app }),
  ({ app }, random) => ({ do: pick(random, ['promote', 'promote', 'pause', 'cancel']), app }),
  ({ app }, random) => ({ do: pick(random, ['kill-task', 'crash-task']), app }),
  ({ app }, random) => ({ do: 'flap', app, seconds: pick(random, [3, 20]) }),
  ({ force }, random) => ({
    do: 'put-group',
    edits: { a: editOf(random), b: editOf(random), c: editOf(random) },
    force,
  }),
  ({ force }, random) => ({ do: 'roll-back-group', changesAgo: pick(random, [1, 1, 2, 4]), force }),
  ({ agent }, random) => ({ do: pick(random, ['lose', 'lose', 'restore']), agent }),
  ({ agent }, random) => ({ do: pick(random, ['drain', 'maintain', 'restore']), agent }),
  ({ agent }, random) => (random.next() < 0.5 ? { do: 'takeover' } : { do: 'takeover-without', agent }),
  (_, random) => ({ do: pick(random, ['slow-pull', 'takeover', 'settle']) }),
  () => ({ do: 'run-job' }),
];

export function pick<const T>(random: Random, items: readonly T[]): T {
  return items[Math.floor(random.next() * items.length)] as T;
}

/** What the scenarios of apps and of releases have in common. */
export interface AnyScenario {
  readonly policy: object;
  readonly steps: readonly { readonly do: string; readonly thenSeconds?: number }[];
}

/** Returns one line for the settings and one for each step. */
export function describeScenario({ steps, policy, ...initial }: AnyScenario): string {
  const lines = steps.map(({ do: verb, thenSeconds = 0, ...details }) => {
    const wait = thenSeconds === 0 ? '' : `, then wait ${thenSeconds}s`;
    return `  ${[verb, ...wordsOf(details)].join(' ')}${wait}`;
  });
  return [wordsOf({ ...initial, ...policy }).join(' '), ...lines].join('\n');
}

function wordsOf(fields: object): readonly string[] {
  return Object.entries(fields).flatMap(([key, value]) => {
    if (typeof value === 'boolean' || value === undefined) return value ? [key] : [];
    return typeof value === 'object' ? wordsOf(value) : [`${key}=${value}`];
  });
}
