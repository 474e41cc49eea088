/**
 * Task groups on a real agent, with a scheduler on the SDK. Each task has its own container under the default executor.
 * See docs/reference/protocol.md#task-groups.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type mesos, takeScalars } from '../../src/client/index.js';
import { agentOf, callAgent, present, startAgentCluster } from '../e2e/agent-fixture.js';
import { CliRun } from '../e2e/cli-process.js';
import { SdkScheduler } from '../e2e/sdk-scheduler.js';
import { create, disk, reserve, VolumeFramework, volume } from '../e2e/volume-fixture.js';
import { type Json, scalars } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { frameworksDir } from '../harness/work-dir.js';

class Scheduler extends SdkScheduler {
  /** Launches a task group. `commands` maps task ids to shell commands. */
  async launchGroup(executor: string, commands: Readonly<Record<string, string>>, more: Partial<mesos.TaskInfo> = {}) {
    const offer = await this.takeOffer();
    const take = (wanted: Record<string, number>) => present(takeScalars(offer.resources ?? [], wanted));
    const info: mesos.ExecutorInfo = {
      type: 'DEFAULT',
      executor_id: { value: executor },
      resources: take({ cpus: 0.1, mem: 32, disk: 1 }),
    };
    const tasks = Object.entries(commands).map(
      ([id, value]): mesos.TaskInfo => ({
        name: id,
        task_id: { value: id },
        agent_id: offer.agent_id,
        command: { value },
        resources: take({ cpus: 0.2, mem: 32 }),
        ...more,
      }),
    );
    const launch_group = { executor: info, task_group: { tasks } };
    await this.client.accept([offer.id], [{ type: 'LAUNCH_GROUP', launch_group }], { refuse_seconds: 0 });
    return offer.agent_id;
  }
}

