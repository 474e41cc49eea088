/**
 * Measures what request counts cost. First, wrk loads this ingress and that of 0.3.0 in turns. Then a real scheduler gets
 * reports in which every route is busy and 1% of the requests fail.
 * Run: npm run bench -- request-counts [ROUTES] [ROUNDS]. It needs wrk.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { pause } from '../../src/base/system/pause.js';
import type { RoutesReport } from '../../src/services/records/routes.js';
import { MAX_SAMPLES_PER_REPORT, TRAFFIC_REPORT_INTERVAL_MS } from '../../src/services/records/traffic.js';
import { freePorts } from '../harness/cluster.mjs';
import { installFromConda } from '../harness/conda.js';
import { mesoctlPath, StartedProcess, sweep, until } from '../harness/process.mjs';
import { checkOutRelease, RELEASE_0_3 } from '../upgrade/released.js';
import { recordFigures } from './figures.js';
import { printHeader, printRuns } from './report.js';
import { ServicesBenchCluster } from './services-cluster.js';

const [routeCount = 2_000, rounds = 7] = process.argv.slice(2).map(Number);
const HOST = '127.0.0.1';
const APPS_PER_REQUEST = 100;

/** Starts an ingress that serves a saved table without a cluster, and returns its URL. It still reads the counts. */
async function startIngress(binPath: string, workDir: string, ports: readonly number[]): Promise<string> {
  const [http, https, noMaster] = await freePorts(3);
  const route = { key: 'http://*', scheme: 'http', host: '*', path: '', app: '/web', role: '*' };
  const routes = [
    { ...route, stripPath: false, middlewares: [], backends: ports.map((port) => ({ host: HOST, port })) },
  ];
  mkdirSync(workDir);
  writeFileSync(join(workDir, 'routes.json'), JSON.stringify({ routes }));
  const args = [
    ...[binPath, 'ingress', 'start', '--master', `${HOST}:${noMaster}`, '--work-dir', workDir],
    ...['--traefik', join(await installFromConda('traefik', 3), 'traefik'), '--'],
    ...[`--entryPoints.web.address=${HOST}:${http}`, `--entryPoints.websecure.address=${HOST}:${https}`],
  ];
  new StartedProcess({ name: 'ingress', logPath: join(workDir, 'log'), command: process.execPath, args });
  const url = `http://${HOST}:${http}`;
  await until('the route is served', async () => (await fetch(url).catch(() => undefined))?.ok);
  await requestsPerSecond(url);
  return url;
}

async function requestsPerSecond(url: string): Promise<number> {
  const { stdout } = await execa('wrk', ['--threads', '1', '--connections', '32', '--duration', '2s', url]);
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests failed:\n${stdout}`);
  return Number(/Requests\/sec:\s*(\S+)/.exec(stdout)?.[1]);
}

async function measureIngress(): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  const ports = await freePorts(2);
  const servers = ports.map((port) => createServer((_, response) => response.end('ok')).listen(port, HOST));
  try {
    const released = await startIngress((await checkOutRelease(RELEASE_0_3)).binPath, join(dir, 'released'), ports);
    const current = await startIngress(mesoctlPath, join(dir, 'current'), ports);
    const runs: { before: number; now: number }[] = [];
    while (runs.length < rounds)
      runs.push({ before: await requestsPerSecond(released), now: await requestsPerSecond(current) });
    for (const { before, now } of runs) {
      recordFigures({ 'Requests per second': now });
      recordFigures({ 'Requests per second': before }, 'The ingress of 0.3.0, without counts');
    }
    printRuns(
      RELEASE_0_3.commit,
      runs.map(({ before }) => before),
      'requests/s',
    );
    printRuns(
      'this checkout',
      runs.map(({ now }) => now),
      'requests/s',
    );
    printRuns(
      'ratio',
      runs.map(({ before, now }) => (100 * now) / before),
      '%',
    );
  } finally {
    for (const server of servers) server.close().closeAllConnections();
    await sweep(dir);
  }
}

async function measureScheduler(cluster: ServicesBenchCluster): Promise<void> {
  const app = { cmd: 'serve', cpus: 0.1, mem: 64, portDefinitions: [{ port: 0 }] };
  const apps = Array.from({ length: routeCount }, (_, i) => ({
    ...app,
    id: `/app${i}`,
    routes: [`http://app${i}.test`],
  }));
  for (let i = 0; i < apps.length; i += APPS_PER_REQUEST)
    await cluster.send('PUT', '/v2/apps', apps.slice(i, i + APPS_PER_REQUEST));
  await cluster.deployed(apps.length);
  const { routes } = (await (await fetch(`${cluster.api}/mesoctl/v1/routes`)).json()) as RoutesReport;
  const counts = { requests: 100, failures: 1, latency: [50, 30, 15, 4, 1, 0, 0] };
  const all = routes.map(({ app: id, backends: [backend], key }) => ({ app: id, route: key, backend, ...counts }));
  const report = async (times: number) => {
    for (let n = 0; n < times; n++) {
      for (let i = 0; i < all.length; i += MAX_SAMPLES_PER_REPORT) {
        const samples = all.slice(i, i + MAX_SAMPLES_PER_REPORT);
        await cluster.send('POST', '/mesoctl/v1/routes/reports', { ingress: 'edge', judgesReleases: true, samples });
      }
      await pause(TRAFFIC_REPORT_INTERVAL_MS);
    }
  };
  // The apps' stability periods end meanwhile.
  await report(6);
  const [before, startedMs] = [cluster.usage().services, performance.now()];
  await report(10);
  const { cpuSeconds, rssMb } = cluster.usage().services;
  const percent = (100_000 * (cpuSeconds - before.cpuSeconds)) / (performance.now() - startedMs);
  console.log(`scheduler with ${routeCount} busy routes: ${percent.toFixed(1)}% of a core, ${Math.round(rssMb)} MiB`);
  recordFigures({ [`CPU usage of the scheduler with ${routeCount} busy routes, % of a core`]: percent });
}

printHeader('request counts');
if (rounds > 0) await measureIngress();
if (routeCount > 0) {
  const cluster = await ServicesBenchCluster.start(Math.ceil(routeCount / 100));
  await measureScheduler(cluster).finally(() => cluster.stop());
}
