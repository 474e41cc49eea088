/**
 * The Compose projects in differential/ run under Docker with docker-compose, which is the oracle, and on a cluster.
 * After the same crashes and restarts, they must be in the same state. The cases are independent.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CLIENTS } from '../failover/network.js';
import { type DockerCompose, installDockerCompose } from '../harness/docker-compose.js';
import { DockerEngine } from '../harness/docker-engine.js';
import { StartedProcess } from '../harness/process.mjs';
import { VolumePlugin } from '../harness/volume-plugin.js';
import { docker } from '../images/probe-runners.js';
import { MultihostCluster } from './cluster.js';
import { buildProjectImages } from './differential/images.js';
import { ClusterProject, DockerProject, type Project } from './differential/runners.js';

interface Case {
  readonly title: string;
  /** Deploys and operates the project, and returns what it has observed. */
  observe(project: Project): Promise<object>;
  /** The essential observations, without which two equal failures would pass. */
  readonly expected: object;
}

const SLOW = { timeout: 900_000 };
const psql = (query: string) => `psql -XAt -h 127.0.0.1 -U postgres -c '${query}'`;
const lines = (...all: readonly string[]) => all.join('\n');
/**
 * RabbitMQ confirms a declaration before Mnesia has written the transaction's outcome, and a crash in between aborts
 * it. The queue is durable once that outcome follows it in the log, or once the log has been merged into the table.
 */
const QUEUE_IS_COMMITTED = lines(
  'cd $(dirname /data/mnesia/*/schema.DAT)',
  "grep -q orders rabbit_durable_queue.DC? || tr -cd a-z <LATEST.LOG | grep -q 'orders.*committed'",
);

let cluster: MultihostCluster;
let engine: DockerEngine;
let compose: DockerCompose;
let plugin: VolumePlugin;
const imageLoads = new Map<string, Promise<unknown>>();

