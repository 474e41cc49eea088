/** Task volumes and secrets on a real agent: what the task sees, and what APIs and logs reveal. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, callAgent, Framework, startAgentCluster } from '../e2e/agent-fixture.js';
import { mesoctl } from '../e2e/cli-process.js';
import { get, postJson } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';

describe('task volumes', () => {
  let cluster: Cluster;
  let data: string;
  beforeAll(async () => {
    cluster = await startAgentCluster();
    data = mkdtempSync(join(cluster.scratchDir, 'data-'));
    writeFileSync(join(data, 'file'), 'of the machine\n');
  });
  afterAll(async () => {
    await cluster?.stop();
    rmSync(data, { recursive: true, force: true });
  });

  it('can be requested with task launch --volume', async () => {
    const launch = (...args: readonly string[]) =>
      mesoctl(['task', 'launch', '--master', cluster.master.address, ...args, '--', 'cat data/file; touch data/new']);
    const { stderr, stdout } = await launch('--volume', `${data}:data:ro`);
    expect([stdout, stderr]).toEqual(['of the machine\n', expect.stringContaining('Read-only file system')]);
    expect((await launch('-v', 'orders:data')).stderr).toContain('--volume-driver');
  });

  it('expose host files and secrets to the task, and keep the secrets out of APIs and logs', async () => {
    const framework = await Framework.subscribe(cluster);
    const secret = { type: 'VALUE', value: { data: Buffer.from('xyzzy').toString('base64') } };
    const environment = { variables: [{ name: 'TOKEN', type: 'SECRET', secret }] };
    const volumes = [
      { container_path: 'data', mode: 'RO', host_path: data },
      { container_path: 'key', mode: 'RO', source: { type: 'SECRET', secret } },
    ];
    const value = 'cat data/file; [ "$TOKEN" = "$(cat key)" ] && echo same; echo ready; sleep 1000';
    const task = await framework.start({ value, environment }, { info: { container: { type: 'MESOS', volumes } } });
    await task.prints('ready');
    expect(task.stdout).toBe('of the machine\nsame\nready\n');
    const agent = agentOf(cluster);
    const told = [
      (await postJson(`${cluster.master.url}/api/v1`, { type: 'GET_STATE' })).text,
      (await callAgent(agent, { type: 'GET_STATE' })).text,
      (await callAgent(agent, { type: 'GET_CONTAINERS' })).text,
      ...(await Promise.all([cluster.master, agent].map(async ({ url }) => (await get(`${url}/state`)).text))),
      cluster.logs(),
    ];
    expect(told[0]).toContain('"SECRET"');
    for (const text of told) expect(text).not.toMatch(new RegExp(`xyzzy|${secret.value.data}`));
    const container_id = { value: 'job' };
    const command = { value: 'cat data/file key; echo $TOKEN', environment };
    const launch_container = { container_id, command, container: { type: 'MESOS', volumes } };
    expect(await callAgent(agent, { type: 'LAUNCH_CONTAINER', launch_container })).toMatchObject({ status: 200 });
    await callAgent(agent, { type: 'WAIT_CONTAINER', wait_container: { container_id } });
    const printed = readFileSync(join(agent.workDir, 'containers/job/stdout'), 'utf8');
    expect(printed).toBe('of the machine\nxyzzyxyzzy\n');
    await task.kill();
    await task.ended();
    await framework.tearDown();
    expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(data);
  });
});
