/** Deploys the recipe of docs/operate/log-shipping.md with a real rsyslog, and checks what its collector receives. */
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect } from 'vitest';
import { agentOf } from '../e2e/agent-fixture.js';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, freePorts, startCluster } from '../harness/cluster.mjs';
import { projectRoot, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';

const commands = new CommandHost();
const dir = mkdtempSync(join(tmpdir(), 'mesoctl-shipper-'));
const received: { task: string; stream: string; message: string }[] = [];
const collector = createServer((socket) => {
  createInterface(socket)
    .on('line', (line) => received.push(JSON.parse(line)))
    .on('error', () => socket.destroy());
});
let cluster: Cluster;

beforeAll(async () => {
  // An unprivileged task waits for files in this directory.
  chmodSync(dir, 0o755);
  // The port must stay reserved during the collector's outage.
  const [port] = await freePorts(1);
  await once(collector.listen(port, '127.0.0.1'), 'listening');
  cluster = await startCluster({
    agents: 1,
    master: { args: ['--services'] },
    agent: { args: ['--max-log-size', '4KB'] },
  });
  await waitForScheduler(cluster.master);
  const page = readFileSync(join(projectRoot, 'docs/operate/log-shipping.md'), 'utf8')
    .replaceAll('/var/lib/mesoctl/agent', agentOf(cluster).workDir)
    .replaceAll('/var/lib/log-shipper', join(dir, 'state'))
    .replace(/target="\S+" port="\d+"/, `target="127.0.0.1" port="${port}"`);
  expect(page).toContain('target="127.0.0.1"');
  for (const [, name = '', content = ''] of page.matchAll(/^```\w+\n# (\S+)\n(.*?)^```/gms))
    writeFileSync(join(dir, name), content);
});

afterAll(async () => {
  await Promise.all([commands.stop(), cluster?.stop()]);
  collector.close();
  rmSync(dir, { recursive: true });
});

async function app(...args: string[]): Promise<void> {
  const result = await commands.run(['app', ...args], { MESOCTL_MASTER: cluster.master.address });
  expect(result.status, result.stderr).toBe(0);
}

const linesOf = (name: string, stream = 'stdout') =>
  received.filter((line) => line.task.includes(`${name}.`) && line.stream === stream).map(({ message }) => message);
const waitForLine = (name: string, line: string, stream?: string) =>
  until(`"${line}" arrives`, () => linesOf(name, stream).includes(line), {
    explain: () => JSON.stringify(received.slice(-5)),
  });
const waitForFile = (name: string) => `until [ -e ${dir}/${name} ]; do sleep 0.1; done`;
const step = createSteps();

step('the shipper sends both streams of an app, and the output of a pod that starts later', async () => {
  const script = `echo 'a "quoted" é' >&2; seq 500; ${waitForFile('rotate')}; seq 501 1500; ${waitForFile('more')}; seq 1501 1510; sleep 1000`;
  await app('run', 'web', '--cpus', '0.1', '--mem', '32M', '--', script);
  await app('deploy', join(dir, 'shipper.yaml'));
  const container = {
    name: 'main',
    resources: { cpus: 0.1, mem: 32 },
    exec: { command: { shell: 'echo from a pod; sleep 1000' } },
  };
  writeFileSync(join(dir, 'pod.json'), JSON.stringify({ id: '/site', containers: [container] }));
  await app('deploy', join(dir, 'pod.json'));
  await waitForLine('web', '500');
  await waitForLine('web', 'a "quoted" é', 'stderr');
  await waitForLine('site', 'from a pod');
});

step('each line arrives once across a log rotation and a restart of the shipper', async () => {
  writeFileSync(join(dir, 'rotate'), '');
  await waitForLine('web', '1500');
  await app('restart', 'log-shipper');
  writeFileSync(join(dir, 'more'), '');
  await waitForLine('web', '1510');
  const numbers = linesOf('web').map(Number);
  expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: 1510 }, (_, i) => i + 1));
});

step('the shipper sends 200 sandboxes after an outage of the collector', async () => {
  const { port } = collector.address() as AddressInfo;
  collector.close();
  const file = join(dir, 'shipper.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace('cmd: ', 'cmd: ulimit -Sn 1024 && '));
  await app('deploy', file);
  for (let task = 0; task < 200; task++) {
    const sandbox = join(agentOf(cluster).workDir, `slaves/old/frameworks/f/executors/batch.${task}/runs/a-b`);
    mkdirSync(sandbox, { recursive: true });
    writeFileSync(join(sandbox, 'stdout'), Array.from({ length: 20 }, (_, line) => `${task} ${line}\n`).join(''));
    writeFileSync(join(sandbox, 'stderr'), '');
  }
  // rsyslog starts a new queue file after each megabyte.
  await until(
    'the lines are queued',
    () => readdirSync(join(dir, 'state')).filter((name) => /^pending\.\d/.test(name)).length > 2,
  );
  collector.listen(port, '127.0.0.1');
  await until('every line arrives', () => new Set(linesOf('batch')).size === 4000);
});
