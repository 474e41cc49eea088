/** Bugs in the code of releases, each with a short scenario that shows it. */
import { bug } from '../../planted-bugs.js';
import type { OperatorBug } from '../planted-bugs.js';
import type { Scenario } from './scenario.js';
import { after, deploy, edit, upgrade } from './steps.js';

export const RELEASE_BUGS: readonly OperatorBug<Scenario>[] = [
  {
    ...bug(
      'the steps of a release are not stored until it ends',
      'projects/store-release.ts',
      "outbox.put({ kind: 'release', id",
      "if (release.state === 'preparing' || release.endedAt) outbox.put({ kind: 'release', id",
    ),
    invariant: 'migration',
    scenario: after([edit('migrate'), edit('web'), deploy(6), { do: 'takeover', afterEffects: 0 }]),
  },
  {
    ...bug(
      'a release does not wait for the migration of the one that it supersedes',
      'projects/release-runner.ts',
      'awaitMigrations(context, active) ??',
      '',
    ),
    invariant: 'migration',
    scenario: after([edit('migrate'), deploy(2), edit('migrate'), deploy()]),
  },
  {
    ...bug(
      'a failure returns to a superseded release',
      'projects/plan-release.ts',
      '{ ...before, ...inherited }',
      'before',
    ),
    invariant: 'rollback target',
    scenario: after([edit('web'), deploy(2), edit('web', 'crashing'), deploy()]),
  },
  {
    ...bug(
      'a moved tag counts as the same image',
      'model/releases.ts',
      'digest === those[i].digest',
      'name === those[i].name',
    ),
    invariant: 'data risk',
    scenario: after([upgrade('db', 'crashing'), deploy()]),
  },
  {
    ...bug(
      'a crash does not restart the stability period',
      'projects/release-runner.ts',
      '(progress.stableSinceMs ?? now.monotonicMs) : undefined',
      '(progress.stableSinceMs ?? now.monotonicMs) : progress.stableSinceMs',
    ),
    invariant: 'broken release fails',
    scenario: after([edit('worker', 'unstable'), deploy()], { hasChecks: false }),
  },
];
