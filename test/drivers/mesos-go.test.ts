/** A scheduler and an executor (go/) on the libprocess drivers of mesos-go, as Debian packages them. */
import { deepStrictEqual, strictEqual } from 'node:assert';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, type TestContext, test } from 'vitest';
import { waitForLeader } from '../failover/api.js';
import { get, type Json, TERMINAL_STATES } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { findProcesses } from '../harness/process.mjs';
import { frameworksDir } from '../harness/work-dir.js';
import { BUILD_DEADLINE_MS } from '../interop/go-programs.mjs';
import { Framework, goScheduler, LONG_REREGISTRATION_FLAGS } from './framework.js';
import { shareZooKeeper } from './shared-zookeeper.js';

const OPTIONS = { timeout: 300_000 };

const zooKeeper = shareZooKeeper();

// The build blocks the event loop, so it must not happen while other tests of this file are waiting.
beforeAll(() => void goScheduler(), BUILD_DEADLINE_MS);

async function clusterOn(context: TestContext, args: readonly string[] = [], masters?: number): Promise<Cluster> {
  const agent = { resources: 'cpus:4;mem:1024', args: LONG_REREGISTRATION_FLAGS };
  const cluster = await startCluster({ masters, master: { args }, agent });
  context.onTestFinished(() => cluster.stop());
  return cluster;
}

function frameworkOn(context: TestContext, { logs, scratchDir }: Cluster, name: string, ...args: string[]): Framework {
  const framework = new Framework({ name, scratchDir, program: goScheduler(...args), explain: logs });
  context.onTestFinished(async () => {
    await framework.kill();
  });
  return framework;
}

/** A task that records each of its starts and runs until the test releases it. */
class HeldTask {
  readonly id: string;
  readonly #framework: Framework;
  readonly #path: string;

  /** Resolves once the task is running and its scheduler has received TASK_RUNNING. */
  static async launch({ scratchDir }: Cluster, framework: Framework, id: string): Promise<HeldTask> {
    const task = new HeldTask(framework, id, join(scratchDir, id));
    const text = `echo began >> ${task.#path}.starts; until [ -e ${task.#path}.go ]; do sleep 0.1; done`;
    framework.order({ kind: 'launch', id, text });
    await framework.waitForEvent({ id, state: 'TASK_RUNNING' });
    await framework.until(`has ${id} running`, () => existsSync(`${task.#path}.starts`));
    return task;
  }

  private constructor(framework: Framework, id: string, path: string) {
    this.#framework = framework;
    this.id = id;
    this.#path = path;
  }

  release(): void {
    writeFileSync(`${this.#path}.go`, '');
  }

