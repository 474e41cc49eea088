/** The master's rules for the volumes of apps, which any framework of their role is offered. */
import { expect, it } from 'vitest';
import { authorizeLaunch, authorizeOperation } from '../../../src/daemon/master/core/validation/authorization.js';
import { type Caller, SERVICES_PRINCIPAL } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const approver = createApprover({ hasAccounts: true });

it.each([
  [SERVICES_PRINCIPAL, ['www'], false],
  [SERVICES_PRINCIPAL, ['www', 'root'], true],
  [SERVICES_PRINCIPAL, undefined, true],
  ['operator', ['www'], true],
])('a volume reserved by %s is open to an account for %j: %s', (principal, runAs, isAllowed) => {
  const caller: Caller = { proof: 'token', principal: 'ann', level: 'operate', roles: ['a'], runAs };
  const volume: mesos.Resource = {
    name: 'disk',
    type: 'SCALAR',
    reservations: [{ type: 'DYNAMIC', role: 'a', principal }],
    disk: { persistence: { id: 'data' } },
  };
  const info = { name: 'shop', user: 'www', principal: 'ann' };
  const task = { name: 't', task_id: { value: 't' }, agent_id: { value: 'S0' }, resources: [volume] };
  const errors = [
    authorizeLaunch(approver, caller, { info, task, role: 'a' }),
    authorizeOperation(approver, caller, { type: 'DESTROY', destroy: { volumes: [volume] } }),
    authorizeOperation(approver, caller, { type: 'SHRINK_VOLUME', shrink_volume: { volume, subtract: { value: 1 } } }),
  ];
  expect(errors.map((error) => error === undefined)).toEqual([isAllowed, isAllowed, isAllowed]);
});
