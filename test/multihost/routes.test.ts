/**
 * Routes on a secured cluster of six hosts, served by an ingress with the real Traefik. Pebble is the ACME server, and
 * validates its challenges through the ingress.
 */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, beforeAll, expect } from 'vitest';
import { WebSocket } from 'ws';
import { CLIENTS } from '../failover/network.js';
import { findProcesses, isAlive, StartedProcess, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { Load } from '../services/load.js';
import { AGENTS, MASTERS, MultihostCluster, type User } from './cluster.js';
import { sendHttps } from './https.js';
import { IngressRun, SITE_CA, writeCertificate } from './ingress.js';

const BACKEND = readFileSync(new URL('route-backend.py', import.meta.url), 'utf8');
const WRITE_BACK = `import sys, marathon
client = marathon.MarathonClient(sys.argv[1], verify=sys.argv[2], auth_token=open(sys.argv[3]).read())
client.update_app('/web', client.get_app('/web'))`;
const WEB = 'http://web.test';
const cluster = new MultihostCluster({ masters: 3 });
const step = createSteps();
let ingress: IngressRun;
/** The master that receives the test's API requests. */
let apiHost: string = MASTERS[0];
let pebble: StartedProcess;

function appOf(id: string, more: object): object {
  const health = { http: '/', interval: '1s', timeout: '30s' };
  return {
    id,
    role: 'a',
    cpus: 0.1,
    mem: 64,
    ports: { http: 0 },
    args: ['/usr/bin/python3', '-c', BACKEND],
    health,
    ...more,
  };
}

/** Returns the app that responds, or the status of an error. */
async function appAt(url: string, ca = SITE_CA.certificate): Promise<string | number> {
  const { status, text } = await sendHttps(url, { ca });
  return status === 200 ? text.replace(/ .*/, '') : status;
}

/** Returns the pids of the instances of /web that respond. Every request must succeed. */
async function webPids(): Promise<number[]> {
  const tasks = new Set<string>();
  for (let i = 0; i < 12; i++) {
    const { status, text } = await sendHttps(WEB, {});
    expect(status).toBe(200);
    tasks.add(text.replace(/.* /, ''));
  }
  return [...tasks].sort().flatMap((task) => findProcesses(`MESOS_TASK_ID=${task}`).slice(-1));
}

const untilServed = (url: string, expected: string | number) => ingress.until(() => appAt(url), expected);
const show = async (app: string) => JSON.parse(await cluster.output('ann', 'app', 'show', app, '--json'));
const instancesOf = async (app: string): Promise<{ agent: string | null }[]> => (await show(app)).instances;
const agentsOf = async (app: string) => [...new Set((await instancesOf(app)).flatMap(({ agent }) => agent ?? []))];
const why = async (...subject: string[]) => (await cluster.run('ann', ['why', ...subject])).stdout;

async function put(user: User, id: string, body: object): Promise<number> {
  const url = cluster.urlOf(apiHost, 'services', `/v2/apps${id}?force=true`);
  return (await cluster.request(user, url, { method: 'PUT', body })).status;
}

/** Retries until a scheduler accepts the change. */
async function setRoutes(id: string, ...routes: readonly unknown[]): Promise<void> {
  await cluster.until(`the routes of ${id} are accepted`, async () => (await put('ann', id, { routes })) === 200);
}

async function expectNoFailedRequest(action: () => Promise<unknown>): Promise<string> {
  const load = new Load({ next: () => ({ taskId: 'ingress', host: 'web.test', port: 80 }) }, 20);
  load.start();
  await action().finally(() => load.stop());
  expect([...load.failures]).toEqual([]);
  expect(load.answers.size).toBeGreaterThan(1);
  return `${load.sent} requests`;
}

async function drain(agent: string): Promise<void> {
  await cluster.output('admin', 'agent', 'drain', agent, '--yes');
  // The deadline is shorter than the test's, so that a failure shows the agent's state and the logs.
  const explain = async () => `${await cluster.output('admin', 'agent', 'show', agent)}\n${cluster.site.logs()}`;
  const isDrained = async () => (await cluster.run('admin', ['agent', 'list'])).stdout.includes('DRAINED');
  await until('the agent is drained', isDrained, { explain, pollMs: 500 });
}

async function createIngressToken(user: string): Promise<void> {
  const token = await cluster.output('admin', 'user', 'create', user, '--level', 'view');
  writeFileSync(cluster.path('edge.token'), token, { mode: 0o600 });
}

function runIngress(...flags: readonly string[]): IngressRun {
  return new IngressRun(['--master', cluster.site.addresses, '--name', 'edge', ...flags], {
    MESOCTL_CA_FILE: cluster.caFile,
    MESOCTL_TOKEN_FILE: cluster.path('edge.token'),
    LEGO_CA_CERTIFICATES: cluster.path('site-ca.pem'),
  });
}

function startIngress(): void {
  ingress = runIngress(
    ...['--work-dir', cluster.path('ingress'), '--cert-dir', cluster.path('certs'), '--listen', '9000'],
    ...['--acme-email', 'ops@example.com', '--acme-directory', 'https://127.0.0.1:14000/dir'],
  );
}

function startPebble(): void {
  writeCertificate(cluster.path('pebble'), ['127.0.0.1']);
  writeFileSync(cluster.path('site-ca.pem'), SITE_CA.certificate);
  const settings = {
    ...{ listenAddress: '127.0.0.1:14000', managementListenAddress: '127.0.0.1:15000', httpPort: 80, tlsPort: 443 },
    ...{ certificate: cluster.path('pebble/fullchain.pem'), privateKey: cluster.path('pebble/privkey.pem') },
  };
  writeFileSync(cluster.path('pebble.json'), JSON.stringify({ pebble: settings }));
  const env = { PATH: process.env.PATH, PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '0' };
  const args = ['-config', cluster.path('pebble.json')];
  pebble = new StartedProcess({ name: 'pebble', logPath: cluster.path('pebble.log'), command: 'pebble', args, env });
}

beforeAll(async () => {
  await cluster.start();
  await createIngressToken('edge');
  writeCertificate(cluster.path('certs'), ['files.test']);
  startPebble();
  startIngress();
  await ingress.shows('stderr', 'received the route table');
}, 300_000);

afterAll(() => cluster.stop());

const web = appOf('/web', { instances: 3, routes: [WEB], constraints: [['node', 'LIKE', 'a[12]']] });

step('balances requests over three instances on two agents, and carries a WebSocket', async () => {
  await cluster.deploy('ann', web);
  await ingress.until(async () => (await webPids()).length, 3);
  expect(await agentsOf('web')).toHaveLength(2);
  expect(await cluster.output('ann', 'route', 'list')).toMatch(/http:\/\/web\.test +web +3.* edge/);
  const socket = new WebSocket('ws://web.test');
  await once(socket, 'open');
  socket.send('hello');
  expect(String((await once(socket, 'message'))[0])).toBe('hello');
  socket.terminate();
});

step('fails no request during an update', async () => {
  const old = await webPids();
  return expectNoFailedRequest(async () => {
    await cluster.deploy('ann', { ...web, env: { VERSION: '2' } });
    await cluster.until('the old instances have exited', () => !old.some(isAlive));
  });
});

step('fails no request during a scale-down and the drain of an agent', async () => {
  const old = await webPids();
  return expectNoFailedRequest(async () => {
    await cluster.output('ann', 'app', 'scale', 'web', '2');
    await cluster.until('one instance has exited', () => old.filter(isAlive).length === 2);
    const [agent = ''] = await agentsOf('web');
    await drain(agent);
    await cluster.output('admin', 'agent', 'reactivate', agent);
  });
});

step('sends new requests to the other instance when one is killed', async () => {
  const [victim = Number.NaN, survivor] = await webPids();
  process.kill(victim, 'SIGKILL');
  await cluster.until('the instance has exited', () => !isAlive(victim));
  expect(await webPids()).toContain(survivor);
  await ingress.until(async () => (await webPids()).length, 2);
});

step('chooses the longest path by whole segments, and refuses the host to another role', async () => {
  await cluster.deploy('ann', appOf('/api', { routes: [`${WEB}/api`] }));
  await untilServed(`${WEB}/api`, '/api');
  expect(await Promise.all(['/api/x', '/apix', '/'].map((path) => appAt(WEB + path)))).toEqual([
    '/api',
    '/web',
    '/web',
  ]);
  expect(await put('bob', '/other', { role: 'b', cmd: 'true', routes: [`${WEB}/other`] })).toBe(409);
});

step('imports an app without its virtual host if an app that the caller cannot see has the host', async () => {
  const file = cluster.path('bob/marathon.json');
  const labels = { HAPROXY_0_VHOST: 'web.test' };
  writeFileSync(file, JSON.stringify({ id: '/imported', role: 'b', cmd: 'true', instances: 0, labels }));
  expect(await cluster.run('bob', ['app', 'import', file])).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(/are not converted to routes.*another role.*1 definition imported/s),
  });
});

