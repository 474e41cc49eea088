/**
 * A team backs up its Compose project to S3 under the default policy, and restores it into a new cluster.
 */

import { once } from 'node:events';
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import type { Daemon } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { until } from '../harness/process.mjs';
import { type S3Server, startS3Server } from '../harness/s3-server.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';
import { serverImageArchive } from '../images/server-images.js';
import { RELEASE_0_4, RELEASES, type Release } from '../upgrade/released.js';
import { copyFixture, resticSettings } from '../upgrade/stored-state.js';
import { AUDIT, auditCopy, documentedBackupCommand, INITDB, query, underPgbench, WAIT } from './postgres.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

/** An address of the tier's private network that containers on the bridge can reach. */
const IP = '192.0.2.71';
const PORT = 31_071;
const START_DB = `chown postgres /data /wal
[ -e /data/pg ] || { /usr/bin/setpriv --reuid postgres --regid postgres --init-groups ${INITDB} --waldir /wal/pg_wal
echo 'host all all all trust' >>/data/pg/pg_hba.conf; }
exec docker-entrypoint.sh postgres -h '*'`;
const WRITE_FILES = `cd /files; mkdir -m 2750 dir; head -c 300000 /dev/urandom >dir/a; ln dir/a hard; ln -s /etc/passwd link; mkfifo pipe
truncate -s 9M holes; echo end >>holes; chown 999:7 dir/a; chmod 604 dir/a`;
const LIST_FILES = `cd /files; find . | sort | xargs stat -c '%N %F %u:%g %a %h %Y'; md5sum dir/a holes`;

const step = createSteps();
const commands = new CommandHost();
const dir = mkdtempSync(join(tmpdir(), 'mesoctl-backups-'));
/** The agent's Node, in a directory that the team's user cannot search. */
const PRIVATE_NODE = `${dir}/home/node`;
let s3: S3Server;
let cluster: SecuredCluster;
let files: string;
let transactions = 0;
let dbLabels = {};

function write(name: string, data: string | Buffer): string {
  writeFileSync(join(dir, name), data, { mode: 0o600 });
  return join(dir, name);
}

const attempt = (...args: string[]) =>
  commands.run(args, {
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_CA_FILE: `${dir}/ca.pem`,
    MESOCTL_TOKEN_FILE: `${dir}/token`,
  });

async function run(...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await attempt(...args);
  expect(status, `${args.join(' ')}\n${stdout}${stderr}${status === 0 ? '' : cluster.daemons.logs()}`).toBe(0);
  return stdout;
}

const json = async (...args: string[]) => JSON.parse(await run(...args, '--json'));
const inFiles = (script: string) => run('app', 'exec', 'shop/files', '--', 'sh', '-ec', script);
const setSecret = (overrides = {}) =>
  run('secret', 'set', 'shop/backup', '--file', write('secret.env', s3.envFile(overrides)));
const backupsOf = (name: string): Promise<{ id: string; app: string; snapshot: string }[]> =>
  json('volume', 'backups', name);
const jobOf = async (name: string): Promise<string> => (await json('volume', 'list', name))[0].backup.job;
const problems = async () => (await attempt('problem', 'list', '--json')).stdout;
const SLOW_POLL = { ...WAIT, pollMs: 2_000 };

async function startCluster(masters?: number): Promise<void> {
  cluster = await SecuredCluster.start({
    ...(masters && { masters }),
    masterArgs: ['--services', '--services-port', '0'],
    agents: 0,
  });
  await cluster.daemons.addAgent({
    resources: 'cpus:8;mem:4096;disk:1024;ports:[31000-32000]',
    args: ['--token-file', cluster.tokenFile, '--docker-registry', dir],
    launcher: ['sh', '-c', `exec ${PRIVATE_NODE} "$@"`],
  });
  const team = { name: 'shop', members: { operate: ['ann'] }, policy: { networks: ['bridge'] } };
  await cluster.administer({ type: 'SET_TEAM', set_team: { team } });
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: 'ann' } });
  write('token', created_token?.secret ?? '');
  write('ca.pem', cluster.authorities.join(''));
  await untilScheduler();
}

const untilScheduler = () => until('a scheduler', async () => (await attempt('app', 'list')).status === 0, SLOW_POLL);

