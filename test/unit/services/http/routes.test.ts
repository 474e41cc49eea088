/** `GET /mesoctl/v1/routes` and the client that follows it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../../src/base/system/clock.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import { type FollowRoutesOptions, followRoutes } from '../../../../src/services/api/connection/follow-routes.js';
import { readRoutes, routeFeedOf } from '../../../../src/services/http/extension/route-feed.js';
import { startPort } from './fixture.js';
import { POD, startSimulatedPort, WEB } from './simulated-port.js';

const PATH = '/mesoctl/v1/routes';
const WAIT = { timeout: 20_000 };
const app = (id: string, routes: unknown[], more = {}) => ({ ...WEB, id, routes, ...more });

function follow(options: Omit<FollowRoutesOptions, 'onError'>) {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const errors: string[] = [];
  const tables = followRoutes({ ...options, onError: (error) => errors.push(String(error)) }, stop.signal);
  const next = async () =>
    ((await tables.next()).value || undefined)?.map((one) => `${one.key} ${one.app} ${one.backends.length}`);
  return { errors, next, stop };
}

it('streams whole tables, enforces ownership in every request, and lists the ingress while it is connected', async () => {
  const { ask, get, report, url, world } = await startSimulatedPort();
  world.post({ kind: 'agents', changed: [...world.core.view.agents.values()], gone: [], isWhole: true });
  world.settle();
  const address = { host: '127.0.0.1', port: Number(new URL(url).port) };
  const standby = await startPort({ services: () => undefined, holder: () => address });
  const middlewares = Array.from({ length: 5_000 }, (_, i) => `m${i}`);
  const ingress = { name: 'edge', httpPort: 8080, listen: [], certificates: [], middlewares };
  const { next, stop } = follow({ lookUpAddress: async () => standby.address, ingress });
  expect(await next()).toEqual([]);
  const { version } = (await ask('POST', '/v2/apps', app('/a', ['http://*']))).json;
  expect(await next()).toEqual(['http://* /a 0']);
  report('TASK_RUNNING');
  expect(await next()).toEqual(['http://* /a 1']);
  expect((await get('/mesoctl/v1/apps/a')).routes).toEqual([
    { key: 'http://*', ready: 1, servedBy: ['edge'], urls: ['http://127.0.0.1:8080'], problems: [] },
  ]);
  expect((await ask('GET', '/metrics/prometheus')).text).toMatch(
    /services_routes\{state="ok"\} 1\n.*services_ingresses 1\n/s,
  );

  await ask('PUT', '/v2/apps?partialUpdate=false', [app('/b', ['http://*']), app('/a', [])]);
  expect(await next()).toEqual(['http://* /b 0']);
  for (const [path, body] of [
    ['/v2/apps/a?force=true', { version }],
    ['/v2/groups/g', { apps: [app('/g/c', ['http://*'])] }],
    ['/mesoctl/v1/dry-run/apps?partialUpdate=false', [app('/c', ['http://*'])]],
  ] as const)
    expect(await ask('PUT', path, body)).toMatchObject({
      status: 409,
      text: expect.stringContaining('/b has this route'),
    });

  await ask('DELETE', '/v2/apps/b');
  expect(await next()).toEqual([]);
  stop.abort();
  expect(await next()).toBeUndefined();
  await vi.waitFor(async () => expect(await get(PATH)).toEqual({ ingresses: [], routes: [] }), WAIT);
});

it('routes to the endpoint of a pod, and keeps the route when a Marathon client writes the pod back', async () => {
  const { ask, get, report, world } = await startSimulatedPort();
  const containers = ['admin', 'http'].map((name) => ({
    ...POD.containers[0],
    name,
    endpoints: [{ name, hostPort: 0 }],
  }));
  await ask('POST', '/v2/pods', { ...POD, containers, routes: [{ url: 'http://pod.test', port: 'http' }] });
  report('TASK_RUNNING');
  const [instance] = world.core.view.instancesOf(POD.id).values();
  const pod = await get(`/v2/pods${POD.id}`);
  expect(pod).not.toHaveProperty('routes');
  expect((await ask('PUT', `/v2/pods${POD.id}`, pod)).status).toBe(200);
  expect((await get(PATH)).routes).toMatchObject([{ app: POD.id, backends: [{ port: instance?.place?.ports[1] }] }]);
  expect(world.core.view.instancesOf(POD.id).size).toBe(1);
});

it('closes the stream of an ingress that stops renewing its lease, and keeps the others', async () => {
  const { address, ask, services, url } = await startPort();
  let monotonicMs = systemClock.now().monotonicMs;
  const clock = vi.spyOn(systemClock, 'now').mockImplementation(() => ({ monotonicMs, unixMs: Date.now() }));
  onTestFinished(() => clock.mockRestore());
  const renewals = vi.spyOn(routeFeedOf(services), 'renewLease');
  const dead = await fetch(`${url}${PATH}?watch&lease=1&ingress={"name":"dead"}`);
  const plain = await fetch(`${url}${PATH}?watch&ingress={"name":"plain"}`);
  await follow({ lookUpAddress: async () => address, ingress: { name: 'live', listen: [], certificates: [] } }).next();
  const [, ...others] = (await ask('GET', PATH)).json.ingresses;
  expect(others).toMatchObject([{ name: 'live' }, { name: 'plain' }]);
  monotonicMs += 20_000;
  await vi.waitFor(() => expect(renewals).toHaveReturnedWith(true), WAIT);
  monotonicMs += 20_000;
  await dead.text();
  await vi.waitFor(() => expect(renewals).toHaveNthReturnedWith(2, true), WAIT);
  expect((await ask('GET', PATH)).json.ingresses).toEqual(others);
  expect((await ask('GET', `${PATH}?renew=1`)).status).toBe(404);
  await plain.body?.cancel();
});

it('shows a role-bound account only its own routes and their ingresses', async () => {
  const { ask, services, url } = await startPort({
    accessControl: {
      approver: createApprover({ forbidsRoot: false, hasAccounts: true }),
      authenticate: ({ authorization: principal = '' }) => ({
        proof: 'token',
        principal,
        level: 'view',
        ...(principal !== 'all' && { roles: [principal] }),
      }),
    },
  });
  for (const role of ['a', 'b']) services.run(app(`/${role}`, [`http://${role}.test`], { role }));
  const stream = await fetch(`${url}${PATH}?watch&ingress={"name":"edge-a","httpPort":80}`, {
    headers: { authorization: 'a' },
  });
  const reader = stream.body?.pipeThrough(new TextDecoderStream()).getReader();
  const nextLine = async () => {
    for (;;) {
      const text = (await reader?.read())?.value?.replaceAll('{}\n', '');
      if (text !== '') return JSON.parse(text ?? 'null');
    }
  };
  expect(await nextLine()).toMatchObject({ routes: [{ app: '/a' }], removed: [], isWhole: true });
  const as = async (authorization: string) => (await ask('GET', PATH, undefined, { authorization })).json;
  expect(await as('a')).toMatchObject({ routes: [{ app: '/a' }], ingresses: [{ name: 'edge-a' }] });
  expect(await as('b')).toMatchObject({ routes: [{ app: '/b', servedBy: [] }], ingresses: [] });
  expect(await as('all')).toMatchObject({ routes: [{ servedBy: ['edge-a'] }, { servedBy: [] }] });
  services.run(app('/b', [], { role: 'b' }));
  services.run(app('/a', ['http://a.test'], { role: 'b' }));
  expect(await nextLine()).toEqual({ routes: [], removed: ['http://a.test'], isWhole: true });
  await reader?.cancel();
});

it.each([
  [{ roles: ['a', 'b'] }, ['no-certificate']],
  [{ roles: ['a'], viewRoles: ['b'] }, []],
  [{ roles: ['a'] }, ['no-ingress']],
] as const)('an ingress of %j without certificates gives role b the problems %j', async (rights, codes) => {
  const { address, services } = await startPort({
    accessControl: {
      approver: createApprover({ hasAccounts: true }),
      authenticate: () => ({ proof: 'token', principal: 'ann', level: 'operate', ...rights }),
    },
  });
  services.run(app('/b', ['https://b.test'], { role: 'b' }));
  const ingress = { name: 'edge', httpsPort: 443, listen: [], certificates: [] };
  await follow({ lookUpAddress: async () => address, ingress }).next();
  const problems = [...readRoutes(services)].flat().flatMap((route) => route.problems);
  expect(problems.map(({ code }) => code)).toEqual(codes);
});

it.each([
  [{}, false, { roles: undefined, holdsRollouts: false }],
  [{}, true, { holdsRollouts: true }],
  [{ level: 'view' }, true, { holdsRollouts: false }],
  [{ level: 'view', isIngress: true }, false, { holdsRollouts: true }],
  [{ roles: ['a'] }, true, { roles: ['a'], holdsRollouts: true }],
  [{ roles: ['a'], viewRoles: ['b'] }, true, { roles: ['a'] }],
  [{ roles: ['a'], viewRoles: ['%'] }, true, { roles: ['a'] }],
] as const)(
  'remembers an ingress of %j that judges (%s) as %j, and its stop',
  async (rights, judgesReleases, known) => {
    const { address, services } = await startPort({
      accessControl: {
        approver: createApprover({ hasAccounts: true }),
        authenticate: () => ({ proof: 'token', principal: 'ann', level: 'operate', ...rights }),
      },
    });
    const ingresses = { markConnected: vi.fn(), markLost: vi.fn() };
    Object.assign(services, { ingresses });
    for (const role of ['a', 'b']) services.run(app(`/${role}`, [`http://${role}.test`], { role }));
    const ingress = { name: 'edge', listen: [], certificates: [], judgesReleases };
    const { next, stop } = follow({ lookUpAddress: async () => address, ingress });
    await next();
    stop.abort();
    await next();
    await vi.waitFor(() => expect(ingresses.markLost).toHaveBeenCalledWith(expect.any(String), 'stopped'), WAIT);
    expect(ingresses.markConnected.mock.calls).toMatchObject([[{ name: 'edge', ...known }]]);
  },
);

it('reports the revision that an ingress has applied, and declares it lost while it applies none', async () => {
  const { address, ask, services } = await startPort();
  let monotonicMs = systemClock.now().monotonicMs;
  const clock = vi.spyOn(systemClock, 'now').mockImplementation(() => ({ monotonicMs, unixMs: Date.now() }));
  onTestFinished(() => clock.mockRestore());
  const lost: unknown[] = [];
  const markLost = vi.fn((id: string, cause: string) => lost.push({ id, loss: { cause } }));
  const ingresses = { acknowledge: vi.fn(), markConnected: vi.fn(), markLost };
  Object.assign(services, { ingresses });
  Object.assign(services.view.ingresses, { lost });
  const renewals = vi.spyOn(routeFeedOf(services), 'renewLease');
  const untilServes = (revision: number) =>
    vi.waitFor(() => expect(ingresses.acknowledge).toHaveBeenLastCalledWith(expect.any(String), revision), WAIT);
  const revise = (routeRevision: number, id?: string) => {
    Object.assign(services.view.ingressWaits, { routeRevision });
    if (id !== undefined) services.run(app(`/${id}`, [`http://${id}.test`]));
  };
  let applied: readonly unknown[] | undefined;
  const ingress = { name: 'edge', listen: [], certificates: [], acknowledges: true };
  const tables = followRoutes(
    { lookUpAddress: async () => address, ingress, appliedTable: () => applied, onError: () => undefined },
    new AbortController().signal,
  );
  onTestFinished(async () => void (await tables.return()));
  const next = async () => (await tables.next()).value ?? undefined;

  applied = await next();
  // This revision changes none of its routes.
  revise(1);
  await untilServes(1);
  revise(2, 'a');
  const second = await next();
  revise(3, 'b');
  await next();
  await untilServes(1);
  applied = second;
  await untilServes(2);

  renewals.mockClear();
  monotonicMs += 20_000;
  await vi.waitFor(() => expect(renewals).toHaveReturnedWith(true), WAIT);
  ingresses.markConnected.mockClear();
  monotonicMs += 20_000;
  const afterLoss = await next();
  expect(markLost.mock.calls).toEqual([[expect.any(String), 'silent']]);
  expect(ingresses.markConnected).not.toHaveBeenCalled();
  applied = afterLoss;
  await untilServes(3);
  expect(ingresses.markConnected.mock.calls).toMatchObject([[{ acknowledges: true }]]);
  expect((await ask('GET', `${PATH}?renew=1&applied=x`)).status).toBe(422);
});

it.each([
  [{}, '127.0.0.1'],
  [{ 'x-forwarded-for': '192.0.2.1' }, undefined],
])('records for the probes only the address from which an ingress has connected: %j', async (headers, address) => {
  const { services, url } = await startPort();
  const ingresses = { markConnected: vi.fn(), markLost: vi.fn() };
  Object.assign(services, { ingresses });
  const stream = await fetch(`${url}${PATH}?watch&ingress={"name":"edge","address":"192.0.2.2"}`, { headers });
  await vi.waitFor(() => expect(ingresses.markConnected).toHaveBeenCalled(), WAIT);
  expect(ingresses.markConnected.mock.calls[0]?.[0].address).toBe(address);
  await stream.body?.cancel();
});

it('refuses an invalid announcement, and lets the client give up', async () => {
  const { address, ask } = await startPort();
  for (const text of ['edge', 'null', '{"name":"a\\u001b"}', '{"name":"a","httpPort":70000}'])
    expect((await ask('GET', `${PATH}?watch&ingress=${encodeURIComponent(text)}`)).status).toBe(422);
  const onError = (error: unknown) => {
    throw error;
  };
  const options = {
    lookUpAddress: async () => address,
    ingress: { name: 'a b', listen: [], certificates: [] },
    onError,
  };
  await expect(followRoutes(options, new AbortController().signal).next()).rejects.toThrow('"ingress.name" is invalid');
});

it('discards the partial table of a scheduler that falls silent, and reads a large one from its successor', async () => {
  const silent = createServer((_, response) => response.write('{"routes":[{"key":"partial","backends":[]}]}\n'));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void silent.close());
  const { address, services } = await startPort();
  for (let n = 0; n < 110; n++)
    services.run(
      app(
        `/a${n}`,
        Array.from({ length: 20 }, (_, i) => ({ listen: 1 + n * 20 + i })),
      ),
    );
  const addresses = [{ ...address, port: (silent.address() as AddressInfo).port }, undefined];
  const { errors, next } = follow({ lookUpAddress: async () => (addresses.length > 0 ? addresses.shift() : address) });
  expect(await next()).toHaveLength(2_200);
  expect(errors.join()).toMatch(/route feed timed out.*the built-in scheduler is not running/);
});
