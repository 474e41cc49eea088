/**
 * `volume export --live` of running databases, and the ways in which a pause can end.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { type ServicesCluster, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';
import { type Daemon, freePorts, untilAgentsActive } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { until } from '../harness/process.mjs';
import { auditCopy, BIN, INITDB, underPgbench, WAIT } from './postgres.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const commands = new CommandHost();
const dir = mkdtempSync(join(tmpdir(), 'mesoctl-live-'));
const resources = 'cpus:8;mem:4096;disk:4096';
let cluster: ServicesCluster;
let agent: Daemon;
let staging: string;

const attempt = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: cluster.master.address });
const exportLive = (app: string, maxPause = '4m') =>
  attempt('volume', 'export', app, `${dir}/out.tar`, '--force', '--live', '--max-pause', maxPause);
const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '');

async function run(...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await attempt(...args);
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

/** Returns the directory of the app's volume. */
async function deploy(name: string, cmd: string, keys = {}): Promise<string> {
  const app = {
    kind: 'app',
    name,
    cmd: `cd data; ${cmd}`,
    volumes: { data: '100M' },
    rollout: { min_healthy: '0s', drain: '0s' },
    ...keys,
  };
  writeFileSync(`${dir}/app.json`, JSON.stringify(app));
  await run('app', 'deploy', `${dir}/app.json`, '--timeout', '4m');
  return JSON.parse(await run('volume', 'show', name, '--json')).directory;
}

async function extractLive(app: string): Promise<string> {
  expect(await exportLive(app)).toMatchObject({ status: 0 });
  const cwd = mkdtempSync(`${dir}/copy-`);
  await execa('tar', ['xf', `${dir}/out.tar`], { cwd });
  return cwd;
}

beforeAll(async () => {
  chmodSync(dir, 0o755);
  cluster = await startServicesCluster({ agents: 0 });
  chmodSync(cluster.scratchDir, 0o755);
  agent = await cluster.addAgent({ resources });
  // Another file system rules out reflinks, and has a known size.
  staging = `${agent.workDir}/volumes/clones`;
  mkdirSync(staging, { recursive: true });
  await execa('mount', ['-t', 'tmpfs', '-o', 'size=160M', 'clones', staging]);
  await waitForScheduler(cluster.master);
});

afterAll(async () => {
  await commands.stop();
  await execa('umount', ['--lazy', staging, `${dir}/xfs`], { reject: false });
  await cluster?.stop();
  rmSync(dir, { recursive: true });
});

it('exports consistent copies of PostgreSQL under pgbench, and no transaction fails', async () => {
  const [port = 0] = await freePorts(1);
  await deploy('pg', `${BIN}/${INITDB} --no-locale pg && exec ${BIN}/postgres -D pg -k '' -p ${port}`, {
    user: 'nobody',
    mem: '512M',
  });
  const counts: number[] = [];
  await underPgbench('127.0.0.1', port, async () => {
    for (let i = 0; i < (isLong ? 5 : 2); i++) counts.push(await auditCopy(await extractLive('pg')));
  });
  expect(counts.at(-1)).toBeGreaterThan(counts[0] as number);
  await run('app', 'delete', 'pg', '--yes', '--detach');
});

it('exports consistent copies of a busy SQLite database in WAL mode', async () => {
  const setup =
    'pragma journal_mode=wal; pragma wal_autocheckpoint=20; create table a(n); insert into a values(0); create table h(n);';
  const change = 'begin; update a set n=n+1; insert into h values(randomblob(99)); commit;';
  const volume = await deploy(
    'lite',
    `sqlite3 db '${setup}${change}'; touch ready; yes '${change}' | sqlite3 -bail db; touch failed`,
  );
  await until('the tables exist', () => existsSync(`${volume}/ready`), WAIT);
  for (let i = 0; i < (isLong ? 5 : 2); i++) {
    const audit = 'pragma integrity_check; select n > 0 and n = (select count(*) from h) from a';
    expect((await execa('sqlite3', [`${await extractLive('lite')}/db`, audit])).stdout).toBe('ok\n1');
  }
  expect(existsSync(`${volume}/failed`)).toBe(false);
  await run('app', 'delete', 'lite', '--yes', '--detach');
});

