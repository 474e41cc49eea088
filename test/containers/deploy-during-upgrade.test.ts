/**
 * Today's command deploys a Compose file with a migration, a native file and a run to a cluster of release 142d5a1c5, and again at each step of its
 * upgrade. The services use the host network, so the agent creates no bridge.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { savedFiles } from '../contract/images/saved-image.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { tar } from '../unit/fetcher/archives.js';
import { ClusterClient } from '../upgrade/cluster-client.js';
import { RELEASE_0_2_SECRETS } from '../upgrade/released.js';
import { buildBeforeAll, STEP_OPTIONS } from '../upgrade/rolling-upgrade.js';

const IMAGE = 'tool:1';
const released = buildBeforeAll(RELEASE_0_2_SECRETS);
const addStep = createSteps();
const step = (title: string, body: () => Promise<void>) => addStep(title, body, STEP_OPTIONS);

let cluster: Cluster;
let client: ClusterClient;
let deployments = 0;

const path = (name: string) => join(cluster.scratchDir, name);

beforeAll(async () => {
  const { binPath } = released();
  const args = ['--services', '--services-port', '0', '--services-user', 'root'];
  cluster = await startCluster({ masters: 3, agents: 0, master: { binPath, args, deadlineMs: 180_000 } });
  client = new ClusterClient(cluster);
  const layers = [tar([{ path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 }])];
  for (const name of ['registry', 'shop']) mkdirSync(path(name));
  writeFileSync(
    path(`registry/${IMAGE}.tar`),
    tar(savedFiles({ [IMAGE]: { layers, config: { Entrypoint: ['/bin/busybox'] } } })),
  );
  const resources = 'cpus:4;mem:2048;disk:1024';
  await cluster.addAgent({ binPath, resources, args: ['--docker-registry', path('registry')], deadlineMs: 180_000 });
  await client.untilServicesRespond();
}, STEP_OPTIONS.timeout);

afterAll(() => cluster?.stop(), STEP_OPTIONS.timeout);

async function upgrade(daemon: Daemon): Promise<void> {
  await daemon.stop();
  daemon.binPath = mesoctlPath;
  await daemon.restart();
  await client.untilServicesRespond();
}

async function schedulerMaster(): Promise<Daemon> {
  const leader = await client.leader();
  const { lease } = await client.callExtension(leader, 'LEASE_GET', { namespace: 'services', name: 'scheduler' });
  const { members } = (await client.callExtension(leader, 'MEMBERS')).members;
  const { name } = members.find(({ id }: Json) => id === lease.holder);
  return assertPresent(
    cluster.masters.find((master) => master.name === name),
    'a master holds the lease',
  );
}

function lastReleasedMaster(): Daemon {
  return assertPresent(
    cluster.masters.find(({ binPath }) => binPath !== mesoctlPath),
    'one master runs the release',
  );
}

function hasNativeApi(): Promise<boolean> {
  return client.services('GET', '/mesoctl/v2/info').then(Boolean, () => false);
}

/** Deploys a new version of everything, and checks that the migration ran once, before the service that waits for it. */
async function deployEverything(): Promise<void> {
  const number = ++deployments;
  const mesoctl = (...args: string[]) => client.run(mesoctlPath, args);
  const small = { resources: { reservations: { cpus: '0.1', memory: '32m' } } };
  const service = {
    image: IMAGE,
    network_mode: 'host',
    deploy: small,
    environment: { NUMBER: number },
    stop_grace_period: '1s',
  };
  const services = {
    migrate: { ...service, command: ['true'] },
    web: {
      ...service,
      command: ['sleep', '100000'],
      secrets: ['key'],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
  };
  writeFileSync(path('shop/key'), `key ${number}`);
  writeFileSync(path('shop/compose.yaml'), JSON.stringify({ services, secrets: { key: { file: 'key' } } }));
  const process = `mem: 32M, env: {NUMBER: ${number}}`;
  writeFileSync(
    path('native.yaml'),
    `{kind: app, name: api, cmd: exec sleep 100000, ${process}}\n---\n{kind: job, name: count, cmd: "echo $NUMBER", ${process}}`,
  );
  const files = [path('shop/compose.yaml'), path('native.yaml')];
  const deployAll = async (...flags: string[]): Promise<Json[]> =>
    (await Promise.all(files.map((file) => mesoctl('app', 'deploy', file, '--json', ...flags)))).flatMap((text) =>
      JSON.parse(text),
    );

  const change = number === 1 ? 'create' : 'restart';
  expect(await deployAll()).toMatchObject([
    { id: '/shop/web', change, ready: 1 },
    { id: '/api', change, ready: 1 },
  ]);
  const { runs } = await client.services('GET', '/mesoctl/v1/jobs/shop.migrate');
  const web = await client.services('GET', '/mesoctl/v1/apps/shop/web');
  expect(runs.map(({ state }: Json) => state)).toEqual(Array(number).fill('succeeded'));
  expect(Date.parse(web.version)).toBeGreaterThanOrEqual(runs[0].endedAt);
  expect((await deployAll('--dry-run')).map((one) => one.change)).toEqual(Array(4).fill('none'));
  expect(await mesoctl('job', 'run', 'count')).toBe(`${number}\n`);
}

/** Deploys a service that appends `word` to a volume with a `name`. Returns the command's records. */
async function deployWriter(bin: string, project: string, word: string): Promise<Json[]> {
  const command = ['sh', '-c', `echo ${word} >>/data/words; exec /bin/busybox sleep 100000`];
  const healthcheck = { test: ['CMD', '/bin/busybox', 'grep', word, '/data/words'], interval: '1s', retries: 100 };
  const db = {
    image: IMAGE,
    network_mode: 'host',
    stop_grace_period: '1s',
    command,
    healthcheck,
    volumes: ['pg:/data'],
  };
  const pg = { name: 'production-pg', 'x-mesoctl': { size: '16m' } };
  writeFileSync(path('writer.yaml'), JSON.stringify({ name: project, services: { db }, volumes: { pg } }));
  return JSON.parse(await client.run(bin, ['app', 'deploy', path('writer.yaml'), '--json']));
}

function wordsOf(project: string): Promise<string> {
  return client.run(mesoctlPath, ['app', 'exec', `${project}/db`, '--', '/bin/busybox', 'cat', '/data/words']);
}

step('the released cluster', async () => {
  await deployWriter(released().binPath, 'old', 'one');
  expect(await deployWriter(mesoctlPath, 'old', 'one')).toMatchObject([{ change: 'none' }]);
  expect(await hasNativeApi()).toBe(false);
  await deployEverything();
});

step('the standbys are upgraded', async () => {
  const scheduler = await schedulerMaster();
  for (const master of cluster.masters.filter((one) => one !== scheduler)) await upgrade(master);
  await deployEverything();
});

step('the scheduler is upgraded, and a standby is not', async () => {
  const last = lastReleasedMaster();
  await last.stop();
  await client.until('an upgraded process has taken over', hasNativeApi);
  await last.restart();
  await deployEverything();
});

step('all masters are upgraded', async () => {
  await upgrade(lastReleasedMaster());
  await deployEverything();
});

step('the agent is upgraded', async () => {
  for (const agent of cluster.agents) await upgrade(agent);
  await deployEverything();
});

step('a volume with a name keeps the data that the released command stored under its key', async () => {
  expect(await deployWriter(mesoctlPath, 'old', 'one')).toMatchObject([{ change: 'none' }]);
  await deployWriter(mesoctlPath, 'old', 'two');
  expect(await wordsOf('old')).toBe('one\ntwo\n');
});

step("the released command updates a service to which today's command gave a shared volume", async () => {
  await deployWriter(mesoctlPath, 'new', 'one');
  for (const word of ['two', 'two']) await deployWriter(released().binPath, 'new', word);
  await client.run(mesoctlPath, ['app', 'set', 'new/db', '--volume-size', '32M']);
  expect(await wordsOf('new')).toBe('one\ntwo\n');
  expect(JSON.parse(await client.run(mesoctlPath, ['volume', 'list', 'new/db', '--json']))).toMatchObject([
    { name: 'new:production-pg', app: '/new/db', path: '/data', size_mb: 32 },
  ]);
});
