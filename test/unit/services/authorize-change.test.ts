/** Which permission each change of an app, group or job needs. Each refusal has an allowed twin that differs in one respect. */

import { beforeEach, describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import type { Caller } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { authorizeAppChanges, authorizeJobChange } from '../../../src/services/auth/authorize-change.js';
import { Permissions, type Workload } from '../../../src/services/auth/permissions.js';
import type { Deployment } from '../../../src/services/core/model/records.js';
import type { OrphanedReservation } from '../../../src/services/core/model/view.js';
import type { JobChange } from '../../../src/services/core/protocol/job-protocol.js';
import type { DefinitionChange, GroupChange } from '../../../src/services/core/protocol/protocol.js';
import { readJob } from '../../../src/services/formats/metronome/read-job.js';
import type { App, Rollout } from '../../../src/services/records/apps.js';
import type { Job } from '../../../src/services/records/jobs.js';
import type { ReservationStatus } from '../../../src/services/records/reservations.js';
import { appSpec, podKeys } from '../../sim/services/specs.js';
import { FakeServices } from './http/fake-services.js';

const UUID = '0b7e3c1a-52d4-4f6e-9a10-3c5d7e9f1b2d';
const HIDDEN = 'belongs to a role that you may not use';
const VOLUME = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };

function permissionsOf(bounds: Partial<Caller> = {}, written: object = {}): Permissions {
  const acls = parseAcls(written);
  if (isRejection(acls)) throw new Error(acls.message);
  const caller: Caller = { proof: 'token', principal: 'ann', level: 'operate', ...bounds };
  return new Permissions(caller, createApprover({ acls, hasAccounts: true }), 'nobody');
}

/** Returns --acls that deny one action on the given objects. */
const deny = (action: string, key: string, ...values: string[]) => ({
  [action]: [{ principals: { type: 'NONE' }, [key]: values.length === 0 ? { type: 'ANY' } : { values } }],
});

const UNBOUND = permissionsOf();
const ANN = permissionsOf({ roles: ['a'] });
/** May stop every task, but start none as root. */
const NO_ROOT = permissionsOf({}, deny('run_tasks', 'users', 'root'));

/** Matches a refusal that contains `text`, or an approval if that is undefined. */
const verdict = (text: string | undefined) => text && expect.stringContaining(text);

let services: FakeServices;
beforeEach(() => {
  services = new FakeServices();
});

const run = (id: string, role: string, more: object = {}) => services.run({ id, role, cmd: 'true', ...more });
const authorize = (permissions: Permissions, change: DefinitionChange) =>
  authorizeAppChanges(permissions, services.view, change);
const put = (id: string, role = 'a', force = false): DefinitionChange => ({
  type: 'apps',
  apps: [{ id, spec: appSpec(id, { role }), basedOn: null }],
  force,
});

function addDeployment(original: Readonly<Record<string, App | null>>): void {
  const deployment: Deployment = {
    id: 'd',
    version: 'v',
    affectedApps: Object.keys(original),
    steps: [],
    step: 0,
    original,
  };
  services.deployments.set('d', deployment);
}

