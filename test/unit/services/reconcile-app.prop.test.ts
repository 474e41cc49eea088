/** The reconciler has separate rules for launching and for stopping. If two of them disagree, the scheduler loops forever. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { App, Rollout } from '../../../src/services/api/records/apps.js';
import type { Instance } from '../../../src/services/api/records/instances.js';
import { reconcileApp } from '../../../src/services/core/rollouts/reconcile-app.js';
import { InstanceIndex } from '../../../src/services/core/state/instance-index.js';
import { specOf } from '../apps/fixtures.js';

const MAX_ROUNDS = 20;
const BASE_SPEC = specOf({});

const INSTANCE_STATES = {
  waiting: { phase: 'waiting' },
  starting: { phase: 'starting' },
  unready: { phase: 'running', task: {} },
  ready: { phase: 'running', task: {}, isReady: true, hasBeenReady: true },
  unconfirmed: { phase: 'running' },
  draining: { phase: 'running', task: {}, isReady: true, leavingAt: 1 },
  unreachable: { phase: 'unreachable' },
  restarting: { phase: 'stopping' },
  retired: { phase: 'stopping', isRetired: true },
};
const STATE_NAMES = Object.keys(INSTANCE_STATES) as (keyof typeof INSTANCE_STATES)[];

const ROLLOUT_STATES = ['blocked', 'rolling', 'paused', 'failed', 'cancelled'] as const;
const ROLLOUTS: readonly (Partial<Rollout> | undefined)[] = [
  undefined,
  ...ROLLOUT_STATES.flatMap((state) => [
    { state },
    { state, from: 'new' },
    { state, from: 'old' },
    { state, from: 'old', isPromoted: false },
  ]),
  { state: 'awaiting', from: 'old', isPromoted: false },
  { state: 'returning', from: 'old' },
];

const situations = fc.record({
  wanted: fc.nat(4),
  instancesBefore: fc.nat(4),
  minimumHealthCapacity: fc.constantFrom(1, 0.5, 0),
  maximumOverCapacity: fc.constantFrom(1, 0.5, 0),
  progress: fc.constantFrom(...ROLLOUTS),
  instances: fc.array(fc.tuple(fc.constantFrom('new', 'old', 'abandoned'), fc.constantFrom(...STATE_NAMES))),
});

it('reaches a state without launches or stops when its decisions are carried out', () => {
  const property = fc.property(situations, ({ wanted, instancesBefore, progress, instances, ...upgradeStrategy }) => {
    const spec = { ...BASE_SPEC, instances: wanted, upgradeStrategy, rollout: { canary: 1 } };
    const app = { spec, lastConfigChangeAt: 'new' } as App;
    const rollout = progress && ({ ...progress, to: 'new', instancesBefore } as Rollout);
    const instanceIndex = new InstanceIndex();
    let created = 0;
    const add = (version: string, state: object) =>
      instanceIndex.replace(undefined, { id: `i${++created}`, version, phaseSince: created, ...state } as Instance);
    for (const [version, state] of instances) add(version, INSTANCE_STATES[state]);

    for (let round = 0; round < MAX_ROUNDS; round++) {
      const { launch, end } = reconcileApp({ app, rollout, instanceIndex });
      if (launch.length + end.length === 0) break;
      for (const instance of new Set(end.map((it) => it.instance))) {
        const isKilled = instance.phase !== 'waiting' && instance.phase !== 'unreachable';
        instanceIndex.replace(instance, isKilled ? { ...instance, phase: 'stopping', isRetired: true } : undefined);
      }
      for (const { version, count } of launch) for (let i = 0; i < count; i++) add(version, INSTANCE_STATES.waiting);
    }
    expect(reconcileApp({ app, rollout, instanceIndex })).toEqual({ launch: [], end: [] });
  });
  fc.assert(property, { numRuns: 20_000 });
});
