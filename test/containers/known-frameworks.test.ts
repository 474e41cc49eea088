/**
 * Replays the calls of Marathon, Chronos, Aurora, Spark and Singularity (test/e2e/frameworks) against one master and
 * agent, next to the built-in services, and checks the responses that they depend on. The real frameworks do not run
 * here. The guides in docs/migrate describe the same for their users.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { mesos } from '../../src/client/index.js';
import { agentOf, present } from '../e2e/agent-fixture.js';
import * as aurora from '../e2e/frameworks/aurora.js';
import { firstPort, launch } from '../e2e/frameworks/builders.js';
import * as chronos from '../e2e/frameworks/chronos.js';
import * as marathon from '../e2e/frameworks/marathon.js';
import * as singularity from '../e2e/frameworks/singularity.js';
import * as spark from '../e2e/frameworks/spark.js';
import { ReplayedExecutor, STAND_IN } from '../e2e/replayed-executor.js';
import { type Dial, dialDriver, dialHttp, ReplayedScheduler } from '../e2e/replayed-scheduler.js';
import { waitForServicesApi } from '../e2e/services-fixture.js';
import { get, type Json, postJson } from '../harness/api.mjs';
import { type Cluster, freePorts, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

/** Any existing file works, because the library is never loaded. */
const LIBRARY = process.execPath;
const RUNNING = { state: 'TASK_RUNNING' } as const;
const FINISHED = { state: 'TASK_FINISHED' } as const;
const KILLED = { state: 'TASK_KILLED' } as const;
const RECONCILED = { reason: 'REASON_RECONCILIATION' } as const;

let cluster: Cluster;
const started: ReplayedScheduler[] = [];

async function start(info: mesos.FrameworkInfo, dial: Dial = dialDriver): Promise<ReplayedScheduler> {
  const scheduler = await ReplayedScheduler.start(cluster.master, dial, info);
  started.push(scheduler);
  return scheduler;
}

async function run(scheduler: ReplayedScheduler, make: (offer: mesos.Offer) => mesos.TaskInfo) {
  const offer = await scheduler.offer();
  const task = make(offer);
  await scheduler.accept(offer, [launch(task)]);
  return task;
}

