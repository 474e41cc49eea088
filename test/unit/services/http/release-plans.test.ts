/** What the plans of deployments and rollbacks say about data, backups and secrets. */
import { describe, expect, it } from 'vitest';
import { releaseRow } from '../../../../src/views/fields/services/project-rows.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const DB = { cmd: './db' };
const UNCHECKED = { allow_missing_secrets: true };
const shop = (db: object = {}, more = {}) => ({
  kind: 'project',
  name: 'shop',
  role: ROLE,
  services: { db: { ...DB, ...db } },
  ...more,
});

async function start(...documents: readonly object[]) {
  const fixture = await startNativePort({
    resolveImage: async () => ({ outcome: 'FOUND', digest: `sha256:${'a'.repeat(64)}` }),
  });
  const deploy = async (document: object) => {
    const { status, text } = await fixture.apply([document], UNCHECKED);
    expect(status, text).toBe(200);
    fixture.converge();
  };
  for (const document of documents) await deploy(document);
  return {
    ...fixture,
    deploy,
    rollBack: (more: object) => fixture.act('project', 'shop', 'rollback', more),
    async planOf(document: object, more = {}) {
      const { json, status, text } = await fixture.plan([document], { ...UNCHECKED, ...more });
      expect(status, text).toBe(200);
      return json;
    },
  };
}

describe.each(['project', 'external'])('after the rotation of a secret (%s)', (owner) => {
  const version = (number: number, cmd = `./v${number}`) =>
    shop(
      { cmd, env: { KEY: { secret: 'shop/db' } }, files: { key: { secret: 'shop/db' } } },
      owner === 'project' ? { secrets: { db: { version: number } } } : {},
    );
  async function rotate() {
    const fixture = await start();
    for (const number of [1, 2]) {
      fixture.world.secrets.set('shop/db', `value ${number}`);
      fixture.world.secrets.setRoles('shop/db', [ROLE]);
      fixture.converge();
      await fixture.deploy(version(number));
    }
    return fixture;
  }

  it('the dry run of a rollback names the versions and stores nothing, and the history repeats them', async () => {
    const { ask, converge, machine, rollBack } = await rotate();
    expect((await rollBack({ dry_run: true })).json.plan).toMatchObject({
      secrets: [{ name: 'shop/db', from: 2, to: 1 }],
      services: [{ name: 'db', restarts: true, summary: expect.stringContaining('cmd ./v2 -> ./v1') }],
    });
    expect(machine.view.projects.get('shop')).toHaveLength(2);
    await rollBack({});
    converge();
    const [latest] = (await ask('GET', 'releases/shop')).json.items;
    expect(releaseRow(latest).note).toBe('update db, secret shop/db: version 2 -> 1');
  });

  it('keep_secrets restores the definition with the current version', async () => {
    const { converge, machine, planOf, rollBack } = await rotate();
    expect((await rollBack({ keep_secrets: true, dry_run: true })).json.plan.secrets).toBeUndefined();
    await rollBack({ keep_secrets: true });
    converge();
    expect((await planOf(version(2, './v1'))).project).toMatchObject({ new: false, services: [{ change: 'none' }] });
    const versions = machine.view.apps.get('/shop/db')?.secretVersions;
    expect(versions).toEqual(owner === 'external' ? { 'shop/db': 2 } : undefined);
  });
});

it('the dry run of a rollback gives its refusal, and lists the services that it removes', async () => {
  const { deploy, rollBack } = await start(shop());
  const refusal = await rollBack({ dry_run: true });
  expect([refusal.status, refusal.json]).toEqual([409, (await rollBack({})).json]);
  await deploy(shop({}, { services: { db: DB, web: DB } }));
  const { plan } = (await rollBack({ dry_run: true })).json;
  expect(plan).toMatchObject({ removed: ['web'], services: [{ summary: 'no changes.' }] });
});

const BACKUP = { secret: 'shop/backup', keep: { last: 7 } };

