/**
 * Containers that clients launch through the agent API, on a real agent that is killed and restarted: fetched files,
 * exit statuses, and `agent show`.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, Framework, findMarked, startAgentCluster } from '../e2e/agent-fixture.js';
import { mesoctl } from '../e2e/cli-process.js';
import { type Json, postJson } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { postAhead } from '../harness/post-ahead.js';
import { until } from '../harness/process.mjs';

describe('containers launched through the agent API', () => {
  let cluster: Cluster;
  let framework: Framework;
  let uris: Json[];

  beforeAll(async () => {
    cluster = await startAgentCluster();
    framework = await Framework.subscribe(cluster);
    const greeting = join(cluster.scratchDir, 'greeting');
    writeFileSync(greeting, 'hello\n');
    uris = [{ value: String(pathToFileURL(greeting)) }];
  });
  afterAll(() => cluster?.stop());

  const post = (call: Json) => postJson(`${agentOf(cluster).url}/api/v1`, call);
  const launch = (container_id: Json, command: Json) =>
    post({ type: 'LAUNCH_CONTAINER', launch_container: { container_id, command } });
  const wait = async (container_id: Json) => {
    const { status, text } = await post({ type: 'WAIT_CONTAINER', wait_container: { container_id } });
    return status === 200 ? JSON.parse(text).wait_container : status;
  };

  it('fetch their URIs, and are removed once WAIT_CONTAINER has reported their exit', async () => {
    const id = { value: 'job' };
    expect(await launch(id, { value: 'cat greeting; exit 3', uris })).toMatchObject({ status: 200 });
    expect(await wait(id)).toEqual({ exit_status: 3 << 8 });
    expect(await wait(id)).toBe(404);
    expect(readFileSync(join(agentOf(cluster).workDir, 'containers/job/stdout'), 'utf8')).toBe('hello\n');
    const missing = await launch(id, { value: 'true', uris: [{ value: `${uris[0].value}-not` }] });
    expect(missing).toMatchObject({ status: 400, text: expect.stringContaining('greeting-not') });
  });

  it('are recovered after an agent restart, and listed by agent show', async () => {
    const mark = `8${process.pid}.5`;
    expect(await launch({ value: 'plugin' }, { value: `sleep ${mark}; true` })).toMatchObject({ status: 200 });
    await agentOf(cluster).kill();
    expect(findMarked(mark)).not.toEqual([]);
    await agentOf(cluster).restart();
    const show = ['agent', 'show', String(agentOf(cluster).ready.id), '--master', cluster.master.address];
    // The command omits the section if the agent does not respond within a second.
    await expect
      .poll(async () => (await mesoctl(show)).stdout, { interval: 1_000 })
      .toMatch(/STANDALONE CONTAINERS\n.*\n +plugin +\d+/);
    const waited = wait({ value: 'plugin' });
    await post({ type: 'KILL_CONTAINER', kill_container: { container_id: { value: 'plugin' } } });
    expect(await waited).toEqual({ exit_status: 9 });
    expect(findMarked(mark)).toEqual([]);
  });

  it('are either recovered or destroyed when the agent is killed during their launch', async () => {
    const idsOf = (text: string): string[] =>
      (JSON.parse(text).get_containers.containers ?? []).map((container: Json) => container.container_id.value);
    for (let round = 0; round < 6; round++) {
      const mark = `7${process.pid}.${round}`;
      const ids = Array.from({ length: 12 }, (_, i) => `c${round}-${i}`);
      // The trailing semicolon keeps the command of c0-1 from matching that of c0-10.
      const commandOf = (value: string) => `sleep ${mark}; : ${value};`;
      const answered: string[] = [];
      const launches = ids.map(async (value) => {
        const answer = await launch({ value }, { value: commandOf(value) }).catch(() => undefined);
        if (answer?.status === 200) answered.push(value);
      });
      await until('some have been launched', () => answered.length >= 2 * round);
      await agentOf(cluster).kill();
      await Promise.all(launches);
      await agentOf(cluster).restart();
      const { text } = await post({ type: 'GET_CONTAINERS', get_containers: { show_standalone: true } });
      const known = idsOf(text);
      const alive = ids.filter((value) => findMarked(commandOf(value)).length > 0);
      expect(alive.sort()).toEqual(known.sort());
      expect(known).toEqual(expect.arrayContaining(answered));
      for (const value of known) await post({ type: 'KILL_CONTAINER', kill_container: { container_id: { value } } });
      for (const value of known) await wait({ value });
      expect(findMarked(mark)).toEqual([]);
    }
  });

  // The task acts like a custom executor that runs its tasks in nested containers.
  it("can be nested in a task's container, and are killed with the task", async () => {
    const mark = `9${process.pid}.5`;
    const script = `
      const parent = { value: process.cwd().split('/').pop() };
      const call = (type, field, body) =>
        fetch('http://' + process.env.MESOS_AGENT_ENDPOINT + '/api/v1', {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ type, [field]: body }),
        });
      const launch = async (value, command) => {
        const answer = await call('LAUNCH_NESTED_CONTAINER', 'launch_nested_container', { container_id: { value, parent }, command });
        console.log(value, answer.status, await answer.text());
      };
      await launch('short', { value: 'cat greeting; exit 4', uris: ${JSON.stringify(uris)} });
      await launch('long', { value: 'sleep ${mark}; true' });
      const answer = await call('WAIT_NESTED_CONTAINER', 'wait_nested_container', { container_id: { value: 'short', parent } });
      console.log(await answer.text());
      setInterval(() => undefined, 1000);`;
    const program = [process.execPath, '--input-type=module', '-e', script];
    const task = await framework.start({ value: process.execPath, shell: false, arguments: program });
    await task.prints('exit_status');
    expect(task.stdout.split('\n').slice(0, 2)).toEqual(['short 200 ', 'long 200 ']);
    expect(JSON.parse(task.stdout.split('\n')[2] ?? '').wait_nested_container).toEqual({ exit_status: 4 << 8 });
    expect(task.file('containers/short/stdout')).toBe('hello\n');
    const parent = { value: task.containerId };
    await agentOf(cluster).kill();
    await agentOf(cluster).restart();
    expect(await wait({ value: 'short', parent })).toEqual({ exit_status: 4 << 8 });
    expect(findMarked(mark)).not.toEqual([]);
    const wait_container = { container_id: { value: 'long', parent } };
    const waited = await postAhead(`${agentOf(cluster).url}/api/v1`, { type: 'WAIT_CONTAINER', wait_container });
    await task.kill();
    await task.ended();
    expect(JSON.parse(await waited.answer).wait_container).toEqual({ exit_status: 9 });
    expect([findMarked(mark), await wait({ value: 'short', parent })]).toEqual([[], 404]);
  });
});
