/** Real traffic of two teams on one agent of a secured cluster: its rates, and who may learn the name of the sender. */
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { freePorts } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { SecuredCluster } from '../harness/secured-cluster.js';

/** `ann` is restricted to the role web, and `all` to no role. */
type Account = 'ann' | 'all';

const SENDER = `import socket, time
peer = socket.create_server(("", 7000)).accept()[0]
while True: peer.sendall(bytes(1 << 20)); time.sleep(0.2)`;
const SIZE = { kind: 'app', cpus: 0.1, mem: '64M' };
const APPS = [
  { ...SIZE, name: 'exporter', role: 'data', network: 'bridge', cmd: `exec python3 -c '${SENDER}'` },
  {
    ...SIZE,
    name: 'shop',
    role: 'web',
    cmd: 'sleep 600',
    health: { cmd: 'false', interval: '2s', grace: '1s', failures: 0 },
  },
];
const commands = new CommandHost();
let secured: SecuredCluster;
let download: Socket | undefined;

const path = (name: string) => join(secured.daemons.scratchDir, name);
const envOf = (account: Account) => ({
  XDG_CONFIG_HOME: path(account),
  XDG_STATE_HOME: path(account),
  MESOCTL_MASTER: secured.master.address,
  MESOCTL_CA_FILE: join(secured.master.workDir, 'security/ca.pem'),
  MESOCTL_TOKEN_FILE: path(`${account}.token`),
});
const run = (account: Account, ...args: string[]) => commands.run(args, envOf(account));
const showTask = async (name: string) => JSON.parse((await run('all', 'task', 'show', name, '--json')).stdout || '{}');

function untilWhyListsSender(account: Account): Promise<string> {
  let text = '';
  const probe = async () => {
    text = (await run(account, 'why', 'app', 'shop')).stdout;
    return text.includes('largest sender') && text;
  };
  return until('why lists the largest sender', probe, { pollMs: 1000, explain: () => text });
}

beforeAll(async () => {
  const [port] = await freePorts(1);
  secured = await SecuredCluster.start({ masterArgs: ['--services', '--services-port', String(port)] });
  for (const user of [{ name: 'all' }, { name: 'ann', roles: { names: ['web'] } }]) {
    const access = await secured.accessOf({ ...user, level: 'OPERATE' });
    writeFileSync(path(`${user.name}.token`), String(access.authorization?.()).replace('Bearer ', ''));
  }
  await until('the scheduler answers', async () => (await run('all', 'app', 'list')).status === 0);
  for (const app of APPS) {
    writeFileSync(path('app.json'), JSON.stringify(app));
    const { status, stderr } = await run('all', 'app', 'deploy', path('app.json'), '--detach');
    expect(status, stderr).toBe(0);
  }
  download = await until('the exporter accepts a connection', async () => {
    const { ip, state } = await showTask('exporter');
    if (state !== 'TASK_RUNNING') return undefined;
    const socket = connect(7000, ip).resume();
    return new Promise<Socket | undefined>((resolve) => {
      socket.on('connect', () => resolve(socket)).on('error', () => resolve(undefined));
    });
  });
});
afterAll(async () => {
  download?.destroy();
  await endAllPrograms();
  await commands.stop();
  await secured?.stop();
});

it('why names the largest sender only to an account that may view its role', async () => {
  expect(await untilWhyListsSender('all')).toMatch(/the largest sender is the app exporter \([\d.]+Mbit\/s\)/);
  const text = await untilWhyListsSender('ann');
  expect(text).toMatch(/the largest sender is a task of another role \([\d.]+Mbit\/s\)/);
  expect(text).not.toMatch(/exporter|\bdata\b/);
});

it('task show and top have the rates of a task with its own network, and none on the network of the host', async () => {
  await until('the rate is measured', async () => (await showTask('exporter')).net_out_bytes_per_second > 125_000);
  expect(await showTask('shop')).toMatchObject({ state: 'TASK_RUNNING', net_out_bytes_per_second: null });
  const args = [mesoctlPath, 'top', '--screen', 'tasks'];
  const top = new PtyProgram({ command: process.execPath, args, env: envOf('all'), columns: 120 });
  await top.waitForText('exporter');
  top.type('/exporter\r');
  await top.waitForText('filter: exporter');
  top.type('\r');
  expect(await top.waitForText('Mbit/s')).toMatch(/Net out +[\d.]+Mbit\/s/);
});
