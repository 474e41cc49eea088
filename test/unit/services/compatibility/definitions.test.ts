// Definitions that Marathon accepts, and what they mean there.
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { extractDefinitions } from '../../../../src/cli/tools/import/extract-definitions.js';
import { planImport, splitIntoDeployments } from '../../../../src/cli/tools/import/import-plan.js';
import type { ReadAppOptions } from '../../../../src/services/formats/marathon/read-app.js';
import { readGroup } from '../../../../src/services/formats/marathon/read-group.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { serializeApp } from '../../../../src/services/formats/marathon/write-app.js';
import { writePod } from '../../../../src/services/formats/marathon/write-pod.js';
import { parseDefinitions } from '../../../../src/services/formats/parse-definitions.js';
import { valueMeetsConstraint } from '../../../../src/services/placement/fixed-constraints.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { needsNewTasks } from '../../../../src/services/spec/configuration.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { ServicesSimulation } from '../../../sim/services/services-simulation.js';
import { startPort } from '../http/fixture.js';
import { demandOf, matchOffers, offerOf, passInput } from '../placement/small-cluster.js';
import type { Json } from './rows.js';

const app = (keys: Json = {}): Json => ({ id: '/web', cmd: 'serve', ...keys });
const pod = (container: Json, keys: Json = {}): Json => ({
  id: '/pod',
  containers: [{ name: 'main', resources: {}, exec: { command: { shell: 'serve' } }, ...container }],
  ...keys,
});
const inOverlay = (...portMappings: Json[]) =>
  app({ networks: [{ name: 'overlay' }], container: { type: 'MESOS', portMappings } });
const NO_GROUPS = { apps: new Map(), groups: new Map() };