describe('a change of an app', () => {
  const instanceId = `web.instance-${UUID}`;

  it.each<DefinitionChange>([
    put('/web'),
    { type: 'apps', apps: [{ id: '/web', spec: null, basedOn: null }], force: false },
    { type: 'kill', instances: [instanceId], scale: false, wipe: false, force: false },
    { type: 'cancel', deploymentId: 'd', force: true },
    { type: 'delete-orphan', instanceId, agentId: 'a1' },
    { type: 'create-reservation', appId: '/web', agentId: 'a1' },
    { type: 'finish-import', appId: '/web', instanceId },
    { type: 'dismiss-volume', appId: '/web', instanceId, volumeId: 'v' },
    { type: 'expect-pause', appId: '/web', maxPauseMs: 1 },
    { type: 'grow-volume', appId: '/web', size: 1 },
    { type: 'reset-delay', appId: '/web' },
    { type: 'rollout', appId: '/web', action: 'pause' },
  ])("needs the app's role, which the refusal does not reveal: $type", (change) => {
    addDeployment({ '/web': run('/web', 'a') });
    expect(authorize(ANN, change)).toBeUndefined();
    run('/web', 'b');
    expect(authorize(ANN, change)).toBe(`/web ${HIDDEN}. Choose another id`);
  });

  it.each<[DefinitionChange, string | undefined]>([
    [{ type: 'create-reservation', appId: '/web', agentId: 'a1' }, 'as root'],
    [{ type: 'finish-import', appId: '/web', instanceId }, 'as root'],
    [{ type: 'rollout', appId: '/web', action: 'resume' }, 'as root'],
    [{ type: 'cancel', deploymentId: 'd', force: false }, 'as root'],
    [{ type: 'cancel', deploymentId: 'd', force: true }, undefined],
    [{ type: 'cancel', deploymentId: 'unknown', force: false }, undefined],
    [{ type: 'reset-delay', appId: '/web' }, undefined],
  ])("needs the app's user only if it starts tasks: %j", (change, refusal) => {
    addDeployment({ '/web': run('/web', 'a', { user: 'root' }) });
    expect([NO_ROOT, ANN].map((one) => authorize(one, change))).toEqual([verdict(refusal), undefined]);
  });

  it('names the missing permission if the caller may see the app', () => {
    run('/web', 'a');
    const permissions = permissionsOf({ roles: ['a', 'b'] }, deny('teardown_frameworks', 'framework_principals'));
    expect(authorize(permissions, put('/web'))).toContain('stop tasks in role a (see teardown_frameworks in --acls)');
  });

  it.each([
    ['running', 'proven', undefined],
    ['running', 'previous', 'as root'],
    ['running', 'current', undefined],
    ['failed', 'proven', 'as root'],
    ['failed', 'previous', undefined],
  ])(
    'that aborts a %s rollout needs the user of the restored version, if root runs the %s one',
    (state, root, refusal) => {
      const [, previous] = ['proven', 'previous', 'current'].map((name) =>
        Object.assign(run('/web', 'a', { user: name === root ? 'root' : 'www' }), { isUnproven: name !== 'proven' }),
      );
      services.rollouts.set('/web', { state, from: previous?.lastConfigChangeAt } as Rollout);
      expect(authorize(NO_ROOT, { type: 'rollout', appId: '/web', action: 'abort' })).toEqual(verdict(refusal));
    },
  );

  it("cancels a deployment of another role's app only with force, which is refused", () => {
    addDeployment({ '/web': run('/web', 'a'), '/theirs': run('/theirs', 'b') });
    expect([false, true].map((force) => authorize(ANN, put('/web', 'a', force)))).toEqual([
      undefined,
      verdict('Cannot cancel deployment d'),
    ]);
  });

  it.each<DefinitionChange>([
    { type: 'power-off', agentId: 'a1' },
    { type: 'storage-test', instanceId, action: 'record', fences: true },
    { type: 'adopt-volume', appId: '/web', instanceId, name: 'data', providerId: 'vol-1' },
  ])('needs an administrator: $type', (change) => {
    run('/web', 'a');
    const callers = [permissionsOf({ level: 'admin' }), permissionsOf({ level: 'operate' }), ANN];
    expect(callers.map((one) => authorize(one, change))).toEqual(
      [undefined, 'level admin is required', 'level admin is required'].map(verdict),
    );
  });

  it('that evacuates an agent needs the permission to drain it', () => {
    const callers = [permissionsOf({ level: 'admin' }), ANN, permissionsOf({}, deny('drain_agents', 'agents'))];
    expect(callers.map((one) => authorize(one, { type: 'evacuate', agentId: 'a1', action: 'move' }))).toEqual(
      [undefined, 'may not drain', 'may not drain'].map(verdict),
    );
  });
});

describe('the destruction of volumes', () => {
  const remove: DefinitionChange = { type: 'apps', apps: [{ id: '/db', spec: null, basedOn: null }], force: false };
  const reserve = (role: string, state: string) =>
    services.reservations.push({ appId: '/db', role, state } as ReservationStatus);

  it.each([
    ['created', 'destroy volumes in role b'],
    ['creating', 'destroy volumes in role b'],
    ['lost', 'destroy volumes in role b'],
    ['released', undefined],
  ])('needs the role of every reservation, if one of another role is %s', (state, refusal) => {
    run('/db', 'a');
    reserve('a', 'created');
    reserve('b', state);
    expect(authorize(ANN, remove)).toEqual(verdict(refusal));
  });

  it.each([
    ['destroy_volumes', 'creator_principals'],
    ['unreserve_resources', 'reserver_principals'],
  ])('needs %s, also in the rollback of a new app', (action, key) => {
    run('/db', 'a');
    reserve('a', 'created');
    addDeployment({ '/db': null });
    const permissions = permissionsOf({}, deny(action, key, 'mesoctl-services'));
    for (const change of [remove, { type: 'cancel', deploymentId: 'd', force: false } as const])
      expect([authorize(permissions, change), authorize(ANN, change)]).toEqual([verdict(action), undefined]);
  });

  it('of an orphan needs the role of that orphan, although its app is gone', () => {
    const orphans = ['a', 'b'].map((role) => ({ instanceId: `${role}.instance-${UUID}`, role }) as OrphanedReservation);
    services.orphans.push(...orphans);
    expect(
      orphans.map(({ instanceId }) => authorize(ANN, { type: 'delete-orphan', instanceId, agentId: 'a1' })),
    ).toEqual([undefined, verdict('destroy volumes in role b')]);
  });
});

