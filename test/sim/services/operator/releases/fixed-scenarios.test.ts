/** Short scenarios in which releases have had a fault. */
import { expect, it } from 'vitest';
import { RELEASE_MODEL } from '../find-violation.js';
import { PLAIN_POLICY, type Scenario } from './scenario.js';
import { after, deploy, edit, SETTLE, upgrade } from './steps.js';

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'a start after a rollback does not repeat the earlier migration': after([
    { do: 'move-tag', service: 'migrate' },
    edit('web', 'sick'),
    deploy(13),
    { do: 'abort', thenSeconds: 13 },
    { do: 'start', force: true },
  ]),
  'a migration that outlasts its release is not repeated': after([
    edit('migrate'),
    deploy(2),
    { do: 'stop', force: true },
  ]),
  'a project that returns to a superseded release is not modified': after([
    { do: 'move-tag', service: 'worker' },
    edit('cache', 'sick'),
    deploy(5),
    edit('worker'),
    deploy(),
  ]),
  'a failed migration that was rolled back does not count against later releases': after([
    edit('migrate', 'crashing'),
    deploy(),
    SETTLE,
    { do: 'restart' },
  ]),
  'a rollback does not follow an unproven service that it keeps': after([
    edit('migrate'),
    upgrade('worker'),
    deploy(5),
    { do: 'rollback' },
  ]),
  'a rollback respects an irreversible migration that a later one has replaced': after([
    upgrade('migrate'),
    edit('web'),
    deploy(),
    SETTLE,
    edit('migrate'),
    deploy(),
    SETTLE,
    { do: 'rollback', successesAgo: 2 },
  ]),
  'a failure respects the irreversible migration of a superseded release': after([
    upgrade('migrate'),
    edit('web'),
    deploy(2),
    edit('migrate'),
    edit('cache', 'unstable'),
    deploy(),
  ]),
  'a rollback does not return a pruned service to upgraded data': after([
    upgrade('worker'),
    deploy(),
    SETTLE,
    { do: 'remove', service: 'worker' },
    deploy(),
    SETTLE,
    { do: 'rollback', successesAgo: 2 },
  ]),
  'a failure skips a broken release from before a superseded stop': after([
    edit('web', 'sick'),
    deploy(2),
    { do: 'stop', force: true },
    edit('web', 'crashing'),
    deploy(),
  ]),
  'a failure after a superseded rollback restores only one name of a renamed service': after(
    [{ do: 'rename' }, deploy(), SETTLE, { do: 'rollback', thenSeconds: 13 }, deploy(13), { do: 'abort' }],
    { stopSeconds: 4 },
  ),
  'a renamed service waits for its predecessor on a lost agent': after(
    [{ do: 'lose', agent: 'a2' }, { do: 'rename' }, deploy(21)],
    { stopSeconds: 4 },
  ),
  'a renamed service waits for a predecessor whose agent is lost while it stops': after(
    [{ do: 'rename' }, deploy(), { do: 'lose', agent: 'a2' }],
    { stopSeconds: 4 },
  ),
  'a rollback keeps a service whose new image starts after the request': after(
    [edit('migrate', 'slow'), upgrade('worker'), deploy(3), { do: 'rollback' }],
    { stopSeconds: 4 },
  ),
  'a paused release does not start the old image on upgraded data': after(
    [upgrade('db'), deploy(16), edit('db'), edit('cache', 'unstartable'), deploy(20)],
    { onFailure: 'pause', stopSeconds: 10 },
  ),
  'a renamed service does not wait for a reservation that a takeover has lost': {
    policy: PLAIN_POLICY,
    steps: [
      { do: 'takeover', afterEffects: 43 },
      edit('cache'),
      { do: 'deploy-stopped', force: true, thenSeconds: 8 },
      { do: 'abort', thenSeconds: 21 },
      deploy(8),
      { do: 'rename' },
    ],
  },
  'a volume whose creation a takeover has lost is created again promptly': {
    policy: PLAIN_POLICY,
    steps: [
      { do: 'lose', agent: 'a2', thenSeconds: 13 },
      { do: 'lose', agent: 'a1', thenSeconds: 5 },
      deploy(5),
      { do: 'takeover', afterEffects: 5 },
      SETTLE,
    ],
  },
  'an aborted rename returns to the image that was starting on the volume': after(
    [
      { do: 'move-tag', service: 'worker' },
      deploy(6),
      { do: 'rename' },
      { do: 'deploy', force: true },
      { do: 'abort', thenSeconds: 13 },
    ],
    { onFailure: 'rollback', stopSeconds: 4, hasChecks: true },
  ),
  'an abort resumes a paused app that needs no restoring': after(
    [
      edit('db', 'sick'),
      edit('worker'),
      deploy(8),
      { do: 'lose', agent: 'a1', thenSeconds: 5 },
      { do: 'abort' },
      { do: 'lose', agent: 'a2', thenSeconds: 13 },
      deploy(),
      SETTLE,
      { do: 'abort', thenSeconds: 3 },
    ],
    { onFailure: 'pause' },
  ),
};

it.each(Object.entries(SCENARIOS))('%s', async (_, scenario) => {
  expect(await RELEASE_MODEL.play(scenario)).toBeUndefined();
});
