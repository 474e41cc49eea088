/**
 * Release 0.2.0 creates a project, and 0.3.0 backs it up. Steps 3 and 4 of docs/recover/lost-cluster.md then run as written
 * on a new cluster of this build. disaster-recovery.test.ts covers steps 1 and 2, which read no backup. The last steps
 * mix the backups, agents and commands of 0.4.0 with those of this build.
 */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { savedFiles } from '../contract/images/saved-image.js';
import { waitForScheduler } from '../e2e/services-fixture.js';
import { writeFiles } from '../harness/builders.js';
import { type Cluster, freePorts, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { busyboxLayer } from '../images/layers.js';
import { tar } from '../unit/fetcher/archives.js';
import {
  BUILD_TIMEOUT_MS,
  checkOutRelease,
  RELEASE_0_2_SECRETS,
  RELEASE_0_3,
  RELEASE_0_4,
} from '../upgrade/released.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 3 * BUILD_TIMEOUT_MS });

const PAGE = readFileSync(join(projectRoot, 'docs/recover/lost-cluster.md'), 'utf8');
const service = (...volumes: string[]) => ({
  image: 'busybox',
  command: ['sleep', '9999'],
  stop_grace_period: '1s',
  volumes,
});
const FIRST = { name: 'shop', services: { db: service('data:/data') }, volumes: { data: {} } };

const step = createSteps();
const home = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
let cluster: Cluster;

/** Runs a script in which `mesoctl` is the command of `version`, and returns its output. */
async function run(version: string, script: string, status = 0): Promise<string> {
  const env = { HOME: home, PATH: `${home}/${version}:${process.env.PATH}`, MESOCTL_MASTER: cluster.master.url };
  const options = { cwd: home, env, extendEnv: false, stdin: 'ignore', all: true, reject: false } as const;
  const { all, exitCode } = await execa('bash', ['-ec', script], options);
  expect(exitCode, all).toBe(status);
  return all;
}

const listProblems = () => run('current', 'mesoctl problem list --json || true');

function commandsOf(heading: string): string {
  const section = PAGE.split(/^## /m).find((text) => text.startsWith(heading));
  const lines = section?.match(/(?<=^ann\$ ).*/gm) ?? expect.unreachable(`${heading} has commands`);
  return lines.join('\n').replace('GIT_URL', 'source');
}

async function start(version: string): Promise<void> {
  const binPath = join(home, version, 'mesoctl');
  // A restarted master reports its scheduler's previous address at first, so the port must not change.
  const [port] = await freePorts(1);
  cluster = await startCluster({
    master: { binPath, args: ['--services', '--services-port', String(port)] },
    agent: {
      binPath,
      args: ['--docker-registry', home],
      resources: 'cpus:8;mem:8192;disk:16384',
    },
  });
  chmodSync(cluster.scratchDir, 0o755);
  await untilAgentsActive(cluster);
  await waitForScheduler(cluster.master);
}

async function upgrade(version: string, daemons = [cluster.master, ...cluster.agents]): Promise<void> {
  for (const daemon of daemons) {
    daemon.binPath = join(home, version, 'mesoctl');
    await daemon.restart();
  }
  await untilAgentsActive(cluster);
  await waitForScheduler(cluster.master);
}

beforeAll(async () => {
  chmodSync(home, 0o755);
  const paths = {
    '0.2.0': (await checkOutRelease(RELEASE_0_2_SECRETS)).binPath,
    '0.3.0': (await checkOutRelease(RELEASE_0_3)).binPath,
    '0.4.0': (await checkOutRelease(RELEASE_0_4)).binPath,
    current: mesoctlPath,
  };
  for (const [version, path] of Object.entries(paths)) {
    mkdirSync(join(home, version));
    symlinkSync(path, join(home, version, 'mesoctl'));
  }
  writeFiles(home, {
    'backup.env': `RESTIC_REPOSITORY=${home}/repository\nRESTIC_PASSWORD=test-password\n`,
    'busybox.tar': tar(savedFiles({ 'busybox:latest': { layers: [busyboxLayer()], config: { Env: ['PATH=/bin'] } } })),
    '.gitconfig': '[user]\nname = Ann\nemail = ann@shop.test',
  });
  await start('0.2.0');
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(home, { recursive: true });
});

step(
  '0.3.0 backs up a volume that 0.2.0 has created, and its agent backs up another under a current master',
  async () => {
    writeFiles(join(home, 'source'), { 'compose.yaml': JSON.stringify(FIRST) });
    await run(
      '0.2.0',
      `mesoctl app deploy source/compose.yaml; mesoctl app exec shop/db -- sh -c 'seq 50000 >/data/rows'`,
    );
    await upgrade('0.3.0');
    const compose = {
      ...FIRST,
      services: { ...FIRST.services, web: service('uploads:/data', `${home}/logs:/logs`) },
      volumes: { data: {}, uploads: {} },
      'x-mesoctl': { backup: { secret: 'shop/backup' }, release: { stable_for: '1s' } },
    };
    writeFiles(join(home, 'source'), { 'compose.yaml': JSON.stringify(compose) });
    const saved = await run(
      '0.3.0',
      `mkdir -m 777 repository logs; cd source
    git init; git add .; git commit -m Start; mkdir secrets; touch secrets/.env
    mesoctl secret set shop/backup --file ~/backup.env
    mesoctl project deploy
    mesoctl app exec shop/web -- sh -c 'echo photo >/data/upload'
    mesoctl volume backup shop/db --init
    set -a; . ~/backup.env; restic backup --tag shop-secrets secrets`,
    );
    expect(saved).toMatch(/Saved shop\/db\/\w+:data/);
    await upgrade('current', [cluster.master]);
    expect(await run('current', 'mesoctl volume backup shop/web')).toMatch(
      /host path .* is not backed up.*Saved shop:uploads/s,
    );
    await cluster.stop();
  },
);

step('the page restores both volumes, although the same file now creates a shared volume', async () => {
  await start('current');
  expect(await run('current', commandsOf('3.'))).toMatch(/host path .* is not backed up.*Restoring shop:data/s);
  const read = 'mesoctl app exec shop/db -- tail -n1 /data/rows; mesoctl app exec shop/web -- cat /data/upload';
  expect(await run('current', read)).toBe('50000\nphoto');
  expect(await run('current', commandsOf('4.'))).toContain('Saved shop:data');
});

step('the backup of an emptied volume warns, and 0.3.0 restores the backup before it', async () => {
  const output = await run(
    'current',
    `mesoctl app exec shop/db -- rm /data/rows; mesoctl app restart shop/db
    mesoctl app exec shop/db -- sh -c 'seq 50001 99999 >/data/rows'; mesoctl volume backup shop:data`,
  );
  const [, id, restore, accept] =
    /was emptied after backup (\w+).* run "(.*)", or run "(.*)"/.exec(output) ?? expect.unreachable(output);
  const loss = `was emptied after backup ${id}`;
  expect(await run('current', 'mesoctl volume backups shop --env-file backup.env')).toContain(loss);
  await until('the problem names the backup', async () => (await listProblems()).includes(loss));
  expect(await run('current', 'mesoctl why project shop')).toMatch(/has\s+lost\s+data/);
  await run('current', `${accept}; mesoctl project stop shop`);
  await run('0.3.0', `${restore} --env-file backup.env; mesoctl volume export shop:data | tar -xO | grep -x 50000`);
});

const MAIL =
  '{kind: app, name: mail, image: busybox, cmd: sleep 9999, grace: 1s, volumes: {/spool: 10M}, backup: {secret: shop/backup, keep: {last: 1}}}';
const backUpMail = async (version: string, script: string) => {
  const output = await run(version, `mesoctl app exec mail -- sh -c '${script}'; mesoctl volume backup mail`);
  return /Backup (\w+) is complete/.exec(output)?.[1] ?? expect.unreachable(output);
};
const listMail = async (version: string) =>
  (await run(version, 'mesoctl volume backups mail --env-file backup.env -o name')).split('\n');
let full = '';

step('an agent of 0.4.0 marks a volume that has shrunk, and a current one retains that backup', async () => {
  await upgrade('0.4.0', cluster.agents);
  await run('0.4.0', `echo '${MAIL}' | mesoctl app deploy -`);
  full = await backUpMail('0.4.0', 'seq 50000 >/spool/queue');
  await backUpMail('0.4.0', 'echo 1 >/spool/queue');
  await until('the problem is listed', async () => /mail.backup.*backup-after-loss/s.test(await listProblems()));
  await upgrade('current', cluster.agents);
  const newest = await backUpMail('current', 'echo 2 >/spool/queue');
  for (const version of ['0.4.0', 'current']) expect(await listMail(version)).toEqual([newest, full]);
});

step('each release restores the backups with and without a generation, and a restore ends the loss', async () => {
  const restore = (id: string) => `mesoctl volume restore mail ${id} --replace --env-file backup.env
    mesoctl volume export mail | tar -xO | tail -n1`;
  await run('current', 'mesoctl app scale mail 0');
  for (const version of ['0.3.0', '0.4.0', 'current']) {
    const output = await run(version, restore(''));
    expect(output).toMatch(/^2$/m);
    if (version !== '0.3.0') expect(output).toMatch(new RegExp(`Warning: .* backup ${full}`));
    expect(await run(version, restore(full))).toMatch(/^50000$/m);
  }
  await run('current', 'mesoctl app scale mail 1');
  const newest = await backUpMail('current', 'true');
  expect(await listMail('current')).toEqual([newest]);
  await until('the problem has ended', async () => !(await listProblems()).includes('backup-after-loss'));
});
