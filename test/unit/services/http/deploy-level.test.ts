/** Which requests of the scheduler's APIs an account of level `deploy` may make on an app with a persistent volume. */
import { expect, it } from 'vitest';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const DB = { kind: 'app', name: 'shop/db', cmd: './db', role: ROLE, volumes: { data: '64M' } };

async function start() {
  const fixture = await startNativePort();
  fixture.accounts.set('ci', { level: 'deploy', roles: [ROLE] });
  expect(await fixture.as('ci').apply([DB])).toMatchObject({ status: 200 });
  fixture.converge();
  return fixture;
}

it.each<[string, string, object?]>([
  ['DELETE', '/mesoctl/v2/apps/shop%2Fdb'],
  ['DELETE', '/v2/apps/shop/db'],
  ['DELETE', '/v2/groups/shop?force=true'],
  ['PUT', '/v2/groups/shop?force=true', { id: '/shop', apps: [] }],
  ['DELETE', '/v2/apps/shop/db/tasks?wipe=true'],
  ['POST', '/mesoctl/v1/volumes/reservations/shop/db', { agentId: 'a1' }],
  ['POST', '/mesoctl/v1/volumes/imports/shop/db', { instanceId: 'none' }],
])('refuses %s %s, which level operate may send', async (method, path, body) => {
  const { machine, port } = await start();
  const refusal = await port.ask(method, path, body, { authorization: 'ci' });
  expect(refusal).toMatchObject({ status: 403, text: expect.stringContaining('level operate is required') });
  expect(machine.view.reservationsOf('/shop/db')).toMatchObject([{ state: 'created' }]);
  expect((await port.ask(method, path, body, { authorization: 'ann' })).status).not.toBe(403);
});

it('allows an update, a rollback and a stop', async () => {
  const { as, converge, machine } = await start();
  const { act, apply } = as('ci');
  for (const change of [
    () => apply([{ ...DB, cmd: './db --new' }]),
    () => act('app', DB.name, 'rollback'),
    () => act('app', DB.name, 'stop'),
  ]) {
    expect(await change()).toMatchObject({ status: 200 });
    converge();
  }
  expect(machine.view.reservationsOf('/shop/db')).toMatchObject([{ state: 'created' }]);
});
