import { expect, it } from 'vitest';
import { startPort } from './fixture.js';

it.each([
  ['restores its instance count, as in Marathon', '', 2],
  ['keeps the current instance count with keepInstances', '?keepInstances=true', 5],
])('a PUT of an earlier version %s', async (_, query, instances) => {
  const port = await startPort();
  const { version } = port.services.run({ id: '/web', cmd: 'first', instances: 2 });
  port.services.run({ id: '/web', cmd: 'second', instances: 5 });
  expect((await port.ask('PUT', `/v2/apps/web${query}`, { version })).status).toBe(200);
  expect(port.services.apps.get('/web')?.spec).toMatchObject({ cmd: 'first', instances });
});