step('rejects special characters, and fails only the route whose middleware or port is missing', async () => {
  for (const path of ['/a`b', '/{{x}}', '/a b']) expect(await put('ann', '/api', { routes: [WEB + path] })).toBe(422);
  await setRoutes(
    '/api',
    'http://api.test',
    { url: `${WEB}/api`, middlewares: ['absent'] },
    { listen: 9000 },
    { listen: 9001 },
  );
  await untilServed(`${WEB}/api`, 503);
  await untilServed('http://any.test:9000', '/api');
  expect([await appAt('http://api.test'), await appAt(WEB)]).toEqual(['/api', '/web']);
  expect(await why('route', `${WEB}/api`)).toContain('does not have the middleware absent');
  expect(await why('route', 'tcp://:9001')).toContain('--listen 9001');
});

step('restarts no task when a route changes, or when python3-marathon writes the app back', async () => {
  const pids = await webPids();
  await setRoutes('/web', WEB, 'http://www.test');
  await untilServed('http://www.test', '/web');
  const api = cluster.urlOf(await cluster.scheduler(), 'services', '');
  await execa('/usr/bin/python3', ['-c', WRITE_BACK, api, cluster.caFile, cluster.path('ann/token')], {
    extendEnv: false,
    env: {},
  });
  await cluster.until(
    'no deployment runs',
    async () => (await cluster.request('ann', `${api}/v2/deployments`)).json<[]>().length === 0,
  );
  expect(await cluster.output('ann', 'route', 'list')).toContain('http://www.test');
  expect(await webPids()).toEqual(pids);
});

