/** `instances: all` through the real routes, core and placement. */
import { describe, expect, it } from 'vitest';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { CHECK_TIMING } from '../operator/definitions.js';
import { AgentCluster, MINUTE } from './agent-cluster.js';

const ID = '/ops/logs';
const V1 = 'n1:v1 n2:v1 n3:v1 n4:v1';
const V2 = 'n1:v2 n2:v2 n3:v2 n4:v2';
const NEXT = { env: { BUILD: '2' } };
const ON_N4 = { constraints: [['hostname', 'IS', 'n4']] };

async function deployed(fields: object = {}): Promise<AgentCluster> {
  const cluster = new AgentCluster();
  await cluster.put(ID, { instances: 'all', ...fields });
  return cluster;
}

describe('following agents', () => {
  it('covers an agent that joins, leaves a drained one, and names a full one', async () => {
    const cluster = new AgentCluster();
    cluster.remove('n3');
    await cluster.put('/big', ON_N4);
    await cluster.put(ID, { instances: 'all' });
    expect([cluster.layoutOf(ID), cluster.view.deployments.size]).toEqual(['n1:v1 n2:v1', 0]);
    cluster.effects.length = 0;
    cluster.restore('n3');
    cluster.drain('n1');
    cluster.advance(MINUTE);
    expect(cluster.layoutOf(ID)).toBe('n2:v1 n3:v1');
    expect(cluster.effects.filter((it) => it.kind === 'put' && it.record.kind === 'deployment')).toEqual([]);
    const { app } = cluster.api.reports(ID);
    expect(app.versions).toHaveLength(1);
    expect(app.problem?.cause).toBe('it does not fit on n4 (too few free cpus)');
    expect(explainAppState(app)).toMatchObject({
      summary: 'ops/logs has 2 of 3 instances ready. It does not fit on n4 (too few free cpus).',
      commands: ['mesoctl agent show n4'],
    });
  });

  it('updates past a full agent, sends no further REVIVE for it, and starts there once it has capacity', async () => {
    const cluster = new AgentCluster();
    await cluster.put('/big', { ...ON_N4, cpus: 1.5 });
    await cluster.put(ID, { instances: 'all' });
    await cluster.put(ID, NEXT);
    expect([cluster.layoutOf(ID), cluster.view.rolloutOf(ID)]).toEqual(['n1:v2 n2:v2 n3:v2', undefined]);
    cluster.effects.length = 0;
    cluster.advance(20 * MINUTE);
    expect(cluster.count('revive')).toBe(0);
    await cluster.put('/big', { instances: 0 });
    expect(cluster.layoutOf(ID)).toBe(V2);
  });

  it('keeps the instance of a deactivated agent, and updates it after the reactivation', async () => {
    const cluster = await deployed();
    cluster.deactivate('n2');
    await cluster.put(ID, NEXT);
    expect(cluster.layoutOf(ID)).toBe('n1:v2 n2:v1 n3:v2 n4:v2');
    expect(cluster.api.reports(ID).app).toMatchObject({ state: 'running', wanted: 4 });
    cluster.restore('n2');
    cluster.advance(MINUTE);
    expect(cluster.layoutOf(ID)).toBe(V2);
  });

  it('runs until shortly before maintenance begins', async () => {
    const cluster = await deployed();
    cluster.maintain('n2');
    cluster.advance(MINUTE);
    expect(cluster.layoutOf(ID)).toBe(V1);
    cluster.advance(MINUTE);
    expect(cluster.api.reports(ID).app).toMatchObject({ state: 'running', ready: 3, wanted: 3 });
  });

  it('keeps the task of an agent that was unreachable', async () => {
    const cluster = await deployed();
    cluster.lose('n2');
    cluster.advance(MINUTE);
    expect(cluster.api.reports(ID)).toMatchObject({ app: { state: 'running', wanted: 3 }, isFine: true });
    cluster.takeOver();
    cluster.advance(MINUTE);
    cluster.restore('n2');
    cluster.advance(MINUTE);
    expect([cluster.readyOf(ID), cluster.launched.length, cluster.count('kill')]).toEqual([4, 4, 0]);
  });

  it('kills nothing while the agent list is missing, empty or lacks attributes', async () => {
    const cluster = await deployed({ constraints: [['rack', 'IS', 'r1']] });
    cluster.world.restart();
    cluster.advance(MINUTE);
    for (const changed of [[], [{ id: 'n1', host: '', attributes: [], isAway: true, isDraining: false }]]) {
      cluster.world.post({ kind: 'agents', changed, gone: [], isWhole: true });
      cluster.advance(MINUTE);
    }
    expect([cluster.layoutOf(ID), cluster.count('kill')]).toEqual(['n1:v1 n3:v1', 0]);
  });

  it('does not apply the backoff of one agent to an agent that joins', async () => {
    const cluster = await deployed({ backoffSeconds: 200 });
    cluster.remove('n3');
    cluster.crash(cluster.taskOn(ID, 'n1'));
    cluster.advance(1_000);
    cluster.restore('n3');
    cluster.advance(5_000);
    expect(cluster.layoutOf(ID)).toBe('n2:v1 n3:v1 n4:v1');
    cluster.advance(200_000);
    expect(cluster.layoutOf(ID)).toBe(V1);
  });
});

