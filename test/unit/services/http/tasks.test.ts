import { expect, it } from 'vitest';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import { startPort, type TestPort } from './fixture.js';

const WEB = { id: '/shop/web', cmd: 'x', instances: 2, portDefinitions: [{ port: 10_001 }] };

async function withTwoTasks(): Promise<{ port: TestPort; ids: string[] }> {
  const port = await startPort();
  port.services.run(WEB);
  const two = [port.services.start('/shop/web'), port.services.start('/shop/web')];
  port.services.start('/shop/web', { phase: 'waiting', place: undefined, task: undefined });
  return { port, ids: two.map(taskIdOf) };
}

it('lists tasks with their placement and omits instances without a task', async () => {
  const { ids, port } = await withTwoTasks();
  const { json } = await port.ask('GET', '/v2/apps/shop/web/tasks');
  expect(json.tasks.map(({ id }: { id: string }) => id)).toEqual(ids);
  expect(json.tasks[0]).toEqual({
    id: ids[0],
    appId: '/shop/web',
    host: 'a1',
    slaveId: 'S1',
    state: 'TASK_RUNNING',
    stagedAt: '2026-01-02T10:00:00.000Z',
    startedAt: '2026-01-02T10:00:01.000Z',
    version: '2026-01-02T10:00:01.000Z',
    ports: [31_000],
    servicePorts: [10_001],
    ipAddresses: [{ ipAddress: '10.0.0.1', protocol: 'IPv4' }],
    healthCheckResults: [],
    localVolumes: [],
    role: '*',
  });
  expect((await port.ask('GET', '/v2/apps/shop/*/tasks')).json.tasks.length).toBe(2);
  expect((await port.ask('GET', '/v2/tasks?status=staging')).json.tasks).toEqual([]);
  expect((await port.ask('GET', '/v2/tasks?status[]=running')).json.tasks.length).toBe(2);
});

it('lists addresses as text for old load balancers', async () => {
  const { port } = await withTwoTasks();
  const { headers, text } = await port.ask('GET', '/v2/tasks', undefined, { accept: 'text/plain' });
  expect([headers.get('content-type'), text]).toEqual(['text/plain', 'shop_web\t10001\ta1:31000\ta1:31001\n']);
});

it('kills tasks by id, list, host or app and returns them', async () => {
  const { ids, port } = await withTwoTasks();
  const one = await port.ask('DELETE', `/v2/apps/shop/web/tasks/${ids[0]}`);
  expect(one.json.task.id).toBe(ids[0]);
  const some = await port.ask('POST', '/v2/tasks/delete?wipe=true', { ids: [ids[1], 'shop_web.instance-gone._app.1'] });
  expect(some.json.tasks.length).toBe(1);
  expect((await port.ask('DELETE', '/v2/apps/shop/web/tasks?host=a2')).json.tasks).toEqual([]);
  expect((await port.ask('DELETE', '/v2/apps/shop/web/tasks')).json.tasks.length).toBe(2);
  const asked = port.services.asked.map(({ change }) =>
    change.type === 'kill' ? [change.instances.length, change.wipe] : [],
  );
  expect(asked).toEqual([
    [1, false],
    [1, true],
    [0, false],
    [2, false],
  ]);
});

it('returns a deployment for a kill with scale=true', async () => {
  const { ids, port } = await withTwoTasks();
  port.services.answers.push({ type: 'deployed', deploymentId: 'd1', version: 'v1' });
  const scaled = await port.ask('DELETE', `/v2/apps/shop/web/tasks/${ids[0]}?scale=true`);
  expect([scaled.json, scaled.headers.get('marathon-deployment-id')]).toEqual([
    { deploymentId: 'd1', version: 'v1' },
    'd1',
  ]);
  expect((await port.ask('DELETE', '/v2/apps/shop/web/tasks?scale=true&wipe=true')).status).toBe(400);
  const unknown = await port.ask('DELETE', '/v2/apps/shop/web/tasks/nothing');
  expect([unknown.status, unknown.json.message]).toEqual([404, "Task 'nothing' does not exist"]);
});

it('wipes the volumes of an instance without a task and kills no other instance', async () => {
  const { port } = await withTwoTasks();
  const instanceId = 'shop_web.instance-spare';
  const place = { agentId: 'S2', host: 'a2', values: {}, ports: [], launchedAt: 0 };
  const ids = { instanceId, appId: WEB.id, role: 'db' };
  port.services.reservations.push({ ...ids, state: 'created', isSpare: true, createdAt: 0, incarnation: 3, place });
  expect((await port.ask('DELETE', `/v2/apps/shop/web/tasks/${instanceId}`)).status).toBe(200);
  const { json } = await port.ask('DELETE', `/v2/apps/shop/web/tasks/${instanceId}?wipe=true`);
  expect(json.task).toMatchObject({ id: `${instanceId}._app.3`, host: 'a2' });
  expect(port.services.asked.map(({ change }) => change)).toMatchObject([
    { instances: [], wipe: false },
    { instances: [instanceId], wipe: true },
  ]);
});