it.each([
  [BACKUP, undefined],
  [undefined, 'backup removed'],
  [{ ...BACKUP, keep: { last: 2 } }, 'backup.keep.last 7 -> 2'],
  [{ ...BACKUP, cron: '0 3 * * *' }, 'backup.cron unset -> "0 3 * * *"'],
])('the plans of a project and an app describe the backup %j as %s', async (backup, words) => {
  const app = { kind: 'app', name: 'solo', role: ROLE, ...DB, volumes: { data: '16M' } };
  const project = shop({ volumes: { data: 'data' } }, { volumes: { data: '16M' } });
  const { planOf } = await start({ ...project, backup: BACKUP }, { ...app, backup: BACKUP });
  const ofProject = await planOf({ ...project, backup });
  const [ofApp] = (await planOf({ ...app, backup })).changes;
  expect([ofProject.project.backup, ofApp.summary]).toEqual([words, `${words ?? 'no changes'}.`]);
  for (const { warnings } of [ofProject, ofApp])
    expect(JSON.stringify(warnings).includes('the backups end')).toBe(backup === undefined);
});

describe('the data at a path', () => {
  const own = { size: '16M', per_instance: true };
  const mounting = (volumes: object, more = {}) =>
    shop(
      { image: 'db', network: 'host', rollout: { min_healthy: '0s' }, volumes },
      { volumes: { a: '16M', x: own, y: own, ...more } },
    );

  it.each([
    [{ '/d': 'a' }, { '/d': 'b' }, /^\/d starts empty, on the new volume shop:b\. .* stays in the volume shop:a\./],
    [{ '/d': 'a' }, { '/d': 'a', '/d/wal': 'b' }, /^\/d\/wal starts empty/],
    [{ '/d': 'a' }, { '/d': 'a', '/dd': 'b' }, /^$/],
    [{ '/d': 'a' }, { '/d': 'a', '/d/base': { tmpfs: true } }, /^\/d\/base starts empty, on a tmpfs\. Its data stays/],
    [{ '/d': 'a' }, { '/d': 'a', '/tmp': { tmpfs: true } }, /^$/],
    [{ '/d': 'a' }, { '/e': 'a' }, /^\/d is no longer mounted.* which is mounted at \/e/],
    [{ '/d': 'a' }, {}, /^\/d is no longer mounted\. Its data stays in the volume shop:a\./],
    [{ '/d': 'x' }, { '/e': 'y' }, /^\/d is no longer mounted\. Its data stays in the volume shop\/db:x\./],
    [{ '/d': 'x', '/e': 'y' }, { '/d': 'y', '/e': 'x' }, /^\/d starts on other data, that of the volume shop\/db:y/],
    [{ '/d': { host: '/srv' } }, { '/d': 'b' }, /^\/d starts empty.* stays in the host path \/srv/],
    [{ '/d': { host: '/srv', read_only: true } }, { '/d': 'b' }, /^$/],
    [{ '/d/e': { host: '/srv/e' } }, { '/d': { host: '/srv' } }, /^$/],
  ])('changes from %j to %j with the warning %s', async (before, after, warning) => {
    const { planOf } = await start(mounting(before));
    expect((await planOf(mounting(after, { b: '16M' }))).project.services[0].warnings.join()).toMatch(warning);
  });

  it.each([
    ['a', false],
    ['b', true],
  ])('is %s after the deletion of the project, with a warning: %s', async (name, warns) => {
    const withVolume = (key: string) => shop({ volumes: { data: key } }, { volumes: { [key]: '16M' } });
    const { ask, converge, planOf } = await start(withVolume('a'));
    expect((await ask('DELETE', 'projects/shop')).status).toBeLessThan(300);
    converge();
    const { warnings } = await planOf(withVolume(name));
    expect(JSON.stringify(warnings).includes('no service mounts the earlier data in shop:a')).toBe(warns);
  });

  it('is not said to start empty if an orphan has it', async () => {
    const { converge, deploy, planOf, world } = await start(mounting({ '/d': 'a' }));
    const [snapshot, later] = [new Map(world.stored), mounting({ '/d': 'b' }, { b: '16M' })];
    await deploy(later);
    world.stored.clear();
    for (const [key, record] of snapshot) world.stored.set(key, record);
    world.restoreCount++;
    world.restart();
    converge();
    for (const services of [later.services, { pg: { ...DB, volumes: { d: 'b' } } }]) {
      const plan = JSON.stringify(await planOf({ ...later, services }));
      expect(plan).toContain('a1 has an orphaned or outdated copy of this volume');
      expect(plan).not.toContain('starts empty');
    }
  });

  it.each([
    ['db', 'b', true],
    ['db:2', 'b', true],
    ['db', 'a', false],
    ['cache', 'b', false],
  ])(
    'is guarded if a service with the image %s and the volume %s replaces its own: %s',
    async (image, volume, isGuarded) => {
      const { apply, converge, planOf, rollBack } = await start(mounting({ '/d': 'a' }));
      const pg = { ...DB, image, network: 'host', volumes: { '/d': volume } };
      const renamed = { ...mounting({}, { b: '16M' }), services: { pg } };
      const [{ warnings }] = (await planOf(renamed, { prune: true })).project.services;
      await apply([renamed], { prune: true });
      converge();
      expect([/starts empty.* stays in the volume shop:a/.test(warnings), (await rollBack({})).status]).toEqual([
        isGuarded,
        isGuarded ? 409 : 200,
      ]);
    },
  );

  it.each(['host path', 'job'])('of a %s is not switched by a rollback', async (kind) => {
    const using = (name: string) =>
      kind === 'job'
        ? shop({ kind, volumes: { d: name } }, { volumes: { a: '16M', b: '16M' } })
        : mounting({ '/d': { host: `/srv/${name}` } });
    const { rollBack } = await start(using('a'), using('b'));
    expect((await rollBack({})).text).toContain('it last wrote to');
  });

  it.each([
    ['LIKE', true],
    ['UNLIKE', false],
  ])('of a host path is left behind by hostname %s elsewhere: %s', async (operator, warns) => {
    const db = { image: 'db', network: 'host', volumes: { '/d': { host: '/srv' } } };
    const { planOf } = await start(shop(db));
    const plan = await planOf(shop({ ...db, marathon: { constraints: [['hostname', operator, 'elsewhere']] } }));
    expect(/starts it on other data in \/srv/.test(plan.project.services[0].warnings)).toBe(warns);
  });

  it.each([
    ['d', /^$/],
    ['typo', /matches no volume.* End it with d$/],
  ])('is matched with the backup command for %s', async (path, warning) => {
    const { planOf } = await start();
    const db = { volumes: { d: 'a' }, labels: { [`mesoctl.backup-command:${path}`]: 'dump' } };
    expect((await planOf(shop(db, { volumes: { a: '16M' } }))).project.services[0].warnings.join()).toMatch(warning);
  });

  it.each([
    [{}, {}, /^an update runs the old and the new task on \/srv [^,]*,[^\n]*$/],
    [{ rollout: { max_extra: '100%' } }, {}, /^$/],
    [{ rollout: { min_ready: '0%', max_extra: '0%' } }, {}, /^$/],
    [{ rollout: { max_extra: '100%' } }, { volumes: { d: { host: '/srv' } } }, /^the job may run on another agent/],
    [{ rollout: { max_extra: '100%' } }, { volumes: { d: { host: '/srv' } }, where: { hostname: 'a1' } }, /^$/],
    [{ rollout: { max_extra: '100%' } }, { volumes: { d: { host: '/other' } } }, /^$/],
  ])('of a host path with the app %j and the job %j gets the warning %s once', async (app, job, warning) => {
    const { deploy, planOf } = await start();
    const db = { ...DB, volumes: { d: { host: '/srv' } }, ...app };
    const document = shop({}, { services: { db, report: { ...DB, kind: 'job', ...job } } });
    const warningsOf = async () =>
      (await planOf(document)).warnings.map(({ message }: { message: string }) => message).join('\n');
    expect(await warningsOf()).toMatch(warning);
    await deploy(document);
    expect(await warningsOf()).toBe('');
  });

  it('is not traced to a project with other services', async () => {
    const { planOf } = await start(mounting({ '/d': 'a' }));
    const blog = { ...mounting({}), name: 'blog', services: { web: { ...DB, volumes: { d: 'a' } } } };
    expect(JSON.stringify(await planOf(blog))).not.toContain('shop:a');
  });

  it('is compared in a rollback too', async () => {
    const { rollBack } = await start(mounting({ '/d': 'a' }), mounting({ '/d': 'b' }, { b: '16M' }));
    const { plan } = (await rollBack({ dry_run: true, accept_data_risk: true })).json;
    expect(plan.services[0].warnings.join()).toMatch(/other data, that of the volume shop:a.* stays in .*shop:b/);
  });

  it.each([false, true])(
    'is named by the rollback of one app, unless accept_data_risk is true: %s',
    async (accepts) => {
      const { act } = await start(mounting({ '/d': 'a' }), mounting({ '/d': 'b' }, { b: '16M' }));
      const { json, status } = await act('app', 'shop/db', 'rollback', { accept_data_risk: accepts });
      const expected = [/last wrote to the volume shop:b/, /undo the rollback: mesoctl app rollback shop\/db /];
      expect(status).toBe(200);
      expect(json.warnings).toEqual(
        accepts ? undefined : expected.map((one) => ({ message: expect.stringMatching(one) })),
      );
    },
  );

  it("is lost in an image's VOLUME only if the tasks are replaced", async () => {
    const { apply, converge, planOf, world } = await start();
    await apply([shop()]);
    world.advance(5_000);
    const labels = { labels: [{ key: 'mesoctl.unbacked-volume', value: '/data' }] };
    for (const id of [...world.cluster.tasks.keys()]) world.cluster.update(id, 'TASK_RUNNING', { labels });
    converge();
    expect((await planOf(shop({ cmd: './next' }))).project.services[0].warnings.join()).toMatch(/^\/data loses its/);
    expect((await planOf(shop({ instances: 2 }))).project.services[0].warnings).toEqual([]);
  });

  it.each([
    ['a', ROLE, true],
    ['shop_a', ROLE, true],
    ['b', ROLE, false],
    ['a', 'other', false],
  ])('of a new project with the volume %s in role %s is traced to another project: %s', async (name, role, warns) => {
    const { planOf } = await start(mounting({ '/d': 'a' }));
    const renamed = shop({ volumes: { d: name } }, { name: 'store', role, volumes: { [name]: '16M' } });
    expect(JSON.stringify(await planOf(renamed)).includes('shop:a')).toBe(warns);
  });
});