describe('a task group', () => {
  let cluster: Cluster;
  let scheduler: Scheduler;

  beforeAll(async () => {
    cluster = await startAgentCluster();
    scheduler = new Scheduler(cluster.master.address, 'groups');
  });
  afterAll(async () => {
    scheduler?.client.close();
    await cluster?.stop();
  });

  /** Returns the path of a file in a task's sandbox, through the symlink that is named after the task. */
  function fileOf(executor: string, task: string, name: string): string {
    const framework = `${frameworksDir(agentOf(cluster).workDir)}/${scheduler.client.frameworkId?.value}`;
    return join(framework, `executors/${executor}/runs/latest/tasks/${task}`, name);
  }

  /** Returns the CPUs that the master reports as used on its only agent. */
  async function used(): Promise<number> {
    const state: Json = await (await fetch(`${cluster.master.url}/state`)).json();
    return state.slaves[0].used_resources.cpus;
  }

  it('runs each task in a nested container, and kills the others when one fails', async () => {
    const show = 'echo $MESOS_TASK_ID in $MESOS_SANDBOX';
    await scheduler.launchGroup('pod', {
      web: `${show}; sleep 1000`,
      log: `${show}; sleep 1000`,
      job: 'while [ ! -e stop ]; do sleep 0.05; done; exit 3',
    });
    const statuses = await Promise.all(['web', 'log', 'job'].map((id) => scheduler.reaches(id, 'TASK_RUNNING')));
    const ids = statuses.map(({ container_status }) => container_status?.container_id);
    expect(new Set(ids.map((id) => id?.value)).size).toBe(3);
    expect(new Set(ids.map((id) => id?.parent?.value)).size).toBe(1);
    const stdout = await until(
      'web says where it is',
      () => readFileSync(fileOf('pod', 'web', 'stdout'), 'utf8') || undefined,
    );
    expect(stdout).toMatch(new RegExp(`^web in /.*/runs/${ids[0]?.parent?.value}/containers/${ids[0]?.value}\n$`));
    writeFileSync(fileOf('pod', 'job', 'stop'), '');
    expect(await scheduler.reaches('job', 'TASK_FAILED')).toMatchObject({ message: 'Command exited with status 3' });
    for (const id of ['web', 'log'])
      expect((await scheduler.reaches(id, 'TASK_KILLED')).message).toContain("task 'job' of its group has failed");
    expect(await scheduler.failure('pod')).toMatchObject({ status: 0 });
    await until('all resources are released', async () => (await used()) === 0);
  });

  it('shares files and limits', async () => {
    const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'common' } } as const;
    const volumes = [{ mode: 'RW' as const, container_path: 'shared', source }];
    const commands = {
      writer: 'echo hello > shared/file; sleep 1000',
      reader: 'while [ ! -s shared/file ]; do sleep 0.05; done; cat shared/file; sleep 1000',
      other: 'sleep 1000',
    };
    await scheduler.launchGroup('sharing', commands, { container: { type: 'MESOS', volumes } });
    await scheduler.reaches('reader', 'TASK_RUNNING');
    await until('the file is read', () => readFileSync(fileOf('sharing', 'reader', 'stdout'), 'utf8') === 'hello\n');
    const promised = async () => {
      const { body } = await callAgent(agentOf(cluster), { type: 'GET_CONTAINERS' });
      const found = body.get_containers.containers.find(({ executor_id }: Json) => executor_id.value === 'sharing');
      return found.resource_statistics.mem_soft_limit_bytes / 1024 ** 2;
    };
    // The executor's memory plus that of its three tasks.
    expect(await promised()).toBe(32 + 3 * 32);
    const resize = (mem: string) =>
      new CliRun(['task', 'resize', 'reader', '--mem', mem], { MESOCTL_MASTER: cluster.master.address }).done;
    expect(await resize('96M')).toMatchObject({ status: 0, stdout: 'reader: mem 32M to 96M\n' });
    expect(await promised()).toBe(32 + 2 * 32 + 96);
    expect(await resize('32M')).toMatchObject({ status: 0 });
    expect(await promised()).toBe(32 + 3 * 32);
    await scheduler.client.kill({ value: 'other' });
    for (const id of Object.keys(commands)) await scheduler.reaches(id, 'TASK_KILLED');
    await scheduler.failure('sharing');
  });

  it('survives an agent restart, and reports tasks that exited during the downtime', async () => {
    const agent = agentOf(cluster);
    const wait = 'while [ ! -e stop ]; do sleep 0.05; done';
    await scheduler.launchGroup('lasting', { first: wait, second: wait });
    await Promise.all(['first', 'second'].map((id) => scheduler.reaches(id, 'TASK_RUNNING')));
    await agent.kill();
    writeFileSync(fileOf('lasting', 'first', 'stop'), '');
    await agent.restart();
    await scheduler.reaches('first', 'TASK_FINISHED');
    await scheduler.launchGroup('lasting', { third: 'exit 0' });
    await scheduler.reaches('third', 'TASK_FINISHED');
    expect(scheduler.statuses('second').at(-1)).toMatchObject({ state: 'TASK_RUNNING' });
    await scheduler.client.kill({ value: 'second' });
    await scheduler.reaches('second', 'TASK_KILLED');
    await scheduler.failure('lasting');
  });

  it('supports task exec and task logs for its tasks', async () => {
    await scheduler.launchGroup('open', { one: 'echo to one; sleep 1000', two: 'sleep 1000' });
    const { container_status } = await scheduler.reaches('one', 'TASK_RUNNING');
    const { body } = await callAgent(agentOf(cluster), {
      type: 'GET_CONTAINERS',
      get_containers: { show_nested: true },
    });
    const shown = body.get_containers.containers.map(({ container_id }: Json) => container_id);
    expect(shown).toContainEqual(container_status?.container_id);
    const exec = ['task', 'exec', '--master', cluster.master.address, 'one', '--', 'sh', '-c', 'echo $MESOS_TASK_ID'];
    expect(await new CliRun(exec).done).toMatchObject({ stdout: 'one\n' });
    const logs = ['task', 'logs', '--master', cluster.master.address, 'one'];
    expect(await new CliRun(logs).done).toMatchObject({ stdout: 'to one\n' });
    await scheduler.client.kill({ value: 'one' });
    await scheduler.reaches('two', 'TASK_KILLED');
  });

  it('keeps its logs readable after its executor id is reused', async () => {
    await scheduler.launchGroup('anew', { earlier: 'echo from earlier' });
    await scheduler.failure('anew');
    await scheduler.launchGroup('anew', { later: 'echo from later' });
    await scheduler.reaches('later', 'TASK_FINISHED');
    for (const id of ['earlier', 'later'])
      expect(await new CliRun(['task', 'logs', '--master', cluster.master.address, id]).done).toMatchObject({
        stdout: `from ${id}\n`,
      });
  });

  it('mounts the persistent volume of one of its tasks', async () => {
    // Release this scheduler's offers for the next framework.
    await scheduler.client.teardown();
    const kept = volume('of-group', 64);
    const user = await VolumeFramework.subscribe(cluster);
    const offer = await user.takeOffer([], { cpus: 1, mem: 256, disk: 100 });
    const executor = {
      type: 'DEFAULT',
      executor_id: { value: 'keeper' },
      resources: scalars({ cpus: 0.1, mem: 32, disk: 1 }),
    };
    const task = (id: string, value: string, more: Json[] = []) => ({
      name: id,
      task_id: { value: id },
      agent_id: offer.agent_id,
      command: { value },
      resources: [...scalars({ cpus: 0.1, mem: 32 }), ...more],
    });
    const tasks = [task('with', 'echo kept > data/file', [kept]), task('without', 'test ! -e data')];
    const launch = { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } };
    await user.accept(offer, reserve('r', disk(64)), create('c', kept), launch);
    const isEnd = ({ failure }: Json) => failure?.executor_id?.value === 'keeper';
    await until('the executor has exited', async () => {
      await user.framework.acknowledgeAll();
      return user.framework.scheduler.events.some(isEnd);
    });
    const directory = join(agentOf(cluster).workDir, 'volumes/roles/eng db/of-group');
    expect(readFileSync(join(directory, 'file'), 'utf8')).toBe('kept\n');
    await user.framework.tearDown();
  });
});
