/** What the views read through the real routes and core: the overview, version numbers and the reasons for a wait. */
import { expect, it } from 'vitest';
import { withVersionNumbers } from '../../../../src/services/records/app-versions.js';
import { describeVersions } from '../../../../src/views/fields/services/versions.js';
import { startSimulatedPort, WEB } from './simulated-port.js';

it('limits the lists of the overview, counts everything and puts the worst app first', async () => {
  const { ask, get, world } = await startSimulatedPort();
  const idle = Array.from({ length: 30 }, (_, i) => ({
    ...WEB,
    id: `/a${i}`,
    instances: 0,
    routes: [`http://a${i}.test`],
  }));
  await ask('PUT', '/v2/apps', idle);
  await ask('POST', '/v2/apps', { ...WEB, id: '/z', mem: 1e6 });
  world.advance(20_000);
  const { apps, deployments, routes } = (await get('/mesoctl/v1/problems?overview')).overview;
  expect([apps.total, apps.complete, apps.rows.length, apps.rows[0].id]).toEqual([31, 30, 12, '/z']);
  expect([routes.total, routes.rows.length]).toEqual([30, 12]);
  expect(deployments).toMatchObject({ total: 1, rows: [{ rollout: { appId: '/z' }, done: 0 }] });
  expect(await get('/mesoctl/v1/problems')).not.toHaveProperty('overview');
});

it('keeps the number of a version when older versions are evicted', async () => {
  const { ask, get } = await startSimulatedPort();
  for (let i = 1; i <= 54; i++)
    await ask('PUT', '/v2/apps/w?force=true', { ...WEB, id: '/w', instances: 0, mem: 100 + i });
  const versions = describeVersions((await get('/mesoctl/v1/histories/w')).versions);
  expect(versions.length).toBeLessThan(54);
  expect(versions[0]).toMatchObject({ number: 54, change: 'mem 153 -> 154', rollbackDiff: [] });
  expect(versions.find(({ number }) => number === 7)?.rollbackDiff).toEqual(
    expect.arrayContaining(['-mem: 154M', '+mem: 107M']),
  );
});

it('continues the numbers through versions that an earlier release stored or copied', () => {
  const stored = [undefined, 8, 8, 2, undefined].map((number) => ({ number, version: '' }));
  expect(withVersionNumbers(stored).map(({ number }) => number)).toEqual([10, 9, 8, 2, 1]);
});
