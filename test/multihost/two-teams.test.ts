/**
 * Two teams use one cluster of six hosts (cluster.ts). Ann runs a shop, bob runs a blog. All tests share the cluster
 * and these apps. The tests that partition or kill hosts come last.
 */

import { execFileSync } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CLIENTS } from '../failover/network.js';
import { projectRoot } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { AGENTS, IMAGE, INTRANET, MASTERS, MultihostCluster, PORTS, type User } from './cluster.js';
import { declareDatabaseSteps } from './database-steps.js';
import { declareDrainSteps } from './drain-steps.js';
import { declareForwardSteps } from './forward-steps.js';
import { declareScopeSteps } from './scope-steps.js';

const EXIT = { notFound: 3, notAllowed: 4 } as const;
const SMALL = ['--cpus', '0.1', '--mem', '32'];
const IDLE = 'exec sleep 3600';

interface Task {
  readonly id: string;
  readonly host: string;
  readonly state: string;
  readonly ports: readonly number[];
  readonly healthCheckResults?: readonly { readonly alive: boolean }[];
}

let cluster: MultihostCluster;

/** An app on the bridge network that serves its own id. All such apps listen on the same port in their container. */
function httpApp(id: string, role: string, more: object = {}): object {
  return {
    ...{ id, role, image: IMAGE, cpus: 0.1, mem: 32 },
    cmd: `echo ${id} >index.html; echo log of ${id}; exec httpd -f -p $PORT_HTTP`,
    env: { SECRET: `secret of ${id}` },
    ports: { http: 8000 },
    health: { http: '/index.html', port: 8000, interval: '1s', timeout: '30s', grace: '10m', failures: 1 },
    rollout: { drain: '0s', min_healthy: '0s' },
    ...more,
  };
}

async function tasksOf(user: User, id: string, master: string = MASTERS[0]): Promise<readonly Task[]> {
  const response = await cluster.request(user, cluster.urlOf(master, 'services', `/v2/apps${id}`));
  return response.json<{ app: { tasks: Task[] } }>().app.tasks;
}

/** Runs a shell command in ann's `web` and returns its output. */
function inWeb(command: string): Promise<string> {
  return cluster.output('ann', 'app', 'exec', '/shop/web', '--', 'sh', '-c', command);
}

beforeAll(async () => {
  cluster = new MultihostCluster({ masters: 3 });
  await cluster.start();
  await Promise.all([
    cluster.deploy('ann', httpApp('/shop/db', 'a', { where: { node: 'a1' } })),
    cluster.deploy('ann', httpApp('/shop/web', 'a', { where: { node: 'a2' } })),
    cluster.deploy('bob', httpApp('/blog', 'b', { where: { node: 'a2' } })),
  ]);
}, 300_000);

afterAll(() => cluster?.stop());

describe('a user who is bound to a role', () => {
  test.each([
    ['ann', '/shop/web'],
    ['bob', '/blog'],
  ] as const)('%s reads the logs of %s and runs a command in it', async (user, id) => {
    expect(await cluster.output(user, 'app', 'logs', id)).toContain(`log of ${id}`);
    expect(await cluster.output(user, 'app', 'exec', id, '--', 'sh', '-c', 'echo $SECRET')).toBe(`secret of ${id}\n`);
  });

  test('runs, scales, restarts and deletes an app, and runs a job', async () => {
    await cluster.output('ann', 'app', 'run', 'worker', '--role', 'a', ...SMALL, '--', IDLE);
    await cluster.output('ann', 'app', 'scale', 'worker', '2');
    await cluster.output('ann', 'app', 'restart', 'worker');
    expect(await tasksOf('ann', '/worker')).toMatchObject([{ state: 'TASK_RUNNING' }, { state: 'TASK_RUNNING' }]);
    await cluster.output('ann', 'app', 'delete', 'worker', '--yes');
    expect(await cluster.output('ann', 'job', 'run', 'hello', '--role', 'a', ...SMALL, '--', 'echo hi')).toBe('hi\n');
  });

  test("lists only the apps and tasks of the user's team", async () => {
    for (const noun of ['app', 'task']) {
      const listed = await cluster.output('bob', noun, 'list');
      expect(listed).toContain('blog');
      expect(listed).not.toContain('shop');
    }
  });

  test("cannot read or change the other team's app", async () => {
    const [{ id: task = '' } = {}] = await tasksOf('bob', '/blog');
    const attempts = [
      ['app', 'show', '/blog'],
      ['app', 'logs', '/blog'],
      ['app', 'exec', '/blog', '--', 'env'],
      ['app', 'scale', '/blog', '0'],
      ['app', 'delete', '/blog', '--yes'],
      ['app', 'run', 'intruder', '--role', 'b', '--', IDLE],
      ['job', 'run', 'intruder', '--role', 'b', '--', 'true'],
      ['task', 'logs', task],
      ['task', 'kill', task, '--yes'],
    ];
    for (const args of attempts) {
      const { status, stdout } = await cluster.run('ann', args);
      expect([EXIT.notFound, EXIT.notAllowed], args.join(' ')).toContain(status);
      expect(stdout).toBe('');
    }
    expect(await tasksOf('bob', '/blog')).toMatchObject([{ id: task, state: 'TASK_RUNNING' }]);
  });

  test("receives no event of the other team, and cannot read its task after the team's last app is deleted", async () => {
    const url = cluster.urlOf(await cluster.scheduler(), 'services', '/v2/events');
    const events = await cluster.request('ann', url, { isStream: true });
    const [{ id: task = '' } = {}] = await tasksOf('bob', '/blog');
    await cluster.output('bob', 'app', 'delete', '/blog', '--yes');
    await cluster.deploy('ann', { id: '/marker', role: 'a', cmd: IDLE, instances: 0 });
    await cluster.until("ann's event has arrived", () => events.text.includes('/marker'));
    events.close();
    expect(events.text).not.toContain('blog');
    expect(await cluster.output('bob', 'task', 'logs', task)).toContain('log of /blog');
    expect(await cluster.run('ann', ['task', 'logs', task])).toMatchObject({ status: EXIT.notFound, stdout: '' });
  });
});

