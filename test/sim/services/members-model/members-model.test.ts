/** Shrunk scenarios in which the model of members has found a fault. Each also runs without its fix, and must then fail. */
import { beforeAll, expect, it } from 'vitest';
import type { SourceChange } from '../../../harness/planted.js';
import { loadModel, type Play } from './load-model.js';
import type { Invariant } from './oracle.js';
import type { Scenario } from './scenario.js';

interface Regression extends SourceChange {
  readonly name: string;
  readonly invariant: Invariant;
  readonly scenario: Scenario;
}

const RELEASE_WITHOUT_THE_LEADER: Scenario = {
  seed: 111,
  steps: [
    { do: 'deploy', wait: 70 },
    { do: 'agent crash', pick: 18, wait: 100 },
    { do: 'deploy', wait: 3, edit: { dbVersion: 2 } },
  ],
};

const RESTORE_WITHOUT_A_QUORUM: Scenario['steps'] = [
  { do: 'deploy', wait: 70 },
  { do: 'snapshot' },
  { do: 'app scale', pick: 1, wait: 5 },
  { do: 'snapshot restore', wait: 100 },
];

const REGRESSIONS: readonly Regression[] = [
  {
    name: 'stops no member until one that was unreachable has passed its check again',
    file: 'services/core/status/status-updates.ts',
    from: "before.phase === 'unreachable' && appEntry.app.spec.hasMembers === true",
    to: 'false',
    invariant: 'one member at a time',
    scenario: RELEASE_WITHOUT_THE_LEADER,
  },
  {
    name: 'updates the leader last, also if it has just returned and awaits its health check',
    file: 'services/core/reconcile/member-stops.ts',
    from: 'one.isHealthy !== false',
    to: 'one.isReady',
    invariant: 'the leader goes last',
    scenario: RELEASE_WITHOUT_THE_LEADER,
  },
  {
    name: 'does not fail a release while a member waits for the quorum that the release starts',
    file: 'services/diagnosis/app-obstacle.ts',
    from: 'one.hasBeenReady !== true || one.health.some(({ firstSuccessAt = -1 }) => firstSuccessAt >= failedAt)',
    to: 'false',
    invariant: 'progress',
    scenario: { seed: 1, steps: RESTORE_WITHOUT_A_QUORUM },
  },
  {
    name: 'does not fail a release if the peers of a member pass their checks just before it does',
    file: 'services/diagnosis/app-obstacle.ts',
    from: 'firstSuccessAt >= failedAt',
    to: 'false',
    invariant: 'progress',
    scenario: { seed: 2, steps: RESTORE_WITHOUT_A_QUORUM },
  },
];

let play: Play;
beforeAll(async () => {
  play = await loadModel(REGRESSIONS);
}, 120_000);

it.for(REGRESSIONS)('$name', { timeout: 60_000 }, async (regression) => {
  const { error, transcript } = await play(regression.scenario);
  expect(error, transcript.join('\n')).toBeUndefined();
  expect((await play(regression.scenario, regression)).failure).toBe(regression.invariant);
});
