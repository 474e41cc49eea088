/** A workstation outside a cloud network reaches only one port of one master, and can still do everything. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { savedFiles } from '../contract/images/saved-image.js';
import { CliRun } from '../e2e/cli-process.js';
import { schemaErrors } from '../harness/schemas.js';
import { createSteps } from '../harness/steps.js';
import { tar } from '../unit/fetcher/archives.js';
import { Cloud } from './cloud.js';
import { MultihostCluster, PORTS } from './cluster.js';

const IMAGE = 'a/site:1';
const cluster = new MultihostCluster({ masters: 3, agents: ['a1'] });
const step = createSteps();
let entry: { readonly name: string; readonly address: string };

const ann = (...args: readonly string[]) => cluster.output('ann', ...args);

beforeAll(async () => {
  await cluster.start();
  const busy = [await cluster.leader(), await cluster.scheduler()];
  const name = assertPresent(
    cluster.masters.find((master) => !busy.includes(master)),
    'one master neither leads nor schedules',
  );
  const address = new Cloud(cluster.network, [...cluster.masters, ...cluster.agents]).allow(name, PORTS.master);
  entry = { name, address };
  for (const user of ['admin', 'ann', 'bob']) {
    const credentials = ['--ca', cluster.caFile, '--token-file', cluster.path(user, 'token')];
    await cluster.output(user, 'login', address, '-c', 'cloud', ...credentials);
    await cluster.output(user, 'context', 'use', 'cloud');
  }
}, 300_000);
afterAll(() => cluster.stop());

function start(args: readonly string[], input?: string | Buffer): CliRun {
  const command = new CliRun(args, { XDG_CONFIG_HOME: cluster.path('ann') }, undefined, input);
  onTestFinished(() => void command.child.kill());
  return command;
}

/** Deploys a web server whose page is `greeting`. */
function deploy(greeting: string): Promise<string> {
  const command = `echo ${greeting} | busybox tee /data/index.html; exec busybox httpd -f -p 8000 -h /data`;
  const site = {
    image: `cluster.internal/${IMAGE}`,
    command: ['busybox', 'sh', '-c', command],
    init: true,
    expose: [8000],
    volumes: ['data:/data'],
    'x-mesoctl': { rollout: { min_healthy: '1s' } },
  };
  writeFileSync(
    cluster.path('compose.yaml'),
    JSON.stringify({ name: 'blog', services: { site }, volumes: { data: {} } }),
  );
  return ann('project', 'deploy', '-f', cluster.path('compose.yaml'));
}

const readPage = () => ann('app', 'exec', 'blog/site', '--', 'busybox', 'cat', '/data/index.html');

step('context test reports that the follower relays to the leader, the scheduler and the agent', async () => {
  const masters: { state: string }[] = JSON.parse(await ann('context', 'test', '--json'));
  const relayed = { relay: entry.address, reason: null };
  expect(schemaErrors('context-test', masters)).toEqual([]);
  expect(masters[0]).toMatchObject({ address: entry.address, state: 'FOLLOWER', relay: null });
  expect(masters.find(({ state }) => state === 'LEADER')).toMatchObject({
    ...relayed,
    daemons: [
      { kind: 'scheduler', ...relayed },
      { kind: 'agent', ...relayed },
    ],
  });
  const { stderr } = await cluster.run('ann', ['context', 'test']);
  expect(stderr).toContain(`agent ${cluster.network.ipOf('a1')}:${PORTS.agent}: through ${entry.address}\n`);
});

step('pushes an image, deploys it, and reads its log and sandbox', async () => {
  const layer = tar([{ path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 }]);
  writeFileSync(cluster.path('site.tar'), tar(savedFiles({ [IMAGE]: { layers: [layer] } })));
  await ann('image', 'push', IMAGE, '--file', cluster.path('site.tar'));
  await deploy('hello');
  expect(await ann('app', 'logs', 'blog/site')).toContain('hello');
  const [{ id }] = JSON.parse(await ann('task', 'list', '--json'));
  expect(await ann('task', 'get', id, 'stdout', '-o', '-')).toContain('hello');
  expect(await ann('top', '--once')).toContain('blog');
});

step('passes input to exec, and forwards a port', async () => {
  const counted = await start(['app', 'exec', '-i', 'blog/site', '--', 'busybox', 'wc', '-c'], randomBytes(3e6)).done;
  expect(counted).toMatchObject({ status: 0, stdout: '3000000\n' });
  const forward = start(['app', 'forward', 'blog/site', '0:8000']);
  await forward.shows('stdout', '\n');
  const page = await fetch(`http://127.0.0.1:${/:(\d+)/.exec(forward.stdout)?.[1]}/`);
  expect(await page.text()).toBe('hello\n');
});

step('passes input to a one-off command', async () => {
  const run = start(['project', 'run', 'blog', 'site', '--', 'busybox', 'cat'], 'from stdin\n');
  expect(await run.done).toMatchObject({ status: 0, stdout: 'from stdin\n' });
});

step('runs a framework, and opens a tunnel to the leader', async () => {
  const launch = ['task', 'launch', '--role', 'a', '--', 'echo', 'from a framework'];
  expect(await start(launch).done).toMatchObject({ status: 0, stdout: expect.stringContaining('from a framework') });
  const proxy = start(['proxy', '--listen', '127.0.0.1:0']);
  await proxy.shows('stdout', '\n');
  expect(await (await fetch(`http://${proxy.stdout.trim()}/leader`)).json()).toMatchObject({ self: true });
});

step("keeps each account's permissions, and relays to nothing but the cluster's daemons", async () => {
  const relay = async (user: string | undefined, to: string) => {
    const { headers, status } = await cluster.request(user, `https://${entry.address}/relay`, {
      headers: { Host: 'master.mesoctl.internal', 'Mesoctl-Relay-To': to },
    });
    return `${status} ${headers['mesoctl-relay']}`;
  };
  const [agent, master] = [cluster.network.ipOf('a1'), cluster.network.ipOf(entry.name)];
  expect(await relay('ann', `${agent}:${PORTS.agent}/health`)).toBe('200 forwarded');
  expect(await relay(undefined, `${agent}:${PORTS.agent}/health`)).toBe('401 failed');
  // The agent wants a ticket, and gets neither the token nor the master's certificate.
  expect(await relay('admin', `${agent}:${PORTS.agent}/flags`)).toBe('401 forwarded');
  expect(await relay('admin', `${master}:${PORTS.dns}/`)).toBe('404 failed');
  expect(await relay('admin', `${agent}:31000/`)).toBe('404 failed');
  expect(await cluster.run('bob', ['app', 'exec', 'a/blog/site', '--', 'true'])).toMatchObject({ status: 3 });
  expect(cluster.auditRecords()).toContainEqual(expect.objectContaining({ action: 'RELAY', remote: '198.51.100.2' }));
});

step('updates the project, and rolls it back after the entry has become the leader', async () => {
  await deploy('welcome');
  expect(await readPage()).toBe('welcome\n');
  await cluster.output('admin', 'master', 'transfer', entry.name);
  await ann('project', 'rollback', 'blog', '1');
  expect(await readPage()).toBe('hello\n');
});

step('exports and imports a volume', async () => {
  const archive = cluster.path('data.tar');
  await ann('app', 'scale', 'blog/site', '0');
  await ann('volume', 'export', 'blog/site', archive);
  expect(execFileSync('tar', ['-xOf', archive, '--wildcards', '*index.html']).toString()).toBe('hello\n');
  await ann('volume', 'import', 'blog/site', archive, '--replace');
});
