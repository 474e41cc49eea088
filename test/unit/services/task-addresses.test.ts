// Where the scheduler probes a task, which address it reports, and when load balancers and DNS learn of a change.
import { describe, expect, test } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { seededRandom } from '../../../src/base/random.js';
import { drainSecondsOf } from '../../../src/services/core/decisions/draining.js';
import type { ServicesEffect } from '../../../src/services/core/protocol/protocol.js';
import { dnsChangeOfInstance } from '../../../src/services/dns/dns-task.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';
import { hostPortRequirements } from '../../../src/services/placement/host-ports.js';
import { findReachableEndpoint } from '../../../src/services/placement/task/task-addresses.js';
import { buildTaskInfo } from '../../../src/services/placement/task/task-info.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ServicesSimulation } from '../../sim/services/services-simulation.js';
import { simpleMatch } from '../../sim/services/simple-match.js';

const TASK_IP = '10.200.0.2';
const BRIDGE = [{ mode: 'container/bridge' }];
const NAMED_BRIDGE = [{ mode: 'container', name: 'bridge' }];
const OVERLAY = [{ mode: 'container', name: 'overlay' }];
const PUBLISHED = { containerPort: 80, hostPort: 0, name: 'http' };
const UNPUBLISHED = { containerPort: 80, name: 'http' };
const AGENT_SCOPE = { labels: [{ key: 'mesoctl.scope', value: 'agent' }] };

function specOf(json: object): AppSpec {
  const spec = readApp({ id: '/web', cmd: 'serve', cpus: 0.1, ...json }, { isPartial: false });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

function inNetwork(networks: object, mapping: object, more: object = {}): AppSpec {
  return specOf({ networks, container: { type: 'MESOS', portMappings: [mapping] }, ...more });
}

function tcpCheck(check: object): object {
  return { healthChecks: [{ protocol: 'TCP', ...check }] };
}

function hostPortsOf(spec: AppSpec): readonly (number | null)[] {
  return hostPortRequirements(spec).map((need, i) => (need === null ? null : 31_000 + i));
}

function taskOf(spec: AppSpec): mesos.TaskInfo {
  const place = { agentId: 'a1', host: 'a1', ports: hostPortsOf(spec) };
  const order = {
    demand: { spec, configId: '' },
    waiting: { taskId: 't' },
    place,
    resources: [],
    features: { docker: false },
  };
  return buildTaskInfo({ ...order, random: seededRandom(1) });
}

/** Launches `spec` on the agent a1, whose host ports begin at 31000. */
function launch(spec: AppSpec) {
  const effects: ServicesEffect[] = [];
  const world = new ServicesSimulation({
    onEffect: (effect) => effects.push(effect),
    core: {
      *match(input) {
        const result = yield* simpleMatch(input);
        const ports = hostPortsOf(spec);
        return { ...result, placed: result.placed.map((task) => ({ ...task, place: { ...task.place, ports } })) };
      },
    },
  });
  world.cluster.addAgent('a1', 10, {});
  const deploy = (next: AppSpec) => {
    const basedOn = world.core.view.apps.get(spec.id)?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: spec.id, spec: next, basedOn }], force: false });
    world.advance(10);
  };
  deploy(spec);
  const instance = () => assertPresent([...world.core.view.instancesOf(spec.id).values()].at(-1), 'an instance');
  return {
    world,
    effects,
    deploy,
    instance,
    /** Sends TASK_RUNNING for the newest instance. */
    run(network: mesos.NetworkInfo | null = {}, more: Partial<mesos.TaskStatus> = {}) {
      const info = { name: spec.networks[0]?.name, ip_addresses: [{ ip_address: TASK_IP }], ...network };
      const container_status = network === null ? undefined : { network_infos: [info] };
      world.cluster.update(taskIdOf(instance()), 'TASK_RUNNING', { container_status, ...more });
      world.advance(10);
    },
    probed: () =>
      effects
        .flatMap((effect) => (effect.kind === 'probe' ? [effect.target.checks] : []))
        .at(-1)
        ?.map(({ host, isAgentLocal, port }) => `${host}:${port}${isAgentLocal ? ' (agent-local)' : ''}`) ?? [],
    events: (type: string) =>
      effects.flatMap((effect) => (effect.kind === 'publish' && effect.event.type === type ? [effect.event.body] : [])),
    record: () => dnsChangeOfInstance(world.core.view, instance()).task,
  };
}

