/** Reconciliation with digests, compared with reconciliation task by task. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import type { ServicesEffect } from '../../../src/services/core/protocol/protocol.js';
import { liveTaskIds } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { buildTaskDigest } from '../../../src/wire/task-digests.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec, httpCheck, podKeys } from './specs.js';

/** Runs one ready instance on each of two agents. */
function start(hasDigests: boolean, given: Partial<AppSpec> = {}) {
  const effects: ServicesEffect[] = [];
  const world = new ServicesSimulation({ hasDigests, onEffect: (effect) => effects.push(effect) });
  for (const id of ['a1', 'a2']) world.cluster.addAgent(id, 100);
  const spec = appSpec('/w', { instances: 2, constraints: [['hostname', 'UNIQUE']], ...given });
  world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn: null }], force: false });
  world.advance(10_000);
  const instances = () => [...world.core.view.instancesOf('/w').values()];
  const tasks = [...world.cluster.tasks.values()];
  for (const { id } of tasks) world.cluster.update(id, 'TASK_RUNNING', { healthy: true });
  const results = instances().map(({ id, incarnation }) => ({ instanceId: id, incarnation, check: 0, isGood: true }));
  world.post({ kind: 'probed', results });
  world.advance(60_000);
  expect(instances().map(({ isReady }) => isReady)).toEqual([true, true]);
  effects.length = 0;
  const task = assertPresent(tasks[0], 'a task runs');
  const agent = assertPresent(world.cluster.agents.get(task.agentId), 'its agent exists');
  const asked = () => effects.flatMap((one) => (one.kind === 'reconcile' ? one.tasks.map(({ taskId }) => taskId) : []));
  return { agent, asked, effects, instances, task, world };
}

const AGENT_CHECK = { healthChecks: [httpCheck({ protocol: 'MESOS_HTTP' })] };

it.each([
  ['no check', {}],
  ['a check of the scheduler', { healthChecks: [httpCheck()] }],
  ['a check of the agent', AGENT_CHECK],
  ['two containers', podKeys(['a', 'b'])],
])('a takeover has the same result with digests, for instances with %s', (_, spec) => {
  const [withDigests, without] = [true, false].map((hasDigests) => {
    const { asked, effects, instances, world } = start(hasDigests, spec);
    world.restart();
    world.advance(120_000);
    expect(asked().length === 0).toBe(hasDigests);
    return [instances(), new Set(effects.filter(({ kind }) => kind === 'probe' || kind === 'publish'))];
  });
  expect(withDigests).toEqual(without);
});

describe.each([
  ['a takeover', (world: ServicesSimulation) => world.restart()],
  ['a change of leader', (world: ServicesSimulation) => world.connect()],
])('after %s', (_, reconnect) => {
  it.each([
    ['task', {}],
    ['container of a pod', podKeys(['a', 'b'])],
  ])('a missing %s is replaced', (_what, spec) => {
    const { instances, task, world } = start(true, spec);
    world.cluster.tasks.delete(task.id);
    reconnect(world);
    world.advance(3_000);
    expect(instances().flatMap(liveTaskIds)).not.toContain(task.id);
  });

  it('another incarnation is killed, and does not confirm the instance', () => {
    const { asked, effects, task, world } = start(true);
    const id = `${task.id}0`;
    world.cluster.tasks.delete(task.id);
    world.cluster.tasks.set(id, { ...task, id });
    reconnect(world);
    world.settle();
    expect(asked()).toEqual([task.id]);
    expect(effects.filter(({ kind }) => kind === 'kill')).toMatchObject([{ taskId: id }]);
  });

  it('a task that has become unhealthy is not ready', () => {
    const { instances, task, world } = start(true, AGENT_CHECK);
    task.healthy = false;
    reconnect(world);
    world.settle();
    expect(instances().flatMap((one) => (one.isReady ? [] : liveTaskIds(one)))).toEqual([task.id]);
  });

  it('the tasks of an awaited agent are asked about only when it has timed out', () => {
    const { agent, asked, instances, task, world } = start(true);
    agent.standing = 'silent';
    reconnect(world);
    world.advance(600_000);
    expect(asked()).toEqual([]);
    agent.standing = 'unreachable';
    world.advance(60_000);
    expect(asked()).toEqual([task.id]);
    expect(instances().flatMap(liveTaskIds)).not.toContain(task.id);
  });

  it('a late digest supplies the address, and nothing is retried until its answer ends', () => {
    const { agent, effects, instances, task, world } = start(true);
    agent.standing = 'silent';
    world.cluster.reconcile = () => undefined;
    reconnect(world);
    world.settle();
    const container_status = { network_infos: [{ ip_addresses: [{ ip_address: '10.1.2.3' }] }] };
    const digest = buildTaskDigest([{ task_id: { value: task.id }, state: 'TASK_RUNNING', container_status }]);
    world.post({ kind: 'digest', digest });
    world.advance(60_000);
    expect(instances().flatMap((one) => one.task?.addresses ?? [])).toMatchObject([{ ipAddress: '10.1.2.3' }]);
    expect(effects.filter(({ kind }) => kind === 'reconcile')).toHaveLength(1);
  });
});

it('continues an answer that has more digests', () => {
  const { effects, world } = start(true);
  world.post({ kind: 'digest', digest: { has_more: true } });
  world.settle();
  expect(effects.filter(({ kind }) => kind === 'reconcile')).toMatchObject([{ tasks: [] }]);
});
