/**
 * A custom executor (many-tasks-executor.mjs) with a scheduler on the SDK. The executor runs many tasks in one
 * container, survives an agent restart, and releases its resources when it exits. See docs/reference/protocol.md#executor-calls.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Access, type mesos, type SchedulerEvent, takeScalars } from '../../src/client/index.js';
import { AGENT_RESOURCES, agentOf, callAgent, present, startAgentCluster, Task } from '../e2e/agent-fixture.js';
import { SdkScheduler } from '../e2e/sdk-scheduler.js';
import { create, destroy, disk, reserve, VolumeFramework, volume } from '../e2e/volume-fixture.js';
import { type Json, scalars } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { frameworksDir } from '../harness/work-dir.js';

const PROGRAM = join(import.meta.dirname, '../../examples/javascript/many-tasks-executor.mjs');
const EXECUTOR_RESOURCES = { cpus: 0.1, mem: 64 };
const TASK_RESOURCES = { cpus: 0.2, mem: 32 };

class Scheduler extends SdkScheduler {
  /** Launches all commands with one offer, and returns the id of its agent. */
  async launch(executor: string, commands: Readonly<Record<string, string>>, more: Partial<mesos.ExecutorInfo> = {}) {
    const offer = await this.takeOffer();
    const take = (wanted: Record<string, number>) => present(takeScalars(offer.resources ?? [], wanted));
    const info: mesos.ExecutorInfo = {
      executor_id: { value: executor },
      type: 'CUSTOM',
      name: executor,
      // The program is fetched into the sandbox, as with real frameworks.
      command: { value: `exec ${process.execPath} ${basename(PROGRAM)}`, uris: [{ value: PROGRAM }] },
      resources: take(EXECUTOR_RESOURCES),
      ...more,
    };
    const tasks = Object.entries(commands).map(
      ([id, command]): mesos.TaskInfo => ({
        name: id,
        task_id: { value: id },
        agent_id: offer.agent_id,
        executor: info,
        data: Buffer.from(command),
        resources: take(TASK_RESOURCES),
      }),
    );
    await this.client.launch([offer.id], tasks, { refuse_seconds: 0 });
    return offer.agent_id;
  }
}

/** A cluster with the queries that the tests need. */
interface ClusterFixture {
  readonly cluster: Cluster;
  /** The framework's credentials. */
  readonly access?: Access | undefined;
  getContainers(agentId: string): Promise<Json>;
  getState(): Promise<Json>;
  stop(): Promise<void>;
}

async function startOpenFixture(): Promise<ClusterFixture> {
  const cluster = await startAgentCluster();
  return {
    cluster,
    getContainers: async () => (await callAgent(agentOf(cluster), { type: 'GET_CONTAINERS' })).body,
    getState: async () => (await fetch(`${cluster.master.url}/state`)).json(),
    stop: () => cluster.stop(),
  };
}

/** Starts a secured cluster. The executor program runs there unchanged and is unaware of the security. */
async function startSecuredFixture(): Promise<ClusterFixture> {
  const secured = await SecuredCluster.start({ resources: AGENT_RESOURCES });
  const { daemons: cluster } = secured;
  await secured.accessOf({ name: 'ann', level: 'OPERATE' });
  const ann = { principal: 'ann', level: 'operate' as const };
  return {
    cluster,
    access: await secured.accessOf({ name: 'fw', level: 'FRAMEWORK' }),
    getContainers: async (agentId) => {
      const authorization = `Bearer ${await secured.ticket(ann, agentId)}`;
      const body = { type: 'GET_CONTAINERS' };
      return JSON.parse((await secured.ask(agentOf(cluster), '/api/v1', { authorization, body })).text);
    },
    getState: async () => {
      const authorization = `Bearer ${await secured.ticket(ann)}`;
      return JSON.parse((await secured.ask(cluster.master, '/state', { authorization })).text);
    },
    stop: () => secured.stop(),
  };
}

