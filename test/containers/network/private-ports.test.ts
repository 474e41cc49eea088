/** Private ports of two agents on one host, as in `mesoctl dev`. test/multihost/private-ports.test.ts covers several hosts. */
import { mkdirSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { agentScopeKey } from '../../../src/runtime/network/scope-store.js';
import { FakeHost } from '../../harness/fake-host.js';
import { cgroupMount, until } from '../../harness/process.mjs';
import { createSteps } from '../../harness/steps.js';
import { BridgeAgent, call, FakeContainer, isAnswered } from './bridge-fixture.js';

const PORT = {
  framework_id: 'f',
  scope: { role: 'a', name: 'shop' },
  task_id: 'db',
  agent_id: 'a',
  ip: '127.0.0.1',
  port: 31_000,
};
const SHOP = agentScopeKey('f', PORT.scope);
const VIP = '198.19.0.1';
const leadingTo = (ip: string, port: number) => [
  { address: VIP, ports: [{ number: 80, protocol: 'tcp', backends: [{ ip, port, task_id: 'db' }] }] },
];

const directory = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
const closing: (() => unknown)[] = [() => rmSync(directory, { recursive: true, force: true })];
const step = createSteps();
let host: FakeHost;
let first: BridgeAgent;
let second: BridgeAgent;
let db: FakeContainer;

function startAgent(name: string, options: object = {}, on = host): BridgeAgent {
  const agent = new BridgeAgent(on, { stateDir: join(directory, name), ...options });
  closing.push(() => agent.kill());
  return agent;
}

async function attach(agent: BridgeAgent, scope: string, hostPort?: number): Promise<FakeContainer> {
  const ports = hostPort ? [{ hostPort, containerPort: 80, protocol: 'tcp' } as const] : [];
  const container = await FakeContainer.attach(
    agent,
    ports,
    {},
    [scope],
    'a',
    hostPort ? { taskId: 'db', hostPorts: [hostPort] } : undefined,
  );
  closing.push(() => container.close());
  return container;
}

beforeAll(async () => {
  host = await FakeHost.open();
  closing.push(() => host.close());
  [first, second] = [startAgent('first', { watchIntervalMs: 1_000 }), startAgent('second')];
  db = await attach(first, SHOP, PORT.port);
  await db.serve(80);
  for (const agent of [first, second])
    for (const key of [SHOP, 'other']) await agent.ask('setScope', key, leadingTo(PORT.ip, PORT.port));
});

afterAll(async () => {
  for (const close of closing.reverse()) await close();
});

step('a port is closed to the host and its other agents until it admits them', async () => {
  const [near, far] = [await attach(first, SHOP), await attach(second, SHOP)];
  call(near.network, VIP, 80);
  expect([isAnswered(far.network, VIP, 80), isAnswered(host, PORT.ip, PORT.port)]).toEqual([false, false]);
  await second.ask('setPrivatePorts', { guarded: [PORT] });
  await first.ask('setPrivatePorts', { guarded: [PORT], served: [{ ...PORT, admitted: [PORT.ip] }] });
  call(far.network, VIP, 80);
  call(host, PORT.ip, PORT.port);
});

step('another scope does not reach the port or its container by naming it as a backend', async () => {
  const [near, far] = [await attach(first, 'other'), await attach(second, 'other')];
  for (const { network } of [near, far]) expect(isAnswered(network, VIP, 80)).toBe(false);
  await first.ask('setScope', 'other', leadingTo(db.address, 80));
  expect(isAnswered((await attach(first, 'other')).network, VIP, 80)).toBe(false);
});

step("a container cannot use a member's address, also after a firewall reload", async () => {
  const [member, other] = [await attach(first, SHOP), await attach(first, 'other')];
  host.run('nft', ['flush', 'ruleset']);
  await until('the rules are back', () => isAnswered(member.network, VIP, 80));
  for (const { network } of [member, other]) network.run('ip', ['address', 'flush', 'dev', 'eth0']);
  other.network.run('ip', ['address', 'add', `${member.address}/22`, 'dev', 'eth0']);
  other.network.run('ip', ['route', 'add', 'default', 'via', member.address.replace(/\d+$/, '1')]);
  expect(isAnswered(other.network, VIP, 80)).toBe(false);
});

step('if nft rejects the rules, a private port fails, no guard is confirmed, and other tasks start', async () => {
  const agent = startAgent('third', { taskCgroup: join(directory, 'missing') });
  await expect(attach(agent, SHOP, 31_001)).rejects.toThrow('cannot install the rules of private ports');
  expect(await agent.ask('setPrivatePorts', { guarded: [PORT] })).toBe(false);
  await attach(agent, 'other');
});

step("the tasks' cgroup is filtered, and a saved ruleset loads on a host that lacks it", async () => {
  const taskCgroup = `${cgroupMount()}/${basename(directory)}-tasks`;
  const port = { ...PORT, port: 31_002 };
  mkdirSync(taskCgroup);
  let saved: string;
  try {
    const agent = startAgent('fourth', { taskCgroup });
    await agent.ask('setScope', SHOP, leadingTo(port.ip, port.port));
    await (await attach(agent, SHOP, port.port)).serve(80);
    await agent.ask('setPrivatePorts', { guarded: [port], served: [{ ...port, admitted: [port.ip] }] });
    call(host, port.ip, port.port);
    const dial = `echo $$ >${taskCgroup}/cgroup.procs && exec 3<>/dev/tcp/${port.ip}/${port.port}`;
    expect(host.try('timeout', ['3', 'bash', '--norc', '-c', dial]).status, 'the status of a timeout').toBe(124);
    saved = host.run('nft', ['list', 'ruleset']);
  } finally {
    rmdirSync(taskCgroup);
  }
  const rebooted = await FakeHost.open();
  closing.push(() => rebooted.close());
  rebooted.run('sh', ['-c', 'cat | nft -f -'], saved);
});

step("counts a member's attempts on another machine's port, and answers only once the port admits it", async () => {
  const [near, far] = [await FakeHost.open(), await FakeHost.open()];
  closing.push(() => Promise.all([near.close(), far.close()]));
  near.connect(far, 'lan', '192.0.2.1/24', '192.0.2.2/24');
  const [client, server] = [startAgent('client', {}, near), startAgent('server', {}, far)];
  const port = { ...PORT, ip: '192.0.2.2' };
  const counts = () => client.ask('countHandshakes', `${port.ip}:${port.port}`).then((value) => value as number[]);
  await server.ask('setScope', SHOP, leadingTo(port.ip, port.port));
  const remote = await attach(server, SHOP, port.port);
  for (const key of [SHOP, 'other']) await client.ask('setScope', key, leadingTo(port.ip, port.port));
  expect(await client.ask('setPrivatePorts', { guarded: [port] })).toBe(true);
  const [member, stranger] = [await attach(client, SHOP), await attach(client, 'other')];
  expect([isAnswered(stranger.network, VIP, 80), await counts()]).toEqual([false, [0, 0]]);
  await until('an attempt fails', async () => !isAnswered(member.network, VIP, 80) && (await counts())[0] !== 0);
  expect((await counts())[1]).toBe(0);
  await server.ask('setPrivatePorts', { served: [{ ...port, admitted: ['192.0.2.1'] }] });
  expect(() => call(member.network, VIP, 80)).toThrow('refused');
  expect((await counts())[1]).toBe(1);
  await remote.serve(80);
  call(member.network, VIP, 80);
  expect((await counts())[1]).toBeGreaterThan(1);
});
