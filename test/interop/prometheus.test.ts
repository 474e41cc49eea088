/** Prometheus scrapes a cluster of three masters, loads the alert rules, and runs every query of the dashboard. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { LATENCY_BOUNDS_MS } from '../../src/services/records/traffic.js';
import { get, type Json, scalars, TestScheduler } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';
import { type PrometheusServer, SCRAPE_DEADLINE_MS, startPrometheus } from './prometheus-server.js';
import { runClient, TEST_TIMEOUT_MS } from './run-client.js';

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS, hookTimeout: TEST_TIMEOUT_MS });

const ALERTS = join(projectRoot, 'monitoring/alerts.yml');
const DASHBOARD = join(projectRoot, 'monitoring/dashboard.json');
/** The values that Grafana would substitute for the dashboard's variables. */
const VARIABLES = { $masters: 'masters', $agents: 'agents', $services: 'services', $__rate_interval: '5m' };

let cluster: Cluster;
let scheduler: TestScheduler | undefined;
let prometheus: PrometheusServer;
/** The address of the services scheduler. */
let services: string;

test('promtool accepts the alert rules, and each alert fires when it should', async () => {
  await promtool(['check', 'rules', ALERTS]);
  await promtool(['test', 'rules', 'test/interop/alerts-test.yml']);
});

describe('with three masters and an agent', () => {
  beforeAll(async () => {
    cluster = await startCluster({
      masters: 3,
      agents: 1,
      master: { args: ['--services'] },
      agent: { resources: 'cpus:4;mem:1024;disk:1024' },
    });
    const client = new OperatorClient({ masters: cluster.masters.map(({ address }) => address).join() });
    const lease_get = { namespace: 'services', name: 'scheduler' };
    services = await until('the services scheduler runs', async () => {
      const response = await client.callExtension({ type: 'LEASE_GET', lease_get }).catch(() => undefined);
      return response?.lease?.value;
    });
    const job = (name: string, daemons: readonly Daemon[]) => ({
      job_name: name,
      static_configs: [{ targets: daemons.map(({ address }) => address) }],
    });
    prometheus = await startPrometheus(cluster.scratchDir, {
      rule_files: [ALERTS],
      scrape_configs: [
        job('masters', cluster.masters),
        job('agents', cluster.agents),
        { job_name: 'services', metrics_path: '/metrics/prometheus', static_configs: [{ targets: [services] }] },
      ],
    });
  });

  afterAll(async () => {
    scheduler?.close();
    await cluster?.stop();
  });

  test('Prometheus scrapes every daemon and loads the alert rules', async () => {
    const { groups } = await prometheus.request('/api/v1/rules');
    const rules: readonly Json[] = groups.flatMap((group: Json) => group.rules);
    expect(rules.length).toBeGreaterThanOrEqual(10);
    expect(rules.filter(({ health }) => health === 'err')).toEqual([]);
  });

  test('promtool finds no problem in the metrics of any daemon', async () => {
    for (const { url } of [...cluster.masters, ...cluster.agents])
      await promtool(['check', 'metrics'], (await get(`${url}/metrics`)).text);
  });

  test('Prometheus has data for every query of the dashboard', async ({ annotate }) => {
    await generateActivity();
    await annotate(`${await waitForDashboardData()} queries`);
  });
});

/** Fails if promtool fails or prints a warning. */
async function promtool(args: readonly string[], input = ''): Promise<void> {
  expect((await execa('promtool', args, { input, cwd: projectRoot })).stderr).toBe('');
}

/** Returns the number of queries. */
async function waitForDashboardData(): Promise<number> {
  const { panels } = JSON.parse(readFileSync(DASHBOARD, 'utf8'));
  const queries: readonly { expr: string }[] = panels.flatMap(({ targets = [], title }: Json) =>
    targets.map(({ expr }: Json) => ({ title, expr: resolve(expr) })),
  );
  const isEmpty = async ({ expr }: { expr: string }) => {
    const data = await prometheus.request(`/api/v1/query?query=${encodeURIComponent(expr)}`);
    return data.result.length === 0 || data.result.every(({ value }: Json) => !Number.isFinite(Number(value[1])));
  };
  let empty = queries;
  await until(
    'every query has data',
    async () => {
      await reportRequests();
      const left = await Promise.all(empty.map(isEmpty));
      empty = empty.filter((_, at) => left[at]);
      return empty.length === 0;
    },
    { deadlineMs: SCRAPE_DEADLINE_MS, pollMs: 1_000, explain: () => JSON.stringify(empty, undefined, 2) },
  );
  return queries.length;
}

function sendToServices(method: string, path: string, body: object): Promise<Response> {
  const headers = { 'content-type': 'application/json' };
  return fetch(`http://${services}${path}`, { method, headers, body: JSON.stringify(body) });
}

async function reportRequests(): Promise<void> {
  const latency = [...LATENCY_BOUNDS_MS.map(() => 1), 1];
  const samples = [{ app: '/site', route: 'http://site.test', requests: latency.length, failures: 1, latency }];
  expect((await sendToServices('POST', '/mesoctl/v1/routes/reports', { ingress: 'edge', samples })).status).toBe(200);
}

function resolve(expr: string): string {
  return Object.entries(VARIABLES).reduce((text, [name, value]) => text.replaceAll(name, value), expr);
}

/** Changes every metric that the dashboard shows. Prometheus has already scraped the earlier values. */
async function generateActivity(): Promise<void> {
  const leader = await until('a master leads', async () => {
    for (const master of cluster.masters) if ((await get(`${master.url}/state`)).status === 200) return master;
    return undefined;
  });
  const site = { cmd: 'true', instances: 0, portDefinitions: [{ port: 0 }], routes: ['http://site.test'] };
  await until('the route exists', async () => (await sendToServices('PUT', '/v2/apps/site', site)).ok);
  // A name that a user chose must reach Prometheus unchanged.
  const name = 'a "shop"\\\n\u0000</script> é';
  scheduler = await TestScheduler.subscribe(leader.url, {
    user: 'root',
    name,
    roles: ['web'],
    capabilities: [{ type: 'MULTI_ROLE' }],
  });
  const { offers } = (await scheduler.waitFor('OFFERS')).offers;
  const task = (id: string, value: string, cpus = 0.5) => ({
    name: id,
    task_id: { value: id },
    resources: scalars({ cpus, mem: 32 }),
    command: { value },
  });
  await scheduler.launch(offers[0], [
    task('runs', 'sleep 1000'),
    task('fails', 'exit 3'),
    task('too large', 'true', 1_000),
  ]);
  await scheduler.runToEnd('fails');
  await mesoctl('quota', 'set', 'web', '--limit', 'cpus=4', '--master', leader.address);
  await mesoctl('master', 'snapshot', 'save', join(cluster.scratchDir, 'saved.snapshot'), '--master', leader.address);
  const query = `mesoctl_master_framework_tasks{framework=${JSON.stringify(name)}}`;
  await until('Prometheus knows the framework', async () => {
    const data = await prometheus.request(`/api/v1/query?query=${encodeURIComponent(query)}`);
    return data.result.length === 1;
  });
}

function mesoctl(...args: readonly string[]): Promise<string> {
  return runClient(cluster, process.execPath, [mesoctlPath, ...args]);
}