describe.each([
  ['', startOpenFixture],
  [' of a secured cluster', startSecuredFixture],
])('an executor%s', (_where, open) => {
  let site: ClusterFixture;
  let cluster: Cluster;
  let scheduler: Scheduler;

  beforeAll(async () => {
    site = await open();
    cluster = site.cluster;
    scheduler = new Scheduler(cluster.master.address, 'executors', site.access);
  });
  afterAll(async () => {
    scheduler?.client.close();
    await site?.stop();
  });

  /** Returns the resources of the executor's container, as reported by the agent. */
  async function sizeOf(executor: string): Promise<unknown> {
    const agentId = present(scheduler.statuses('first')[0]?.agent_id).value;
    const body = await site.getContainers(agentId);
    const found = body.get_containers.containers.filter(({ executor_id }: Json) => executor_id.value === executor);
    expect(found).toHaveLength(1);
    const { cpus_soft_limit: cpus, mem_soft_limit_bytes: bytes } = found[0].resource_statistics;
    return { cpus: Math.round(cpus * 10) / 10, mem: bytes / 1024 ** 2 };
  }

  /** Returns the CPUs that the master reports as used on its only agent. */
  async function used(): Promise<number> {
    return (await site.getState()).slaves[0].used_resources.cpus;
  }

  it('runs many tasks in one container, which grows and shrinks with them', async () => {
    const agentId = await scheduler.launch('many', { first: 'sleep 1000', second: 'sleep 1000' });
    const [first, second] = [
      await scheduler.reaches('first', 'TASK_RUNNING'),
      await scheduler.reaches('second', 'TASK_RUNNING'),
    ];
    expect(first.container_status?.container_id).toEqual(second.container_status?.container_id);
    expect(first).toMatchObject({ executor_id: { value: 'many' }, source: 'SOURCE_EXECUTOR', agent_id: agentId });
    expect(await sizeOf('many')).toEqual({ cpus: 0.5, mem: 128 });
    await scheduler.launch('many', { third: 'exit 3' });
    expect(await scheduler.reaches('third', 'TASK_FAILED')).toMatchObject({ message: 'code 3' });
    await scheduler.client.kill({ value: 'second' });
    expect(await scheduler.reaches('second', 'TASK_KILLED')).toMatchObject({ message: 'as asked' });
    await until(
      'the resources have shrunk',
      async () => JSON.stringify(await sizeOf('many')) === '{"cpus":0.3,"mem":96}',
    );
    await scheduler.client.message(agentId, { value: 'many' }, Buffer.from('hello'));
    const isAnswer = (event: SchedulerEvent) =>
      event.type === 'MESSAGE' && Buffer.from(event.message.data).toString() === 'HELLO';
    await until('a response arrives', () => scheduler.events.some(isAnswer));
  });

  it('survives an agent restart, and reports tasks that exited during the downtime', async () => {
    const agent = agentOf(cluster);
    await scheduler.launch('many', { ending: 'while [ ! -e stop ]; do sleep 0.05; done' });
    const { container_status } = await scheduler.reaches('ending', 'TASK_RUNNING');
    const containerId = present(container_status?.container_id?.value);
    await agent.kill();
    const framework = `${frameworksDir(agent.workDir)}/${scheduler.client.frameworkId?.value}`;
    writeFileSync(join(framework, `executors/many/runs/${containerId}/stop`), '');
    await agent.restart();
    await scheduler.reaches('ending', 'TASK_FINISHED');
    await scheduler.launch('many', { later: 'exit 0' });
    await scheduler.reaches('later', 'TASK_FINISHED');
    expect(scheduler.statuses('first').map(({ state }) => state)).toEqual(['TASK_RUNNING']);
  });

  it('kills its tasks on SHUTDOWN and releases all resources', async () => {
    const agentId = present(scheduler.statuses('first')[0]?.agent_id);
    await scheduler.client.shutdownExecutor({ value: 'many' }, agentId);
    await scheduler.reaches('first', 'TASK_KILLED');
    expect(await scheduler.failure('many')).toMatchObject({ agent_id: agentId, status: 0 });
    await until('all resources are released', async () => (await used()) === 0);
  });

  it('fails its tasks when it exits unexpectedly', async () => {
    await scheduler.launch('short', { orphan: 'true' }, { command: { value: 'exit 3' } });
    expect(await scheduler.reaches('orphan', 'TASK_FAILED')).toMatchObject({
      reason: 'REASON_EXECUTOR_TERMINATED',
      message: 'Executor terminated: the executor exited with status 3',
    });
    expect(await scheduler.failure('short')).toMatchObject({ status: 768 });
  });

  const image: mesos.Image = { type: 'APPC', appc: { name: 'web' } };
  it.each<[word: string, why: string, container: mesos.ContainerInfo]>([
    [
      'unsupported',
      'executor.container.volumes.image',
      { type: 'MESOS', volumes: [{ mode: 'RO', container_path: 'web', image }] },
    ],
    [
      'dockerless',
      'container.docker needs an agent with --containerizers=mesos,docker',
      { type: 'DOCKER', docker: { image: 'alpine' } },
    ],
  ])('releases all resources when its launch is rejected (%s)', async (word, why, container) => {
    await scheduler.launch(word, { [`of-${word}`]: 'true' }, { container });
    expect((await scheduler.reaches(`of-${word}`, 'TASK_FAILED')).message).toContain(why);
    expect(await scheduler.failure(word)).toMatchObject({ status: -1 });
    await until('all resources are released', async () => (await used()) === 0);
  });
});

