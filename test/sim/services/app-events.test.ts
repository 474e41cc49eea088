import { expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { formatDetails } from '../../../src/cli/shared/output/format-details.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { eventSection } from '../../../src/views/fields/services/app-events.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ResidentSimulation, residentSpec } from './resident-simulation.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec, httpCheck } from './specs.js';

function startApp(base: Partial<AppSpec> = {}) {
  const sim = new ServicesSimulation();
  sim.cluster.addAgent('a1', 100);
  const instances = () => [...sim.core.view.instancesOf('/w').values()];
  const first = () => assertPresent(instances()[0], 'the app has an instance');
  const converge = () => {
    for (let round = 0; round < 4; round++) {
      sim.advance(3_000);
      for (const instance of instances()) {
        if (instance.phase === 'placed') sim.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
        if (instance.phase === 'stopping') sim.cluster.update(taskIdOf(instance), 'TASK_KILLED');
      }
    }
  };
  const deploy = (change: Partial<AppSpec>) => {
    const basedOn = sim.core.view.apps.get('/w')?.version ?? null;
    const apps = [{ id: '/w', spec: appSpec('/w', { ...base, ...change }), basedOn }];
    sim.ask({ type: 'apps', apps, force: true }, { principal: 'ann' });
    converge();
    // The stability period ends.
    sim.advance(3_000);
  };
  const terminate = (state: mesos.TaskState, status: Partial<mesos.TaskStatus>) => {
    sim.cluster.update(taskIdOf(first()), state, status);
    converge();
  };
  const events = () => sim.core.view.eventsOf('/w');
  const lines = () =>
    events()
      .map(({ message, repeats, type }) => `${type}: ${message}${repeats ? ` x${repeats.count}` : ''}`)
      .reverse();
  deploy({});
  return { sim, first, deploy, terminate, events, lines, crash: () => terminate('TASK_FAILED', { message: 'exit 3' }) };
}

it('records changes, deployments and stops, and has the same events after a takeover', () => {
  const { deploy, events, lines, sim } = startApp();
  deploy({ instances: 3 });
  deploy({ instances: 3, env: { PASSWORD: 'private' } });
  expect(lines()).toEqual([
    'changed: created by ann',
    'deployed: 1 ready',
    'changed: scaled from 1 to 3 by ann',
    'deployed: 3 ready',
    'changed: env changed by ann',
    'stopped: a deployment replaces it x3',
    'deployed: 3 ready',
  ]);
  const before = events();
  sim.restart();
  sim.advance(60_000);
  expect(events()).toEqual(before);
});

it('does not record `deployed` for an app that never stays up', () => {
  const sim = new ServicesSimulation();
  sim.cluster.addAgent('a1', 100);
  sim.ask({ type: 'apps', apps: [{ id: '/w', spec: appSpec('/w'), basedOn: null }], force: true });
  for (let round = 0; round < 20; round++) {
    sim.advance(2_000);
    for (const instance of [...sim.core.view.instancesOf('/w').values()]) {
      if (instance.phase === 'running') sim.cluster.update(taskIdOf(instance), 'TASK_FAILED');
      if (instance.phase === 'placed') sim.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
    }
  }
  expect(sim.core.view.eventsOf('/w').map(({ type }) => type)).toEqual(['exited', 'changed']);
});

it('stores the first failure of a health check, and the kill that follows', () => {
  const { first, lines, sim } = startApp({
    healthChecks: [httpCheck({ gracePeriodSeconds: 0, maxConsecutiveFailures: 2 })],
  });
  const result = { instanceId: first().id, incarnation: 1, check: 0, isGood: false, status: 500, cause: 'status 500' };
  for (let i = 0; i < 3; i++) sim.step([{ kind: 'probed', results: [result] }]);
  sim.restart();
  sim.settle();
  expect(lines().slice(1)).toEqual([
    'check-failed: HTTP check of /: status 500',
    'killed: it failed its health check: status 500',
  ]);
});