describe('the services port', () => {
  test('refuses a deleted account on every master, and closes its event stream', async () => {
    const token = (await cluster.output('admin', 'user', 'create', 'eve', '--level', 'operate')).trim();
    const statuses = () =>
      Promise.all(
        MASTERS.map(async (name) => {
          const url = cluster.urlOf(name, 'services', '/v2/apps');
          return (await cluster.request(undefined, url, { token })).status;
        }),
      );
    await cluster.until('every master accepts the account', async () => (await statuses()).join() === '200,200,200');
    const url = cluster.urlOf(await cluster.scheduler(), 'services', '/v2/events');
    const events = await cluster.request(undefined, url, { token, isStream: true });
    expect(events).toMatchObject({ status: 200, isClosed: false });
    await cluster.output('admin', 'user', 'delete', 'eve', '--yes');
    expect(await statuses()).toEqual([401, 401, 401]);
    await cluster.until('the event stream is closed', () => events.isClosed);
  });

  test('writes changes and refusals to the audit log, also when a standby forwards them', async () => {
    const scheduler = await cluster.scheduler();
    const url = cluster.urlOf(MASTERS.find((name) => name !== scheduler) ?? '', 'services', '/v2/apps');
    const body = { id: '/audited', role: 'a', cmd: IDLE, instances: 0 };
    expect((await cluster.request('bob', url, { body })).status).toBe(403);
    expect((await cluster.request('ann', url, { body })).status).toBe(201);
    const records = () => cluster.auditRecords().filter(({ object }) => String(object).includes('/audited'));
    await cluster.until('both requests are logged', () => records().length >= 2);
    const client = cluster.network.ipOf(CLIENTS);
    expect(records()).toMatchObject([
      { principal: 'bob', forwarded_for: client, status: 403 },
      { principal: 'ann', forwarded_for: client, status: 201 },
    ]);
  });
});

describe('names and addresses', () => {
  test('web reaches db on another agent by its DNS name', async () => {
    const [db] = await tasksOf('ann', '/shop/db');
    const resolver = new Resolver();
    const [service] = await cluster.until('db has an SRV record', () =>
      resolver.resolveSrv('_http._db-shop._tcp.marathon.mesos'),
    );
    expect(service?.port).toBe(db?.ports[0]);
    expect(await resolver.resolve4('db-shop.marathon.mesos')).toEqual([cluster.network.ipOf('a1')]);
    for (const host of ['db-shop.marathon.mesos', service?.name])
      expect(await inWeb(`wget -qO- http://${host}:${service?.port}/`)).toBe('/shop/db\n');
  });

  test("a task on the bridge resolves the other names of its agent's resolver", async () => {
    expect(await inWeb(`nslookup -type=a ${INTRANET.name}`)).toContain(INTRANET.ip);
  });

  test.each([
    `leader.mesos:${PORTS.master}/version`,
    `master.mesos:${PORTS.master}/version`,
    `master2.mesos:${PORTS.master}/version`,
    `marathon.mesos:${PORTS.services}/v2/apps`,
    `leader.mesos:${PORTS.services}/v2/apps`,
    `slave.mesos:${PORTS.agent}/health`,
  ])('https://%s has a valid certificate and accepts the Host header', async (url) => {
    const { status } = await cluster.until('the name resolves', () => cluster.request('ann', `https://${url}`));
    expect(status).toBe(200);
  });
});

