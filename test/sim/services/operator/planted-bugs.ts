/** Faults that the core once had. Each has a change to the source that brings it back, and a short scenario that shows it. */
import { bug, type PlantedBug, plant } from '../planted-bugs.js';
import type { Rules } from './operator-api.js';
import type { Invariant } from './reference-model.js';
import type { Action, Checks, Policy, Program, Scenario } from './scenario.js';
import type { Product } from './session.js';

export interface OperatorBug<S = Scenario> extends PlantedBug {
  readonly invariant: Invariant;
  readonly scenario: S;
}

const POLICY: Policy = {
  placement: 'anywhere',
  minimumHealthCapacity: 1,
  maximumOverCapacity: 1,
  canary: 'none',
  onFailure: 'none',
  stopSeconds: 0,
  waitsForUnreachable: false,
  hasDependency: false,
};
const SINGLE = { placement: 'single', minimumHealthCapacity: 0, maximumOverCapacity: 0 } as const;

const deploy = (program: Program): Action => ({ do: 'deploy', app: 'a', program, force: true });
const scale = (instances: number): Action => ({ do: 'scale', app: 'a', instances, force: true });
const setChecks = (checks: Checks): Action => ({ do: 'set-checks', app: 'a', checks, force: true });
const putGroup = (a: Program | 'keep', b: Program | 'remove', c: Program | 'remove' = 'remove'): Action => ({
  do: 'put-group',
  edits: { a, b, c },
  force: false,
});
const FLAP: Action = { do: 'flap', app: 'a', seconds: 20 };
const SETTLE: Action = { do: 'settle' };

/** The actions follow the deployment of three healthy instances, 20 s apart. */
function after(policy: Partial<Policy>, ...actions: readonly Action[]): Scenario {
  const steps = [deploy('good'), SETTLE, ...actions].map((action) => ({ ...action, thenSeconds: 20 }));
  return { policy: { ...POLICY, ...policy }, instances: 3, checks: 'http', steps };
}

/** Changed health checks apply to the running tasks, whose results stay as they are. */
const CHECKS_IN_PLACE: PlantedBug['changes'] = [
  {
    file: '../spec/configuration.ts',
    from: 'Object.fromEntries(Object.entries(spec)',
    to: `Object.fromEntries(Object.entries({
      ...spec, healthChecks: spec.healthChecks.filter(({ protocol }) => protocol === 'COMMAND') })`,
  },
  {
    file: 'rollouts/change-app.ts',
    from: 'setCurrentAppVersion(context, after);',
    to: `setCurrentAppVersion(context, after);
      if (!isDeepEqual(before.spec.healthChecks, spec.healthChecks))
        for (const it of appEntry.instances.values())
          if (it.phase === 'running' && it.task !== undefined) require('../instances/probes.js').beginProbes(context, appEntry, it);`,
  },
];

