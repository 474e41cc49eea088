/** The crawler and ticker examples and the scheduler helpers of all libraries, with bound accounts on one secured cluster. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest';
import { deferred } from '../../src/base/system/deferred.js';
import type { OperatorClient } from '../../src/client/index.js';
import { connect, executorInfo, executorTask, type Taken } from '../../src/sdk/index.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';
import { DEADLINE_MS } from './conformance-program.js';
import { BUILD_TIMEOUT_MS, installLibraries, LIBRARIES } from './libraries.js';
import { createEventually, eachOf, findLeader, logIn, startProgram, type User } from './users.js';

vi.setConfig({ testTimeout: 3 * DEADLINE_MS });

/** Each stage has three pages, which wait for its gate and link to the pages of the next stage. */
const STAGES = ['leader', 'agent', 'scheduler', 'last'];
const pagesOf = (stage?: string) => (stage === undefined ? ['/missing'] : [1, 2, 3].map((n) => `/${stage}/${n}`));
const linksOf = (path: string) => ['/', ...pagesOf(STAGES[STAGES.indexOf(path.split('/')[1]) + 1])];
const gates = Object.fromEntries(STAGES.map((stage) => [stage, deferred<void>()]));

const step = createSteps();
const users: User[] = [];
const each = eachOf(users);
const eventually = createEventually(() => cluster.daemons.logs() + stderr);
let cluster: SecuredCluster;
let operator: OperatorClient;
let stderr = '';

beforeAll(async () => {
  const libraries = await installLibraries();
  // An executor uses up its role's reservation, so a restarted scheduler cannot guess its resources from an offer.
  const reserved = LIBRARIES.map((role) => `cpus(${role}):0.05`).join(';');
  const resources = `${reserved};cpus:8;mem:4096;disk:1024;licenses:3;ports:[31000-31009]`;
  cluster = await SecuredCluster.start({ masters: 3, agentArgs: ['--authenticate-http-executors'], resources });
  operator = cluster.operator(await cluster.accessOf({ name: 'ops', level: 'ADMIN' }));
  const leader = await findLeader(cluster, operator);
  for (const one of libraries)
    users.push(await logIn(cluster, leader, one, join(cluster.daemons.scratchDir, one.name)));
}, BUILD_TIMEOUT_MS);

afterAll(() => cluster?.stop());

