/** Tests that the name of a deleted app, job, project or volume selects no other object for a destructive command. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ServicesSession } from '../../../../src/cli/shared/sessions/services-session.js';
import { resolveJobs, resolveWholeJobs } from '../../../../src/cli/workloads/job/resolve-job.js';
import { CliVolumeCatalog } from '../../../../src/cli/workloads/volume/volume-catalog.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { recordEvictedRun } from '../../../../src/services/jobs/deleted-names.js';
import type { VolumeRow } from '../../../../src/views/fields/services/volume-rows.js';
import { DESTRUCTIVE, NON_DESTRUCTIVE } from '../../../../src/views/operations/deleted-names.js';
import { resolveApp, resolveApps } from '../../../../src/views/operations/resolve-app.js';
import { resolveBackupScope } from '../../../../src/views/operations/volumes/backup-scope.js';
import { outranksVolumes } from '../../../../src/views/operations/volumes/volume-reference.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const { signal } = new AbortController();
const app = (name: string, more = {}) => ({ kind: 'app', name, cmd: './serve', role: ROLE, ...more });
const job = (name: string | undefined, more = {}) => ({ kind: 'job', name, cmd: './work', role: ROLE, ...more });
const refusal = (candidate: unknown) => ({ code: 'NOT_FOUND', details: { candidate } });
const DATA = { volumes: { data: '10M' } };

async function startLab(documents: readonly object[]) {
  const lab = await startNativePort();
  lab.accounts.set('amy', { level: 'operate', roles: [ROLE] });
  const settle = () => {
    lab.converge();
    lab.world.settle();
    vi.setSystemTime(lab.world.unixMs);
  };
  const request = async (method: string, path: string, body?: object, authorization = 'ops') => {
    const response = await lab.port.ask(method, path, body, { authorization });
    expect(response.status, response.text).toBeLessThan(300);
    if (method !== 'GET') settle();
    return response.json;
  };
  const apply = (all: readonly object[], more = {}) =>
    request('POST', '/mesoctl/v2/apply', { documents: all, ...more });
  const sessionOf = (authorization = 'ops') => {
    const services = new ServicesClient({ address: lab.port.address, access: { authorization: () => authorization } });
    const cluster = { timeoutMs: 60_000, client: { getAgents: async () => [] } };
    return { cluster, services } as unknown as ServicesSession;
  };
  const { cluster, services } = sessionOf();
  const select = async (name: string, use = DESTRUCTIVE) => (await resolveApp(services, name, { ...use, signal })).id;
  await apply(documents);
  const catalog = new CliVolumeCatalog(cluster, services);
  return { apply, catalog, request, select, services, sessionOf, world: lab.world };
}

describe('the name of a deleted app', () => {
  it.each([
    ['the native API', '/mesoctl/v2/apps/shop/db'],
    ["Marathon's API", '/v2/apps/shop/db'],
    ['the deletion of its group', '/v2/groups/shop'],
  ])('selects no other app after %s has deleted it', async (_, path) => {
    const { request, select, services, world } = await startLab([app('shop/db'), app('old/shop/db')]);
    expect(await select('shop/db')).toBe('/shop/db');
    await request('DELETE', path);
    expect([...world.core.view.deletions]).toMatchObject([{ kind: 'app', name: '/shop/db' }]);
    await expect(select('shop/db')).rejects.toMatchObject(refusal('old/shop/db'));
    await expect(resolveApps(services, ['old/*', 'shop/db'], { ...DESTRUCTIVE, signal })).rejects.toThrow('deleted');
    expect(await select('shop/db', NON_DESTRUCTIVE)).toBe('/old/shop/db');
    for (const name of ['db', 'old/shop/db']) expect(await select(name)).toBe('/old/shop/db');
  });

  it('is remembered by the next scheduler, without the archive, for seven days', async () => {
    const { request, select, world } = await startLab([app('db'), app('site/db')]);
    await request('DELETE', '/v2/apps/db');
    for (const key of [...world.stored.keys()]) if (key.includes('@app-')) world.stored.delete(key);
    world.restart();
    world.settle();
    expect(world.core.view.archive.size).toBe(0);
    const [{ at = 0 } = {}] = world.core.view.deletions;
    vi.setSystemTime(at + 7 * 86_400_000 - 1);
    await expect(select('db')).rejects.toMatchObject(refusal('site/db'));
    vi.setSystemTime(at + 7 * 86_400_000);
    expect(await select('db')).toBe('/site/db');
  });

  it('is found in the archive if a scheduler of an earlier release has deleted it', async () => {
    const { request, select, world } = await startLab([app('db'), app('site/db')]);
    await request('DELETE', '/v2/apps/db');
    for (const [key, { kind }] of [...world.stored]) if (kind === 'deletion') world.stored.delete(key);
    world.restart();
    world.settle();
    await expect(select('db')).rejects.toMatchObject(refusal('site/db'));
  });

  it('selects the app that is created again', async () => {
    const { apply, request, select } = await startLab([app('db'), app('site/db')]);
    await request('DELETE', '/v2/apps/db');
    await apply([app('db')]);
    expect(await select('db')).toBe('/db');
  });

  it('is hidden from an account that could not see the app', async () => {
    const { request, sessionOf } = await startLab([app('db'), app('web')]);
    for (const name of ['db', 'web']) await request('DELETE', `/v2/apps/${name}`);
    expect(await sessionOf('ann').services.deletions('db', signal)).toMatchObject([{ name: '/db' }]);
    expect(await sessionOf('bob').services.deletions('', signal)).toEqual([]);
  });

  it('is unknown to a scheduler that lacks the route', async () => {
    const server = createServer((_, response) => response.writeHead(404).end('{"message":"not found"}'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    expect(await new ServicesClient({ address }).deletions('db', signal)).toEqual([]);
  });
});

describe('jobs', () => {
  it("keeps a deleted label from selecting the job of that name, for the label's account only", async () => {
    const { request, sessionOf } = await startLab([job('train')]);
    const document = job(undefined, { labels: { 'mesoctl.name': 'train' } });
    const submitted = await request('POST', '/mesoctl/v2/runs', { document }, 'ann');
    const select = async (name: string, account = 'ann', use = DESTRUCTIVE) =>
      (await resolveWholeJobs(name, sessionOf(account), use))[0].spec.id;
    expect([await select('train'), await select('/train')]).toEqual([submitted.job, 'train']);
    await request('DELETE', `/mesoctl/v2/jobs/${submitted.job}`);
    await expect(select('train')).rejects.toMatchObject(refusal('/train'));
    await expect(resolveJobs('train', sessionOf('ann'), DESTRUCTIVE)).rejects.toMatchObject(refusal('/train'));
    expect([
      await select('/train'),
      await select('train', 'amy'),
      await select('train', 'ann', NON_DESTRUCTIVE),
    ]).toEqual(['train', 'train', 'train']);
    const again = await request('POST', '/mesoctl/v2/runs', { document }, 'ann');
    expect(await select('train')).toBe(again.job);
  });

  it('keeps the name of a deleted job from selecting a run of another job', async () => {
    const { request, sessionOf } = await startLab([job('etl'), job('etl/2026')]);
    const { name: run } = await request('POST', '/mesoctl/v2/runs', { job: 'etl' });
    await request('DELETE', '/mesoctl/v2/jobs/etl/2026');
    await expect(resolveJobs('etl/2026', sessionOf(), DESTRUCTIVE)).rejects.toMatchObject(refusal(run));
    for (const target of ['etl/202', 'etl', run])
      expect((await resolveJobs(target, sessionOf(), DESTRUCTIVE)).jobs[0].spec.id).toBe('etl');
  });

  it('records an evicted run only if its id is a prefix of an active one', () => {
    const host = { recordDeletion: vi.fn() };
    for (const id of ['etl.20260101T000000Z', 'etl.20260101T000001Z'])
      recordEvictedRun({ id, spec: { run: { role: ROLE } } } as never, ['etl.20260101T000001Z-abc123'], host as never);
    expect(host.recordDeletion.mock.calls).toMatchObject([[{ kind: 'run', name: 'etl.20260101T000001Z' }]]);
  });
});

describe('volumes', () => {
  const ownersOf = async (rows: Promise<readonly VolumeRow[]>) => (await rows).map(({ appId }) => appId);

  it("keeps the name of a deleted app from selecting another app's volume", async () => {
    const { catalog, request } = await startLab([app('db', DATA), app('site/db', DATA)]);
    await request('DELETE', '/v2/apps/db');
    for (const name of ['db', 'db:data']) {
      await expect(catalog.find(name, DESTRUCTIVE)).rejects.toMatchObject(
        refusal(expect.stringMatching(/^site\/db\//)),
      );
      await expect(resolveBackupScope(name, catalog, DESTRUCTIVE)).rejects.toMatchObject(refusal('site/db'));
    }
    expect(await ownersOf(catalog.find('db', NON_DESTRUCTIVE))).toEqual(['/site/db']);
    expect(await ownersOf(catalog.find('site/db:data', DESTRUCTIVE))).toEqual(['/site/db']);
  });

  it('does the same if only the volume was deleted', async () => {
    const { apply, catalog, request, services, world } = await startLab([app('db', DATA), app('site/db', DATA)]);
    await apply([app('db', { ...DATA, instances: 0 })]);
    const [{ instanceId = '' } = {}] = world.core.view.reservationsOf('/db');
    await services.wipe('/db', instanceId, signal);
    await request('POST', '/mesoctl/v2/plan', { documents: [app('other')] });
    expect(await ownersOf(catalog.find('db', NON_DESTRUCTIVE))).toEqual(['/site/db']);
    await expect(catalog.find('db', DESTRUCTIVE)).rejects.toThrow('the volume of db was deleted');
  });

  it('keeps the names of a deleted project and of its services from selecting an app', async () => {
    const project = { kind: 'project', name: 'shop', role: ROLE, services: { db: { cmd: './db' } } };
    const { apply, catalog, request, select } = await startLab([app('old/shop', DATA), app('new/shop/db')]);
    await apply([project]);
    await request('DELETE', '/mesoctl/v2/projects/shop');
    await expect(resolveBackupScope('shop', catalog, DESTRUCTIVE)).rejects.toMatchObject(refusal('old/shop'));
    expect((await resolveBackupScope('shop', catalog, NON_DESTRUCTIVE)).name).toBe('old/shop');
    await expect(select('shop/db')).rejects.toMatchObject(refusal('new/shop/db'));
    expect(await select('shop')).toBe('/old/shop');
  });

  const row = (appId: string | undefined, more = {}) =>
    ({ appId, id: 'v', name: 'pg', path: 'pg', ...more }) as VolumeRow;
  const mount = { appId: '/shop/db', path: '/pg' };
  const mounted = row('/shop:pg', { mount, mounts: [mount] });

  it.each([
    ['volume', '/shop/db', 'shop/db', mounted, true],
    ['volume', '/shop/db', 'shop/db:/pg', mounted, false],
    ['app', '/shop/db', 'shop/db', mounted, false],
    ['volume', '/shop:pg', 'shop:pg', row('/old/shop'), true],
    ['volume', '/shop:pg', 'shop', row('/old/shop'), true],
    ['volume', '/shop:files', 'shop', row('/shop:pg'), false],
    ['volume', '/pr1/db', 'db', row('/pr2/db'), false],
    ['volume', '/db', 'db', row(undefined, { id: 'db' }), true],
    ['app', '/db', 'db', row(undefined, { id: 'db' }), false],
  ] as const)(
    'decides whether the deleted %s %s outranks the match of "%s" (%#)',
    (kind, name, text, match, result) => {
      expect(outranksVolumes({ kind, name, at: 0 }, [match], text)).toBe(result);
    },
  );
});