describe('a health check on the bridge network', () => {
  test('keeps an instance out of DNS until it passes, and replaces the instance when it fails', async () => {
    const cmd = 'exec httpd -f -p $PORT_HTTP';
    await cluster.deploy('bob', httpApp('/wiki', 'b', { cmd, where: { node: 'a3' } }), '--detach');
    const first = await cluster.until('wiki runs', async () =>
      (await tasksOf('bob', '/wiki')).find(({ state }) => state === 'TASK_RUNNING'),
    );
    const inWiki = (...command: string[]) => cluster.output('bob', 'app', 'exec', '/wiki', '--', ...command);
    const resolve = () => new Resolver().resolve4('wiki.marathon.mesos');
    await inWiki('true');
    await expect(resolve()).rejects.toMatchObject({ code: 'ENOTFOUND' });
    await inWiki('touch', 'index.html');
    expect(await cluster.until('wiki has an address', resolve)).toEqual([cluster.network.ipOf('a3')]);
    await inWiki('rm', 'index.html');
    await cluster.until('wiki is replaced', async () =>
      (await tasksOf('bob', '/wiki')).some(({ id }) => id !== first.id),
    );
    await cluster.output('bob', 'app', 'delete', '/wiki', '--yes');
  });

  test('passes on a container port that has no host port', async () => {
    await cluster.deploy('bob', {
      ...{ id: '/private', role: 'b', image: IMAGE, cpus: 0.1, mem: 32, cmd: 'exec httpd -f -p 8077' },
      networks: [{ mode: 'container', name: 'bridge' }],
      healthChecks: [{ protocol: 'TCP', port: 8077, intervalSeconds: 1, gracePeriodSeconds: 60 }],
    });
    expect(await tasksOf('bob', '/private')).toMatchObject([{ healthCheckResults: [{ alive: true }] }]);
    await cluster.output('bob', 'app', 'delete', '/private', '--yes');
  });
});

test('an MPI program runs as a gang, with one process in the member on each agent', async () => {
  const [launcher, program] = [cluster.path('gang-mpiexec'), cluster.path('allreduce')];
  copyFileSync(join(projectRoot, 'examples/mpi/gang-mpiexec'), launcher);
  execFileSync('mpicc.mpich', ['-o', program, join(projectRoot, 'examples/mpi/allreduce.c')]);
  // The hosts share a kernel, so MPICH would otherwise use shared memory instead of the network.
  const flags = ['--nodes', '3', '--mem', '256', '--env', 'UCX_TLS=tcp,self', '--kill-after', '2mins'];
  const output = await cluster.output('ann', 'job', 'run', 'sum', ...flags, '--', launcher, program);
  expect(output.trim().split('\n').sort()).toEqual(
    [0, 1, 2].map((rank) => `0 | process ${rank} of 3 in member ${rank}: sum 6`),
  );
  const { members } = JSON.parse(await cluster.output('ann', 'job', 'show', 'sum', '--json'));
  expect(new Set(members.map(({ host }: Task) => host)).size).toBe(AGENTS.length);
  await cluster.output('ann', 'job', 'delete', 'sum');
});

describe('agent drain', () => declareDrainSteps(() => cluster));

describe('PostgreSQL with a persistent volume', () => declareDatabaseSteps(() => cluster));
describe('port forwarding', () => declareForwardSteps(() => cluster));

describe('scopes and VIPs', () => declareScopeSteps(() => cluster));

