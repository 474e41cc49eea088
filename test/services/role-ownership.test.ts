/** Names that belong to the first role that uses them, in a secured cluster with two teams. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, SLEEP, waitForServicesApi } from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const ROLES = { ann: ['a'], bob: ['b'], ops: [] };
type Account = keyof typeof ROLES;
const TAKEN = 'belongs to another role';

const commands = new CommandHost();
const folder = mkdtempSync(join(tmpdir(), 'mesoctl-ownership-'));
const authorizations = new Map<string, string>();
let cluster: SecuredCluster;
let services: Daemon;
let count = 0;

beforeAll(async () => {
  // The agent has no drivers, so a task that the master lets through fails there.
  mkdirSync(join(folder, 'drivers'));
  cluster = await SecuredCluster.start({
    masterArgs: ['--services', '--services-port', '0'],
    agentArgs: ['--volume-driver-dirs', join(folder, 'drivers'), '--docker-registry', folder],
  });
  services = { ...cluster.master, port: Number(new URL(await waitForServicesApi(cluster.master)).port) };
  writeFileSync(join(folder, 'ca'), cluster.authorities.join('\n'));
  for (const [name, names] of Object.entries(ROLES)) {
    const authorization =
      (await cluster.accessOf({ name, level: 'OPERATE', roles: { names } })).authorization?.() ?? '';
    authorizations.set(name, authorization);
    writeFileSync(join(folder, name), authorization.replace('Bearer ', ''), { mode: 0o600 });
  }
  const authorization = authorizations.get('ops');
  const isReady = async () => (await cluster.ask(services, '/v2/info', { authorization })).text.includes('frameworkId');
  await until('the scheduler', isReady, API_POLL);
});

afterAll(async () => {
  await commands.stop();
  await cluster?.stop();
  rmSync(folder, { recursive: true });
});

function mesoctl(account: Account, ...args: string[]) {
  const credentials = { MESOCTL_TOKEN_FILE: join(folder, account), MESOCTL_CA_FILE: join(folder, 'ca') };
  return commands.run(args, { MESOCTL_MASTER: cluster.master.address, ...credentials });
}

/** Returns "ok", or the status and body of the refusal. */
async function deploy(account: Account, role: string, name: string, id = `/app${count++}`): Promise<string> {
  const external = { name, provider: 'dvdi', options: { 'dvdi/driver': 'disks' } };
  const container = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', external }] };
  const body = { ...SLEEP, id, role, instances: 0, container };
  const { status, text } = await cluster.ask(services, '/v2/apps', {
    authorization: authorizations.get(account),
    body,
  });
  return status === 201 ? 'ok' : `${status} ${text}`;
}

async function launch(account: 'ann' | 'bob', name: string): Promise<string> {
  const volume = ['--volume-driver', 'disks', '-v', `${name}:data`];
  return (await mesoctl(account, 'task', 'launch', '--role', ROLES[account].join(), ...volume, '--', 'true')).stderr;
}

test("the driver volume of an app is refused to another role's apps and tasks, also after its deletion", async () => {
  expect(await deploy('bob', 'b', 'orders', '/orders')).toBe('ok');
  expect(await deploy('ann', 'a', 'orders')).toMatch(/^409 .*belongs to another role/);
  expect((await mesoctl('bob', 'app', 'delete', 'orders', '--yes')).status).toBe(0);
  expect(await deploy('ann', 'a', 'Orders')).toContain(TAKEN);
  expect(await launch('ann', 'orders')).toContain(TAKEN);
  expect([await deploy('bob', 'b', 'orders'), await deploy('ann', 'a', 'orders2')]).toEqual(['ok', 'ok']);
});

test('the driver volume of a task belongs to its role, until an administrator shares it', async () => {
  expect(await launch('bob', 'scratch')).not.toContain(TAKEN);
  expect(await deploy('ann', 'a', 'scratch')).toContain(TAKEN);
  expect([await deploy('ops', 'a', 'scratch'), await deploy('ann', 'a', 'scratch')]).toEqual(['ok', 'ok']);
  expect(await deploy('bob', 'b', 'scratch')).toBe('ok');
});

test('a Compose project whose name another role uses is refused with the fix', async () => {
  await cluster.administer({
    type: 'SET_SECRET',
    set_secret: { name: 'shop/key', value: Buffer.from('x'), roles: ['b'] },
  });
  const file = join(folder, 'compose.yaml');
  writeFileSync(join(folder, 'key'), 'y');
  writeFileSync(file, 'name: shop\nservices: {web: {image: web, secrets: [key]}}\nsecrets: {key: {file: key}}');
  const { stderr } = await mesoctl('ann', 'app', 'deploy', file, '--dry-run');
  expect(stderr).toContain('If another role uses the project name shop, choose another with --project');
});