describe('updates', () => {
  it('replaces one agent at a time, and gives the freed resources to no other app', async () => {
    const cluster = await deployed();
    await cluster.put('/big', ON_N4);
    const minReady = cluster.trackMinReady(ID);
    await cluster.put(ID, NEXT);
    expect([cluster.layoutOf(ID), minReady()]).toEqual([V2, 3]);
  });

  it.each([
    ['crashes', { cmd: 'crashing' }, 1, 'none ever ran'],
    ['is unhealthy', { cmd: 'sick', healthChecks: [{ path: '/', ...CHECK_TIMING }] }, 1, 'none is ready'],
    ['fits nowhere', { cpus: 5_000 }, 1, 'the new instance does not fit on n'],
    ['matches no agent', { constraints: [['rack', 'IS', 'typo']] }, 0, 'no agent that meets the new constraints'],
  ])('rolls back a version that %s', async (_, fields, replaced, reason) => {
    const cluster = await deployed();
    const before = cluster.tasksOf(ID);
    await cluster.put(ID, { ...NEXT, ...fields }, 5 * MINUTE);
    expect(cluster.view.rolloutOf(ID)).toMatchObject({ state: 'returned', reason: expect.stringContaining(reason) });
    expect([cluster.layoutOf(ID), cluster.view.apps.get(ID)?.spec.allAgents]).toEqual([V1, true]);
    expect(before.filter(({ id }) => cluster.task(id) === undefined)).toHaveLength(replaced);
  });

  it.each([{ cmd: 'crashing' }, { cpus: 5_000 }])('stays on one agent across takeovers with %o', async (fields) => {
    const cluster = await deployed({ rollout: { onFailure: 'none' } });
    await cluster.put(ID, { ...NEXT, ...fields });
    for (const late of ['n1', 'n2', 'n3', 'n4'] as const) {
      cluster.takeOver(late);
      cluster.advance(MINUTE);
    }
    expect([cluster.readyOf(ID), cluster.count('kill')]).toEqual([3, 1]);
  });

  it('explains an update that matches no agent and does not roll back', async () => {
    const cluster = await deployed({ rollout: { onFailure: 'none' } });
    await cluster.put(ID, { constraints: [['rack', 'IS', 'typo']] });
    expect(explainAppState(cluster.api.reports(ID).app).summary).toContain('4 of 4 instances ready: no agent');
  });

  it('tries the new version on an agent that has become too full for the previous one', async () => {
    const cluster = await deployed(ON_N4);
    await cluster.put('/big', ON_N4);
    cluster.crash(cluster.taskOn(ID, 'n4'));
    cluster.advance(MINUTE);
    expect(cluster.layoutOf(ID)).toBe('');
    await cluster.put(ID, { ...NEXT, cpus: 0.5 });
    expect([cluster.layoutOf(ID), cluster.view.rolloutOf(ID)]).toEqual(['n4:v2', undefined]);
  });

  it('updates past an agent that filled up while its instance was in backoff', async () => {
    const cluster = await deployed();
    await cluster.put('/big', ON_N4);
    cluster.crash(cluster.taskOn(ID, 'n4'));
    await cluster.put(ID, NEXT);
    expect([cluster.layoutOf(ID), cluster.view.rolloutOf(ID)]).toEqual(['n1:v2 n2:v2 n3:v2', undefined]);
  });

  it('launches only the new version when one change sets both the version and all', async () => {
    const cluster = await deployed({ instances: 1 });
    await cluster.put(ID, { ...NEXT, instances: 'all' });
    expect(cluster.launched.map(({ build }) => build)).toEqual([1, 2, 2, 2, 2]);
  });

  it('gives the previous version to an agent that joins during a bad update', async () => {
    const cluster = await deployed({ rollout: { onFailure: 'none' } });
    cluster.remove('n3');
    await cluster.put(ID, { ...NEXT, cmd: 'crashing' });
    cluster.restore('n3');
    cluster.advance(MINUTE);
    expect(cluster.taskOn(ID, 'n3').build).toBe(1);
  });

  it('stops nothing for a version whose secret is missing, and rolls out each new value', async () => {
    const cluster = await deployed();
    await cluster.put(ID, { env: { BUILD: '2', KEY: { secret: 'key' } }, secrets: { key: { source: 'key' } } });
    expect([cluster.layoutOf(ID), cluster.count('kill')]).toEqual([V1, 0]);
    const minReady = cluster.trackMinReady(ID);
    for (const value of ['first', 'second']) {
      cluster.world.secrets.set('key', value);
      cluster.advance(3 * MINUTE);
    }
    expect([cluster.layoutOf(ID), cluster.count('kill'), minReady()]).toEqual([V2, 8, 3]);
    cluster.world.secrets.delete('key');
    cluster.crash(cluster.taskOn(ID, 'n1'));
    cluster.advance(MINUTE);
    expect(cluster.view.waitOf(ID)).toMatchObject({ count: 1, fullAgents: undefined });
  });

  it('moves to the agents that new constraints select before it leaves the others', async () => {
    const cluster = await deployed({ constraints: [['rack', 'IS', 'r1']] });
    const minReady = cluster.trackMinReady(ID);
    await cluster.put(ID, { ...NEXT, constraints: [['rack', 'UNLIKE', 'r1']] });
    expect([cluster.layoutOf(ID), minReady()]).toEqual(['n2:v2 n4:v2', 2]);
  });

  it('scales from a number to all and back without restarting a task', async () => {
    const cluster = new AgentCluster();
    for (const name of ['n2', 'n3', 'n4'] as const) cluster.deactivate(name);
    await cluster.put(ID, { instances: 3 });
    for (const name of ['n2', 'n3', 'n4'] as const) cluster.restore(name);
    const minReady = cluster.trackMinReady(ID);
    await cluster.put(ID, { instances: 'all' });
    expect([cluster.layoutOf(ID), minReady()]).toEqual([V1, 3]);
    await cluster.put(ID, { instances: 2, allAgents: false });
    expect([cluster.tasksOf(ID).length, cluster.launched.length]).toEqual([2, 6]);
  });
});

