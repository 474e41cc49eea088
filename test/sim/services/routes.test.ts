/** The route table and the ownership of routes, with the real core and placement. */
import { describe, expect, it, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import type { ServicesChange } from '../../../src/services/core/protocol/protocol.js';
import { RouteTable } from '../../../src/services/core/read/route-table.js';
import type { SchedulerAgent } from '../../../src/services/placement/scheduler-agent.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import type { TaskStatus } from '../../../src/wire/gen/mesos.js';
import { ROLE } from './reserving-cluster.js';
import { ResidentSimulation } from './resident-simulation.js';
import { appSpec, httpCheck } from './specs.js';

const SHOP = 'https://shop.example.com';
const RECOVERED = { ip: undefined, isAway: true, isRecovered: true };
const BOTH = ['10.0.0.1', '10.0.0.2'];
const portsOf = (...names: string[]) => names.map((name) => ({ name, port: 0, protocol: 'tcp' as const }));

function routed(id: string, targets: readonly (string | number)[], more: Partial<AppSpec> = {}): AppSpec {
  const routes = targets.map((target) => (typeof target === 'string' ? { url: target } : { listen: target }));
  return appSpec(id, { role: ROLE, portDefinitions: portsOf('http'), ...(routes.length > 0 && { routes }), ...more });
}

function start() {
  const kills = new Map<string, number>();
  const world: ResidentSimulation = new ResidentSimulation({
    onEffect: (effect) =>
      effect.kind === 'kill' && !kills.has(effect.taskId) && kills.set(effect.taskId, world.elapsedMs),
  });
  const setAgent = (id: string, changes: Partial<SchedulerAgent> = {}) => {
    world.tellOf(id, { ip: `10.0.0.${id[1]}`, ...changes });
    world.settle();
  };
  for (const id of ['a1', 'a2']) {
    world.addAgent(id);
    setAgent(id);
  }
  let table = new RouteTable(world.core.view);
  const ask = (change: ServicesChange) => {
    const id = world.ask(change);
    world.settle();
    return world.answers.get(id);
  };
  /** A string is the id of an app to delete. */
  const put = (specs: readonly (AppSpec | string)[], isDryRun = false) => {
    const apps = specs
      .map((spec) => (typeof spec === 'string' ? { id: spec, spec: null } : { id: spec.id, spec }))
      .map((app) => ({ ...app, basedOn: world.core.view.apps.get(app.id)?.version ?? null }));
    return ask({ type: 'apps', apps, force: true, isDryRun });
  };
  const instances = () => [...world.core.view.instancesOf('/web').values()];
  const run = (count = 9, status: Partial<TaskStatus> = {}) => {
    world.advance(10_000);
    for (const one of instances()
      .filter(({ phase }) => phase === 'placed' || phase === 'starting')
      .slice(0, count))
      world.cluster.update(taskIdOf(one), 'TASK_RUNNING', status);
    world.settle();
  };
  const probe = (failingAgents: readonly string[] = []) => {
    const results = instances().map(({ id, incarnation, place }) => ({
      instanceId: id,
      incarnation,
      check: 0,
      isGood: !failingAgents.includes(place?.agentId ?? ''),
    }));
    world.post({ kind: 'probed', results });
    world.settle();
  };
  const route = (key = SHOP) => {
    table.refresh();
    return table.entries.get(key)?.route;
  };
  /** Starts a scheduler under a new leader, with which no agent has re-registered. */
  const failOver = () => {
    for (const [id, agent] of world.cluster.agents) {
      agent.standing = 'silent';
      setAgent(id, RECOVERED);
    }
    world.restart();
    world.settle();
    table = new RouteTable(world.core.view);
  };
  const hosts = () => route()?.backends.map(({ host }) => host) ?? [];
  return { ask, failOver, hosts, instances, kills, probe, put, route, run, setAgent, world };
}

const web = (more: Partial<AppSpec> = {}) => routed('/web', [SHOP], { instances: 2, ...more });

function startWeb(more?: Partial<AppSpec>, status?: Partial<TaskStatus>) {
  const sim = start();
  sim.put([web(more)]);
  expect(sim.route()?.backends).toEqual([]);
  sim.run(9, status);
  return sim;
}

describe('the backends of a route', () => {
  it('follow the health checks, without reading other apps', () => {
    const { hosts, probe, put, world } = startWeb({ healthChecks: [httpCheck()] });
    put([routed('/other', [9000], { instances: 0 })]);
    expect(hosts()).toEqual([]);
    probe();
    expect(hosts()).toEqual(BOTH);
    probe(['a1']);
    const reads = vi.spyOn(world.core.view, 'instancesOf');
    expect(hosts()).toEqual(['10.0.0.2']);
    expect(reads.mock.calls).toEqual([['/web']]);
  });

  it("use the ports of each instance's own version during a rollout", () => {
    const { instances, put, route, run } = startWeb();
    const routes = [
      { url: SHOP, port: 'http' },
      { listen: 1, port: 'http' },
      { listen: 2, port: 'admin' },
    ];
    put([web({ portDefinitions: portsOf('admin', 'http'), routes })]);
    run(1);
    const [old = [], latest = []] = instances()
      .filter(({ isReady }) => isReady)
      .map(({ place }) => place?.ports);
    expect([old.length, latest.length]).toEqual([1, 2]);
    const ports = (key: string) =>
      route(key)
        ?.backends.map(({ port }) => port)
        .sort();
    expect(ports(SHOP)).toEqual([old[0], latest[1]].sort());
    expect(ports('tcp://:1')).toEqual(ports(SHOP));
    expect(ports('tcp://:2')).toEqual([latest[0]]);
  });

  it('do not expose a protected port of old instances when an update moves the route and drops its middleware', () => {
    const portDefinitions = portsOf('http', 'admin');
    const routes = [{ url: SHOP, port: 'admin', middlewares: ['office-only'] }];
    const { instances, put, route } = startWeb({ instances: 1, portDefinitions, routes });
    const port = instances()[0]?.place?.ports[0];
    put([web({ instances: 1, cmd: 'other', portDefinitions })]);
    expect(route()).toMatchObject({ middlewares: [], backends: [{ port }] });
  });

  it('exclude a disconnected agent unless no other remains', () => {
    const { hosts, setAgent } = startWeb();
    expect(hosts()).toEqual(BOTH);
    setAgent('a1', { isAway: true });
    expect(hosts()).toEqual(['10.0.0.2']);
    setAgent('a2', { isAway: true });
    expect(hosts()).toEqual(BOTH);
    setAgent('a1');
    expect(hosts()).toEqual(['10.0.0.1']);
  });

  it('include those on disconnected agents while they are the majority', () => {
    const { hosts, setAgent } = startWeb({ instances: 3 });
    const all = hosts();
    expect([all.length, new Set(all).size]).toEqual([3, 2]);
    const hostWithTwo = all.toSorted()[1];
    setAgent(`a${hostWithTwo?.at(-1)}`, { isAway: true });
    expect(hosts()).toEqual(all);
  });

  it('are unchanged by a failover until an agent is late to re-register', () => {
    const { failOver, hosts, instances, probe, route, setAgent, world } = startWeb({ healthChecks: [httpCheck()] });
    probe();
    const before = route();
    failOver();
    expect(instances().map(({ task }) => task)).toEqual([undefined, undefined]);
    expect(route()).toEqual(before);
    setAgent('a1');
    world.advance(14_000);
    expect(route()).toEqual(before);
    world.advance(1_000);
    expect(hosts()).toEqual(['10.0.0.1']);
  });

  it('have their addresses stored only once the app has a route', () => {
    const { failOver, hosts, instances, put, run } = start();
    put([web({ routes: undefined })]);
    run();
    expect(instances().map(({ isReady, lastAddresses }) => isReady && lastAddresses)).toEqual([undefined, undefined]);
    put([web()]);
    failOver();
    expect(hosts()).toEqual(BOTH);
  });

  it('do not regain unhealthy instances on unreachable agents in a failover', () => {
    const { failOver, hosts, probe, setAgent } = startWeb({ instances: 1, healthChecks: [httpCheck()] });
    probe();
    probe(['a1', 'a2']);
    expect(hosts()).toEqual([]);
    failOver();
    for (const id of ['a1', 'a2']) setAgent(id, { isAway: true, isUnreachable: true });
    expect(hosts()).toEqual([]);
  });

  it('survive the failover from a scheduler that could not reach them, until they are checked again', () => {
    const { failOver, hosts, probe, world } = startWeb({ instances: 6, healthChecks: [httpCheck()] });
    probe();
    expect(hosts()).toHaveLength(6);
    probe(['a1', 'a2']);
    expect(world.core.view.isProberCutOff).toBe(true);
    expect(hosts()).toHaveLength(6);
    failOver();
    expect(hosts()).toHaveLength(6);
    probe(['a1']);
    expect(hosts()).toEqual(Array(3).fill('10.0.0.2'));
  });

  it.each([
    ['the agent for a published bridge port', { mode: 'container/bridge' }, 0, [/^10\.0\.0\.\d:3\d{4}$/]],
    ['nothing for an unpublished bridge port', { mode: 'container/bridge' }, undefined, []],
    ['the container on a routable network', { mode: 'container', name: 'overlay' }, undefined, [/^10\.9\.0\.7:80$/]],
  ] as const)('name %s, also after a failover', (_, network, hostPort, expected) => {
    const container = {
      type: 'MESOS',
      volumes: [],
      portMappings: [{ containerPort: 80, hostPort, servicePort: 0, protocol: 'tcp' }],
    } as const;
    const { failOver, route } = startWeb(
      { instances: 1, networks: [network], portDefinitions: [], container },
      { container_status: { network_infos: [{ name: 'overlay', ip_addresses: [{ ip_address: '10.9.0.7' }] }] } },
    );
    const before = route()?.backends;
    expect(before?.map(({ host, port }) => `${host}:${port}`)).toEqual(
      expected.map((one) => expect.stringMatching(one)),
    );
    failOver();
    expect(route()?.backends).toEqual(before);
  });

  it.each<[string, (sim: ReturnType<typeof start>) => unknown]>([
    ['an update', ({ put, run }) => put([web({ cmd: 'other' })]) && run()],
    ['a scale-down', ({ put }) => put([web({ instances: 1 })])],
    ['a deletion', ({ put }) => put(['/web'])],
    [
      'a requested kill',
      ({ ask, instances }) =>
        ask({ type: 'kill', instances: instances().map(({ id }) => id), scale: true, wipe: false, force: true }),
    ],
    ['maintenance', ({ setAgent, world }) => setAgent('a1', { unavailableAt: world.unixMs + 30_000 })],
    [
      'an agent drain',
      ({ ask, setAgent }) => {
        setAgent('a1', { isDraining: true });
        ask({ type: 'evacuate', agentId: 'a1', action: 'withdraw' });
      },
    ],
  ])('lose an instance 5 s before %s kills it', (_, act) => {
    const sim = startWeb();
    const { instances, kills, route, world } = sim;
    const original = instances();
    const removedAt = new Map<string, number>();
    expect(sim.hosts()).toEqual(BOTH);
    act(sim);
    for (let second = 0; second < 30; second++, world.advance(1_000))
      for (const one of original) {
        const isListed = route()?.backends.some(
          ({ host, port }) => host === one.lastAddresses?.agent && port === one.place?.ports[0],
        );
        if (!isListed && !removedAt.has(taskIdOf(one))) removedAt.set(taskIdOf(one), world.elapsedMs);
      }
    expect(new Set(Array.from(kills, ([id, at]) => at - assertPresent(removedAt.get(id), id)))).toEqual(
      new Set([5_000]),
    );
  });
});

describe('the ownership of routes', () => {
  it.each([
    [SHOP, SHOP, ROLE, '/web has this route'],
    [SHOP, `${SHOP}/api`, ROLE, undefined],
    [SHOP, 'https://*.example.com', ROLE, undefined],
    [SHOP, SHOP, 'b', 'the host shop.example.com belongs to another role'],
    [SHOP, 'http://shop.example.com/api', 'b', 'the host shop.example.com belongs to another role'],
    [SHOP, 'https://*.example.com', 'b', '*.example.com covers a host that belongs to another role'],
    ['http://*.example.com', SHOP, 'b', 'the host *.example.com belongs to another role'],
    ['http://*.example.com', 'http://a.b.example.com', 'b', undefined],
    [SHOP, 'https://blog.example.com', 'b', undefined],
    ['http://*', SHOP, 'b', undefined],
    ['http://*', 'http://*/api', 'b', 'the host * belongs to another role'],
    [9000, 9000, 'b', 'port 9000 belongs to another role'],
  ])('with %s taken, answers %s in role %s with: %s', (first, second, role, cause) => {
    const { failOver, put } = start();
    const specs = [routed('/web', [first], { instances: 0 }), routed('/new', [second], { role, instances: 0 })];
    const together = put(specs, true);
    put(specs.slice(0, 1));
    failOver();
    const answers = [together, put(specs.slice(1), true), put(specs.slice(1))];
    if (cause === undefined) expect(answers.map((one) => one?.type)).toEqual(['planned', 'planned', 'deployed']);
    else
      expect(answers).toEqual(Array(3).fill({ type: 'refused', status: 409, message: expect.stringContaining(cause) }));
    if (role !== ROLE) expect(JSON.stringify(answers.slice(1))).not.toContain('/web');
  });

  it('moves with a route in one change, restarts nothing, and ends with the last route', () => {
    const { kills, put, route, world } = startWeb();
    const next = routed('/next', [SHOP], { role: 'b', instances: 0 });
    expect(put([next, web({ routes: undefined })])?.type).toBe('deployed');
    expect(route()?.app).toBe('/next');
    expect(put([{ ...next, id: '/third' }])?.type).toBe('refused');
    expect(put([web()])?.type).toBe('refused');
    put(['/next']);
    expect(route()).toBeUndefined();
    expect(put([web()])?.type).toBe('deployed');
    world.advance(60_000);
    expect([kills.size, route()?.backends.length]).toEqual([0, 2]);
  });

  it('makes an aborted update omit only the route that another app has taken', () => {
    const { ask, put, route, world } = startWeb({ routes: [{ url: SHOP }, { listen: 9000 }] });
    put([web({ cmd: 'broken', routes: undefined })]);
    put([routed('/next', [SHOP], { instances: 0 })]);
    ask({ type: 'rollout', appId: '/web', action: 'abort' });
    expect([route()?.app, route('tcp://:9000')?.app]).toEqual(['/next', '/web']);
    expect(world.core.view.apps.get('/web')?.by?.message).toContain(`no longer available: ${SHOP}`);
  });
});
