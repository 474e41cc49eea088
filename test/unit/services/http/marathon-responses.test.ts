/** Details of Marathon's responses that depend on what the real core does. */
import { describe, expect, it } from 'vitest';
import { POD, startSimulatedPort, WEB } from './simulated-port.js';

const PARKED = { ...WEB, instances: 0 };

describe('apps', () => {
  it('names the deployment of a new app without instances', async () => {
    const { ask } = await startSimulatedPort();
    const { headers, json } = await ask('POST', '/v2/apps', PARKED);
    expect(json.deployments).toEqual([{ id: headers.get('marathon-deployment-id') }]);
  });

  it('applies the entries of a list in order if they name the same app', async () => {
    const { ask, get } = await startSimulatedPort();
    await ask('PUT', '/v2/apps', [PARKED, { id: WEB.id, mem: 48 }, { id: WEB.id, cpus: 2 }]);
    expect((await get('/v2/apps/shop/web')).app).toMatchObject({ mem: 48, cpus: 2 });
  });

  it('finds a version by any ISO 8601 form of its time', async () => {
    const { ask } = await startSimulatedPort();
    await ask('POST', '/v2/apps', PARKED);
    await ask('POST', '/v2/pods', POD);
    const version = '2026-01-01T01:00:00+01:00';
    const responses = [
      await ask('GET', `/v2/apps/shop/web/versions/${version}`),
      await ask('GET', `/v2/groups/shop/versions/${version}`),
      await ask('GET', '/v2/pods/shop/pod::versions/2026-01-01T00:00:01Z'),
      await ask('PUT', '/v2/apps/shop/web', { version }),
      await ask('PUT', '/v2/groups/shop?force=true', { version }),
      await ask('GET', '/v2/apps/shop/web/versions/yesterday'),
    ];
    expect(responses.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200, 422]);
  });

  it.each(['*', '*/tasks'])('answers 404 for GROUP/%s of an unknown group, but not of an emptied one', async (rest) => {
    const { ask } = await startSimulatedPort();
    expect((await ask('GET', `/v2/apps/shop/${rest}`)).status).toBe(404);
    await ask('POST', '/v2/apps', PARKED);
    await ask('DELETE', '/v2/apps/shop/web');
    expect((await ask('GET', `/v2/apps/shop/${rest}`)).status).toBe(200);
  });
});

describe('tasks', () => {
  it('counts a task as unhealthy in its grace period without counting its failures', async () => {
    const { ask, get, probe, report } = await startSimulatedPort();
    await ask('POST', '/v2/apps', { ...WEB, healthChecks: [{ protocol: 'HTTP' }] });
    report('TASK_RUNNING');
    expect((await get('/v2/tasks')).tasks[0]).not.toHaveProperty('healthCheckResults');
    for (let i = 0; i < 10; i++) probe({ check: 0, isGood: false, status: 500 });
    expect((await get('/v2/apps/shop/web')).app).toMatchObject({
      tasksRunning: 1,
      tasksUnhealthy: 1,
      tasks: [{ healthCheckResults: [{ alive: false, consecutiveFailures: 0 }] }],
    });
    probe({ check: 0, isGood: true });
    expect((await get('/v2/apps/shop/web')).app).toMatchObject({ tasksHealthy: 1, tasksUnhealthy: 0 });
  });

  it('reports readiness by task id, with the last response, until the deployment finishes', async () => {
    const { ask, get, probe, report } = await startSimulatedPort();
    const readinessChecks = [{ name: 'warm', portName: 'http', preserveLastResponse: true }];
    await ask('POST', '/v2/apps', { ...WEB, readinessChecks });
    report('TASK_RUNNING');
    probe({ check: 'readiness', isGood: false, status: 503, body: 'cold' });
    const { app } = await get('/v2/apps/shop/web?embed=app.readiness');
    const lastResponse = { status: 503, contentType: '', body: 'cold' };
    const results = [{ name: 'warm', taskId: app.tasks[0].id, ready: false, lastResponse }];
    expect(app.readinessCheckResults).toEqual(results);
    expect((await get('/v2/deployments'))[0].currentActions[0].readinessCheckResults).toEqual(results);
    probe({ check: 'readiness', isGood: true, status: 200 });
    expect((await get('/v2/apps/shop/web?embed=app.readiness')).app.readinessCheckResults).toEqual([]);
  });

  it('lists the last task of a suspended app with volumes until it is wiped', async () => {
    const { ask, get, report, world } = await startSimulatedPort();
    const container = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };
    await ask('POST', '/v2/apps', { ...WEB, container });
    report('TASK_RUNNING');
    const [{ id, localVolumes }, ...others] = (await get('/v2/tasks')).tasks;
    expect(others).toEqual([]);
    await ask('PUT', '/v2/apps/shop/web', { instances: 0 });
    world.advance(10_000);
    const { tasks } = await get('/v2/apps/shop/web/tasks');
    expect(tasks).toMatchObject([{ id, state: 'TASK_KILLED', ports: [], localVolumes }]);
    expect(tasks[0]).not.toHaveProperty('stagedAt');
    expect((await get('/v2/apps/shop/web')).app).toMatchObject({ tasks, tasksRunning: 0, tasksStaged: 0 });
    expect(await get('/v2/tasks?status=running')).toEqual({ tasks: [] });
    expect((await ask('DELETE', `/v2/apps/shop/web/tasks/${id}`)).status).toBe(200);
    expect(await get('/v2/tasks')).toEqual({ tasks });
    expect((await ask('DELETE', '/v2/apps/shop/web/tasks?wipe=true')).json).toEqual({ tasks });
    expect((await get('/v2/apps/shop/web')).app.tasks).toEqual([]);
  });

  it('accepts a second kill of a task that is still stopping, and scales down once', async () => {
    const { ask, get, report, world } = await startSimulatedPort();
    await ask('POST', '/v2/apps', { ...WEB, instances: 2 });
    report('TASK_RUNNING');
    world.cluster.dying = new Set();
    const path = `/v2/apps/shop/web/tasks/${(await get('/v2/tasks')).tasks[0].id}?scale=true`;
    expect([(await ask('DELETE', path)).status, (await ask('DELETE', path)).status]).toEqual([200, 200]);
    expect((await get('/v2/apps/shop/web')).app.instances).toBe(1);
  });

  it('ignores an unknown status filter', async () => {
    const { ask, get } = await startSimulatedPort();
    await ask('POST', '/v2/apps', WEB);
    expect((await get('/v2/tasks?status=all')).tasks).toHaveLength(1);
  });

  it('includes empty lists in tasks and pod instances', async () => {
    const { ask, get } = await startSimulatedPort();
    await ask('POST', '/v2/apps', WEB);
    await ask('POST', '/v2/pods', POD);
    const { tasks } = await get('/v2/tasks');
    expect(tasks).toMatchObject([{ healthCheckResults: [], ipAddresses: [], localVolumes: [] }]);
    expect((await get('/v2/pods/shop/pod::status')).instances).toMatchObject([{ conditions: [], localVolumes: [] }]);
  });
});

