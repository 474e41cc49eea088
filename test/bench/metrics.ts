/**
 * Measures the master's metrics endpoints: `/metrics/snapshot` and `/metrics` with 18,000 connected and 2,000
 * disconnected frameworks, and `/metrics/snapshot` with 100,000 counters. The real core, allocator and HTTP server run
 * in this process. Times are taken by a loopback client, with `node -e 0` as a reference.
 * Run: node --import tsx test/bench/metrics.ts [FRAMEWORKS] [COUNTERS]
 */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { assert } from '../../src/base/assert.js';
import { addDaemonRoutes } from '../../src/daemon/http/daemon-routes.js';
import { MasterMetrics, type MetricSources } from '../../src/daemon/master/metrics/master-metrics.js';
import { createHostGuard } from '../../src/http/auth/host-guard.js';
import { Router } from '../../src/http/router.js';
import { HttpServer } from '../../src/http/server.js';
import { silentLogger } from '../unit/http/fixture.js';
import { Harness } from '../unit/master/support/harness.js';
import { realAllocator } from '../unit/master/support/real-allocator.js';
import { bareStartMs, printHeader, printRuns } from './report.js';

const frameworkCount = Number(process.argv[2] ?? 20_000);
const counterCount = Number(process.argv[3] ?? 100_000);
const RUNS = 11;
const ROLES = 100;

type Site = Parameters<typeof addDaemonRoutes>[1];

/** Builds a master core with `frameworkCount` frameworks, a tenth of them disconnected. */
function fillMaster(): MetricSources {
  const harness = new Harness({ allocator: realAllocator() });
  for (let i = 0; i < 100; i++) harness.agent({ hostname: `h${i}`, port: 6_000 + i }).register();
  for (let i = 0; i < frameworkCount; i++) {
    const role = `role-${i % ROLES}`;
    const scheduler = harness.scheduler({ name: `framework ${i}`, role, failover_timeout: 1e6 });
    scheduler.subscribe();
    scheduler.call({ type: 'SUPPRESS', suppress: {} });
    scheduler.call({ type: 'RECONCILE', reconcile: {} });
    if (i % 10 === 9) scheduler.disconnect();
  }
  harness.settle();
  const { view } = harness.core;
  const members = () => Promise.reject(new Error('no other masters'));
  const secrets = () => ({ secrets: 0, lost: 0, bytes: 0 });
  return { view, queueLength: 0, pendingRequests: 0, ensembleSize: 1, members, namespaces: async () => [], secrets };
}

async function measure(what: string, path: string, site: Pick<Site, 'expose' | 'metrics'>): Promise<void> {
  const router = new Router([]);
  addDaemonRoutes(router, { ...site, config: { workDir: tmpdir(), flags: {} }, productVersion: '0' });
  const server = new HttpServer({ router, hostGuard: createHostGuard([]), logger: silentLogger, limits: {} });
  const { port } = await server.listen({ ip: '127.0.0.1', port: 0 });
  const wall: number[] = [];
  const processor: number[] = [];
  let bytes = 0;
  for (let run = 0; run < RUNS; run++) {
    const startedMs = performance.now();
    const started = process.cpuUsage();
    bytes = await read(`http://127.0.0.1:${port}${path}`);
    const { system, user } = process.cpuUsage(started);
    wall.push(performance.now() - startedMs);
    processor.push((system + user) / 1000);
  }
  await server.close(0);
  printRuns(`${what}, ${(bytes / 1e6).toFixed(1)} MB, wall time`, wall, 'ms');
  printRuns(`${what}, CPU time`, processor, 'ms');
}

/** Returns the size of the response in bytes. It does not parse the body, to keep client time out of the result. */
async function read(url: string): Promise<number> {
  const [answer] = (await once(get(url), 'response')) as [IncomingMessage];
  assert(answer.statusCode === 200, `${url} responded with ${answer.statusCode}`);
  let bytes = 0;
  for await (const chunk of answer) bytes += (chunk as Buffer).length;
  return bytes;
}

printHeader(
  `metrics: ${frameworkCount} frameworks, ${counterCount} counters (goals of /metrics/snapshot: 200 ms, 100 ms)`,
);
printRuns('node -e 0', Array.from({ length: RUNS }, bareStartMs), 'ms');
const sources = fillMaster();
const clock = { now: () => ({ monotonicMs: performance.now(), unixMs: Date.now() }) };
const metrics = new MasterMetrics(clock, { workDir: tmpdir(), publishPerFrameworkMetrics: true, storeLimitBytes: 0 });
const master = { metrics: () => metrics.collect(sources), expose: metrics.expose.bind(metrics, sources) };
console.log(`${[...master.metrics()].length} metrics`);
await measure('/metrics/snapshot of the frameworks', '/metrics/snapshot', master);
await measure('/metrics of the frameworks', '/metrics', master);
const counters = new Map(Array.from({ length: counterCount }, (_, i) => [`counter/${(i * 7919) % counterCount}`, i]));
await measure('/metrics/snapshot of the counters', '/metrics/snapshot', { ...master, metrics: () => counters });
printRuns('node -e 0', Array.from({ length: RUNS }, bareStartMs), 'ms');
