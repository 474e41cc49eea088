/** The routes of `/mesoctl/v2` for projects and releases. */

import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../../src/base/rejection.js';
import { parseAcls } from '../../../../src/security/rules/acls.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { AppTable } from '../../../../src/services/core/model/app-table.js';
import { countWaits } from '../../../../src/services/http/native/waits.js';
import { DriverVolumeGate } from '../../../../src/services/shell/driver-volume-gate.js';
import { createIsOwnedKey } from '../../../../src/services/store/owned-keys.js';
import { recordStoreKey } from '../../../../src/services/store/record-keys.js';
import type { Call } from '../../../../src/wire/gen/mesoctl-api.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { until } from '../../http/fixture.js';
import { MemoryStore } from '../memory-store.js';
import { startScheduler } from '../real-scheduler.js';
import { startNativePort } from './native-fixture.js';

const WEB = { cmd: './serve' };
const shop = (services: object = { web: WEB }, more = {}) => ({
  kind: 'project',
  name: 'shop',
  role: ROLE,
  services,
  ...more,
});
const failure = (status: number, message = '') => ({
  status,
  json: { error: { message: expect.stringContaining(message) } },
});
const WITH_VOLUME = shop({ db: { ...WEB, volumes: { data: 'data' } } }, { volumes: { data: '64M' } });

async function startWith(documents: readonly object[], options?: Parameters<typeof startNativePort>[0]) {
  const fixture = await startNativePort(options);
  for (const document of documents) {
    const { status, text } = await fixture.apply([document]);
    if (status !== 200) throw new Error(text);
    fixture.converge();
  }
  return fixture;
}

