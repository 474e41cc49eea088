import { describe, expect, it } from 'vitest';
import { startPort } from './fixture.js';

const WEB = { id: '/web', cmd: 'sleep 1000', cpus: 0.5, mem: 64, instances: 2, env: { A: '1' } };
const LOCKED =
  "App is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.";

describe('apps over HTTP', () => {
  it('creates, shows, changes and deletes an app as Marathon does', async () => {
    const port = await startPort();
    const created = await port.ask('POST', '/v2/apps', WEB);
    expect(created.status).toBe(201);
    expect(created.json).toMatchObject({ ...WEB, tasksRunning: 0, tasksStaged: 0, tasksHealthy: 0, tasksUnhealthy: 0 });
    expect(created.headers.get('location')).toBe(`${port.url}/web`);
    expect(created.headers.get('marathon-deployment-id')).toMatch(/^[0-9a-f-]{36}$/);
    expect(created.headers.get('x-marathon-leader')).toBe(port.url);
    expect(created.headers.get('cache-control')).toBe('no-cache, no-store, must-revalidate');

    const again = await port.ask('POST', '/v2/apps', WEB);
    expect([again.status, again.json]).toEqual([409, { message: 'An app with id [/web] already exists.' }]);

    const scaled = await port.ask('PUT', '/v2/apps/web', { instances: 5 });
    expect(scaled.status).toBe(200);
    expect(Object.keys(scaled.json).sort()).toEqual(['deploymentId', 'version']);
    const shown = await port.ask('GET', '/v2/apps/web');
    expect(shown.json.app).toMatchObject({ ...WEB, instances: 5, version: scaled.json.version, tasks: [] });

    expect((await port.ask('DELETE', '/v2/apps/web')).status).toBe(200);
    const gone = await port.ask('GET', '/v2/apps/web');
    expect([gone.status, gone.json]).toEqual([404, { message: "App '/web' does not exist" }]);
  });

  it('replaces an app with partialUpdate=false, and creates an app by PUT but not by PATCH', async () => {
    const port = await startPort();
    port.services.run(WEB);
    await port.ask('PUT', '/v2/apps/web?partialUpdate=false', { cmd: 'true' });
    expect(port.services.apps.get('/web')?.spec).toMatchObject({ cmd: 'true', instances: 1, env: {} });
    const created = await port.ask('PUT', '/v2/apps/new', { cmd: 'true' });
    expect([created.status, created.headers.get('location')]).toEqual([201, `${port.url}/new`]);
    const unknown = await port.ask('PATCH', '/v2/apps/other', { cmd: 'true' });
    expect([unknown.status, unknown.json.message]).toEqual([404, "App '/other' does not exist"]);
  });

  it('names the deployments that lock an app, and forces a DELETE by default', async () => {
    const port = await startPort();
    port.services.run(WEB);
    port.services.answers.push({ type: 'locked', deployments: ['d1'] });
    const refused = await port.ask('PUT', '/v2/apps/web', { instances: 1 });
    expect([refused.status, refused.json]).toEqual([409, { message: LOCKED, deployments: [{ id: 'd1' }] }]);
    const deleted = await port.ask('DELETE', '/v2/apps/web');
    expect(deleted.status).toBe(200);
    expect(port.services.asked.map(({ change }) => 'force' in change && change.force)).toEqual([false, true]);
  });

  it('omits rollout settings from responses and keeps them when a PUT leaves them out', async () => {
    const port = await startPort();
    port.services.run({ ...WEB, rollout: { canary: 1 } });
    const { json } = await port.ask('GET', '/v2/apps/web');
    expect(json.app).not.toHaveProperty('rollout');
    expect((await port.ask('PUT', '/v2/apps/web', json.app)).status).toBe(200);
    expect((await port.ask('PUT', '/v2/apps/web?partialUpdate=false', { cmd: 'true' })).status).toBe(200);
    expect(port.services.apps.get('/web')?.spec.rollout?.canary).toBe(1);
    await port.ask('PUT', '/v2/apps/web', { rollout: null });
    expect(port.services.apps.get('/web')?.spec.rollout).toBeUndefined();
  });

  it('returns 412 if If-Match names an outdated version', async () => {
    const port = await startPort();
    const { version } = port.services.run(WEB);
    port.services.run({ ...WEB, instances: 3 });
    const refused = await port.ask('PUT', '/v2/apps/web', { instances: 1 }, { 'if-match': `"${version}"` });
    expect(refused.status).toBe(412);
    expect(port.services.asked).toEqual([]);
    const now = port.services.apps.get('/web')?.version ?? '';
    expect((await port.ask('PUT', '/v2/apps/web', { instances: 1 }, { 'if-match': `"${now}"` })).status).toBe(200);
  });

  it('retries a change after a concurrent update, and returns 503 when the retries run out', async () => {
    const port = await startPort();
    port.services.run(WEB);
    port.services.answers.push({ type: 'stale' }, { type: 'stale' });
    expect((await port.ask('PUT', '/v2/apps/web', { instances: 7 })).status).toBe(200);
    expect(port.services.asked.length).toBe(3);
    port.services.answers.push(...Array.from({ length: 20 }, () => ({ type: 'stale' }) as const));
    expect((await port.ask('PUT', '/v2/apps/web', { instances: 8 })).status).toBe(503);
  });

  it('changes several apps atomically', async () => {
    const port = await startPort();
    port.services.run(WEB);
    const both = [
      { id: '/web', instances: 4 },
      { id: '/db', cmd: 'true' },
    ];
    expect((await port.ask('PATCH', '/v2/apps', both)).status).toBe(404);
    expect(port.services.asked).toEqual([]);
    expect((await port.ask('PUT', '/v2/apps', both)).status).toBe(200);
    expect(port.services.asked.length).toBe(1);
    expect([...port.services.apps.keys()]).toEqual(['/web', '/db']);
  });

  it('rolls back to an older version', async () => {
    const port = await startPort();
    const { version } = port.services.run(WEB);
    port.services.run({ ...WEB, cmd: 'false' });
    const { json } = await port.ask('GET', '/v2/apps/web/versions');
    expect(json.versions.length).toBe(2);
    expect((await port.ask('GET', `/v2/apps/web/versions/${version}`)).json).toMatchObject({ ...WEB, version });
    const mixed = await port.ask('PUT', '/v2/apps/web', { version, instances: 1 });
    expect([mixed.status, mixed.json.details[0].path]).toEqual([422, '/version']);
    expect((await port.ask('PUT', '/v2/apps/web', { version })).status).toBe(200);
    expect(port.services.apps.get('/web')?.spec.cmd).toBe('sleep 1000');
  });

  it('restarts an app with its spec unchanged and records the message', async () => {
    const port = await startPort();
    const app = port.services.run(WEB);
    await port.ask('POST', '/v2/apps/web/restart?force=true', undefined, { 'mesoctl-message': 'new certificate' });
    expect(port.services.asked).toEqual([
      {
        change: {
          type: 'apps',
          force: true,
          apps: [{ id: '/web', spec: app.spec, basedOn: app.version, restarts: true }],
        },
        by: { principal: undefined, message: 'new certificate' },
      },
    ]);
  });
});

