/**
 * Runs the commands of the guides to staging, password rotation and reboots as a team's member on two agents, and
 * `project run` and `reaches` on the same projects. A reboot only restarts the agent, which has no tasks then.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';
import { PtyProgram } from '../harness/pty.js';
import { type S3Server, startS3Server } from '../harness/s3-server.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';
import { serverImageArchive } from '../images/server-images.js';
import { WAIT } from './postgres.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

/** An address of the tier's private network that containers on the bridge can reach. */
const IP = '192.0.2.73';
const HOSTS = ['node-1', 'node-2'];
const QUERY = 'psql "$(cat /run/secrets/database_url)" -Atc "select session_user"';
const COMPOSE = {
  name: 'shop',
  services: {
    db: {
      image: 'postgres',
      environment: { POSTGRES_HOST_AUTH_METHOD: 'scram-sha-256' },
      volumes: ['data:/var/lib/postgresql'],
      'x-mesoctl': { health: { tcp: true, interval: '1s' }, rollout: { drain: '0s' } },
    },
    web: {
      image: 'postgres',
      init: true,
      // Each query stands for a request.
      command: ['sh', '-c', `while sleep 1; do ${QUERY} || echo failed; done`.replaceAll('$', '$$$$')],
      secrets: ['database_url'],
      tmpfs: ['/var/lib/postgresql'],
      healthcheck: { test: 'true', interval: '1s' },
      deploy: { update_config: { order: 'start-first' } },
    },
  },
  secrets: { database_url: { environment: 'DATABASE_URL' } },
  volumes: { data: { 'x-mesoctl': { size: '100M' } } },
  'x-mesoctl': { release: { stable_for: '1s' } },
};
const FILES = {
  'compose.yaml': JSON.stringify(COMPOSE),
  'production.yaml': 'x-mesoctl: {backup: {secret: shop/backup, max_pause: 2m}}',
  '.env': 'DATABASE_URL=postgres://app1:first@db/postgres\n',
  'staging.env': 'DATABASE_URL=postgres://app1:staging@db/postgres\n',
  'hosts.txt': HOSTS.join('\n'),
  'bin/ssh': '#!/bin/sh\nif [ "$2" = cat ]; then cat "boot-$1"; else touch "reboot-$1"; fi',
};

const step = createSteps();
const dir = mkdtempSync(join(tmpdir(), 'mesoctl-recipes-'));
let s3: S3Server;
let cluster: SecuredCluster;

const write = (name: string, data: string | Buffer) => writeFileSync(join(dir, name), data, { mode: 0o755 });
const environmentOf = (account: string) => ({
  PATH: `${dir}/bin:${process.env.PATH}`,
  MESOCTL_MASTER: cluster.addresses,
  MESOCTL_CA_FILE: `${dir}/ca.pem`,
  MESOCTL_TOKEN_FILE: `${dir}/${account}.token`,
});
const attempt = (script: string, account = 'ann') =>
  execa('bash', ['-ec', script], {
    ...{ cwd: dir, env: cleanEnvironment(environmentOf(account)), extendEnv: false },
    ...{ stdin: 'ignore', all: true, reject: false, timeout: 550_000 },
  } as const);

async function run(script: string, account?: string): Promise<string> {
  const { all, exitCode, stdout } = await attempt(script, account);
  expect(exitCode, `${script}\n${all}`).toBe(0);
  return stdout;
}