it('exports a volume that is large enough for a pre-copy', async () => {
  const volume = await deploy('large', 'yes | head -c 65M >file; touch ready; exec sleep 9999');
  await until('the file exists', () => existsSync(`${volume}/ready`), WAIT);
  await execa('diff', ['-r', volume, await extractLive('large')]);
  await run('app', 'delete', 'large', '--yes', '--detach');
});

describe('a copy that would take very long', () => {
  let volume: string;
  const childWith = (word: string) =>
    read(`/proc/${agent.pid}/task/${agent.pid}/children`)
      .split(' ')
      .map(Number)
      .find((pid) => read(`/proc/${pid}/cmdline`).includes(word));

  async function expectRunning(): Promise<void> {
    const before = read(`${volume}/ticks`);
    // The deadline is below the pause's limit of 4m.
    await until('the app runs', () => read(`${volume}/ticks`) !== before, { deadlineMs: 120_000 });
    expect(read(`${volume}/starts`)).toBe('\n');
  }

  async function beginPause(maxPause?: string) {
    const result = exportLive('slow', maxPause);
    const freezer = await until('the pause begins', () => childWith('--freeze'), { ...WAIT, pollMs: 20 });
    const [worker, cgroup] = [childWith('transfer-worker') as number, read(`/proc/${freezer}/cmdline`).split('\0')[3]];
    // This saves the CPU time of the copy.
    process.kill(worker, 'SIGSTOP');
    await until('the app is frozen', () => read(`${cgroup}/cgroup.events`).includes('frozen 1'), WAIT);
    return { result, pids: { agent: agent.pid, freezer, worker } };
  }

  beforeAll(async () => {
    const cmd = `truncate -s 1T holes; echo >>starts; trap 'touch stopped; exit' TERM; while :; do echo >>ticks; sleep 0.3; done`;
    volume = await deploy('slow', cmd, { grace: '2m' });
    await until('the app has started', () => existsSync(`${volume}/ticks`), WAIT);
  });

  it('fails at max_pause with advice, and the app continues', async () => {
    expect(await exportLive('slow', '1ms')).toMatchObject({
      status: 6,
      stderr: expect.stringMatching(/within 1ms.*Raise "max_pause"/s),
    });
    await expectRunning();
    expect(readdirSync(staging)).toEqual([]);
  });

  it("is refused if it exceeds the role's share of the free space", async () => {
    await execa('fallocate', ['-l', '130M', `${volume}/large`]);
    onTestFinished(() => rmSync(`${volume}/large`));
    expect((await exportLive('slow')).stderr).toMatch(/a copy needs 130.*may use only 120/s);
  });

  it.each(['worker', 'freezer', 'agent worker', ...(isLong ? ['agent', 'agent freezer'] : [])])(
    'resumes the app after kill -9 of: %s',
    async (names) => {
      const { pids, result } = await beginPause();
      const victims = names.split(' ').map((name) => pids[name as keyof typeof pids]);
      // No victim gets to react to the death of another.
      for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of victims.toReversed()) process.kill(pid, signal);
      expect((await result).status).not.toBe(0);
      if (names !== 'agent freezer') await expectRunning();
      if (names.includes('agent')) {
        await agent.exited;
        await agent.restart();
        await untilAgentsActive(cluster);
      }
      await expectRunning();
      await until('the clone is deleted', () => readdirSync(staging).length === 0, WAIT);
    },
  );

  it('resumes the app at max_pause while the agent hangs', async () => {
    const { result } = await beginPause('8s');
    agent.signal('SIGSTOP');
    await expectRunning().finally(() => agent.signal('SIGCONT'));
    expect((await result).stderr).toContain('within 8s');
  });

  it('resumes a task that is killed, so that it gets its grace period', async () => {
    const { result } = await beginPause();
    await fetch(`${cluster.apis[0]}/v2/apps/slow/tasks?scale=true&force=true`, { method: 'DELETE' });
    expect((await result).stderr).toContain('stopped during the pause');
    await until('the task has handled SIGTERM', () => existsSync(`${volume}/stopped`), WAIT);
  });
});

