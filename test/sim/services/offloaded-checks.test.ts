/** Health checks beyond the rate that the scheduler probes itself. */

import { expect, it } from 'vitest';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import type { TaskInfo } from '../../../src/wire/gen/mesos.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec, httpCheck } from './specs.js';

it('leaves the checks of new tasks to agents while the scheduler is busy, also after a takeover', () => {
  const probed = new Set<string>();
  const launched: TaskInfo[] = [];
  const world = new ServicesSimulation({
    core: { match: matchOffersInTimeSlices },
    onEffect: (effect) => {
      if (effect.kind === 'accept') launched.push(...effect.operations.flatMap((it) => it.launch?.task_infos ?? []));
      if (effect.kind === 'probe' && effect.target.checks.length > 0)
        probed.add(effect.target.instanceId.split('.')[0] ?? '');
    },
  });
  world.cluster.addAgent('a1', 1_000);
  const check = httpCheck({ port: 80, portIndex: undefined, intervalSeconds: 1 });
  const deploy = (id: string, more: Partial<AppSpec> = {}) => {
    const spec = appSpec(id, { mem: 0, healthChecks: [check], ...more });
    world.ask({ type: 'apps', apps: [{ id, spec, basedOn: null }], force: false });
    world.advance(20_000);
    const tasks = launched.splice(0);
    expect(tasks).toHaveLength(spec.instances);
    for (const { health_check, task_id } of tasks)
      world.cluster.update(task_id.value, 'TASK_RUNNING', { healthy: health_check && true });
    world.advance(20_000);
    return tasks[0]?.health_check;
  };
  const late = () => [...world.core.view.instancesOf('/late').values()];

  expect(deploy('/early')).toBeUndefined();
  deploy('/busy', { instances: 80, healthChecks: Array.from({ length: 10 }, () => check) });
  expect(deploy('/late')).toMatchObject({ type: 'HTTP', http: { port: 80 }, delay_seconds: 0 });
  expect([...probed].sort()).toEqual(['busy', 'early']);
  expect(late()).toMatchObject([{ isReady: true, isHealthy: true }]);

  probed.clear();
  world.restart();
  world.advance(20_000);
  expect([launched, [...probed].sort()]).toEqual([[], ['busy', 'early']]);
  expect(late()).toMatchObject([{ isReady: true, isHealthy: true }]);
  expect(deploy('/later')).toBeDefined();
  expect(deploy('/custom', { executor: './executor' })).toBeUndefined();

  const spec = appSpec('/remote', { mem: 0, healthChecks: [check] });
  world.ask({ type: 'apps', apps: [{ id: '/remote', spec, basedOn: null }], force: false });
  world.advance(20_000);
  for (const state of ['TASK_RUNNING', 'TASK_KILLED'] as const)
    world.cluster.update(launched[0]?.task_id.value ?? '', state, { healthy: false });
  world.advance(20_000);
  expect(launched.splice(0).map(({ health_check }) => health_check?.type)).toEqual(['HTTP', undefined]);

  const basedOn = world.core.view.apps.get('/busy')?.version ?? null;
  world.ask({ type: 'apps', apps: [{ id: '/busy', spec: null, basedOn }], force: true });
  world.advance(20_000);
  expect(deploy('/last')).toBeUndefined();
});
