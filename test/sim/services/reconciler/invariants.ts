/** The invariants of the app reconciler, and the situations in which they are checked. */

import { type Phase, phaseOf } from '../../../../src/services/core/decisions/phases.js';
import { reconcileApp } from '../../../../src/services/core/decisions/reconcile-app.js';
import type { ReconcileDecision } from '../../../../src/services/core/model/records.js';
import { InstanceIndex } from '../../../../src/services/core/state/instance-index.js';
import type { App, Rollout } from '../../../../src/services/records/apps.js';
import type { Instance } from '../../../../src/services/records/instances.js';
import { specOf } from '../../../unit/apps/fixtures.js';

const STATES = {
  waiting: { phase: 'waiting' },
  starting: { phase: 'starting' },
  unproven: { phase: 'running', task: {} },
  unready: { phase: 'running', task: {}, hasBeenReady: true },
  ready: { phase: 'running', task: {}, isReady: true, hasBeenReady: true },
  unconfirmed: { phase: 'running' },
  unreachable: { phase: 'unreachable' },
  restarting: { phase: 'stopping' },
  retired: { phase: 'stopping', isRetired: true },
  draining: { phase: 'running', task: {}, isReady: true, leavingAt: 1 },
};
type State = keyof typeof STATES;
const CONFIGURATIONS = ['new', 'old', 'abandoned'] as const;

export interface Kind {
  readonly configuration: string;
  readonly state: State;
}

export const KINDS: readonly Kind[] = CONFIGURATIONS.flatMap((configuration) =>
  (Object.keys(STATES) as State[]).map((state) => ({ configuration, state })),
);

const ROLLOUTS: readonly (Partial<Rollout> | undefined)[] = [
  undefined,
  ...(['blocked', 'rolling', 'paused', 'failed', 'cancelled'] as const).flatMap((state) => [
    { state },
    { state, from: 'new' },
    { state, from: 'old' },
    { state, from: 'old', isPromoted: false },
  ]),
  { state: 'awaiting', from: 'old', isPromoted: false },
  { state: 'paused', pausedFrom: 'awaiting', from: 'old', isPromoted: false },
  { state: 'returning', from: 'old' },
  { state: 'returned', from: 'old' },
];
/** The minimum and the extra capacity. For up to four instances, they give tight and loose limits on both sides. */
const STRATEGIES = [
  [1, 1],
  [1, 0],
  [0.5, 0.5],
  [0.5, 0],
  [0, 0],
] as const;
const COUNTS = [0, 1, 2, 3, 4];
const CANARIES = 1;
const APP = { spec: specOf({}), lastConfigChangeAt: 'new' } as App;

/** Every distinct phase of an app with up to four instances, with and without its secret or a crash loop. */
export const PHASES: readonly Phase[] = [...new Map(allPhases().map((it) => [JSON.stringify(it), it])).values()];

function allPhases(): readonly Phase[] {
  const phases: Phase[] = [];
  for (const instances of COUNTS)
    for (const [minimumHealthCapacity, maximumOverCapacity] of STRATEGIES) {
      const upgradeStrategy = { minimumHealthCapacity, maximumOverCapacity };
      const spec = { ...APP.spec, instances, upgradeStrategy, rollout: { canary: CANARIES } } as App['spec'];
      const missing = { name: 'db', role: '*', reason: 'missing' } as const;
      for (const instancesBefore of COUNTS)
        for (const progress of ROLLOUTS)
          for (const unavailable of [undefined, missing]) {
            const rollout = progress && ({ ...progress, to: 'new', instancesBefore } as Rollout);
            const findUnavailable = (asked: object) => (asked === spec ? unavailable : undefined);
            phases.push(phaseOf({ app: { ...APP, spec }, rollout, appOf: () => APP }, { findUnavailable }));
          }
    }
  const updates = phases.filter(({ lacksSecret, name, previous }) => name === 'moving' && previous && !lacksSecret);
  return [...phases, ...updates.map((phase) => ({ ...phase, isInCrashLoop: true }))];
}

/** A set of instances, with the sets in which one of its running instances is unconfirmed. */
export class Situation {
  readonly index = new InstanceIndex();
  readonly instances: readonly Instance[];
  #unconfirmed: readonly Situation[] | undefined;

  constructor(readonly kinds: readonly Kind[]) {
    this.instances = kinds.map(({ configuration, state }, i) => instanceOf(configuration, state, i));
    for (const instance of this.instances) this.index.replace(undefined, instance);
  }

