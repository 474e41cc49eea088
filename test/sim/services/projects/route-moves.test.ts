/** A route that moves between the services of a release always has a backend, which drains before it is killed. */
import { expect, test } from 'vitest';
import { buildAdmissions } from '../../../../src/services/core/read/build-scope.js';
import { RouteTable } from '../../../../src/services/core/read/route-table.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { DEFAULT_RELEASE_SETTINGS, type ServiceSpec } from '../../../../src/services/spec/project-spec.js';
import { ROLE } from '../reserving-cluster.js';
import { httpCheck } from '../specs.js';
import { app, ProjectSimulation, shop } from './project-simulation.js';

const [SHOP, OTHER] = ['http://shop.test', 'http://other.test'];
const NO_PORT = { cmd: 'serve without port', portDefinitions: [] };
const PRUNE = { prune: ['web'] };
const port = (name: string, number: number) => ({ name, port: number, protocol: 'tcp' as const });

function service(name: string, urls: string[], given: Partial<AppSpec> = {}, needs: ServiceSpec['needs'] = {}) {
  return app(name, `serve ${name}`, needs, {
    healthChecks: [httpCheck({ protocol: 'COMMAND', command: { value: 'true' } })],
    portDefinitions: [port('http', name === 'web' ? 10_001 : 10_002)],
    ...(urls.length > 0 && { routes: urls.map((url) => ({ url })) }),
    ...given,
  });
}
const WEB = service('web', [SHOP]);
const FRONT = service('front', [SHOP]);

function start(services = [WEB]) {
  const world = new ProjectSimulation();
  expect(world.release(shop(services))).toBe('succeeded');
  /** Runs the release, and returns the successive services behind the route. */
  const follow = (isDone = () => world.summary.release.ended_at !== undefined) => {
    const served: string[] = [];
    for (let left = 120, isLast = false; left > 0 && !isLast; left--) {
      isLast = isDone();
      const table = new RouteTable(world.core.view);
      table.refresh();
      const route = table.entries.get(SHOP)?.route;
      const name = route?.backends.length ? route.app.slice('/shop/'.length) : 'gap';
      if (served.at(-1) !== name) served.push(name);
      const ready = [...world.core.view.instancesOf(route?.app ?? '').values()].filter(
        ({ isReady, phase }) => isReady && phase === 'running',
      );
      world.run(0.5);
      expect(world.taskIds).toEqual(expect.arrayContaining(ready.map(taskIdOf)));
    }
    return served;
  };
  return { follow, world };
}

const MOVES: [string, ServiceSpec[], ServiceSpec[]][] = [
  ['a renamed service', [WEB], [FRONT]],
  ['a renamed service with a further route', [WEB], [service('front', [SHOP, OTHER])]],
  ['a later service', [WEB], [service('web', []), FRONT]],
  ['the successor of a service that loses its port', [WEB], [service('web', [], NO_PORT), FRONT]],
  [
    'a proxy that needs the old service',
    [WEB],
    [
      service('web', [], { portDefinitions: [port('admin', 10_003), port('http', 10_001)] }),
      service('front', [SHOP], {}, { web: 'ready' }),
    ],
  ],
  [
    'a service that gives another in return',
    [WEB, service('front', [OTHER])],
    [service('web', [OTHER], { cmd: 'serve web2' }), service('front', [SHOP], { cmd: 'serve front2' })],
  ],
];

test.each(MOVES)('moves a route to %s, and back in a rollback', (_, before, after) => {
  const { follow, world } = start(before);
  world.deploy(shop(after), after.length === 1 ? PRUNE : {});
  expect(follow()).toEqual(['web', 'front']);
  expect(world.summary).toMatchObject({ modified: false, release: { state: 'succeeded' } });
  world.run(10);
  world.request({ action: 'rollback', acceptsDataRisk: false });
  expect(follow().join()).toMatch(/^(front,)?web$/);
  expect(world.summary).toMatchObject({ modified: false, release: { number: 3, state: 'succeeded' } });
});

test.each(MOVES)('takes a route back from %s if the release is aborted', (_, before, after) => {
  const { follow, world } = start(before);
  world.deploy(shop(after), after.length === 1 ? PRUNE : {});
  expect(follow(() => world.summary.release.state === 'stabilizing')).toEqual(['web', 'front']);
  world.request({ action: 'abort' });
  world.run(1);
  expect(world.commands.join()).toContain('serve front');
  expect(follow().join()).toMatch(/^(front,)?web$/);
  expect(world.summary).toMatchObject({ modified: false, release: { state: 'rolled-back' } });
});

test('never gives the route to a renamed service that fails', () => {
  const { follow, world } = start();
  world.deploy(shop([service('front', [SHOP], { cmd: 'crash 1' })]), PRUNE);
  expect([follow(), world.summary.release.state]).toEqual([['web'], 'rolled-back']);
});

test('completes a move after a takeover, and drains the old service without a stability period', () => {
  const { follow, world } = start();
  world.deploy(shop([FRONT], { release: { ...DEFAULT_RELEASE_SETTINGS, stableForSeconds: 0 } }), PRUNE);
  world.run(1);
  world.restart();
  world.settle();
  expect(follow()).toEqual(['web', 'front']);
});

test('does not wait forever for a service that needs the one that loses its port', () => {
  const { world } = start();
  const after = [service('web', [], NO_PORT), service('front', [SHOP], {}, { web: 'ready' })];
  expect(world.release(shop(after))).toBe('succeeded');
});

test('admits the ingress to the private ports of both services only during the release', () => {
  const mapping = { containerPort: 80, hostPort: 0, protocol: 'tcp', labels: { 'mesoctl.private': 'true' } } as const;
  const hidden: Partial<AppSpec> = {
    networks: [{ mode: 'container/bridge' }],
    portDefinitions: [],
    container: { type: 'MESOS', volumes: [], portMappings: [{ ...mapping, servicePort: 0 }] },
  };
  const { follow, world } = start([service('web', [SHOP], hidden)]);
  const clients = { ingresses: ['192.0.2.9'], schedulers: [] };
  const admitted = () => buildAdmissions(world.core.view, { role: ROLE, name: 'shop' }, clients)[0]?.ports;
  world.deploy(shop([service('web', [], hidden), service('front', [SHOP], hidden)]));
  world.run(2);
  expect(admitted()).toHaveLength(2);
  follow(() => world.summary.release.state === 'stabilizing');
  expect(admitted()).toHaveLength(2);
  world.finish();
  expect(admitted()).toMatchObject([{ task_id: expect.stringContaining('front') }]);
});