describe('a group', () => {
  const settings = (id: string, more: object = {}) => ({ id, dependencies: [], enforceRole: false, ...more });
  const DEPENDS = { dependencies: ['/base'] };

  beforeEach(() => {
    for (const [id, role] of Object.entries({ '/a/x': 'a', '/b/x': 'b', '/mixed/x': 'a', '/mixed/y': 'b' }))
      run(id, role);
    for (const id of ['/a', '/b', '/mixed', '/empty']) services.groups.set(id, { ...settings(id), version: 'v' });
  });

  it.each<[GroupChange, string | undefined]>([
    [settings('/a', DEPENDS), undefined],
    [settings('/a', { enforceRole: true }), undefined],
    [{ id: '/a', isGone: true }, undefined],
    [settings('/mixed'), undefined],
    [settings('/mixed', DEPENDS), 'does not belong to your roles alone'],
    [{ id: '/mixed', isGone: true }, 'does not belong to your roles alone'],
    [settings('/empty', DEPENDS), 'does not belong to your roles alone'],
    [settings('/', DEPENDS), 'does not belong to your roles alone'],
    [settings('/b', DEPENDS), HIDDEN],
    [settings('/b/new'), HIDDEN],
    [settings('/new', { enforceRole: true }), 'you may not use role new'],
  ])('is changed by a bound account only if it has no other role: %j', (group, refusal) => {
    const change: DefinitionChange = { type: 'apps', apps: [], groups: [group], force: false };
    expect([authorize(ANN, change), authorize(UNBOUND, change)]).toEqual([verdict(refusal), undefined]);
  });

  it('takes a new app from an account with one of its roles', () => {
    expect(['/mixed/new', '/b/new'].map((id) => authorize(ANN, put(id)))).toEqual([undefined, verdict(HIDDEN)]);
  });
});

describe('a change of a job', () => {
  const jobOf = (definition: Workload) => ({ spec: { id: 'j', run: definition } }) as Job;

  it.each<[JobChange, string | undefined]>([
    [{ type: 'run-job', jobId: 'j' }, 'as root'],
    [{ type: 'retry-run', jobId: 'j', runId: 'j.run0' }, 'as root'],
    [{ type: 'set-priority', jobId: 'j', priority: 1 }, 'as root'],
    [{ type: 'switch-job', jobId: 'j', isEnabled: true }, 'as root'],
    [{ type: 'switch-job', jobId: 'j', isEnabled: false }, undefined],
    [{ type: 'stop-run', jobId: 'j', runId: 'j.run0' }, undefined],
    [{ type: 'delete-job', jobId: 'j', stopsRuns: true }, undefined],
  ])("needs the job's role, and its user unless it only stops tasks: %j", (change, refusal) => {
    services.jobs.jobs.set('j', jobOf({ role: 'b', user: 'root' }));
    expect([NO_ROOT, ANN, UNBOUND].map((one) => authorizeJobChange(one, services.view, services.jobs, change))).toEqual(
      [refusal, HIDDEN, undefined].map(verdict),
    );
  });

  it.each<[JobChange, Workload, string | undefined]>([
    [{ type: 'delete-job', jobId: 'j', stopsRuns: true }, { role: 'other' }, HIDDEN],
    [{ type: 'set-priority', jobId: 'j', priority: 1 }, { role: 'other' }, HIDDEN],
    [{ type: 'switch-job', jobId: 'j', isEnabled: false }, { role: 'other' }, undefined],
  ])('needs the roles of the active runs that it changes: %j', (change, definition, refusal) => {
    services.jobs.jobs.set('j', jobOf({ role: 'a' }));
    expect(authorizeJobChange(ANN, services.view, services.jobs, change)).toBeUndefined();
    services.startRun(jobOf(definition));
    expect(authorizeJobChange(ANN, services.view, services.jobs, change)).toEqual(verdict(refusal));
  });

  it('needs the role in which the named run was started', () => {
    const job = jobOf({ role: 'a' });
    services.jobs.jobs.set('j', job);
    const runs = [services.startRun(jobOf({ role: 'b' })), services.startRun(job)];
    expect(
      runs.map(({ id }) =>
        authorizeJobChange(ANN, services.view, services.jobs, { type: 'stop-run', jobId: 'j', runId: id }),
      ),
    ).toEqual([verdict(HIDDEN), undefined]);
  });
});

