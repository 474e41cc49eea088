// The services port with the access control that a master gives it: shared rules, revocation and the audit log.
import { describe, expect, it } from 'vitest';
import { isRejection, reject } from '../../../../src/base/rejection.js';
import { systemClock } from '../../../../src/base/system/clock.js';
import { Auditor } from '../../../../src/http/audit/auditor.js';
import { AuthenticationFailure } from '../../../../src/http/auth/authenticator.js';
import type { Caller } from '../../../../src/security/caller.js';
import { parseAcls } from '../../../../src/security/rules/acls.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import type { Deployment } from '../../../../src/services/core/model/records.js';
import type { ReservationStatus } from '../../../../src/services/records/reservations.js';
import { startPort } from './fixture.js';

const ANY = { type: 'ANY' };
const NONE = { type: 'NONE' };
const ACCOUNTS: Readonly<Record<string, Partial<Caller>>> = {
  ops: { level: 'operate' },
  ann: { level: 'operate', roles: ['a'] },
  bob: { level: 'operate', roles: ['b'] },
  spark: { level: 'framework' },
};
const VOLUME = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };

async function start({ acls: written = {}, forbidsRoot = false }: { acls?: object; forbidsRoot?: boolean } = {}) {
  const acls = parseAcls(written);
  if (isRejection(acls)) throw new Error(acls.message);
  const accounts = new Map(Object.entries(ACCOUNTS));
  const audit: unknown[] = [];
  let notify = (): void => undefined;
  const port = await startPort({
    accessControl: {
      approver: createApprover({ acls, forbidsRoot, hasAccounts: true }),
      auditor: new Auditor({ clock: systemClock, member: () => 'm1', write: (line) => audit.push(JSON.parse(line)) }),
      authenticate: ({ authorization: principal = '' }) =>
        accounts.has(principal)
          ? { proof: 'token', principal, ...accounts.get(principal) }
          : new AuthenticationFailure(reject('unauthenticated', 'unknown'), {}),
      onAccountsChanged: (listener) => {
        notify = listener;
      },
    },
  });
  const as = (authorization: string) => async (method: string, path: string, body?: unknown) =>
    (await port.ask(method, path, body, { authorization })).status;
  const open = (authorization: string, path: string) => fetch(`${port.url}${path}`, { headers: { authorization } });
  return { port, services: port.services, accounts, audit, as, open, notify: () => notify() };
}

describe('the defaults of an account', () => {
  const APP = { id: '/web', cmd: 'true' };
  const POD = {
    id: '/pod',
    containers: [{ name: 'c', resources: { cpus: 1, mem: 32 }, exec: { command: { shell: 'true' } } }],
  };
  const JOB = { id: 'report', run: { cmd: 'true' } };

  it('are its only role and its only user, on every route, and outlast a deployment by an administrator', async () => {
    const { accounts, as, services } = await start();
    accounts.set('ann', { level: 'operate', roles: ['a'], runAs: ['team-a'] });
    const ann = as('ann');
    expect([
      await ann('POST', '/v2/apps', APP),
      await ann('POST', '/v2/apps', { id: '/db', cmd: 'true', container: VOLUME }),
      await ann('POST', '/v2/pods', POD),
      await ann('POST', '/v2/groups', { id: '/team', apps: [{ id: 'api', cmd: 'true' }] }),
      await ann('POST', '/v1/jobs', JOB),
      await ann('PUT', '/mesoctl/v1/jobs/other', JOB),
    ]).toEqual([201, 201, 201, 201, 201, 200]);
    const specs = () => [
      ...Array.from(services.apps.values(), ({ spec }) => spec),
      ...Array.from(services.jobs.jobs.values(), ({ spec }) => spec.run),
    ];
    const created = specs();
    expect(created.map(({ role, user }) => `${role} ${user}`)).toEqual(Array(6).fill('a team-a'));
    expect([
      await ann('PUT', '/v2/apps?partialUpdate=false', [APP]),
      await ann('PUT', '/v2/pods/pod', POD),
      await ann('PUT', '/v1/jobs/report', JOB),
    ]).toEqual([200, 200, 200]);
    expect(specs()).toEqual(created);
    accounts.set('boss', { level: 'admin' });
    const boss = as('boss');
    expect([
      await boss('PATCH', '/v2/apps/web', { instances: 1 }),
      await boss('PUT', '/v2/apps?partialUpdate=false', [APP, { id: '/db', cmd: 'true', container: VOLUME }]),
      await boss('PUT', '/v2/pods/pod', POD),
      await boss('PUT', '/v2/groups/team', { id: '/team', apps: [{ id: 'api', cmd: 'true' }] }),
      await boss('PUT', '/v1/jobs/report', JOB),
    ]).toEqual([200, 200, 200, 200, 200]);
    expect(specs()).toEqual(created);
    expect(await ann('POST', '/v2/apps', { ...APP, id: '/x', role: 'b' })).toBe(403);
  });

  it.each([
    [{}, {}],
    [{ roles: ['a', 'b'], runAs: ['x', 'y'] }, { fallbackRole: 'a' }],
    [{ roles: ['a/%'], runAs: ['nobody'] }, {}],
  ])('have no role and no user for the bounds %j', async (bounds, defaults) => {
    const { accounts, open } = await start();
    accounts.set('ann', { level: 'operate', ...bounds });
    expect(await (await open('ann', '/mesoctl/v1/defaults')).json()).toEqual(defaults);
  });
});