it.each([
  ['TASK_FAILED', { reason: 'REASON_CONTAINER_LIMITATION_MEMORY', message: 'out of memory' }, 'killed: out of memory'],
  ['TASK_KILLED', { reason: 'REASON_AGENT_DRAINING', message: 'signal 15' }, 'killed: its agent was drained'],
  ['TASK_FINISHED', {}, 'exited: TASK_FINISHED'],
  ['TASK_UNREACHABLE', {}, 'unreachable: the master cannot reach its agent'],
] as const)('records the cause of %s', (state, status, expected) => {
  const { lines, terminate } = startApp({ unreachableStrategy: 'disabled' });
  terminate(state, status);
  expect(lines().slice(2)).toEqual([expected]);
});

it('names the account that requested a kill', () => {
  const { first, lines, sim } = startApp();
  sim.ask({ type: 'kill', instances: [first().id], scale: false, wipe: false, force: false }, { principal: 'bob' });
  sim.settle();
  expect(lines().at(-1)).toBe('stopped: bob requested a kill');
});

it('counts a crash loop as one event until the app changes or runs for a while', () => {
  const { crash, deploy, events, lines, sim } = startApp();
  for (let i = 0; i < 3; i++) crash();
  expect(
    formatDetails({ name: '', status: '', fields: [], sections: [eventSection(events())] }, sim.unixMs / 1000),
  ).toMatch(/MESSAGE\n +12s +exited +\S+ +\S*a1\S* +exit 3 \(3 times in 24s\)\n/);
  deploy({ instances: 2 });
  crash();
  sim.advance(3_600_000);
  crash();
  expect(lines().filter((line) => line.startsWith('exited'))).toEqual([
    'exited: exit 3 x3',
    'exited: exit 3',
    'exited: exit 3',
  ]);
});

it('keeps a single crash through many deployments, within 30 events', () => {
  const { crash, deploy, lines } = startApp();
  crash();
  for (let i = 0; i < 20; i++) deploy({ cmd: `version ${i}` });
  expect(lines()).toHaveLength(30);
  expect(lines()[0]).toBe('exited: exit 3');
});

it.each([20, 600])(
  'records the replacement of an unreachable instance that is expunged after %i s',
  (expungeAfterSeconds) => {
    const { lines, sim, terminate } = startApp({
      unreachableStrategy: { inactiveAfterSeconds: 20, expungeAfterSeconds },
    });
    terminate('TASK_UNREACHABLE', {});
    sim.advance(20_000);
    expect(lines().at(-1)).toBe('unreachable: it is replaced, because its agent has not returned');
  },
);

function startDatabase(isDiskBroken = false) {
  const sim = new ResidentSimulation();
  sim.addAgent('a1');
  if (isDiskBroken) sim.cluster.broken.add('a1');
  sim.ask({ type: 'apps', apps: [{ id: '/db', spec: residentSpec('/db'), basedOn: null }], force: true });
  sim.advance(10);
  for (const id of [...sim.cluster.tasks.keys()]) sim.cluster.update(id, 'TASK_RUNNING');
  const linesAfter = (ms: number) => {
    sim.advance(ms);
    return sim.core.view
      .eventsOf('/db')
      .map(({ message, type }) => `${type}: ${message}`)
      .join('\n');
  };
  return { sim, linesAfter };
}

it('records the forced stop before maintenance', () => {
  const { linesAfter, sim } = startDatabase();
  sim.advance(10);
  sim.tellOf('a1', { unavailableAt: sim.unixMs + 60_000 });
  expect(linesAfter(60_000)).toContain('stopped: its agent enters maintenance');
});

it('records the loss of volumes', () => {
  const { linesAfter, sim } = startDatabase();
  sim.markGone('a1');
  expect(linesAfter(1_000)).toContain('unreachable: its persistent volumes are lost');
});

it('records a failure to create volumes', () => {
  expect(startDatabase(true).linesAfter(10)).toContain('exited: cannot create its persistent volumes: ');
});