async function read(url: string): Promise<Json> {
  const { status, text } = await get(url);
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

async function frameworkOf({ id }: ReplayedScheduler): Promise<Json> {
  const { frameworks } = await read(`${cluster.master.url}/master/state`);
  return frameworks.find((one: Json) => one.id === id.value);
}

/**
 * Finds a task's executor in the agent state, as Singularity does to locate a sandbox. `lists` names the task lists to
 * search.
 */
function executorOf({ task_id }: mesos.TaskInfo, lists = ['tasks', 'completed_tasks']): Promise<Json> {
  return until(`the executor of ${task_id.value}`, async () => {
    const { frameworks, completed_frameworks } = await read(`${agentOf(cluster).url}/slave(1)/state`);
    return [...frameworks, ...completed_frameworks]
      .flatMap((one: Json) => [...one.executors, ...one.completed_executors])
      .find((one: Json) => lists.flatMap((name) => one[name]).some(({ id }: Json) => id === task_id.value));
  });
}

async function executorFor(task: mesos.TaskInfo): Promise<ReplayedExecutor> {
  return ReplayedExecutor.register((await executorOf(task, ['queued_tasks'])).directory);
}

async function stdoutOf(task: mesos.TaskInfo): Promise<string> {
  const path = join((await executorOf(task)).directory, 'stdout');
  return until(`the output of ${task.name}`, () => {
    const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
    return text.endsWith('\n') && text;
  });
}

function writeScript(name: string, ...lines: readonly string[]): string {
  const path = join(cluster.scratchDir, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, ['#!/bin/sh', ...lines, ''].join('\n'), { mode: 0o755 });
  return path;
}

describe('frameworks that were written for Mesos', () => {
  beforeAll(async () => {
    const ports = (await freePorts(3)).map((port) => `${port}-${port}`);
    cluster = await startCluster({
      master: { args: ['--services', '--allocation-interval', '100ms'] },
      agent: {
        resources: `cpus:8;mem:8192;disk:2048;ports:[${ports.join()}]`,
        args: ['--native-java-library', LIBRARY],
      },
    });
    chmodSync(cluster.scratchDir, 0o755);
  });
  afterEach(async () => {
    for (const scheduler of started.splice(0)) {
      // Close first, or the scheduler would receive its removal as an error.
      scheduler.close();
      await postJson(`${cluster.master.url}/api/v1`, { type: 'TEARDOWN', teardown: { framework_id: scheduler.id } });
    }
  });
  afterAll(() => cluster?.stop());

  describe('Marathon', () => {
    it('accepts the master version, gets heartbeat responses, and reconciles a healthy app after a failover', async () => {
      const first = await start(marathon.INFO);
      expect(marathon.supportsVersion(first.subscribed.master_info?.version)).toBe(true);
      await first.call(marathon.wantOffers(first.id, false));
      await first.reconcile(marathon.HEARTBEAT_TASK);
      expect(await first.status(marathon.HEARTBEAT_TASK, { state: 'TASK_UNKNOWN' })).toMatchObject(
        marathon.HEARTBEAT_RESPONSE,
      );
      const suppressed = `master/frameworks/marathon/${first.id.value}/roles/${marathon.ROLE}/suppressed`;
      await until(
        'the framework has suppressed offers',
        async () => (await read(`${cluster.master.url}/metrics/snapshot`))[suppressed],
      );

      await first.call(marathon.wantOffers(first.id, true));
      await first.call({ type: 'REVIVE', revive: { roles: [marathon.ROLE] } });
      const offer = await first.offer();
      expect(offer.allocation_info).toEqual({ role: marathon.ROLE });
      const serve = 'http.createServer((_, answer) => answer.end()).listen(process.env.PORT0, process.env.HOST)';
      const task = marathon.app(offer, `exec ${process.execPath} -e '${serve}'`);
      await first.accept(offer, [launch(task)]);
      const { container_status } = await first.status(task, { ...RUNNING, healthy: true });
      expect(container_status?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address).toBe('127.0.0.1');
      // Mesos-DNS and similar tools read these fields.
      expect((await frameworkOf(first)).tasks).toMatchObject([
        { name: 'web.shop', discovery: { ports: { ports: [{ number: firstPort(offer) }] } } },
      ]);

      first.close();
      const second = await start({ ...marathon.INFO, id: first.id });
      await second.reconcile({ task_id: task.task_id, agent_id: task.agent_id });
      await second.reconcile();
      expect(await second.status(task, RECONCILED)).toMatchObject({ ...RUNNING, healthy: true, container_status });
      await second.kill(task);
      await second.status(task, KILLED);
      // Marathon does not declare the TASK_KILLING_STATE capability.
      expect(second.statuses(task).map(({ state }) => state)).not.toContain('TASK_KILLING');
    });

    it('runs a pod whose containers share a volume', async () => {
      const scheduler = await start(marathon.INFO);
      const offer = await scheduler.offer();
      const commands = {
        writer: 'echo hello >shared/note',
        reader: 'until grep -qs hello shared/note; do sleep 0.1; done',
      };
      await scheduler.accept(offer, [marathon.pod(offer, commands)]);
      for (const name of Object.keys(commands))
        await scheduler.status({ task_id: { value: marathon.memberId(name) } }, FINISHED);
    });

    it('keeps its volume next to the built-in services, which have the same name, role and labels', async () => {
      const scheduler = await start(marathon.INFO);
      await scheduler.accept(await scheduler.offer(), marathon.reserve(scheduler.id));
      const isWhole = (offer: mesos.Offer) => marathon.reservedIn(offer).length === 3;
      const use = async (by: ReplayedScheduler, incarnation: number, cmd: string) => {
        const offer = await by.offer(isWhole);
        const task = marathon.residentApp(offer, incarnation, cmd);
        await by.accept(offer, [launch(task)]);
        await by.status(task, FINISHED);
      };
      await use(scheduler, 1, 'echo rows >data/table');

      // All unused resources, including the volume, are now offered to other frameworks.
      scheduler.close();
      const api = await waitForServicesApi(cluster.master);
      const volumes = [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }];
      const app = {
        id: '/db',
        cmd: 'sleep 1000',
        mem: 128,
        portDefinitions: [],
        container: { type: 'MESOS', volumes },
      };
      await until('the app is accepted', async () => (await postJson(`${api}/v2/apps`, app)).status === 201);
      await until('the app is running', async () => (await read(`${api}/v2/apps/db`)).app.tasksRunning === 1);

      const again = await start({ ...marathon.INFO, id: scheduler.id });
      await use(again, 2, 'grep -q rows data/table');
      const last = await again.offer(isWhole);
      await again.accept(last, marathon.unreserve(last));
      await until('only that of the services is left', async () => {
        const { slaves } = await read(`${cluster.master.url}/slaves`);
        return !JSON.stringify(slaves[0].reserved_resources_full).includes(again.id.value);
      });
      expect((await read(`${api}/v2/apps/db`)).app.tasksRunning).toBe(1);
    });
  });

  it('Chronos: jobs whose ids contain colons and spaces report the exit status of their commands', async () => {
    const scheduler = await start(chronos.INFO);
    await scheduler.call({ type: 'REVIVE' });
    const offer = await scheduler.offer();
    for (const [name, amount] of Object.entries(chronos.NEEDS))
      expect(chronos.amountIn(offer, name)).toBeGreaterThanOrEqual(amount);
    const good = chronos.run(offer, { name: 'report', command: 'echo "$mesos_task_id $CHRONOS_JOB_NAME"' });
    const bad = chronos.run(offer, { name: 'test', command: 'test', shell: false, arguments: ['test', '1', '=', '2'] });
    await scheduler.accept(offer, [{ type: 'LAUNCH', launch: { task_infos: [good, bad] } }]);
    await scheduler.status(good, FINISHED);
    expect(await stdoutOf(good)).toBe(`${good.task_id.value} report\n`);
    const failed = await scheduler.status(bad, { state: 'TASK_FAILED' });
    expect(failed).toMatchObject({ agent_id: offer.agent_id, message: expect.stringContaining('status 1') });
  });

  it('Spark: the dispatcher starts an application with an executor, and its driver survives a failover', async () => {
    const folder = 'spark-3.5.1-bin-hadoop3';
    writeScript(`${folder}/bin/spark-submit`, 'echo $MESOS_NATIVE_JAVA_LIBRARY $LIBPROCESS_PORT', 'exec sleep 1000');
    // Spark writes its shuffle files to the sandbox.
    writeScript(`${folder}/bin/spark-class`, 'touch $MESOS_SANDBOX/blockmgr && echo $3', 'exec sleep 1000');
    execFileSync('tar', ['czf', `${folder}.tgz`, folder], { cwd: cluster.scratchDir });
    const archive = join(cluster.scratchDir, `${folder}.tgz`);

    const dispatcher = await start(spark.DISPATCHER);
    await dispatcher.call({ type: 'REVIVE' });
    const driver = await run(dispatcher, (offer) => spark.driver(offer, archive));
    await dispatcher.status(driver, RUNNING);
    expect(await stdoutOf(driver)).toBe(`${LIBRARY} 0\n`);
    dispatcher.close();
    await until('the dispatcher is disconnected', async () => (await frameworkOf(dispatcher)).connected === false);

    const info = spark.application(dispatcher.id);
    const application = await start(info);
    expect(application.id).toEqual(info.id);
    const executor = await run(application, (offer) => spark.executor(offer, archive));
    // Spark looks up every update by its agent id.
    expect(await application.status(executor, RUNNING)).toMatchObject({ agent_id: executor.agent_id });
    expect(await stdoutOf(executor)).toBe('0\n');
    await application.call({ type: 'TEARDOWN' });
    await until('the application is gone', async () => (await frameworkOf(application)) === undefined);

    const next = await start({ ...spark.DISPATCHER, id: dispatcher.id });
    await next.reconcile({ task_id: driver.task_id, agent_id: driver.agent_id });
    expect(await next.status(driver, RECONCILED)).toMatchObject(RUNNING);
    await next.kill(driver);
    await next.status(driver, KILLED);
  });

  it('Aurora: Thermos is fetched, has its sandbox where the observer looks, and runs processes as another user', async () => {
    const thermos = writeScript(
      'thermos_executor.pex',
      'set -e',
      `mkdir -m 700 $MESOS_DIRECTORY/sandbox`,
      `chown ${aurora.USER} $MESOS_DIRECTORY $MESOS_DIRECTORY/sandbox`,
      `setpriv --reuid ${aurora.USER} sh -c 'cd $MESOS_DIRECTORY/sandbox && id -un >user'`,
      STAND_IN,
    );
    const scheduler = await start(aurora.INFO);
    const task = await run(scheduler, (offer) => aurora.task(offer, thermos));
    const executor = await executorFor(task);
    const { MESOS_DIRECTORY: directory = '' } = executor.environment;
    expect(relative(agentOf(cluster).workDir, directory)).toMatch(aurora.OBSERVED);
    expect(readFileSync(join(directory, 'sandbox/user'), 'utf8')).toBe(`${aurora.USER}\n`);
    expect([...present((await executor.task()).data)]).toEqual([...aurora.DATA]);
    await executor.update(task, 'TASK_STARTING');
    await executor.update(task, 'TASK_RUNNING');
    await scheduler.status(task, RUNNING);
    // `aurora task ssh` uses this path.
    expect(realpathSync(join(directory, '../latest'))).toBe(realpathSync(directory));
    expect(await read(`${agentOf(cluster).url}/containers`)).toContainEqual(
      expect.objectContaining({ executor_id: task.executor?.executor_id.value, source: aurora.SOURCE }),
    );

    await scheduler.reconcile({ task_id: task.task_id, agent_id: task.agent_id });
    expect(await scheduler.status(task, RECONCILED)).toMatchObject(RUNNING);
    // Aurora is not PARTITION_AWARE.
    const forgotten = { task_id: { value: 'forgotten' }, agent_id: task.agent_id };
    await scheduler.reconcile(forgotten);
    expect(await scheduler.status(forgotten, RECONCILED)).toMatchObject({ state: 'TASK_LOST' });

    await scheduler.kill(task);
    await executor.obeyKill(task);
    await scheduler.status(task, KILLED);
    // Aurora treats any other exit status as a lost executor.
    expect(await scheduler.exitOf(task)).toBe(0);
  });

  // test/frameworks runs the real scheduler, but not its executor, which needs libmesos' Java binding.
  it('Singularity: its executor runs a task, and the agent reports the usage fields that it reads', async () => {
    const { url } = agentOf(cluster);
    const scheduler = await start(singularity.INFO, dialHttp);
    const metrics = await read(`${url}/metrics/snapshot`);
    expect(singularity.AGENT_METRICS.filter((name) => typeof metrics[name] !== 'number')).toEqual([]);

    const service = await run(scheduler, (offer) => singularity.executorTask(offer, STAND_IN));
    const executor = await executorFor(service);
    expect(executor.environment).toMatchObject({ MESOS_NATIVE_JAVA_LIBRARY: LIBRARY, TASK_ID: service.task_id.value });
    expect(JSON.parse(Buffer.from(present((await executor.task()).data)).toString())).toMatchObject({ cmd: './serve' });
    await executor.update(service, 'TASK_RUNNING');
    expect(await scheduler.status(service, RUNNING)).toMatchObject({ agent_id: service.agent_id });
    expect(await executorOf(service)).toMatchObject({ directory: executor.environment.MESOS_DIRECTORY });
    // Singularity treats `source` as the task id.
    const used: Json[] = await read(`${url}/monitor/statistics`);
    expect(used.find(({ source }) => source === service.task_id.value)).toMatchObject({
      framework_id: 'Singularity',
      statistics: { mem_total_bytes: expect.any(Number), cpus_user_time_secs: expect.any(Number) },
    });
    await scheduler.kill(service);
    await executor.obeyKill(service);
    await scheduler.status(service, KILLED);
  });
});