describe('plan and apply', () => {
  it('describe the same release, which only apply stores', async () => {
    const { apply, machine, plan } = await startNativePort();
    const services = { migrate: { kind: 'job', cmd: './migrate' }, web: { ...WEB, needs: { migrate: 'succeeded' } } };
    const document = shop(services, { volumes: { data: '64M' } });
    const planned = (await plan([document])).json;
    expect(planned).toMatchObject({
      changes: [],
      project: {
        name: 'shop',
        release: 1,
        new: true,
        migrations: ['migrate'],
        volumes: [{ name: 'data', change: 'create', size_mb: 64 }],
      },
    });
    expect(machine.view.projects.size).toBe(0);
    expect((await apply([document])).json).toEqual(planned);
    expect((await apply([document])).json.project).toMatchObject({ release: 1, new: false });
  });

  it('say which services stop for a job that mounts the volume that they leave', async () => {
    const volumes = { data: '64M', next: '64M' };
    const keeper = { ...WEB, volumes: { data: 'data' } };
    const { plan } = await startWith([shop({ db: keeper, keeper }, { volumes })]);
    const needs = { copy: 'succeeded' };
    const services = {
      copy: { kind: 'job', cmd: './copy', volumes: { old: 'data', new: 'next' } },
      db: { ...WEB, volumes: { data: 'next' }, needs },
      keeper: { ...keeper, needs },
    };
    const stopsIn = async (options = {}) => {
      const { project } = (await plan([shop(services, { volumes })], options)).json;
      return project.services.flatMap(({ name, summary }: Record<string, string>) =>
        summary?.endsWith(' Stops before the job copy mounts shop:data, and is down while it runs.') ? name : [],
      );
    };
    expect(await stopsIn()).toEqual(['db']);
    expect(await stopsIn({ no_start: true })).toEqual([]);
  });

  it('say that a service stops for a job even if the release stops it at once', async () => {
    const volumes = { data: '64M', next: '64M' };
    const copy = { kind: 'job', cmd: './copy', volumes: { old: 'data', new: 'next' } };
    const { apply, machine } = await startWith([
      shop({ copy, db: { ...WEB, volumes: { data: 'data' } } }, { volumes }),
    ]);
    const db = { ...WEB, volumes: { data: 'next' }, needs: { copy: 'succeeded' } };
    const { project } = (await apply([shop({ copy, db }, { volumes })])).json;
    expect(machine.view.apps.get('/shop/db')?.spec.instances).toBe(0);
    expect(project.services).toContainEqual(
      expect.objectContaining({ name: 'db', summary: expect.stringContaining('Stops before the job copy') }),
    );
  });

  it('remove only the services that prune names and keep does not', async () => {
    const { apply, converge, machine, plan } = await startWith([shop({ web: WEB, old: WEB, debug: WEB })]);
    expect((await plan([shop()], { keep: ['debug'] })).json.project).toMatchObject({ removed: [], left_over: ['old'] });
    expect((await apply([shop()], { keep: ['debug'], prune: true })).json.project).toMatchObject({
      removed: ['old'],
      left_over: [],
    });
    converge();
    expect([...machine.view.apps.keys()].sort()).toEqual(['/shop/debug', '/shop/web']);
  });

  it('start nothing with no_start', async () => {
    const { apply, ask, converge, world } = await startNativePort();
    const services = { migrate: { kind: 'job', cmd: './migrate' }, web: { ...WEB, needs: { migrate: 'succeeded' } } };
    expect((await apply([shop(services)], { no_start: true })).json.project.migrations).toEqual([]);
    converge();
    expect([(await ask('GET', 'projects/shop')).json.stopped, world.cluster.tasks.size]).toEqual([true, 0]);
  });

  it('need force to supersede an active release', async () => {
    const { apply } = await startNativePort();
    await apply([shop()]);
    const next = shop({ web: { cmd: './next' } });
    expect(await apply([next])).toMatchObject(failure(409, '--force'));
    expect((await apply([next], { force: true })).json.project).toMatchObject({ release: 2, new: true });
  });

  it.each([false, true])(
    'find the volume that a deleted project has left, with per_instance %s',
    async (per_instance) => {
      const document = { ...WITH_VOLUME, volumes: { data: { size: '64M', per_instance } } };
      const { apply, ask, converge, plan } = await startWith([document]);
      const changeAfter = async (query: string) => {
        expect((await ask('DELETE', `projects/shop${query}`)).json).toEqual({ kind: 'project', name: 'shop' });
        converge();
        return (await plan([document])).json.project.volumes[0].change;
      };
      expect(await changeAfter('')).toBe('none');
      await apply([document]);
      expect(await changeAfter('?volumes=true')).toBe('create');
    },
  );

  it('name the agent of the data that a renamed service would leave behind', async () => {
    const volumes = { data: { size: '64M', per_instance: true } };
    const { plan } = await startWith([{ ...WITH_VOLUME, volumes }]);
    const renamed = shop({ store: { ...WEB, volumes: { data: 'data' } } }, { volumes });
    expect(await plan([renamed], { prune: true })).toMatchObject(failure(422, '--agent a1'));
  });

  it.each([
    ['another document', [shop(), { kind: 'app', name: 'web', ...WEB }], {}, ['documents', 0]],
    ['an unknown key', [shop({ web: { ...WEB, memory: '1G' } })], {}, ['documents', 0, 'services', 'web', 'memory']],
    ['too many values', [shop({ web: { args: Array(100_000).fill('x') } })], {}, ['documents', 0]],
    ['no_start for an app', [{ kind: 'app', name: 'web', ...WEB }], { no_start: true }, ['no_start']],
  ])('refuse %s with its path', async (_, documents, more, path) => {
    const { apply } = await startNativePort();
    expect(await apply(documents, more)).toMatchObject({
      status: 422,
      json: { error: { details: { fields: [{ path }] } } },
    });
  });

  it('take the number of the latest release as if_version', async () => {
    const { act, apply, ask } = await startWith([shop()]);
    expect(await apply([shop()], { if_version: null })).toMatchObject(failure(409, 'already exists'));
    expect(await act('project', 'shop', 'stop', { if_version: '2' })).toMatchObject(failure(409, 'has version 1'));
    expect(await ask('DELETE', 'projects/shop?if_version=2')).toMatchObject(failure(409, 'has version 1'));
    expect((await apply([shop()], { if_version: '1' })).status).toBe(200);
  });

  it('store a receipt for apply, but not for a plan', async () => {
    const store = new MemoryStore();
    const { ask, services } = await startScheduler(store);
    const send = (route: string, body: object) =>
      ask('POST', `/mesoctl/v2/${route}`, body, { 'idempotency-key': route });
    await services.whenDurable();
    const before = new Map(store.entries);
    expect((await send('plan', { documents: [shop()] })).status).toBe(200);
    expect(store.entries).toEqual(before);
    for (let i = 0; i < 2; i++) {
      expect((await send('apply', { documents: [shop()] })).json.project).toMatchObject({ release: 1, new: true });
      const stop = { kind: 'project', name: 'shop', action: 'stop', force: true };
      expect((await send('actions', stop)).json).toMatchObject({ release: 2, new: true });
    }
  });
});

