/** The key `protect` in files, in plans and through the APIs. */
import { expect, it } from 'vitest';
import { toProjectDocument } from '../../../../src/services/formats/native/print-project.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { needsNewTasks } from '../../../../src/services/spec/configuration.js';
import { listMounts } from '../../../../src/services/spec/mounts.js';
import { convertFile, writeProject } from '../../compose/compose-directory.js';
import { ProjectCluster } from '../plan/project-cluster.js';
import { errorsOf, expectFaithfulDocument, read } from '../spec/native/documents.js';
import { startNativePort, WEB } from './native-fixture.js';

const appWith = (keys: object) => ({ ...WEB, volumes: { '/data': keys } });
const podWith = (keys: object) => ({
  ...{ kind: 'pod', name: 'db' },
  containers: { db: { cmd: 'serve', volumes: { '/data': keys } } },
});
const projectWith = (keys: object, more: object = {}, name = 'data') => ({
  ...{ kind: 'project', name: 'shop', volumes: { [name]: { size: '10M', ...keys } }, ...more },
  services: { db: { cmd: 'serve', network: 'host', volumes: { db: name } } },
});
const DRIVER = { driver: 'share', name: 'orders' };
const BACKUP = { secret: 'shop/backup' };

it.each([
  ['an app', appWith, { size: '1G' }],
  ['a pod', podWith, { size: '1G' }],
  ['a driver', appWith, DRIVER],
])('the key of the volume of %s is stored and exported, and restarts nothing', (_, documentOf, keys) => {
  const existing = read(documentOf(keys)) as AppSpec;
  for (const protect of [true, false]) {
    const spec = read(documentOf({ ...keys, protect }), { existing }) as AppSpec;
    expect(listMounts(spec).map((one) => one.protect)).toEqual([protect]);
    expect(needsNewTasks(existing, spec)).toBe(false);
    expectFaithfulDocument(spec);
    expect(read(documentOf(keys), { existing: spec })).not.toHaveProperty('volumeProtection');
  }
});

it.each([{ host: '/srv' }, { name: 'data' }])('the mount %j cannot have the key', (keys) => {
  expect(errorsOf(appWith({ ...keys, protect: true }))).toContainEqual(expect.stringContaining('only a volume with'));
});

it("Marathon's round trip keeps the key, and cannot leave the volume", async () => {
  const { apply, converge, machine, port } = await startNativePort();
  await apply([appWith({ ...DRIVER, protect: true })]);
  converge();
  const ask = (method: string, body?: object) =>
    port.ask(method, '/v2/apps/shop/web?force=true', body, { authorization: 'ops' });
  const { version: _, ...app } = JSON.parse((await ask('GET')).text).app;
  expect(app).not.toHaveProperty('volumeProtection');
  expect((await ask('PUT', { ...app, cmd: 'other' })).status).toBe(200);
  expect(machine.view.apps.get('/shop/web')?.spec).toMatchObject({ cmd: 'other', volumeProtection: { orders: true } });
  expect(await ask('PUT', { container: { type: 'MESOS', volumes: [] } })).toMatchObject({
    status: 409,
    text: expect.stringContaining('protected volume orders'),
  });
});

it('a Compose file gives the key to a volume and to the volume of a driver', async () => {
  const text = `services: {db: {image: a, volumes: ["a:/a", "b:/b"]}}
volumes: {a: {x-mesoctl: {protect: true}}, b: {driver: share, x-mesoctl: {protect: false}}}`;
  expect((await convertFile(writeProject(text, {}))).document).toMatchObject({
    volumes: { a: { protect: true } },
    services: { db: { volumes: { '/b': { driver: 'share', protect: false } } } },
  });
});

it.each([{}, { per_instance: true }])("a project's volume %j exports its key, and warns of its removal", (keys) => {
  const cluster = new ProjectCluster();
  cluster.deploy(projectWith(keys));
  const plan = cluster.deploy(projectWith({ ...keys, protect: true }));
  expect(plan.services.map(({ restarts }) => restarts)).toEqual([false]);
  expect(toProjectDocument(plan.spec)).toMatchObject(projectWith({ ...keys, protect: true }));
  const { services, warnings } = cluster.plan(projectWith(keys));
  const all = [...warnings.map(({ why }) => why), ...services.flatMap((one) => one.warnings)];
  expect(all.filter((text) => text.includes('no longer protected'))).toHaveLength(1);
});

it.each([
  [{}, BACKUP, 1],
  [{ per_instance: true }, BACKUP, 1],
  [{ protect: true }, BACKUP, 0],
  [{ protect: false, per_instance: true }, BACKUP, 0],
  [{}, { ...BACKUP, exclude: ['data'] }, 0],
  [{}, undefined, 0],
])('the plan of the volume %j with the backup %j suggests the key %i times', (keys, backup, count) => {
  const { warnings } = new ProjectCluster().plan(projectWith(keys, { backup }));
  expect(warnings.filter(({ why }) => why.includes('has a backup, but is not protected'))).toHaveLength(count);
});

it('plan and apply refuse another volume for an app, unless the request accepts the risk', async () => {
  const ops = (await startNativePort()).as('ops');
  const send = (path: string, keys: object, more = {}) =>
    ops.ask('POST', path, { documents: [appWith(keys)], force: true, ...more });
  expect((await send('apply', { ...DRIVER, protect: true })).status).toBe(200);
  const other = { ...DRIVER, name: 'other' };
  for (const path of ['plan', 'apply'])
    expect(await send(path, other)).toMatchObject({ status: 409, text: expect.stringContaining('protected volume') });
  expect((await send('apply', other, { accept_data_risk: true })).status).toBe(200);
});

it.each([
  ['an app', appWith({ size: '10M', protect: false })],
  ['a project', projectWith({ protect: true })],
])('the key in %s is refused while a master of 0.4.0 could take over', async (_, document) => {
  const { as, masters } = await startNativePort();
  masters.push({ name: 'm2', features: 7 });
  expect(await as('ops').ask('POST', 'apply', { documents: [document] })).toMatchObject({
    status: 409,
    text: expect.stringContaining('uses protect, but master m2'),
  });
});

it.each([
  ['an app', appWith({ size: '10M', protect: true })],
  ['a project', projectWith({ protect: true })],
])('only the first deployment with the key in %s warns that it rules out 0.4.0', async (_, document) => {
  const { apply, plan } = await startNativePort();
  expect((await apply([document])).text).toContain('can return to 0.4.0 only');
  expect((await plan([{ ...document, labels: { a: 'b' } }], { force: true })).text).not.toContain('can return to');
});
