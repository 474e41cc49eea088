/** Tests `routes`, `scope`, `aliases` and VIP labels in requests, files and flags. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import type { AppDefinitionInput } from '../../../../src/cli/workloads/app/app-request.js';
import { drainSecondsOf } from '../../../../src/services/core/decisions/draining.js';
import type { ReadAppOptions } from '../../../../src/services/formats/marathon/read-app.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { writePod } from '../../../../src/services/formats/marathon/write-pod.js';
import { readJob } from '../../../../src/services/formats/metronome/read-job.js';
import { writeMetronomeJob } from '../../../../src/services/formats/metronome/write-job.js';
import { parseDefinitions } from '../../../../src/services/formats/parse-definitions.js';
import type { JobSpec } from '../../../../src/services/spec/job-spec.js';
import { routesOf } from '../../../../src/services/spec/network/routes.js';
import { keepServicePorts } from '../../../../src/services/spec/network/service-ports.js';
import { vipsOf } from '../../../../src/services/spec/network/vips.js';
import { newFeaturesOfApp, newFeaturesOfJob } from '../../../../src/services/spec/rules/definition-features.js';
import { isSpecErrors, type SpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { reportOf } from '../../apps/fixtures.js';
import { specOfAppRun, specOfAppSet, specOfJobFlags } from '../../apps/flag-specs.js';
import { planOf } from '../../apps/plan-fixture.js';
import { startSimulatedPort } from '../http/simulated-port.js';

const BRIDGE = [{ mode: 'container/bridge' }];
const portDefinitions = [
  { name: 'dns', port: 53, protocol: 'udp' },
  { name: 'http', port: 80 },
  { name: 'admin', port: 90 },
];
const WEB = { id: '/web', cmd: 'serve', portDefinitions, requirePorts: true };
const KEYS = { routes: [{ url: 'https://a.test', port: 'admin' }], scope: 'shop', aliases: ['www'] };
const INPUT = { words: ['serve'], env: [], role: '*' };

function valid<Spec>(spec: Spec | SpecErrors): Spec {
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

const sent = (json: object) => JSON.parse(JSON.stringify(json));
const read = (json: object, options: Partial<ReadAppOptions> = {}) =>
  valid(readAppOrPod(sent(json), { isPartial: false, ...options }));
const app = (keys: object) => read({ ...WEB, ...keys });
const pod = (endpoint: object, keys: object = {}) =>
  read({
    id: '/pod',
    containers: [{ name: 'a' }, endpoint].map((one, i) => ({
      name: `c${i}`,
      resources: {},
      image: { id: 'web' },
      endpoints: [one],
    })),
    ...keys,
  });

function plan(before: object, file: object) {
  const definition = assertPresent(parseDefinitions(JSON.stringify(file), 'web.yaml')[0], 'the file has an app');
  return planOf(definition.json, { app: reportOf(before) });
}

function warningsOf(keys: object): readonly string[] {
  const found: string[] = [];
  read({ ...WEB, ...keys }, { onWarnings: (warnings) => found.push(...warnings.map(({ why }) => why)) });
  return found;
}

describe('routes', () => {
  it.each([
    ['HTTPS://Shop.Example.com./Api/', 'https://shop.example.com/Api'],
    ['http://*.Bücher.test/', 'http://*.xn--bcher-kva.test'],
    ['http://*', 'http://*'],
    ['http://10.0.0.1/.well-known/a_b', 'http://10.0.0.1/.well-known/a_b'],
  ])('stores %s as %s', (given, url) => {
    expect(app({ routes: [given] }).routes).toEqual([{ url }]);
  });

  it('selects the first TCP port, or a port by name, number or index', () => {
    const admin = { url: 'http://a.test/x', port: 'admin', strip_path: true, middlewares: ['office-only'] };
    const routes = ['https://a.test', admin, { listen: 1, port: 90 }, { listen: 2, portIndex: 2 }];
    expect(routesOf(app({ routes }))).toMatchObject([
      { scheme: 'https', host: 'a.test', path: '', portIndex: 1, stripPath: false },
      { key: 'http://a.test/x', portIndex: 2, stripPath: true, middlewares: ['office-only'] },
      { key: 'tcp://:1', portIndex: 2 },
      { key: 'tcp://:2', portIndex: 2 },
    ]);
  });

  it.each(['`', '{{', ' ', '\t', '\n', '"', '\\', '%60', '*', '\uff40', '\u202e'])('refuses %j everywhere', (text) => {
    expect(() => app({ routes: [`http://a${text}b.test`] })).toThrow('the host of a route');
    expect(() => app({ routes: [`http://a.test/a${text}`] })).toThrow('the path of a route');
    expect(() => app({ routes: [{ url: 'http://a', middlewares: [`a${text}`] }] })).toThrow('a middleware name');
  });

  it.each<[unknown, string]>([
    ['a.test', 'must start with http://'],
    ['http://a.test?x=1', 'remove the query'],
    ['http://a.test/#x', 'remove the query or fragment'],
    ['http://ann@a.test', 'user or password'],
    ['http://a.test:80', '--http-port'],
    ['http://', 'the host'],
    ['http://8080', 'the host'],
    ['http://a..test', 'the host'],
    ['http://a.test/x/..', 'segment'],
    ['http://a.test//x', 'segment'],
    [['http://a.test', 'http://A.test/'], 'listed twice'],
    [Array.from({ length: 21 }, (_, i) => ({ listen: i + 1 })), 'at most 20 routes'],
    [{ url: 'http://a.test', port: 'web' }, 'http or admin'],
    [{ url: 'http://a.test', port: 'dns' }, 'choose a TCP port'],
    [{ url: 'http://a.test', middlewares: ['auth@file'] }, '@provider'],
    [{ url: 'http://a.test', middleware: ['auth'] }, 'Did you mean'],
    [{ url: 'http://a.test', listen: 1 }, 'exactly one'],
    [{ url: 'http://a.test', middlewares: ['mesoctl-retry'] }, 'reserved'],
    [{ url: 'http://a.test', middlewares: ['retry', 'retry'] }, 'only once'],
    [{ listen: 1, middlewares: ['auth'] }, 'plain TCP'],
    [{ listen: 0 }, '1 or more'],
  ])('refuses %j', (routes, why) => {
    expect(() => app({ routes: [routes].flat() })).toThrow(why);
  });

  it("refers to a pod's endpoints, and survives a PUT of the pod", () => {
    const existing = pod({ name: 'b' }, { routes: [{ listen: 1, port: 'b' }] });
    expect(writePod(existing)).not.toHaveProperty('routes');
    expect(routesOf(read(writePod(existing), { existing }))).toMatchObject([{ portIndex: 1 }]);
  });
});

describe('a scope', () => {
  it('selects the bridge, turns host ports into container ports, and adds no default port', () => {
    const { container, networks } = app({ scope: 'shop' });
    expect([networks, container?.portMappings?.map((one) => one.containerPort)]).toEqual([BRIDGE, [53, 80, 90]]);
    expect(app({ scope: 'shop', portDefinitions: undefined }).container?.portMappings).toEqual([]);
    expect(warningsOf({ scope: 'shop' })).toEqual([]);
    expect(warningsOf({ scope: 'shop', requirePorts: false })).toEqual([expect.stringContaining('fixed number')]);
  });

  it.each([
    [{ scope: 'a b' }, 'a scope name'],
    [{ networks: [{ mode: 'host' }] }, 'needs the bridge'],
    [{ networks: [{ name: 'overlay' }] }, 'needs the bridge'],
    [{ container: { docker: { image: 'web' } } }, 'type MESOS'],
    [{ executor: '/bin/own' }, 'custom executor'],
    [{ aliases: ['a\nb'] }, 'must be a host name'],
    [{ aliases: ['10.0.0.1'] }, 'must be a host name'],
    [{ aliases: ['LocalHost'] }, 'choose another'],
    [{ aliases: ['a'], scope: null }, '--scope'],
  ])('refuses %j', (keys, why) => {
    expect(() => app({ scope: 'shop', ...keys })).toThrow(why);
  });

  it('is refused for a pod', () => {
    expect(() => pod({ name: 'b' }, { scope: 'shop' })).toThrow('a pod cannot join a scope');
  });

  it("is set and removed by a job's flags, and is hidden from Metronome's clients", () => {
    const job = (json: object, before?: JobSpec) => valid(readJob(sent({ id: 'j', ...json }), {}, before?.run));
    const set = (spec: JobSpec | string, scope?: string) => specOfJobFlags(spec, { ...INPUT, scope });
    const spec = set('j', 'shop');
    expect([spec.run.scope, spec.run.networks, newFeaturesOfJob(spec)]).toEqual(['shop', BRIDGE, ['scope']]);
    expect(JSON.stringify(writeMetronomeJob(spec))).not.toContain('shop');
    expect(job(writeMetronomeJob(spec), spec)).toEqual(spec);
    expect(set(set('j'), 'shop')).toEqual(spec);
    expect(set(spec, '').run.scope).toBeUndefined();
  });
});

it("hides the keys from Marathon's clients, keeps them in a PUT, and changes routes in place", async () => {
  const { ask, world } = await startSimulatedPort();
  const stored = () => world.core.view.apps.get('/web');
  expect((await ask('POST', '/v2/apps', { ...WEB, ...KEYS, instances: 0 })).status).toBe(201);
  const { lastConfigChangeAt } = assertPresent(stored(), 'it was created');
  world.advance(1_000);
  const { version: _, ...shown } = (await ask('GET', '/v2/apps/web')).json.app;
  expect(Object.keys(KEYS).filter((key) => key in shown)).toEqual([]);
  for (const isPartial of [true, false]) {
    expect((await ask('PUT', `/v2/apps/web?force=true&partialUpdate=${isPartial}`, shown)).status).toBe(200);
    expect(stored()).toMatchObject({ spec: KEYS, lastConfigChangeAt });
  }
  for (const route of ['http://a`', { listen: 'x' }])
    expect((await ask('PUT', '/v2/apps/web?force=true', { routes: [route] })).status).toBe(422);
  await ask('PUT', '/v2/apps/web?force=true', { routes: [{ listen: 1 }], aliases: ['x'] });
  expect(stored()).toMatchObject({ spec: { routes: [{ listen: 1 }], aliases: ['x'] }, lastConfigChangeAt });
});

it('needs current masters for routes and scopes, and drains even an app that stops first', () => {
  expect(newFeaturesOfApp(app(KEYS))).toEqual(['routes', 'scope']);
  const upgradeStrategy = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
  const cases = [
    {},
    { routes: KEYS.routes },
    { scope: 'a' },
    { scope: 'a', portDefinitions: [] },
    { ...KEYS, rollout: { drainSeconds: 1 } },
  ];
  expect(cases.map((keys) => drainSecondsOf(app({ upgradeStrategy, ...keys })))).toEqual([0, 5, 5, 0, 1]);
});

it('describes a deployment, in which an omitted key is removed', () => {
  const before = { ...WEB, ...KEYS };
  expect(plan(before, app(KEYS)).change).toBe('none');
  expect(plan(before, { ...WEB, scope: 'shop', routes: [{ listen: 1 }] }).summary).toBe(
    'aliases -www, routes -https://a.test (port admin) +tcp://:1. Nothing restarts.',
  );
  expect(plan(before, { ...before, scope: 'other' }).summary).toMatch(/^scope shop -> other\. Restarts/);
  expect(plan(before, WEB).spec).toEqual(app({}));
});

describe('flags', () => {
  const run = (input: Partial<AppDefinitionInput>) => specOfAppRun('web', { ...INPUT, ...input });
  const set = specOfAppSet;

  it('app run sets routes, a scope and aliases', () => {
    const input = { ports: ['http:80'], route: ['http://a.test', 'tcp://:81'], scope: 'shop', alias: ['My_Db.local'] };
    expect(run(input)).toMatchObject({
      routes: [{ url: 'http://a.test' }, { listen: 81 }],
      aliases: ['my_db.local'],
      container: { portMappings: [{ name: 'http', containerPort: 80 }] },
    });
    expect(() => run({ route: ['http://a.test'] })).toThrow('--port or --publish');
    expect(() => run({ route: ['a.test'] })).toThrow('--route');
    expect(() => run({ scope: 'shop', networks: ['host'] })).toThrow('remove --network host');
  });

  it('app set adds and removes them, and keeps the options of a route', () => {
    const spec = app(KEYS);
    expect(set(spec, { route: ['https://a.test/', 'tcp://:1'] }).routes).toEqual([...KEYS.routes, { listen: 1 }]);
    expect(set(spec, { route: ['https://A.test-'], alias: ['www-', 'b'] })).toEqual(
      app({ scope: 'shop', aliases: ['b'] }),
    );
    expect(set(spec, { scope: '' })).toEqual({ ...spec, scope: undefined, aliases: undefined });
    expect(set(app({}), { scope: 'shop' })).toEqual(keepServicePorts(app({ scope: 'shop' }), app({})));
  });
});

describe('VIP labels', () => {
  it.each([
    ['/orders:5432', { name: 'orders', port: 5432 }],
    ['Orders:1', { name: 'orders', port: 1 }],
    ['/shop/db:80', { name: 'shopdb', port: 80 }],
    ['/_my_db.eu:80', { name: 'my-db.eu', port: 80 }],
    ['1.2.3.4:80', { address: '1.2.3.4', port: 80 }],
  ])('reads %s from apps and pods', (value, vip) => {
    const port = { name: 'b', labels: { VIP_0: value, other: 'a:1' } };
    for (const spec of [app({ portDefinitions: [{}, port] }), pod(port)])
      expect(vipsOf(spec)).toEqual([{ ...vip, portIndex: 1 }]);
  });

  it.each(['/orders', '/:80', 'a:0', 'a:65536', 'a b:80', '1.2.3.256:80'])('only warns about %s', (value) => {
    const keys = { portDefinitions: [{ labels: { VIP_0: value } }] };
    expect([vipsOf(app(keys)), warningsOf(keys)]).toEqual([[], [expect.stringContaining('malformed')]]);
  });
});
