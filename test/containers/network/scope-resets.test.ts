/** Live TCP connections to a service with `resets_connections`, in the real kernel. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Service } from '../../../src/wire/gen/mesoctl-scopes.js';
import { FakeHost } from '../../harness/fake-host.js';
import { until } from '../../harness/process.mjs';
import { BridgeAgent, FakeContainer } from './bridge-fixture.js';

const MACHINE = '192.0.2.1';
const NEIGHBOUR = '192.0.2.2';
const [LEADER, MEMBER, SERVICE] = ['198.19.0.5', '198.19.0.6', '198.19.0.7'];
const BACKENDS = {
  'own-agent': [MACHINE, 31_001],
  'other-agent': ['127.0.0.1', 31_002],
  'other-host': [NEIGHBOUR, 8000],
} as const;
type BackendName = keyof typeof BACKENDS;

/** Responds to each request with its name. */
const SERVER = `require('net').createServer((socket) => socket.on('error', () => {}).on('data', () => socket.write(process.argv[1])))
  .listen(8000, () => console.log());`;

/** For each line "ID ADDRESS", sends a request on the connection ID, and prints the response or the error's code. */
const CLIENT = `const sockets = new Map();
  require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
    const [id, address] = line.split(' ');
    if (!sockets.has(id))
      sockets.set(id, require('net').connect(5432, address).on('data', (name) => console.log('' + name)).on('error', ({ code }) => console.log(code)));
    sockets.get(id).write('x');
  });`;

function service(address: string, name: BackendName | undefined): Service {
  const backends = name === undefined ? [] : [{ ip: BACKENDS[name][0], port: BACKENDS[name][1], task_id: name }];
  return { address, names: ['db'], ports: [{ number: 5432, protocol: 'tcp', backends }] };
}

describe.each([0, 1])('a service that resets connections, with bridge-nf-call-iptables=%i', (filtersBridges) => {
  let directory: string;
  const closing: (() => unknown)[] = [];
  let machine: FakeHost;
  let neighbour: FakeHost;
  let agent: BridgeAgent;
  /** Each function opens a connection from one container, and returns a function that sends a request on it. */
  const clients: ((address: string) => () => Promise<string>)[] = [];
  let serial = 0;

  function startAgent(name: string): BridgeAgent {
    const started = new BridgeAgent(machine, { stateDir: join(directory, name) });
    closing.push(() => started.kill());
    return started;
  }

  function start(host: FakeHost, script: string, ...args: string[]) {
    const child = host.start(process.execPath, ['-e', script, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
    closing.push(() => child.kill('SIGKILL'));
    return { input: child.stdin, output: child.stdout as Readable };
  }

  async function attach(on: BridgeAgent, scopes: string[], hostPort?: number): Promise<FakeHost> {
    const ports = hostPort === undefined ? [] : [{ hostPort, containerPort: 8000, protocol: 'tcp' } as const];
    const attached = await FakeContainer.attach(on, ports, {}, scopes);
    closing.push(() => attached.close());
    return attached.network;
  }

  async function addClient(scopes: string[]): Promise<void> {
    const { input, output } = start(await attach(agent, scopes), CLIENT);
    const lines = createInterface({ input: output })[Symbol.asyncIterator]();
    clients.push((address) => {
      const id = ++serial;
      return async () => {
        input?.write(`${id} ${address}\n`);
        return (await lines.next()).value;
      };
    });
  }

  /** A service with a new address shows when the update has reached the kernel. */
  async function setScope(leader: BackendName | undefined, member: BackendName, ready = member): Promise<void> {
    const marker = `198.19.1.${++serial}`;
    await agent.ask('setScope', 'shop', [
      { ...service(LEADER, leader), resets_connections: true },
      ...[service(MEMBER, member), service(SERVICE, ready), service(marker, undefined)],
    ]);
    await until('the scope is applied', () => machine.run('nft', ['list', 'ruleset']).includes(`${marker} `));
  }

  const connectAll = (address: string) => clients.map((connect) => connect(address));
  async function expectResponses(connections: readonly (() => Promise<string>)[], response: string): Promise<void> {
    for (const request of connections) expect(await request()).toBe(response);
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-resets-'));
    [machine, neighbour] = [await FakeHost.open(), await FakeHost.open()];
    closing.push(() => Promise.all([machine.close(), neighbour.close()]));
    machine.connect(neighbour, 'lan0', `${MACHINE}/24`, `${NEIGHBOUR}/24`);
    machine.run('sysctl', [`net.bridge.bridge-nf-call-iptables=${filtersBridges}`]);
    agent = startAgent('one');
    await once(start(await attach(agent, ['shop'], 31_001), SERVER, 'own-agent').output, 'data');
    await once(start(await attach(startAgent('two'), [], 31_002), SERVER, 'other-agent').output, 'data');
    await once(start(neighbour, SERVER, 'other-host').output, 'data');
    await agent.ask('setScope', 'blog', [{ ...service('198.19.2.1', undefined), resets_connections: true }]);
    await addClient(['shop', 'default']);
    // A task lists its own scope first, and then those that it reaches.
    await addClient(['blog', 'shop', 'default']);
  });
  afterAll(async () => {
    for (const close of closing.reverse()) await close();
    rmSync(directory, { recursive: true, force: true });
  });

  it.each([
    ['other-host', 'own-agent'],
    ['own-agent', 'other-agent'],
    ['other-agent', 'other-host'],
    ['other-host', undefined],
    ['own-agent', undefined],
  ] as const)('resets only its own connections when its backend changes from %s to %s', async (from, to) => {
    await setScope(from, from);
    const [own, others] = [connectAll(LEADER), [MEMBER, SERVICE].flatMap(connectAll)];
    await expectResponses([...own, ...others], from);
    // A change of another service resets nothing.
    await setScope(from, from, to);
    await expectResponses([...own, ...others], from);
    await setScope(to, from, to);
    await expectResponses(own, 'ECONNRESET');
    await expectResponses(others, from);
    await expectResponses(connectAll(LEADER), to ?? 'ECONNREFUSED');
  });

  it('resets a request that is being retransmitted to a silent machine, although the new backend is silent too', async () => {
    await setScope('other-host', 'other-host');
    const connections = connectAll(LEADER);
    await expectResponses(connections, 'other-host');
    neighbour.run('nft', ['add table ip cut; add chain ip cut in { type filter hook input priority 0; policy drop; }']);
    const pending = connections.map((request) => request());
    const backends = [{ ip: NEIGHBOUR, port: 8001, task_id: 'next' }];
    const ports = [{ number: 5432, protocol: 'tcp', backends }];
    await agent.ask('setScope', 'shop', [{ address: LEADER, ports, resets_connections: true }]);
    expect(await Promise.all(pending)).toEqual(['ECONNRESET', 'ECONNRESET']);
  });
});