export const OPERATOR_BUGS: readonly OperatorBug[] = [
  {
    ...bug(
      'a second rollback restores the version that failed',
      'rollouts/change-app.ts',
      'const from = healthy ??',
      'const from = wanted.previous?.from ?? healthy ??',
    ),
    invariant: 'rollback target',
    scenario: after({ onFailure: 'rollback' }, deploy('sick'), SETTLE, deploy('sick')),
  },
  {
    name: 'a mistyped health check kills every instance',
    changes: CHECKS_IN_PLACE,
    invariant: 'minimum capacity',
    scenario: after({ canary: 'manual', onFailure: 'rollback' }, setChecks('wrong-http')),
  },
  {
    ...bug(
      'the rollback of a group does not restore a deleted app',
      'rollouts/change-app.ts',
      'archiveApp(context,',
      'if (false) archiveApp(context,',
    ),
    invariant: 'definitions',
    scenario: after({}, putGroup('keep', 'good'), putGroup('keep', 'remove', 'good'), {
      do: 'roll-back-group',
      changesAgo: 1,
      force: false,
    }),
  },
  {
    name: 'the deployment hangs after a wrong health check is removed',
    changes: CHECKS_IN_PLACE,
    invariant: 'convergence',
    scenario: {
      policy: POLICY,
      instances: 3,
      checks: 'wrong-http',
      steps: [deploy('good'), setChecks('none')].map((action) => ({ ...action, thenSeconds: 3 })),
    },
  },
  {
    ...bug(
      'the deployment hangs after a wrong readiness check is corrected',
      '../spec/fields.ts',
      'readinessChecks: {}',
      'readinessChecks: { inPlace: true }',
    ),
    invariant: 'convergence',
    scenario: { ...after({}, setChecks('readiness')), checks: 'wrong-readiness' },
  },
  {
    ...bug(
      'a rollback undoes scaling instead of the release',
      '../records/app-versions.ts',
      'return findLastHealthyVersion(releases) ??',
      'return older[0] ??',
    ),
    invariant: 'rollback target',
    scenario: after({}, deploy('good'), scale(4), { do: 'rollback', app: 'a', force: false }),
  },
  {
    ...bug(
      'an app whose update was cancelled is reported as running',
      'read/problems.ts',
      "outdated > 0 ? 'outdated' : 'running'",
      "'running'",
    ),
    invariant: 'reports',
    scenario: after({ hasDependency: true }, putGroup('keep', 'good'), putGroup('sick', 'good'), {
      do: 'cancel',
      app: 'b',
    }),
  },
  {
    ...bug(
      'an unchanged app conflicts with its own deployment',
      'changes/changes.ts',
      ' && !isUnchanged(context, app));',
      ');',
    ),
    invariant: 'conflicts',
    scenario: after({}, deploy('sick'), { do: 'repeat-put', app: 'a', force: false }),
  },
  {
    ...bug(
      'an abort undoes scaling',
      'rollouts/rollouts.ts',
      'toRollbackSpec(before.spec, appEntry.app.spec)',
      'before.spec',
    ),
    invariant: 'instance count',
    scenario: after({ canary: 'manual' }, deploy('good'), scale(4), { do: 'abort', app: 'a' }),
  },
  {
    ...bug(
      'the deadline runs while old tasks stop',
      'rollouts/rollouts.ts',
      'isWaitingForNewInstances(appEntry, rollout);',
      'true;',
    ),
    invariant: 'good update succeeds',
    scenario: after({ onFailure: 'rollback', stopSeconds: 70 }, deploy('good')),
  },
  {
    ...bug(
      'spread waits for a full agent',
      'offers/spread-waits.ts',
      'if (candidates !== undefined) this.#narrowed.set(id, candidates);',
      '',
    ),
    invariant: 'convergence',
    scenario: after({ placement: 'spread-racks' }, scale(6)),
  },
  {
    name: 'a replacement starts next to the killed task',
    changes: [
      { file: 'decisions/converge.ts', from: ' - countRestarting(instances)', to: '' },
      { file: 'decisions/converge.ts', from: 'surplus + countRestarting(instances)', to: '0' },
    ],
    invariant: 'stop before start',
    scenario: after({ stopSeconds: 8 }, { do: 'kill-task', app: 'a' }),
  },
  {
    ...bug('constraints ignore stopping tasks', 'offers/demand.ts', "['leaving', 'stopping']", "['leaving']"),
    invariant: 'constraints',
    scenario: after({ placement: 'unique', stopSeconds: 70 }, scale(1), scale(3)),
  },
  {
    ...bug(
      'an update forgets the unreachable task of a single-instance app',
      'decisions/reconcile-app.ts',
      "instance.phase !== 'unreachable'",
      'true',
    ),
    invariant: 'constraints',
    scenario: after(SINGLE, { do: 'lose', agent: 'n1' }, deploy('good')),
  },
  {
    ...bug(
      'pull progress does not extend the launch timeout',
      'status/status-updates.ts',
      "  startLaunchTimeout(context, appEntry, put(context, appEntry, { ...instance, phase: 'starting', phaseSince }));",
      "  put(context, appEntry, { ...instance, phase: 'starting', phaseSince });",
    ),
    invariant: 'launch timeout',
    scenario: after({}, { do: 'slow-pull' }, deploy('good')),
  },
  {
    ...bug(
      'a single-instance app starts while its old task stops',
      'decisions/reconcile-app.ts',
      'countTasks(instances) > 0);',
      'countLive(instances) > 0);',
    ),
    invariant: 'constraints',
    scenario: after({ ...SINGLE, stopSeconds: 70 }, scale(0), scale(1)),
  },
  {
    ...bug(
      'the KILL for a job timeout is not repeated when the agent is back',
      'agents/agent-returns.ts',
      'else if (flipped.length > 0)',
      'else if (false)',
    ),
    invariant: 'job timeout',
    scenario: after({}, { do: 'run-job' }, { do: 'takeover-without', agent: 'n4' }),
  },
  {
    ...bug(
      'unready old instances block the update that repairs them',
      'decisions/victims.ts',
      'for (const status of ORDER) {',
      "for (const status of ORDER.filter((it) => it !== 'unready')) {",
    ),
    invariant: 'convergence',
    scenario: {
      policy: { ...POLICY, minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
      instances: 3,
      checks: 'readiness',
      steps: [deploy('sick'), deploy('good')].map((action) => ({ ...action, thenSeconds: 20 })),
    },
  },
  {
    ...bug(
      'old instances that keep restarting block the update that repairs them',
      'decisions/targets.ts',
      'return minReady - current.ready;',
      'return wanted - current.ready;',
    ),
    invariant: 'convergence',
    scenario: {
      policy: {
        ...POLICY,
        placement: 'two-racks',
        minimumHealthCapacity: 0.5,
        maximumOverCapacity: 0,
        stopSeconds: 70,
      },
      instances: 3,
      checks: 'other-http',
      steps: [
        { do: 'takeover-without', agent: 'n2', thenSeconds: 0 },
        { ...putGroup('keep', 'remove', 'sick'), thenSeconds: 20 },
        { do: 'takeover', thenSeconds: 8 },
      ],
    },
  },
  {
    ...bug(
      'the last healthy instance is not restored during a bad update',
      'decisions/phases.ts',
      "state === 'rolling' && restores",
      'false',
    ),
    invariant: 'convergence',
    scenario: { ...after({}, deploy('crashing'), FLAP), instances: 1 },
  },
  {
    ...bug(
      'a paused update does not restore a healthy instance',
      'decisions/targets.ts',
      'Math.min(minReady, maxRestored) - current.ready',
      '0',
    ),
    invariant: 'convergence',
    scenario: after({ onFailure: 'pause' }, deploy('crashing'), FLAP),
  },
  {
    ...bug(
      'a replaced old instance keeps surplus instances alive',
      'decisions/converge.ts',
      'all.map(({ ready }) => ready.size)) - limits.minReady;',
      'all.map(({ ready, replaced }) => ready.size - replaced.size)) - limits.minReady;',
    ),
    invariant: 'convergence',
    scenario: {
      ...after({ waitsForUnreachable: true }, { do: 'lose', agent: 'n1' }, SETTLE, deploy('good'), SETTLE, scale(2)),
      checks: 'none',
    },
  },
];

/** Returns the product with that bug. `remove` deletes its files. */
export async function plantProduct(planted: PlantedBug): Promise<{ readonly product: Product; remove(): void }> {
  const { Core, load, remove } = await plant(planted);
  const { appStatusOf } = (await load('services/core/read/problems.js')) as Rules;
  const { previousReleaseOf } = (await load('services/records/app-versions.js')) as Rules;
  return { product: { Core, appStatusOf, previousReleaseOf }, remove };
}