describe('the checks of apps and jobs', () => {
  it('refuse a missing secret, and accept a pending one in a plan', async () => {
    const { apply, plan } = await startNativePort();
    const document = shop({ web: { ...WEB, env: { KEY: { secret: 'key' } } } });
    expect(await apply([document])).toMatchObject(failure(404, 'no secret key'));
    expect((await plan([document], { pending_secrets: [{ name: 'key', roles: [ROLE] }] })).status).toBe(200);
  });

  it.each([[{ web: WEB }], [{ report: { kind: 'job', ...WEB } }]])(
    'refuse an unlisted role for %j',
    async (services) => {
      const { apply } = await startNativePort({ listedRoles: () => new Set(['*']) });
      expect(await apply([shop(services)])).toMatchObject(failure(422, 'which the masters do not allow'));
    },
  );

  it('obtain the driver volumes, and in a plan only check them', async () => {
    const calls: unknown[] = [];
    const callExtension = async ({ own_driver_volumes }: Call) => {
      calls.push(own_driver_volumes);
      return {};
    };
    const { as } = await startNativePort({
      driverVolumes: new DriverVolumeGate({ apps: new AppTable() }, { callExtension }),
    });
    const document = shop({ db: { ...WEB, volumes: { data: { driver: 'nfs', name: 'rows' } } } });
    await as('ann').plan([document]);
    await as('ann').apply([document]);
    const call = { volumes: [{ name: 'rows', role: ROLE }], bound_roles: [ROLE] };
    expect(calls).toEqual([
      { ...call, dry_run: true },
      { ...call, dry_run: false },
    ]);
  });

  it('pin an image when it is new and with pull', async () => {
    let digest = `sha256:${'1'.repeat(64)}`;
    const document = shop({ web: { image: 'nginx' } });
    const { apply, ask } = await startWith([document], { resolveImage: async () => ({ outcome: 'FOUND', digest }) });
    const pins = async () => (await ask('GET', 'projects/shop')).json.release.services[0].images;
    const first = await pins();
    expect(first).toEqual([{ name: 'nginx', digest }]);
    digest = `sha256:${'2'.repeat(64)}`;
    expect([(await apply([document])).json.project.new, await pins()]).toEqual([false, first]);
    await apply([document], { pull: true });
    expect(await pins()).toEqual([{ name: 'nginx', digest }]);
  });

  it.each([
    ['project', 'shop'],
    ['app', 'shop/web'],
  ] as const)('refuse to roll back the %s to a pruned image, but not if the lookup fails', async (kind, name) => {
    const digest = `sha256:${'1'.repeat(64)}`;
    let outcome: 'FOUND' | 'REFUSED' | 'UNAVAILABLE' = 'FOUND';
    const pruned = `cluster.internal/web:1@${digest}`;
    const { act } = await startWith(
      [1, 2].map((tag) => shop({ web: { image: `cluster.internal/web:${tag}` } })),
      { resolveImage: async (call) => ({ outcome: call.name === pruned ? outcome : 'FOUND', digest }) },
    );
    outcome = 'REFUSED';
    expect(await act(kind, name, 'rollback')).toMatchObject(failure(409, `no longer have the image ${pruned}`));
    outcome = 'UNAVAILABLE';
    expect((await act(kind, name, 'rollback')).status).toBe(200);
  });

  it('warn of an image that runs as root', async () => {
    const { plan } = await startNativePort();
    expect((await plan([shop({ web: { image: 'nginx' } })])).text).toContain("runs as the host's root");
  });

  it('record the project and the flags in the audit log', async () => {
    const { act, ask, audit } = await startWith([shop(), shop({ web: { cmd: './next' } })]);
    await act('project', 'shop', 'rollback', { release: 1, accept_data_risk: true });
    await ask('DELETE', 'projects/shop?volumes=true');
    expect(audit.slice(-3)).toMatchObject([
      { action: 'POST /mesoctl/v2/apply', object: 'shop /shop/web' },
      { action: 'POST /mesoctl/v2/actions?action=rollback&release=1&accept_data_risk=true', object: 'shop /shop/web' },
      { action: 'DELETE /mesoctl/v2/projects/shop?volumes=true', object: 'shop' },
    ]);
  });

  it('charge each release to the store, but admit a stop', async () => {
    const costs: number[] = [];
    const store = {
      space: { reserve: ({ keys }: { keys: number }) => void costs.push(keys) },
      whenDurable: async () => true,
    };
    const { act } = await startWith([shop()], { store: store as never });
    for (const action of ['restart', 'stop']) await act('project', 'shop', action, { force: true });
    expect(costs).toEqual([5, 2, 0]);
  });

  it("count the records of a release toward its role's share", async () => {
    const { machine } = await startWith([shop()]);
    const keys = (['release', 'release-plan'] as const).map((kind) => recordStoreKey({ kind, id: 'shop/1' }));
    expect([ROLE, 'other'].map((role) => keys.filter(createIsOwnedKey([role], machine)))).toEqual([keys, []]);
  });
});