  /** Releases the task, and asserts that it ran once and that its scheduler receives TASK_FINISHED. */
  async finish(): Promise<void> {
    this.release();
    await expectTerminalState(this.#framework, this.id, 'TASK_FINISHED');
    strictEqual(readFileSync(`${this.#path}.starts`, 'utf8'), 'began\n');
  }
}

async function expectTerminalState(framework: Framework, id: string, state: string): Promise<void> {
  const end = await framework.until(`hears the end of ${id}`, () =>
    framework.entries({ kind: 'status', id }).find((entry) => TERMINAL_STATES.has(entry.state ?? '')),
  );
  strictEqual(end.state, state, framework.describe());
}

async function runOne(framework: Framework, id: string): Promise<void> {
  framework.order({ kind: 'launch', id, text: 'true' });
  await expectTerminalState(framework, id, 'TASK_FINISHED');
}

async function echo(framework: Framework, task: HeldTask, text: string): Promise<void> {
  framework.order({ kind: 'message', id: task.id, text });
  const { agent } = await framework.waitForEvent({ kind: 'launch', id: task.id });
  deepStrictEqual(await framework.waitForEvent({ kind: 'message', text: `echo ${text}` }), {
    kind: 'message',
    id: 'own',
    agent,
    text: `echo ${text}`,
  });
}

/** Waits until the driver has no message in flight. It sends in order, so a response to the last one proves this. */
async function waitUntilDriverIdle(cluster: Cluster, framework: Framework): Promise<void> {
  const holdsNoOffer = async () => (await frameworksOf(cluster))?.every(({ offers }) => offers.length === 0);
  await framework.until('has declined what it does not need', holdsNoOffer);
  const id = `nobody-${framework.entries().length}`;
  framework.order({ kind: 'reconcile', id });
  await framework.waitForEvent({ id, state: 'TASK_LOST', reason: 'REASON_RECONCILIATION' });
}

/** Stops the driver, and asserts a clean exit that leaves no framework or executor behind. */
async function tearDown(cluster: Cluster, framework: Framework): Promise<void> {
  // The driver allows only two seconds for sending its last message.
  await waitUntilDriverIdle(cluster, framework);
  deepStrictEqual(await framework.stop(), { code: 0, signal: null });
  deepStrictEqual(framework.entries().at(-1), { kind: 'ended', state: 'DRIVER_STOPPED' });
  deepStrictEqual(framework.entries({ kind: 'error' }), []);
  await framework.until('is removed', async () => (await frameworksOf(cluster))?.length === 0);
  const sandboxes = `MESOS_DIRECTORY=${cluster.scratchDir}`;
  await framework.until('leaves no executor', () => findProcesses(sandboxes).length === 0);
}

/** Returns the leader's frameworks, or undefined if the leader has just changed. */
async function frameworksOf(cluster: Cluster): Promise<readonly Json[] | undefined> {
  const { status, text } = await get(`${(await waitForLeader(cluster.masters, { explain: cluster.logs })).url}/state`);
  return status === 200 ? JSON.parse(text).frameworks : undefined;
}

/** Waits until the framework's only executor has printed `word`. */
function waitForExecutorOutput(cluster: Cluster, framework: Framework, word: string): Promise<boolean> {
  const [{ id = '' } = {}] = framework.entries({ kind: 'registered' });
  const sandbox = join(frameworksDir(agentOf(cluster).workDir), id, 'executors/own/runs/latest');
  return framework.until(`has an executor that says "${word}"`, () =>
    readFileSync(join(sandbox, 'stdout'), 'utf8').includes(word),
  );
}

function agentOf({ agents: [agent] }: Cluster): Daemon {
  if (agent === undefined) throw new Error('there is no agent');
  return agent;
}

test.concurrent(
  'mesos-go finds the master through zk://, runs tasks on its executor, and exchanges messages with it',
  OPTIONS,
  async (context) => {
    const url = zooKeeper().url('/mesos-go/one');
    const cluster = await clusterOn(context, ['--zk', url]);
    const framework = frameworkOn(context, cluster, 'go', '--master', url, '--with-executor');
    strictEqual((await framework.waitForEvent({ kind: 'registered' })).text, `master@${cluster.master.address}`);
    const task = await HeldTask.launch(cluster, framework, 'held');
    await echo(framework, task, 'grüße');
    framework.order({ kind: 'launch', id: 'failing', text: 'exit 3' });
    await expectTerminalState(framework, 'failing', 'TASK_FAILED');
    await HeldTask.launch(cluster, framework, 'unwanted');
    framework.order({ kind: 'kill', id: 'unwanted' });
    await expectTerminalState(framework, 'unwanted', 'TASK_KILLED');
    await task.finish();
    await tearDown(cluster, framework);
  },
);

test.concurrent(
  'mesos-go stays registered at HOST:PORT when the master is killed and restarted',
  OPTIONS,
  async (context) => {
    const cluster = await clusterOn(context);
    const framework = frameworkOn(context, cluster, 'go', '--master', cluster.master.address);
    const task = await HeldTask.launch(cluster, framework, 'held');
    // After one failed message, the driver never contacts this master again.
    await waitUntilDriverIdle(cluster, framework);
    await cluster.master.kill();
    await cluster.master.restart();
    await task.finish();
    await runOne(framework, 'later');
    strictEqual(framework.entries({ kind: 'registered' }).length, 1);
    deepStrictEqual(framework.entries({ kind: 'disconnected' }), []);
    await tearDown(cluster, framework);
  },
);

test.concurrent(
  'mesos-go follows a change of leader among three masters, and keeps its tasks',
  OPTIONS,
  async (context) => {
    const url = zooKeeper().url('/mesos-go/three');
    const cluster = await clusterOn(context, ['--zk', url], 3);
    const framework = frameworkOn(context, cluster, 'go', '--master', url, '--with-executor');
    const early = await HeldTask.launch(cluster, framework, 'early');
    const late = await HeldTask.launch(cluster, framework, 'late');
    const old = await waitForLeader(cluster.masters, { explain: cluster.logs });
    await old.kill();
    early.release();
    await framework.until('registers with the new leader', async () => {
      const text = `master@${(await waitForLeader(cluster.masters, { explain: cluster.logs })).address}`;
      return framework.entries({ kind: 'registered', text }).length > 0;
    });
    strictEqual(new Set(framework.entries({ kind: 'registered' }).map(({ id }) => id)).size, 1);
    await early.finish();
    await echo(framework, late, 'under another leader');
    await late.finish();
    await runOne(framework, 'later');
    await tearDown(cluster, framework);
  },
);

test.concurrent(
  'mesos-go keeps its executor and its tasks when the agent is killed and restarted',
  OPTIONS,
  async (context) => {
    const cluster = await clusterOn(context);
    const framework = frameworkOn(context, cluster, 'go', '--master', cluster.master.address, '--with-executor');
    const early = await HeldTask.launch(cluster, framework, 'early');
    const late = await HeldTask.launch(cluster, framework, 'late');
    // The executor driver shuts down after two failed messages. It sends in order, so none is in flight after this
    // reply.
    await echo(framework, late, 'before');
    await agentOf(cluster).kill();
    early.release();
    await waitForExecutorOutput(cluster, framework, 'disconnected');
    await agentOf(cluster).restart();
    await waitForExecutorOutput(cluster, framework, 'reregistered');
    await early.finish();
    await echo(framework, late, 'after');
    await runOne(framework, 'later');
    await late.finish();
    deepStrictEqual(framework.entries({ kind: 'executor-lost' }), []);
    await tearDown(cluster, framework);
  },
);

test.concurrent(
  'mesos-go authenticates with CRAM-MD5, and is rejected with a wrong secret or none',
  OPTIONS,
  async (context) => {
    const directory = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
    context.onTestFinished(() => rmSync(directory, { recursive: true }));
    const credentials = join(directory, 'credentials');
    writeFileSync(credentials, 'ada right-secret\n', { mode: 0o600 });
    const cluster = await clusterOn(context, ['--credentials', credentials, '--authenticate-frameworks']);
    const start = (name: string, ...args: string[]) =>
      frameworkOn(context, cluster, name, '--master', cluster.master.address, ...args);
    const right = start('right', '--principal', 'ada', '--secret', 'right-secret');
    const wrong = start('wrong', '--principal', 'ada', '--secret', 'wrong-secret');
    const none = start('none');
    await runOne(right, 'task');
    // The driver reports this only in its log.
    await wrong.until('is refused', () => wrong.log().includes('refused authentication'));
    await none.until('is refused', () => none.entries({ kind: 'error' })[0]?.text?.includes('is not authenticated'));
    const registered = (await frameworksOf(cluster))?.map(({ name, principal }) => [name, principal]);
    deepStrictEqual(registered, [['right', 'ada']]);
    await tearDown(cluster, right);
  },
);
