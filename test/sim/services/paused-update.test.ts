import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { reportTargets } from '../../../src/services/core/decisions/report-targets.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec } from './specs.js';

it('pausing an update that raises the instance count keeps the current count', () => {
  const world = new ServicesSimulation();
  world.cluster.addAgent('a1', 100);
  const deploy = (instances: number) => {
    const spec = appSpec('/w', { instances, env: { VERSION: String(instances) } });
    const basedOn = world.core.view.apps.get('/w')?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn }], force: false });
  };
  deploy(1);
  world.advance(10);
  for (const id of world.cluster.tasks.keys()) world.cluster.update(id, 'TASK_RUNNING');
  world.advance(10);
  deploy(3);
  world.ask({ type: 'rollout', appId: '/w', action: 'pause' });
  world.advance(10);
  expect(world.core.view.rolloutOf('/w')?.state).toBe('paused');
  expect(world.core.view.instancesOf('/w').size).toBe(1);
});

it('reports the target of each version, and why the old one stays', () => {
  const world = new ServicesSimulation();
  world.cluster.addAgent('a1', 100);
  const deploy = (version: string, started: number) => {
    const upgradeStrategy = { minimumHealthCapacity: 1, maximumOverCapacity: 1 };
    const spec = appSpec('/w', { instances: 4, upgradeStrategy, env: { VERSION: version } });
    const basedOn = world.core.view.apps.get('/w')?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn }], force: false });
    world.advance(10);
    for (const id of [...world.cluster.tasks.keys()].slice(-started)) world.cluster.update(id, 'TASK_RUNNING');
    world.advance(10);
  };
  const targets = () =>
    reportTargets(world.core.view, assertPresent(world.core.view.apps.get('/w'), 'the app'), world.unixMs);
  deploy('1', 4);
  deploy('2', 3);
  const current = { number: 2, target: 4, ready: 3, reason: 'current' };
  expect(targets()).toEqual([current, { number: 1, target: 1, ready: 1, reason: 'minimum' }]);
  world.ask({ type: 'rollout', appId: '/w', action: 'pause' });
  world.advance(10);
  expect(targets()).toEqual([current, { number: 1, target: 1, ready: 1, reason: 'held' }]);
});