function sectionOf(page: string, heading: string): string {
  const sections = readFileSync(join(projectRoot, 'docs', page), 'utf8').split(/^## /m);
  return sections.find((one) => one.startsWith(heading)) ?? expect.unreachable(`${page} has "${heading}"`);
}

/** Returns the commands that follow a prompt, without their output. */
function commandsOf(page: string, heading: string): string {
  return (sectionOf(page, heading).match(/(?<=^ *\$ ).*/gm) ?? expect.unreachable(heading)).join('\n');
}

function scriptOf(page: string, heading: string): string {
  return /^```sh\n(.*?)^```/ms.exec(sectionOf(page, heading))?.[1] ?? expect.unreachable(heading);
}

const psql = (project: string, sql: string) => run(`mesoctl app exec ${project}/db -- psql -U postgres -Atc "${sql}"`);
const untilLogged = (project: string, login: string) =>
  until(
    `${project}/web has logged in as ${login}`,
    async () => (await run(`mesoctl project logs ${project} web --stdout`)).includes(login),
    { ...WAIT, pollMs: 1_000 },
  );

beforeAll(async () => {
  if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
    throw new Error('Run this test with: npm run test:system -- backups');
  chmodSync(dir, 0o755);
  mkdirSync(join(dir, 'bin'));
  symlinkSync(mesoctlPath, join(dir, 'bin/mesoctl'));
  for (const [name, text] of Object.entries(FILES)) write(name, text);
  write('postgres.tar', serverImageArchive('postgres'));
  await execa('ip', ['address', 'replace', `${IP}/32`, 'dev', 'lo']);
  s3 = await startS3Server(IP);
  write('backup.env', s3.envFile({}));
  cluster = await SecuredCluster.start({ masterArgs: ['--services', '--services-port', '0'], agents: 0 });
  for (const [i, host] of HOSTS.entries()) {
    write(`boot-${host}`, 'first');
    await cluster.daemons.addAgent({
      resources: `cpus:8;mem:4096;disk:1024;ports:[${30_000 + 100 * i}-${30_099 + 100 * i}]`,
      args: ['--token-file', cluster.tokenFile, '--docker-registry', dir, '--hostname', host],
    });
  }
  const team = { name: 'shop', members: { operate: ['ann'] }, policy: { networks: ['bridge'] } };
  await cluster.administer({ type: 'SET_TEAM', set_team: { team } });
  await cluster.administer({ type: 'SET_USER', set_user: { name: 'ops', create: true, level: 'ADMIN' } });
  for (const user of ['ann', 'ops']) {
    const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user } });
    writeFileSync(`${dir}/${user}.token`, created_token?.secret ?? '', { mode: 0o600 });
  }
  write('ca.pem', cluster.authorities.join(''));
  await run('until mesoctl app list; do sleep 2; done; mesoctl secret set shop/backup --file backup.env');
});

afterAll(async () => {
  await cluster?.stop();
  await s3?.stop();
  rmSync(dir, { recursive: true });
});

step('deploys production and staging, and a preview that leaves nothing behind', async () => {
  for (const heading of ['Deploy production', 'Deploy a preview']) await run(commandsOf('apps/staging.md', heading));
  const list = () => run('for noun in project volume secret; do mesoctl $noun list -o name; done');
  // The agent destroys a volume after the tasks have stopped, which is all that the command waits for.
  await until('nothing of the preview is left', async () => !(await list()).includes('shop-pr'), WAIT);
  expect(await list()).toContain('shop-staging');
});

step('rotates the password while every request succeeds', async () => {
  await psql(
    'shop',
    "CREATE ROLE app; CREATE ROLE app1 LOGIN PASSWORD 'first' IN ROLE app; CREATE ROLE app2 IN ROLE app",
  );
  await untilLogged('shop', 'app1');
  write('rotate.sh', scriptOf('apps/rotate-password.md', 'Switch to the other login'));
  await run('sh rotate.sh -f compose.yaml -f production.yaml');
  await untilLogged('shop', 'app2');
  const log = await run('mesoctl project logs shop web --stdout --since 1h');
  expect(log.slice(log.indexOf('app1'))).toMatch(/^app1(?!.*failed).*app2/s);
  expect(await psql('shop', "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'app1'")).toBe('f');
});

step("runs one-off commands with a service's secret, scope and volume", async () => {
  expect(await run(`mesoctl project run shop web -- '${QUERY}'`)).toBe('app2');
  const script = 'cat; ls $PGDATA/PG_VERSION; pg_isready -h db; exit 7';
  expect(await attempt(`echo input | mesoctl project run shop/db -- sh -c '${script}'`)).toMatchObject({
    exitCode: 7,
    stdout: expect.stringMatching(/^input\n.*PG_VERSION\n.*accepting connections/),
  });
  const args = ['project', 'run', 'shop', 'web', '--', 'sh', '-c', 'tty; read status; exit $status'];
  const terminal = new PtyProgram({ command: mesoctlPath, args, env: environmentOf('ann') });
  await until('the command has a terminal', () => terminal.raw.includes('/dev/'), {
    ...WAIT,
    explain: () => terminal.raw,
  });
  terminal.type('5\r');
  expect((await terminal.exited).code).toBe(5);
  expect(await run('mesoctl problem list')).not.toContain('run-');
  expect((await attempt('mesoctl job run shop/web -- true')).stderr).toContain(
    'mesoctl project run shop web -- COMMAND',
  );
});

