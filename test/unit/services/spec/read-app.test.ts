import { describe, expect, test } from 'vitest';
import { type ReadAppOptions, readApp } from '../../../../src/services/formats/marathon/read-app.js';
import { serializeApp } from '../../../../src/services/formats/marathon/write-app.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

function read(json: unknown, options: Partial<ReadAppOptions> = {}): AppSpec {
  const app = readApp(json, { isPartial: true, ...options });
  if (isSpecErrors(app)) throw new Error(JSON.stringify(app.details));
  return app;
}

/** Returns each validation error as `/path: message`. */
function validationErrors(json: unknown, options: Partial<ReadAppOptions> = {}): string[] {
  const app = readApp(json, { isPartial: true, ...options });
  return isSpecErrors(app) ? app.details.map(({ errors, path }) => `${path}: ${errors.join('; ')}`) : [];
}

const web = { id: '/shop/web', cmd: './serve' };

describe('defaults', () => {
  test("omitted keys get Marathon's defaults", () => {
    expect(read(web)).toMatchObject({
      id: '/shop/web',
      instances: 1,
      cpus: 1,
      mem: 128,
      disk: 0,
      gpus: 0,
      role: '*',
      networks: [{ mode: 'host' }],
      portDefinitions: [{ port: 0, protocol: 'tcp', name: 'default' }],
      requirePorts: false,
      backoffSeconds: 1,
      backoffFactor: 1.15,
      maxLaunchDelaySeconds: 300,
      upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
      killSelection: 'YOUNGEST_FIRST',
      unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
    });
  });

  test('labels and env keep arbitrary keys and values unchanged', () => {
    const texts = '{"__proto__": "a", "toString": "b", "\u00fc \\"\\u202e\\n": "\\u001b[2J"}';
    const app = read({ ...web, labels: JSON.parse(texts), env: JSON.parse(texts) });
    const written = JSON.parse(JSON.stringify(serializeApp(app)));
    for (const part of [written.labels, written.env])
      expect(JSON.stringify(part)).toBe(JSON.stringify(JSON.parse(texts)));
    expect(validationErrors({ ...web, labels: JSON.parse('{"__proto__": 1}') })).toEqual([
      '/labels/__proto__: must be text',
    ]);
  });

  test('null is treated as absent and unknown keys are ignored', () => {
    expect(read({ ...web, args: null, user: null, container: null, comment: 'x' })).toEqual(read(web));
  });

  test('a health check defaults to the first port, and a COMMAND check has no port', () => {
    const [http, command] = read({
      ...web,
      healthChecks: [{ path: '/' }, { protocol: 'COMMAND', command: { value: 'true' }, portIndex: 0 }],
    }).healthChecks;
    expect(http).toMatchObject({ protocol: 'HTTP', portIndex: 0, gracePeriodSeconds: 300, intervalSeconds: 60 });
    expect(command?.portIndex).toBeUndefined();
  });

  test('each port mapping on a bridge gets a host port', () => {
    const { container, portDefinitions } = read({
      id: 'web',
      networks: [{ mode: 'container/bridge' }],
      container: { docker: { image: 'nginx' }, portMappings: [{ containerPort: 80 }] },
    });
    expect(container?.portMappings).toEqual([{ containerPort: 80, hostPort: 0, servicePort: 0, protocol: 'tcp' }]);
    expect(portDefinitions).toEqual([]);
  });

  test('a container network adds a default container', () => {
    expect(read({ ...web, networks: [{ mode: 'container', name: 'dmz' }] }).container).toMatchObject({
      type: 'MESOS',
      portMappings: [{ containerPort: 0, name: 'default' }],
    });
  });
});

describe('deprecated keys', () => {
  test('ports and uris become portDefinitions and fetch', () => {
    const app = read({ ...web, ports: [0, 8080], uris: ['http://x/a.tar.gz?v=1', 'http://x/run'] });
    expect(app.portDefinitions.map(({ port }) => port)).toEqual([0, 8080]);
    expect(app.fetch.map(({ extract }) => extract)).toEqual([true, false]);
  });

  test('docker.network and docker.portMappings become networks and container.portMappings', () => {
    const app = read({
      id: 'web',
      container: { docker: { image: 'nginx', network: 'BRIDGE', portMappings: [{ containerPort: 80 }] } },
    });
    expect(app.networks).toEqual([{ mode: 'container/bridge' }]);
    expect(app.container?.portMappings).toMatchObject([{ containerPort: 80, hostPort: 0 }]);
    expect(app.container?.docker).not.toHaveProperty('network');
  });

  test('ipAddress becomes a container network with port mappings', () => {
    const ports = [{ number: 80, name: 'http' }];
    const app = read({ ...web, ipAddress: { networkName: 'dmz', discovery: { ports } } });
    expect(app.networks).toEqual([{ mode: 'container', name: 'dmz' }]);
    expect(app.container?.portMappings).toMatchObject([{ containerPort: 80, name: 'http' }]);
  });

  test('are rejected together with their replacements', () => {
    expect(validationErrors({ ...web, uris: ['a'], fetch: [{ uri: 'b' }] })).toEqual([
      '/uris: "uris" cannot be combined with "fetch": remove one of them',
    ]);
    expect(validationErrors({ ...web, ports: [1], portDefinitions: [{ port: 2 }] })).toEqual([
      '/ports: conflicts with "portDefinitions"',
    ]);
    expect(validationErrors({ ...web, ipAddress: { networkName: 'a' }, networks: [{ name: 'a' }] })).toEqual([
      '/ipAddress: "ipAddress" cannot be combined with "networks": remove one of them',
    ]);
  });
});