describe('the scheduler probes', () => {
  test.each([
    ['a port number on the host network at the agent', specOf(tcpCheck({ port: 80 })), 'a1:80'],
    ['a container port of a bridge at its host port', inNetwork(BRIDGE, PUBLISHED, tcpCheck({ port: 80 })), 'a1:31000'],
    ['a host port of a bridge at the agent', inNetwork(BRIDGE, PUBLISHED, tcpCheck({ port: 31_000 })), 'a1:31000'],
    ['a port index at its host port', inNetwork(OVERLAY, PUBLISHED, tcpCheck({ portIndex: 0 })), 'a1:31000'],
    ['a port index without a host port at the task', inNetwork(OVERLAY, UNPUBLISHED, tcpCheck({})), `${TASK_IP}:80`],
    ['a host port of an overlay at the agent', inNetwork(OVERLAY, PUBLISHED, tcpCheck({ port: 31_000 })), 'a1:31000'],
    ['a port number of an overlay at the task', inNetwork(OVERLAY, PUBLISHED, tcpCheck({ port: 80 })), `${TASK_IP}:80`],
  ])('%s', (_, spec, address) => {
    const app = launch(spec);
    app.run();
    expect(app.probed()).toEqual([address]);
    expect(taskOf(spec).health_check).toBeUndefined();
  });

  test('the host port if the agent reports that the network is agent-local', () => {
    const app = launch(inNetwork(OVERLAY, PUBLISHED, tcpCheck({ port: 80 })));
    app.run({ labels: AGENT_SCOPE });
    expect(app.probed()).toEqual(['a1:31000']);
  });

  test('the IPv4 address of a task, also if it is reported after the task began to run', () => {
    const app = launch(inNetwork(OVERLAY, UNPUBLISHED, tcpCheck({})));
    app.run(null);
    expect(app.probed()).toEqual([]);
    app.run({ ip_addresses: [{ ip_address: 'fd00::2', protocol: 'IPv6' }, { ip_address: TASK_IP }] });
    expect(app.probed()).toEqual([`${TASK_IP}:80`]);
  });
});

describe('a health check that the scheduler cannot reach', () => {
  test.each([
    ['an unpublished port number on the bridge', inNetwork(BRIDGE, PUBLISHED, tcpCheck({ port: 8077 })), 8077],
    ['the bridge as a named network', specOf({ networks: NAMED_BRIDGE, ...tcpCheck({ port: 8077 }) }), 8077],
    ['an unpublished port index', inNetwork(NAMED_BRIDGE, UNPUBLISHED, tcpCheck({})), 80],
    ['a container port picked at launch', inNetwork(OVERLAY, { containerPort: 0 }, tcpCheck({})), expect.any(Number)],
  ])('is run by the agent: %s', (_, spec, port) => {
    expect(taskOf(spec).health_check).toMatchObject({ type: 'TCP', tcp: { port }, delay_seconds: 0 });
    const app = launch(spec);
    app.run();
    expect([app.probed(), app.instance().isReady]).toEqual([[], false]);
    app.run({}, { healthy: true });
    expect(app.instance().isReady).toBe(true);

    app.world.restart();
    app.world.advance(10);
    app.run({}, { healthy: false });
    expect([app.probed(), app.instance().isReady]).toEqual([[], false]);
  });

  test('is marked as agent-local if the agent already runs another check', () => {
    const healthChecks = [
      { protocol: 'TCP', port: 8077 },
      { protocol: 'COMMAND', command: { value: 'true' } },
    ];
    const spec = inNetwork(BRIDGE, PUBLISHED, { healthChecks });
    const app = launch(spec);
    app.run();
    expect([app.probed(), taskOf(spec).health_check?.type]).toEqual([[`${TASK_IP}:8077 (agent-local)`], 'COMMAND']);
  });

  test('is marked as agent-local if it is a readiness check', () => {
    const app = launch(inNetwork(NAMED_BRIDGE, UNPUBLISHED, { readinessChecks: [{ portName: 'http' }] }));
    app.run();
    expect(app.probed()).toEqual([`${TASK_IP}:80 (agent-local)`]);
  });
});

