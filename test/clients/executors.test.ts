/**
 * The shell executor of each library, and the stateful example. The cluster is unsecured, so that the agent identifies
 * an executor only by its token.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import {
  type Client,
  connect,
  type DriverEvent,
  executorInfo,
  executorTask,
  type Offer,
  type Scheduler,
} from '../../src/sdk/index.js';
import { waitForServicesApi } from '../e2e/services-fixture.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { DEADLINE_MS } from './conformance-program.js';
import { createUserEnvironment } from './dev-cluster.js';
import { BUILD_TIMEOUT_MS, installLibraries } from './libraries.js';
import { install } from './python-library.js';
import { createEventually, eachOf } from './users.js';

vi.setConfig({ testTimeout: 3 * DEADLINE_MS });

interface Program {
  /** The executor's id. */
  readonly name: string;
  readonly command: readonly string[];
}

const MIB = 2 ** 20;
const step = createSteps();
const programs: Program[] = [];
const each = eachOf(programs);
const eventually = createEventually(() => cluster.logs());
const events: DriverEvent[] = [];
/** Each returns whether it has launched its task on the offer. */
let launches: ((offer: Offer) => boolean)[] = [];
let cluster: Cluster;
let agent: Daemon;
let client: Client;
let scheduler: Scheduler;
const pathOf = (name: string) => join(cluster.scratchDir, name);

beforeAll(async () => {
  for (const {
    name,
    programs: { executor },
  } of await installLibraries())
    programs.push({ name, command: executor });
  cluster = await startCluster({ agents: 0, master: { args: ['--services'] } });
  writeFileSync(pathOf('boot-id'), randomUUID());
  const withBootId = 'mount --bind $0 /proc/sys/kernel/random/boot_id; exec "$@"';
  agent = await cluster.addAgent({
    launcher: ['unshare', '--mount', 'sh', '-ec', withBootId, pathOf('boot-id')],
    args: ['--authenticate-http-executors', '--executor-shutdown-grace-period', '10mins'],
    resources: 'cpus:8;mem:8192;disk:1024',
  });
  await waitForServicesApi(cluster.master);
  client = await connect({ masters: cluster.master.address });
  scheduler = await client.scheduler({ name: 'shell' });
  void schedule();
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  await scheduler?.close();
  client?.close();
  await cluster?.stop();
});

async function schedule(): Promise<void> {
  for await (const event of scheduler) {
    if (event.type === 'OFFER') launches = launches.filter((tryLaunch) => !tryLaunch(event));
    else events.push(event);
  }
}

function updatesOf(id: string) {
  return events.flatMap((event) => (event.type === 'UPDATE' && event.status.task_id.value === id ? [event] : []));
}

/** Resolves with the id of a running task. */
async function launch({ command, name }: Program, script: string): Promise<string> {
  const wrapper = ['/bin/sh', '-c', 'echo started; "$@"; echo $? >$0', pathOf(`${name}.exit`)];
  const [id, executor] = [randomUUID(), executorInfo(name, [...wrapper, ...command], { mem: 768 })];
  launches.push((offer) => {
    const taken = offer.take({ cpus: 0.1, mem: 32, executor });
    if (taken) offer.launch(executorTask(id, script, taken));
    return taken !== undefined;
  });
  scheduler.revive();
  const { status } = await eventually('the task starts', async () => updatesOf(id)[0]);
  expect(status.state, status.message).toBe('TASK_RUNNING');
  return id;
}

async function endOf(id: string) {
  const { status } = await eventually('the task ends', async () => updatesOf(id).find(({ isTerminal }) => isTerminal));
  expect(status.source, status.message).toBe('SOURCE_EXECUTOR');
  return { ...status, output: String(Buffer.from(status.data ?? [])) };
}

function exitStatusOf({ name }: Program): Promise<string> {
  return eventually('the executor exits', async () => readFileSync(pathOf(`${name}.exit`), 'utf8').trim() || undefined);
}

