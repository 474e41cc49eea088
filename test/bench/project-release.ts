/**
 * Times the first `mesoctl project deploy` of 20 services, beside `docker-compose up --wait` of the same file. Both have the
 * image cached, and take turns to go first. The file sets `stable_for` to 0, because Compose has no stability period.
 * It needs root, docker.io, busybox-static and micromamba, and changes only its own network namespaces.
 *
 *   npm run bench -- project-release [rounds, 5] [--without-peer]
 */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { savedFiles } from '../contract/images/saved-image.js';
import { mesoctl } from '../e2e/cli-process.js';
import { type ServicesCluster, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';
import { installFromConda } from '../harness/conda.js';
import { installDockerCompose } from '../harness/docker-compose.js';
import { DockerEngine } from '../harness/docker-engine.js';
import { FakeHost } from '../harness/fake-host.js';
import { busyboxLayer } from '../images/layers.js';
import { tar } from '../unit/fetcher/archives.js';
import { FakeRegistry } from '../unit/images/fake-registry.js';
import { recordFigures } from './figures.js';
import { printHeader, printRuns } from './report.js';

const { values, positionals } = parseArgs({ allowPositionals: true, options: { 'without-peer': { type: 'boolean' } } });
const ROUNDS = Number(positionals[0] ?? 5);
const SERVICES = 20;
const STAGE_SIZE = 5;

/** Each shape returns the additional keys of service `i`. */
const SHAPES: Readonly<Record<string, (i: number) => object>> = {
  independent: () => ({}),
  staged: (i) => ({
    healthcheck: { test: 'wget -qO- 127.0.0.1', interval: '1s', retries: 100 },
    ...(i < STAGE_SIZE
      ? { volumes: [`v${i}:/data`] }
      : { depends_on: { [`s${i - STAGE_SIZE}`]: { condition: 'service_healthy' } } }),
  }),
};

interface System {
  readonly name: string;
  up(project: string): Promise<unknown>;
  down(project: string): Promise<unknown>;
}

function writeProject(directory: string, image: string, count: number, shape: (i: number) => object): void {
  const command = ['sh', '-c', 'echo ok >index.html; exec httpd -f'];
  const server = { image, command, expose: [80], stop_signal: 'SIGKILL' };
  const file = {
    services: Object.fromEntries(Array.from({ length: count }, (_, i) => [`s${i}`, { ...server, ...shape(i) }])),
    volumes: Object.fromEntries(Array.from({ length: STAGE_SIZE }, (_, i) => [`v${i}`, {}])),
    'x-mesoctl': { release: { stable_for: '0s' } },
  };
  mkdirSync(directory);
  writeFileSync(join(directory, 'compose.yaml'), JSON.stringify(file));
}

async function compare(cluster: ServicesCluster, engine: DockerEngine, image: string): Promise<void> {
  const pathOf = (project: string) => join(engine.directory, project);
  const compose = await installDockerCompose(engine);
  const run = async (...args: readonly string[]) => {
    const { status, stderr } = await mesoctl(['project', ...args], { MESOCTL_MASTER: cluster.master.address });
    if (status !== 0) throw new Error(`mesoctl project ${args.join(' ')} exited with ${status}:\n${stderr}`);
  };
  const both: readonly System[] = [
    {
      name: 'mesoctl',
      up: (project) => run('deploy', '-f', join(pathOf(project), 'compose.yaml')),
      down: (project) => run('delete', project, '--volumes', '--confirm', project),
    },
    {
      name: 'docker-compose',
      up: (project) => compose(pathOf(project), 'up', '--wait', '--pull', 'never'),
      down: (project) => compose(pathOf(project), 'down', '--volumes'),
    },
  ];
  const systems = values['without-peer'] ? both.slice(0, 1) : both;
  const measure = async (system: System, project: string) => {
    const startedMs = performance.now();
    await system.up(project);
    const seconds = (performance.now() - startedMs) / 1000;
    await system.down(project);
    return seconds;
  };
  writeProject(pathOf('warm-up'), image, 1, () => ({}));
  for (const system of systems) await measure(system, 'warm-up');
  for (const [project, shape] of Object.entries(SHAPES)) {
    writeProject(pathOf(project), image, SERVICES, shape);
    const results = systems.map((system) => ({ system, runs: [] as number[] }));
    for (let round = 0; round < ROUNDS; round++)
      for (const { runs, system } of round % 2 === 0 ? results : results.toReversed())
        runs.push(await measure(system, project));
    for (const { runs, system } of results) {
      printRuns(`${project}, ${system.name}`, runs, 's');
      for (const seconds of runs) recordFigures({ [`Time to deploy ${project} services, s`]: seconds }, system.name);
    }
  }
}

async function main(dockerHost: FakeHost): Promise<void> {
  printHeader(`release of ${SERVICES} services`);
  const engine = await DockerEngine.start(dockerHost, '--dns=127.0.0.1');
  const registry = await FakeRegistry.start();
  // The harness would shorten this period, and so hide a wait for it.
  const cluster = await startServicesCluster({ agents: 0, masterArgs: ['--stability-period', '10secs'] });
  try {
    const [image, layers] = [`${registry.name}/bench:1`, [busyboxLayer()]];
    registry.putImage('bench', '1', layers);
    await engine.ask('POST', '/images/load', {}, tar(savedFiles({ [image]: { layers } })));
    await cluster.addAgent({ resources: 'cpus:16;mem:32768;disk:65536;ports:[31000-32000]' });
    await waitForScheduler(cluster.master);
    await compare(cluster, engine, image);
  } finally {
    registry.close();
    await Promise.all([cluster.stop(), engine.close()]);
  }
}

const host = await FakeHost.open();
try {
  if (process.env.MESOCTL_TEST_PRIVATE_NETWORK === '1') await main(host);
  else {
    // The agent creates a bridge, so the script runs itself in a private network, where it can download nothing.
    await installFromConda('docker-compose', 5);
    const env = { ...process.env, MESOCTL_TEST_PRIVATE_NETWORK: '1' };
    const child = host.start(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
      env,
      stdio: 'inherit',
    });
    process.exitCode = (await once(child, 'exit'))[0] ?? 1;
  }
} finally {
  await host.close();
}