describe('app updates', () => {
  const existing = read({
    ...web,
    mem: 64,
    env: { A: '1', B: '2' },
    ports: [8080],
    instances: 3,
    labels: { a: 'b' },
    user: 'anna',
    constraints: [['hostname', 'UNIQUE']],
    upgradeStrategy: { minimumHealthCapacity: 0.5 },
  });

  test('keep omitted keys and replace each given key as a whole', () => {
    expect(read({ env: { A: '3' } }, { existing })).toEqual({ ...existing, env: { A: '3' } });
  });

  test('reset omitted keys to their defaults if the update is not partial', () => {
    expect(read({ cmd: 'x' }, { existing, isPartial: false })).toMatchObject({ id: '/shop/web', mem: 128, env: {} });
  });

  test('can replace cmd with args', () => {
    expect(read({ args: ['./serve'] }, { existing })).toMatchObject({ cmd: undefined, args: ['./serve'] });
  });

  test('can move an app to a container network and back', () => {
    const moved = read({ networks: [{ mode: 'container/bridge' }] }, { existing });
    expect(moved.portDefinitions).toEqual([]);
    const back = read({ networks: [{ mode: 'host' }] }, { existing: moved });
    expect(back).toMatchObject({ container: { portMappings: undefined }, portDefinitions: [{ name: 'default' }] });
  });

  test('keep the rollout settings unless they name the rollout key', () => {
    const careful = read({ rollout: { canary: 1 } }, { existing });
    expect(careful.rollout).toEqual({
      canary: 1,
      autoPromote: false,
      minHealthySeconds: 10,
      onFailure: 'none',
      drainSeconds: 5,
    });
    const checked = read({ rollout: {}, healthChecks: [{ protocol: 'TCP' }] }, { existing });
    expect(checked.rollout?.minHealthySeconds).toBe(0);
    expect(read(web, { existing: careful, isPartial: false }).rollout).toEqual(careful.rollout);
    expect(read({ rollout: null }, { existing: careful }).rollout).toBeUndefined();
  });
});

describe('ids and roles', () => {
  test('relative ids are resolved against the group', () => {
    expect(read({ id: 'web', cmd: 'x', dependencies: ['db', '../dns'] }, { base: '/shop' })).toMatchObject({
      id: '/shop/web',
      dependencies: ['/shop/db', '/dns'],
    });
  });

  test.each(['/', 'Web', 'a_b', '-a', 'a/restart', 'a..b'])('"%s" is an invalid id', (id) => {
    expect(validationErrors({ id, cmd: 'x' })).toEqual([expect.stringMatching(/^\/id: /)]);
  });

  test('any role is accepted, and can be inferred from acceptedResourceRoles', () => {
    expect(read({ ...web, role: 'slave_public' }).role).toBe('slave_public');
    expect(read({ ...web, acceptedResourceRoles: ['*', 'slave_public'] }).role).toBe('slave_public');
    expect(validationErrors({ ...web, acceptedResourceRoles: ['a', 'b'] })).toEqual([
      expect.stringMatching(/^\/accepted/),
    ]);
  });

  test('enforceRole allows only the role of the group', () => {
    expect(read(web, { enforceRole: true }).role).toBe('shop');
    expect(read({ ...web, role: 'shop' }).role).toBe('shop');
    expect(validationErrors({ ...web, role: '*' }, { enforceRole: true })).toEqual([
      '/role: the group enforces its role: use shop',
    ]);
  });
});

test('reports type and range errors as "Invalid JSON" with their paths', () => {
  const errors = readApp(
    { id: 'a', cmd: 1, ports: ['x'], upgradeStrategy: { maximumOverCapacity: 2 } },
    { isPartial: true },
  );
  expect(errors).toMatchObject({
    message: 'Invalid JSON',
    details: [
      { path: '/cmd', errors: ['must be text'] },
      { path: '/upgradeStrategy/maximumOverCapacity', errors: ['must be 1 or less'] },
      { path: '/ports(0)', errors: ['must be a number'] },
    ],
  });
  expect(readApp([], { isPartial: true })).toMatchObject({ details: [{ path: '/' }] });
  expect(validationErrors({ cmd: 'x' })).toEqual(['/id: is required']);
});

