/** No task runs as the user who owns the keys of a master on the agent's machine. See src/daemon/agent/auth/key-owners.ts. */
import { chownSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, Framework, startAgentCluster } from '../e2e/agent-fixture.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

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

describe('an agent on the machine of a master', () => {
  let cluster: Cluster;
  let framework: Framework;

  beforeAll(async () => {
    cluster = await startAgentCluster();
    framework = await Framework.subscribe(cluster);
  });
  afterAll(() => cluster?.stop());

  it('hides the directory of a master that root starts later from root tasks, wherever it is', async () => {
    const secured = await startCluster({ agents: 0, master: { args: ['--security', 'required'] } });
    try {
      const { workDir } = secured.master;
      expect(readdirSync(join(workDir, 'security'))).toEqual(expect.arrayContaining(['ca.key', 'admin.sock']));
      const list = async () => (await framework.run({ value: `ls -A ${workDir} | wc -l`, user: 'root' })).task.stdout;
      await until('a root task sees an empty directory', async () => (await list()) === '0\n');
    } finally {
      await secured.stop();
    }
    // The agent may still have the deleted directory in its cache.
    expect((await framework.run('true')).end.state).toBe('TASK_FINISHED');
  });

  it('runs no tasks as the owner of the keys, by name or by number, but runs those of other users', async () => {
    const run = async (user: string) => (await framework.start({ value: 'id -u', user })).ended();
    expect(await run('nobody')).toMatchObject({ state: 'TASK_FINISHED' });
    const keys = join(dirname(agentOf(cluster).workDir), 'master', 'security');
    mkdirSync(keys, { recursive: true, mode: 0o700 });
    chownSync(keys, NOBODY, NOBODY);
    for (const user of ['nobody', String(NOBODY)])
      expect(await run(user)).toMatchObject({
        state: 'TASK_FAILED',
        message: expect.stringContaining(`the user ${user}, who owns the private keys of a master on this host`),
      });
    expect(await run('daemon')).toMatchObject({ state: 'TASK_FINISHED' });
    expect(await run('root')).toMatchObject({ state: 'TASK_FINISHED' });
  });
});