describe('the feature gate', () => {
  it.each(['master', 'agent'])(
    'refuses releases until each master and one agent is upgraded, with an old %s',
    async (old) => {
      const { apply, ask, machine, masters, world } = await startNativePort();
      const hasReleases = async () => (await ask('GET', 'info')).json.features.includes('releases');
      if (old === 'master') masters.push({ name: 'm2', features: 5 });
      else world.tellOf('a1', { features: { projects: false } });
      world.settle();
      expect(await apply([shop()])).toMatchObject(failure(409, old === 'master' ? 'master m2' : 'every agent'));
      expect([await hasReleases(), machine.view.projects.size]).toEqual([false, 0]);
      if (old === 'master') masters.pop();
      else world.addAgent('a2');
      world.settle();
      expect([await hasReleases(), (await apply([shop()])).status]).toEqual([true, 200]);
    },
  );

  it('lets a stored project stop, but not gain a gated setting, after an older master has joined', async () => {
    const { act, apply, ask, masters, port } = await startWith([shop()]);
    masters.push({ name: 'm2', features: 5 });
    expect(await apply([WITH_VOLUME])).toMatchObject(failure(409, 'uses shared volumes'));
    expect((await act('project', 'shop', 'stop')).status).toBe(200);
    expect((await ask('GET', 'info')).json.features).toContain('releases');
    const used = await port.ask('GET', '/mesoctl/v1/features/used', undefined, { authorization: 'ops' });
    expect(used.json.features).toContain('project releases');
  });

  it.each([
    ['', true],
    ['?volumes=true', false],
  ])('reports a deleted project only while it has volumes, after DELETE%s', async (query, isReported) => {
    const { ask, converge, port } = await startWith([
      { ...WITH_VOLUME, volumes: { data: { size: '64M', per_instance: true } } },
    ]);
    await ask('DELETE', `projects/shop${query}`);
    converge();
    const used = await port.ask('GET', '/mesoctl/v1/features/used', undefined, { authorization: 'ops' });
    expect(used.json.features.includes('project releases')).toBe(isReported);
  });

  it('checks every app of a request, although the first needs only an older level', async () => {
    const { apply, masters } = await startWith([shop()]);
    masters.push({ name: 'm2', features: 5 });
    const services = { a: { ...WEB, priority: 70 }, b: { ...WEB, volumes: { data: 'data' } } };
    expect(await apply([shop(services, { volumes: { data: '64M' } })])).toMatchObject(failure(409, 'master m2'));
  });
});

