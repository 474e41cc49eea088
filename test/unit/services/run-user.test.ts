/** The user name in the environment of a run. */
import { expect, it } from 'vitest';
import { buildRunPlacementDemand } from '../../../src/services/jobs/run-demand.js';
import type { Run } from '../../../src/services/records/jobs.js';
import { jobSpec } from '../../sim/services/job-simulation.js';

it.each([
  ['2001020000', 'ann'],
  ['nobody', undefined],
])('a run of the user %s has the name %s', (user, name) => {
  const run = { account: 'ann', spec: jobSpec([], { user }) } as Run;
  const env = buildRunPlacementDemand(run, '1', []).waiting[0]?.extraEnv;
  expect([env?.USER, env?.LOGNAME]).toEqual([name, name]);
});
