/** Resizing an app with persistent volumes through the real routes and core. */
import { expect, it } from 'vitest';
import type { ClusterReleases } from '../../../../src/cli/cluster/upgrade/cluster-releases.js';
import { checkDowngrades } from '../../../../src/cli/cluster/upgrade/downgrade-check.js';
import { DEFAULT_STABILITY_PERIOD_MS } from '../../../../src/services/diagnosis/failure-streak.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { serviceProblemList } from '../../../../src/views/fields/health/problems.js';
import { POD, startSimulatedPort, WEB } from './simulated-port.js';

function withVolumes(sizes: Readonly<Record<string, number>>) {
  const volumes = Object.entries(sizes).map(([containerPath, size]) => ({
    containerPath,
    mode: 'RW',
    persistent: { size },
  }));
  return { container: { type: 'MESOS', volumes } };
}

async function startDatabase(cluster?: Parameters<typeof startSimulatedPort>[0]) {
  const port = await startSimulatedPort(cluster);
  const put = async (body: object, path = '/v2/apps/shop/db') => {
    const response = await port.ask('PUT', path, body);
    port.world.advance(60_000);
    port.report('TASK_RUNNING');
    port.world.advance(DEFAULT_STABILITY_PERIOD_MS);
    return response;
  };
  const { version } = (await put({ ...WEB, id: '/shop/db', ...withVolumes({ data: 100 }) })).json;
  return { ...port, put, version, show: () => port.get('/mesoctl/v1/apps/shop/db') };
}

it.each(['/v2/apps/shop/db', '/v2/groups/shop'])(
  'retains grown and added volumes in a rollback of %s',
  async (path) => {
    const { get, put, show, version } = await startDatabase();
    await put({ mem: 512, ...withVolumes({ data: 200, log: 50 }) });
    const shrunk = await put(withVolumes({ data: 100, log: 50 }));
    expect([shrunk.status, shrunk.json.details[0].errors[0]]).toEqual([422, expect.stringContaining('cannot shrink')]);

    expect((await put({ version }, path)).status).toBe(200);
    const { reservations, spec, state } = await show();
    expect([state, spec.mem]).toEqual(['running', 128]);
    expect(reservations[0].volumes.map(({ size }: { size: number }) => size).sort()).toEqual([200, 50]);
    expect(serviceProblemList(await get('/mesoctl/v1/problems')).first).toMatchObject([
      {
        text: expect.stringMatching(/^volume shop\/db\/\d+:log on a1 is orphaned$/),
        link: { table: 'volumes' },
        cause: 'the definition of /shop/db no longer names log, and it was last written at an unknown time',
        commands: ['mesoctl volume list --orphaned'],
      },
    ]);
  },
);

it('creates an added volume again after a failure, although the master offered it before the agent had tried', async () => {
  const { put, show, world } = await startDatabase();
  await put({ instances: 0 });
  world.cluster.broken.add('a1');
  world.cluster.delaysResizes = true;
  await put({ instances: 1, ...withVolumes({ data: 100, log: 50 }) });
  world.cluster.delaysResizes = false;
  world.advance(1_000);

  world.cluster.broken.clear();
  await put({ instances: 1 });
  const { reservations, state } = await show();
  expect(state).toBe('running');
  expect(reservations.map(({ volumes }: { volumes: object[] }) => volumes)).toMatchObject([
    [{ containerPath: 'data' }, { containerPath: 'log' }],
  ]);
});

it('explains what a blocked resize lacks on which agent', async () => {
  const { put, show } = await startDatabase();
  await put({ mem: 5120 });
  expect(explainAppState(await show())).toMatchObject({
    summary: expect.stringContaining(
      '1 of 1 instance ready: its reservation must grow by 4.9G mem on a1, which lacks 1G mem.',
    ),
    commands: ['mesoctl agent show a1', 'mesoctl app abort shop/db'],
  });
});

it.each<[string, (app: object) => object, string]>([
  ['/v2/apps/shop/db', (app) => app, '/container/volumes'],
  ['/v2/apps', (app) => [app], '/container/volumes'],
  ['/mesoctl/v1/dry-run/apps', (app) => [app], '/container/volumes'],
  ['/v2/groups/shop?dryRun=true', (app) => ({ apps: [WEB, app] }), '/apps(1)/container/volumes'],
  ['/v2/groups', (app) => ({ groups: [{ id: 'shop', apps: [app] }] }), '/groups(0)/apps(0)/container/volumes'],
])('names the field when PUT %s would shrink or remove a volume', async (route, bodyOf, path) => {
  const { put } = await startDatabase();
  for (const sizes of [{ data: 50 }, { other: 100 }])
    expect(await put(bodyOf({ ...WEB, id: '/shop/db', ...withVolumes(sizes) }), route)).toMatchObject({
      status: 422,
      json: { message: 'Object is not valid', details: [{ path, errors: [expect.stringContaining('volume "data"')] }] },
    });
});

it('names the field when the volume of a pod would shrink', async () => {
  const { ask, world } = await startSimulatedPort();
  const containers = [{ ...POD.containers[0], volumeMounts: [{ name: 'data', mountPath: 'data' }] }];
  const podOf = (size: number) => ({ ...POD, containers, volumes: [{ name: 'data', persistent: { size } }] });
  await ask('POST', '/v2/pods', podOf(100));
  world.advance(60_000);
  const response = await ask('PUT', '/v2/pods/shop/pod', podOf(50));
  expect(response).toMatchObject({ status: 422, json: { details: [{ path: '/volumes' }] } });
});

