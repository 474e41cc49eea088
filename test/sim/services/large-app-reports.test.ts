/** Reports of an app with more instances than its summary lists. */
import { expect, it, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { appFactsOf, countReadyInstances } from '../../../src/services/core/read/app-facts.js';
import { buildAppReport } from '../../../src/services/http/extension/apps.js';
import { taskCountsOf } from '../../../src/services/http/marathon/task-json.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec } from './specs.js';

function start() {
  const world = new ServicesSimulation();
  world.cluster.addAgent('a1', 1_000);
  const spec = { ...appSpec('/w'), instances: 50 };
  world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn: null }], force: false });
  world.advance(20_000);
  for (const id of world.cluster.tasks.keys()) world.cluster.update(id, 'TASK_RUNNING');
  world.advance(20_000);
  const { view } = world.core;
  const app = () => assertPresent(view.apps.get('/w'), 'the app exists');
  const read = () => ({ ...buildAppReport(view, app(), world.unixMs), ...taskCountsOf(view, '/w') });
  expect(read()).toMatchObject({ ready: 50, running: 50, state: 'running' });
  return { app, read, spec, view, world };
}

it('scans the instances again only after a change', () => {
  const { app, read, view, world } = start();
  const scan = vi.spyOn(view.instancesOf('/w'), 'values');
  world.advance(60_000);
  expect(read().ready).toBe(50);
  expect(appFactsOf(view, app(), world.unixMs).instances).toHaveLength(20);
  expect(scan).not.toHaveBeenCalled();
  world.cluster.update([...world.cluster.tasks.keys()].at(-1) ?? '', 'TASK_FAILED', { message: 'exit 3' });
  world.settle();
  expect(read()).toMatchObject({ ready: 49, running: 49, problem: { cause: 'exit 3' } });
  expect(countReadyInstances(view, '/w', app().lastConfigChangeAt, world.unixMs)).toBe(49);
});

it('notices a disconnected agent, which changes no instance', () => {
  const { read, world } = start();
  const agent = { id: 'a1', host: 'a1', attributes: [], isDraining: false, isAway: true };
  world.post({ kind: 'agents', changed: [agent], gone: [], isWhole: false });
  world.settle();
  expect(read().ready).toBe(50);
  world.advance(16_000);
  expect(read()).toMatchObject({ ready: 0, verdict: { code: 'agent-unreachable' } });
});

it('counts all outdated instances', () => {
  const { app, read, spec, view, world } = start();
  const change = { id: '/w', spec: { ...spec, cmd: './other' }, basedOn: app().version };
  world.ask({ type: 'apps', apps: [change], force: false });
  world.settle();
  world.ask({ type: 'cancel', deploymentId: view.lockOf('/w') ?? '', force: true });
  world.settle();
  expect(read()).toMatchObject({ ready: 50, outdated: 50 });
});
