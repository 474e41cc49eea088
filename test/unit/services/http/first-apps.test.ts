/** Tests the query that screens use: a limited number of apps, those with problems first, plus the total counts. */
import { expect, test } from 'vitest';
import { startPort } from './fixture.js';

const APP = { cmd: 'sleep 1000', instances: 1 };

test('?first returns the first matching apps with the total and matching counts', async () => {
  const port = await startPort();
  for (const id of ['/shop/web', '/shop/db', '/mail']) port.services.run({ ...APP, id });
  port.services.run({ ...APP, id: '/idle', instances: 0 });
  const { json, status } = await port.ask('GET', '/mesoctl/v1/apps?first=1&text=shop');
  expect(status).toBe(200);
  expect(json.apps.map(({ id }: { readonly id: string }) => id)).toEqual(['/shop/db']);
  expect(json).toMatchObject({ total: 4, fitting: 2 });
  const idle = await port.ask('GET', '/mesoctl/v1/apps?first=10&text=suspended');
  expect(idle.json).toMatchObject({ apps: [{ id: '/idle' }], fitting: 1 });
  expect((await port.ask('GET', '/mesoctl/v1/apps')).json.apps).toHaveLength(4);
  const [, id] = port.services.apps.keys();
  expect((await port.ask('GET', `/mesoctl/v1/apps?prefer=${id}`)).json.apps).toMatchObject([{ id }]);
  expect((await port.ask('GET', '/mesoctl/v1/apps?prefer=/unknown')).json.apps).toHaveLength(4);
});

test('rejects a non-numeric value of ?first', async () => {
  const port = await startPort();
  expect((await port.ask('GET', '/mesoctl/v1/apps?first=all')).status).toBe(422);
});
