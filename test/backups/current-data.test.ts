/**
 * Two projects run PostgreSQL under writes: `shop` protects its volume, and `blog` does not. Each step harms their
 * data, runs the commands that mesoctl prints, and compares the rows in the database with the acknowledged ones.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import type { ProblemList } from '../../src/wire/gen/mesoctl-problems.js';
import { provideBackupStorage } from '../guides/data-fixtures.js';
import { cluster } from '../guides/harness/clusters.js';
import { Lab } from '../guides/harness/lab.js';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { BIN, WAIT } from './postgres.js';
import { PASSWORD, RowWriter } from './row-writer.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const AGENTS = ['a1', 'a2', 'a3'];
const PROJECTS = ['shop', 'blog'] as const;
type Project = (typeof PROJECTS)[number];
const PORTS = { shop: 31_432, blog: 31_433 };
const POLL = { ...WAIT, pollMs: 1_000 };

const step = createSteps();
let lab: Lab;
let writers: Record<Project, RowWriter>;

const databaseFile = (project: Project, volume: string) => `
name: ${project}
services:
  db:
    image: postgres:16
    restart: always
    environment: {POSTGRES_PASSWORD: ${PASSWORD}}
    volumes: ["${volume}:/var/lib/postgresql/data"]
    x-mesoctl: {ports: {sql: {container: 5432, host: ${PORTS[project]}}}, health: {tcp: true, interval: 1s}}
volumes: {${volume}: ${project === 'shop' ? '{x-mesoctl: {protect: true}}' : '{}'}}
x-mesoctl: {backup: {secret: ${project}/backup, max_pause: 2m}, release: {stable_for: 1s}}
`;

const searchFile = (index: string) => `
name: search
services:
  indexer:
    image: busybox
    command: [sh, -c, "echo ${index} >>/index/starts; exec sleep 3600"]
    stop_signal: SIGKILL
    volumes: ["spool:/spool", "${index}:/index"]
volumes: {spool: {}, blue: {}, green: {}}
x-mesoctl: {release: {stable_for: 1s}}
`;

const attempt = (command: string) => lab.machine('m1').shell.run(command);

async function run(...commands: readonly string[]): Promise<string> {
  let last = '';
  for (const command of commands) {
    const { output, status } = await attempt(command);
    expect(status, `${command}\n${output}`).toBe(0);
    last = output;
  }
  return last;
}

async function listProblems() {
  const { problems = [] }: ProblemList = JSON.parse(await run('mesoctl problem list --json'));
  return problems;
}

/** Waits for a problem that mentions the project and `code`, and returns the commands of its advice. */
async function adviceFor(project: Project, code: string): Promise<readonly string[]> {
  let problems: unknown[] = [];
  const find = async () => {
    const listed = await listProblems();
    problems = listed;
    return listed.find((one) => [project, code].every((word) => JSON.stringify(one).includes(word)));
  };
  const problem = await until(`${project} has the problem ${code}`, find, {
    ...POLL,
    explain: () => JSON.stringify(problems),
  });
  return problem.advice?.commands ?? [];
}

async function expectResolved(code: string): Promise<void> {
  await until(`${code} is resolved`, async () => !JSON.stringify(await listProblems()).includes(code), POLL);
}

/** Makes a backup, and returns the rows that were acknowledged before it began. */
async function backUp(project: Project): Promise<number[]> {
  await writers[project].progress();
  const saved = writers[project].acknowledged;
  await run(`mesoctl volume backup ${project}`);
  await writers[project].progress();
  return saved;
}

const backUpBoth = async () => ({ shop: await backUp('shop'), blog: await backUp('blog') });

/** Expects that the database has `rows`. Returns the other acknowledged rows that it lacks, and forgets them. */
async function expectRows(project: Project, rows: readonly number[]): Promise<number[]> {
  const missing = await writers[project].missing();
  expect(rows).not.toEqual([]);
  expect(
    missing.filter((id) => rows.includes(id)),
    `the rows that ${project} has lost`,
  ).toEqual([]);
  writers[project].forget(missing);
  return missing;
}

const powerOff = (agent: string) => lab.machine(agent).shell.stop();
const diskOf = (agent: string) => join(lab.machine(agent).shell.home, 'state');

async function boot(agent: string): Promise<void> {
  lab.powerOn(agent);
  await lab.run(`${agent}# mesoctl agent join 10.0.0.1:5050 --hostname ${agent} >>agent.log 2>&1 &`);
}

/** Deletes the files, and stops the server. PostgreSQL would stop within a minute of losing its lock file. */
async function emptyVolume(project: Project): Promise<void> {
  const script = 'cd $PGDATA; pid=$(head -n 1 postmaster.pid); until rm -r *; do :; done; kill -QUIT $pid';
  await attempt(`mesoctl app exec ${project}/db -- sh -c '${script}'`);
}

