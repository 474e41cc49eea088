/** The containers of a work directory that no agent uses are a problem, whose advice stops them. */
import { spawnSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { agentOf, Framework } from '../e2e/agent-fixture.js';
import { CommandHost, mesoctl } from '../e2e/cli-process.js';
import { type Json, postJson } from '../harness/api.mjs';
import { type Cluster, startCluster, testIsolation } from '../harness/cluster.mjs';
import { FakeHost } from '../harness/fake-host.js';
import { until } from '../harness/process.mjs';

const countRunning = (command: string) => Number(spawnSync('pgrep', ['-c', '-x', '-f', command]).stdout);

/** Starts one agent with a task that runs `command`. Further agents get the same cgroup root. */
async function start(command: string) {
  const cluster = await startCluster({ agents: 0 });
  onTestFinished(() => cluster.stop());
  const args = ['--cgroups-root', `${basename(cluster.scratchDir)}-shared`];
  await cluster.addAgent({ args });
  const framework = await Framework.subscribe(cluster);
  await (await framework.start(`exec ${command}`)).reaches('TASK_RUNNING');
  return { agent: agentOf(cluster), args, cluster, framework };
}

function untilListed(cluster: Cluster, count: number): Promise<Json[]> {
  const check = async () => {
    const { text } = await postJson(`${cluster.master.url}/api/mesoctl/v1`, { type: 'LIST_PROBLEMS' });
    const listed = (JSON.parse(text).problems.problems ?? []).filter(({ id }: Json) => id.startsWith('abandoned/'));
    return listed.length === count && listed;
  };
  return until(`${count} problems`, check, { deadlineMs: 90_000, pollMs: 500, explain: cluster.logs });
}

it('names a renamed work directory, and its advice stops only the old task', { timeout: 240_000 }, async () => {
  const [before, after] = [`sleep 4343.${process.pid}`, `sleep 4344.${process.pid}`];
  const { agent, args, cluster, framework } = await start(before);
  await agent.stop();
  renameSync(agent.workDir, `${agent.workDir}.bak`);
  await agent.restart();
  const [problem] = await untilListed(cluster, 1);
  expect(problem.reason).toContain(`1 container of ${agent.workDir}.bak,`);
  const second = await framework.makeRoom({ name: 'second' });
  await (await second.start(`exec ${after}`)).reaches('TASK_RUNNING');
  expect([before, after].map(countRunning)).toEqual([1, 1]);

  const advised = /run its command once with "(.+?)"/.exec(problem.advice.text)?.[1]?.split(' ') ?? [];
  const isolation = testIsolation();
  const own = ['--port', String(agent.port), ...args, ...(isolation ? ['--isolation', isolation] : [])];
  await agent.stop();
  expect(await mesoctl(['agent', 'join', cluster.master.address, ...own, ...advised])).toMatchObject({ status: 0 });
  await agent.restart();
  expect([before, after].map(countRunning)).toEqual([0, 1]);
  await untilListed(cluster, 0);
});

it('removes only the devices of the old bridge containers in a cleanup run', { timeout: 240_000 }, async () => {
  const host = await FakeHost.open();
  const { launcher } = host;
  const commands = new CommandHost({ node: [...launcher, process.execPath] });
  const cluster = await startCluster({ agents: 0, master: { launcher, args: ['--allocation-interval', '100ms'] } });
  onTestFinished(async () => {
    await commands.stop();
    await cluster.stop();
    await host.close();
  });
  const limits = ['--egress-rate-limit-per-container', '1MB', '--published-port-sources', '192.0.2.0/24'];
  const args = ['--cgroups-root', `${basename(cluster.scratchDir)}-shared`, ...limits];
  const agent = await cluster.addAgent({ args, launcher });
  const run = async (...words: readonly string[]) => {
    const { status, stderr } = await commands.run(words);
    expect(status, stderr).toBe(0);
  };
  const launch = () =>
    run('task', 'launch', '--master', cluster.master.address, '-d', '--network', 'bridge', '--', 'sleep', '600');
  const listDevices = (): readonly string[] => host.shell('cat /proc/net/dev').match(/\w+(?=:)/g) ?? [];
  const describeNetwork = () => host.shell('ip -o -4 address; nft --stateless list ruleset');

  await launch();
  const old = listDevices().filter((name) => /^(veth|ifb)\w{11}$/.test(name));
  expect(old).toHaveLength(2);
  await agent.stop();
  renameSync(agent.workDir, `${agent.workDir}.bak`);
  await agent.restart();
  await launch();
  await agent.stop();

  const expected = [listDevices().filter((name) => !old.includes(name)), describeNetwork()];
  const isolation = testIsolation();
  const own = ['--port', String(agent.port), ...args, ...(isolation ? ['--isolation', isolation] : [])];
  await run('agent', 'join', cluster.master.address, ...own, '--work-dir', `${agent.workDir}.bak`, '--recover=cleanup');
  expect([listDevices(), describeNetwork()]).toEqual(expected);
});

it('lists the containers of a second agent only while that agent is stopped', { timeout: 240_000 }, async () => {
  const command = `sleep 4345.${process.pid}`;
  const { agent, args, cluster } = await start(command);
  await agent.stop();
  await cluster.addAgent({ args });
  await untilListed(cluster, 1);
  await agent.restart();
  await untilListed(cluster, 0);
  expect(countRunning(command)).toBe(1);
});