describe('the published address of a task', () => {
  const labelled = (name: string, scope: string) => [{ mode: 'container', name, labels: { 'mesoctl.scope': scope } }];

  test.each([
    ['the bridge', BRIDGE, {}],
    ['the bridge as a named network', NAMED_BRIDGE, {}],
    ['a network that the definition labels agent-local', labelled('web', 'agent'), {}],
    ['a network that the agent reports as agent-local', OVERLAY, { labels: AGENT_SCOPE }],
  ])("is its agent's on %s", (_, networks, reported) => {
    const spec = inNetwork(networks, PUBLISHED);
    const app = launch(spec);
    app.run(reported);
    expect(app.record()).toMatchObject({ addresses: [], ports: [{ number: 31_000, isOfAgent: true }] });
    expect(findReachableEndpoint(spec, app.instance())).toEqual({ host: 'a1', port: 31_000 });
  });

  test('omits a port that only its own agent can reach', () => {
    const spec = inNetwork(NAMED_BRIDGE, UNPUBLISHED);
    const app = launch(spec);
    app.run();
    expect(app.record()).toMatchObject({ addresses: [], ports: [] });
    expect(findReachableEndpoint(spec, app.instance())).toBeUndefined();
  });

  test('is its own, with the container port, on a routable network', () => {
    const spec = inNetwork(OVERLAY, UNPUBLISHED);
    const app = launch(spec);
    app.run();
    expect(app.record()).toMatchObject({ addresses: [TASK_IP], ports: [{ number: 80, isOfAgent: false }] });
    expect(findReachableEndpoint(spec, app.instance())).toEqual({ host: TASK_IP, port: 80 });
  });

  test('appears, with an event, only when the instance has become ready', () => {
    const app = launch(specOf({ ...tcpCheck({}), rollout: { minHealthySeconds: 30 } }));
    app.run();
    expect(app.record()).toBeUndefined();
    const { id: instanceId, incarnation } = app.instance();
    app.world.post({ kind: 'probed', results: [{ instanceId, incarnation, check: 0, isGood: true }] });
    app.world.advance(29_000);
    expect([app.record(), app.events('instance_ready_changed_event')]).toEqual([undefined, []]);
    app.world.advance(2_000);
    expect(app.record()).toBeDefined();
    expect(app.events('instance_ready_changed_event')).toEqual([{ appId: '/web', instanceId, isReady: true }]);
  });
});

describe('port variables', () => {
  function variablesOf(spec: AppSpec): Record<string, string | undefined> {
    const variables = taskOf(spec).command?.environment?.variables ?? [];
    return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
  }

  test('hold the port to listen on for an image with the short form of ports', () => {
    const [definition] = parseDefinitions('{id: /web, image: nginx, ports: {http: 8000, admin: 0}}', 'web.yaml');
    expect(variablesOf(specOf(definition?.json ?? {}))).toMatchObject({
      PORT: '8000',
      PORT0: '8000',
      PORT_HTTP: '8000',
      PORT_8000: '31000',
      PORT_ADMIN: '31001',
    });
  });

  test('are omitted, like HOST, if the app has the label for none', () => {
    const spec = { ...inNetwork(BRIDGE, PUBLISHED), labels: { 'mesoctl.port-variables': 'none' } };
    expect(Object.keys(variablesOf(spec)).filter((name) => /^(HOST|PORT)/.test(name))).toEqual([]);
  });

  test("hold the host port for Marathon's port mappings", () => {
    expect(variablesOf(inNetwork(BRIDGE, PUBLISHED))).toMatchObject({ PORT: '31000', PORT_HTTP: '31000' });
  });
});

describe('draining', () => {
  const stopFirst = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };

  test.each([
    ['host ports', specOf({}), 5],
    ['port mappings', inNetwork(BRIDGE, PUBLISHED), 5],
    ['several instances that stop first', specOf({ instances: 2, upgradeStrategy: stopFirst }), 5],
    ['one instance that stops first', specOf({ upgradeStrategy: stopFirst }), 0],
    ['no ports', specOf({ portDefinitions: [] }), 0],
    ['a drain of 0', specOf({ rollout: { drainSeconds: 0 } }), 0],
  ])('of an app with %s', (_, spec, seconds) => {
    expect(drainSecondsOf(spec)).toBe(seconds);
  });

  test('announces TASK_KILLING 5 s before an update of a Marathon definition kills the old task', () => {
    const app = launch(specOf({}));
    const kills = () => app.effects.filter(({ kind }) => kind === 'kill');
    app.run();
    const taskId = taskIdOf(app.instance());
    app.deploy(specOf({ cmd: 'serve better' }));
    app.run();
    expect(app.events('status_update_event').at(-1)).toMatchObject({ taskId, taskStatus: 'TASK_KILLING' });
    app.world.advance(4_900);
    expect(kills()).toEqual([]);
    app.world.advance(200);
    expect(kills()).toMatchObject([{ taskId }]);
  });
});