it('names the object in the audit line of a request whose level is too low', async () => {
  const { as, audit } = await start();
  const requests: readonly (readonly [object: string, method: string, path: string, body?: unknown])[] = [
    ['/shop/web', 'DELETE', '/v2/apps/shop/web/tasks'],
    ['/web', 'GET', '/v2/apps/web'],
    ['/new', 'POST', '/v2/pods', { id: 'new' }],
    ['/a /b', 'PUT', '/v2/apps', [{ id: '/a' }, null, { id: '/b' }]],
    ['/web', 'POST', '/mesoctl/v1/rollouts/web', 'no JSON'],
    ['report', 'POST', '/v1/jobs', { id: 'report' }],
    ['report', 'POST', '/v1/jobs/report/schedules', { id: 'daily' }],
  ];
  for (const [, method, path, body] of requests) expect(await as('spark')(method, path, body)).toBe(403);
  await expect.poll(() => audit).toMatchObject(requests.map(([object]) => ({ object, outcome: 'denied' })));
});

it('keeps hidden apps out of the error for a dependency cycle', async () => {
  const { port, services } = await start();
  services.run({ id: '/secret', cmd: 'true', role: 'b', dependencies: ['/mine/web'] });
  const app = { id: '/mine/web', cmd: 'true', dependencies: ['/secret'] };
  const message = 'dependency cycle: /mine/web needs /secret needs /mine/web';
  const hidden = message.replace('/secret', '(an app that you may not see)');
  const errorFor = async (authorization: string, path: string, body: object) =>
    (await port.ask('PUT', path, body, { authorization })).json.message;
  services.answers.push({ type: 'refused', status: 422, message });
  expect(await errorFor('ann', '/v2/groups/mine?dryRun=true', { apps: [app] })).toBe(hidden);
  services.answers.push({ type: 'refused', status: 422, message }, { type: 'refused', status: 422, message });
  expect(await errorFor('ann', '/v2/apps', [app])).toBe(hidden);
  expect(await errorFor('ops', '/v2/apps', [app])).toBe(message);
});

it('authorizes a dry run like the change itself', async () => {
  const { as, services } = await start();
  const check = async (role: string) => [
    await as('ann')('PUT', '/mesoctl/v1/dry-run/apps', [{ id: '/web', cmd: 'true', role }]),
    await as('ann')('PUT', '/mesoctl/v1/dry-run/jobs/report', { run: { cmd: 'true', role } }),
  ];
  expect(await check('b')).toEqual([403, 403]);
  expect(await check('a')).toEqual([200, 200]);
  expect([...services.asked.map(({ change }) => change), ...services.jobsAsked]).toMatchObject([
    { isDryRun: true },
    { isDryRun: true },
  ]);
});

it('refuses an account of level framework everywhere', async () => {
  const { as, services } = await start();
  services.run({ id: '/web', cmd: 'true' });
  for (const path of [
    '/v2/apps',
    '/v2/apps/web',
    '/v1/jobs',
    '/v2/events',
    '/mesoctl/v1/names',
    '/mesoctl/v1/routes',
    '/metrics',
  ])
    expect([path, await as('spark')('GET', path)]).toEqual([path, 403]);
  expect(await as('spark')('DELETE', '/v2/apps/web')).toBe(403);
  expect(await as('spark')('POST', '/v2/apps', { id: '/x', cmd: 'true' })).toBe(403);
});

