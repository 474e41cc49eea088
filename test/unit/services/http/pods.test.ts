import { expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import type { Instance } from '../../../../src/services/records/instances.js';
import { FakeMaster } from './fake-master.js';
import { startPort, type TestPort } from './fixture.js';

const exec = { command: { shell: 'sleep 1000' } };
const WEB = {
  name: 'web',
  exec,
  resources: {},
  endpoints: [{ name: 'http' }],
  healthCheck: { tcp: { endpoint: 'http' } },
};
const INIT = { name: 'init', exec, resources: {} };
const POD = { id: '/shop/web', containers: [INIT, WEB] };
const OURS = { 'mesoctl-pods': 'as-apps' };
const AT = '2026-01-02T10:00:00.000Z';

async function portWithPod(): Promise<TestPort> {
  const port = await startPort();
  expect((await port.ask('POST', '/v2/pods', POD)).status).toBe(201);
  return port;
}

/** Adds a pod instance in which `init` has finished and `web` is healthy. */
function start({ services }: TestPort, more: Partial<Instance> = {}): Instance {
  const launchedAt = Date.parse(AT);
  return services.start(POD.id, {
    place: { agentId: 'S1', host: 'a1', values: {}, ports: [31_000], launchedAt, containers: ['init', 'web'] },
    containers: [{ name: 'web', state: 'TASK_RUNNING', startedAt: launchedAt, addresses: [], isHealthy: true }],
    ends: [{ name: 'init', state: 'TASK_FINISHED', message: 'exit 0', at: launchedAt }],
    isHealthy: true,
    ...more,
  });
}

it('creates, changes and deletes a pod, and keeps its versions', async () => {
  const port = await startPort();
  const created = await port.ask('POST', '/v2/pods', POD);
  expect([created.status, created.headers.get('location')]).toEqual([201, `${port.url}/shop/web`]);
  expect(created.headers.get('marathon-deployment-id')).not.toBeNull();
  expect((await port.ask('POST', '/v2/pods', POD)).status).toBe(409);
  expect((await port.ask('GET', '/v2/pods/shop/web')).json).toEqual(created.json);
  expect((await port.ask('GET', '/v2/pods/')).json).toEqual([created.json]);

  expect((await port.ask('PUT', '/v2/pods/other', POD)).status).toBe(400);
  const scaling = { kind: 'fixed', instances: 2 };
  const changed = await port.ask('PUT', '/v2/pods//shop/web?force=true', { ...created.json, scaling });
  expect([changed.status, changed.json.scaling]).toEqual([200, scaling]);
  expect(port.services.asked.at(-1)?.change).toMatchObject({ force: true, apps: [{ basedOn: created.json.version }] });
  const versions = await port.ask('GET', '/v2/pods/shop/web::versions');
  expect(versions.json).toEqual([changed.json.version, created.json.version]);
  expect((await port.ask('GET', `/v2/pods/shop/web::versions/${created.json.version}`)).json).toEqual(created.json);
  expect((await port.ask('GET', `/v2/pods/shop/web::versions/${AT}`)).status).toBe(404);

  const deleted = await port.ask('DELETE', '/v2/pods/shop/web');
  expect([deleted.status, deleted.text]).toEqual([202, '']);
  expect(deleted.headers.get('location')).toBe(
    `${port.url}/${assertPresent(deleted.headers.get('marathon-deployment-id'), 'it is named')}`,
  );
  expect(port.services.asked.at(-1)?.change).toMatchObject({ force: false });
  expect((await port.ask('GET', '/v2/pods/shop/web')).json).toEqual({ message: "Pod '/shop/web' does not exist" });
});

it("reports an invalid pod in Marathon's error format", async () => {
  const port = await startPort();
  const { json, status } = await port.ask('POST', '/v2/pods', { ...POD, containers: [INIT, INIT] });
  const details = [{ path: '/containers', errors: ['container names must be unique'] }];
  expect([status, json]).toEqual([422, { message: 'Object is not valid', details }]);
  expect((await port.ask('POST', '/v2/pods', {})).json).toMatchObject({ message: 'Invalid JSON' });
  expect((await port.ask('POST', '/v2/pods', '{')).status).toBe(400);
});

it('reports the status of a pod, its instances and their containers', async () => {
  const port = await portWithPod();
  const statusOf = async () => (await port.ask('GET', '/v2/pods/shop/web::status')).json;
  expect(await statusOf()).toMatchObject({ status: 'DEGRADED', instances: [] });
  const { id } = start(port);
  const stable = await statusOf();
  expect(stable).toMatchObject({ id: '/shop/web', status: 'STABLE', spec: { id: '/shop/web' } });
  expect(stable.instances).toMatchObject([
    {
      id,
      status: 'STABLE',
      agentHostname: 'a1',
      resources: { cpus: 2.1, mem: 288, disk: 10, gpus: 0 },
      networks: [{ addresses: ['10.0.0.1'] }],
      containers: [
        { name: 'init', status: 'TASK_FINISHED', termination: { message: 'exit 0' } },
        {
          name: 'web',
          status: 'TASK_RUNNING',
          statusSince: AT,
          containerId: `${id}.web.1`,
          endpoints: [{ name: 'http', allocatedHostPort: 31_000, healthy: true }],
          conditions: [{ name: 'healthy', value: 'true', reason: 'health-reported-by-mesos' }],
        },
      ],
    },
  ]);
  expect((await port.ask('GET', '/v2/pods/::status')).json).toEqual([stable]);

  start(port, { isHealthy: false });
  start(port, { phase: 'waiting', place: undefined });
  start(port, { phase: 'starting' });
  start(port, { ends: [{ name: 'init', state: 'TASK_FAILED', at: 0 }] });
  const states = (await statusOf()).instances.map(({ status }: { status: string }) => status);
  expect(states).toEqual(['STABLE', 'DEGRADED', 'PENDING', 'STAGING', 'TERMINAL']);
  port.services.apps.set(POD.id, { ...assertPresent(port.services.apps.get(POD.id), 'the pod'), isDeleting: true });
  expect((await statusOf()).status).toBe('TERMINAL');
});

it('kills only instances of the addressed pod', async () => {
  const port = await portWithPod();
  port.services.run({ id: '/app', cmd: 'true' });
  const [first, second, foreign] = [start(port).id, start(port).id, port.services.start('/app').id];
  const one = await port.ask('DELETE', `/v2/pods/shop/web::instances/${first}`);
  expect(one.json).toMatchObject({ instanceId: first, agentInfo: { host: 'a1' }, state: { condition: 'Running' } });
  const several = await port.ask('DELETE', '/v2/pods/shop/web::instances', [second, foreign]);
  expect(several.json).toMatchObject([{ instanceId: second }]);
  expect(port.services.asked.at(-1)?.change).toMatchObject({ type: 'kill', instances: [second], scale: false });
  expect((await port.ask('DELETE', `/v2/pods/shop/web::instances/${foreign}`)).status).toBe(404);
  expect((await port.ask('DELETE', '/v2/pods/shop/web::instances', ['x'])).status).toBe(422);
  expect((await port.ask('DELETE', '/v2/pods/shop/web::instances', {})).status).toBe(422);
});

it('hides pods from the app routes unless the client sends mesoctl-pods: as-apps', async () => {
  const port = await portWithPod();
  start(port);
  port.services.run({ id: '/app', cmd: 'true' });
  expect((await port.ask('GET', '/v2/apps')).json.apps).toMatchObject([{ id: '/app' }]);
  expect((await port.ask('GET', '/v2/tasks')).json).toEqual({ tasks: [] });
  expect((await port.ask('GET', '/v2/pods/app')).status).toBe(404);
  for (const method of ['GET', 'DELETE']) expect((await port.ask(method, '/v2/apps/shop/web')).status).toBe(404);
  expect((await port.ask('PUT', '/v2/apps/shop/web', { instances: 2 })).status).toBe(409);

  expect((await port.ask('PUT', '/v2/apps/shop/web', { instances: 2 }, OURS)).status).toBe(200);
  expect((await port.ask('GET', '/v2/pods/shop/web')).json.scaling.instances).toBe(2);
  const both = [
    { ...POD, id: '/second' },
    { id: '/app', cmd: 'false' },
  ];
  expect((await port.ask('PUT', '/v2/apps?partialUpdate=false', both, OURS)).status).toBe(200);
  expect((await port.ask('GET', '/v2/pods')).json).toMatchObject([{ id: '/shop/web' }, { id: '/second' }]);
});

it('lists a pod in groups, deployments and the queue', async () => {
  const port = await portWithPod();
  const { json: pod } = await port.ask('GET', '/v2/pods/shop/web');
  expect((await port.ask('GET', '/v2/groups')).json.groups).toMatchObject([{ id: '/shop', apps: [], pods: [pod] }]);
  expect((await port.ask('GET', `/v2/groups/shop/versions/${pod.version}`)).json.pods).toMatchObject([
    { ...pod, spec: pod },
  ]);
  expect((await port.ask('GET', '/v2/groups/shop/apps')).json).toEqual([]);

  const steps = [[{ action: 'ScaleApplication', app: POD.id }] as const];
  port.services.deployments.set('d', { id: 'd', version: AT, affectedApps: [POD.id], steps, step: 0, original: {} });
  const [deployment] = (await port.ask('GET', '/v2/deployments')).json;
  expect(deployment).toMatchObject({ affectedApps: [], affectedPods: [POD.id] });
  expect(deployment.steps).toEqual([{ actions: [{ action: 'ScalePod', pod: POD.id }] }]);

  const offers = { processed: 0, unused: 0, rejects: [] };
  port.services.waits.set(POD.id, { count: 1, since: 0, delayLeftMs: 0, offers });
  const [entry] = (await port.ask('GET', '/v2/queue')).json.queue;
  expect(entry).toMatchObject({ app: { id: POD.id, cpus: 2.1 } });
  expect([entry.pod, entry.app.pod]).toEqual([undefined, undefined]);
  expect((await port.ask('DELETE', '/v2/queue/shop/web/delay')).status).toBe(204);
});

it("deletes a pod with its group, but keeps it when the group's apps are replaced or scaled", async () => {
  const port = await portWithPod();
  for (const change of [{ apps: [] }, { scaleBy: 3 }]) await port.ask('PUT', '/v2/groups/shop', change);
  expect((await port.ask('GET', '/v2/pods')).json).toMatchObject([{ scaling: { instances: 1 } }]);
  await port.ask('DELETE', '/v2/groups/shop');
  expect((await port.ask('GET', '/v2/pods')).json).toEqual([]);
});

it('restricts an account to its roles and Unix users in every container of a pod', async () => {
  const master = await FakeMaster.start();
  master.security = 'required';
  const ci = { principal: 'ci', security: 'required', level: 'OPERATE' } as const;
  master.callers.set('Bearer ci', { ...ci, roles: ['shop'], run_as: ['nobody'] });
  master.callers.set('Bearer all', ci);
  const port = await startPort({ master });
  const as = (token: string) => ({ authorization: `Bearer ${token}` });
  const post = async (pod: object, web: object = {}) => {
    const body = { ...POD, role: 'shop', containers: [INIT, { ...WEB, ...web }], ...pod };
    const { json, status } = await port.ask('POST', '/v2/pods', body, as('ci'));
    return `${status} ${json.message}`;
  };
  const notAsRoot = '403 ci may not run tasks as root. Set --user, or "user" in the definition, to one of: nobody';
  expect(await post({}, { user: 'root' })).toBe(notAsRoot);
  expect(await post({ user: 'root' }, { user: 'nobody' })).toBe(notAsRoot);
  expect(await post({}, { linuxInfo: { seccomp: { unconfined: true } } })).toMatch(/^403 .*linuxInfo/);
  expect(await post({ role: '*' })).toBe(
    '403 ci may not use role *. Set --role, or "role" in the definition, to one of: shop',
  );
  expect(await post({})).toMatch(/^201/);

  await port.ask('POST', '/v2/pods', { ...POD, id: '/shop/other' }, as('all'));
  expect((await port.ask('GET', '/v2/pods/::status', undefined, as('ci'))).json).toMatchObject([{ id: POD.id }]);
  expect((await port.ask('DELETE', '/v2/pods/shop/other', undefined, as('ci'))).status).toBe(404);
  const takeOver = { ...POD, id: '/shop/other', role: 'shop' };
  expect((await port.ask('PUT', '/v2/pods/shop/other', takeOver, as('ci'))).status).toBe(403);
});
