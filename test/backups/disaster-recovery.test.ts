/**
 * Destroys every machine of a cluster under pgbench, and follows docs/recover/lost-cluster.md on new ones. Only the Git remote, the S3 server and
 * backup.env survive. The workstation is replaced too, with its builder's cache.
 */
import { randomUUID } from 'node:crypto';
import { chmodSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { CLIENTS, Network } from '../failover/network.js';
import { RootShell } from '../guides/harness/root-shell.js';
import { builderEnvironment, writeFiles } from '../harness/builders.js';
import { projectRoot, sweep, until } from '../harness/process.mjs';
import { type S3Server, startS3Server } from '../harness/s3-server.js';
import { createSteps } from '../harness/steps.js';
import { busyboxLayer } from '../images/layers.js';
import { serverImageArchive } from '../images/server-images.js';
import { AUDIT, BIN, query, WAIT } from './postgres.js';

vi.setConfig({ testTimeout: 900_000, hookTimeout: 600_000 });

const PAGE = readFileSync(join(projectRoot, 'docs/recover/lost-cluster.md'), 'utf8');
const [SQL_PORT, HTTP_PORT] = [31_432, 31_080];
const PASSWORD = randomUUID();
const REPOSITORY = {
  '.gitignore': 'secrets\n',
  'team.yaml': '{kind: team, name: shop, members: {operate: [ann]}}',
  Dockerfile: 'FROM scratch\nADD base.tar /\nCMD ["httpd", "-f", "-p", "8000", "-h", "/run/secrets"]',
  'compose.yaml': `
services:
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["data:/var/lib/postgresql"]
    x-mesoctl: {ports: {sql: {container: 5432, host: ${SQL_PORT}}}, health: {tcp: true, interval: 1s}}
  web:
    build: .
    secrets: [password]
    depends_on: {db: {condition: service_healthy}}
    x-mesoctl: {ports: {http: {container: 8000, host: ${HTTP_PORT}}}}
secrets: {password: {file: secrets/password}}
volumes: {data: {}}
x-mesoctl: {backup: {secret: shop/backup, max_pause: 2m}, release: {stable_for: 1s}}
`,
};
/** The values that a reader copies from the output of a command. */
const PLACEHOLDERS = [
  { name: 'JOIN_TOKEN', command: '--join agent', value: /mcj_\S+/ },
  { name: 'USER_TOKEN', command: '--user ann', value: /^mc\w_\S+/m },
  { name: 'FINGERPRINT', command: 'security show -o name', value: /\w{64}/ },
];

const step = createSteps();
const scratchDir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
const shells = new Map<string, RootShell>();
const copied = new Map([['GIT_URL', join(scratchDir, 'shop.git')]]);
const transactions = { beforeBackup: 0, afterBackup: 0 };
let network: Network;
let s3: S3Server;
let agentIp: string;

const shellOf = (host: string) => assertPresent(shells.get(host), `there is a machine ${host}`);
const audit = async () => Number(await query(agentIp, SQL_PORT, AUDIT));

function createMachines(generation: string): void {
  for (const host of ['m1', 'a1', 'ann']) {
    const name = `${generation}-${host}`;
    const home = join(scratchDir, name);
    network.add(name);
    const env = {
      ...builderEnvironment(join(home, 'b')),
      // This directory stands for Docker Hub.
      MESOS_DOCKER_REGISTRY: join(scratchDir, 'hub'),
      MESOS_CGROUPS_ROOT: `${basename(scratchDir)}-${name}`,
      MESOS_READY_FILE: join(home, 'ready.json'),
    };
    shells.set(host, new RootShell(name, home, network.launcherOf(name), env));
  }
  const { home } = shellOf('ann');
  writeFiles(home, { 'backup.env': s3.envFile(), '.gitconfig': '[user]\nname = Ann\nemail = ann@shop.test' });
  // As with Debian's podman-docker, the first builder on PATH is podman under Docker's name.
  symlinkSync('/usr/bin/podman', join(home, 'bin/docker'));
  copied.set('10.0.0.1', network.ipOf(`${generation}-m1`));
  agentIp = network.ipOf(`${generation}-a1`);
}

async function run(line: string): Promise<string> {
  const [, host = '', command = ''] = /^(\w+)[#$] (.*)/.exec(line) ?? [];
  const shell = shellOf(host);
  const { output, status } = await shell.run(command.replace(/[\w.]+/g, (word) => copied.get(word) ?? word));
  const explain = () =>
    [line, output, shellOf('m1').read('master.log').slice(-2000), shellOf('a1').read('agent.log').slice(-2000)].join(
      '\n',
    );
  expect(status, explain()).toBe(0);
  if (command.endsWith('&'))
    await until('the daemon is ready', () => shell.read('ready.json') !== '', { ...WAIT, explain });
  for (const { name, value } of PLACEHOLDERS.filter((one) => command.endsWith(one.command)))
    copied.set(name, assertPresent(value.exec(output)?.[0], `${name} is in ${output}`));
  return output;
}

async function follow(...headings: readonly string[]): Promise<void> {
  for (const heading of headings) {
    const section = PAGE.split(/^## /m).find((text) => text.startsWith(heading));
    for (const line of assertPresent(section?.match(/^\w+[#$] .*/gm) ?? undefined, `${heading} has commands`))
      await run(line);
  }
}

beforeAll(async () => {
  network = Network.createAroundTest([]);
  chmodSync(scratchDir, 0o755);
  vi.stubEnv('PGPASSWORD', PASSWORD);
  vi.stubEnv('PGDATABASE', 'postgres');
  writeFiles(join(scratchDir, 'hub'), { 'postgres.tar': serverImageArchive('postgres') });
  s3 = await startS3Server(network.ipOf(CLIENTS));
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await Promise.all([s3?.stop(), ...Array.from(shells.values(), (shell) => shell.stop())]);
  await sweep(scratchDir);
});

step('a team runs a project with a built image, a secret and a database', async () => {
  createMachines('old');
  await run('ann$ git init --bare GIT_URL && git clone GIT_URL shop && cd shop');
  const source = join(shellOf('ann').home, 'shop');
  writeFiles(source, { ...REPOSITORY, 'base.tar': busyboxLayer() });
  writeFiles(join(source, 'secrets'), { password: PASSWORD });
  await run('ann$ git add . && git commit -m Start && git push');
  await follow('1.', '2.');
  await run('ann$ mesoctl secret set shop/backup --file ~/backup.env && mesoctl project deploy');
});

step('it is backed up under pgbench, and then every machine is destroyed', async () => {
  const login = ['-h', agentIp, '-p', String(SQL_PORT), '-U', 'postgres'];
  await query(agentIp, SQL_PORT, 'select 1');
  await run('ann$ mesoctl volume backup shop --init');
  await execa(`${BIN}/pgbench`, [...login, '-iq']);
  const bench = execa(`${BIN}/pgbench`, [...login, '-n', '-c2', '-R30', '-T900'], { reject: false });
  try {
    transactions.beforeBackup = await audit();
    await follow('Before the disaster');
    transactions.afterBackup = await audit();
    await until('pgbench commits more', async () => (await audit()) > transactions.afterBackup, WAIT);
    expect(bench.nodeChildProcess.exitCode).toBeNull();
    await Promise.all(Array.from(shells.values(), (shell) => shell.stop()));
    for (const { home } of shells.values()) rmSync(home, { recursive: true });
  } finally {
    bench.kill('SIGKILL');
  }
});

step('the page restores the image, the secret, and consistent data from the time of the backup', async () => {
  createMachines('new');
  await follow('1.', '2.', '3.');
  const restored = await audit();
  expect(restored).toBeGreaterThan(transactions.beforeBackup);
  expect(restored).toBeLessThanOrEqual(transactions.afterBackup);
  expect(await (await fetch(`http://${agentIp}:${HTTP_PORT}/password`)).text()).toBe(PASSWORD);
  return `${restored} transactions, between ${transactions.beforeBackup} and ${transactions.afterBackup}`;
});

step('the only new backup is the one after the restore', async () => {
  await follow('4.');
  expect(JSON.parse(await run('ann$ mesoctl volume backups shop --json'))).toHaveLength(3);
});
