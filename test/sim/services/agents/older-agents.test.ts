/** Apps that need a feature that an agent lacks. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { assessmentOf } from '../../../../src/services/core/read/app-facts.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { AgentCluster, MINUTE } from './agent-cluster.js';

const ID = '/ops/logs';

const FILES = { files: { 'logs.conf': { content: 'text' } } };
const REMEDY = 'An agent lacks the feature secrets (for secrets and files): upgrade it.';

function downgrade(cluster: AgentCluster, fields: object = {}): void {
  const older = { ...assertPresent(cluster.view.agents.get('n2'), 'n2'), ...fields, features: { secrets: false } };
  cluster.world.post({ kind: 'agents', changed: [older], gone: [], isWhole: false });
}

async function reportWithOlderAgent(fields: object) {
  const cluster = new AgentCluster();
  cluster.advance(0);
  downgrade(cluster, { total: { cpus: 4, mem: 4096, disk: 1000, gpus: 0 } });
  await cluster.put(ID, { ...FILES, ...fields });
  return {
    app: cluster.api.reports(ID).app,
    obstacle: assessmentOf(cluster.view, assertPresent(cluster.view.apps.get(ID), ID), Infinity).obstacle,
  };
}

/** Adds a file to a running app, although n2 runs a release without files. */
async function updatedWithOlderAgent(fields: object) {
  const cluster = new AgentCluster();
  await cluster.put(ID, { instances: 'all', ...fields });
  const task = cluster.taskOn(ID, 'n2');
  downgrade(cluster);
  await cluster.put(ID, { env: { BUILD: '2' }, ...FILES }, 5 * MINUTE);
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

it('names the feature that keeps an app off one of all agents, and its fix', async () => {
  const { app, obstacle } = await reportWithOlderAgent({ instances: 'all' });
  expect(explainAppState(app)).toMatchObject({
    summary: expect.stringContaining('It does not fit on n2 (lacks the feature secrets).'),
    first_step: REMEDY,
  });
  expect(obstacle?.advice?.text).toBe(REMEDY);
});

it('blames the feature and not the constraints of an app that is pinned to that agent', async () => {
  const { app } = await reportWithOlderAgent({ constraints: [['hostname', 'IS', 'n2']] });
  expect([app.problem?.cause, app.verdict.advice]).toEqual([
    'the agents that meet its constraints lack features, such as secrets (for secrets and files)',
    `Add a suitable agent. ${REMEDY}`,
  ]);
});