function read(json: Json, options: Partial<ReadAppOptions> = {}): AppSpec {
  const spec = readAppOrPod(json, { isPartial: false, ...options });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

/** The agent has one port, 31000. */
function launch(spec: AppSpec) {
  const { placed } = matchOffers(passInput([demandOf(spec, 1)], [offerOf('a', { ports: [31_000, 31_000] })]));
  return assertPresent(placed[0], 'the offer fits');
}

function environmentOf(spec: AppSpec) {
  const variables = launch(spec).task.command?.environment?.variables ?? [];
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}

function fileWarnings(json: Json): string[] {
  const warnings: string[] = [];
  parseDefinitions(JSON.stringify(json), 'web.json', (warning) => warnings.push(warning));
  return warnings;
}

describe('groups', () => {
  const service = { id: 'service', dependencies: ['../database'], apps: [app({ id: 'web' })] };
  const product = { id: '/product', groups: [service] };
  const resolved = { dependencies: ['/product/database'] };

  it('resolves a relative dependency against the group itself in the API', () => {
    const { groups } = readGroup(product, '/', NO_GROUPS) as { groups: ReadonlyMap<string, unknown> };
    expect(groups.get('/product/service')).toMatchObject(resolved);
  });

  it('resolves a relative dependency against the group itself in files and imports', () => {
    expect(parseDefinitions(JSON.stringify(product), 'f')[0]?.json).toMatchObject(resolved);
    expect(extractDefinitions(product, 'f')[0]).toMatchObject(resolved);
  });

  it('warns about a dependency that was probably meant as a sibling', () => {
    expect(fileWarnings({ ...service, dependencies: ['database'] }).join()).toContain('"../database"');
  });

  it('accepts an app that is listed twice with the same definition', () => {
    expect(readGroup({ apps: [app(), app()] }, '/', NO_GROUPS).kind).toBe('tree');
    expect(readGroup({ apps: [app(), app({ mem: 1 })] }, '/', NO_GROUPS).kind).toBe('rule');
  });

  it('accepts its own response in a PUT, unless the group has changed since', async () => {
    const { ask } = await startPort();
    await ask('POST', '/v2/groups', product);
    const { json } = await ask('GET', '/v2/groups/product');
    const { status, headers } = await ask('PUT', '/v2/groups/product', json);
    expect([status, headers.get('warning')]).toEqual([200, null]);
    await ask('PUT', '/v2/apps/product/service/web', { mem: 1 });
    expect((await ask('PUT', '/v2/groups/product', json)).status).toBe(422);
  });
});

describe('values that Marathon accepts', () => {
  it('reads enumerations in any case and returns the canonical one', () => {
    const definition = (spell: (word: string) => string) =>
      app({
        killSelection: spell('OLDEST_FIRST'),
        unreachableStrategy: spell('disabled'),
        networks: [{ mode: spell('host') }],
        portDefinitions: [{ name: 'http-api', protocol: spell('udp,tcp') }],
        healthChecks: [{ protocol: spell('MESOS_HTTP'), ipProtocol: spell('IPv4') }],
        readinessChecks: [{ protocol: spell('HTTPS') }],
        container: {
          type: spell('MESOS'),
          linuxInfo: { ipcInfo: { mode: spell('PRIVATE') } },
          volumes: [{ containerPath: 'data', mode: spell('RW'), persistent: { size: 1, type: spell('root') } }],
        },
      });
    expect(serializeApp(read(definition((word) => word.toLowerCase())))).toMatchObject(definition(String));
    expect(serializeApp(read(definition((word) => word.toUpperCase())))).toMatchObject(definition(String));
    expect(read(pod({ image: { kind: 'docker', id: 'web' } })).pod?.containers[0]?.image?.kind).toBe('DOCKER');
  });

  it('publishes any endpoint protocol, and maps the port as TCP', () => {
    const endpoints = [{ name: 'site', protocol: ['http', 'grpc'] }];
    const spec = read(pod({ endpoints }, { networks: [{ mode: 'container/bridge' }] }));
    const { group, task } = launch(spec);
    expect(writePod(spec)).toMatchObject({ containers: [{ endpoints }] });
    expect(task.discovery?.ports?.ports).toMatchObject([{ protocol: 'http' }, { protocol: 'grpc' }]);
    expect(group?.executor.container?.network_infos?.[0]?.port_mappings).toMatchObject([{ protocol: 'tcp' }]);
  });

  it.each([
    app({ cpus: 0, mem: 0, portDefinitions: [] }),
    app({ cpus: 0.0001, mem: 0, portDefinitions: [] }),
    pod({ resources: { cpus: 0, mem: 0 } }),
  ])('launches a task with the smallest CPU share for %j', (json) => {
    expect(launch(read(json)).task.resources).toMatchObject([{ name: 'cpus', scalar: { value: 0.001 } }]);
  });

  it('treats an empty user as no user', () => {
    const defaults = { user: 'team' };
    expect(launch(read(app({ user: '' }))).task.command).not.toHaveProperty('user');
    expect(launch(read(pod({ user: '' }), { defaults })).task.command?.user).toBe('team');
    expect(read({ user: '' }, { defaults, isPartial: true, existing: read(app({ user: 'www' })) }).user).toBe('team');
  });

  it('treats empty lists of replaced keys as absent', () => {
    const container = { docker: { image: 'web', network: 'BRIDGE' } };
    expect(read(app({ networks: [], container })).networks).toEqual([{ mode: 'container/bridge' }]);
    expect(read({ uris: [] }, { isPartial: true, existing: read(app({ uris: ['/a'] })) }).fetch).toHaveLength(1);
  });

  it('adds the slash that an agent requires to the path of a check', () => {
    const healthChecks = [{ protocol: 'MESOS_HTTP', path: 'health' }];
    const { task } = launch(read(app({ healthChecks, check: { http: { path: 'up' } } })));
    expect([task.health_check?.http?.path, task.check?.http?.path]).toEqual(['/health', '/up']);
  });

  it('makes an app with two COMMAND health checks ready when the first one passes', () => {
    const healthChecks = ['first', 'second'].map((value) => ({ protocol: 'COMMAND', command: { value } }));
    const spec = read(app({ healthChecks }));
    expect(launch(spec).task.health_check?.command?.value).toBe('first');
    const world = new ServicesSimulation();
    world.cluster.addAgent('a', 1);
    world.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn: null }], force: false });
    world.advance(1_000);
    for (const id of world.cluster.tasks.keys()) world.cluster.update(id, 'TASK_RUNNING', { healthy: true });
    world.settle();
    expect(world.core.view.hasReadyInstance(spec.id)).toBe(true);
  });

  it('returns the empty lists and defaults that Marathon returns', () => {
    const volumes = [{ containerPath: 'data', persistent: { size: 1 } }];
    const container = { type: 'MESOS', docker: { image: 'web' }, volumes };
    const written = serializeApp(read({ ...inOverlay(), container, check: { http: {} } }));
    expect(written).toHaveProperty('container.docker.parameters', []);
    expect(written).toHaveProperty('container.portMappings.0.labels', {});
    expect(written).toHaveProperty('container.volumes.0.persistent.constraints', []);
    expect(written).toHaveProperty('check.http.scheme', 'HTTP');
  });
});