it('tells an account of level framework which command reads the output of its own tasks', async () => {
  const { open } = await start();
  const [log, apps] = [await open('spark', '/mesoctl/v2/logs/t1'), await open('spark', '/mesoctl/v2/apps')];
  expect([log.status, await log.text()]).toEqual([403, expect.stringContaining('mesoctl task logs TASK')]);
  expect(await apps.text()).not.toContain('task logs');
});

describe.each(['/v2/events', '/mesoctl/v1/events', '/mesoctl/v1/names', '/mesoctl/v1/routes?watch'])(
  'the stream %s',
  (path) => {
    it('is closed when its account is deleted or lowered', async () => {
      const { accounts, notify, open } = await start();
      accounts.set('other', { level: 'operate' });
      const streams = [await open('ops', path), await open('other', path)];
      expect(streams.map(({ status }) => status)).toEqual([200, 200]);
      accounts.delete('ops');
      accounts.set('other', { level: 'framework' });
      notify();
      for (const stream of streams) await expect(stream.text()).rejects.toThrow();
    });
  },
);

it('closes a stream whose token expires, although no account changes', async () => {
  const { accounts, open } = await start();
  const stream = await open('ops', '/v2/events');
  accounts.delete('ops');
  await expect(stream.text()).rejects.toThrow();
});

it('sends a bound reader only the events of its roles', async () => {
  const { as, open, services } = await start();
  const stream = await open('ann', '/v2/events');
  await open('bob', '/v2/events');
  await as('bob')('POST', '/v2/apps', { id: '/theirs', cmd: 'true', role: 'b' });
  services.publish('status_update_event', { appId: '/theirs' });
  await as('ann')('POST', '/v2/apps', { id: '/mine', cmd: 'true', role: 'a' });
  let text = '';
  for await (const chunk of stream.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.includes('/mine')) break;
  }
  expect(text.match(/^event: .*/gm)).toEqual(['event: event_stream_attached', 'event: api_post_event']);
});

it('writes one audit line for each change and each refusal, without the body', async () => {
  const { as, audit } = await start();
  await as('ann')('POST', '/v2/apps', { id: '/web', cmd: 'true', role: 'a', env: { KEY: 'hunter2' } });
  await as('ann')('GET', '/v2/apps');
  await as('bob')('DELETE', '/v2/apps/web');
  await as('ann')('DELETE', '/v2/apps/web?force=true');
  await as('ann')('POST', '/v1/jobs', { id: 'report', run: { cmd: 'true', role: 'b' } });
  await as('spark')('GET', '/v1/jobs');
  await as('nobody')('GET', '/v1/jobs');
  expect(audit).toMatchObject([
    { principal: 'ann', action: 'POST /v2/apps', object: '/web', outcome: 'ok' },
    { principal: 'bob', action: 'DELETE /v2/apps/web', status: 404 },
    { principal: 'ann', action: 'DELETE /v2/apps/web?force=true', object: '/web', outcome: 'ok' },
    { principal: 'ann', action: 'POST /v1/jobs', object: 'report', outcome: 'denied' },
    { principal: 'spark', action: 'GET /v1/jobs', outcome: 'denied' },
    { event: 'refused', status: 401 },
  ]);
  expect(JSON.stringify(audit)).not.toContain('hunter2');
});

