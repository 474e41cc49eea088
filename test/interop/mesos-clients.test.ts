/**
 * Third-party Mesos clients, unmodified from their registries, run against a real master and agent.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { takeScalars } from '../../src/client/index.js';
import { SdkScheduler } from '../e2e/sdk-scheduler.js';
import { type Json, postJson } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { DockerEngine } from '../harness/docker-engine.js';
import { FakeHost } from '../harness/fake-host.js';
import { mesoctlPath } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { buildGo } from './go-programs.mjs';
import { installOlderNode } from './older-node.js';
import { runClient, TEST_TIMEOUT_MS } from './run-client.js';

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS });

const CODECS = ['protobuf', 'json'];

let folder: string;
let cluster: Cluster;
let agent: Daemon;
/** The agent starts without a Docker Engine. The Docker tests link this path to the socket of theirs. */
let dockerSocket: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'mesoctl-interop-'));
  dockerSocket = join(folder, 'docker.sock');
  // Clients read this file as the master's log.
  const logFile = join(folder, 'master.log');
  writeFileSync(logFile, 'the log\n');
  cluster = await startCluster({ agents: 0, master: { args: ['--external-log-file', logFile] } });
  agent = await cluster.addAgent({
    resources: 'cpus:2;mem:1024;disk:1024;ports:[31000-31100]',
    args: ['--containerizers', 'mesos,docker', '--docker-socket', dockerSocket],
  });
});

let dockerHost: FakeHost | undefined;
let docker: DockerEngine | undefined;

afterAll(async () => {
  try {
    await cluster?.stop();
  } finally {
    await docker?.close();
    await dockerHost?.close();
    rmSync(folder, { recursive: true, force: true });
  }
});

async function runGo(name: string, ...args: readonly string[]): Promise<string> {
  return runClient(cluster, await buildGo(name), ['-master', cluster.master.address, ...args]);
}

function expectTexts(output: string, ...texts: readonly string[]): void {
  for (const text of texts) expect(output).toContain(text);
}

/** Launches a task that keeps running, and returns the id of its container. */
async function launchTask(name: string): Promise<string> {
  const args = ['task', 'launch', '-d', '--master', cluster.master.address, '--name', name, '--', 'sleep', '1000'];
  await runClient(cluster, mesoctlPath, args);
  const { text } = await postJson(`${agent.url}/api/v1`, { type: 'GET_TASKS' });
  const task = JSON.parse(text).get_tasks.launched_tasks.find((each: Json) => each.name === name);
  return task.statuses.at(-1).container_status.container_id.value;
}

test('npm mesos-framework 0.5.3 subscribes, accepts offers and runs tasks to TASK_FINISHED', async () => {
  const args = ['mesos-framework.mjs', cluster.master.address, cluster.scratchDir];
  const output = await runClient(cluster, await installOlderNode(), args);
  expectTexts(output, 'subscribed as', 'accepted an offer', 'TASK_RUNNING', 'TASK_FINISHED', 'torn down');
});

test("npm @dcos/recordio 0.1.8 follows the master's event stream while a task runs and finishes", async () => {
  const output = await runClient(cluster, process.execPath, ['recordio.mjs', cluster.master.address]);
  expectTexts(output, 'SUBSCRIBED 1', 'HEARTBEAT', 'TASK_ADDED größe € 😀', 'TASK_UPDATED TASK_FINISHED');
});

describe.each(CODECS)('a mesos-go scheduler with the %s codec', (codec) => {
  const runScheduler = (...args: readonly string[]) => runGo('go', '-codec', codec, ...args);

  test('subscribes and runs tasks to TASK_FINISHED', async () => {
    expectTexts(await runScheduler('-tasks', '3'), 'subscribed as', 'TASK_RUNNING', 'TASK_FINISHED', 'torn down');
  });

  test('runs tasks in its own role, with reservation refinement', async () => {
    await runScheduler('-tasks', '2', '-role', 'interop/go');
  });

  test('receives TASK_KILLED for a task that it kills', async () => {
    await runScheduler('-tasks', '1', '-command', 'sleep 1000', '-kill', '-want', 'TASK_KILLED');
  });

  test('receives TASK_FAILED for a task that fails', async () => {
    await runScheduler('-tasks', '1', '-command', 'exit 3', '-want', 'TASK_FAILED');
  });

  test('runs Docker tasks that finish, are killed and fail', async () => {
    if (docker === undefined) {
      dockerHost ??= await FakeHost.open();
      docker = await DockerEngine.start(dockerHost);
      symlinkSync(docker.socketPath, dockerSocket);
    }
    const args = ['-tasks', '1', '-image', docker.image];
    // This command succeeds only inside the image.
    await runScheduler(...args, '-command', 'test $(readlink /bin/cat) = busybox');
    await runScheduler(...args, '-command', 'exec sleep 1000', '-kill', '-want', 'TASK_KILLED');
    await runScheduler(...args, '-command', 'exit 3', '-want', 'TASK_FAILED');
  });

  test('uses a custom executor that runs three tasks, replies to a message and is shut down', async () => {
    expectTexts(await runGo('go-executor', '-codec', codec), 'message: hello', 'executor ended with status 0');
  });

  test('reserves resources, creates a volume, uses it in two tasks, destroys it and unreserves', async () => {
    await runGo('go-volume', '-codec', codec);
  });
});

// The executor is the same program as above. It uses plain HTTP without credentials.
test('a mesos-go executor runs tasks on an agent of a secured cluster', async ({ onTestFinished }) => {
  const program = await buildGo('go-executor');
  const secured = await SecuredCluster.start();
  onTestFinished(() => secured.stop());
  try {
    const access = await secured.accessOf({ name: 'fw', level: 'FRAMEWORK' });
    const scheduler = new SdkScheduler(secured.master.address, 'interop-secured', access);
    onTestFinished(() => scheduler.client.close());
    const { agent_id, id, resources } = await scheduler.takeOffer();
    const executor = { executor_id: { value: 'many' }, command: { value: `exec ${program}` } };
    const tasks = ['finish', 'fail'].map((name) => ({
      name,
      task_id: { value: name },
      agent_id,
      executor,
      data: Buffer.from(name),
      resources: takeScalars(resources, { cpus: 0.1, mem: 32 }),
    }));
    await scheduler.client.launch([id], tasks);
    await scheduler.reaches('finish', 'TASK_FINISHED');
    await scheduler.reaches('fail', 'TASK_FAILED');
  } catch (error) {
    throw new Error(secured.daemons.logs(), { cause: error });
  }
});

test.each(CODECS)(
  "mesos-go with the %s codec runs a process in a task's container, with input, output and exit status",
  async (codec) => {
    const args = ['-codec', codec, '-agent', agent.address, '-container', await launchTask(`host-${codec}`)];
    expectTexts(await runClient(cluster, await buildGo('go-agent'), args), 'done');
  },
);

// JSON is not tested: the ffjson decoder of mesos-go rejects every agent capability that is newer than the library.
test('mesos-go with the protobuf codec makes every operator call and follows the event stream', async () => {
  await launchTask('operated');
  const launch = [mesoctlPath, 'task', 'launch', '--master', cluster.master.address, '--', 'true'];
  expectTexts(await runGo('go-operator', ...launch), 'held: the event stream');
});
