/** Health checks of apps on the host network whose only offered port already has a listener. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { isTerminal } from '../../src/wire/task-state.js';
import { freePorts } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { API_POLL, type ServicesCluster, startServicesCluster } from './services-fixture.js';

/** Binds the port once the file in the first argument exists. */
const SERVER = `const timer = setInterval(() => { if (!require('fs').existsSync(process.argv[1])) return; clearInterval(timer);
  require('http').createServer((q, r) => r.end()).listen({ port: process.env.PORT0, host: '127.0.0.1', reusePort: true }); }, 50)`;

type ListedTask = Pick<mesos.Task, 'name' | 'state' | 'statuses'> & { readonly id: string };

let cluster: ServicesCluster;
let operator: OperatorClient;
let port: number;
let other: Server;
let name = '';

beforeAll(async () => {
  cluster = await startServicesCluster({ agents: 0 });
  operator = new OperatorClient({ masters: [{ host: '127.0.0.1', port: Number(new URL(cluster.master.url).port) }] });
  [port = 0] = await freePorts(1);
  await cluster.addAgent({ resources: `cpus:1;mem:512;ports:[${port}-${port}]` });
});
afterAll(() => {
  operator?.close();
  return cluster?.stop();
});

beforeEach(async () => {
  other = createServer((_, response) => response.end());
  await once(other.listen({ port, host: '127.0.0.1', reusePort: true }), 'listening');
});
afterEach(async () => {
  await remove();
  other.close();
});

async function remove(): Promise<void> {
  await fetch(`${cluster.apis[0]}/v2/apps/${name}?force=true`, { method: 'DELETE' });
  await until(
    'the task has terminated',
    async () => (await listTasks()).every(({ state }) => isTerminal(state)),
    API_POLL,
  );
}

const letBind = () => writeFileSync(join(cluster.scratchDir, name), '');

const findTask = async () => (await listTasks())[0];

async function listTasks(): Promise<ListedTask[]> {
  const { tasks } = (await (await fetch(`${cluster.master.url}/tasks`)).json()) as { tasks: ListedTask[] };
  return tasks.filter((task) => task.name === name);
}

async function deploy(id: string, requirePorts: boolean, program = SERVER): Promise<void> {
  name = id;
  const check = { intervalSeconds: 1, maxConsecutiveFailures: 0 };
  const args = [process.execPath, '-e', program, join(cluster.scratchDir, id)];
  // Only sockets of the same user can share a port.
  const user = userInfo().username;
  const app = { id, args, user, cpus: 0.1, mem: 128, portDefinitions: [{ port }], requirePorts };
  const response = await fetch(`${cluster.apis[0]}/v2/apps`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ ...app, healthChecks: [{ protocol: 'HTTP', path: '/', ...check }] }),
  });
  expect(response.status, await response.text()).toBe(201);
}

/** Waits for the task's latest status to have that state, and the message if one is given. */
function waitForStatus(state: mesos.TaskState, message?: RegExp) {
  const find = async () => {
    // The Mesos endpoints omit the messages of statuses.
    const reference = (await findTask())?.id;
    const status =
      reference === undefined ? undefined : (await operator.find({ kind: 'TASKS', reference })).matches?.[0]?.task;
    return status?.state === state && message?.test(status.message ?? '') !== false ? status : undefined;
  };
  return until(`${name} is ${state}`, find, { ...API_POLL, explain: () => cluster.logs() });
}

async function countHealthy(): Promise<number> {
  const response = await fetch(`${cluster.apis[0]}/v2/apps/${name}`);
  return ((await response.json()) as { app: { tasksHealthy: number } }).app.tasksHealthy;
}

const waitUntilHealthy = () => until(`${name} is healthy`, async () => (await countHealthy()) === 1, API_POLL);
const BLOCKED = /^Host port \d+\/tcp is already in use by another process.*--resources$/;
const WARNED = /^Host port \d+\/tcp is already in use by another process.*instead of the task$/;

test('another process does not pass the check of a dynamic port, and can hand the port over', async () => {
  let requests = 0;
  other.on('request', () => requests++);
  await deploy('handed-over', false);
  await waitForStatus('TASK_STARTING', BLOCKED);
  expect(await countHealthy()).toBe(0);
  other.close();
  letBind();
  expect((await waitForStatus('TASK_RUNNING')).message).toBeUndefined();
  await waitUntilHealthy();
  expect(requests).toBe(0);
});

test('a task that fails to bind a dynamic port is never reported as running', async () => {
  await deploy('failed', false, SERVER.replace(', reusePort: true', ''));
  await waitForStatus('TASK_STARTING', BLOCKED);
  letBind();
  const findFailed = async () => (await listTasks()).find(({ state }) => state === 'TASK_FAILED');
  const { statuses = [] } = await until('a task has failed', findFailed, API_POLL);
  expect(statuses.map(({ state }) => state)).toEqual(['TASK_STARTING', 'TASK_FAILED']);
});

test('a task that shares a dynamic port runs once it listens, with a warning', async () => {
  await deploy('shared', false);
  await waitForStatus('TASK_STARTING', BLOCKED);
  letBind();
  await waitForStatus('TASK_RUNNING', WARNED);
  await waitUntilHealthy();
});

test('another process passes the check of a fixed port, with a warning', async () => {
  await deploy('fixed', true);
  await waitForStatus('TASK_RUNNING', WARNED);
  await waitUntilHealthy();
});

test('a task that waits for its port can be killed', async () => {
  await deploy('killed', false);
  await waitForStatus('TASK_STARTING', BLOCKED);
  await remove();
  expect((await findTask())?.state).toBe('TASK_KILLED');
});

test('a task that waits for its port survives a restart of its agent', async () => {
  await deploy('recovered', false);
  await waitForStatus('TASK_STARTING', BLOCKED);
  await cluster.agents[0]?.restart();
  other.close();
  letBind();
  await waitUntilHealthy();
});