describe('--acls', () => {
  async function withVolume(acls: object) {
    const started = await start({ acls });
    const { services } = started;
    services.run({ id: '/shop/db', cmd: 'true', role: 'a', container: VOLUME });
    const { id: instanceId, place } = services.start('/shop/db');
    services.reservations.push({
      appId: '/shop/db',
      instanceId,
      role: 'a',
      state: 'created',
      place,
    } as ReservationStatus);
    const original = { '/shop/db': null };
    services.deployments.set('d', { id: 'd', affectedApps: ['/shop/db'], original } as unknown as Deployment);
    return { ...started, task: `/v2/apps/shop/db/tasks/${instanceId}` };
  }

  it('without destroy_volumes refuse every request that would destroy a volume', async () => {
    const { as, services, task } = await withVolume({ destroy_volumes: { principals: ANY, creator_principals: NONE } });
    for (const path of [`${task}?wipe=true`, '/v2/apps/shop/db', '/v2/groups/shop', '/v2/deployments/d'])
      expect([path, await as('ops')('DELETE', path)]).toEqual([path, 403]);
    expect(await as('ops')('PUT', '/v2/groups/shop', { apps: [] })).toBe(403);
    expect(services.asked).toEqual([]);
    expect(await as('ops')('DELETE', task)).toBe(200);
  });

  it('without teardown_frameworks refuse kills, restarts and scaling', async () => {
    const { as, task } = await withVolume({ teardown_frameworks: { principals: ANY, framework_principals: NONE } });
    expect(await as('ops')('DELETE', task)).toBe(403);
    expect(await as('ops')('POST', '/v2/apps/shop/db/restart')).toBe(403);
    expect(await as('ops')('PUT', '/v2/apps/shop/db', { instances: 0 })).toBe(403);
    expect(await as('ops')('GET', '/v2/apps/shop/db')).toBe(200);
  });

  it('apply to the role, the user and the volumes of each app', async () => {
    const { as } = await start({
      acls: {
        register_frameworks: { principals: NONE, roles: { values: ['b'] } },
        run_tasks: { principals: NONE, users: { values: ['www'] } },
        create_volumes: { principals: ANY, roles: NONE },
      },
    });
    const create = (more: object) => as('ops')('POST', '/v2/apps', { id: '/x', cmd: 'true', role: 'a', ...more });
    for (const more of [{ role: 'b' }, { user: 'www' }, { container: VOLUME }]) expect(await create(more)).toBe(403);
    expect(await create({})).toBe(201);
  });
});

it('--no-root-submissions refuses apps and jobs that run as root, but lets old ones be fixed or deleted', async () => {
  const { as, services } = await start({ forbidsRoot: true });
  for (const user of ['root', '0']) {
    expect(await as('ops')('POST', '/v2/apps', { id: '/x', cmd: 'id', user })).toBe(403);
    expect(await as('ops')('PUT', '/mesoctl/v1/jobs/who', { run: { cmd: 'id', user } })).toBe(403);
  }
  for (const id of ['/one', '/two']) services.run({ id, cmd: 'id', user: 'root' });
  expect(await as('ops')('PUT', '/v2/apps/one', { user: 'nobody' })).toBe(200);
  expect(await as('ops')('DELETE', '/v2/apps/two')).toBe(200);
});

describe('a group', () => {
  it('takes no apps, pods or groups from an account of another role', async () => {
    const { as, port, services } = await start();
    services.run({ id: '/shop/web', cmd: 'true', role: 'b' });
    services.groups.set('/empty', { id: '/empty', dependencies: [], enforceRole: false, version: '', roles: ['b'] });
    for (const id of ['/shop/x', '/shop/sub/x', '/empty/x'])
      expect([id, await as('ann')('POST', '/v2/apps', { id, cmd: 'true', role: 'a' })]).toEqual([id, 403]);
    const containers = [{ name: 'c', exec: { command: { shell: 'true' } }, resources: { cpus: 0.1, mem: 32 } }];
    expect(await as('ann')('POST', '/v2/pods', { id: '/shop/pod', role: 'a', containers })).toBe(403);
    for (const group of [{ id: '/shop' }, { id: '/shop/sub' }, { id: '/b', enforceRole: true }])
      expect([group, await as('ann')('POST', '/v2/groups', group)]).toEqual([group, 403]);
    expect(await as('ann')('DELETE', '/v2/groups/empty')).toBe(404);
    expect((await port.ask('GET', '/v2/groups', undefined, { authorization: 'ann' })).json.groups).toEqual([]);
    expect(await as('bob')('POST', '/v2/apps', { id: '/shop/x', cmd: 'true', role: 'b' })).toBe(201);
  });

  it('can be created by a bound account, and remembers its roles', async () => {
    const { as, services } = await start();
    const apps = [{ id: 'web', cmd: 'true', role: 'a' }];
    expect(await as('ann')('POST', '/v2/groups', { id: '/mine', apps })).toBe(201);
    expect(services.asked[0]?.change).toMatchObject({ groups: [{ id: '/mine', roles: ['a'] }] });
  });
});

