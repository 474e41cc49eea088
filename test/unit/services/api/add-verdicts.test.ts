/** The verdicts that a client derives from the reports of a scheduler of 0.2.0. */
import { expect, it } from 'vitest';
import { withAppVerdict } from '../../../../src/services/compat/add-verdicts.js';
import { reportOf, VERSION } from '../../apps/fixtures.js';

const START = Date.parse(VERSION);
const ID = 'web.instance-12345678-1234-1234-1234-123456789012';

/** The app's only instance has been ready for `upMs`, and its version is `ageMs` old. */
function derive({ ageMs = 30_000, instance = {}, keys = {}, upMs = 0, ...more }) {
  const ready = { id: ID, version: VERSION, phase: 'running', health: [], isReady: true, hasBeenReady: true };
  const instances = [{ ...ready, phaseSince: START + ageMs - upMs, ...instance }] as never;
  return withAppVerdict({ ...reportOf(keys), instances, ...more }, START + ageMs);
}

it.each([
  [{ upMs: 9_999 }, 'stabilizing'],
  [{ upMs: 10_000 }, 'ready'],
  [{ ageMs: 299_999 }, 'stabilizing'],
  [{ ageMs: 300_000 }, 'ready'],
  [{ version: 'scaled' }, 'ready'],
  [{ keys: { rollout: { minHealthySeconds: 10 } } }, 'ready'],
  [{ state: 'deleting' }, 'stopping'],
])('an app with %j is %s', (given, code) => expect(derive(given).verdict.code).toBe(code));

it.each([
  [{}, 'crash-loop', 0],
  [{ reason: 'REASON_CONTAINER_LAUNCH_FAILED' }, 'launch-failed', 0],
  [{ state: 'TASK_ERROR' }, 'launch-failed', 0],
  [{ state: 'TASK_DROPPED' }, 'launch-failed', 0],
  [{ state: 'TASK_KILLED' }, 'stabilizing', 1],
  [{ at: START - 1 }, 'stabilizing', 1],
  [{ at: START + 60_000 }, 'stabilizing', 1],
  [{ taskId: `${ID}.sidecar.2` }, 'stabilizing', 1],
  [{ taskId: `other${ID}._app.3` }, 'stabilizing', 1],
])('after two crashes and an exit with %j, an app is %s with %i ready', (last, code, ready) => {
  const crash = (n: number) => ({ taskId: `${ID}._app.${n}`, state: 'TASK_FAILED', at: START });
  const endedTasks = [{ ...crash(3), ...last }, crash(2), crash(1)];
  expect(derive({ ageMs: 90_000, endedTasks })).toMatchObject({ verdict: { code }, ready });
});

it.each([
  [{}, 'unhealthy'],
  [{ taskId: 'other' }, 'starting'],
  [{ state: 'TASK_FAILED' }, 'starting'],
  [{ version: 'older' }, 'starting'],
])('after three kills and a last failure with %j, an app is %s', (failure, code) => {
  const events = [
    { type: 'check-failed', taskId: 't' },
    { type: 'killed', taskId: 't', repeats: { count: 3 } },
  ];
  const lastFailure = { taskId: 't', state: 'TASK_KILLED', version: VERSION, message: '', at: START, ...failure };
  const instance = { isReady: false, hasBeenReady: false };
  expect(derive({ events, instance, lastFailure, ready: 0 })).toMatchObject({ verdict: { code }, ready: 0 });
});

it.each([
  [{ rollout: { state: 'done', to: 'v2' } }, ['continues', '', '']],
  [{ rollout: { state: 'returned', to: 'v1', reason: 'x' } }, ['', 'failed', '']],
  [{ rollout: { state: 'done', to: 'v3' }, precedingRollout: { state: 'failed', reason: 'x' } }, ['', 'failed', '']],
  [{ rollout: { state: 'done', to: 'v3' }, precedingRollout: { state: 'returned', reason: 'x' } }, ['', '', 'failed']],
])('with %j, the versions from newest to oldest are marked as %j', (given, expected) => {
  const { versions } = derive({ ...given, versions: ['v3', 'v2', 'v1'].map((version) => ({ version })) });
  expect(versions.map((one) => (one.failure && 'failed') ?? (one.isContinuation ? 'continues' : ''))).toEqual(expected);
});