describe('a backup command', () => {
  const WRITE = 'id -un >$MESOCTL_BACKUP_DIR/user';
  let volume: string;
  const setCommand = (script: string) => writeFileSync(`${volume}/script`, script);
  const untilClean = () => until('the output is deleted', () => readdirSync(volume).join() === 'script', WAIT);

  beforeAll(async () => {
    const labels = { 'mesoctl.backup-command:data': '. data/script' };
    volume = await deploy('own', 'exec sleep 9999', { labels, user: 'nobody' });
  });

  it("replaces the clone, and runs as the task's user", async () => {
    setCommand(WRITE);
    const copy = await extractLive('own');
    expect([readdirSync(copy), read(`${copy}/user`)]).toEqual([['user'], 'nobody\n']);
    const { gid, mode, uid } = statSync(volume);
    expect(statSync(copy)).toMatchObject({ gid, mode, uid });
    await untilClean();
  });

  it.each([
    [`${WRITE}; echo broken >&2; false; true`, /status 1: broken/],
    [`${WRITE}; kill -9 $$`, /the command in the label/],
    ['true', /wrote no data/],
    ['rmdir $MESOCTL_BACKUP_DIR; ln -s . $MESOCTL_BACKUP_DIR', /not a directory/i],
  ])('fails the export after: %s', async (script, message) => {
    setCommand(script);
    expect(await exportLive('own')).toMatchObject({ status: 6, stderr: expect.stringMatching(message) });
    await untilClean();
  });

  it('is refused if its label names no volume', async () => {
    await deploy('typo', 'exec sleep 9999', { labels: { 'mesoctl.backup-command:date': WRITE } });
    expect((await exportLive('typo')).stderr).toContain('must end with the path of a writable persistent volume');
  });

  it.each(['client', 'agent'])('is killed and leaves no files if the %s is lost', async (lost) => {
    setCommand(`${WRITE}; flock data/script sleep 9999`);
    const isRunning = async () => (await execa('flock', ['-n', `${volume}/script`, 'true'], { reject: false })).failed;
    const { id, role } = JSON.parse(await run('volume', 'show', 'own', '--json'));
    const client = new AbortController();
    const url = `${agent.url}/volumes/export?${new URLSearchParams({ id, role, live: 'true' })}`;
    const response = fetch(url, { method: 'POST', signal: client.signal }).catch(() => undefined);
    await until('the command runs', isRunning, WAIT);
    if (lost === 'client') client.abort();
    else await agent.kill().then(() => agent.restart());
    expect(await response).toBeUndefined();
    await until('the command is killed', async () => !(await isRunning()), WAIT);
    await untilClean();
  });
});

it("pauses for less than a fifth of a full copy's time with 1 GB on XFS", async ({ skip }) => {
  skip(!isLong, 'only in the long form, because it copies 1 GB');
  await execa('sh', ['-ec', 'truncate -s 4G xfs.img; mkfs.xfs -q xfs.img; mkdir xfs; mount -o loop xfs.img xfs'], {
    cwd: dir,
  });
  const onXfs = await cluster.addAgent({ resources, workDir: `${dir}/xfs/agent`, args: ['--attributes', 'fs:xfs'] });
  onTestFinished(async () => void (await onXfs.unregister()));
  const cwd = await deploy('big', 'exec sleep 9999', { where: { fs: 'xfs' }, volumes: { data: '2G' } });
  await execa('sh', ['-ec', 'yes | head -c 1G | split -b 16M'], { cwd });
  expect(await exportLive('big')).toMatchObject({ status: 0 });
  const pauseMs = Number(/"pauseMs":(\d+)/.exec(onXfs.log())?.[1]);
  const { durationMs } = await execa('cp', ['-r', '--reflink=never', cwd, `${dir}/xfs/copy`]);
  process.stdout.write(
    `1 GB in 64 files: a pause of ${pauseMs} ms, and ${Math.round(durationMs)} ms for a full copy\n`,
  );
  expect(pauseMs).toBeLessThan(durationMs / 5);
});