it.each([
  ['a volume', { d: 'a' }, true],
  ['a host path', { '/d': { host: '/srv' } }, true],
  ['no data', {}, false],
])('the plan of a rename with %s (%j) warns of a gap in its route: %s', async (_, volumes, warns) => {
  const web = { ...DB, network: 'host', ports: { http: 0 }, routes: ['http://shop.test'], volumes };
  const named = (name: string) => shop({}, { services: { [name]: web }, volumes: { a: '16M' } });
  const { planOf } = await start(named('web'));
  const [{ warnings }] = (await planOf(named('front'), { prune: true })).project.services;
  expect(/requests to http:..shop.test fail until .* web must stop first/.test(warnings)).toBe(warns);
});

it('a plan says that an unchanged service starts or stops', async () => {
  const { act, converge, planOf } = await start(shop());
  const summaryOf = async (no_start: boolean) => (await planOf(shop(), { no_start })).project.services[0].summary;
  expect([await summaryOf(false), await summaryOf(true)]).toEqual([
    'no changes.',
    'same definition. Stops its instances.',
  ]);
  await act('project', 'shop', 'stop');
  converge();
  expect([await summaryOf(false), await summaryOf(true)]).toEqual([
    'same definition. Starts 1 instance.',
    'no changes.',
  ]);
});

it('the plan of a rollback says that it stops a service that runs in a stopped project', async () => {
  const { act, converge, rollBack } = await start(shop(), shop({ cmd: './next' }));
  await act('project', 'shop', 'stop');
  converge();
  await act('app', 'shop/db', 'scale', { instances: 1 });
  converge();
  expect((await rollBack({ dry_run: true })).json.plan.services[0].summary).toContain('Stops its instances.');
});