  get withOneUnconfirmed(): readonly Situation[] {
    this.#unconfirmed ??= this.kinds.flatMap((kind, i) =>
      ['ready', 'unready', 'unproven'].includes(kind.state)
        ? new Situation(this.kinds.with(i, { ...kind, state: 'unconfirmed' }))
        : [],
    );
    return this.#unconfirmed;
  }

  count(...states: readonly State[]): number {
    return this.kinds.filter(({ state }) => states.includes(state)).length;
  }

  decide(phase: Phase): ReconcileDecision {
    return reconcileApp({ app: APP, phase, instanceIndex: this.index });
  }

  after({ end, launch }: ReconcileDecision): Situation {
    const left = this.kinds.flatMap((kind, i): readonly Kind[] => {
      if (!end.some(({ instance }) => instance === this.instances[i])) return [kind];
      return kind.state === 'waiting' || kind.state === 'unreachable' ? [] : [{ ...kind, state: 'retired' }];
    });
    const queued = launch.flatMap(({ count, configId }) =>
      Array(count).fill({ configuration: configId, state: 'waiting' }),
    );
    return new Situation([...left, ...queued]);
  }
}

function instanceOf(configId: string, state: State, number: number): Instance {
  return { id: `i${number}`, configId, phaseSince: number, ...STATES[state] } as Instance;
}

/** Yields every multiset of at most `size` kinds. */
export function* combinationsOf(kinds: readonly Kind[], size: number): Generator<readonly Kind[]> {
  yield [];
  if (size === 0) return;
  for (const [i, kind] of kinds.entries())
    for (const rest of combinationsOf(kinds.slice(i), size - 1)) yield [kind, ...rest];
}

const isEmpty = ({ end, launch }: ReconcileDecision): boolean => end.length + launch.length === 0;
const launchesOf = ({ launch }: ReconcileDecision, id?: string): number =>
  launch.reduce((sum, { count, configId }) => sum + (id === undefined || configId === id ? count : 0), 0);

/** Returns the first invariant that the reconciler breaks in this situation, or undefined. */
export function findBrokenInvariant(phase: Phase, before: Situation): string | undefined {
  const decision = before.decide(phase);
  const after = isEmpty(decision) ? before : before.after(decision);
  const isMoving = phase.name === 'moving';
  if (after !== before && !isEmpty(after.decide(phase))) return 'a second call returns nothing';
  if (decision.end.some(({ instance, why }) => why !== 'maintenance' && launchesOf(decision, instance.configId) > 0))
    return 'no call launches and stops the same configuration';
  if (after.count('ready') < Math.min(before.count('ready'), phase.minReady))
    return 'no stop takes the ready count below the minimum';
  const isMixed = after.kinds.some(({ configuration }) => configuration !== 'new');
  const tasks = after.kinds.length - before.count('draining');
  if (isMoving && isMixed && launchesOf(decision) > 0 && tasks > phase.maxRunning)
    return 'no launch of an update exceeds the capacity';
  for (const uncertain of phase.wanted === 0 && isMoving ? [] : before.withOneUnconfirmed) {
    const cautious = uncertain.decide(phase);
    if (launchesOf(cautious) > launchesOf(decision) || cautious.end.length > decision.end.length)
      return 'an unconfirmed instance adds no launch and no stop';
  }
  const readyOld = ({ kinds }: Situation) =>
    kinds.filter((it) => it.configuration !== 'new' && it.state === 'ready').length;
  if (phase.isInCrashLoop && readyOld(after) < Math.min(readyOld(before), phase.wanted, phase.maxRunning - 1))
    return 'no old instance stops for a version in a crash loop';
  if (isMoving && !phase.lacksSecret && !phase.isInCrashLoop && isEmpty(decision) && isStalled(phase, before))
    return 'an update that waits for nothing is complete or continues';
  const canaries = after.kinds.filter(({ configuration, state }) => configuration === 'new' && !IDLE.includes(state));
  if (phase.name === 'canary' && launchesOf(decision, 'new') > 0 && canaries.length > CANARIES)
    return 'no launch exceeds the canary count before promotion';
  return undefined;
}

const IDLE: readonly State[] = ['retired', 'draining'];

function isStalled({ wanted }: Phase, situation: Situation): boolean {
  const { kinds } = situation;
  const current = kinds.filter(({ configuration }) => configuration === 'new');
  if (current.some(({ state }) => state !== 'ready')) return false;
  if (situation.count('restarting', 'retired', 'unconfirmed', 'draining') > 0) return false;
  return current.length !== wanted || kinds.length !== wanted;
}
