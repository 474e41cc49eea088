/** `restart` for apps on all agents and for apps with volumes. The golden scripts cover the others. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { appStatusOf } from '../../../../src/services/core/read/problems.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { ResidentSimulation, residentSpec } from '../resident-simulation.js';
import type { ServicesSimulation } from '../services-simulation.js';
import { AgentCluster, MINUTE } from './agent-cluster.js';

function verdictOf({ core: { view }, unixMs }: ServicesSimulation, id: string): string {
  return appStatusOf(view, assertPresent(view.apps.get(id), id), unixMs).verdict.code;
}

async function completeOnAllAgents(): Promise<AgentCluster> {
  const cluster = new AgentCluster();
  await cluster.put('/setup', { instances: 'all', restart: 'on-failure' });
  for (const task of cluster.tasksOf('/setup')) cluster.finish(task);
  cluster.advance(MINUTE);
  return cluster;
}

it('runs once on each agent, although agents are drained or unreachable and the scheduler changes', async () => {
  const cluster = await completeOnAllAgents();
  cluster.drain('n1');
  cluster.lose('n2');
  cluster.advance(10 * MINUTE);
  cluster.takeOver('n3');
  cluster.advance(MINUTE);
  for (const agent of ['n1', 'n2'] as const) cluster.restore(agent);
  cluster.advance(MINUTE);
  expect([cluster.launched.length, verdictOf(cluster.world, '/setup')]).toEqual([4, 'completed']);
});

it('runs again on an agent that was removed and has joined again', async () => {
  const cluster = await completeOnAllAgents();
  cluster.remove('n1');
  cluster.advance(MINUTE);
  expect(cluster.view.instancesOf('/setup').size).toBe(3);
  cluster.restore('n1');
  cluster.advance(MINUTE);
  expect(cluster.layoutOf('/setup')).toBe('n1:v1');
});

it('updates one completed agent at a time, and stops at a failure that is final', async () => {
  const cluster = await completeOnAllAgents();
  await cluster.put('/setup', { cmd: 'crashing', restart: 'never', rollout: { onFailure: 'none' } });
  expect([cluster.launched.length, verdictOf(cluster.world, '/setup')]).toEqual([5, 'run-failed']);
  await cluster.put('/setup', { cmd: 'good', env: { BUILD: '2' } });
  expect(cluster.layoutOf('/setup')).toBe('n1:v2 n2:v2 n3:v2 n4:v2');
  expect(cluster.view.deployments.size).toBe(0);
});

it('keeps the volume of a completed instance, and gives it to the next version', () => {
  const world = new ResidentSimulation();
  world.addAgent('a1');
  const runToEnd = (given: Partial<AppSpec>) => {
    const spec = residentSpec('/seed', { restart: 'on-failure', ...given });
    const basedOn = world.core.view.apps.get('/seed')?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: '/seed', spec, basedOn }], force: false });
    world.advance(MINUTE);
    const instance = assertPresent([...world.core.view.instancesOf('/seed').values()][0], 'it has an instance');
    for (const state of ['TASK_RUNNING', 'TASK_FINISHED'] as const) world.cluster.update(taskIdOf(instance), state);
    world.advance(MINUTE);
    world.restart();
    world.advance(MINUTE);
    expect(verdictOf(world, '/seed')).toBe('completed');
    return instance.place?.volumes;
  };
  const volumes = runToEnd({});
  expect(volumes).toHaveLength(1);
  expect(runToEnd({ cmd: 'seed again' })).toEqual(volumes);
  expect([...world.cluster.launches.values()]).toEqual([1, 1]);
});