/** Returns the rows of the database in an exported archive. */
async function rowsInArchive(name: string): Promise<number[]> {
  const dir = join(lab.scratchDir, `${name}.d`);
  mkdirSync(dir);
  await execa('tar', ['-xf', join(lab.machine('m1').home, name), '-C', dir]);
  rmSync(join(dir, 'postmaster.pid'), { force: true });
  await execa('sh', ['-c', 'chown -R 65534 "$0" && chmod 700 "$0"', dir]);
  const options = { uid: 65_534, cwd: '/', input: 'select id from orders' };
  const { stdout } = await execa(`${BIN}/postgres`, ['--single', '-F', '-D', dir, 'postgres'], options);
  return Array.from(stdout.matchAll(/id = "(\d+)"/g), ([, id]) => Number(id));
}

beforeAll(async () => {
  lab = new Lab();
  await lab.start();
  for (const name of ['m1', ...AGENTS]) lab.machine(name);
  await provideBackupStorage(lab, 'm1');
  await lab.run(cluster({ agents: ['a1'], masterFlags: '--agent-ping-timeout 4secs' }));
  for (const project of PROJECTS) {
    for (const volume of ['first', 'second'])
      await lab.saveFile(`${project}-${volume}.yaml`, databaseFile(project, volume));
    await run(
      `mesoctl secret set ${project}/backup --file backup.env`,
      `mesoctl project deploy -f ${project}-first.yaml`,
    );
  }
  writers = { shop: new RowWriter(AGENTS, PORTS.shop), blog: new RowWriter(AGENTS, PORTS.blog) };
  await writers.shop.progress();
  await run('mesoctl volume backup shop --init');
});

afterAll(async () => {
  await Promise.all(Object.values(writers ?? {}).map((writer) => writer.stop()));
  await lab?.stop();
});

step('after a power cut, both databases start by themselves with every row', async () => {
  await writers.blog.progress();
  await powerOff('a1');
  execFileSync('cp', ['-a', diskOf('a1'), `${diskOf('a1')}.older`]);
  await boot('a1');
  for (const project of PROJECTS) expect(await writers[project].missing()).toEqual([]);
});

step('an older disk holds both databases, and the advice restores the newer backups', async () => {
  const saved = await backUpBoth();
  await powerOff('a1');
  renameSync(diskOf('a1'), `${diskOf('a1')}.newer`);
  renameSync(`${diskOf('a1')}.older`, diskOf('a1'));
  const before = { shop: writers.shop.acknowledged.length, blog: writers.blog.acknowledged.length };
  await boot('a1');
  for (const project of PROJECTS) {
    const commands = await adviceFor(project, 'data-lost');
    // The answer to one insert may have been on its way when the power failed.
    expect(writers[project].acknowledged.length).toBeLessThanOrEqual(before[project] + 1);
    await run(...commands);
    await expectRows(project, saved[project]);
  }
  await expectResolved('data-lost');
});

step('an emptied protected volume holds its database, and the advice restores the backup', async () => {
  const saved = await backUp('shop');
  await emptyVolume('shop');
  await run(...(await adviceFor('shop', 'data-lost')));
  await expectRows('shop', saved);
  await expectResolved('data-lost');
});

step('the backup of an emptied unprotected volume is a problem, whose advice restores the earlier one', async () => {
  const saved = await backUp('blog');
  await emptyVolume('blog');
  expect(await writers.blog.missing()).toEqual(expect.arrayContaining(saved));
  const [restore = ''] = /(?<=")mesoctl volume restore [^"]+/.exec(await run('mesoctl volume backup blog')) ?? [];
  await adviceFor('blog', 'backup-after-loss');
  await run('mesoctl project stop blog', restore, 'mesoctl project start blog');
  await expectRows('blog', saved);
});

step('an unprotected spool that empties, and an index that alternates between volumes, hold nothing', async () => {
  const inIndexer = (script: string) => run(`mesoctl app exec search/indexer -- sh -c '${script}'`);
  for (const index of ['blue', 'green']) await lab.saveFile(`${index}.yaml`, searchFile(index));
  await run('mesoctl project deploy -f blue.yaml');
  await inIndexer('touch /spool/letter');
  await run('mesoctl project deploy -f green.yaml');
  await inIndexer('rm /spool/letter');
  await run('mesoctl project deploy -f blue.yaml');
  expect(await inIndexer('ls /spool; cat /index/starts')).toBe('blue\nblue\n');
  expect(JSON.stringify(await listProblems())).not.toContain('data-lost');
  // Without `protect: false`, the index that the service has left gets a warning.
  await adviceFor('search', 'writes-left-behind');
  await run('mesoctl volume dismiss search:green', 'mesoctl project stop search');
  await expectResolved('writes-left-behind');
});