describe('reads', () => {
  it('return the project, its history and one release through the client', async () => {
    const { act, converge, port } = await startWith([shop(), shop({ web: { cmd: './next' } })]);
    expect((await act('project', 'shop', 'rollback')).json).toEqual({
      kind: 'project',
      name: 'shop',
      release: 3,
      new: true,
    });
    converge();
    const { native } = new ServicesClient({
      address: port.address,
      access: { authorization: () => 'ann' },
    });
    const { signal } = new AbortController();
    expect(await native.projects(signal)).toMatchObject([{ name: 'shop', verdict: { state: 'ok' } }]);
    expect((await native.project({ name: 'shop' }, signal))?.definition).toMatchObject(shop());
    expect((await native.releases('shop', signal))?.map(({ action }) => action)).toEqual([
      'rollback',
      'deploy',
      'deploy',
    ]);
    expect(await native.release({ name: 'shop', number: 2 }, signal)).toMatchObject({ number: 2, by: 'ops' });
    expect(await native.release({ name: 'shop', number: 4 }, signal)).toBeUndefined();
  });

  it('show the apps of a Compose deployment as release 0, which the first release stores', async () => {
    const labels = { 'mesoctl.compose.project': 'shop' };
    const { act, as, ask, machine } = await startWith([{ kind: 'app', name: 'shop/web', role: ROLE, labels, ...WEB }]);
    expect((await ask('GET', 'projects')).json.items).toMatchObject([{ name: 'shop', release: { number: 0 } }]);
    expect([(await as('bob').ask('GET', 'projects/shop')).status, machine.view.projects.size]).toEqual([404, 0]);
    expect((await act('project', 'shop', 'stop')).json.release).toBe(1);
    expect((await ask('GET', 'releases/shop/0')).json.action).toBe('adopt');
  });

  it('wait for the given release, although the project is still pending', async () => {
    const { apply, ask, converge, dispatcher } = await startNativePort();
    await apply([shop()]);
    const [first, project] = [ask('GET', 'releases/shop/1?wait=1m'), ask('GET', 'projects/shop?wait=1m')];
    await until('both requests wait', () => countWaits(dispatcher) === 2);
    await apply([shop({ web: { cmd: './next' } })], { force: true });
    expect((await first).json.verdict.code).toBe('superseded');
    expect(countWaits(dispatcher)).toBe(1);
    converge();
    await ask('GET', 'info');
    expect((await project).json).toMatchObject({
      release: { number: 2, state: 'succeeded' },
      verdict: { state: 'ok' },
    });
  });

  it('report the events of one project, up to its deletion', async () => {
    const { apply, as, ask } = await startNativePort();
    await apply([{ kind: 'app', name: 'shop2/web', role: ROLE, ...WEB }]);
    await apply([shop()]);
    const names = new Set<string>();
    let after = '';
    const readUntil = async (isLast: (event: { kind: string; deleted: boolean }) => boolean) => {
      for (let isDone = false; !isDone;) {
        const { cursor, events } = (await as('ann').ask('GET', `events?project=shop&wait=1m${after}`)).json;
        for (const { name } of events) names.add(name);
        [after, isDone] = [`&after=${cursor}`, events.some(isLast)];
      }
    };
    await readUntil(({ kind }) => kind === 'project');
    await ask('DELETE', 'projects/shop');
    await readUntil(({ deleted, kind }) => kind === 'project' && deleted);
    expect([...names].sort()).toEqual(['shop', 'shop/web']);
    expect((await as('bob').ask('GET', 'events?project=shop')).json.events).toEqual([]);
  });
});