async function serveSite(otherOrigin = '') {
  const [requested, served]: string[][] = [[], []];
  const server = createServer(async ({ url = '' }, response) => {
    requested.push(url);
    await gates[url.split('/')[1]]?.promise;
    const links = [...linksOf(url), `${origin}/`, `${otherOrigin}/`];
    response.statusCode = url === '/missing' ? 404 : 200;
    response.end(links.map((link) => `<a href="${link}">link</a>`).join(''), () => served.push(url));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const origin: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { origin, requested, served };
}

function startCrawler({ env, home, programs }: User, origin: string) {
  const [command = '', ...args] = programs.crawler;
  const options = { env, extendEnv: false, reject: false, timeout: 2 * DEADLINE_MS };
  const crawler = execa(command, [...args, `${origin}/`, join(home, 'journal')], options);
  crawler.stderr.on('data', (text) => {
    stderr += text;
  });
  return crawler;
}

/** Waits until the master has forwarded `state` for each page of a stage. */
function untilForwarded(state: string) {
  return eventually(`all tasks are ${state}`, async () => {
    const { tasks = [] } = await operator.getTasks();
    return tasks.length === 3 * users.length && tasks.every((task) => task.status_update_state === state);
  });
}

/** Waits for the next call of this type from each framework. */
async function untilAllSend(type: string): Promise<void> {
  const since = Date.now() / 1000;
  for (const { framework_info } of (await operator.getFrameworks()).frameworks ?? [])
    await eventually(`each crawler sends ${type}`, async () => {
      const { calls = [] } = await operator.frameworkCalls({ value: framework_info.id?.value ?? '' });
      return calls.some((call) => call.type === type && call.time > since);
    });
}

step('the crawler gets every result across a leader kill, an agent restart and a scheduler restart', async () => {
  const [agent] = cluster.daemons.agents;
  const otherSite = await serveSite();
  const sites = await each(() => serveSite(otherSite.origin));
  const startCrawlers = () => users.map((user, i) => startCrawler(user, sites[i].origin));
  const untilPages = (stage: string, list: 'requested' | 'served') =>
    each((_, i) =>
      eventually(`${stage} is ${list}`, async () => pagesOf(stage).every((p) => sites[i][list].includes(p))),
    );

  const first = startCrawlers();
  for (const stage of ['leader', 'agent']) {
    await untilPages(stage, 'requested');
    const daemon = stage === 'leader' ? await findLeader(cluster, operator) : agent;
    await daemon.kill();
    gates[stage].resolve();
    await untilPages(stage, 'served');
    await daemon.restart();
  }

  await untilPages('scheduler', 'requested');
  await untilForwarded('TASK_RUNNING');
  // The second offer follows these updates, so a crawler that declines it has acknowledged them.
  await untilAllSend('DECLINE');
  await untilAllSend('DECLINE');
  for (const crawler of first) crawler.kill('SIGKILL');
  await Promise.all(first);
  gates.scheduler.resolve();
  await untilForwarded('TASK_FINISHED');
  // The frozen agent cannot resend the results, so the reconciled states arrive first, without data.
  agent.signal('SIGSTOP');
  const [reconciled, second] = [untilAllSend('RECONCILE'), startCrawlers()];
  await reconciled;
  agent.signal('SIGCONT');
  gates.last.resolve();

  const pages = ['/', '/missing', ...STAGES.flatMap(pagesOf)].sort();
  await each(async (_, i) => {
    const [{ exitCode, stdout }, { origin, requested }] = [await second[i], sites[i]];
    const lines = pages.map((path) => `${origin}${path} ${path === '/missing' ? 'failed' : linksOf(path).length}`);
    expect([exitCode, stdout.split('\n'), requested.sort()], stderr).toEqual([0, lines, pages]);
  });
  expect(otherSite.requested).toEqual([]);
});

/** Starts the ticker example, and collects the lines of its stdout. */
function startTicker({ env, programs }: User, argument: string) {
  const [command = '', ...args] = programs.ticker;
  const ticker = execa(command, [...args, argument], { env, extendEnv: false, reject: false, timeout: DEADLINE_MS });
  let stdout = '';
  ticker.stdout.on('data', (text) => {
    stdout += text;
  });
  ticker.stderr.on('data', (text) => {
    stderr += text;
  });
  const untilLine = (line: RegExp) => eventually(`the ticker prints ${line}`, async () => line.exec(stdout)?.[0]);
  return { ticker, untilLine };
}

/** Returns the user with the token of a new account, which has the level `framework`. */
async function asFramework(user: User, suffix: string): Promise<User> {
  const { env, home, name } = user;
  const access = await cluster.accessOf({ name: `${name}-${suffix}`, level: 'FRAMEWORK', roles: { names: [name] } });
  const path = join(home, `${suffix}.token`);
  writeFileSync(path, access.authorization?.()?.replace('Bearer ', '') ?? '', { mode: 0o600 });
  return { ...user, env: { ...env, MESOCTL_TOKEN_FILE: path } };
}

step('the ticker reports progress, exchanges messages, and kills its task after a restart of the scheduler', () =>
  each(async (owner) => {
    const user = await asFramework(owner, 'ticker');
    const first = startTicker(user, 'run');
    const task = await first.untilLine(/(?<=^launched )\S+(?=\n)/m);
    await first.untilLine(/^TASK_RUNNING: tick 1$/m);
    await first.untilLine(/^message: got hello$/m);
    first.ticker.kill('SIGKILL');
    await first.ticker;
    const { exitCode, stdout } = await startTicker(user, 'stop').ticker;
    const lines = stdout.split('\n');
    expect([exitCode, lines[0], lines.at(-1)], stderr).toEqual([
      0,
      `taking over ${task}`,
      'TASK_KILLED: had 5 s to stop',
    ]);
    expect(await startTicker(user, 'stop').ticker).toMatchObject({ exitCode: 1, stderr: 'Nothing to stop.' });
  }),
);

step('an account of level framework reads the output of its crashed executor', async () => {
  const { env, home, name } = await asFramework(users[0], 'crash');
  const { address: masters } = await findLeader(cluster, operator);
  const caFile = join(home, 'ca.pem');
  const client = await connect({ masters, caFile, tokenFile: env.MESOCTL_TOKEN_FILE });
  onTestFinished(() => client.close());
  const scheduler = await client.scheduler({ name: 'crash', role: name });
  const executor = executorInfo('crash', 'echo no such module >&2; exit 1');
  let taken: Taken | undefined;
  for await (const event of scheduler) {
    if (event.type === 'OFFER' && !taken) {
      taken = event.take({ cpus: 0.1, mem: 32, executor });
      if (taken) event.launch(executorTask('crash', '', taken));
    }
    if (event.type === 'UPDATE' && event.isTerminal) await scheduler.teardown();
  }
  const { all } = await execa('mesoctl', ['task', 'logs', 'crash', '--stderr'], { env, extendEnv: false, all: true });
  expect(all).toContain('no such module');
});

async function readAgent() {
  return (await operator.call({ type: 'GET_AGENTS' })).get_agents?.agents?.[0];
}

step('a framework reserves resources and creates a volume, and a later one takes and removes them', async () => {
  const labels = { owner: 'test' };
  const needs = { cpus: 1, ports: [31005], custom: { licenses: 2 } };
  const take = { do: 'take', needs: { ...needs, reservation: labels, volume: 'v' } };
  const create = { do: 'createVolume', id: 'v', path: 'data', size: 10, labels };
  const listReserved = async () =>
    (await readAgent())?.total_resources
      ?.filter(({ reservations }) => reservations?.[0]?.type === 'DYNAMIC')
      .map(
        ({ disk, name, ranges, scalar }) =>
          `${disk?.persistence?.id ?? name}:${scalar?.value ?? ranges?.range?.[0].end}`,
      )
      .sort();
  // The users take turns, so that each first offer has the whole agent.
  for (const user of users) {
    const program = startProgram(user);
    const expectSteps = async (...cases: [object, boolean][]) => {
      const results = await program.request({ op: 'offer', role: user.name, steps: cases.map(([one]) => one) });
      expect(results, user.name).toEqual(cases.map(([, result]) => result));
    };
    await expectSteps(
      [create, false],
      [{ do: 'reserve', labels, needs: { cpus: 1, custom: { licenses: 4 } } }, false],
      [{ do: 'reserve', labels, needs: { ...needs, disk: 30 } }, true],
      [take, false],
      [create, true],
      [create, false],
      [take, true],
    );
    const all = ['cpus:1', 'disk:20', 'licenses:2', 'ports:31005', 'v:10'];
    await expect.poll(listReserved, { timeout: DEADLINE_MS, message: user.name }).toEqual(all);
    await expectSteps(
      [{ do: 'take', needs: { cpus: 1, reservation: { owner: 'other' } } }, false],
      [{ do: 'take', needs: { custom: { licenses: 2 }, reservation: {} } }, false],
      [{ do: 'take', needs: { disk: 21, reservation: labels } }, false],
      [take, true],
      [{ do: 'destroyVolume', id: 'v' }, false],
    );
    await expectSteps(
      [{ do: 'unreserve', labels: { owner: 'other' } }, false],
      [{ do: 'unreserve', labels }, true],
      [{ do: 'destroyVolume', id: 'v' }, true],
      [{ do: 'unreserve', labels }, true],
      [{ do: 'take', needs: { custom: { licenses: 3 }, reservation: {} } }, true],
    );
    await expect.poll(listReserved, { timeout: DEADLINE_MS, message: user.name }).toEqual([]);
  }
});

step('a standby takes over the framework with the lease, and a scheduler that has lost its lease stops', () =>
  each(async (user) => {
    const { name: namespace } = user;
    const start = () => {
      const program = startProgram(user);
      program.send({ op: 'standby', namespace, role: user.name });
      return program;
    };
    const subscriptionOf = (program: typeof first) => program.waitFor('a subscription', () => program.events[0]);
    const revoke = ({ lease }: { lease: string }) => {
      const lease_release = { namespace, name: 'scheduler', token: Number(lease.split('/')[2]) };
      return operator.callExtension({ type: 'LEASE_RELEASE', lease_release });
    };
    const first = start();
    const active = await subscriptionOf(first);
    expect(active).toMatchObject({ keys: ['framework'], claim: expect.stringMatching(/WAITING|HOLDING|READY/) });
    const second = start();
    await revoke(active);
    const successor = await subscriptionOf(second);
    expect(successor.subscribed).toBe(active.subscribed);
    await revoke(successor);
    for (const program of [first, second]) expect((await program.reply(0)).error?.code).toBe('REFUSED');
  }),
);