it('names the volumes that an import still lacks', async () => {
  const { ask, put, world } = await startDatabase();
  await put({ instances: 0, ...withVolumes({ data: 100, log: 10, wal: 10 }) });
  const { instanceId } = (await ask('POST', '/mesoctl/v1/volumes/reservations/shop/db', { agentId: 'a1' })).json;
  world.advance(60_000);
  const finish = (volume: string, query = '') =>
    ask('POST', `/mesoctl/v1/volumes/imports/shop/db${query}`, { instanceId, volume });
  expect((await finish('data', '?partial=true')).status).toBe(200);
  expect(await finish('wal')).toMatchObject({ status: 409, json: { message: expect.stringContaining('into log.') } });
  expect((await finish('log')).status).toBe(200);
});

it('refuses an import into new volumes while a master runs an earlier release', async () => {
  const master = { name: 'm2', features: 4 };
  const { ask, show } = await startDatabase({
    listMasters: async () => [master],
  });
  const reserve = () => ask('POST', '/mesoctl/v1/volumes/reservations/shop/db', { agentId: 'a1' });
  expect(await reserve()).toMatchObject({ status: 409, json: { message: expect.stringContaining('master m2') } });
  expect((await show()).reservations).toHaveLength(1);
  master.features = 5;
  expect((await reserve()).status).toBe(200);
});

it('reports importing, outdated and orphaned volumes before a downgrade', async () => {
  const { ask, get, put, show, version, world } = await startDatabase();
  const check = async () => {
    const definitions = await get('/mesoctl/v1/features/used');
    const cluster = {
      masters: [{ member: { version: '0.2.0' } }],
      registry: { format: 4, contents: ['STORE'] },
      definitions,
    };
    return checkDowngrades('masters', cluster as unknown as ClusterReleases, {
      own: '0.2.0',
      target: '0.2.0+3091195',
    })[0];
  };
  const refusal = (text: string) => ({ isPossible: false, reason: expect.stringContaining(text) });
  await put({ instances: 0 });
  expect((await check()).isPossible).toBe(true);
  const move = { agentId: 'a1', insteadOf: (await show()).reservations[0].instanceId };
  const { instanceId } = (await ask('POST', '/mesoctl/v1/volumes/reservations/shop/db', move)).json;
  world.advance(60_000);
  expect(await check()).toMatchObject(refusal('could start tasks on importing volumes:'));
  await ask('POST', '/mesoctl/v1/volumes/imports/shop/db', { instanceId, volume: 'data' });
  expect(await check()).toMatchObject(refusal('could start tasks on outdated volumes:'));
  await put({ instances: 1, ...withVolumes({ data: 100, log: 50 }) });
  await put({ version });
  expect(await check()).toMatchObject(refusal('destroy orphaned volumes'));
});

it('scales an app whose secret is missing', async () => {
  const { ask, get } = await startSimulatedPort();
  await ask('POST', '/v2/apps', {
    ...WEB,
    instances: 0,
    env: { A: { secret: 'a' } },
    secrets: { a: { source: 'gone' } },
  });
  expect((await ask('PUT', '/v2/apps/shop/web', { instances: 2 })).status).toBe(200);
  expect((await ask('PUT', '/v2/apps/shop/web?force=true', { instances: 0 })).status).toBe(200);
  expect((await get('/mesoctl/v1/apps/shop/web')).state).toBe('suspended');
});

it.each([0, 1])('never rolls back past a first volume that was added with %i instances', async (instances) => {
  const { ask, get, report, world } = await startSimulatedPort();
  const put = (body: object) => ask('PUT', '/v2/apps/shop/web', body);
  const { version } = (await put({ ...WEB, rollout: { deadlineSeconds: 100, onFailure: 'rollback' } })).json;
  world.advance(6_000);
  report('TASK_RUNNING');
  world.advance(60_000);
  const first = { instances, ...withVolumes({ data: 100 }) };
  expect((await put(first)).json.details[0].errors).toEqual([expect.stringContaining('scale it to 0')]);
  await put({ instances: 0 });
  expect((await put(first)).json.message).toContain('still stopping');
  world.advance(60_000);
  expect((await put(first)).status).toBe(200);
  const { deploymentId } = (await put({ instances: 1 })).json;
  world.advance(6_000);
  const [{ instanceId }] = (await get('/mesoctl/v1/volumes')).volumes;

  expect((await ask('POST', '/mesoctl/v1/rollouts/shop/web', { action: 'abort' })).status).toBe(409);
  for (const path of ['/v2/apps/shop/web', '/v2/groups/shop'])
    expect((await ask('PUT', `${path}?force=true`, { version })).json.message).toContain('cannot be removed');
  if (instances > 0) expect((await ask('DELETE', `/v2/deployments/${deploymentId}`)).status).toBe(409);
  world.advance(200_000);
  expect(world.core.view.rolloutOf(WEB.id)?.state).toBe('failed');
  expect((await ask('POST', '/mesoctl/v1/rollouts/shop/web', { action: 'abort' })).status).toBe(409);
  expect((await get('/mesoctl/v1/volumes')).volumes).toMatchObject([{ instanceId, state: 'in-use' }]);
});
