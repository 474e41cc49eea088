/** An account of level `deploy` releases a project on a real secured cluster, and cannot destroy its data. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForServicesApi } from '../e2e/services-fixture.js';
import { SecuredCluster } from '../harness/secured-cluster.js';

const PASSWORD = 'correct-horse';
const commands = new CommandHost();
let cluster: SecuredCluster;

function write(name: string, content: string): string {
  const path = join(cluster.daemons.scratchDir, name);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

function run(account: 'admin' | 'ci', ...args: string[]) {
  return commands.run(args, {
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_TOKEN_FILE: join(cluster.daemons.scratchDir, `${account}.token`),
    MESOCTL_CA_FILE: join(cluster.master.workDir, 'security/ca.pem'),
  });
}

async function succeed(...args: Parameters<typeof run>): Promise<string> {
  const result = await run(...args);
  expect(result.status, `${args.join(' ')}: ${result.stderr}`).toBe(0);
  return result.stdout;
}

/** Deploys a release that appends `row` to its volume, and logs all rows. */
function deploy(row: string) {
  const db = {
    cmd: `echo ${row} >>data/rows; echo rows: $(cat data/rows); sleep 1000`,
    volumes: { data: 'data' },
    files: { password: { secret: 'shop/db' } },
  };
  const project = { kind: 'project', name: 'shop', services: { db }, volumes: { data: '1M' } };
  return succeed('ci', 'project', 'deploy', '-f', write('shop.json', JSON.stringify(project)));
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({
    masterArgs: ['--services', '--services-port', '0', '--stability-period', '0secs'],
  });
  await waitForServicesApi(cluster.master);
  const admin = await cluster.accessOf({ name: 'admin', level: 'ADMIN' });
  write('admin.token', admin.authorization?.()?.replace('Bearer ', '') ?? '');
  write('ci.token', await succeed('admin', 'user', 'create', 'ci', '--level', 'deploy', '--role', 'shop'));
});

afterAll(async () => {
  await commands.stop();
  await cluster?.stop();
});

test('level deploy releases a project, but cannot destroy its data or reveal its secret', async () => {
  expect(JSON.parse(await succeed('ci', 'whoami', '--json'))).toMatchObject({ level: 'deploy', roles: ['shop'] });
  await succeed('ci', 'secret', 'set', 'shop/db', '--file', write('password', PASSWORD));
  await deploy('one');
  const [task = ''] = (await succeed('ci', 'task', 'list', '-o', 'name')).split('\n');
  const refuse = async (message: string, ...args: string[]) => {
    const { status, stderr } = await run('ci', ...args);
    expect.soft({ status, stderr }, args.join(' ')).toEqual({ status: 4, stderr: expect.stringContaining(message) });
  };
  await refuse('level operate is required', 'project', 'delete', 'shop', '--volumes', '--confirm', 'shop');
  await refuse('requires level operate', 'secret', 'show', 'shop/db', '--reveal');
  await refuse('requires level operate', 'secret', 'delete', 'shop/db', '--force', '--yes');
  await refuse('NOT_ALLOWED', 'app', 'exec', 'shop/db', '--', 'rm', 'data/rows');
  // The secret is mounted only inside the container, so the sandbox has an empty file.
  expect(await succeed('ci', 'task', 'get', task, 'password', '-o', '-')).toBe('');

  await succeed('ci', 'project', 'stop', 'shop');
  const archive = join(cluster.daemons.scratchDir, 'data.tar');
  await succeed('admin', 'volume', 'export', 'shop:data', archive);
  await refuse('level operate is required', 'volume', 'import', 'shop:data', archive, '--replace');
  await succeed('ci', 'project', 'delete', 'shop', '--yes');
  await refuse('level operate is required', 'volume', 'delete', 'shop:data', '--confirm', 'shop:data');

  await deploy('two');
  await expect.poll(() => succeed('ci', 'app', 'logs', 'shop/db'), { timeout: 60_000 }).toContain('rows: one two');
  await succeed('admin', 'user', 'set', 'ci', '--level', 'operate');
  expect(await succeed('ci', 'secret', 'show', 'shop/db', '--reveal')).toContain(PASSWORD);
  await succeed('ci', 'project', 'delete', 'shop', '--volumes', '--confirm', 'shop');
}, 300_000);
