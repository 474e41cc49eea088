import { describe, expect, it } from 'vitest';
import { taskIdOf } from '../../../src/services/core/model.js';
import { assignServicePorts } from '../../../src/services/placement/service-ports.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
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
    expect(instances().map(({ phase, version }) => [phase, version === old?.version])).toContainEqual(['placed', true]);
    world.ask({ type: 'rollout', appId: '/w', action: 'abort' });
    world.settle();
    expect([...world.answers.values()].at(-1)).toEqual({ type: 'done' });
  });
});

describe('an app whose assigned service port another app has requested since', () => {
  it('gets no new version from a request that repeats its definition', () => {
    const world = new ServicesSimulation({ core: { assignServicePorts } });
    const put = (id: string, port = 0) => {
      const spec: AppSpec = { ...appSpec(id), instances: 0, portDefinitions: [{ port, protocol: 'tcp' }] };
      const basedOn = world.core.view.apps.get(id)?.version ?? null;
      world.ask({ type: 'apps', apps: [{ id, spec, basedOn }], force: false });
      world.advance(60_000);
      return world.core.view.apps.get(id);
    };
    const before = put('/w');
    const port = before?.spec.portDefinitions[0]?.port;
    expect(port).toBeGreaterThan(0);
    put('/other', port);
    expect(put('/w')).toEqual(before);
  });
});
