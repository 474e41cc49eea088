/**
 * Emulates Marathon clients that cannot be installed for the tests: the requests they send and the response fields they
 * read, based on their source code. A key marked as optional is one that the client does not need.
 */
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { startPort, type TestPort, type TestResponse } from './fixture.js';

const time = z.iso.datetime({ precision: 3 });
const counts = { tasksRunning: z.int(), tasksStaged: z.int(), tasksHealthy: z.int(), tasksUnhealthy: z.int() };

async function withApp(): Promise<TestPort> {
  const port = await startPort();
  port.services.run({
    id: '/shop/web',
    cmd: 'serve',
    cpus: 0.5,
    mem: 64,
    labels: { HAPROXY_GROUP: 'external' },
    portDefinitions: [{ port: 10_001, name: 'http' }],
    healthChecks: [{ protocol: 'HTTP', path: '/' }],
    constraints: [['hostname', 'UNIQUE']],
  });
  const health = [{ isAlive: true, consecutiveFailures: 0, firstSuccessAt: 0, lastSuccessAt: 0 }];
  port.services.start('/shop/web', { health });
  port.services.deployments.set('d1', {
    id: 'd1',
    version: '2026-01-02T10:00:01.000Z',
    affectedApps: ['/shop/web'],
    steps: [[{ action: 'ScaleApplication', app: '/shop/web' }]],
    step: 0,
    original: {},
  });
  return port;
}

function read(shape: z.ZodType, { json, status }: TestResponse, expected = 200): void {
  expect([status, shape.safeParse(json).error?.issues ?? []]).toEqual([expected, []]);
}

