/**
 * Fetching task URIs with a real agent and a test server. Files arrive before the command runs, a fetch handles a task
 * kill or an agent restart, and a failed fetch fails the task with the cause.
 */
import { readdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, Framework, findMarked, startAgentCluster } from '../e2e/agent-fixture.js';
import { CommandHost } from '../e2e/cli-process.js';
import { get, type Json, scalars } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { tar } from '../unit/fetcher/archives.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

function opens(pid: number, directory: string): boolean {
  try {
    const files = readdirSync(`/proc/${pid}/fd`).map((name) => readlinkSync(`/proc/${pid}/fd/${name}`));
    return files.some((path) => path.startsWith(directory));
  } catch {
    return false;
  }
}

describe('task URIs', () => {
  let cluster: Cluster;
  let framework: Framework;
  let server: Server;
  let url: string;
  /** Requests for `/held`, which the test answers. */
  const held: ServerResponse[] = [];

  beforeAll(async () => {
    const app = gzipSync(tar([{ path: 'app/run', data: '#!/bin/sh\necho "$1 $(id -un)"\n', mode: 0o755 }]));
    server = createServer((request, response) => {
      if (request.url === '/app.tgz') response.end(app);
      else if (request.url === '/out.tar') response.end(tar([{ path: '../../../../escaped', data: 'x' }]));
      else if (request.url?.startsWith('/held') === true) {
        response.writeHead(200, { 'content-length': 2_097_152 }).write(Buffer.alloc(1_048_576));
        held.push(response);
      } else response.writeHead(404).end();
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    cluster = await startAgentCluster(['--fetcher-cache-size', '10MB']);
    framework = await Framework.subscribe(cluster);
  });
  afterAll(async () => {
    await cluster?.stop();
    server?.closeAllConnections();
    server?.close();
  });

  /** Returns the fetch workers of this agent only, because concurrent tests have their own. */
  const workers = () => findMarked('fetch-worker').filter((pid) => opens(pid, agentOf(cluster).workDir));

  it('are fetched before the command runs, and belong to its user', async () => {
    const uris = [{ value: `${url}/app.tgz`, cache: true }];
    for (const greeting of ['first', 'cached']) {
      const command = { value: `app/run ${greeting}`, user: 'nobody', uris };
      const { end, task } = await framework.run(command);
      expect(end).toMatchObject({ state: 'TASK_FINISHED' });
      expect(task.stdout).toBe(`${greeting} nobody\n`);
      expect(statSync(join(task.sandbox, 'app/run')).uid).toBe(statSync(task.sandbox).uid);
      expect(readdirSync(task.sandbox)).not.toContain('app.tgz');
    }
    const metrics = JSON.parse((await get(`${agentOf(cluster).url}/metrics/snapshot`)).text);
    expect(metrics).toMatchObject({
      'containerizer/fetcher/task_fetches_succeeded': 2,
      'containerizer/fetcher/task_fetches_failed': 0,
      'containerizer/fetcher/cache_size_total_bytes': 10_485_760,
    });
    expect(metrics['containerizer/fetcher/cache_size_used_bytes']).toBeGreaterThan(0);
  });

  it('are fetched for a custom executor', async () => {
    const resources = scalars({ cpus: 0.1, mem: 32 });
    const command = { value: 'app/run executor', uris: [{ value: `${url}/app.tgz` }] };
    const info = { command: undefined, executor: { executor_id: { value: 'fetched' }, command, resources }, resources };
    const task = await framework.start('', { id: 'of-executor', cpus: 0.2, mem: 64, info });
    // The executor exits without sending a status update for the task.
    expect((await task.ended()).state).not.toBe('TASK_FINISHED');
    const { workDir } = agentOf(cluster);
    const stdout = readdirSync(workDir, { recursive: true })
      .map(String)
      .find((path) => /executors\/fetched\/runs\/[^/]{36}\/stdout$/.test(path));
    expect(readFileSync(join(workDir, stdout ?? ''), 'utf8')).toBe('executor root\n');
  });

  it.each([
    [
      'none',
      /^Failed to launch container: Failed to fetch http:\S+\/none: the server returned 404 Not Found, after \d/,
    ],
    ['out.tar', /out.tar: path "..\/..\/..\/..\/escaped" escapes the sandbox, after \d/],
  ])('fail the task with the cause when the fetch fails: %s', async (name, message) => {
    const { end, task } = await framework.run({ value: 'true', uris: [{ value: `${url}/${name}` }] });
    expect(end).toMatchObject({ state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED' });
    expect(end.message).toMatch(message);
    expect(end.labels?.labels).toEqual([{ key: 'mesoctl.failure-cause', value: 'files' }]);
    const list = ['task', 'list', '--columns', 'task,why', '--master', cluster.master.address];
    expect((await mesoctl(list)).stdout).toMatch(new RegExp(`^${task.id} +files$`, 'm'));
    const left = readdirSync(agentOf(cluster).workDir, { recursive: true }).map(String);
    expect(left.filter((path) => path.includes('escaped'))).toEqual([]);
    // A slow launch reports its progress in a TASK_STARTING that has a message.
    const isProgress = (status: Json) => status.state === 'TASK_STARTING' && status.message !== undefined;
    expect(task.statuses().filter((status) => !isProgress(status))).toMatchObject([{ state: 'TASK_FAILED' }]);
  });

  it('show their progress, block no other task, and are cancelled when the task is killed', async () => {
    const task = await framework.start({ value: 'true', uris: [{ value: `${url}/held` }] });
    await until('the download has started', () => held.length === 1);
    expect((await framework.run('true')).end.state).toBe('TASK_FINISHED');
    // The worker is not in the agent's cgroup: it runs under container limits.
    expect(readFileSync(`/proc/${workers()[0]}/cgroup`, 'utf8')).toMatch(
      /^0::\/.+\/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/m,
    );
    const show = () => mesoctl(['task', 'show', task.id, '--master', cluster.master.address]);
    await until('task show reports the download', async () =>
      (await show()).stdout.includes(`${url}/held, 1M of 2M (50%)`),
    );
    await task.kill();
    expect(await task.ended(5_000)).toMatchObject({
      state: 'TASK_KILLED',
      reason: 'REASON_TASK_KILLED_DURING_LAUNCH',
    });
    await until('the task is cleaned up', () => workers().length === 0);
  });

  it.each(['SIGKILL', 'SIGTERM'])('are fetched again after %s of the agent', async (signal) => {
    const agent = agentOf(cluster);
    const before = held.length;
    const command = { value: 'wc -c < held', uris: [{ value: `${url}/held` }] };
    const task = await framework.start(command, { id: `restarted-${signal}` });
    await until('the download has started', () => held.length === before + 1);
    await (signal === 'SIGKILL' ? agent.kill() : agent.stop());
    await until('the fetcher process has exited too', () => workers().length === 0);
    await agent.restart();
    await until('the file is requested again', () => held.length === before + 2);
    held.at(-1)?.end(Buffer.alloc(1_048_576));
    expect(await task.ended(30_000)).toMatchObject({ state: 'TASK_FINISHED' });
    // It was launched again under another container id.
    expect(readFileSync(join(dirname(task.sandbox), 'latest/stdout'), 'utf8').trim()).toBe('2097152');
  });

  it('can be requested with task launch --uri', async () => {
    // This framework holds all offers.
    await framework.tearDown();
    const local = join(cluster.scratchDir, 'tool');
    writeFileSync(local, '#!/bin/sh\necho from a file\n');
    const files = ['--uri', `file://${local},executable,as=bin/tool`, '--uri', `${url}/app.tgz`];
    const run = await mesoctl([
      'task',
      'launch',
      '--master',
      cluster.master.address,
      ...files,
      '--',
      'bin/tool; app/run archive',
    ]);
    expect(run).toMatchObject({ status: 0, stdout: 'from a file\narchive root\n' });
  });
});