describe('failures of masters', () => {
  const step = createSteps();
  /** The path of each request that a job has sent to the test process. */
  const payments: string[] = [];
  const bank = createServer((request, response) => {
    payments.push(request.url ?? '');
    response.end();
  });
  const payCommand = (name: string) => `/bin/busybox wget -qO- http://${cluster.network.ipOf(CLIENTS)}:9000/${name}`;
  const shopTasks = async (master: string) =>
    (await Promise.all(['/shop/db', '/shop/web'].map((id) => tasksOf('ann', id, master)))).flat().map(({ id }) => id);
  const statusAt = async (master: string, port: 'master' | 'services', path: string) =>
    (await cluster.request(undefined, cluster.urlOf(master, port, path))).status;
  const readiness = async (master: string) =>
    (await Promise.all([statusAt(master, 'master', '/ready'), statusAt(master, 'services', '/ready')])).join();
  let isolated = '';
  let others: readonly string[] = [];
  let tasksBefore: readonly string[] = [];
  const isolatedFirst = () => ({
    MESOCTL_MASTER: [isolated, ...others].map((name) => cluster.daemon(name).address).join(),
  });

  beforeAll(() => once(bank.listen(9000), 'listening'));
  afterAll(() => void bank.close());

  step("runs a job once although the scheduler's master is cut off from its peers during the request", async () => {
    await cluster.deploy('ann', { id: 'pay', run: { role: 'a', cmd: payCommand('http'), cpus: 0.1, mem: 32 } });
    await cluster.deploy('ann', { id: '/cart', role: 'a', cmd: IDLE, cpus: 0.1, mem: 32, instances: 0 });
    isolated = await cluster.scheduler();
    others = MASTERS.filter((name) => name !== isolated);
    tasksBefore = await shopTasks(isolated);
    const startRun = (master: string) =>
      cluster.request('ann', cluster.urlOf(master, 'services', '/mesoctl/v1/jobs/pay/runs'), {
        body: {},
        headers: { 'Idempotency-Key': 'invoice-1' },
      });
    const deleteCart = () =>
      cluster.request('ann', cluster.urlOf(isolated, 'services', '/v2/apps/cart'), { method: 'DELETE' });
    const env = isolatedFirst();
    cluster.network.partition(isolated, others);
    const [command, ...unconfirmed] = await Promise.all([
      cluster.run('ann', ['job', 'run', 'refund', '--role', 'a', ...SMALL, '--', payCommand('cli')], env),
      startRun(isolated),
      // The second request must not get 404 from a deletion that is not durable. A later step scales the app.
      deleteCart(),
      deleteCart(),
    ]);
    for (const { status } of unconfirmed) expect([503, 504]).toContain(status);
    expect(command).toMatchObject({ status: 0 });
    for (const name of others)
      await cluster.until(`${name} knows the new scheduler`, async () => (await cluster.scheduler(name)) !== isolated);
    const [first, second] = [await startRun(others[0] ?? ''), await startRun(others[1] ?? '')];
    expect([first.status, second.status]).toEqual([201, 201]);
    expect(second.json<{ id: string }>().id).toBe(first.json<{ id: string }>().id);
    await cluster.until('both jobs have run', () => payments.includes('/http') && payments.includes('/cli'));
  });

  step('reports the isolated master as alive but not ready', async () => {
    await cluster.until(`${isolated} is not ready`, async () => (await readiness(isolated)) === '503,503');
    expect([await statusAt(isolated, 'master', '/health'), await statusAt(isolated, 'services', '/ping')]).toEqual([
      200, 200,
    ]);
    for (const name of others)
      await cluster.until(`${name} is ready`, async () => (await readiness(name)) === '200,200');
    expect((await cluster.request('ann', cluster.urlOf(isolated, 'services', '/v2/apps'))).status).toBe(503);
  });

  step('lets commands find the new scheduler when the isolated master is named first', async () => {
    const env = isolatedFirst();
    expect(await cluster.run('ann', ['app', 'list'], env)).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('shop/web'),
    });
    expect(await cluster.run('ann', ['app', 'scale', '/cart', '1'], env)).toMatchObject({ status: 0 });
  });

  step('makes the master ready again when the partition heals', async () => {
    cluster.network.rejoin(isolated, others);
    await cluster.until(`${isolated} is ready`, async () => (await readiness(isolated)) === '200,200');
    expect(await cluster.until('it forwards requests', () => shopTasks(isolated))).toEqual(tasksBefore);
  });

  step('keeps agents and logins working when the only master that they were given dies', async () => {
    const survivor = MASTERS.find((name) => name !== cluster.joinedAt) ?? '';
    await Promise.all([cluster.daemon(cluster.joinedAt).kill(), cluster.daemon('a3').stop()]);
    await cluster.daemon('a3').restart();
    await cluster.until('all agents are active', async () => (await cluster.activeAgents()) === AGENTS.length);
    await cluster.deploy('bob', httpApp('/blog', 'b', { instances: AGENTS.length, unique: 'hostname' }));
    expect(await shopTasks(survivor)).toEqual(tasksBefore);
  });

  step('has run each job exactly once', () => expect(payments.toSorted()).toEqual(['/cli', '/http']), {});
});