const image = { docker: { image: 'nginx' } };
const own = { networks: [{ mode: 'container/bridge' }] };

const volumes = (external: object) => {
  return { container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', external }] } };
};

describe('app validation', () => {
  test.each<[string, object, string]>([
    ['no command', { cmd: null }, '/: an app needs "cmd" or "args"'],
    ['an empty command', { cmd: ' ' }, '/cmd: '],
    ['two commands', { args: ['a'] }, '/args: cannot be combined with "cmd"'],
    ['a limit below the request', { resourceLimits: { cpus: 0.5 } }, '/resourceLimits/cpus: '],
    ['GPUs for Docker', { gpus: 1, container: image }, '/gpus: '],
    ['a name that begins with =', { env: { '=B': 'x' } }, '/env/=B: '],
    ['an undeclared secret', { env: { A: { secret: 's' } } }, '/env/A/secret: references an undefined secret'],
    ['foreign offers', { role: 'shop', acceptedResourceRoles: ['other'] }, '/acceptedResourceRoles: '],
    ['no offers', { acceptedResourceRoles: [] }, '/acceptedResourceRoles: '],
    ['an unterminated pattern', { constraints: [['rack', 'LIKE', '(']] }, '/constraints(0): '],
    ['UNIQUE with a value', { constraints: [['rack', 'UNIQUE', '1']] }, '/constraints(0): '],
    ['MAX_PER without one', { constraints: [['rack', 'MAX_PER']] }, '/constraints(0): '],
    ['an unknown operator', { constraints: [['rack', 'NEAR', '1']] }, '/constraints(0): unknown operator "NEAR"'],
    ['an address with blanks', { fetch: [{ uri: 'http://x/a b' }] }, '/fetch(0)/uri: '],
    ['host and bridge', { networks: [{ mode: 'host' }, { mode: 'container/bridge' }] }, '/networks: '],
    ['a nameless network', { networks: [{ mode: 'container' }] }, '/networks(0): mode container needs a network name'],
    ['a named bridge', { networks: [{ mode: 'container/bridge', name: 'a' }] }, '/networks(0): '],
    ['a duplicate port', { portDefinitions: [{ port: 1 }, { port: 1 }] }, '/portDefinitions: ports must be unique'],
    [
      'a duplicate name',
      { portDefinitions: [{ name: 'a' }, { name: 'a' }] },
      '/portDefinitions: port names must be unique',
    ],
    ['Docker without image', { container: {} }, '/container: '],
    [
      'a volume without a source',
      { container: { ...image, volumes: [{ containerPath: '/a' }] } },
      '/container/volumes(0): ',
    ],
    ['an unknown provider', volumes({ provider: 'dcos', name: 'v' }), '/container/volumes(0)/external/provider: '],
    ['a volume without driver', volumes({ provider: 'dvdi', name: 'v' }), '/container/volumes(0)/external/options: '],
    [
      'an unknown IPC mode',
      { container: { type: 'MESOS', linuxInfo: { ipcInfo: { mode: 'x' } } } },
      '/container/linuxInfo/ipcInfo/mode: ',
    ],
    ['limits of Linux for Docker', { container: { ...image, linuxInfo: { seccomp: {} } } }, '/container/linuxInfo: '],
    [
      'a check of a missing port',
      { healthChecks: [{ portIndex: 1 }] },
      '/healthChecks(0)/portIndex: port index out of range: the app has 1 ports',
    ],
    [
      'two checks by agents',
      { healthChecks: [{ protocol: 'MESOS_TCP' }, { protocol: 'MESOS_HTTP' }] },
      '/healthChecks: ',
    ],
    ['a command without command', { healthChecks: [{ protocol: 'COMMAND' }] }, '/healthChecks(0): '],
    ['two checks in one', { check: { tcp: {}, http: {} } }, '/check: '],
    [
      'a readiness check of a missing port',
      { readinessChecks: [{}] },
      '/readinessChecks(0)/portName: the app has no port named',
    ],
    ['a dependency on itself', { dependencies: ['/shop/web'] }, '/dependencies(0): an app cannot depend on itself'],
    ['forgetting first', { unreachableStrategy: { inactiveAfterSeconds: 1 } }, '/unreachableStrategy: '],
    [
      'two instances of a single-instance app',
      { labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' }, instances: 2 },
      '/instances: ',
    ],
    [
      'a mapping to nowhere',
      { ...own, container: { ...image, portMappings: [{ networkNames: ['x'] }] } },
      '/container/portMappings(0)/networkNames: ',
    ],
  ])('rejects %s', (_name, change, begin) => {
    expect(validationErrors({ ...web, ...change })).toContainEqual(expect.stringContaining(begin));
  });
});
