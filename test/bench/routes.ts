/**
 * Measures the time from a request that changes a route until Traefik serves the change, through a real master,
 * scheduler and ingress. All routes are https, which costs the most. The changed app is a real server; the others have
 * one instance each on emulated agents.
 * Run: npm run bench -- routes [APPS] [ROUTES_PER_APP] [CHANGES]
 */
import { get } from 'node:https';
import { join } from 'node:path';
import { pause } from '../../src/base/system/pause.js';
import { CliRun } from '../e2e/cli-process.js';
import { freePorts, startAgent } from '../harness/cluster.mjs';
import { installFromConda } from '../harness/conda.js';
import { until } from '../harness/process.mjs';
import { usageOf } from './process-usage.js';
import { printHeader, printRuns } from './report.js';
import { ServicesBenchCluster } from './services-cluster.js';

const [apps = 500, routesPerApp = 20, changes = 7] = process.argv.slice(2).map(Number);
/** Larger requests can cost the scheduler its lease on a busy machine. */
const APPS_PER_REQUEST = Math.ceil(100 / routesPerApp);
const SERVER = "require('http').createServer((_, response) => response.end()).listen(process.env.PORT0, '127.0.0.1')";

const hostOf = (name: string, route = 0) => `${name}-${route}.example.com`;
const routesOf = (name: string) => Array.from({ length: routesPerApp }, (_, i) => `https://${hostOf(name, i)}`);
const appOf = (name: string) => ({
  id: `/${name}`,
  cpus: 0.1,
  mem: 64,
  portDefinitions: [{ port: 0 }],
  routes: routesOf(name),
});

function waitUntilServed(name: string): Promise<boolean> {
  const options = { host: '127.0.0.1', port: httpsPort, headers: { host: hostOf(name) }, rejectUnauthorized: false };
  const isServed = () =>
    new Promise<boolean>((resolve) => {
      get(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
    });
  return until(`${name} is served`, isServed, { pollMs: 50, explain: () => `${ingress?.stderr}${ingress?.stdout}` });
}

async function deployApps(): Promise<void> {
  const others = Array.from({ length: apps - 1 }, (_, i) => ({ ...appOf(`app${i}`), cmd: 'serve' }));
  for (let i = 0; i < others.length; i += APPS_PER_REQUEST)
    await cluster.send('PUT', '/v2/apps', others.slice(i, i + APPS_PER_REQUEST));
  await cluster.deployed(others.length);
  const { address, scratchDir } = cluster.master;
  await startAgent({ master: address, scratchDir, args: ['--attributes', 'kind:real', '--no-switch-user'] });
  const args = [process.execPath, '-e', SERVER];
  await cluster.send('POST', '/v2/apps', { ...appOf('probe'), args, constraints: [['kind', 'IS', 'real']] });
}

async function measure(pids: Readonly<Record<string, number>>): Promise<void> {
  const before = Object.entries(pids).map(([name, pid]) => ({ name, pid, cpuMs: usageOf(pid).cpuSeconds * 1000 }));
  const times: number[] = [];
  for (let i = 0; i < changes; i++) {
    await pause(500);
    const startedMs = performance.now();
    await cluster.send('PUT', '/v2/apps/probe?force=true', { routes: routesOf(`change${i}`) });
    await waitUntilServed(`change${i}`);
    times.push(performance.now() - startedMs);
  }
  printRuns('change to first response', times, 'ms');
  for (const { cpuMs, name, pid } of before) {
    const after = usageOf(pid);
    console.log(
      `${name}: ${Math.round((after.cpuSeconds * 1000 - cpuMs) / changes)} ms of CPU time per change, ${Math.round(after.rssMb)} MiB`,
    );
  }
}

printHeader(`${apps} apps with ${routesPerApp} routes each`);
const traefik = join(await installFromConda('traefik', 3), 'traefik');
const [httpPort, httpsPort] = await freePorts(2);
const cluster = await ServicesBenchCluster.start(Math.ceil(apps / 100));
let ingress: CliRun | undefined;
try {
  await deployApps();
  console.log(`setup: ${cluster.usage().services.cpuSeconds} s of the scheduler's CPU time`);
  ingress = new CliRun([
    ...['ingress', 'start', '--master', cluster.master.address, '--traefik', traefik],
    ...['--work-dir', join(cluster.master.scratchDir, 'ingress'), '--'],
    ...[`--entryPoints.web.address=127.0.0.1:${httpPort}`, `--entryPoints.websecure.address=127.0.0.1:${httpsPort}`],
  ]);
  await waitUntilServed('probe');
  const traefikPid = Number(/"traefikPid":(\d+)/.exec(ingress.stderr)?.[1]);
  await measure({ scheduler: cluster.pid, ingress: Number(ingress.child.pid), Traefik: traefikPid });
} catch (error) {
  console.error(cluster.master.log());
  throw error;
} finally {
  ingress?.child.kill();
  await cluster.stop();
}
