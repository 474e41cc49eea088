/** The default role of an account that is bound to several roles. */
import { expect, it } from 'vitest';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';
import { Permissions } from '../../../src/services/auth/permissions.js';
import { readJob } from '../../../src/services/formats/metronome/read-job.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';

function define(roles: readonly string[], role?: string, existing?: RunSpec): RunSpec {
  const { defaults } = new Permissions({ proof: 'token', principal: 'ann', roles }, ALLOW_ALL_APPROVER, 'nobody');
  const job = readJob({ id: 'job', run: { cmd: 'true', cpus: 1, mem: 64, disk: 0, role } }, defaults, existing);
  if (isSpecErrors(job)) throw new Error(job.message);
  return job.run;
}

it.each([
  [['lab', 'grant'], 'lab'],
  [['lab/%', 'grant', 'class'], 'grant'],
  [['lab', '*'], '*'],
  [['a', 'a/%', 'b', 'b/%'], '*'],
])('gives a new job of an account with the roles %j the role %s', (roles, expected) => {
  expect(define(roles).role).toBe(expected);
});

it('leaves an existing job in its role, and does not record a given role as a default', () => {
  const roles = ['lab', 'grant'];
  expect(define(roles, undefined, define(roles, 'grant')).role).toBe('grant');
  expect(define(roles, 'lab').accountDefaults).toBeUndefined();
});