function deploy(backup: object, ...flags: string[]): Promise<string> {
  const compose = {
    name: 'shop',
    'x-mesoctl': {
      backup: { secret: 'shop/backup', max_pause: '2m', ...backup },
      release: { stable_for: '1s' },
      // The database outgrows this size, which must not prevent its restore.
      volumes: { data: { size: '10M' }, wal: { size: '200M' } },
    },
    volumes: { data: {}, wal: {} },
    services: {
      db: {
        image: 'postgres',
        command: ['sh', '-ec', START_DB],
        environment: { PGDATA: '/data/pg' },
        labels: dbLabels,
        volumes: ['data:/data', 'wal:/wal'],
        'x-mesoctl': { ports: { sql: { container: 5432, host: PORT } } },
      },
      files: {
        image: 'postgres',
        command: ['sleep', '9999'],
        init: true,
        'x-mesoctl': { volumes: { '/files': '20M' } },
      },
    },
  };
  return run('project', 'deploy', '-f', write('compose.yaml', JSON.stringify(compose)), '--timeout', '5m', ...flags);
}

beforeAll(async () => {
  if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
    throw new Error('Run this test with: npm run test:system -- backups');
  chmodSync(dir, 0o755);
  mkdirSync(`${dir}/home`, 0o750);
  copyFileSync(process.execPath, PRIVATE_NODE);
  await execa('ip', ['address', 'replace', `${IP}/32`, 'dev', 'lo']);
  write('postgres.tar', serverImageArchive('postgres'));
  s3 = await startS3Server(IP);
  await startCluster(isLong ? 3 : undefined);
  await setSecret();
  await deploy({});
});

afterAll(async () => {
  await commands.stop();
  await cluster?.stop();
  await s3?.stop();
  rmSync(dir, { recursive: true });
});

step('saves the data and the WAL of a busy database from one moment', async () => {
  const count = isLong ? 5 : 2;
  expect(await run('volume', 'list', 'shop:wal')).toMatch(/ never\n/);
  expect(await run('why', 'project', 'shop')).toMatch(/has\s+data\s+without\s+a\s+backup/);
  await underPgbench(IP, PORT, async () => {
    for (let i = 0; i < count; i++)
      expect(await run('volume', 'backup', 'db', ...(i === 0 ? ['--init'] : []))).toMatch(
        /Saved shop:data.*\n(.*\n)*Saved shop:wal/,
      );
  });
  expect(await run('volume', 'list', 'shop:wal')).toMatch(/ \d+[sm]\w*\n/);
  const backups = await backupsOf('shop');
  expect(backups).toHaveLength(2 * count);
  // The last step checks the newest backup.
  for (const id of [...new Set(backups.map((one) => one.id))].slice(1).reverse()) {
    const cwd = join(dir, id);
    mkdirSync(cwd);
    for (const { app, snapshot } of backups.filter((one) => one.id === id))
      await execa('sh', ['-c', `restic --no-cache --no-lock dump ${snapshot} /${app.slice(5)}.tar | tar x`], {
        cwd,
        env: s3.settings,
      });
    await execa('ln', ['-sfn', '../pg_wal', 'pg/pg_wal'], { cwd });
    const before = transactions;
    transactions = await auditCopy(cwd);
    expect(transactions).toBeGreaterThan(before);
  }
});

step('reports a wrong password as a stale backup, without printing it or pausing the app', async () => {
  await setSecret({ RESTIC_PASSWORD: 'a-mistyped-password' });
  const { status, stderr, stdout } = await attempt('volume', 'backup', 'db');
  expect([status, stdout]).toEqual([1, '']);
  expect(stderr).toContain('wrong password');
  await until('the problem appears', async () => (await problems()).includes('backup-stale'), SLOW_POLL);
  expect(stderr + (await problems()) + cluster.daemons.logs()).not.toContain('a-mistyped-password');
});

step("refuses settings that would run a team's command on the agent or the client", async () => {
  await setSecret({ RESTIC_PASSWORD_COMMAND: 'true' });
  for (const command of ['backup', 'backups'])
    expect((await attempt('volume', command, 'files')).stderr).toContain('RESTIC_PASSWORD_COMMAND is not allowed');
});

