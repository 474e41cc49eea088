import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { ServicesSimulation } from './services-simulation.js';

it("a task killed for failing its health check is recorded as the app's last failure", () => {
  const world = new ServicesSimulation();
  world.cluster.addAgent('a1', 100);
  const healthChecks = [{ protocol: 'TCP', portIndex: 0, gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }];
  const spec = readApp({ id: '/w', cmd: 'true', healthChecks }, { isPartial: false }) as AppSpec;
  world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn: null }], force: false });
  world.advance(1_000);
  const instance = assertPresent([...world.core.view.instancesOf('/w').values()][0], 'it has one');
  world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
  const result = { instanceId: instance.id, incarnation: instance.incarnation, check: 0 };
  for (const cause of ['status 500', 'status 404']) {
    world.settle();
    world.post({ kind: 'probed', results: [{ ...result, isGood: false, cause }] });
  }
  world.settle();
  expect(world.core.view.lastFailureOf('/w')).toMatchObject({
    taskId: taskIdOf(instance),
    state: 'TASK_KILLED',
    message: 'Task was killed since health check failed. Reason: status 404 (TCP check)',
  });
});
