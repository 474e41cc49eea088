import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { assignServicePorts } from '../../../src/services/spec/network/service-ports.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec } from './specs.js';

const CANARY: AppSpec['rollout'] = {
  canary: 1,
  autoPromote: false,
  minHealthySeconds: 0,
  onFailure: 'none',
  drainSeconds: 0,
};

describe('an app that is scaled repeatedly while its canary awaits promotion', () => {
  it('keeps the configuration that most of its tasks have', () => {
    const world = new ServicesSimulation();
    world.cluster.addAgent('a1', 100);
    const instances = () => [...world.core.view.instancesOf('/w').values()];
    const change = (spec: Partial<AppSpec>) => {
      const basedOn = world.core.view.apps.get('/w')?.version ?? null;
      world.ask({ type: 'apps', apps: [{ id: '/w', spec: { ...appSpec('/w'), ...spec }, basedOn }], force: true });
      world.advance(1_000);
      for (const instance of instances())
        if (instance.phase === 'placed') world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
      world.advance(1_000);
    };
    change({ instances: 2 });
    for (let i = 0; i < 60; i++) change({ instances: 2 + (i % 2), env: { VERSION: '2' }, rollout: CANARY });
    const [old] = instances();
    expect(old?.phase).toBe('running');
    if (old !== undefined) world.cluster.update(taskIdOf(old), 'TASK_FAILED');
    world.advance(60_000);
    expect(instances().map(({ phase, configId }) => [phase, configId === old?.configId])).toContainEqual([
      'placed',
      true,
    ]);
    world.ask({ type: 'rollout', appId: '/w', action: 'abort' });
    world.settle();
    expect([...world.answers.values()].at(-1)).toEqual({ type: 'done' });
  });
});

describe('an app whose assigned service port another app has requested since', () => {
  function sharePort() {
    const world = new ServicesSimulation({ core: { assignServicePorts } });
    const put = (id: string, changes: Partial<AppSpec> = {}) => {
      const spec: AppSpec = {
        ...appSpec(id),
        instances: 0,
        portDefinitions: [{ port: 0, protocol: 'tcp' }],
        ...changes,
      };
      const basedOn = world.core.view.apps.get(id)?.version ?? null;
      world.ask({ type: 'apps', apps: [{ id, spec, basedOn }], force: true });
      world.advance(60_000);
      return assertPresent(world.core.view.apps.get(id), id);
    };
    const before = put('/w');
    const { portDefinitions } = before.spec;
    expect(portDefinitions[0]?.port).toBeGreaterThan(0);
    put('/other', { portDefinitions });
    return { before, portDefinitions, put };
  }

  it('gets no new version from a request that repeats its definition', () => {
    const { before, put } = sharePort();
    expect(put('/w')).toEqual(before);
  });

  it('keeps the port and its configuration when it is scaled', () => {
    const { before, portDefinitions, put } = sharePort();
    const { lastConfigChangeAt } = before;
    expect(put('/w', { instances: 1 })).toMatchObject({ lastConfigChangeAt, spec: { instances: 1, portDefinitions } });
  });

  it('keeps the port when its command changes', () => {
    const { portDefinitions, put } = sharePort();
    expect(put('/w', { cmd: 'other' }).spec).toMatchObject({ cmd: 'other', portDefinitions });
  });
});