step('lets nobody change the job or enter its task, and other roles not clone the volumes', async () => {
  const job = await jobOf('shop/files');
  for (const args of [
    ['run', job, '--', 'id'],
    ['run', job, '--env', 'A=1'],
  ])
    expect((await attempt('job', ...args)).stderr).toContain('cannot change the backup job');
  // A server that never answers keeps the task running.
  const silent = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .unref(),
  ).listen(0, IP);
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  await setSecret({ RESTIC_REPOSITORY: `s3:http://${IP}:${(silent.address() as AddressInfo).port}/silent` });
  const runId = (await run('volume', 'backup', 'files', '--detach')).trim();
  const findTask = async () =>
    (await run('task', 'list', '--filter', 'state=RUNNING', '-o', 'name')).split('\n').find((id) => id.includes(runId));
  const task = await until('the backup runs', findTask, { ...WAIT, pollMs: 500 });
  expect((await attempt('task', 'exec', task, '--', 'id')).stderr).toContain("team's backup task");
  await run('job', 'stop', job);
  const [{ agent_id, id }] = await json('volume', 'list', 'shop:data');
  const authorization = `Bearer ${await cluster.ticket({ principal: 'bob', level: 'operate', roles: ['blog'] }, agent_id)}`;
  const path = `/volumes/export?${new URLSearchParams({ role: 'shop', id, live: 'true' })}`;
  expect((await cluster.ask(cluster.daemons.agents[0], path, { authorization, body: {} })).status).toBe(403);
  await setSecret();
});

step('restarts nothing when the settings change, and clears the problem after a success', async () => {
  const tasks = () =>
    run('task', 'list', '--filter', 'state=RUNNING', '-o', 'name').then((ids) => ids.match(/.*instance.*/g)?.sort());
  const before = await tasks();
  expect(before).toHaveLength(2);
  await deploy({ cron: '0 3 29 2 *' });
  expect(await tasks()).toEqual(before);
  await inFiles(WRITE_FILES);
  files = await inFiles(LIST_FILES);
  const job = await jobOf('shop/files');
  await until('the problem exists', async () => (await problems()).includes(job), SLOW_POLL);
  await run('volume', 'backup', 'files');
  expect(await run('job', 'show', job)).toContain('0 3 29 2 *');
  await until('the problem is gone', async () => !(await problems()).includes(job), SLOW_POLL);
});

step('keeps a schedule across a change of the leader, and applies "keep" only to its own app', async () => {
  const backup = { secret: 'shop/backup', keep: { last: 1 } };
  const app = {
    kind: 'app',
    name: 'notes',
    image: 'postgres',
    cmd: 'date >/data/a; sleep 9999',
    volumes: { '/data': '10M' },
    grace: '1s',
  };
  const deployApp = (more = {}) =>
    run('app', 'deploy', write('app.yaml', JSON.stringify({ ...app, backup: { ...backup, ...more } })));
  await deployApp();
  const [, first] = /Backup (\w+) is complete/.exec(await run('volume', 'backup', 'notes')) ?? [];
  await deployApp({ cron: '* * * * *' });
  const job = await jobOf('notes');
  const authorization = `Bearer ${await cluster.ticket({ principal: 'root', level: 'admin' })}`;
  const { get_master } = await cluster
    .operator({ authorities: cluster.authorities, authorization: () => authorization })
    .call({ type: 'GET_MASTER' });
  const leader = cluster.daemons.masters.find(({ port }) => port === get_master?.master_info?.port) as Daemon;
  await leader.kill();
  const killedAt = Date.now();
  if (!isLong) await leader.restart();
  await untilScheduler();
  await until(
    'a scheduled backup',
    async () => Date.parse((await json('volume', 'list', 'notes'))[0].backup.last_at) > killedAt,
    SLOW_POLL,
  );
  await deployApp();
  await until(
    'no run is active',
    async () => !(await run('task', 'list', '--filter', 'state=RUNNING', '-o', 'name')).includes(job),
    SLOW_POLL,
  );
  await run('app', 'delete', 'notes', '--yes');
  expect(await run('job', 'list')).not.toContain(job);
  const left = await json('volume', 'backups', 'notes', '--env-file', write('backup.env', s3.envFile()));
  expect(left).toEqual([expect.objectContaining({ role: 'shop', id: expect.not.stringMatching(`^${first}$`) })]);
  expect(await backupsOf('shop')).toHaveLength(isLong ? 11 : 5);
  expect(readdirSync(`${cluster.daemons.agents[0]?.workDir}/volumes/clones`)).toEqual([]);
});

