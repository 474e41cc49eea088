/**
 * The cost of private ports. It needs root, and changes only its own network namespaces.
 *
 * 1. Every project gets a new private port at once. The time runs from the launches until each port admits the agent of its client. The master's core
 *    is real, and runs on the wall clock. Two agents have real containers, checkpoints and nft. The others are fakes that take as long for an update as the
 *    slower of those two last did. Messages cross no network.
 * 2. With those rules in place, one client alternates between a private and a public port, on its own agent and on the other.
 *
 *   npm run bench -- private-ports [projects, 1000] [agents, 100] [connections per case, 5000]
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { assert, assertPresent } from '../../src/base/assert.js';
import { agentScopeKey } from '../../src/runtime/network/scope-store.js';
import type { UpdatePrivatePorts } from '../../src/wire/gen/mesoctl-link.js';
import { BridgeAgent, FakeContainer } from '../containers/network/bridge-fixture.js';
import { FakeHost } from '../harness/fake-host.js';
import type { FakeAgent } from '../unit/master/support/fake-agent.js';
import { taskInfo } from '../unit/master/support/fake-scheduler.js';
import { Harness } from '../unit/master/support/harness.js';
import { addBridgeAgent, scopeTask } from '../unit/master/support/scope-tasks.js';
import { CLIENT, SERVER } from './connection-programs.js';
import { recordFigures } from './figures.js';
import { printHeader, printSamples, quantile } from './report.js';

const [PROJECTS = 1_000, AGENTS = 100, CONNECTIONS = 5_000] = process.argv.slice(2).map(Number);
const ROUNDS = 3;
const PUBLIC_PORT = 33_000;
const ipOf = (agent: number) => `172.30.${Math.floor(agent / 250)}.${(agent % 250) + 1}`;

const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
const closing: (() => unknown)[] = [() => rmSync(directory, { recursive: true, force: true })];
const harness = new Harness();
const agents = Array.from({ length: AGENTS }, (_, i) => addBridgeAgent(harness, ipOf(i)));
const scheduler = harness.scheduler({ role: 'a' });
const real: BridgeAgent[] = [];
const containers = new Map<string, FakeContainer>();
const keyOf = (project: number) => agentScopeKey(scheduler.id, { role: 'a', name: `p${project}` });

interface Task {
  readonly id: string;
  readonly project: number;
  readonly agent: number;
  readonly port?: number;
}

/** Each client is on another agent than its server. */
function tasksOfRound(round: number): readonly Task[] {
  return Array.from({ length: PROJECTS }, (_, project) => {
    const row = Math.floor(project / AGENTS);
    const db = { id: `db${project}-${round}`, project, agent: project % AGENTS, port: 31_000 + row * ROUNDS + round };
    return round > 0
      ? [db]
      : [db, { id: `web${project}`, project, agent: (project + 1 + (row % (AGENTS - 1))) % AGENTS }];
  }).flat();
}

async function attach({ agent, id, port, project }: Task): Promise<FakeContainer> {
  const ports = port ? [{ hostPort: port, containerPort: 80, protocol: 'tcp' } as const] : [];
  const privatePorts = port && port !== PUBLIC_PORT ? { taskId: id, hostPorts: [port] } : undefined;
  const container = await FakeContainer.attach(
    assertPresent(real[agent], 'the agent is real'),
    ports,
    {},
    [keyOf(project)],
    'a',
    privatePorts,
  );
  closing.push(() => container.close());
  containers.set(id, container);
  return container;
}

async function measureRules(round: number): Promise<void> {
  const tasks = tasksOfRound(round);
  for (const task of tasks) if (task.agent < real.length) await attach(task);
  harness.advance(6_000);
  for (const agent of agents) agent.pong();
  const admitting = new Map<FakeAgent, number>();
  const apply = async (agent: FakeAgent, bridge: BridgeAgent | undefined, { id, rules }: UpdatePrivatePorts) => {
    if (bridge === undefined) await delay(Math.max(...real.map(({ tookMs }) => tookMs)));
    else assert((await bridge.ask('setPrivatePorts', rules)) === true, 'nft accepts the rules');
    admitting.set(agent, rules.served?.filter(({ admitted }) => admitted?.length === 2).length ?? 0);
    agent.frame({ private_ports_applied: id });
  };
  const [started, startedInCore] = [performance.now(), harness.nowMs];
  for (const offer of scheduler.takeOffers()) {
    const own = tasks.filter(({ agent }) => ipOf(agent) === offer.hostname);
    scheduler.launch(offer, ...own.map(({ id, port, project }) => taskInfo(offer, id, scopeTask(`p${project}`, port))));
  }
  while ([...admitting.values()].reduce((sum, count) => sum + count, 0) < PROJECTS * (round + 1)) {
    assert(performance.now() - started < 60_000, 'the rules converge within a minute');
    harness.advance(startedInCore + performance.now() - started - harness.nowMs);
    for (const [i, agent] of agents.entries())
      for (const { update_private_ports: update } of agent.messages.splice(0))
        if (update) void apply(agent, real[i], update);
    await delay(1);
  }
  const elapsedMs = performance.now() - started;
  console.log(`private port ${round + 1} of each project: ${elapsedMs.toFixed(0)} ms`);
  recordFigures({ 'Time until every port admits its client, ms': elapsedMs });
}

function startNode(id: string, ...args: string[]): Readable {
  const { network } = assertPresent(containers.get(id), `${id} has a container`);
  const child = network.start(process.execPath, ['-e', ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  closing.push(() => child.kill('SIGKILL'));
  return child.stdout as Readable;
}

async function measureConnections(): Promise<void> {
  await attach({ id: 'public', project: 0, agent: 0, port: PUBLIC_PORT });
  for (const id of ['public', 'db0-0']) await once(startNode(id, SERVER), 'data');
  const services = [PUBLIC_PORT, 31_000].map((port, i) => ({
    address: `198.19.0.${i + 1}`,
    ports: [{ number: 80, protocol: 'tcp', backends: [{ ip: ipOf(0), port, task_id: 'db' }] }],
  }));
  for (const [agent, id] of ['local', 'remote'].entries()) {
    await real[agent]?.ask('setScope', keyOf(0), services);
    await attach({ id, project: 0, agent });
    const job = [CONNECTIONS, ...services.map(({ address }) => ({ host: address, port: 80 }))];
    const [open, closed] = JSON.parse(await text(startNode(id, CLIENT, JSON.stringify(job))));
    printSamples(`${id} public port`, open, 'µs');
    printSamples(`${id} private port`, closed, 'µs');
    const where = agent === 0 ? 'the same agent' : 'another agent';
    recordFigures({
      [`Median time to connect to a private port on ${where}, µs`]: quantile(closed, 0.5),
      [`Median time to connect to a public port on ${where}, µs`]: quantile(open, 0.5),
    });
  }
}

printHeader(`private ports of ${PROJECTS} projects on ${AGENTS} agents`);
try {
  scheduler.subscribe();
  const hosts = [await FakeHost.open(), await FakeHost.open()] as const;
  closing.push(() => Promise.all(hosts.map((host) => host.close())));
  hosts[0].connect(hosts[1], 'lan0', `${ipOf(0)}/24`, `${ipOf(1)}/24`);
  real.push(...hosts.map((host, i) => new BridgeAgent(host, { stateDir: join(directory, `agent${i}`) })));
  closing.push(() => Promise.all(real.map((agent) => agent.kill())));
  for (let round = 0; round < ROUNDS; round++) await measureRules(round);
  await measureConnections();
} finally {
  for (const close of closing.reverse()) await close();
}