it("refuses a forced change that would cancel a deployment of another role's apps", async () => {
  const { as, services } = await start();
  services.run({ id: '/mine', cmd: 'true', role: 'a' });
  services.run({ id: '/theirs', cmd: 'true', role: 'b' });
  services.deployments.set('d', { id: 'd', affectedApps: ['/mine', '/theirs'], original: {} } as unknown as Deployment);
  expect(await as('ann')('PUT', '/v2/apps/mine?force=true', { instances: 2 })).toBe(403);
});

it('refuses to roll back a deployment that changed the settings of a group with other roles', async () => {
  const { as, services } = await start();
  const { version } = services.run({ id: '/shared/mine', cmd: 'true', role: 'a' });
  services.run({ id: '/shared/theirs', cmd: 'true', role: 'b' });
  const before = { id: '/shared', dependencies: [], enforceRole: false, version: '' };
  services.groups.set('/shared', { ...before, dependencies: ['/db'], version });
  const originalGroups = { '/shared': { before, isDeleted: false } };
  const deployment = { id: 'd', version, affectedApps: ['/shared/mine'], steps: [], step: 0, original: {} };
  services.deployments.set('d', { ...deployment, originalGroups });
  expect(await as('ann')('DELETE', '/v2/deployments/d')).toBe(403);
  expect(await as('ops')('DELETE', '/v2/deployments/d')).toBe(202);
});

describe("another role's apps and groups", () => {
  const THEN = '2026-01-02T10:30:00.000Z';

  async function withSecrets() {
    const started = await start();
    const { port, services } = started;
    const mine = services.run({ id: '/mine/web', cmd: 'true', role: 'a' });
    const theirs = services.run({ id: '/bank/secret', cmd: 'true', role: 'b' });
    const group = { id: '/secret', dependencies: [], enforceRole: false, version: THEN, createdAt: THEN, roles: ['b'] };
    services.groups.set('/secret', group);
    services.archive.set('/bank@gap', { id: '/bank', until: THEN, versions: [] });
    const ask = (method: string, path: string, body?: object, headers = {}) =>
      port.ask(method, path, body, { authorization: 'ann', ...headers });
    return { ...started, ask, mine, theirs };
  }

  it.each([
    ['PUT', '/v2/groups/bank', { scaleBy: 0 }],
    ['PUT', '/v2/groups/', { scaleBy: 1e9 }],
    ['PUT', '/v2/groups/?dryRun=true', { apps: [], groups: [] }],
    ['PUT', '/v2/groups/', { groups: [{ id: 'mine' }, { id: 'bank' }] }],
    ['DELETE', '/v2/groups/', undefined],
  ])('are not named in the refusal of %s %s %j', async (method, path, body) => {
    const { status, text } = await (await withSecrets()).ask(method, path, body);
    expect([status, text]).toEqual([403, expect.not.stringContaining('secret')]);
  });

  it('do not appear among the versions of a group, and do not block its rollback', async () => {
    const { ask, mine, services } = await withSecrets();
    expect((await ask('GET', '/v2/groups/versions')).json).toEqual([mine.version]);
    expect((await ask('GET', '/v2/groups')).json.version).toBe(mine.version);
    expect((await ask('PUT', '/v2/groups/', { version: mine.version })).status).toBe(200);
    expect(services.asked[0]?.change).toMatchObject({ apps: [{ id: '/mine/web' }], groups: [] });
  });

  it('do not reveal their version to a conditional request', async () => {
    const { ask, theirs } = await withSecrets();
    const { status, text } = await ask('PUT', '/v2/apps/bank/secret', {}, { 'if-match': '"x"' });
    expect([status, text]).toEqual([403, expect.not.stringContaining(theirs.version)]);
  });
});

it('lets a bound account fill the empty group that an unbound account created for it', async () => {
  const { as, services } = await start();
  services.run({ id: '/prod/b/web', cmd: 'true', role: 'b' });
  services.groups.set('/prod/a', { id: '/prod/a', dependencies: [], enforceRole: false, version: '' });
  expect(await as('ann')('PUT', '/v2/groups/prod/a', { apps: [{ id: 'web', cmd: 'true', role: 'a' }] })).toBe(200);
});