step('restores the project into a new cluster before it first starts', async () => {
  await cluster.stop();
  await startCluster();
  // The next steps use this command, and can slow it down.
  const command = documentedBackupCommand().replace('_DIR"', '_DIR/pg" $(cat /wal/flags)');
  dbLabels = { 'mesoctl.backup-command:/data': command.replaceAll('$', () => '$$') };
  await deploy({}, '--no-start');
  expect(await json('volume', 'restore', 'shop', '--env-file', `${dir}/backup.env`)).toHaveLength(3);
  await run('project', 'start', 'shop', '--timeout', '5m');
  expect(await inFiles(LIST_FILES)).toBe(files);
  expect(files).toContain('999:7 604 2');
  expect(Number(await query(IP, PORT, AUDIT))).toBeGreaterThan(transactions);
});

const inDb = (script: string) => run('app', 'exec', 'shop/db', '--', 'sh', '-ec', script);

step('saves nothing if pg_basebackup is interrupted', async () => {
  await setSecret();
  await inDb('echo --max-rate=32k >/wal/flags');
  const before = await backupsOf('shop');
  const result = attempt('volume', 'backup', 'db');
  await query(IP, PORT, 'select pg_terminate_backend(pid) from pg_stat_progress_basebackup where backup_streamed > 0');
  expect(await result).toMatchObject({ status: 1, stderr: expect.stringMatching(/backup-command:\/data.*status 1/) });
  expect(new Set(await backupsOf('shop'))).toEqual(new Set(before));
  expect(await inDb(': >/wal/flags; ls -A /data')).toBe('pg\n');
});

step('restores what pg_basebackup has copied from a busy database', async () => {
  const listOwners = () => inDb('stat -c "%u %a" /data /data/pg /data/pg/PG_VERSION');
  const owners = await listOwners();
  await underPgbench(IP, PORT, async () => {
    transactions = Number(await query(IP, PORT, AUDIT));
    await run('volume', 'backup', 'db');
  });
  await run('project', 'stop', 'shop');
  await run('volume', 'restore', 'db', '--replace');
  await run('project', 'start', 'shop', '--timeout', '5m');
  expect(Number(await query(IP, PORT, AUDIT))).toBeGreaterThan(transactions);
  expect(await listOwners()).toBe(owners);
  expect(await inDb('cat /data/pg/backup_label.old')).toContain('pg_basebackup');
});

/** Restores a project of a release's fixture into a new one, which mounts its volume `data` at /shared. Returns the notes. */
async function restoreReleased({ commit }: Release, source: string, apps: readonly string[]): Promise<string> {
  const copy = copyFixture(commit);
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const repository = ['--env-file', write('released.env', resticSettings(copy))];
  const listed: { app: string }[] = await json('volume', 'backups', source, ...repository);
  expect(listed.map(({ app }) => app).sort()).toEqual(apps);
  const name = `${source}-${commit}`;
  const service = { image: 'postgres', command: ['sleep', '9999'], init: true };
  const own = apps.includes(`${source}/files`) ? { 'x-mesoctl': { volumes: { '/data': '16M' } } } : {};
  const compose = {
    name,
    'x-mesoctl': { release: { stable_for: '1s' }, volumes: { data: { size: '16M' } } },
    volumes: { data: {} },
    services: { files: { ...service, volumes: ['data:/shared'], ...own } },
  };
  await run('project', 'deploy', '-f', write('notes.yaml', JSON.stringify(compose)), '--timeout', '5m', '--no-start');
  await run('volume', 'restore', name, '--from', source, ...repository);
  await run('project', 'start', name, '--timeout', '5m');
  const script = 'for file in $(ls -r /shared/note /data/note); do echo $(cat $file; stat -c "%u:%g %a" $file); done';
  return run('app', 'exec', `${name}/files`, '--', 'sh', '-ec', script);
}

for (const release of RELEASES.filter(({ hasTeams }) => hasTeams))
  step(`lists and restores the backups that release ${release.version} made`, async () => {
    const notes = await restoreReleased(release, 'notes', ['notes/files', 'notes:data']);
    expect(notes).toBe('shared 999:7 640\nown 999:7 640\n');
  });

step('restores what a backup command wrote under release 0.4.0', async () => {
  expect(await restoreReleased(RELEASE_0_4, 'ledger', ['ledger:data'])).toBe('dumped 0:0 644\n');
});
