/** Runs the commands of the move in docs/migrate/marathon-volumes.md, while clients write to a PostgreSQL server of Marathon. */
import { chmodSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { running, waitForScheduler } from '../e2e/services-fixture.js';
import { get } from '../harness/api.mjs';
import { type Cluster, cleanEnvironment, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { createSteps } from '../harness/steps.js';
import { BIN, INITDB, query, WAIT } from './postgres.js';
import { type MarathonApp, startResidentMarathon } from './resident-marathon.js';

vi.setConfig({ testTimeout: 300_000 });

const PAGE = readFileSync(join(projectRoot, 'docs/migrate/marathon-volumes.md'), 'utf8');
const SQL_PORT = 5432;
const COUNT = 'select count(*) from orders';
const VOLUME = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };
const SMALL = { cmd: 'sleep 1000', cpus: 0.1, mem: 64, instances: 1, role: 'marathon' };
/** Writes a random ID that only root can read into an empty volume. */
const STATEFUL = {
  ...SMALL,
  container: VOLUME,
  cmd: 'umask 77; test -s data/id || cat /proc/sys/kernel/random/uuid >data/id; cat data/id && exec sleep 1000',
};
const PINNED = { ...STATEFUL, requirePorts: true, constraints: [['hostname', 'IS', 'node-1']] };
const APPS = [
  {
    ...STATEFUL,
    id: '/db',
    user: 'nobody',
    cmd: `test -d data/pg || ${BIN}/${INITDB} data/pg; exec ${BIN}/postgres -D data/pg -F -k '' -p ${SQL_PORT}`,
  },
  { ...STATEFUL, id: '/queue', instances: 2 },
  { ...PINNED, id: '/pinned', portDefinitions: [{ port: 31_900 }] },
  { ...SMALL, id: '/web' },
  { ...SMALL, id: '/worker', dependencies: ['/web', '/db'] },
  { ...SMALL, id: '/big', cpus: 64 },
];

const step = createSteps();
let cluster: Cluster;
let api: string;
let marathon: Awaited<ReturnType<typeof startResidentMarathon>>;
let printed: string;

async function run(command: string, app = 'db'): Promise<string> {
  const line = command
    .replace('marathon:8080', marathon.address)
    .replace('/v2/apps/db', `/v2/apps/${app}`)
    .replaceAll('db#data#UUID', marathon.volumeOf(app))
    .replace('MARATHON_ID', marathon.frameworkId());
  const { scratchDir: cwd, master } = cluster;
  const env = cleanEnvironment({ MESOCTL_MASTER: master.address, PATH: `${cwd}/bin:${process.env.PATH}` });
  const options = { all: true, cwd, env, extendEnv: false, stdin: 'ignore', timeout: WAIT.deadlineMs } as const;
  return (await execa('bash', ['-c', line], options)).all;
}

function splitCommands(lines: string): readonly string[] {
  return lines
    .trim()
    .replace(/&&\n */g, '&& ')
    .split(/\n */);
}

/** Returns the commands of a section of the page. */
function commandsOf(heading: string): readonly string[] {
  const section = PAGE.split(/^##+ /m).find((text) => text.startsWith(heading));
  const blocks = assertPresent(section, `the page has the section ${heading}`).matchAll(/^```sh\n(.*?)\n```/gms);
  return Array.from(blocks, ([, lines = '']) => splitCommands(lines)).flat();
}

async function follow(commands: readonly string[], app?: string): Promise<string> {
  let output = '';
  for (const command of commands) output = await run(command, app);
  return output;
}

/** Returns the commands that the import has printed for an app. */
function printedFor(app: string): readonly string[] {
  const [, lines = ''] = new RegExp(`^${app} stays stopped.*\\n((?:  .*\\n?)+)`, 'm').exec(printed) ?? [];
  return splitCommands(lines);
}

/** Returns the sorted IDs in the volumes of an app, of both schedulers. */
async function idsOf(app: string): Promise<readonly string[]> {
  const pattern = `${cluster.agents[0]?.workDir}/volumes/roles/marathon/${app}#*/id`;
  return (await execa('sh', ['-c', `cat ${pattern} | sort`], { lines: true })).stdout;
}

async function startMarathon(apps: readonly MarathonApp[]): Promise<void> {
  marathon = await startResidentMarathon(cluster.master.address, apps);
  for (const { id, instances } of apps.filter(({ cmd }) => cmd === STATEFUL.cmd))
    await until(`Marathon runs ${id}`, async () => (await idsOf(id.slice(1))).length === instances, WAIT);
}

/** Returns the owners of all reservations in the cluster, according to the master. */
async function reservingFrameworks(): Promise<readonly string[]> {
  const { text } = await get(`${cluster.master.url}/master/slaves`);
  return [...new Set(Array.from(text.matchAll(/"marathon_framework_id","value":"([^"]+)"/g), ([, id = '']) => id))];
}

beforeAll(async () => {
  cluster = await startCluster({
    master: { args: ['--services', '--services-port', '0'] },
    agent: { args: ['--hostname', 'node-1'], resources: 'cpus:8;mem:4096;disk:1000;ports:[31000-32000]' },
  });
  chmodSync(cluster.scratchDir, 0o755);
  mkdirSync(join(cluster.scratchDir, 'bin'));
  symlinkSync(mesoctlPath, join(cluster.scratchDir, 'bin/mesoctl'));
  api = await waitForScheduler(cluster.master);
  await untilAgentsActive(cluster);
  await startMarathon(APPS);
});

afterAll(async () => {
  await marathon?.stop();
  await cluster?.stop();
});

step('the import starts no app with volumes, and an app that cannot start delays no other', async () => {
  await query('127.0.0.1', SQL_PORT, 'create table orders (id serial)');
  printed = await follow(commandsOf('1.'));
  await running(api, '/worker', 1);
  const volumes = JSON.parse(await run('mesoctl volume list --json'));
  expect(schemaErrors('volume-list', volumes)).toEqual([]);
  const framework = { id: marathon.frameworkId(), name: 'marathon', removed: false };
  expect(volumes).toMatchObject(Array(4).fill({ app: null, framework }));
  expect(await run('mesoctl volume list')).toMatch(/ BACKUP +FRAMEWORK\n.* marathon\n/);
  expect(await run("mesoctl volume show 'db#data#UUID'")).toContain(`marathon (${framework.id})`);
  await expect(run('mesoctl framework unreserve MARATHON_ID --yes')).rejects.toMatchObject({ exitCode: 6 });
});

step('the moved database has every row that the old one has acknowledged', async () => {
  const commands = commandsOf('2.');
  expect(printedFor('db')).toEqual(
    commands.slice(2).map((one) => one.replace('db#data#UUID', marathon.volumeOf('db'))),
  );
  // Each connection is short, because PostgreSQL waits for its clients after SIGTERM. The first refusal ends the loop.
  const insert = `${BIN}/psql -h 127.0.0.1 -p ${SQL_PORT} -U postgres -c 'insert into orders default values'`;
  const writer = execa('sh', ['-c', `while ${insert}; do sleep 0.05; done`], { lines: true });
  await until('there are rows', async () => Number(await query('127.0.0.1', SQL_PORT, COUNT)) > 2, WAIT);
  await follow(commands);
  const acknowledged = (await writer).stdout.length;
  expect(Number(await query('127.0.0.1', SQL_PORT, COUNT))).toBe(acknowledged);
  return `${acknowledged} rows`;
});

step('the printed commands move several instances, and an app whose port Marathon has reserved', async () => {
  const [[stop = '', wait = ''], [remove = '']] = [commandsOf('2.'), commandsOf('4.')];
  const before = [await idsOf('queue'), await idsOf('pinned')];
  await Promise.all(['queue', 'pinned'].map((app) => run(stop, app)));
  const volumes = new Set(printed.match(/(queue|pinned)#data#[\w-]+/g));
  await follow(Array.from(volumes, (id) => wait.replace('db#data#UUID', id)));
  const forPinned = printedFor('pinned').map((line) =>
    line.startsWith('# Marathon keeps port 31900') ? remove : line,
  );
  await Promise.all([follow([...printedFor('queue'), remove], 'queue'), follow(forPinned, 'pinned')]);
  await until('Marathon has destroyed its copies', async () => (await idsOf('[pq]*')).length === 3, WAIT);
  expect([await idsOf('queue'), await idsOf('pinned')]).toEqual(before);
});

step('after the last step, the rows are still there, and only apps have reservations', async () => {
  const rows = await query('127.0.0.1', SQL_PORT, COUNT);
  const commands = [...commandsOf('3.'), ...commandsOf('4.')];
  await follow(commands.slice(0, -1));
  await marathon.stop();
  await follow(commands.slice(-1));
  expect(await reservingFrameworks()).toEqual([expect.stringMatching(/^services-/)]);
  await running(api, '/db', 1);
  expect(await query('127.0.0.1', SQL_PORT, COUNT)).toBe(rows);
});

step('why names the reservation that a removed Marathon has left, and the page frees it', async () => {
  const left = { ...PINNED, id: '/left', portDefinitions: [{ port: 31_901 }] };
  await startMarathon([left]);
  await run('mesoctl app import http://marathon:8080 --user root');
  await marathon.stop();
  await run('mesoctl framework teardown MARATHON_ID --yes');
  const why = async () => (await run('mesoctl why app left')).replace(/\s+/g, ' ');
  await until('why names it', async () => /reserved there for left\.instance-.*ports 31901/.test(await why()), WAIT);
  const listed = JSON.parse(await run('mesoctl framework reservations --json'));
  expect(schemaErrors('framework-reservations', listed)).toEqual([]);
  expect(listed).toMatchObject([{ state: 'orphaned', ports: ['31901'], volumes: [marathon.volumeOf('left')] }]);
  const before = await idsOf('left');
  await run('mesoctl framework unreserve MARATHON_ID --yes');
  await running(api, '/left', 1);
  expect(await idsOf('left')).toEqual(expect.arrayContaining([...before]));
  await follow(commandsOf('Reservations that are left over'), 'left');
  expect(await reservingFrameworks()).toEqual([expect.stringMatching(/^services-/)]);
});