/** The cases by the name of their project. */
const CASES: Readonly<Record<string, Case>> = {
  queues: {
    title: "RabbitMQ's queues survive a crash",
    async observe(project) {
      await project.perform('deploy');
      await project.exec('broker', 'amqp-declare-queue -d -q orders; amqp-publish -p -r orders -b first-order');
      // The client does not wait for a confirmation.
      await project.eventually('broker', 'grep -rq first-order /data/mnesia');
      await project.eventually('broker', QUEUE_IS_COMMITTED);
      await project.crash('broker');
      return { message: await project.exec('broker', 'amqp-get -q orders') };
    },
    expected: { message: 'first-order' },
  },
  uploads: {
    title: 'gunicorn and an RQ worker exchange files through a volume that a migration has prepared',
    async observe(project) {
      const download = (name: string) => project.eventually('redis', `wget -qO- web:8000/${name} | grep .`);
      const convert = async (name: string) => {
        await project.eventually('redis', `wget -qO- --post-data ${name} web:8000/${name}`);
        return download(name);
      };
      await project.perform('deploy');
      const first = await convert('one');
      await project.crash('worker');
      const afterCrash = await convert('two');
      await project.perform('stop', 'start');
      const files = await project.exec('worker', "find /data | sort | xargs stat -c '%n %u:%g %a'");
      return { first, afterCrash, afterStop: await download('one'), files };
    },
    expected: { first: 'ONE', afterCrash: 'TWO', afterStop: 'ONE', states: { migrate: 'completed' } },
  },
  proxy: {
    title: 'nginx serves only the mounted site, and resolves an upstream that starts later',
    async observe(project) {
      const pages = () => project.eventually('api', 'wget -qO- proxy; echo; wget -qO- proxy/api');
      await project.perform('deploy');
      const first = await pages();
      await project.crash('proxy');
      const afterCrash = await pages();
      const files = await project.exec('proxy', 'cd /etc/nginx/conf.d; touch new site.conf 2>&1 || ls -A');
      return { first, afterCrash, files };
    },
    expected: { first: lines('my site', 'upstream'), afterCrash: lines('my site', 'upstream') },
  },
  names: {
    title: 'Redis binds to its own name, and peers whose checks call each other become healthy',
    async observe(project) {
      await project.perform('deploy');
      await project.crash('redis');
      await project.crash('peer1');
      await project.perform('restart');
      return { answer: await project.eventually('peer2', "printf 'PING\\nQUIT\\n' | nc redis 6379 | grep PONG") };
    },
    expected: { answer: '+PONG', states: { redis: 'ready', peer1: 'ready', peer2: 'ready' } },
  },
  seed: {
    title: 'a service without restart inserts one row for each start of the project',
    async observe(project) {
      const count = async () => {
        await cluster.until('the seed completes', async () => (await project.states()).seed === 'completed');
        return project.exec('db', psql('select count(*) from seeds'));
      };
      await project.perform('deploy');
      const first = await count();
      await project.crash('db');
      const afterCrash = await count();
      await project.perform('stop', 'start');
      return { first, afterCrash, afterStop: await count() };
    },
    expected: { first: '1', afterCrash: '1', afterStop: '2' },
  },
  'first-start': {
    title: "PostgreSQL finishes an initialization that outlasts its check's retries",
    async observe(project) {
      await project.perform('deploy');
      return { setup: await project.exec('db', psql('table setup')) };
    },
    expected: { setup: 'finished' },
  },
  sqlite: {
    title: 'databases in an existing and a missing relative directory survive a crash and a restart',
    async observe(project) {
      await project.perform('deploy');
      await project.crash('db');
      writeFileSync(join(project.directory, 'data/start.sql'), 'insert into starts values (2);');
      // Docker sees the edit at once, and restarts the service only for a changed definition.
      writeFileSync(join(project.directory, 'compose.override.yaml'), 'services: {db: {environment: [EDITED=1]}}');
      await project.perform('deploy');
      await project.perform('restart');
      const read = (path: string) => project.exec('db', `sqlite3 ${path}/app.db 'select group_concat(n) from starts'`);
      return { existing: await read('/data'), missing: await read('/absent') };
    },
    expected: { existing: '1,1,2,2', missing: '1,1,2,2' },
  },
  merged: {
    title: 'an override file, include and extends give the same containers',
    async observe(project) {
      await project.perform('deploy');
      return {
        env: await project.exec('web', 'env | grep ^X_ | sort'),
        mounts: await project.exec('web', 'ls /srv'),
        origins: await project.eventually('web', 'cat /srv/origin; wget -qO- api/origin'),
      };
    },
    expected: {
      env: lines('X_BASE=base', 'X_MAIN=main', 'X_REPLACED=override'),
      mounts: lines('origin', 'override'),
      origins: lines('base', 'included'),
    },
  },
  settings: {
    title: "extra_hosts, dns, sysctls, tmpfs, read_only and a secret's mode take effect, and /etc/hosts is writable",
    async observe(project) {
      const server = cluster.network.ipOf(CLIENTS);
      writeFileSync(join(project.directory, '.env'), `SERVER=${server}`);
      writeFileSync(join(project.directory, 'password'), 'secret', { mode: 0o600 });
      await project.perform('deploy');
      await project.exec('plain', 'echo 127.0.0.1 appended >>/etc/hosts');
      await project.exec('locked', 'touch /scratch/old');
      await project.crash('locked');
      const inspect = (script: string) => project.exec('locked', script);
      // wget prints the address, although nothing listens there.
      const resolve = async (name: string) =>
        (await inspect(`wget -O- ${name} 2>&1 || true`)).replaceAll(server, 'SERVER').split('\n')[0];
      return {
        names: [await resolve('legacy'), await resolve('wiki')],
        peer: await project.eventually('locked', 'wget -qO- plain/group | grep root'),
        appended: await project.exec('plain', 'wget -qO- appended/group | grep root'),
        sysctls: await inspect('cat /proc/sys/net/core/somaxconn /proc/sys/kernel/msgmax'),
        tmpfs: await inspect('head -c 2000000 /dev/zero >/scratch/big || stat -c "%n %s" /scratch/*'),
        writable: await inspect('for f in /new /tmp/new /etc/hosts /dev/shm/new; do ! touch $f || echo $f; done'),
        secret: await inspect('stat -c %a /run/secrets/password; cat /run/secrets/password'),
      };
    },
    expected: {
      names: ['Connecting to legacy (SERVER:80)', 'Connecting to wiki (SERVER:80)'],
      appended: 'root:x:0:',
      sysctls: lines('777', '9000'),
      tmpfs: '/scratch/big 1048576',
      writable: '/dev/shm/new',
      secret: lines('600', 'secret'),
    },
  },
};

