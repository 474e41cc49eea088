/** What the ingress reports about the real Traefik. The scheduler and the backends are servers in this process. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, get, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect } from 'vitest';
import type { ServicesView } from '../../src/services/core/model/view.js';
import type { TrafficReport } from '../../src/services/records/traffic.js';
import { parseRouteUrl } from '../../src/services/spec/network/routes.js';
import { ProbedIngresses } from '../harness/probed-ingresses.js';
import { sweep, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { sendHttps } from './https.js';
import { IngressRun, SITE_CA, writeCertificate } from './ingress.js';
import { dropIncoming } from './visitors.js';

const dir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
const [SCHEDULER, GOOD, BAD, CLOSED, HUNG, GRPC] = [7000, 7001, 7002, 7003, 7004, 7005];
const routeTo = (key: string, ...ports: number[]) => ({
  ...parseRouteUrl(key),
  ...{ key, app: '/web', role: 'a', stripPath: false, middlewares: [] },
  backends: ports.map((port) => ({ host: '127.0.0.1', port })),
});
const routes = [
  routeTo('http://ready.test', GOOD),
  routeTo('http://a.test', GOOD, BAD),
  routeTo('http://b.test', GOOD, BAD),
  routeTo('https://tls.test', GOOD),
  routeTo('http://retry.test', GOOD, CLOSED),
  routeTo('http://empty.test'),
  routeTo('http://hung.test', HUNG),
  routeTo('http://streams.test', BAD),
  routeTo('http://grpc.test', GRPC),
];
const step = createSteps();
const reports: TrafficReport[] = [];
let reportStatus = 200;
let goodRequests = 0;
let feed: ServerResponse | undefined;
let ingress: IngressRun;

const hung = createServer().listen(HUNG, '127.0.0.1');
const servers = [
  hung,
  createServer((_, response) => response.writeHead(200).end(`${++goodRequests}`)).listen(GOOD, '127.0.0.1'),
  createServer((_, response) => response.writeHead(500).end()).listen(BAD, '127.0.0.1'),
  // The path is the gRPC status. A gRPC-Web response with a body has its status in the body instead of a header.
  createServer(({ url = '' }, response) =>
    response.writeHead(200, url === '/' ? {} : { 'Grpc-Status': url.slice(1) }).end(),
  ).listen(GRPC, '127.0.0.1'),
  createServer(async (request, response) => {
    if (request.method === 'POST') reports.push((await json(request)) as TrafficReport);
    if (!request.url?.includes('?watch')) return void response.writeHead(reportStatus).end('{}');
    feed = response;
    response.write(`${JSON.stringify({ routes, isWhole: true })}\n`);
    const heartbeat = setInterval(() => response.write('{}\n'), 500);
    await once(response, 'close');
    clearInterval(heartbeat);
  }).listen(SCHEDULER, '127.0.0.1'),
];

async function statusesOf(url: string, count = 1): Promise<string> {
  const { host, protocol } = new URL(url);
  const options = { ca: SITE_CA.certificate, headers: { Host: host } };
  const statuses: number[] = [];
  while (statuses.length < count) statuses.push((await sendHttps(`${protocol}//127.0.0.1`, options)).status);
  return statuses.sort().join();
}

/** Returns `FAILURES/REQUESTS` of all reports so far. */
async function reported(route: string, port?: number): Promise<string> {
  const own = reports
    .flatMap(({ samples }) => samples)
    .filter((one) => one.route === route && one.backend?.port === port);
  return (['failures', 'requests'] as const).map((key) => own.reduce((sum, one) => sum + one[key], 0)).join('/');
}

const untilServing = () => ingress.until(() => statusesOf('http://ready.test'), '200');

async function start(...flags: readonly string[]): Promise<void> {
  const cluster = ['--master', `127.0.0.1:${CLOSED}`, '--services', `127.0.0.1:${SCHEDULER}`];
  ingress = new IngressRun([...cluster, '--work-dir', join(dir, 'work'), '--cert-dir', join(dir, 'certs'), ...flags]);
  await ingress.shows('stderr', 'received the route table');
  await untilServing();
}

