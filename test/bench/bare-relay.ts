/**
 * Baselines for a master, from a plain Node server that forwards messages without parsing them:
 * - the time from connecting to a first response, and sequential round trips;
 * - the CPU time of a task in the Mesos paper's workload, with the same rate, connections and writes;
 * - the memory and the longest pause for 550,000 records, which stand for 50,000 agents and 500,000 tasks.
 * Run: node --import tsx test/bench/bare-relay.ts [RUNS]
 */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { measureBareRoundTrips, type RelayClients, withBareRelay } from './bare-relay-clients.js';
import { compare, type Figures, parseCount } from './compare.js';
import { mainThreadMs } from './process-usage.js';
import { printHeader } from './report.js';

const FRAMEWORKS = 200;
const AGENT_CONNECTIONS = 500;
const TASKS_PER_SECOND = 3_333;
const TASKS = 5 * TASKS_PER_SECOND;
const ROUND_TRIPS = 5_000;
const RECORDS = 550_000;

/** Sends the messages of one task. Each has random peers, because a real task's messages are seconds apart. */
function sendTask(clients: RelayClients): void {
  const pick = (first: number, count: number) => first + Math.floor(Math.random() * count);
  const stream = () => pick(FRAMEWORKS, FRAMEWORKS);
  const agent = () => pick(2 * FRAMEWORKS, AGENT_CONNECTIONS);
  // The ACCEPT and two acknowledgements each get a response.
  for (let call = 0; call < 3; call++) {
    const caller = pick(0, FRAMEWORKS);
    clients.send(caller, caller, agent());
  }
  // TASK_RUNNING is forwarded, and TASK_FINISHED also causes an offer.
  clients.send(agent(), stream());
  clients.send(agent(), stream(), stream());
}

async function runTasks(clients: RelayClients): Promise<void> {
  const startedMs = performance.now();
  for (let task = 0; task < TASKS; task++) {
    while (task > ((performance.now() - startedMs) / 1000) * TASKS_PER_SECOND) await pause(1);
    sendTask(clients);
  }
  // The server finishes its backlog before its CPU time is read.
  await pause(1_000);
}

async function measure(clients: RelayClients, server: ChildProcess): Promise<Figures> {
  const cpuMs = () => mainThreadMs(Number(server.pid));
  const roundTrips = await measureBareRoundTrips(clients, ROUND_TRIPS);
  while (clients.sockets.length < 2 * FRAMEWORKS + AGENT_CONNECTIONS) (await clients.open()).resume();
  const cpuBeforeMs = cpuMs();
  await runTasks(clients);
  const taskMs = (cpuMs() - cpuBeforeMs) / TASKS;
  server.send(RECORDS);
  const [{ mib, pauseMs }] = await once(server, 'message', { signal: AbortSignal.timeout(60_000) });
  return {
    ...roundTrips,
    'Main thread CPU time per task, µs': taskMs * 1000,
    [`Memory with ${RECORDS} records, MiB`]: mib,
    'Longest pause while storing them, ms': pauseMs,
  };
}

printHeader('a bare relay');
await compare(new Map([['floor', () => withBareRelay(measure)]]), parseCount('RUNS', process.argv[2] ?? '3'));
