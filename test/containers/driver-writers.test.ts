/**
 * Two real agents reach one driver volume, and one of them becomes unreachable while its tasks run. Each task appends its
 * id to a file on the volume, so the rows show whether two tasks wrote at the same time.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { agentOf } from '../e2e/agent-fixture.js';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, killServices, requestApi, running, waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { VolumePlugin } from '../harness/volume-plugin.js';

const dir = mkdtempSync(join(tmpdir(), 'mesoctl-writers-'));
const plugin = new VolumePlugin(join(dir, 'data'));
const commands = new CommandHost();
const step = createSteps();
const AGENT_ARGS = ['--volume-driver-dirs', join(dir, 'plugins')];
const WRITE = 'until [ -e "data/end-$MESOS_TASK_ID" ]; do echo "$MESOS_TASK_ID" >>data/rows; sleep 0.1; done';
let cluster: Cluster;
let first: Daemon;

async function mesoctl(...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await commands.run(args, { MESOCTL_MASTER: cluster.master.address });
  expect(status, stdout + stderr).toBe(0);
  return stdout + stderr;
}

async function explain(app: string): Promise<string> {
  return (await commands.run(['why', 'app', app], { MESOCTL_MASTER: cluster.master.address })).stdout;
}

function deploy(name: string, protect: boolean | undefined): Promise<string> {
  const file = join(dir, `${name}.json`);
  const volumes = { data: { name, driver: 'share', protect } };
  writeFileSync(file, JSON.stringify({ kind: 'app', name, cmd: WRITE, cpus: 0.1, mem: '32M', volumes }));
  return mesoctl('app', 'deploy', file, '--detach');
}

/** Returns the writer of each run of consecutive rows. A task that appears twice has written beside another. */
function turnsOf(volume: string): readonly string[] {
  const file = join(dir, 'data', volume, 'rows');
  const rows = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return rows.filter((row, at) => row !== rows[at - 1]);
}

function untilTurns(volume: string, count: number): Promise<boolean> {
  return until(`${count} turns in ${volume}`, () => turnsOf(volume).length >= count, { explain: () => cluster.logs() });
}

function untilExplained(app: string, text: string): Promise<string> {
  return until(
    `why reports "${text}"`,
    () => explain(app).then((output) => (output.includes(text) ? output : undefined)),
    API_POLL,
  );
}

async function killTasks(app: string): Promise<void> {
  await requestApi(await waitForScheduler(cluster.master), `/v2/apps/${app}/tasks`, undefined, 'DELETE');
}

beforeAll(async () => {
  await plugin.listen(join(dir, 'plugins/share.sock'));
  const silence = ['--agent-ping-timeout', '1secs', '--max-agent-ping-timeouts', '5'];
  cluster = await startCluster({
    master: { args: ['--services', '--services-port', '0', ...silence] },
    agent: { args: [...AGENT_ARGS, '--hostname', 'first'] },
  });
  first = agentOf(cluster);
});

afterAll(async () => {
  if (first?.running) first.signal('SIGCONT');
  await commands.stop();
  await cluster?.stop();
  await plugin.close();
  rmSync(dir, { recursive: true });
});

step('warns of a volume without the key, and protects a running task without a restart', async () => {
  const api = await waitForScheduler(cluster.master);
  expect(await deploy('plain', undefined)).toContain('two tasks can write to the volume plain');
  await deploy('orders', undefined);
  for (const app of ['plain', 'orders']) await running(api, `/${app}`, 1);
  expect(await deploy('orders', true)).not.toContain('two tasks can write');
  await running(api, '/orders', 1);
  await untilTurns('orders', 1);
  expect(turnsOf('orders')).toHaveLength(1);
});

step('gives only the unprotected volume a second writer, despite a kill and a takeover', async () => {
  await cluster.addAgent({ args: [...AGENT_ARGS, '--hostname', 'second'] });
  first.signal('SIGSTOP');
  await untilExplained('orders', 'may still write to the volume orders');
  await killTasks('orders');
  await killServices(cluster.master);
  await untilExplained('orders', 'may still write to the volume orders');
  await untilExplained('plain', 'first (unreachable) and second');
  await untilTurns('plain', turnsOf('plain').length + 20);
  expect(turnsOf('orders')).toHaveLength(1);
  const listProblems = () => commands.run(['problem', 'list', '--json'], { MESOCTL_MASTER: cluster.master.address });
  await until('the problem is listed', async () => (await listProblems()).stdout.includes('second-writer'), API_POLL);
});

step('starts the next writer after the returned agent has ended the killed task', async () => {
  first.signal('SIGCONT');
  await untilTurns('orders', 2);
  await until('the problem has ended', async () => !(await explain('plain')).includes('two writers'), API_POLL);
  expect(turnsOf('orders')).toHaveLength(2);
});

step('starts the next writer after the agent is marked gone', async () => {
  const { tasks } = await running(await waitForScheduler(cluster.master), '/orders', 1);
  const { host, id } = assertPresent(tasks[0], 'the task') as unknown as { host: string; id: string };
  await assertPresent(cluster.agents[host === 'first' ? 0 : 1], host).kill();
  writeFileSync(join(dir, 'data/orders', `end-${id}`), '');
  const advice = await untilExplained('orders', 'may still write to the volume orders');
  await killTasks('orders');
  await mesoctl('agent', 'gone', /agent\s+gone\s+([\w-]+)/.exec(advice)?.[1] ?? '', '--confirm', host);
  await untilTurns('orders', 3);
  expect([turnsOf('orders').length, new Set(turnsOf('orders')).size]).toEqual([3, 3]);
});