describe('a custom executor', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startAgentCluster();
  });
  afterAll(() => cluster?.stop());

  it('can write to its persistent volume', async () => {
    const kept = volume('of-executor', 64);
    const user = await VolumeFramework.subscribe(cluster);
    const offer = await user.takeOffer([], { cpus: 1, mem: 256 });
    const task = {
      name: 'with',
      task_id: { value: 'with' },
      agent_id: offer.agent_id,
      resources: scalars(TASK_RESOURCES),
      executor: {
        executor_id: { value: 'keeper' },
        command: { value: 'echo kept > data/file' },
        resources: [...scalars(EXECUTOR_RESOURCES), kept],
      },
    };
    const launch = { type: 'LAUNCH', launch: { task_infos: [task] } };
    await user.accept(offer, reserve('r', disk(64)), create('c', kept), launch);
    await user.framework.scheduler.waitFor('FAILURE', ({ failure }: Json) => failure.executor_id?.value === 'keeper');
    const directory = join(agentOf(cluster).workDir, 'volumes/roles/eng db/of-executor');
    expect(readFileSync(join(directory, 'file'), 'utf8')).toBe('kept\n');
    await user.framework.tearDown();
  });

  it('has the persistent volumes of its tasks while they run, also across a restart of the agent', async () => {
    const agent = agentOf(cluster);
    const [first, second] = [volume('first', 8), volume('second', 8, { containerPath: 'more' })];
    const fileOf = (path: string) => join(agent.workDir, 'volumes/roles/eng db', path);
    const user = await VolumeFramework.subscribe(cluster);
    const executor = {
      executor_id: { value: 'database' },
      command: {
        value: `touch data/early && exec ${process.execPath} ${basename(PROGRAM)}`,
        uris: [{ value: PROGRAM }],
      },
      resources: scalars(EXECUTOR_RESOURCES),
    };
    async function launch(id: string, command: string, own: Json[], ...before: Json[]): Promise<Task> {
      const offer = await user.takeOffer(before.length === 0 ? own : [], { cpus: 0.5, mem: 128 });
      const data = Buffer.from(command).toString('base64');
      const resources = [...scalars(TASK_RESOURCES), ...own];
      const info = { name: id, task_id: { value: id }, agent_id: offer.agent_id, executor, data, resources };
      await user.accept(offer, ...before, { type: 'LAUNCH', launch: { task_infos: [info] } });
      return new Task(user.framework, id);
    }
    const waiting = (path: string) => `echo begun > ${path}/log; until [ -e ${path}/stop ]; do sleep 0.05; done`;
    const creation = [reserve('r', disk(16)), create('c', first, second)];
    const starter = await launch('starter', `${waiting('data')}; echo ended >> data/log`, [first], ...creation);
    await starter.reaches('TASK_RUNNING');
    const joiner = await launch('joiner', waiting('more'), [second]);
    await joiner.reaches('TASK_RUNNING');
    await until('both have written', () => ['first/early', 'first/log', 'second/log'].map(fileOf).every(existsSync));

    await agent.kill();
    await agent.restart();
    writeFileSync(fileOf('second/stop'), '');
    expect((await joiner.ended()).state).toBe('TASK_FINISHED');
    const checker = await launch('checker', '[ ! -e more ] && [ -e data/log ]', []);
    expect((await checker.ended()).state).toBe('TASK_FINISHED');

    const rival = await launch('rival', 'true', [volume('second', 8, { containerPath: 'data' })]);
    expect(await rival.ended()).toMatchObject({ state: 'TASK_FAILED', reason: 'REASON_CONTAINER_UPDATE_FAILED' });
    await user.accept(await user.takeOffer([second]), destroy('d', second));
    await user.finished('d');
    writeFileSync(fileOf('first/stop'), '');
    expect((await starter.ended()).state).toBe('TASK_FINISHED');
    expect(readFileSync(fileOf('first/log'), 'utf8')).toBe('begun\nended\n');
    const last = await launch('last', '[ ! -e data ]', []);
    expect((await last.ended()).state).toBe('TASK_FINISHED');
    await user.framework.tearDown();
  });
});
