/** Third-party Marathon clients use the services API of three masters. One master schedules, and each client uses a different one. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type ServicesCluster, setSecret, startServicesCluster } from '../e2e/services-fixture.js';
import { get, type Json } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';
import { startNginx } from './nginx.js';
import { SCRAPE_DEADLINE_MS, startPrometheus } from './prometheus-server.js';
import { runClient, TEST_TIMEOUT_MS } from './run-client.js';

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS });

/** Another Python on the PATH would not find Debian's packages. */
const PYTHON = '/usr/bin/python3';

let cluster: ServicesCluster;

beforeAll(async () => {
  cluster = await startServicesCluster({ masters: 3, agents: 0 });
  await cluster.addAgent({ resources: 'cpus:4;mem:2048;disk:1024;ports:[31000-31100]' });
  const knowsLeader = async (api: string) => (await get(`${api}/v2/leader`).catch(() => undefined))?.status === 200;
  for (const api of cluster.apis)
    await until(`${api} knows the leader`, () => knowsLeader(api), { pollMs: 100, explain: cluster.logs });
});

afterAll(() => cluster?.stop());

test('npm marathon-node 1.1.0 and marathon-event-bus-client 0.1.7 follow an app from creation to deletion', async () => {
  await runClient(cluster, process.execPath, ['marathon-node.mjs', ...cluster.apis.slice(1)]);
});

test('python3-marathon parses every response and event, and recognizes every key', async () => {
  await runClient(cluster, PYTHON, ['marathon-python.py', ...cluster.apis.slice(0, 1)]);
});

test('apps and pods that python3-marathon sends get their secrets, and responses have no values', async () => {
  const value = 'marker-of-python';
  await setSecret(cluster, 'py/db', value);
  await runClient(cluster, PYTHON, ['marathon-secrets.py', ...cluster.apis.slice(0, 1), value]);
});

test('Prometheus discovers every instance of an app through marathon_sd_configs', async () => {
  const { apis, scratchDir } = cluster;
  const app = { id: '/found', cmd: 'sleep 1000', cpus: 0.1, mem: 32, instances: 3, labels: { team: 'web' } };
  const created = await fetch(`${apis[0]}/v2/apps`, { method: 'POST', body: JSON.stringify(app) });
  expect(created.status, await created.text()).toBe(201);
  const prometheus = await startPrometheus(scratchDir, {
    scrape_configs: [{ job_name: 'apps', marathon_sd_configs: [{ servers: apis, refresh_interval: '1s' }] }],
  });
  let discovered: readonly Json[] = [];
  await until(
    'Prometheus knows all instances',
    async () => {
      const { tasks } = JSON.parse((await get(`${apis[0]}/v2/apps/found/tasks`)).text);
      const { activeTargets } = await prometheus.request('/api/v1/targets');
      discovered = activeTargets.map(({ discoveredLabels }: Json) => discoveredLabels);
      const addresses = discovered
        .filter((labels) => labels.__meta_marathon_app === '/found' && labels.__meta_marathon_app_label_team === 'web')
        .map((labels) => labels.__address__);
      return tasks.length === 3 && tasks.every(({ host, ports }: Json) => addresses.includes(`${host}:${ports[0]}`));
    },
    {
      deadlineMs: SCRAPE_DEADLINE_MS,
      pollMs: 500,
      explain: () => `${JSON.stringify(discovered)}\n${prometheus.process.log()}`,
    },
  );
});

// The manual uses 1.1. With 1.0, its default, nginx holds back a stream that does not have X-Accel-Buffering.
test.each(['1.1', '1.0'])("nginx with the manual's example and HTTP/%s delivers streams at once", async (version) => {
  const { apis, masters, scratchDir } = cluster;
  const { api, master } = await startNginx(
    scratchDir,
    masters.map(({ url }) => url),
    apis,
    version,
  );
  const subscribe = { framework_info: { name: 'proxied', user: 'nobody' } };
  const streams = [
    [`${master}/api/v1/scheduler`, 'SUBSCRIBED', { type: 'SUBSCRIBE', subscribe }],
    [`${master}/api/v1`, 'heartbeat_interval_seconds', { type: 'SUBSCRIBE' }],
    [`${api}/v2/events`, 'event_stream_attached', undefined],
  ] as const;
  // nginx picks the masters in rotation.
  for (const [url, text, call] of streams)
    for (const _ of masters) expect(await readStreamUntil(url, text, call)).toContain(text);
});

async function readStreamUntil(url: string, text: string, call: object | undefined): Promise<string> {
  const response = await fetch(url, {
    ...(call === undefined ? {} : { method: 'POST', body: JSON.stringify(call) }),
    headers: {
      'Content-Type': 'application/json',
      Accept: call === undefined ? 'text/event-stream' : 'application/json',
    },
    redirect: 'error',
    signal: AbortSignal.timeout(60_000),
  });
  let received = '';
  for await (const chunk of response.body ?? []) {
    received += Buffer.from(chunk).toString();
    if (received.includes(text)) break;
  }
  return received;
}
