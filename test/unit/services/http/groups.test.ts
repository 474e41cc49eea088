import { expect, it } from 'vitest';
import { MAX_PREVIOUS_VERSIONS } from '../../../../src/services/core/apps/history.js';
import { startPort } from './fixture.js';

it('creates, shows, changes and deletes a tree of apps', async () => {
  const port = await startPort();
  const shop = {
    id: '/shop',
    apps: [{ id: 'web', cmd: 'x' }],
    groups: [{ id: 'data', apps: [{ id: 'db', cmd: 'x' }] }],
  };
  const created = await port.ask('POST', '/v2/groups', shop);
  expect([created.status, created.headers.get('location')]).toEqual([201, `${port.url}/shop`]);
  expect([...port.services.apps.keys()].sort()).toEqual(['/shop/data/db', '/shop/web']);
  const again = await port.ask('POST', '/v2/groups', shop);
  const message = 'Group /shop is already created. Use PUT to change this group.';
  expect([again.status, again.json]).toEqual([409, { message }]);

  const { json } = await port.ask('GET', '/v2/groups/shop');
  expect(json).toMatchObject({ id: '/shop', dependencies: [], pods: [], groups: [{ id: '/shop/data' }] });
  expect(json.apps[0]).toMatchObject({ id: '/shop/web', instances: 1 });
  expect((await port.ask('GET', '/v2/groups')).json.groups[0].id).toBe('/shop');
  const lean = (await port.ask('GET', '/v2/groups/shop?embed=group.groups')).json;
  expect(lean).toHaveProperty('apps', []);

  const changed = await port.ask('PUT', '/v2/groups/shop', { apps: [] });
  expect(Object.keys(changed.json).sort()).toEqual(['deploymentId', 'version']);
  expect([...port.services.apps.keys()]).toEqual(['/shop/data/db']);
  expect((await port.ask('DELETE', '/v2/groups/shop')).status).toBe(200);
  expect([...port.services.apps.keys()]).toEqual([]);
});

it('rolls a group back to an earlier version', async () => {
  const port = await startPort();
  port.services.run({ id: '/shop/web', cmd: 'old' });
  const [before] = (await port.ask('GET', '/v2/groups/shop/versions')).json;
  port.services.run({ id: '/shop/web', cmd: 'new' });
  port.services.run({ id: '/shop/late', cmd: 'x' });
  expect((await port.ask('GET', `/v2/groups/shop/versions/${before}`)).json.apps[0].cmd).toBe('old');
  expect((await port.ask('PUT', '/v2/groups/shop', { version: before })).status).toBe(200);
  expect([...port.services.apps.values()].map(({ spec }) => [spec.id, spec.cmd])).toEqual([['/shop/web', 'old']]);
  expect((await port.ask('PUT', '/v2/groups/shop', { version: 'never' })).status).toBe(422);
});

it('rejects a group rollback that would delete persistent volumes', async () => {
  const port = await startPort();
  const { version } = port.services.run({ id: '/shop/web', cmd: 'x' });
  port.services.run({ id: '/shop/db', cmd: 'x' });
  port.services.reservations.push({
    instanceId: 'shop_db.instance-1',
    appId: '/shop/db',
    role: 'marathon',
    state: 'created',
    createdAt: 0,
    incarnation: 1,
    place: { agentId: 'S1', host: 'a1', values: {}, ports: [], launchedAt: 0 },
  });
  const { json, status } = await port.ask('PUT', '/v2/groups/shop', { version });
  expect([status, json.message]).toEqual([409, expect.stringContaining('would delete /shop/db with the data')]);
  expect(port.services.asked).toEqual([]);
});

it('rejects a group rollback if the needed version of an app was evicted', async () => {
  const port = await startPort();
  port.services.run({ id: '/shop/busy', cmd: 'x' });
  const { version } = port.services.run({ id: '/shop/web', cmd: 'x' });
  for (let i = 0; i <= MAX_PREVIOUS_VERSIONS; i++) port.services.run({ id: '/shop/busy', cmd: 'x', instances: i });
  port.services.versions.get('/shop/busy')?.pop();
  const { json, status } = await port.ask('PUT', '/v2/groups/shop', { version });
  expect([status, json.message]).toEqual([409, expect.stringContaining('the state of /shop/busy at that version')]);
  expect(port.services.asked).toEqual([]);
});

it('rejects a group rollback if a deleted app was evicted from the archive', async () => {
  const port = await startPort();
  const { version } = port.services.run({ id: '/shop/web', cmd: 'x' });
  const other = port.services.run({ id: '/other/web', cmd: 'x' });
  port.services.archive.set('gap', { id: '/shop', until: port.services.nextVersion(), versions: [] });
  const { json, status } = await port.ask('PUT', '/v2/groups/shop', { version });
  expect([status, json.message]).toEqual([409, expect.stringContaining('the state of /shop at that version')]);
  expect((await port.ask('PUT', '/v2/groups/other', { version: other.version })).status).toBe(200);
});

it('rejects a rollback to before the start of the archive, unless allowIncomplete is set', async () => {
  const port = await startPort();
  const { version } = port.services.run({ id: '/shop/web', cmd: 'x' });
  port.services.archiveStart = port.services.nextVersion();
  const later = port.services.run({ id: '/shop/api', cmd: 'x' });
  const { json, status } = await port.ask('PUT', '/v2/groups/shop?force=true', { version });
  expect([status, json.message]).toEqual([409, expect.stringContaining('?allowIncomplete=true')]);
  expect((await port.ask('PUT', '/v2/groups/shop', { version: later.version })).status).toBe(200);
  expect((await port.ask('PUT', '/v2/groups/shop?allowIncomplete=true', { version })).status).toBe(200);
});

it('PATCH of a group sets enforceRole and rejects other keys', async () => {
  const port = await startPort();
  port.services.run({ id: '/shop/web', cmd: 'x' });
  expect((await port.ask('PATCH', '/v2/groups/shop', { enforceRole: true })).status).toBe(200);
  expect(port.services.asked[0]?.change).toMatchObject({ apps: [], groups: [{ id: '/shop', enforceRole: true }] });
  expect((await port.ask('PATCH', '/v2/groups/shop', { apps: [] })).status).toBe(422);
  expect((await port.ask('PATCH', '/v2/groups/none', { enforceRole: true })).status).toBe(404);
});
