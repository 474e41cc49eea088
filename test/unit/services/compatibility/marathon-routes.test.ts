/** Checks the routes and events of docs/reference/marathon-compatibility.md against the real port and core. */
import { expect, it } from 'vitest';
import { MARATHON_ROUTES } from '../../../../src/services/http/marathon/marathon-api.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import { POD, startSimulatedPort, WEB } from '../http/simulated-port.js';
import { EVENTS, ROUTES } from './marathon-routes.js';

const BODIES: Readonly<Record<string, object>> = {
  'POST /v2/apps': { ...WEB, id: '/new' },
  'PUT /v2/apps': [],
  'PATCH /v2/apps': [],
  'POST /v2/tasks/delete': { ids: [] },
  'POST /v2/groups': { id: 'new' },
  'POST /v2/groups/GROUP': { id: 'new' },
  'PATCH /v2/groups/GROUP': { enforceRole: false },
  'POST /v2/pods': { ...POD, id: '/new' },
  'PUT /v2/pods/POD': POD,
  'DELETE /v2/pods/POD::instances': [],
};

it('has a row for every entry of the route table', () => {
  const documented = ROUTES.map(({ name }) => {
    const [method = '', path = ''] = name.split(' /v2/');
    return `${method.toLowerCase()} ${MARATHON_ROUTES.find(([pattern]) => pattern.test(path))?.[0]}`;
  });
  const routes = MARATHON_ROUTES.flatMap(([pattern, methods]) =>
    Object.keys(methods).map((name) => `${name} ${pattern}`),
  );
  expect(routes.filter((route) => !documented.includes(route))).toEqual([]);
});

it.each(ROUTES)('$name is $status', async ({ name, status }) => {
  const { ask, url, world } = await startSimulatedPort();
  const apps = [WEB, POD, { ...WEB, id: '/queued', cpus: 100 }];
  const { deploymentId, version } = (await ask('PUT', '/v2/apps', apps, { 'mesoctl-pods': 'as-apps' })).json;
  const { view } = world.core;
  const values: Readonly<Record<string, string | undefined>> = {
    APP: name.includes('/queue/') ? 'queued' : 'shop/web',
    POD: 'shop/pod',
    GROUP: 'shop',
    VERSION: version,
    DEPLOYMENT: deploymentId,
    TASK: [...view.instancesOf(WEB.id).values()].map(taskIdOf)[0],
    INSTANCE: [...view.instancesOf(POD.id).keys()][0],
  };
  const [method = '', path] = name.replaceAll(/[A-Z]+/g, (word) => values[word] ?? word).split(' ');
  const body = method === 'GET' || method === 'HEAD' ? null : JSON.stringify(BODIES[name] ?? {});
  const response = await fetch(`${url}${path}?force=true`, { method, body, redirect: 'manual' });
  await (path === '/v2/events' ? response.body?.cancel() : response.text());
  expect(status === 'refused' ? [404, 405, 422] : [200, 201, 202, 204, 302]).toContain(response.status);
});

it('publishes exactly the event types that are not listed as refused', async () => {
  const { ask, events, probe, report, url, world } = await startSimulatedPort();
  const stream = await fetch(`${url}/v2/events`);
  const healthChecks = [{ protocol: 'HTTP', gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }];
  await ask('POST', '/v2/apps', { ...WEB, healthChecks });
  report('TASK_RUNNING');
  probe({ check: 0, isGood: true });
  // The first update finds no agent, the second is locked out, and then the first is aborted.
  for (const cpus of [100, 200]) await ask('PUT', '/v2/apps/shop/web', { cpus });
  world.ask({ type: 'rollout', appId: WEB.id, action: 'abort' });
  world.advance(1_000);
  for (let i = 0; i < 2; i++) probe({ check: 0, isGood: false, status: 500 });
  await ask('DELETE', '/v2/apps/shop/web');
  await ask('POST', '/v2/pods', POD);
  await ask('PUT', '/v2/pods/shop/pod', POD);
  await ask('DELETE', '/v2/pods/shop/pod?force=true');
  world.post({ kind: 'status', status: { task_id: { value: 'old.instance-7._app.1' }, state: 'TASK_KILLED' } });
  world.post({ kind: 'disconnected' });
  world.connect();
  world.settle();
  await (await fetch(`${url}/v2/events`)).body?.cancel();

  // The stream has the events of the HTTP layer, and `events` has those of the core.
  let text = '';
  for await (const chunk of stream.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.includes('event_stream_detached')) break;
  }
  const published = new Set([...events.map(({ type }) => type), ...(text.match(/(?<=^event: )\w+/gm) ?? [])]);
  expect(published).toEqual(new Set(EVENTS.filter(({ status }) => status !== 'refused').map(({ name }) => name)));
});