/** Go's JSON decoder rejects a string for a number and a fraction for an integer. */
describe('go-marathon, and the terraform provider on top of it', () => {
  const JSON_HEADERS = { accept: 'application/json', 'content-type': 'application/json' };
  const task = z.object({
    id: z.string(),
    appId: z.string(),
    host: z.string(),
    ports: z.array(z.int()),
    servicePorts: z.array(z.int()),
    slaveId: z.string(),
    stagedAt: time,
    startedAt: time,
    state: z.string(),
    version: z.string(),
    ipAddresses: z.array(z.object({ ipAddress: z.string(), protocol: z.string() })),
    healthCheckResults: z.array(
      z.object({ alive: z.boolean(), consecutiveFailures: z.int(), firstSuccess: time, lastSuccess: time }),
    ),
  });
  const application = z.object({
    ...counts,
    id: z.string(),
    cmd: z.string(),
    cpus: z.number(),
    mem: z.number(),
    instances: z.int(),
    labels: z.record(z.string(), z.string()),
    constraints: z.array(z.array(z.string())),
    portDefinitions: z.array(z.object({ port: z.int(), name: z.string(), protocol: z.string() })),
    upgradeStrategy: z.object({ minimumHealthCapacity: z.number(), maximumOverCapacity: z.number() }),
    unreachableStrategy: z.object({ inactiveAfterSeconds: z.number(), expungeAfterSeconds: z.number() }),
    deployments: z.array(z.record(z.string(), z.string())),
    version: time,
    versionInfo: z.object({ lastScalingAt: time, lastConfigChangeAt: time }),
    tasks: z.array(task),
  });

  it('reads an app with its tasks, alone and in lists', async () => {
    const port = await withApp();
    read(z.object({ app: application }), await port.ask('GET', '/v2/apps/shop/web', undefined, JSON_HEADERS));
    read(z.object({ apps: z.array(application) }), await port.ask('GET', '/v2/apps?embed=apps.tasks'));
    read(z.object({ tasks: z.array(task).length(1) }), await port.ask('GET', '/v2/tasks?status=running'));
    read(z.object({ versions: z.array(time) }), await port.ask('GET', '/v2/apps/shop/web/versions'));
  });

  it('creates an app with null lists and gets a deployment id to wait for', async () => {
    const port = await startPort();
    const app = { id: 'tf/web', cmd: 'x', cpus: 0.1, mem: 32, instances: 1, ports: null, dependencies: null };
    const created = await port.ask('POST', '/v2/apps', app, JSON_HEADERS);
    read(
      z.object({ id: z.literal('/tf/web'), deployments: z.array(z.object({ id: z.string() })).max(1) }),
      created,
      201,
    );
    const id = created.headers.get('marathon-deployment-id');
    read(z.object({ version: time, deploymentId: z.string() }), await port.ask('PUT', '/v2/apps/tf/web', app));
    expect(id).toMatch(/^[0-9a-f-]{36}$/);
  });

  it('reads deployments, the queue, groups and the leader', async () => {
    const port = await withApp();
    const action = z.object({ action: z.string(), app: z.string() });
    const deployment = z.object({
      id: z.string(),
      version: time,
      currentStep: z.int(),
      totalSteps: z.int(),
      affectedApps: z.array(z.string()),
      affectedPods: z.array(z.string()),
      steps: z.array(z.object({ actions: z.array(action) })),
      currentActions: z.array(action),
    });
    read(z.array(deployment).length(1), await port.ask('GET', '/v2/deployments'));
    const offers = {
      processed: 3,
      unused: 3,
      rejects: [{ reason: 'InsufficientCpus', declined: 3, processed: 3 }],
    } as const;
    port.services.waits.set('/shop/web', { count: 2, since: 0, delayLeftMs: 1_500, offers });
    const item = z.object({
      count: z.int(),
      delay: z.object({ overdue: z.boolean(), timeLeftSeconds: z.literal(2) }),
      app: z.object({ id: z.string() }),
      since: time,
      processedOffersSummary: z.object({
        processedOffersCount: z.int(),
        rejectSummaryLastOffers: z.array(z.object({})),
      }),
      lastUnusedOffers: z.array(z.unknown()),
    });
    read(z.object({ queue: z.array(item).length(1) }), await port.ask('GET', '/v2/queue?embed=lastUnusedOffers'));
    const group = z.object({ id: z.string(), apps: z.array(z.object({})), dependencies: z.array(z.string()) });
    read(group.extend({ groups: z.array(group) }), await port.ask('GET', '/v2/groups'));
    read(z.object({ leader: z.string() }), await port.ask('GET', '/v2/leader'));
  });

  it('distinguishes errors by their response fields', async () => {
    const port = await withApp();
    expect((await port.ask('POST', '/v2/apps', { id: '/shop/web', cmd: 'x' })).json).not.toHaveProperty('deployments');
    port.services.answers.push({ type: 'locked', deployments: ['d1'] });
    read(
      z.object({ message: z.string(), deployments: z.array(z.object({ id: z.string() })) }),
      await port.ask('PUT', '/v2/apps/shop/web', { instances: 2 }),
      409,
    );
    const details = z.array(z.object({ path: z.string(), errors: z.array(z.string()) })).min(1);
    read(z.object({ message: z.string(), details }), await port.ask('PUT', '/v2/apps/shop/web', { mem: 'x' }), 422);
    // The client uses this request to detect pod support.
    expect((await port.ask('HEAD', '/v2/pods')).status).toBe(200);
  });

  it('kills a task using an app id derived from the task id', async () => {
    const port = await withApp();
    const id = 'shop_web.instance-00000000-0000-1000-8000-000000000000._app.1';
    const made = id.slice(0, id.lastIndexOf('.')).replaceAll('_', '/');
    read(z.object({ task }), await port.ask('DELETE', `/v2/apps/${made}/tasks/${id}`));
  });
});

it('the app list has every field that marathon-lb reads unconditionally', async () => {
  const port = await withApp();
  const { json } = await port.ask('GET', '/v2/apps?embed=apps.tasks', undefined, { 'user-agent': 'marathon-lb' });
  const [app] = json.apps;
  expect([app.id, app.labels.HAPROXY_GROUP, app.healthChecks.length]).toEqual(['/shop/web', 'external', 1]);
  const [task] = app.tasks;
  expect([task.host, task.ports, task.state]).toEqual(['a1', [31_000], 'TASK_RUNNING']);
  expect(task.healthCheckResults[0].alive).toBe(true);
  expect(app.portDefinitions[0].port).toBe(10_001);
  // marathon-lb treats any response with a `message` key as an error.
  expect(json).not.toHaveProperty('message');
});

it('serves the DC/OS tools under /service/marathon and reports a 1.x version', async () => {
  const port = await withApp();
  const { version } = (await port.ask('GET', '/service/marathon/v2/info')).json;
  expect(version.split('.').map(Number)[0]).toBe(1);
  expect((await port.ask('GET', '/service/marathon/v2/apps//shop/web')).json.app.id).toBe('/shop/web');
  expect((await port.ask('POST', '/service/marathon/v2/apps/', { id: 'x', cmd: 'true' })).status).toBe(201);
  const cancelled = await port.ask('DELETE', '/service/marathon/v2/deployments/d1?force=true');
  expect([cancelled.status, cancelled.text]).toEqual([202, '']);
});