beforeAll(async () => {
  writeCertificate(join(dir, 'certs'), ['tls.test']);
  await start('--judge-releases');
});

afterAll(async () => {
  for (const server of servers) server.close().closeAllConnections();
  await sweep(dir);
});

step('counts by route and backend, including failed connections and routes without a backend', async () => {
  expect(await statusesOf('http://a.test', 4)).toBe('200,200,500,500');
  expect(await statusesOf('http://b.test', 2)).toBe('200,500');
  expect(await statusesOf('https://tls.test')).toBe('200');
  expect(await statusesOf('http://retry.test', 3)).toBe('200,200,200');
  expect(await statusesOf('http://empty.test', 2)).toBe('503,503');
  await ingress.until(() => reported('http://empty.test'), '2/2');
  await ingress.until(() => reported('http://a.test', GOOD), '0/2');
  await ingress.until(() => reported('http://a.test', BAD), '2/2');
  await ingress.until(() => reported('http://b.test', BAD), '1/1');
  await ingress.until(() => reported('https://tls.test', GOOD), '0/1');
  await ingress.until(() => reported('http://retry.test', GOOD), '0/3');
  // Traefik starts the rotation at a random backend.
  expect(['2/2', '3/3']).toContain(await reported('http://retry.test', CLOSED));
  expect(ingress.stdout).not.toContain('"level":"error"');
});

step('counts a request whose client gives up on a hung backend', async () => {
  const request = get('http://127.0.0.1', { headers: { Host: 'hung.test' } });
  await once(hung, 'request');
  await delay(1_300);
  await once(request.destroy(), 'error');
  const sample = await until('the request is reported', () =>
    reports.flatMap(({ samples }) => samples).find(({ backend }) => backend?.port === HUNG),
  );
  expect(sample).toMatchObject({ requests: 1, failures: 0, abandoned: 1 });
});

step('reports WebSockets and event streams apart from other requests', async () => {
  for (const headers of [{ Connection: 'Upgrade', Upgrade: 'websocket' }, { Accept: 'text/event-stream' }, {}])
    await sendHttps('http://127.0.0.1', { headers: { Host: 'streams.test', ...headers } });
  await ingress.until(() => reported('http://streams.test', BAD), '3/3');
  const others = reports
    .flatMap(({ samples }) => samples)
    .filter((one) => one.route === 'http://streams.test' && !one.isStream);
  expect(others).toMatchObject([{ requests: 1 }]);
});

step("counts the gRPC statuses that are the server's fault", async () => {
  for (const type of ['application/grpc', 'application/grpc-web+proto'])
    for (const status of ['', 0, 5, 13, 14])
      await sendHttps(`http://127.0.0.1/${status}`, { headers: { Host: 'grpc.test', 'Content-Type': type } });
  await ingress.until(() => reported('http://grpc.test', GRPC), '4/10');
});

step('reports the dates of certificates, and warns that its account may not judge releases', async () => {
  const expiresAt = Date.parse(new X509Certificate(readFileSync(join(dir, 'certs/fullchain.pem'))).validTo);
  const report = await until('certificates are reported', () => reports.find(({ certificates }) => certificates));
  const certificates = [{ route: 'https://tls.test', source: 'files', expiresAt }];
  expect(report).toMatchObject({ judgesReleases: true, certificates });
  await ingress.shows('stderr', '--level ingress');
});

step('serves the metrics only on loopback, and only with the password', async () => {
  const commandLine = readFileSync(`/proc/${ingress.traefikPid}/cmdline`, 'utf8');
  const address = /mesoctl-metrics\.address=(127\.0\.0\.1:\d+)/.exec(commandLine)?.[1];
  expect((await sendHttps(`http://${address}/metrics`, {})).status).toBe(401);
  expect((await sendHttps('http://127.0.0.1/metrics', {})).status).toBe(404);
  await expect(sendHttps('http://127.0.0.1:8080/metrics', {})).rejects.toThrow('ECONNREFUSED');
});

