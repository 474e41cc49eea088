/** A takeover during which one agent does not re-register. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { appStatusOf } from '../../../src/services/core/read/problems.js';
import { dnsChangeOfInstance } from '../../../src/services/dns/dns-task.js';
import { TaskIndex } from '../../../src/services/dns/task-index.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec, httpCheck } from './specs.js';

it('probes an unconfirmed task, and neither counts nor publishes it while its check fails', () => {
  const probed = new Set<string>();
  const world = new ServicesSimulation({
    onEffect: (effect) => {
      if (effect.kind === 'probe' && effect.target.checks.length > 0) probed.add(effect.target.instanceId);
    },
  });
  const dns = new TaskIndex();
  const instances = () => [...world.core.view.instancesOf('/w').values()];
  const probe = (deadAgent?: string) => {
    const results = instances()
      .filter(({ id }) => probed.has(id))
      .map(({ id: instanceId, incarnation, place }) => ({
        ...{ instanceId, incarnation, check: 0 },
        isGood: place?.agentId !== deadAgent,
      }));
    world.post({ kind: 'probed', results });
    world.advance(1_000);
    const { view } = world.core;
    for (const instance of instances()) dns.change(dnsChangeOfInstance(view, instance));
    const { problem, ready } = appStatusOf(view, assertPresent(view.apps.get('/w'), 'the app exists'), world.unixMs);
    return { ready, published: [...dns.keys()].length, problem: problem?.code };
  };
  for (const name of ['a1', 'a2', 'a3']) world.cluster.addAgent(name, 100);
  const spec = {
    ...appSpec('/w'),
    instances: 3,
    healthChecks: [httpCheck()],
    constraints: [['hostname', 'UNIQUE'] as const],
  };
  world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn: null }], force: false });
  world.advance(10_000);
  const taskIds = instances().map(taskIdOf);
  for (const taskId of taskIds) world.cluster.update(taskId, 'TASK_RUNNING');
  world.settle();
  expect(probe()).toEqual({ ready: 3, published: 3 });

  assertPresent(world.cluster.agents.get('a1'), 'the agent exists').standing = 'silent';
  probed.clear();
  world.restart();
  world.advance(6_000);
  for (let round = 0; round < 5; round++) expect(probe('a1')).toEqual({ ready: 2, published: 2, problem: 'degraded' });
  expect(probe()).toEqual({ ready: 3, published: 3 });
  expect(instances().map(taskIdOf).sort()).toEqual(taskIds.sort());
});
