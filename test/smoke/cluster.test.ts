/** The main path through the product, on real daemons: a task, a framework, an app, `top`, and the loss of the leader. */
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { startTop } from '../e2e/top-fixture.js';
import { findLeader } from '../failover/api.js';
import { get } from '../harness/api.mjs';
import { type Cluster, cleanEnvironment, freePorts, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { projectRoot, until } from '../harness/process.mjs';
import { endAllPrograms } from '../harness/pty.js';
import { createSteps } from '../harness/steps.js';

/** Serves a file whose content is unique to the task. */
const SERVER = 'echo $MESOS_TASK_ID >id && exec python3 -m http.server --directory . --bind 127.0.0.1 $PORT';

const step = createSteps();
let cluster: Cluster;
let env: { MESOCTL_MASTER: string };
let appUrl: string;

beforeAll(async () => {
  const ports = (await freePorts(2)).map((port) => `${port}-${port}`);
  cluster = await startCluster({
    masters: 3,
    master: { args: ['--services', '--services-port', '0'] },
    agent: { resources: `cpus:4;mem:4096;disk:1000;ports:[${ports}]`, args: ['--hostname', '127.0.0.1'] },
  });
  env = { MESOCTL_MASTER: cluster.masters.map(({ address }) => address).join() };
  await untilAgentsActive(cluster);
});

afterAll(async () => {
  await endAllPrograms();
  await cluster?.stop();
});

async function succeed(...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(args, env);
  expect(status, stderr).toBe(0);
  return stdout;
}

async function readTaskId(): Promise<string> {
  return (await until('the app responds', () => get(`${appUrl}/id`).catch(() => undefined))).text.trim();
}

step("task launch returns its command's output and exit status", async () => {
  const result = await mesoctl(['task', 'launch', '--', 'sh', '-c', 'echo hello; exit 3'], env);
  expect(result).toMatchObject({ status: 3, stdout: 'hello\n' });
});

step('a framework runs its tasks on offers', async ({ signal }) => {
  const example = join(projectRoot, 'examples/javascript/run-tasks-sdk.mjs');
  const options = { env: cleanEnvironment(env), extendEnv: false, cancelSignal: signal };
  expect((await execa(process.execPath, [example], options)).stdout).toBe('100 tasks finished');
});

step('an app serves requests at the address that app run prints', async () => {
  appUrl = (await succeed('app', 'run', 'storefront', '--port', 'http', '--', SERVER)).trim();
  expect(await readTaskId()).toMatch(/^storefront\./);
});

step('top shows the app, and quits', async () => {
  const top = startTop(env.MESOCTL_MASTER, { args: ['--screen', 'apps'], columns: 120 });
  await top.waitFor('the ready app', (screen) => /storefront .*1\/1/.test(screen));
  top.type('q');
  expect((await top.exited).code).toBe(0);
});

step('after the leader is killed, the app keeps its task and can be scaled', async () => {
  const taskId = await readTaskId();
  const leader = await until('a master leads', () => findLeader(cluster.masters));
  await leader.kill();
  await untilAgentsActive(cluster);
  await until('a scheduler has taken over', async () => (await mesoctl(['app', 'list'], env)).status === 0);
  await succeed('app', 'scale', 'storefront', '2');
  expect(await succeed('app', 'list')).toMatch(/storefront +running +2\/2/);
  expect(await readTaskId()).toBe(taskId);
});