describe('Java patterns in LIKE', () => {
  it.each([
    ['^(?!gpu).*', 'no-gpu', 'gpu-1'],
    ['(?!(a|b)$)(?=.*[)1]).+', 'a1', 'a2'],
    ['(?i)^(?!gpu)[a-z]+', 'CPU', 'GPU'],
    ['^((?!gpu).)*$', 'cpu-1', 'no-gpu'],
    ['(?!a).|ab', 'ab', 'a'],
    ['.*(?<!-old)', 'r-new', 'r-old'],
    ['\\p{Alpha}+[\\p{Digit}-]', 'rack1', '11'],
  ])('%s matches %s and not %s', (pattern, good, bad) => {
    const constraint = assertPresent(
      read(app({ constraints: [['kind', 'LIKE', pattern]] })).constraints[0],
      'it has one',
    );
    expect([valueMeetsConstraint(constraint, good), valueMeetsConstraint(constraint, bad)]).toEqual([true, false]);
  });

  it.each(['(a)\\1', 'a++', 'a(?!b).', '(?!a', '(?!a)*b'])('refuses %s and names what is unsupported', (pattern) => {
    expect(() => read(app({ constraints: [['kind', 'LIKE', pattern]] }))).toThrow(/backreferences/);
  });
});

describe('PORT and PORTS', () => {
  const inner = { containerPort: 8099, name: 'inner' };

  it('hold only host ports', () => {
    const mixed = environmentOf(read(inOverlay(inner, { containerPort: 9000, hostPort: 0 })));
    expect(mixed).toMatchObject({ PORT: '31000', PORTS: '31000', PORT0: '8099', PORT1: '31000', PORT_INNER: '8099' });
    const { PORT, PORTS } = environmentOf(read(inOverlay(inner)));
    expect([PORT, PORTS]).toEqual([undefined, '']);
  });

  it('list a container port that was picked at launch after the host ports', () => {
    const { PORT0, PORTS } = environmentOf(read(inOverlay({ containerPort: 0 }, { hostPort: 0 })));
    expect(PORTS).toBe(`31000,${PORT0}`);
  });

  it('keep their values in an app that an earlier release stored, which a redeployment does not restart', () => {
    const { listsHostPortsOnly: _, ...existing } = read(inOverlay(inner));
    const redeployed = read(inOverlay(inner), { existing });
    expect(needsNewTasks(existing, redeployed)).toBe(false);
    expect(environmentOf(redeployed)).toMatchObject({ PORT: '8099', PORTS: '8099' });
  });
});