/** Starts Docker on one more host of the cluster's network. */
async function startDocker(): Promise<void> {
  cluster.network.add('docker');
  const [enter = '', ...launcher] = cluster.network.launcherOf('docker');
  engine = await DockerEngine.start(
    { start: (program, args = [], options = {}) => spawn(enter, [...launcher, program, ...args], options) },
    // Docker would otherwise fall back to public name servers.
    '--dns=127.0.0.1',
  );
  compose = await installDockerCompose(engine);
}

/** Loads only the images that the selected cases need. */
async function createDockerProject(name: string): Promise<Project> {
  const project = new DockerProject(name, cluster.path('docker'), compose);
  for (const image of (await compose(project.directory, 'config', '--images')).split('\n')) {
    if (!imageLoads.has(image))
      imageLoads.set(image, docker(engine, 'load', '--input', cluster.path('images', `${image}.tar`)));
    await imageLoads.get(image);
  }
  return project;
}

/** Starts the only server that knows wiki.corp.example. It ends with the cluster, because it names the scratch directory. */
function startNameServer(): void {
  const ip = cluster.network.ipOf(CLIENTS);
  const settings = ['no-resolv', 'no-hosts', 'bind-interfaces', `listen-address=${ip}`, 'local=/#/'];
  writeFileSync(cluster.path('corp.conf'), lines(...settings, `host-record=wiki.corp.example,${ip}`));
  const args = ['--no-daemon', `--conf-file=${cluster.path('corp.conf')}`];
  new StartedProcess({ name: 'dnsmasq-corp', logPath: cluster.path('corp.log'), command: 'dnsmasq', args });
}

beforeAll(async () => {
  const images = buildProjectImages();
  cluster = new MultihostCluster({ masters: 1 });
  plugin = new VolumePlugin(cluster.path('disks'));
  await plugin.listen(cluster.path('plugins/disks.sock'));
  await cluster.start(['--resources', 'cpus:4;mem:4096;disk:16384', '--volume-driver-dirs', cluster.path('plugins')]);
  for (const name of readdirSync(images)) symlinkSync(join(images, name), cluster.path('images', name));
  startNameServer();
  await startDocker();
}, 900_000);

afterAll(() => Promise.all([engine?.close(), cluster?.stop(), plugin?.close()]));

for (const [name, { expected, observe, title }] of Object.entries(CASES))
  test.concurrent(`${name}: ${title}`, SLOW, async () => {
    const run = async (project: Project) => {
      const observed = { ...(await observe(project)), states: await project.states() };
      await project.remove();
      return observed;
    };
    const [oracle, actual] = await Promise.all([
      createDockerProject(name).then(run),
      run(new ClusterProject(name, cluster)),
    ]);
    expect(oracle).toMatchObject(expected);
    expect(actual).toEqual(oracle);
  });

test.concurrent(
  "external: a driver's volume keeps its data through a crash and the project's deletion",
  SLOW,
  async () => {
    plugin.volumes.set('orders', { options: {}, mounts: new Set() });
    mkdirSync(cluster.path('disks/orders'), { recursive: true });
    const project = new ClusterProject('external', cluster);
    await project.perform('deploy');
    await project.exec('db', 'echo one >>/data/rows');
    await project.crash('db');
    await project.exec('db', 'echo two >>/data/rows');
    await project.remove();
    await cluster.until('the volume is unmounted', () => plugin.volumes.get('orders')?.mounts.size === 0);
    expect(readFileSync(cluster.path('disks/orders/rows'), 'utf8')).toBe('one\ntwo\n');
    expect(new Set(plugin.changes)).toEqual(new Set(['Mount orders', 'Unmount orders']));
  },
);
