/** Scopes and VIPs across hosts. Ann has the scopes `one` and `two`, and bob has his own scope `one`. Every server answers with its app's id. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { checkpointDirectory } from '../../src/daemon/agent/checkpoint/location.js';
import type { AppReport } from '../../src/services/api/reports.js';
import { CLIENTS } from '../failover/network.js';
import { createSteps } from '../harness/steps.js';
import { AGENTS, IMAGE, MASTERS, type MultihostCluster, type User } from './cluster.js';

const SIZE = { cpus: 0.05, mem: 32 };
const GET_DB = 'wget -qO- http://db:5432/';
/** Serves its id, and logs each response of db. */
const WEB = `echo $MARATHON_APP_ID >index.html; httpd -p 5432; while :; do ${GET_DB} >>answers 2>&1; sleep 0.2; done`;
const CLIENT_APPS = ['/one/web', '/two/web', '/bob/web'];
const VIP = 'http://orders.marathon.l4lb.thisdcos.directory:80/';

const ownerOf = (id: string): User => (id.startsWith('/bob/') ? 'bob' : 'ann');

export function declareScopeSteps(getCluster: () => MultihostCluster): void {
  const step = createSteps();
  const deployed = new Set<string>();
  const deploy = (id: string, node: string, more: object = {}) => {
    deployed.add(id);
    return getCluster().deploy(ownerOf(id), {
      ...{ id, role: ownerOf(id) === 'bob' ? 'b' : 'a', image: IMAGE, where: { node }, ...SIZE },
      scope: id.startsWith('/two/') ? 'two' : 'one',
      cmd: 'echo $MARATHON_APP_ID >index.html; exec httpd -f -p 5432',
      ports: { http: 5432 },
      health: { http: '/index.html', interval: '1s', timeout: '30s' },
      rollout: { drain: '1s', min_healthy: '0s' },
      ...more,
    });
  };
  const inApp = (id: string, command: string) =>
    getCluster().output(ownerOf(id), 'app', 'exec', id, '--', 'sh', '-c', `(${command}) 2>&1; true`);
  const untilPrints = (id: string, command: string, text: string) =>
    getCluster().until(`${id} gets ${text}`, async () => {
      expect(await inApp(id, command)).toContain(text);
      return true;
    });
  const onHost = async (host: string, ...command: string[]) => {
    const [program = '', ...args] = getCluster().network.launcherOf(host);
    return (await promisify(execFile)(program, [...args, ...command])).stdout;
  };
  const report = async (id: string) => {
    const url = getCluster().urlOf(MASTERS[0], 'services', `/mesoctl/v1/apps${id}`);
    return (await getCluster().request(ownerOf(id), url)).json<AppReport>();
  };

  step('lets a task reach db on another agent with its first connection', async () => {
    await Promise.all([deploy('/one/db', 'a1'), deploy('/two/db', 'a3', { hostname: 'db' }), deploy('/bob/db', 'a1')]);
    await Promise.all(CLIENT_APPS.map((id) => deploy(id, 'a3', { cmd: WEB })));
    for (const id of CLIENT_APPS) expect(await inApp(id, 'sort -u answers')).toBe(`${id.replace('web', 'db')}\n`);
    const run = { role: 'a', scope: 'one', image: IMAGE, cmd: GET_DB, where: { node: 'a2' }, ...SIZE };
    await getCluster().deploy('ann', { id: 'migrate-one', run });
    expect(await getCluster().output('ann', 'job', 'run', 'migrate-one')).toContain('/one/db');
  });

  step('lets a task reach its own app, and refuses an undeclared port', async () => {
    const output = await inApp('/one/web', 'wget -qO- http://web:5432/; wget -qO- http://db:81/');
    expect(output).toMatch(/^\/one\/web\n.*Connection refused/);
  });

  step('keeps the address of db when it moves to the agent of its client', async () => {
    const { scope } = await report('/one/db');
    expect(scope).toEqual({ name: 'one', names: ['db'], address: expect.stringMatching(/^198\.19\./) });
    await deploy('/one/db', 'a3');
    expect((await report('/one/db')).scope).toEqual(scope);
    await untilPrints('/one/web', GET_DB, '/one/db');
    expect(await inApp('/one/web', 'grep -w db /etc/hosts')).toContain(`${scope?.address}\t`);
  });

  step('gives each project its own db throughout the crash of an agent and of the leader', async () => {
    const cluster = getCluster();
    for (const id of CLIENT_APPS) await inApp(id, ': >answers');
    const { json } = await cluster.request('admin', cluster.urlOf(MASTERS[0], 'master', '/leader'));
    const { hostname } = json<{ leader: { hostname: string } }>().leader;
    const leader = MASTERS.find((name) => cluster.network.ipOf(name) === hostname) ?? hostname;
    const scheduler = await cluster.scheduler();
    // Two masters are down, so a3 restarts without a leader. The next leader and scheduler start without a1, which has bob's db.
    const masters = [leader, scheduler === leader ? (MASTERS.find((name) => name !== leader) ?? '') : scheduler];
    await Promise.all(['a1', 'a3', ...masters].map((name) => cluster.daemon(name).kill()));
    const restarting = cluster.daemon('a3').restart();
    await cluster.until(
      'a3 has recovered',
      async () => (await cluster.request('admin', cluster.urlOf('a3', 'agent', '/health'))).status === 200,
    );
    await Promise.all([restarting, ...masters.map((name) => cluster.daemon(name).restart())]);
    await cluster.until('a scheduler serves', async () => (await report('/bob/db')).scope);
    await deploy('/bob/marker', 'a3', { instances: 0 });
    await untilPrints('/bob/web', 'cat /etc/hosts', 'marker');
    await cluster.daemon('a1').restart();
    await cluster.until('all agents are active', async () => (await cluster.activeAgents()) === AGENTS.length);
    for (const id of CLIENT_APPS) expect(await inApp(id, 'sort -u answers')).toBe(`${id.replace('web', 'db')}\n`);
  });

  step('lets running tasks resolve a new service, but only in its scope', async () => {
    const before = (await report('/one/web')).instances?.[0]?.taskId;
    await deploy('/one/cache', 'a2', { aliases: ['my_cache'] });
    await untilPrints('/one/web', 'wget -qO- http://my_cache:5432/', '/one/cache');
    expect((await report('/one/web')).instances).toMatchObject([{ taskId: before }]);
    expect(await inApp('/bob/web', 'cat /etc/hosts')).not.toContain('cache');
  });

  step('balances a VIP over two apps for running tasks of their role, and for no other client', async () => {
    const address = `${getCluster().network.ipOf(CLIENTS)}:9100`;
    const real = createServer((_, response) => response.end('the real server'));
    await once(real.listen(9100), 'listening');
    onTestFinished(() => void real.close());
    await deploy('/plain', 'a3', { scope: undefined });
    const onHostNetwork = {
      ...{ scope: undefined, ports: undefined, networks: [{ mode: 'host' }] },
      cmd: 'echo $MARATHON_APP_ID >index.html; exec httpd -f -p $PORT0',
      portDefinitions: [{ port: 0, labels: { VIP_0: '/orders:80', VIP_1: address } }],
    };
    await Promise.all([deploy('/blue', 'a2', onHostNetwork), deploy('/green', 'a3', onHostNetwork)]);
    const sample = (url: string) => `for i in $(seq 30); do wget -qO- ${url}; done | sort -u`;
    await untilPrints('/plain', sample(VIP), '/blue\n/green\n');
    expect(await inApp('/one/web', sample(`http://${address}/`))).toBe('/blue\n/green\n');
    expect(await inApp('/bob/web', `grep orders /etc/hosts; wget -qO- http://${address}/`)).toBe('the real server');
    expect(await onHost('a3', 'busybox', 'wget', '-qO-', `http://${address}/`)).toBe('the real server');
  });

  step('lets a pod on the bridge reach a VIP', async () => {
    const shell = `wget -qO- ${VIP}; exec sleep 3600`;
    const container = {
      name: 'main',
      resources: SIZE,
      image: { kind: 'DOCKER', id: IMAGE },
      exec: { command: { shell } },
    };
    deployed.add('/pod');
    await getCluster().deploy('ann', {
      id: '/pod',
      role: 'a',
      networks: [{ mode: 'container/bridge' }],
      containers: [container],
    });
    await getCluster().until('the pod has a response', async () =>
      /blue|green/.test(await getCluster().output('ann', 'app', 'logs', '/pod')),
    );
  });

  step('removes the rules and the checkpoints of scopes after their last tasks', async () => {
    const cluster = getCluster();
    const checkpoints = () => readdirSync(`${checkpointDirectory(cluster.daemon('a3').workDir)}/scopes`);
    expect(checkpoints()).toHaveLength(4);
    for (const user of ['ann', 'bob'] as const)
      await cluster.output(user, 'app', 'delete', ...[...deployed].filter((id) => ownerOf(id) === user), '--yes');
    await cluster.output('ann', 'job', 'delete', 'migrate-one', '--yes');
    await cluster.until(
      'a3 has no scope',
      async () => checkpoints().length === 0 && !(await onHost('a3', 'nft', 'list', 'ruleset')).includes('scope'),
    );
  });
}