it('hides the runs that a job started in its earlier role', async () => {
  const { as, open, services } = await start();
  await as('ops')('PUT', '/mesoctl/v1/jobs/report', { run: { cmd: 'true', role: 'b' } });
  const [run] = [...services.jobs.jobs.values()].map((job) => services.startRun(job));
  await as('ops')('PUT', '/mesoctl/v1/jobs/report', { run: { cmd: 'true', role: 'a' } });
  const job = '/v1/jobs/report';
  for (const path of ['/v1/jobs?embed=activeRuns', `${job}?embed=activeRuns`, `${job}/runs`, '/v1/queue']) {
    expect(await (await open('ops', path)).text()).toContain(run?.id);
    expect(await (await open('ann', path)).text()).not.toContain(run?.id);
  }
  expect(await as('ann')('GET', `${job}/runs/${run?.id}`)).toBe(404);
});

describe('the host user of an image', () => {
  const docker = { image: 'postgres' };
  const APP = { id: '/db', role: 'a', container: { type: 'DOCKER', docker } };

  it.each([
    ['root', 403],
    ['team-b', 403],
    ['team-a', 201],
  ])('is authorized when a label names %s', async (user, status) => {
    const { accounts, as } = await start({ forbidsRoot: false });
    accounts.set('ann', { level: 'operate', runAs: ['team-a'] });
    const labels = { MESOCTL_HOST_USER: user };
    expect([
      await as('ann')('POST', '/v2/apps', { ...APP, labels }),
      await as('ann')('POST', '/v1/jobs', { id: 'dump', labels, run: { docker } }),
    ]).toEqual([status, status]);
  });

  it.each([
    ['an unbound account', undefined, false, 'postgres', 'root'],
    ['an account with one user', ['team-a'], false, undefined, 'team-a'],
    ['an account with one user that asks for root', ['team-a'], false, 'root', 'team-a'],
    ['an account that names one of its users', ['team-a', 'team-b'], false, 'team-b', 'team-b'],
    ['an account with two users that names neither', ['team-a', 'team-b'], false, '0:0', 'team-a'],
    ['any account under --no-root-submissions', undefined, true, 'postgres', 'nobody'],
  ])(
    'is a permitted user for %s, on every route and after an update',
    async (_, runAs, forbidsRoot, user, hostUser) => {
      const { accounts, as, services } = await start({ forbidsRoot });
      accounts.set('ann', { level: 'operate', runAs });
      const ann = as('ann');
      expect([
        await ann('POST', '/v2/apps', { ...APP, user }),
        await ann('POST', '/v2/groups', { id: '/team', apps: [{ ...APP, id: 'db', user }] }),
        await ann('POST', '/v1/jobs', { id: 'dump', run: { docker, user } }),
        await as('ops')('PUT', '/v2/apps/db?partialUpdate=false', { ...APP, user, mem: 512 }),
      ]).toEqual([201, 201, 201, 200]);
      const specs = [
        ...Array.from(services.apps.values(), ({ spec }) => spec),
        services.jobs.jobs.get('dump')?.spec.run,
      ];
      expect(specs.map((spec) => [spec?.user, spec?.hostUser])).toEqual(Array(3).fill([user, hostUser]));
    },
  );

  it.each([
    ['--run-as', ['nobody'], false],
    ['--no-root-submissions', undefined, true],
  ])('is refused as root under %s with the remedy for --runtime docker', async (_, runAs, forbidsRoot) => {
    const { accounts, port } = await start({ forbidsRoot });
    accounts.set('ann', { level: 'operate', runAs });
    const response = await port.ask('POST', '/v2/apps', { ...APP, hostUser: 'root' }, { authorization: 'ann' });
    expect([response.status, JSON.stringify(response)]).toEqual([
      403,
      expect.stringContaining('leave out --runtime docker'),
    ]);
  });

  it.each([
    ['--run-as', ['nobody'], false],
    ['--no-root-submissions', undefined, true],
  ])('cannot become root or reach a Docker engine under %s', async (_, runAs, forbidsRoot) => {
    const { accounts, as } = await start({ forbidsRoot });
    accounts.set('ann', { level: 'operate', runAs });
    expect(await as('ann')('POST', '/v2/apps', APP)).toBe(201);
    for (const change of [
      { hostUser: 'root' },
      { imageSemantics: 'mesos' },
      { container: { docker: { ...docker, privileged: true } } },
      { container: { docker: { ...docker, parameters: [{ key: 'cap-add', value: 'NET_ADMIN' }] } } },
    ])
      expect([change, await as('ann')('PUT', '/v2/apps/db', change)]).toEqual([change, 403]);
  });

  it('lets an account that is bound to users drop capabilities, but not exceed the default set', async () => {
    const { accounts, as } = await start();
    accounts.set('ann', { level: 'operate', runAs: ['nobody'] });
    const put = (account: string, name: string) => {
      const run = { image: 'db', hostUser: 'nobody', cap_drop: ['ALL'], cap_add: [name] };
      return as(account)('PUT', `/mesoctl/v1/jobs/${account}`, { run });
    };
    expect([await put('ann', 'NET_ADMIN'), await put('ann', 'ALL')]).toEqual([403, 403]);
    expect([await put('ann', 'CHOWN'), await put('ops', 'NET_ADMIN')]).toEqual([200, 200]);
  });

  it('keeps a bound account from changing an app whose host user is root', async () => {
    const { accounts, as } = await start();
    accounts.set('ann', { level: 'operate', runAs: ['team-a'] });
    expect(await as('ops')('POST', '/v2/apps', { ...APP, user: 'team-a' })).toBe(201);
    expect(await as('ann')('PUT', '/v2/apps/db', { cmd: 'id' })).toBe(403);
  });
});