step('counts each request once across a reload and a restart of Traefik', async () => {
  feed?.write(`${JSON.stringify({ routes: [routeTo('http://0.test', BAD)], isWhole: true })}\n`);
  await ingress.until(() => statusesOf('http://0.test'), '500');
  await statusesOf('http://a.test', 2);
  await ingress.until(() => reported('http://a.test', BAD), '3/3');
  await ingress.killTraefik();
  await untilServing();
  await statusesOf('http://a.test', 8);
  await ingress.until(() => reported('http://a.test', BAD), '7/7');
});

step('counts the 404s of a removed route apart, and leaves its requests to any route that matches', async () => {
  const send = (line: object) => feed?.write(`${JSON.stringify({ ...line, isWhole: true })}\n`);
  const removed = () => reports.flatMap(({ samples }) => samples).filter(({ isRemoved }) => isRemoved);
  send({ removed: ['http://0.test'] });
  await ingress.until(() => statusesOf('http://0.test'), '404');
  await until('the request is reported', () => removed().length > 0);
  expect(removed()).toMatchObject([{ app: '/web', route: 'http://0.test', requests: 1 }]);
  send({ routes: [routeTo('http://*', GOOD)] });
  await ingress.until(() => statusesOf('http://0.test'), '200');
  send({ removed: ['http://*'] });
  await ingress.until(() => statusesOf('http://0.test'), '404');
});

step("the scheduler's probes find a blocked port and a lost certificate, and reach no app", async () => {
  const spec = {
    id: '/web',
    networks: [],
    routes: [{ url: 'https://tls.test' }],
    portDefinitions: [{ port: 0, protocol: 'tcp' }],
  };
  const view = { apps: new Map([[spec.id, { spec }]]) } as unknown as ServicesView;
  const edge = { id: '1', name: 'edge', address: '127.0.0.1', httpPort: 80, httpsPort: 443, listen: [] };
  const scheduler = new ProbedIngresses(view, edge, SITE_CA.certificate);
  const healthy = { reachedPorts: expect.arrayContaining([80, 443]), closedPorts: [], certificateFailures: [] };
  const requestsBefore = goodRequests;
  expect(await scheduler.probeAfter(0, 30)).toEqual(healthy);
  expect(goodRequests).toBe(requestsBefore);
  rmSync(join(dir, 'certs/fullchain.pem'));
  await ingress.until(() => statusesOf('https://tls.test').then(Boolean, () => 'TLS error'), 'TLS error');
  const unblock = dropIncoming('tcp dport 80');
  expect(await scheduler.probeAfter(15, 30).finally(unblock)).toMatchObject({
    closedPorts: [{ port: 80, isRefused: false }],
    certificateFailures: [{ host: 'tls.test', check: 'host' }],
  });
  writeCertificate(join(dir, 'certs'), ['tls.test']);
  await ingress.until(() => statusesOf('https://tls.test'), '200');
  expect(await scheduler.probeAfter(5)).toEqual(healthy);
  expect(ingress.stdout).not.toContain('"level":"error"');
});

step('keeps serving beside an earlier scheduler, and reports again after a takeover', async () => {
  reportStatus = 404;
  await untilServing();
  await ingress.shows('stderr', 'the scheduler accepts no request counts');
  await untilServing();
  reportStatus = 200;
  reports.length = 0;
  feed?.destroy();
  await until('a report arrives', () => reports.length > 0);
});

step("leaves the operator's own metrics and access log as they are", async () => {
  await ingress.stop();
  const metrics = ['--metrics.prometheus.entryPoint=own', '--metrics.prometheus.buckets=0.07,60'];
  await start('--', '--accesslog', '--entryPoints.own.address=127.0.0.1:9100', ...metrics);
  await statusesOf('http://a.test', 2);
  await ingress.until(() => reported('http://a.test'), '1/2');
  expect(reports.at(-1)?.judgesReleases).toBe(false);
  expect((await sendHttps('http://127.0.0.1:9100/metrics', {})).text).toMatch(/^traefik_entrypoint_.*le="0\.07"/m);
  await ingress.shows('stdout', '"GET / HTTP/1.1" 500');
  expect(ingress.stdout).not.toContain('/metrics');
});