describe('authorization', () => {
  it('lists a project in the overview only on request, and not for another role', async () => {
    const { port } = await startWith([shop()]);
    const count = async (authorization: string, query: string) =>
      (await port.ask('GET', `/mesoctl/v1/problems?overview${query}`, undefined, { authorization })).json.overview
        .projects.total;
    expect([await count('ann', '&projects'), await count('ann', ''), await count('bob', '&projects')]).toEqual([
      1, 0, 0,
    ]);
  });

  it('tells another role only that the name is taken', async () => {
    const { as, machine } = await startWith([shop({ report: { kind: 'job', ...WEB } })]);
    const { act, apply, ask, plan } = as('bob');
    expect((await ask('GET', 'projects')).json.items).toEqual([]);
    const hidden = [
      ...['projects/shop', 'releases/shop', 'releases/shop/1', 'releases/shop/9'].map((path) => ask('GET', path)),
      ...['rollback', 'restart', 'stop', 'start', 'promote', 'abort'].map((action) => act('project', 'shop', action)),
      ask('DELETE', 'projects/shop'),
    ];
    for (const response of await Promise.all(hidden))
      expect(response).toMatchObject(failure(404, 'project "shop" not found'));
    for (const send of [plan, apply])
      expect(await send([shop(undefined, { role: 'other' })], { force: true })).toMatchObject(
        failure(403, 'shop belongs to a role that you may not use'),
      );
    expect(await apply([{ kind: 'app', name: 'shop/x', ...WEB }])).toMatchObject(
      failure(403, 'the name shop and the names below it belong to a role that you may not use'),
    );
    expect((await apply([{ kind: 'job', name: 'shop/x', ...WEB }])).status).toBe(409);
    expect(machine.view.projects.get('shop')).toHaveLength(1);
  });

  it("refuses a project in another role's group, even without apps, and one with another role", async () => {
    const { as } = await startWith([{ kind: 'app', name: 'shop/web', role: ROLE, ...WEB }]);
    const jobs = { report: { kind: 'job', ...WEB } };
    expect(await as('bob').apply([shop(jobs, { role: 'other' })])).toMatchObject(
      failure(403, 'the group /shop belongs'),
    );
    expect(await as('bob').apply([shop(jobs, { name: 'blog' })])).toMatchObject(
      failure(403, `may not use role ${ROLE}`),
    );
  });

  describe('of an account that may not run tasks as root', () => {
    const PLAIN = { image: 'nginx', host_user: 'uma' };
    const POWERFUL = { ...PLAIN, cap_add: ['SYS_ADMIN'] };
    const DENIED = failure(403, 'may not run tasks as root');
    const startAsUma = async (documents: readonly object[]) => {
      const fixture = await startWith(documents);
      fixture.accounts.set('uma', { level: 'operate', roles: [ROLE], runAs: ['uma'] });
      return { ...fixture, uma: fixture.as('uma') };
    };

    it("covers the new definitions and a rollback's target", async () => {
      const { uma } = await startAsUma([
        shop({ web: POWERFUL }),
        shop({ web: PLAIN }),
        shop({ web: { ...PLAIN, mem: '64M' } }),
      ]);
      expect(await uma.apply([shop({ web: POWERFUL })])).toMatchObject(DENIED);
      expect(await uma.act('project', 'shop', 'rollback', { release: 1 })).toMatchObject(DENIED);
      expect((await uma.act('project', 'shop', 'rollback', { release: 2 })).status).toBe(200);
    });

    it('covers what a failure would restore, and lets it delete that', async () => {
      const { uma } = await startAsUma([shop({ web: POWERFUL })]);
      expect(await uma.apply([shop({ other: PLAIN })], { prune: true })).toMatchObject(DENIED);
      expect((await uma.ask('DELETE', 'projects/shop')).status).toBe(200);
    });

    it('covers what the active release would restore', async () => {
      const { apply, uma } = await startAsUma([shop({ web: POWERFUL })]);
      await apply([shop({ web: PLAIN })]);
      expect(await uma.act('project', 'shop', 'abort')).toMatchObject(DENIED);
      expect(await uma.apply([shop({ web: { ...PLAIN, mem: '64M' } })], { force: true })).toMatchObject(DENIED);
    });

    it('covers an app that force takes over', async () => {
      const { uma } = await startAsUma([{ kind: 'app', name: 'shop/web', role: ROLE, ...POWERFUL }]);
      expect(await uma.apply([shop({ web: PLAIN })], { force: true })).toMatchObject(DENIED);
    });

    it("refuses to delete another user's services", async () => {
      const { machine, uma } = await startAsUma([shop({ web: { ...PLAIN, host_user: 'ulf' } })]);
      expect((await uma.ask('DELETE', 'projects/shop')).status).toBe(403);
      expect(machine.view.projects.size).toBe(1);
    });
  });

  describe.each([false, true])("of a colleague's volume (per instance: %s)", (per_instance) => {
    const volumes = { data: { size: '64M', per_instance } };
    const mounting = (user: string) => shop({ db: { ...WEB, user, volumes: { data: 'data' } } }, { volumes });
    const DENIED = failure(403, 'it belongs to the user rita');
    async function startWithDeletedProject() {
      const fixture = await startWith([mounting('rita')]);
      for (const user of ['carl', 'rita'])
        fixture.accounts.set(user, { level: 'operate', roles: [ROLE], runAs: [user] });
      const [carl, rita] = [fixture.as('carl'), fixture.as('rita')];
      await rita.ask('DELETE', 'projects/shop');
      fixture.converge();
      const listStates = () => fixture.machine.view.allReservations().map(({ state }) => state);
      const path = `volumes/${encodeURIComponent(fixture.machine.view.allReservations()[0]?.place.volumes?.[0]?.id ?? '')}`;
      return { ...fixture, carl, listStates, path, rita };
    }

    it('refuses to delete it, but lets its user do so', async () => {
      const { carl, listStates, path, rita } = await startWithDeletedProject();
      expect(await carl.ask('DELETE', path)).toMatchObject(DENIED);
      expect(listStates()).toEqual(['created']);
      expect((await rita.ask('DELETE', path)).status).toBe(200);
      expect(listStates()).not.toContain('created');
    });

    it('refuses to mount it, but lets its user do so', async () => {
      const { carl, rita } = await startWithDeletedProject();
      expect(await carl.apply([mounting('carl')])).toMatchObject(DENIED);
      expect((await rita.apply([mounting('rita')])).status).toBe(200);
    });

    it.each([
      ['project', (user: string) => shop({ web: { ...WEB, user } })],
      ['app', (user: string) => ({ kind: 'app', name: 'shop/other', role: ROLE, ...WEB, user })],
      ['job', (user: string) => ({ kind: 'job', name: 'shop/other', role: ROLE, ...WEB, user })],
    ])("refuses a new %s with its project's name, except from its user", async (_, define) => {
      const { carl, rita } = await startWithDeletedProject();
      expect(await carl.apply([define('carl')])).toMatchObject(DENIED);
      expect((await rita.apply([define('rita')])).status).toBe(200);
    });

    it('refuses to mount or delete it in a project that an administrator has handed over', async () => {
      const { apply, carl, converge, listStates } = await startWithDeletedProject();
      expect((await apply([shop({ web: { ...WEB, user: 'carl' } })])).status).toBe(200);
      converge();
      expect(await carl.apply([mounting('carl')])).toMatchObject(DENIED);
      expect(await carl.ask('DELETE', 'projects/shop?volumes=true')).toMatchObject(DENIED);
      expect(listStates()).toEqual(['created']);
    });

    it('passes to the user as whom an administrator deploys it', async () => {
      const { apply, carl, converge } = await startWithDeletedProject();
      await apply([mounting('carl')]);
      converge();
      expect((await carl.ask('DELETE', 'projects/shop?volumes=true')).status).toBe(200);
    });
  });

  it("refuses a job that would mount a colleague's shared volume", async () => {
    const mounting = (user: string) =>
      shop({ copy: { kind: 'job', cmd: './copy', user, volumes: { data: 'data' } } }, { volumes: { data: '64M' } });
    const { accounts, apply, as, ask, converge } = await startWith([mounting('rita')]);
    await ask('DELETE', 'projects/shop');
    converge();
    await apply([shop({ web: { ...WEB, user: 'carl' } })]);
    converge();
    accounts.set('carl', { level: 'operate', roles: [ROLE], runAs: ['carl'] });
    expect(await as('carl').apply([mounting('carl')])).toMatchObject(failure(403, 'it belongs to the user rita'));
  });

  it("refuses to cancel a deployment that also changes another role's app", async () => {
    const { apply, as } = await startWith([shop()]);
    await apply([
      { kind: 'app', name: 'shop/web', role: ROLE, cmd: './next' },
      { kind: 'app', name: 'blog', role: 'other', ...WEB },
    ]);
    expect(await as('ann').apply([shop()])).toMatchObject(failure(403, 'Cannot cancel deployment'));
  });

  it('needs the permissions to create and to destroy volumes', async () => {
    const principals = { values: ['ann'] };
    const acls = parseAcls({
      create_volumes: [{ principals, roles: { type: 'NONE' } }],
      destroy_volumes: [{ principals, creator_principals: { type: 'NONE' } }],
    });
    if (isRejection(acls)) throw new Error(acls.message);
    const ann = (await startWith([shop()], { acls })).as('ann');
    expect(await ann.apply([shop(undefined, { volumes: { data: '64M' } })])).toMatchObject(
      failure(403, 'create volumes'),
    );
    expect(await ann.ask('DELETE', 'projects/shop?volumes=true')).toMatchObject(failure(403, 'destroy volumes'));
    expect((await ann.ask('DELETE', 'projects/shop')).status).toBe(200);
  });
});