describe('a workload', () => {
  const docker = { image: 'x', parameters: [], privileged: false };
  const engine = { type: 'DOCKER', docker, volumes: [] };
  const workload = (more: object) => ({ role: 'a', user: 'www', ...more }) as Workload;
  const podOf = (...containers: readonly object[]) => {
    const { pod } = podKeys(containers.map((_, i) => `c${i}`));
    return { pod: { ...pod, containers: pod?.containers.map((one, i) => ({ ...one, ...containers[i] })) } };
  };

  it.each([
    ['a Docker Engine container', { container: engine }],
    ['linuxInfo', { container: { type: 'MESOS', linuxInfo: {}, volumes: [] } }],
    ['linuxInfo in one container of a pod', podOf({}, { linuxInfo: {} })],
  ])('with %s needs an account that may act as root', (_, fields) => {
    const accounts = [['www'], ['www', 'root'], ['www', '00:1']].map((runAs) => permissionsOf({ runAs }));
    expect(accounts.map((one) => one.whyNotRun(workload(fields)))).toEqual([verdict('as root'), undefined, undefined]);
  });

  it.each([
    ['is new', undefined, 'as root'],
    ['had no image', workload({}), 'as root'],
    ['had Docker semantics', workload({ container: engine, imageSemantics: 'docker', hostUser: 'root' }), 'as root'],
    ['already used one', workload({ container: engine }), undefined],
  ])('gets a Docker Engine only if --acls allow root, if it %s', (_, before, refusal) => {
    expect(NO_ROOT.whyNotDefine(workload({ container: engine }), before)).toEqual(verdict(refusal));
  });

  it.each(['reserve_resources', 'create_volumes'])('with a persistent volume needs %s in its role', (action) => {
    const permissions = permissionsOf({}, deny(action, 'roles', 'b'));
    const reasons = ['a', 'b'].map((role) => permissions.whyNotRun(workload({ role, container: VOLUME })));
    expect(reasons).toEqual([undefined, verdict(action)]);
  });

  it.each([
    ['view_tasks', 'root', { user: 'www' }, true],
    ['view_tasks', 'root', { user: 'root' }, false],
    ['view_tasks', 'root', podOf({}, { user: 'root' }), false],
    ['view_frameworks', 'nobody', {}, false],
  ])('is visible by its users if --acls deny %s for %s (case %#)', (action, user, fields, isVisible) => {
    expect(permissionsOf({}, deny(action, 'users', user)).maySee(workload(fields))).toBe(isVisible);
  });
});

it('allows metrics by the rule for their path, and changes by the level', () => {
  const denied = ['/metrics/snapshot', '/logging/toggle'].map((path) =>
    permissionsOf({}, deny('get_endpoints', 'paths', path)),
  );
  expect(denied.map((one) => one.whyNotReadMetrics())).toEqual([verdict('may not read metrics'), undefined]);
  const viewer = permissionsOf({ level: 'view' });
  expect([viewer.whyNotReadMetrics(), viewer.whyNotEnter(false), viewer.whyNotEnter(true)]).toEqual([
    undefined,
    undefined,
    verdict('may not change apps and jobs: level deploy or operate is required'),
  ]);
});

describe("a team's name", () => {
  const teams = new Map([['shop', { name: 'shop', policy: {} }]]);
  const boundTo = (roles?: readonly string[]) =>
    new Permissions({ ...ANN.caller, roles }, createApprover({ hasAccounts: true }), 'nobody', teams);

  it.each([
    ['shop/web', 'a role that you may not use'],
    ['shop/prod/web', 'a role that you may not use'],
    ['shop/preview/web', undefined],
    ['shop/granted/web', undefined],
  ])('decides on the new app and job %s of an account in a subrole', (name, text) => {
    const role = 'shop/preview';
    run('/shop/granted/db', role);
    const change = {
      type: 'put-job',
      spec: readJob({ id: name.replaceAll('/', '.'), run: { role, cmd: 'true' } }),
    } as JobChange;
    const permissions = boundTo([role]);
    // The team's policy is not the subject of this test.
    permissions.whyNotUnderTeamPolicy = () => undefined;
    expect(authorize(permissions, put(`/${name}`, role))).toEqual(verdict(text));
    expect(authorizeJobChange(permissions, services.view, services.jobs, change)).toEqual(verdict(text));
  });

  it.each(['/shop', '/shop/web'])('is refused to other bound accounts in the new app %s', (id) => {
    expect(authorize(boundTo(['a']), put(id))).toContain('belong to a team');
    for (const roles of [undefined, ['a', 'shop']]) expect(authorize(boundTo(roles), put(id))).toBeUndefined();
    run(id, 'a');
    expect(authorize(boundTo(['a']), put(id))).toBeUndefined();
  });

  it.each([
    ['shop.report', 'belong to a team'],
    ['shopping.report', undefined],
  ])('decides on the new job %s', (id, text) => {
    const spec = readJob({ id, run: { role: 'a', cmd: 'true' } });
    const change = { type: 'put-job', spec } as JobChange;
    expect(authorizeJobChange(boundTo(['a']), services.view, services.jobs, change)).toEqual(verdict(text));
  });
});