describe('lists of apps', () => {
  it('tolerate extra slashes and the /service/marathon prefix', async () => {
    const port = await startPort();
    port.services.run({ ...WEB, id: '/a/b' });
    expect((await port.ask('GET', '/v2/apps//a/b')).json.app.id).toBe('/a/b');
    expect((await port.ask('GET', '/v2/apps///a/b//')).json.app.id).toBe('/a/b');
    expect((await port.ask('GET', '/v2/apps/')).json.apps.map(({ id }: { id: string }) => id)).toEqual(['/a/b']);
    expect((await port.ask('GET', '/service/marathon/v2/apps')).json.apps.length).toBe(1);
    expect((await port.ask('GET', '/v2/apps/a/*')).json['*'].length).toBe(1);
  });

  it('can be filtered by cmd, id and label', async () => {
    const port = await startPort();
    port.services.run({ ...WEB, labels: { tier: 'front', stage: 'test' } });
    port.services.run({ ...WEB, id: '/db', cmd: './store', labels: { tier: 'back' } });
    const ids = async (query: string): Promise<unknown> => {
      const { json, status } = await port.ask('GET', `/v2/apps?${query}`);
      return status === 200 ? json.apps.map(({ id }: { id: string }) => id) : status;
    };
    expect(await ids('cmd=STORE')).toEqual(['/db']);
    expect(await ids('id=we')).toEqual(['/web']);
    expect(await ids(`label=${encodeURIComponent('tier in (front, back),stage')}`)).toEqual(['/web']);
    expect(await ids(`label=${encodeURIComponent('tier notin (front)')}`)).toEqual(['/db']);
    expect(await ids(`label=${encodeURIComponent('stage!=test')}`)).toEqual([]);
    expect(await ids(`label=${encodeURIComponent(' tier  in  ( front ) , stage == test ')}`)).toEqual(['/web']);
    expect(await ids('label=tier%3D%3D')).toBe(422);
    expect(await ids('label=tier%3D%3Dfront%2C')).toBe(422);
  });

  it('reflect task changes and include tasks only with embed', async () => {
    const port = await startPort();
    port.services.run(WEB);
    const apps = async (query = '') => (await port.ask('GET', `/v2/apps${query}`)).json.apps[0];
    expect(await apps()).toMatchObject({ tasksRunning: 0, deployments: [] });
    port.services.start('/web');
    expect(await apps()).toMatchObject({ tasksRunning: 1 });
    expect(await apps()).not.toHaveProperty('tasks');
    const { tasks, taskStats } = await apps('?embed=apps.tasks&embed=app.taskStats&embed=nonsense');
    expect(tasks[0]).toMatchObject({ host: 'a1', ports: [31_000], state: 'TASK_RUNNING', slaveId: 'S1' });
    expect(taskStats.totalSummary.stats.counts.running).toBe(1);
  });
});