describe('warnings', () => {
  const labels = { VIP_0: '/orders:5432' };
  const command = { protocol: 'COMMAND', command: { value: 'true' } };

  it.each([
    ['maintainer', app({ maintainer: 'shop' })],
    ['storeUrls', app({ storeUrls: ['/a'] })],
    ['name', app({ name: 'Web' })],
    ['container.docker.tag', app({ container: { docker: { image: 'web', tag: '1' } } })],
    ['portDefinitions.0.labels.VIP_0', app({ portDefinitions: [{ labels }] })],
    ['container.portMappings.0.labels.VIP_0', inOverlay({ labels })],
    ['env.DB', app({ env: { DB: 'orders.marathon.l4lb.thisdcos.directory:5432' } })],
    ['env.a=b', app({ env: { 'a=b': '1' } })],
    ['uris.0', app({ uris: [''] })],
    ['healthChecks.1', app({ healthChecks: [{ protocol: 'MESOS_TCP' }, command] })],
    ['healthChecks.0.path', app({ healthChecks: [{ protocol: 'TCP', path: '/health' }] })],
    ['healthChecks.0.delaySeconds', app({ healthChecks: [{ delaySeconds: 90 }] })],
    ['container.portMappings', app({ container: { type: 'MESOS', portMappings: [{ containerPort: 80 }] } })],
    ['requirePorts', { ...inOverlay(), requirePorts: true }],
    ['constraints.0', app({ constraints: [['rack', 'LIKE', '[a-z&&[^b]]']] })],
    ['containers.0.endpoints.0.labels.VIP_0', pod({ endpoints: [{ name: 'db', labels }] })],
    ['containers.0.endpoints.0.containerPort', pod({ endpoints: [{ name: 'db', containerPort: 80 }] })],
  ])('about %s reach API clients, app deploy and app import', async (key, json) => {
    const { ask } = await startPort();
    const { status, headers } = await ask('POST', 'containers' in json ? '/v2/pods' : '/v2/apps', json);
    expect([status, headers.get('warning')]).toEqual([201, expect.stringContaining(`299 - "${key}: `)]);
    expect(fileWarnings(json)).toEqual([expect.stringMatching(`^web.json line 1, column \\d+: ${key}: `)]);
    const cluster = { apps: [], groups: [], jobs: [], defaultUser: 'root', nowMs: 0 };
    expect(extractDefinitions(json, 'f').flatMap((found) => planImport(found, cluster).notes)).toContainEqual(
      expect.stringContaining(key),
    );
  });

  const client = { networks: [{ mode: 'container/bridge' }], env: { DB: 'orders.marathon.l4lb.thisdcos.directory' } };
  it.each([
    [[], client],
    [['only on the bridge'], { env: client.env }],
    [['Docker Engine'], { ...client, container: { type: 'DOCKER', docker: { image: 'web' } } }],
    [['other than NAME'], { ...client, env: { DB: 'broker.kafka.l4lb.thisdcos.directory' } }],
    [['only tasks of role shop'], { role: 'shop', portDefinitions: [{ labels }] }],
    [['malformed'], { portDefinitions: [{ labels: { VIP_0: '127.0.0.1:80' } }] }],
    [['not published'], { ...inOverlay({ labels }), networks: [{ mode: 'container', name: 'bridge' }] }],
  ])('about VIPs are %j for %j', (texts, fields) => {
    expect(fileWarnings(app(fields))).toEqual(texts.map((text) => expect.stringContaining(text)));
  });

  it.each([
    ['/v2/apps/web', app({ owner: 'a' }), 'owner'],
    ['/v2/apps', [app({ owner: 'a' })], '0.owner'],
    ['/v2/groups', { apps: [app({ owner: 'a' })] }, 'apps.0.owner'],
    ['/v2/groups?dryRun=true', { owner: 'a' }, 'owner'],
  ])('are returned by PUT %s', async (path, body, key) => {
    const { headers } = await (await startPort()).ask('PUT', path, body);
    expect(headers.get('warning')).toBe(`299 - "${key}: this key is unknown and is ignored"`);
  });

  it('fit into a header however many and unusual the keys are', async () => {
    const keys = Array.from({ length: 100 }, (_, i) => [`${i}"größe\n€`.repeat(100), 1]);
    const { status, headers } = await (await startPort()).ask('POST', '/v2/apps', app(Object.fromEntries(keys)));
    expect([status, headers.get('warning')]).toEqual([201, expect.stringMatching(/^.{1,3000}92 more warnings"$/)]);
  });

  it('are given for an unknown key of a job in a file', () => {
    expect(fileWarnings({ id: 'job', run: { cmd: 'true' }, owner: 'a' })).toEqual([expect.stringContaining('owner: ')]);
  });

  it('are not given for status keys or short forms', () => {
    expect(fileWarnings(app({ tasksRunning: 1, deployments: [{ id: 'd' }] }))).toEqual([]);
    expect(fileWarnings({ id: '/', pods: [{ id: '/pod', status: 'STABLE', spec: pod({}) }] })).toEqual([]);
    expect(fileWarnings(app({ image: 'web', ports: { http: 80 }, health: { http: '/' } }))).toEqual([]);
  });
});

it('imports apps with secrets and their dependents in a second deployment', () => {
  const definitions = [
    app({ id: '/proxy', dependencies: ['/shop/web'] }),
    app({ id: '/shop/web' }),
    app({ id: '/data/db', secrets: { pw: { source: 'db' } }, env: { PW: { secret: 'pw' } }, dependencies: ['/plain'] }),
    app({ id: '/plain' }),
  ];
  const present = { apps: [], groups: [], jobs: [], defaultUser: 'root', nowMs: 0 };
  const items = extractDefinitions(definitions, 'file').map((one) => planImport(one, present));
  const deployments = splitIntoDeployments(items, [{ id: '/shop', dependencies: ['/data'] }]);
  expect(deployments.map((apps) => apps.map(({ id }) => id))).toEqual([
    ['/plain'],
    ['/data/db', '/shop/web', '/proxy'],
  ]);
});

it.each([
  ['/a', [['/a', '/c'], ['/b'], ['/big'], ['/stopped']]],
  ['/b', [['/a'], ['/b', '/c'], ['/big'], ['/stopped']]],
  ['/stopped', [['/a'], ['/b'], ['/c'], ['/big'], ['/stopped']]],
])('imports each app separately unless a dependency, here on %s, connects running ones', (needed, expected) => {
  const definitions = [
    app({ id: '/a', role: 'shop' }),
    app({ id: '/b', role: 'blog' }),
    app({ id: '/c', role: 'shop', dependencies: [needed] }),
    app({ id: '/big', role: 'shop', cpus: 64 }),
    app({ id: '/stopped', role: 'shop', instances: 0 }),
  ];
  const present = { apps: [], groups: [], jobs: [], defaultUser: 'root', nowMs: 0 };
  const items = extractDefinitions(definitions, 'file').map((one) => planImport(one, present));
  expect(splitIntoDeployments(items, []).map((apps) => apps.map(({ id }) => id))).toEqual(expected);
});

it.each([
  ['HAPROXY_0_AUTH', {}, true],
  ['HAPROXY_0_AUTH', { portIndex: 0 }, true],
  ['HAPROXY_0_AUTH', { portIndex: 1 }, false],
  ['HAPROXY_0_AUTH', { middlewares: ['login'] }, false],
  ['HAPROXY_0_VHOST', {}, false],
  ['AUTH', {}, false],
])('warns that the label %s does not protect a route with %j: %s', (name, route, warns) => {
  const existing = read(app({ ports: [0, 0], routes: [{ url: 'http://a.test', ...route }] }));
  const paths: unknown[] = [];
  read(
    { id: '/web', labels: { [name]: 'x' } },
    { existing, isPartial: true, onWarnings: (warnings) => paths.push(...warnings.map(({ at }) => at)) },
  );
  expect(paths).toEqual(warns ? [['labels', name]] : []);
});
