/** An agent restarts on another address while clients follow the output of its task. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, startAgentCluster } from '../e2e/agent-fixture.js';
import { CliRun } from '../e2e/cli-process.js';
import type { Cluster } from '../harness/cluster.mjs';

describe('an agent that restarts on another address', () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await startAgentCluster();
  });
  afterAll(() => cluster?.stop());

  it('keeps serving task output to clients that were following it', async () => {
    const end = join(cluster.scratchDir, 'end');
    const line = 'echo begun; while [ ! -e "$0" ]; do sleep 0.05; done; echo ended';
    const masters = ['--master', cluster.master.address];
    const launch = new CliRun(['task', 'launch', ...masters, '--name', 'steady', '--', 'sh', '-c', line, end]);
    await launch.shows('stdout', 'begun');
    const logs = new CliRun(['task', 'logs', ...masters, '--follow', 'steady']);
    await logs.shows('stdout', 'begun');
    await agentOf(cluster).restart(['--ip', '127.0.0.2']);
    writeFileSync(end, '');
    expect(await launch.done).toMatchObject({ status: 0, stdout: 'begun\nended\n', stderr: '' });
    expect(await logs.done).toMatchObject({ status: 0, stdout: 'begun\nended\n' });
  });
});