describe("Marathon's routes", () => {
  it('show the current number, and change nothing when it is sent back', async () => {
    const { api, view } = await deployed();
    const { json } = await api.marathon('GET', `apps${ID}/versions/${view.apps.get(ID)?.version}`);
    expect(json.instances).toBe(4);
    expect(json).not.toHaveProperty('allAgents');
    for (const [target, body] of [
      [`apps${ID}`, json],
      [`apps${ID}?partialUpdate=false`, json],
      ['groups/ops', { apps: [json] }],
      ['groups/ops', { scaleBy: 2 }],
    ] as const)
      expect((await api.marathon('PUT', target, body)).status).toBe(200);
    expect(view.versionsOf(ID)).toHaveLength(1);
  });

  it('do the same for a pod', async () => {
    const { api, view } = new AgentCluster();
    const containers = [{ name: 'c', exec: { command: { shell: 'good' } }, resources: { cpus: 0.1, mem: 32 } }];
    await api.marathon('POST', 'pods', { id: ID, instances: 'all', containers });
    expect(
      Array.from(view.instancesOf(ID).values(), ({ place }) => place?.host)
        .sort()
        .join(),
    ).toBe('n1,n2,n3,n4');
    const { json } = await api.marathon('GET', `pods${ID}`);
    expect(json.scaling).toEqual({ kind: 'fixed', instances: 4 });
    expect((await api.marathon('PUT', `pods${ID}`, json)).status).toBe(200);
    expect((await api.marathon('PUT', `pods${ID}`, { ...json, scaling: { instances: 2 } })).status).toBe(422);
    expect(view.versionsOf(ID)).toHaveLength(1);
  });

  it('refuse another number, and a kill that scales', async () => {
    const cluster = await deployed();
    const { json, status } = await cluster.send(ID, { instances: 3 });
    expect([status, JSON.stringify(json)]).toEqual([422, expect.stringContaining('on each agent, currently 4')]);
    const killed = await cluster.api.marathon('DELETE', `apps${ID}/tasks/${cluster.taskOn(ID, 'n1').id}?scale=true`);
    expect([killed.status, cluster.readyOf(ID)]).toEqual([422, 4]);
  });
});