step('serves certificates from files and from ACME, and orders none again after a restart', async () => {
  const root = (await sendHttps('https://127.0.0.1:15000/roots/0', { ca: SITE_CA.certificate })).text;
  const routes = ['https://files.test', 'https://acme.test'];
  const readPebbleLog = () => readFileSync(pebble.logPath, 'utf8');
  const untilCertified = (url: string) => ingress.until(() => appAt(url, root), '/api', readPebbleLog);
  await setRoutes('/api', ...routes);
  await untilServed('https://files.test', '/api');
  await untilCertified('https://acme.test');
  expect(await sendHttps('http://acme.test/a?b', {})).toMatchObject({
    status: 301,
    headers: { location: 'https://acme.test/a?b' },
  });
  expect(await ingress.stop()).toBe(0);
  startIngress();
  await untilCertified('https://acme.test');
  // A repeated order would have been sent before this one completes.
  await setRoutes('/api', ...routes, 'https://later.test');
  await untilCertified('https://later.test');
  const log = readPebbleLog();
  expect(log).toContain('Attempting to validate w/ HTTP: http://acme.test:80/');
  expect(log.match(/Added order/g)).toHaveLength(2);
});

step('keeps serving with a revoked token, and follows changes again once the token file is replaced', async () => {
  await cluster.output('admin', 'user', 'delete', 'edge', '--yes');
  await ingress.shows('stderr', 'cannot authenticate');
  expect(await appAt(WEB)).toBe('/web');
  const first = runIngress('--work-dir', cluster.path('new'), '--http-port', '81', '--https-port', '444');
  expect(await first.done).toMatchObject({ status: 4 });
  await createIngressToken('edge2');
  await setRoutes('/api', 'http://token.test');
  await untilServed('http://token.test', '/api');
});

step('fails no request when the leader is killed, or when the next leader is partitioned', () =>
  expectNoFailedRequest(async () => {
    const changeWithout = async (lost: string, url: string) => {
      apiHost = MASTERS.find((name) => name !== lost) ?? '';
      await setRoutes('/api', url);
      await untilServed(url, '/api');
    };
    const killed = await cluster.leader();
    await cluster.daemon(killed).kill();
    await changeWithout(killed, 'http://killed.test');
    await cluster.daemon(killed).restart();
    const isolated = await cluster.leader();
    const others = [...MASTERS, ...AGENTS, CLIENTS].filter((name) => name !== isolated);
    cluster.network.partition(isolated, others);
    await changeWithout(isolated, 'http://partitioned.test');
    cluster.network.rejoin(isolated, others);
  }),
);

step('serves without masters, after its own restart and after that of Traefik, and then follows changes', async () => {
  await Promise.all(MASTERS.map((name) => cluster.daemon(name).stop()));
  expect(await appAt(WEB)).toBe('/web');
  await ingress.stop('SIGKILL');
  startIngress();
  await untilServed(WEB, '/web');
  await ingress.killTraefik();
  await untilServed(WEB, '/web');
  let acceptedMs = 0;
  await expectNoFailedRequest(async () => {
    await Promise.all(MASTERS.map((name) => cluster.daemon(name).restart()));
    await setRoutes('/api', 'http://back.test');
    acceptedMs = performance.now();
    await untilServed('http://back.test', '/api');
  });
  return `the first change was served after ${Math.round(performance.now() - acceptedMs)} ms`;
});

step('answers 503 for an app without instances, and 404 once the last route is deleted', async () => {
  await cluster.output('ann', 'app', 'scale', 'web', '0', '--detach');
  await untilServed(WEB, 503);
  expect(await why('route', WEB)).toMatch(/no instance/i);
  await cluster.output('ann', 'app', 'delete', 'web', 'api', '--yes');
  await untilServed(WEB, 404);
  await untilServed('http://back.test', 404);
});

step('keeps one instance of an `instances: all` app on each agent with capacity, and names a full agent', async () => {
  const untilInstances = async (count: number) => {
    await ingress.until(async () => (await webPids()).length, count);
    expect(await agentsOf('web')).toHaveLength(count);
  };
  await cluster.deploy('ann', appOf('/large', { cpus: 2 }));
  const [full = ''] = await agentsOf('large');
  await cluster.deploy('ann', appOf('/web', { instances: 'all', routes: [WEB] }));
  await untilInstances(AGENTS.length - 1);
  const { hostname } = JSON.parse(await cluster.output('admin', 'agent', 'show', full, '--json'));
  expect(await why('app', 'web')).toContain(hostname);
  await cluster.addAgent('a4');
  await untilInstances(AGENTS.length);
  await expectNoFailedRequest(async () => drain((await agentsOf('web'))[0] ?? ''));
  await untilInstances(AGENTS.length - 1);
});
