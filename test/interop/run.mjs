// The interop tier: clients that nobody here wrote, taken as their registries hand them out, against real daemons.
// Installs nothing; what is missing is named and counted as skipped.
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeScalars } from '../../src/client/index.ts';
import { SdkScheduler } from '../e2e/sdk-scheduler.ts';
import { startCluster } from '../harness/cluster.mjs';
import { DOCKER_PROGRAMS, DockerEngine } from '../harness/docker-engine.ts';
import { FakeHost } from '../harness/fake-host.ts';
import { mesoctlPath, StartedProcess } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.ts';
import { Tier } from '../harness/tier.mjs';
import { addDnsCases } from './dns.mjs';
import { BUILD_DEADLINE_MS, buildGo, missingForGo, removeGoPrograms } from './go-programs.mjs';
import { addPrometheusCases } from './prometheus.mjs';
import { addSecuredCases } from './secured.mjs';
import { addServicesCases } from './services.mjs';

const here = dirname(fileURLToPath(import.meta.url));
const CLIENT_DEADLINE_MS = 90_000;

/** Clients read it as the master's log. */
const LOG_FILE = join(tmpdir(), `mesoctl-interop-${process.pid}.log`);

/** There is no engine before a case wants one. */
const DOCKER_SOCKET = join(tmpdir(), `mesoctl-interop-${process.pid}.sock`);

const tier = new Tier('interop');
let cluster;
let dockerHost;
let docker;
let clients = 0;

async function sharedCluster() {
  if (cluster !== undefined) return cluster;
  writeFileSync(LOG_FILE, 'the log\n');
  cluster = await startCluster({
    agents: 1,
    master: { args: ['--external-log-file', LOG_FILE] },
    agent: {
      resources: 'cpus:2;mem:1024;disk:1024;ports:[31000-31100]',
      args: ['--containerizers', 'mesos,docker', '--docker-socket', DOCKER_SOCKET],
    },
  });
  return cluster;
}

/** Runs a client to its end; fails with its output and the daemons' when it does not end well. */
async function runClient(command, args) {
  const { scratchDir, logs } = await sharedCluster();
  clients += 1;
  const client = new StartedProcess({
    name: command,
    logPath: join(scratchDir, `client${clients}.log`),
    command,
    args,
    cwd: here,
  });
  const timer = setTimeout(() => client.signal('SIGKILL'), CLIENT_DEADLINE_MS);
  const exit = await client.exited;
  clearTimeout(timer);
  if (exit.code !== 0) throw new Error(`${JSON.stringify(exit)}\n--- client\n${client.log()}\n${logs()}`);
  return client.log();
}

/** The name of an image that it has. */
async function sharedDocker() {
  if (docker === undefined) {
    dockerHost = await FakeHost.open(...DOCKER_PROGRAMS);
    docker = await DockerEngine.start(dockerHost);
    symlinkSync(docker.socketPath, DOCKER_SOCKET);
  }
  return docker.image;
}

async function close() {
  await cluster?.stop();
  await docker?.close();
  await dockerHost?.close();
  for (const path of [DOCKER_SOCKET, LOG_FILE]) rmSync(path, { force: true });
}

async function runGo(name, ...args) {
  const { master } = await sharedCluster();
  return runClient(buildGo(name), ['-master', master.address, ...args]);
}

function expectText(output, ...texts) {
  for (const text of texts) if (!output.includes(text)) throw new Error(`no "${text}" in\n${output}`);
}

tier.add('npm mesos-framework 0.5.3, JSON: subscribes, accepts, runs tasks to TASK_FINISHED', async () => {
  const { master, scratchDir } = await sharedCluster();
  const output = await runClient(process.execPath, ['mesos-framework.mjs', master.address, scratchDir]);
  expectText(output, 'subscribed as', 'accepted an offer', 'TASK_RUNNING', 'TASK_FINISHED', 'torn down');
});

tier.add('npm @dcos/recordio 0.1.8: follows the event stream of a master through the life of a task', async () => {
  const { master } = await sharedCluster();
  const output = await runClient(process.execPath, ['recordio.mjs', master.address]);
  expectText(output, 'SUBSCRIBED 1', 'HEARTBEAT', 'TASK_ADDED größe € 😀', 'TASK_UPDATED TASK_FINISHED');
});

