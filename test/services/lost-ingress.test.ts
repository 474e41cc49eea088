/** The only ingress of a secured cluster is rejected, returns, stops and is forgotten. Most of the time is spent idle. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { OperatorClient } from '../../src/client/index.js';
import { lookUpSchedulerAddress } from '../../src/services/api/connection/find-services.js';
import { followRoutes } from '../../src/services/api/connection/follow-routes.js';
import { CommandHost } from '../e2e/cli-process.js';
import { MockReceiver } from '../harness/notifications.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';

const WAIT = { pollMs: 500, deadlineMs: 120_000 };
const SLOW = { timeout: 300_000 };
const REJECTED = 'ingress edge is disconnected, because its credential was rejected';
const commands = new CommandHost();
const mock = new MockReceiver();
const step = createSteps();
let cluster: SecuredCluster;
let ada: OperatorClient;
let subscription = new AbortController();

const scratch = (name: string) => join(cluster.daemons.scratchDir, name);
const attempt = (line: string, user = 'ada') =>
  commands.run(line.split(' '), {
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_TOKEN_FILE: scratch(user),
    MESOCTL_CA_FILE: scratch('ca'),
  });

async function run(line: string): Promise<string> {
  const { status, stderr, stdout } = await attempt(line);
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout.replace(/\s+/g, ' ');
}

async function subscribeAs(name: string): Promise<void> {
  subscription.abort();
  subscription = new AbortController();
  const access = await cluster.accessOf({ name, level: 'OPERATE' });
  const ingress = { name: 'edge', httpPort: 8080, listen: [], certificates: [], judgesReleases: true };
  const lookUpAddress = (signal: AbortSignal) => lookUpSchedulerAddress(ada, signal);
  await followRoutes({ access, ingress, lookUpAddress, onError: () => undefined }, subscription.signal).next();
}

/** Writes the files `shop.json`, a project, and `blog.json`, an app. */
function writeVersion(number: number): void {
  const rollout = { drain: 0, min_healthy: 0 };
  const site = (host: string) => ({
    cmd: `sleep 100${number}`,
    cpus: 0.1,
    network: 'host',
    ports: { http: 0 },
    rollout,
    routes: [`http://${host}`],
  });
  const project = { kind: 'project', name: 'shop', release: { stable_for: 0 }, services: { web: site('shop.test') } };
  writeFileSync(scratch('shop.json'), JSON.stringify(project));
  writeFileSync(scratch('blog.json'), JSON.stringify({ kind: 'app', name: 'blog', ...site('blog.test') }));
}

const deploy = (flags: string) =>
  Promise.all([
    run(`project deploy -f ${scratch('shop.json')} ${flags}`),
    run(`app deploy ${scratch('blog.json')} ${flags}`),
  ]);
const untilSays = (line: string, text: string) =>
  until(`${line} says "${text}"`, async () => (await attempt(line)).stdout.replace(/\s+/g, ' ').includes(text), WAIT);

beforeAll(async () => {
  await mock.listen();
  const masterArgs = ['--services', '--services-port', '0'];
  cluster = await SecuredCluster.start({ masters: 1, masterArgs, agentArgs: ['--no-switch-user'] });
  writeFileSync(scratch('ca'), cluster.authorities.join('\n'));
  const logIn = async (user: Parameters<SecuredCluster['accessOf']>[0]) => {
    const access = await cluster.accessOf(user);
    writeFileSync(scratch(user.name), access.authorization?.()?.replace('Bearer ', '') ?? '', { mode: 0o600 });
    return cluster.operator(access);
  };
  ada = await logIn({ name: 'ada', level: 'ADMIN' });
  await logIn({ name: 'sam', level: 'OPERATE', roles: { names: ['ads'] } });
  await ada.setSecret({ name: 'hook', roles: ['*'], value: Buffer.from(`http://${mock.address}/ops`) });
  await run(`notify allow ${mock.address}`);
  await run('notify add chat --format slack --url-secret hook');
  await subscribeAs('edge');
  writeVersion(1);
  await deploy('--timeout 2m');
}, SLOW.timeout);

afterAll(async () => {
  subscription.abort();
  mock.close();
  await commands.stop();
  await cluster?.stop();
});

step(
  'why names the rejected credential for a route, an app and a project',
  async () => {
    await run('user delete edge --yes');
    await untilSays('why app blog', REJECTED);
    for (const subject of ['route shop.test', 'app blog', 'project shop'])
      expect(await run(`why ${subject}`)).toMatch(new RegExp(`${REJECTED}.*Give the ingress a new token`));
  },
  SLOW,
);

step(
  'deployments wait until they are repeated with --force',
  async () => {
    writeVersion(2);
    await deploy('--detach');
    for (const subject of ['app blog', 'project shop'])
      await untilSays(`why ${subject}`, 'the instances that it knows keep running');
    await deploy('--force --timeout 2m');
  },
  SLOW,
);

step(
  'one critical notification covers all routes',
  async () => {
    const text = await until('it arrives', () => mock.texts('/ops').find((one) => one.includes(REJECTED)), WAIT);
    expect(text).toMatch(new RegExp(`CRITICAL: ${REJECTED}.*Affects 2 apps`, 's'));
  },
  SLOW,
);

step(
  'a stopped ingress is remembered across a restart, until an account with all its roles forgets it',
  async () => {
    await subscribeAs('edge2');
    await untilSays('why app blog', 'No action needed');
    subscription.abort();
    await untilSays('why route blog.test', 'ingress edge has stopped,');
    await cluster.daemons.masters[0]?.restart();
    await untilSays('why route blog.test', 'ingress edge has stopped,');
    expect((await attempt('ingress forget edge', 'sam')).status).toBe(3);
    await run('ingress forget edge');
    expect(await run('why route blog.test')).toContain('No ingress is connected');
  },
  SLOW,
);