it('lists the pushed images of the apps, earlier versions and jobs that the caller may see', async () => {
  const { as, open } = await start();
  const imageOf = (digit: string) => `cluster.internal/web@sha256:${digit.repeat(64)}`;
  const using = (role: string, image: string) => ({ role, container: { type: 'MESOS', docker: { image } } });
  await as('ops')('POST', '/v2/apps', { id: '/web', ...using('a', imageOf('1')) });
  await as('ops')('PUT', '/v2/apps/web?force=true', using('a', imageOf('2')));
  await as('ops')('PUT', '/mesoctl/v1/jobs/report', { run: { role: 'a', cmd: 'true', image: imageOf('3') } });
  await as('ops')('POST', '/v2/apps', { id: '/public', ...using('a', 'nginx') });
  await as('ops')('POST', '/v2/apps', { id: '/other', ...using('b', imageOf('4')) });
  expect((await (await open('ann', '/mesoctl/v1/image-uses')).json()).uses).toEqual([
    { id: '/web', image: imageOf('2'), isCurrent: true },
    { id: '/web', image: imageOf('1'), isCurrent: false, isNeeded: true },
    { id: 'report', image: imageOf('3'), isCurrent: true },
  ]);
});

it('lists the uses of secrets that the caller may see, without the versions of a secret of another role', async () => {
  const { as, open, services } = await start();
  const using = (role: string, source: string) => ({
    role,
    cmd: 'true',
    env: { PW: { secret: 'pw' } },
    secrets: { pw: { source } },
  });
  const secret = { name: 'db', roles: ['a'], newest: 3, versions: [{ version: 3, isLost: false }] };
  services.secrets.apply({ changed: [secret], removed: [], isWhole: true });
  await as('ann')('POST', '/v2/apps', { id: '/web', ...using('a', '/db') });
  await as('ann')('POST', '/v2/apps', { id: '/idle', instances: 0, ...using('a', 'other') });
  await as('ann')('PUT', '/mesoctl/v1/jobs/report', { run: using('a', 'db@3') });
  await as('bob')('POST', '/v2/apps', { id: '/other', ...using('b', 'db') });
  const uses = async (account: string, query = '') =>
    (await (await open(account, `/mesoctl/v1/secret-uses${query}`)).json()).uses;
  expect(await uses('ann', '?name=/db')).toMatchObject([
    { kind: 'app', id: '/web', name: 'db', restarts: true, newest: 3 },
    { kind: 'job', id: 'report', restarts: false, onChange: 'fixed', version: 3 },
  ]);
  expect(await uses('ann', '?name=other')).toMatchObject([{ id: '/idle', restarts: false }]);
  expect(await uses('bob')).toEqual([
    {
      kind: 'app',
      id: '/other',
      role: 'b',
      name: 'db',
      restarts: true,
      onChange: 'restart',
      unavailable: 'missing',
      running: [],
    },
  ]);
  expect(await uses('ops')).toHaveLength(4);
  expect(await as('ops')('GET', '/mesoctl/v1/secret-uses?name=../x')).toBe(422);
});