/** Moves the database to a new, empty volume on purpose, and returns the rows that it has acknowledged there. */
async function moveToSecondVolume(project: Project): Promise<number[]> {
  await run(`mesoctl project deploy -f ${project}-second.yaml --accept-data-risk`);
  writers[project].forget(await writers[project].missing());
  return writers[project].acknowledged;
}

step('a file that renames a protected volume, or returns to the earlier one, is refused', async () => {
  const refusal = { status: 6, output: expect.stringContaining('--accept-data-risk') };
  expect(await attempt('mesoctl project deploy -f shop-second.yaml')).toEqual(refusal);
  expect(await writers.shop.missing()).toEqual([]);
  await moveToSecondVolume('shop');
  expect(await attempt('mesoctl project deploy -f shop-first.yaml')).toEqual(refusal);
  expect(await writers.shop.missing()).toEqual([]);
});

step('a return to an abandoned unprotected volume is a problem, whose advice leads back to the rows', async () => {
  const rows = await moveToSecondVolume('blog');
  await run('mesoctl project deploy -f blog-first.yaml');
  const [rollback = ''] = await adviceFor('blog', 'volume-abandoned');
  await run(rollback);
  await expectRows('blog', rows);
  const [save = ''] = await adviceFor('blog', 'writes-left-behind');
  await run(save.replace('FILE', 'blog-interim.tar'));
  await expectResolved('writes-left-behind');
});

async function addAgent(name: string): Promise<void> {
  const [token] = /mcj_\S+/.exec(await run('mesoctl token create --join agent')) ?? [];
  await lab.run(`${name}# mesoctl agent join 10.0.0.1:5050 --hostname ${name} --token ${token} >agent.log 2>&1 &`);
}

step(
  'a replaced copy that returns is a problem, and the advised export has the rows that the backup lacked',
  async () => {
    await run('mesoctl master snapshot save cluster.snapshot', 'mesoctl security export --out cluster.pem');
    const saved = await backUpBoth();
    await powerOff('a1');
    await addAgent('a2');
    const left = { shop: [0], blog: [0] };
    for (const project of PROJECTS) {
      await run(
        `mesoctl project stop ${project}`,
        `mesoctl volume restore ${project}:second --agent a2`,
        `mesoctl project start ${project}`,
      );
      left[project] = await expectRows(project, saved[project]);
      expect(left[project]).not.toEqual([]);
    }
    await boot('a1');
    for (const project of PROJECTS) {
      const [command = ''] = await adviceFor(project, 'writes-left-behind');
      await run(command.replace('FILE', `${project}.tar`));
      expect(await rowsInArchive(`${project}.tar`)).toEqual(expect.arrayContaining(left[project]));
    }
    await expectResolved('writes-left-behind');
  },
);

step('after two moves and a snapshot restore, the advice selects the newest of three copies', async () => {
  await addAgent('a3');
  for (const project of PROJECTS) {
    await run(
      `mesoctl project stop ${project}`,
      `mesoctl volume export ${project}:second ${project}-move.tar`,
      `mesoctl volume import ${project}:second ${project}-move.tar --agent a3`,
      `mesoctl project start ${project}`,
    );
    expect(await writers[project].missing()).toEqual([]);
  }
  await lab.run(`$ kill %1; wait %1; mv /var/lib/mesoctl/master /var/lib/mesoctl/master-old
$ mesoctl master snapshot restore cluster.snapshot --work-dir /var/lib/mesoctl/master --name m1 --raft-address 10.0.0.1:5060 --confirm m1
$ mesoctl master start --name m1 --ip 10.0.0.1 --security-file cluster.pem >master.log 2>&1 &
$ until [ "$(mesoctl agent list | grep -c ACTIVE)" = ${AGENTS.length} ]; do sleep 0.5; done`);
  for (const project of PROJECTS) await run(`mesoctl project deploy -f ${project}-second.yaml --detach`);
  for (const project of PROJECTS) {
    const findAdvice = async () => {
      const { output } = await attempt(`mesoctl why project ${project}`);
      return output.includes('The newest copy is') ? output : undefined;
    };
    const advice = await until('the advice names the newest copy', findAdvice, POLL);
    await run(...(advice.match(/(?<=^[\s$]*(Try:)?\s*)mesoctl .*/gm) ?? []));
    expect(await writers[project].missing()).toEqual([]);
  }
});
