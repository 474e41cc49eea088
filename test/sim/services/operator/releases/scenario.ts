/** Random sequences of what operators do to a project. Every step is valid in every state, so a sequence can be shrunk freely. */
import { type Random, seededRandom } from '../../../../../src/base/random.js';
import { pick } from '../scenario.js';

/** `consumer` is another name for `worker`, so a file has at most one of them. */
export const SERVICES = ['db', 'migrate', 'web', 'worker', 'consumer', 'cache'] as const;
export type Service = (typeof SERVICES)[number];
export const AGENTS = ['a1', 'a2'] as const;

/**
 * `crashing` exits before its first check, and `unstable` after it. `unstartable` never runs, and `sick` never passes a
 * check. `slow` works, but as a migration it outlasts the release's deadline.
 */
export type Program = 'good' | 'slow' | 'crashing' | 'unstable' | 'unstartable' | 'sick';

export interface Policy {
  readonly onFailure: 'rollback' | 'pause' | 'none';
  /** How long a task takes to end after its KILL. */
  readonly stopSeconds: number;
  /** Whether the volumes have `rollback: allow`. */
  readonly allowsRollback: boolean;
  readonly hasChecks: boolean;
}

export const PLAIN_POLICY: Policy = { onFailure: 'rollback', stopSeconds: 0, allowsRollback: false, hasChecks: true };

/** `risky` gives an app another image, and makes a migration irreversible. `move-tag` changes only the digest. */
export type Edit =
  | { readonly do: 'edit'; readonly service: Service; readonly program: Program; readonly risky?: boolean }
  | { readonly do: 'move-tag' | 'remove'; readonly service: Service }
  | { readonly do: 'rename' | 'correct' | 'revert' };

export type Request =
  | { readonly do: 'deploy' | 'deploy-stopped' | 'restart' | 'stop' | 'start' | 'abort'; readonly force?: boolean }
  | { readonly do: 'rollback'; readonly successesAgo?: number | undefined; readonly acceptsDataRisk?: boolean };

type Fault =
  | { readonly do: 'lose' | 'restore'; readonly agent: (typeof AGENTS)[number] }
  | { readonly do: 'crash-task'; readonly service: Service }
  | { readonly do: 'takeover'; readonly afterEffects: number };

export type Step = (Edit | Request | Fault | { readonly do: 'settle' | 'delete' }) & { readonly thenSeconds?: number };

export interface Scenario {
  readonly policy: Policy;
  readonly steps: readonly Step[];
}

const ACTIONS_PER_SCENARIO = 10;

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const policy: Policy = {
    onFailure: pick(random, ['rollback', 'rollback', 'rollback', 'pause', 'none']),
    stopSeconds: pick(random, [0, 0, 4]),
    allowsRollback: random.next() < 0.2,
    hasChecks: random.next() < 0.7,
  };
  const kinds = ACTIONS.filter((_, i) => i === 0 || random.next() < 0.6);
  const steps: Step[] = random.next() < 0.85 ? [{ do: 'deploy' }, { do: 'settle' }] : [];
  for (let i = 0; i < ACTIONS_PER_SCENARIO; i++) {
    const action = pick(random, kinds)(random, random.next() < 0.6);
    if (action.do === 'deploy' || action.do === 'deploy-stopped') steps.push(...editsOf(random));
    steps.push({ ...action, thenSeconds: pick(random, [0, 1, 2, 3, 5, 8, 13, 21]) });
    if (random.next() < 0.35) steps.push({ do: 'settle' });
  }
  return { policy, steps };
}

function editsOf(random: Random): readonly Edit[] {
  const edits: Edit[] = random.next() < 0.6 ? [{ do: pick(random, ['correct', 'correct', 'revert']) }] : [];
  for (const service of ['db', 'migrate', 'web', 'worker', 'cache'] as const) {
    const program =
      random.next() < 0.7 ? 'good' : pick(random, ['slow', 'crashing', 'unstable', 'unstartable', 'sick']);
    if (random.next() < 0.4) edits.push({ do: 'edit', service, program, risky: random.next() < 0.35 });
    else if (random.next() < 0.15) edits.push({ do: pick(random, ['move-tag', 'remove']), service });
  }
  return random.next() < 0.1 ? [...edits, { do: 'rename' }] : edits;
}

const ACTIONS: readonly ((random: Random, force: boolean) => Step)[] = [
  (_, force) => ({ do: 'deploy', force }),
  (_, force) => ({ do: 'deploy', force }),
  (random, force) => ({ do: pick(random, ['deploy', 'deploy', 'deploy', 'deploy-stopped', 'delete']), force }),
  (random, force) => ({ do: pick(random, ['restart', 'stop', 'start']), force }),
  () => ({ do: 'abort' }),
  (random) => ({
    do: 'rollback',
    successesAgo: pick(random, [undefined, undefined, 0, 1, 2]),
    acceptsDataRisk: random.next() < 0.3,
  }),
  (random) => ({ do: pick(random, ['lose', 'restore']), agent: pick(random, AGENTS) }),
  (random) => ({ do: 'crash-task', service: pick(random, SERVICES) }),
  (random) => ({ do: 'takeover', afterEffects: random.next() < 0.3 ? 0 : Math.floor(random.next() * 60) }),
];
