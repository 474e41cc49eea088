/**
 * Latency of a new TCP connection with one request through a scope, against the same backend's published port. One
 * client alternates between the two. It needs root, and changes only its own network namespaces.
 *
 *   node --import tsx test/bench/scopes.ts [connections per case, 5000]
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Service } from '../../src/wire/gen/mesoctl-scopes.js';
import { BridgeAgent, FakeContainer } from '../containers/network/bridge-fixture.js';
import { FakeHost } from '../harness/fake-host.js';
import { CLIENT, SERVER } from './connection-programs.js';
import { printHeader, printSamples, quantile } from './report.js';

const CONNECTIONS = Number(process.argv[2] ?? 5_000);
const IPS = { local: '192.0.2.1', remote: '192.0.2.2' } as const;
const HOST_PORT = 31_000;

/** All backends are the same server, so that only the rules differ. The client uses the last service, whose lookup takes longest. */
function servicesOf(ip: string, apps: number, instances: number): readonly Service[] {
  const backends = Array.from({ length: instances }, (_, i) => ({ ip, port: HOST_PORT, task_id: `t${i}` }));
  const ports = [{ number: 80, protocol: 'tcp', backends }];
  return Array.from({ length: apps }, (_, i) => ({ address: `198.19.0.${i + 1}`, names: [`app${i}`], ports }));
}

const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
const closing: (() => unknown)[] = [() => rmSync(directory, { recursive: true, force: true })];

function startNode({ network }: FakeContainer, ...args: string[]): Readable {
  const child = network.start(process.execPath, ['-e', ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  closing.push(() => child.kill('SIGKILL'));
  return child.stdout as Readable;
}

async function startAgentWithServer(host: FakeHost, name: string): Promise<BridgeAgent> {
  const agent = new BridgeAgent(host, { stateDir: join(directory, name) });
  closing.push(() => agent.kill());
  const server = await FakeContainer.attach(agent, [{ hostPort: HOST_PORT, containerPort: 80, protocol: 'tcp' }]);
  closing.push(() => server.close());
  await once(startNode(server, SERVER), 'data');
  return agent;
}

async function measure(agent: BridgeAgent, where: keyof typeof IPS, apps: number, instances: number): Promise<void> {
  await agent.ask('setScope', 'bench', servicesOf(IPS[where], apps, instances));
  const client = await FakeContainer.attach(agent, [], {}, ['bench']);
  closing.push(() => client.close());
  console.log(
    `\n${where} backend, ${apps} apps with ${instances} instances; the client attached in ${agent.tookMs.toFixed(0)} ms`,
  );
  const job = [CONNECTIONS, { host: IPS[where], port: HOST_PORT }, { host: `198.19.0.${apps}`, port: 80 }];
  const [published, scoped] = JSON.parse(await text(startNode(client, CLIENT, JSON.stringify(job))));
  printSamples('published port', published, 'µs');
  printSamples('scope', scoped, 'µs');
  console.log(
    `overhead at p50: ${((quantile(scoped, 0.5) / quantile(published, 0.5) - 1) * 100).toFixed(1)}% (goal: at most 10%)`,
  );
  await client.detach(agent);
}

printHeader('connections through a scope');
try {
  const [local, remote] = [await FakeHost.open(), await FakeHost.open()];
  closing.push(() => Promise.all([local.close(), remote.close()]));
  local.connect(remote, 'lan0', `${IPS.local}/24`, `${IPS.remote}/24`);
  const agent = await startAgentWithServer(local, 'local');
  await startAgentWithServer(remote, 'remote');
  for (const where of ['local', 'remote'] as const) {
    await measure(agent, where, 1, 1);
    await measure(agent, where, 100, 10);
  }
  await measure(agent, 'remote', 1, 1_000);
} finally {
  for (const close of closing.reverse()) await close();
}