step("reaches another project's private port only with reaches, and only in the same role", async () => {
  const probe = (reaches: string[]) => ({ kind: 'job', image: 'postgres', reaches });
  const cache = {
    image: 'postgres',
    args: ['sleep', '999'],
    init: true,
    volumes: { '/var/lib/postgresql': { tmpfs: true } },
  };
  const services = { cache, reaching: probe(['shop', 'shop-staging']), plain: probe([]) };
  write('ads.yaml', JSON.stringify({ kind: 'project', name: 'ads', services, release: { stable_for: '1s' } }));
  await run('mesoctl project deploy -f ads.yaml');
  const endpoints = await run(`mesoctl app show shop/db --json`);
  const hostPort = /\b30[01]\d\d\b/.exec(endpoints)?.[0] ?? expect.unreachable(endpoints);
  const script = `grep -cw cache /etc/hosts; grep -c db.shop-staging /etc/hosts
for host in db db.shop; do pg_isready -qt 20 -h $host; echo $?; done`;
  expect(await run(`mesoctl project run ads reaching -- '${script}'`)).toBe('1\n0\n0\n0');
  expect(await run(`mesoctl project run ads plain -- '${script}'`)).toBe('1\n0\n2\n2');
  const direct = `-- pg_isready -h ${IP} -p ${hostPort}`;
  await run(`mesoctl project run ads reaching ${direct} -t 20`);
  expect((await attempt(`mesoctl project run ads plain ${direct} -t 3`)).exitCode).toBe(2);
});

step('says that a deployment waits for a run of its migration that a user has started', async () => {
  const services = { plain: { kind: 'job', image: 'postgres', args: ['true'] } };
  const needing = { ...services.plain, needs: { plain: 'succeeded' } };
  write('ads.yaml', JSON.stringify({ kind: 'project', name: 'ads', services: { ...services, needing } }));
  await run('mesoctl job run -d ads/plain -- sleep 900');
  const deployment = run('mesoctl project deploy -f ads.yaml --prune --yes 2>ads.log');
  const hasSaid = () =>
    existsSync(`${dir}/ads.log`) && readFileSync(`${dir}/ads.log`, 'utf8').includes('that no release has started');
  await until('the deployment names the run', hasSaid, WAIT);
  await run('mesoctl job stop ads/plain --yes');
  await deployment;
  await run('mesoctl project delete ads --yes');
});

step("refreshes staging, which has no backups, with production's data", async () => {
  await psql('shop', 'CREATE TABLE orders AS SELECT 42');
  await run('mesoctl volume backup shop --init');
  await run(commandsOf('apps/staging.md', 'Refresh staging'));
  expect(await psql('shop-staging', 'TABLE orders')).toBe('42');
  await untilLogged('shop-staging', 'app1');
});

step('reboots each machine once it is drained, and ends with a working project', async () => {
  await run('mesoctl project delete shop-staging --volumes --confirm shop-staging');
  const reboots = async () => {
    for (const [i, host] of HOSTS.entries()) {
      await until(`${host} is asked to reboot`, () => existsSync(`${dir}/reboot-${host}`), WAIT);
      expect(await run('mesoctl agent list', 'ops')).toMatch(/^(?!.*DRAINED.*DRAINED).*DRAINED/is);
      await cluster.daemons.agents[i]?.restart();
      write(`boot-${host}`, 'second');
    }
  };
  await Promise.all([run(scriptOf('operate/reboot.md', 'Reboot every agent'), 'ops'), reboots()]);
  expect(await run('mesoctl agent list', 'ops')).not.toMatch(/DRAIN/i);
  await run(`mesoctl project run shop web -- 'until ${QUERY}; do sleep 1; done'`);
});
