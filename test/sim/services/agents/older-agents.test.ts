/** Updates of `instances: all` apps while an agent lacks a capability that the new version needs. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { AgentCluster, MINUTE } from './agent-cluster.js';

const ID = '/ops/logs';

/** Adds a file to a running app, although n2 runs a release without files. */
async function updatedWithOlderAgent(fields: object) {
  const cluster = new AgentCluster();
  await cluster.put(ID, { instances: 'all', ...fields });
  const task = cluster.taskOn(ID, 'n2');
  const older = { ...assertPresent(cluster.view.agents.get('n2'), 'n2'), features: { secrets: false } };
  cluster.world.post({ kind: 'agents', changed: [older], gone: [], isWhole: false });
  await cluster.put(ID, { env: { BUILD: '2' }, files: { 'logs.conf': { content: 'text' } } }, 5 * MINUTE);
  return { cluster, task };
}

it('rolls back without stopping the instance on an agent that cannot run the new version', async () => {
  const { cluster, task } = await updatedWithOlderAgent({});
  expect(cluster.task(task.id)).toBeDefined();
  expect(cluster.view.rolloutOf(ID)).toMatchObject({ state: 'returned', reason: expect.stringContaining('n2 needs') });
});

it('continues the update once that agent is upgraded', async () => {
  const { cluster, task } = await updatedWithOlderAgent({ rollout: { onFailure: 'none' } });
  expect(cluster.task(task.id)).toBeDefined();
  cluster.restore('n2');
  cluster.advance(3 * MINUTE);
  expect(cluster.layoutOf(ID)).toBe('n1:v2 n2:v2 n3:v2 n4:v2');
});