const skip = missingForGo();
const options = { deadlineMs: BUILD_DEADLINE_MS + CLIENT_DEADLINE_MS, ...(skip === undefined ? {} : { skip }) };
for (const codec of ['protobuf', 'json']) {
  tier.add(
    `mesos-go, ${codec}: subscribes, launches, runs tasks to TASK_FINISHED`,
    async () => {
      const output = await runGo('go', '-codec', codec, '-tasks', '3');
      expectText(output, 'subscribed as', 'TASK_RUNNING', 'TASK_FINISHED', 'torn down');
    },
    options,
  );
  tier.add(
    `mesos-go, ${codec}: a role of its own, with refined reservations`,
    async () => {
      await runGo('go', '-codec', codec, '-tasks', '2', '-role', 'interop/go');
    },
    options,
  );
  tier.add(
    `mesos-go, ${codec}: a killed task is TASK_KILLED`,
    async () => {
      await runGo('go', '-codec', codec, '-tasks', '1', '-command', 'sleep 1000', '-kill', '-want', 'TASK_KILLED');
    },
    options,
  );
  tier.add(
    `mesos-go, ${codec}: a failing task is TASK_FAILED`,
    async () => {
      await runGo('go', '-codec', codec, '-tasks', '1', '-command', 'exit 3', '-want', 'TASK_FAILED');
    },
    options,
  );
  tier.add(
    `mesos-go, ${codec}: tasks in Docker containers end well, are killed, and fail`,
    async () => {
      const args = ['-codec', codec, '-tasks', '1', '-image', await sharedDocker()];
      // There only.
      await runGo('go', ...args, '-command', 'test $(readlink /bin/cat) = busybox');
      await runGo('go', ...args, '-command', 'exec sleep 1000', '-kill', '-want', 'TASK_KILLED');
      await runGo('go', ...args, '-command', 'exit 3', '-want', 'TASK_FAILED');
    },
    process.geteuid() === 0 ? options : { skip: 'a Docker engine needs root' },
  );
  tier.add(
    `mesos-go, ${codec}: an executor of its own runs three tasks, answers a message and is shut down`,
    async () => {
      const output = await runGo('go-executor', '-codec', codec);
      expectText(output, 'message: hello', 'executor ended with status 0');
    },
    options,
  );
  tier.add(
    `mesos-go, ${codec}: RESERVE, CREATE, two tasks with the volume, DESTROY, UNRESERVE`,
    async () => {
      await runGo('go-volume', '-codec', codec);
    },
    options,
  );
}
// The program is the same, and speaks plain HTTP without credentials.
tier.add(
  'mesos-go: an executor of its own on an agent of a secured cluster',
  async () => {
    const program = buildGo('go-executor');
    const secured = await SecuredCluster.start();
    try {
      const access = await secured.accessOf({ name: 'fw', level: 'FRAMEWORK' });
      const scheduler = new SdkScheduler(secured.master.address, 'interop-secured', access);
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
      scheduler.client.close();
    } catch (error) {
      throw new Error(secured.daemons.logs(), { cause: error });
    } finally {
      await secured.stop();
    }
  },
  options,
);

/** Container of a task that runs until its framework goes. */
async function launchTask(name) {
  const { agents, master } = await sharedCluster();
  await runClient(mesoctlPath, [
    'task',
    'launch',
    '-d',
    '--master',
    master.address,
    '--name',
    name,
    '--',
    'sleep',
    '1000',
  ]);
  const headers = { 'content-type': 'application/json' };
  const answer = await fetch(`${agents[0].url}/api/v1`, { method: 'POST', headers, body: '{"type":"GET_TASKS"}' });
  const task = (await answer.json()).get_tasks.launched_tasks.find((each) => each.name === name);
  return task.statuses.at(-1).container_status.container_id.value;
}

for (const codec of ['protobuf', 'json'])
  tier.add(
    `mesos-go, ${codec}: a program in the container of a task, its input, output and exit status`,
    async () => {
      const container = await launchTask(`host-${codec}`);
      const { agents } = await sharedCluster();
      const args = ['-codec', codec, '-agent', agents[0].address, '-container', container];
      expectText(await runClient(buildGo('go-agent'), args), 'done');
    },
    options,
  );
// In JSON it cannot read an agent of today: its ffjson fails at every capability that is younger than itself.
tier.add(
  'mesos-go, protobuf: every call of an operator, and the event stream',
  async () => {
    const { master } = await sharedCluster();
    await launchTask('operated');
    const launch = [mesoctlPath, 'task', 'launch', '--master', master.address, '--', 'true'];
    expectText(await runGo('go-operator', ...launch), 'held: the event stream');
  },
  options,
);

const closePrometheus = addPrometheusCases(tier);
const closeSecured = addSecuredCases(tier);
const closeServices = addServicesCases(tier);
const closeDns = addDnsCases(tier);

await tier.run(async () => {
  await closePrometheus();
  await closeSecured();
  await closeServices();
  await closeDns();
  removeGoPrograms();
  await close();
});