describe('groups', () => {
  it('lists the status of a pod next to the keys of its definition', async () => {
    const { ask, get } = await startSimulatedPort();
    const spec = (await ask('POST', '/v2/pods', POD)).json;
    const pods = [{ ...spec, ...(await get('/v2/pods/shop/pod::status')), spec }];
    expect((await get('/v2/groups/shop')).pods).toEqual(pods);
    expect((await get(`/v2/groups/shop/versions/${spec.version}`)).pods).toEqual(pods);
  });

  it('does not list the instances of an app under a deleted pod that had its id', async () => {
    const { ask, get } = await startSimulatedPort();
    const spec = (await ask('POST', '/v2/pods', POD)).json;
    await ask('DELETE', '/v2/pods/shop/pod?force=true');
    await ask('POST', '/v2/apps', { ...WEB, id: POD.id });
    expect((await get(`/v2/groups/shop/versions/${spec.version}`)).pods).toMatchObject([{ spec, instances: [] }]);
  });

  it('returns empty lists for what embed leaves out', async () => {
    const { ask, get } = await startSimulatedPort();
    const { version } = (await ask('POST', '/v2/apps', PARKED)).json;
    for (const path of ['/v2/groups', `/v2/groups/versions/${version}`]) {
      expect((await get(`${path}?embed=group.groups`)).groups).toMatchObject([{ id: '/shop', apps: [], pods: [] }]);
      expect((await get(`${path}?embed=group.apps`)).groups).toEqual([]);
    }
  });

  it('creates an empty group by PUT', async () => {
    const { ask } = await startSimulatedPort();
    await ask('PUT', '/v2/groups/shop', { apps: [] });
    expect((await ask('GET', '/v2/groups/shop')).status).toBe(200);
  });
});

describe('the dry run of a group', () => {
  it('returns the steps and changes nothing, even while the apps are locked', async () => {
    const { ask, world } = await startSimulatedPort();
    const unchanged = { ...WEB, id: '/shop/same' };
    await ask('PUT', '/v2/apps', [WEB, unchanged, { ...WEB, id: '/shop/old' }]);
    const stored = new Map(world.stored);
    const apps = [{ ...WEB, cmd: 'y', dependencies: ['/shop/new'] }, { id: 'new', cmd: 'x' }, unchanged];
    expect((await ask('PUT', '/v2/groups/shop?dryRun=true', { apps })).json.steps).toEqual([
      { actions: [{ action: 'StopApplication', app: '/shop/old' }] },
      { actions: [{ action: 'StartApplication', app: '/shop/new' }] },
      { actions: [{ action: 'ScaleApplication', app: '/shop/new' }] },
      { actions: [{ action: 'RestartApplication', app: '/shop/web' }] },
    ]);
    expect(world.stored).toEqual(stored);
  });

  it('stops a pod with its group', async () => {
    const { ask } = await startSimulatedPort();
    await ask('POST', '/v2/pods', POD);
    const { json } = await ask('PUT', '/v2/groups?dryRun=true', { groups: [] });
    expect(json).toEqual({ steps: [{ actions: [{ action: 'StopPod', pod: POD.id }] }] });
  });

  it('matches the real deployment when the request adds group dependencies', async () => {
    const { ask, get } = await startSimulatedPort();
    await ask('POST', '/v2/apps', PARKED);
    const groups = [
      { id: '/shop', dependencies: ['/data'], apps: [{ ...PARKED, mem: 64 }] },
      { id: '/data', apps: [{ ...WEB, id: 'db' }] },
    ];
    const { steps } = (await ask('PUT', '/v2/groups?dryRun=true', { groups })).json;
    await ask('PUT', '/v2/groups', { groups });
    expect(steps).toEqual((await get('/v2/deployments'))[0].steps);
  });

  it('fails if the change itself is invalid', async () => {
    const { ask } = await startSimulatedPort();
    await ask('POST', '/v2/apps', PARKED);
    const { status } = await ask('PUT', '/v2/groups/shop/web?dryRun=true', { apps: [{ id: 'below', cmd: 'x' }] });
    expect(status).toBe(422);
  });
});
