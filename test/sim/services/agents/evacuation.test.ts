/** The scheduler's part of `agent drain`. */
import { expect, it } from 'vitest';
import { AgentCluster, MINUTE } from './agent-cluster.js';

const ID = '/web';

/** Deploys an app whose instances all run on n1. It is too large for n4. */
async function deployed(fields: object = {}): Promise<AgentCluster> {
  const cluster = new AgentCluster();
  for (const name of ['n2', 'n3'] as const) cluster.deactivate(name);
  await cluster.put(ID, { cpus: 2, rollout: { minHealthySeconds: 10 }, ...fields }, MINUTE);
  for (const name of ['n2', 'n3'] as const) cluster.restore(name);
  return cluster;
}

it('moves nothing off an agent that is active or only deactivated', async () => {
  const cluster = await deployed();
  expect((await cluster.api.extension('evacuations/n1', { action: 'move' })).status).toBe(409);
  cluster.deactivate('n1');
  cluster.advance(MINUTE);
  expect(await cluster.evacuationOf('n1')).toEqual([{ id: ID, state: 'movable' }]);
});

it('keeps the app ready across a takeover, and launches each replacement once', async () => {
  const cluster = await deployed({ instances: 2 });
  const minReady = cluster.trackMinReady(ID);
  await cluster.evacuate('n1');
  cluster.advance(3_000);
  cluster.takeOver();
  cluster.advance(MINUTE);
  expect([await cluster.evacuationOf('n1'), minReady(), cluster.launched.length]).toEqual([[], 2, 4]);
});

it('keeps the app ready when a second agent is drained during a rollout', async () => {
  const cluster = await deployed({ instances: 2 });
  const minReady = cluster.trackMinReady(ID);
  await cluster.evacuate('n1');
  await cluster.put(ID, { env: { BUILD: '2' } }, 3_000);
  await cluster.evacuate('n2');
  cluster.advance(2 * MINUTE);
  expect([cluster.layoutOf(ID), minReady()]).toEqual(['n3:v2 n3:v2', 2]);
});

it('reports a lack of capacity, and cancels the move when the agent is reactivated', async () => {
  const cluster = await deployed();
  for (const name of ['n2', 'n3'] as const) cluster.deactivate(name);
  await cluster.evacuate('n1');
  cluster.advance(MINUTE);
  expect(await cluster.evacuationOf('n1')).toEqual([
    { id: ID, state: 'moving', cause: '1 of 1 offers had too few cpus' },
  ]);
  cluster.takeOver();
  cluster.restore('n1');
  cluster.advance(MINUTE);
  expect([cluster.api.reports(ID).app.state, cluster.launched.length, cluster.count('kill')]).toEqual([
    'running',
    1,
    0,
  ]);
});

it("waits for the replacement's readiness check", async () => {
  const cluster = await deployed({ readinessChecks: [{ portName: 'default', intervalSeconds: 2, timeoutSeconds: 1 }] });
  await cluster.evacuate('n1');
  for (const task of cluster.launched.slice(1)) task.flapsUntilMs = cluster.nowMs + MINUTE;
  cluster.advance(MINUTE / 2);
  expect(await cluster.evacuationOf('n1')).toMatchObject([{ cause: expect.stringContaining('readiness check fails') }]);
  cluster.advance(MINUTE);
  expect(await cluster.evacuationOf('n1')).toEqual([]);
});

const external = { name: 'v', provider: 'dvdi', options: { 'dvdi/driver': 'ebs' } };

it.each([
  ['all-agents', { instances: 'all' }],
  ['stops-first', { labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } }],
  ['stops-first', { container: { type: 'MESOS', volumes: [{ containerPath: 'v', external }] } }],
  ['no-other-agent', { constraints: [['hostname', 'IS', 'n1']] }],
  ['no-other-agent', { constraints: [['hostname', 'IS', 'n1']], labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } }],
])('leaves an instance running for the reason %s with %j', async (reason, fields) => {
  const cluster = await deployed(fields);
  await cluster.evacuate('n1');
  cluster.advance(MINUTE);
  await cluster.api.extension('evacuations/n1', { action: 'withdraw' });
  expect(await cluster.evacuationOf('n1')).toEqual([{ id: ID, state: 'staying', reason }]);
});

it('withdraws an instance that cannot move from service discovery before it is killed', async () => {
  const cluster = new AgentCluster();
  await cluster.put(ID, { instances: 4, constraints: [['hostname', 'UNIQUE']] });
  await cluster.evacuate('n1');
  expect(await cluster.evacuationOf('n1')).toMatchObject([{ reason: 'no-other-agent' }]);
  await cluster.api.extension('evacuations/n1', { action: 'withdraw' });
  cluster.advance(4_000);
  expect([cluster.readyOf(ID), cluster.count('kill')]).toEqual([3, 0]);
});

it('reports a job run until it has finished', async () => {
  const cluster = new AgentCluster();
  cluster.advance(0);
  cluster.jobs.startRun();
  cluster.advance(1_000);
  // Runs are packed, so it is on the smallest agent.
  await cluster.evacuate('n4');
  expect(await cluster.evacuationOf('n4')).toMatchObject([{ state: 'job' }]);
  cluster.advance(5 * MINUTE);
  expect(await cluster.evacuationOf('n4')).toEqual([]);
});