step('an executor reports results, failures and kills, refuses an oversized result, and echoes a message', () =>
  each(async (program) => {
    const scripts = ['exec sleep 1000', 'printf größe', 'exit 3', `head -c ${7 * MIB} /dev/zero`];
    const ids = await Promise.all(scripts.map((script) => launch(program, script)));
    scheduler.kill(ids[0]);
    const ends = await Promise.all(ids.map(endOf));
    expect(ends.map(({ state }) => state)).toEqual(['TASK_KILLED', 'TASK_FINISHED', 'TASK_FAILED', 'TASK_FAILED']);
    expect(ends[1].output).toBe('größe');
    expect(String(Buffer.from((await client.log(ids[1]).next()).value ?? []))).toMatch(/^started\n/);
    const data = Buffer.from(program.name);
    scheduler.message(ends[0].agent_id?.value ?? '', program.name, data);
    await eventually('the echo', async () =>
      events.some((one) => one.type === 'MESSAGE' && data.equals(one.message.data)),
    );
  }),
);

step('the executor without a library authenticates', async () => {
  const command = [process.execPath, join(projectRoot, 'examples/javascript/many-tasks-executor.mjs')];
  expect((await endOf(await launch({ name: 'plain', command }, 'true'))).state).toBe('TASK_FINISHED');
});

step(
  'an executor reports the tasks that ended while its agent was down, even beyond the size of a request',
  async () => {
    const marksOf = ({ name }: Program) => [1, 2, 3].map((n) => pathOf(`${name}.${n}`));
    const script = `until [ -e ${pathOf('gate')} ]; do sleep 0.5; done; head -c ${4.5 * MIB} /dev/zero; touch`;
    const ids = await each((program) =>
      Promise.all(marksOf(program).map((mark) => launch(program, `${script} ${mark}`))),
    );
    await agent.kill();
    writeFileSync(pathOf('gate'), '');
    await eventually('the tasks end', async () => programs.flatMap(marksOf).every(existsSync));
    // Only the executors of later steps get this timeout.
    await agent.restart(['--recovery-timeout', '2secs']);
    await each(async (_, i) => {
      for (const id of ids[i]) expect((await endOf(id)).output.length).toBe(4.5 * MIB);
    });
  },
);

step('at a shutdown, an executor kills its tasks and exits without using up its grace period', () =>
  each(async (program) => {
    const id = await launch(program, 'exec sleep 1000');
    const { agent_id = { value: '' } } = updatesOf(id)[0].status;
    await scheduler.call({ type: 'SHUTDOWN', shutdown: { agent_id, executor_id: { value: program.name } } });
    expect([(await endOf(id)).state, await exitStatusOf(program)]).toEqual(['TASK_KILLED', '0']);
  }),
);

step('an executor exits at the recovery timeout', async () => {
  const later = eachOf(programs.map((program) => ({ ...program, name: `${program.name}-later` })));
  await later((program) => launch(program, 'exec sleep 1000'));
  await agent.kill();
  await later(async (program) => expect(await exitStatusOf(program)).not.toBe('0'));
  await agent.restart();
  await scheduler.teardown();
});

step('the stateful example keeps its data across a reboot, and removes its reservations', async () => {
  const { python, source } = await install();
  const env = { ...createUserEnvironment(pathOf('home')), MESOCTL_MASTER: cluster.master.address };
  const run = async (argument: string) => {
    const args = [join(source, 'examples/python/stateful.py'), 'shop', argument];
    return (await execa(python, args, { env, extendEnv: false, timeout: DEADLINE_MS })).stdout;
  };
  const listReserved = async () =>
    (await client.call({ type: 'GET_AGENTS' })).get_agents?.agents?.[0].total_resources
      ?.flatMap(({ name, reservations, scalar }) => (reservations?.length ? [`${name}:${scalar?.value}`] : []))
      .sort();
  expect(await run('first')).toBe('first');
  await agent.kill();
  writeFileSync(pathOf('boot-id'), randomUUID());
  await agent.restart();
  expect(await run("it's the second")).toBe("first\nit's the second");
  expect(agent.log()).toMatch(/rebooted\W+true/);
  expect(await listReserved()).toEqual(['cpus:0.1', 'disk:16', 'mem:32']);
  await run('--remove');
  expect(await listReserved()).toEqual([]);
});
