/** A persistent volume that an executor holds for all tasks of its group. See docs/reference/protocol.md#volumes-of-containers. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agentOf, callAgent, startAgentCluster, Task } from '../e2e/agent-fixture.js';
import { create, disk, reserve, VolumeFramework, volume } from '../e2e/volume-fixture.js';
import { type Json, scalars } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';

describe('a persistent volume of an executor', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startAgentCluster();
  });
  afterAll(() => cluster?.stop());

  it("is shared by the tasks that mount it, and belongs to the framework's user", async () => {
    const kept = volume('of-group', 64);
    const place = kept.disk.volume.container_path;
    const user = await VolumeFramework.subscribe(cluster, { user: 'nobody' });
    const offer = await user.takeOffer([], { cpus: 1, mem: 256 });
    const resources = scalars({ cpus: 0.1, mem: 32 });
    const task = (id: string, value: string, path: string, mode = 'RW') => {
      const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path } };
      const container = { type: 'MESOS', volumes: [{ container_path: 'seen', mode, source }] };
      const ids = { name: id, task_id: { value: id }, agent_id: offer.agent_id };
      return { ...ids, command: { value }, container, resources };
    };
    const wait = (file: string) => `until [ -e seen/${file} ]; do sleep 0.05; done`;
    const tasks = [
      task('writer', `mkdir -p seen/sub && touch seen/sub/a && ${wait('sub/b')}`, place),
      task('deeper', `${wait('a')}; touch seen/b`, `${place}/sub`),
      task('reader', `${wait('sub/b')}; ! touch seen/c`, place, 'RO'),
    ];
    const executor: Json = {
      type: 'DEFAULT',
      executor_id: { value: 'keeper' },
      resources: [...scalars({ cpus: 0.1, mem: 32, disk: 1 }), kept],
    };
    const launch = { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } };
    await user.accept(offer, reserve('r', disk(64)), create('c', kept), launch);
    for (const { name } of tasks)
      expect(await new Task(user.framework, name).ended()).toMatchObject({ message: 'Command exited with status 0' });
    const directory = join(agentOf(cluster).workDir, 'volumes/roles/eng db/of-group');
    expect([readdirSync(join(directory, 'sub')).sort(), statSync(directory).uid]).toEqual([['a', 'b'], 65534]);
    await user.framework.tearDown();
  });

  it('can be mounted by a nested container that a client launches in a task', async () => {
    const kept = volume('of-task', 64);
    const user = await VolumeFramework.subscribe(cluster);
    const offer = await user.takeOffer([], { cpus: 1, mem: 256 });
    const { launch, task } = user.task(offer, 'touch data/of-task; echo ready; sleep 100', kept);
    await user.accept(offer, reserve('r', disk(64)), create('c', kept), launch);
    await task.prints('ready');
    const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: kept.disk.volume.container_path } };
    const container_id = { value: 'beside', parent: { value: task.containerId } };
    const beside = {
      container_id,
      command: { value: '[ -e seen/of-task ] && touch seen/of-client' },
      container: { type: 'MESOS', volumes: [{ container_path: 'seen', mode: 'RW', source }] },
    };
    const agent = agentOf(cluster);
    await callAgent(agent, { type: 'LAUNCH_NESTED_CONTAINER', launch_nested_container: beside });
    const end = await callAgent(agent, { type: 'WAIT_NESTED_CONTAINER', wait_nested_container: { container_id } });
    expect(end.text).toContain('"exit_status":0');
    expect(readdirSync(join(agent.workDir, 'volumes/roles/eng db/of-task')).sort()).toEqual(['of-client', 'of-task']);
    await user.framework.tearDown();
  });
});
