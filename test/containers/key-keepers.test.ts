/** No task runs as the user who owns the keys of a master on the agent's machine. See src/daemon/agent/access/key-keepers.ts. */
import { chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, Framework, startAgentCluster } from '../e2e/agent-fixture.js';
import type { Cluster } from '../harness/cluster.mjs';

const NOBODY = 65_534;

describe('the keys of an agent', () => {
  it('are hidden from its tasks', async () => {
    const cluster = await startAgentCluster();
    try {
      const keys = join(agentOf(cluster).workDir, 'security');
      mkdirSync(keys, { mode: 0o700 });
      writeFileSync(join(keys, 'node.key'), 'secret');
      await agentOf(cluster).restart();
      const framework = await Framework.subscribe(cluster);
      const task = await framework.start(`ls -A ${keys} | wc -l`);
      expect(await task.ended()).toMatchObject({ state: 'TASK_FINISHED' });
      expect(task.stdout).toBe('0\n');
    } finally {
      await cluster.stop();
    }
  });
});

describe('a user who keeps the keys of a master', () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await startAgentCluster();
  });
  afterAll(() => cluster?.stop());

  it('runs no tasks here, by name or by number; others do', async () => {
    const framework = await Framework.subscribe(cluster);
    const run = async (user: string) => (await framework.start({ value: 'id -u', user })).ended();
    expect(await run('nobody')).toMatchObject({ state: 'TASK_FINISHED' });
    const keys = join(dirname(agentOf(cluster).workDir), 'master', 'security');
    mkdirSync(keys, { recursive: true, mode: 0o700 });
    chownSync(keys, NOBODY, NOBODY);
    for (const user of ['nobody', String(NOBODY)])
      expect(await run(user)).toMatchObject({
        state: 'TASK_FAILED',
        message: expect.stringContaining(`the user ${user} keeps the keys of a master here`),
      });
    expect(await run('daemon')).toMatchObject({ state: 'TASK_FINISHED' });
    expect(await run('root')).toMatchObject({ state: 'TASK_FINISHED' });
  });
});
