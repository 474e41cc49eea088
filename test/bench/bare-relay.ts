/**
 * Baselines for a master, from a plain Node server that forwards messages without parsing them:
 * - the time from connecting to a first response, and sequential round trips;
 * - the CPU time of a task in the Mesos paper's workload, with the same rate, connections and writes;
 * - the memory and the longest pause for 550,000 records, which stand for 50,000 agents and 500,000 tasks.
 * Run: node --import tsx test/bench/bare-relay.ts [RUNS]
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { compare, type Figures, medianOf, parseCount, timed } from './compare.js';
import { startServer } from './port-process.js';
import { mainThreadMs } from './process-usage.js';
import { printHeader } from './report.js';

const FRAME_BYTES = 256;
const FRAMEWORKS = 200;
const AGENT_CONNECTIONS = 500;
const TASKS_PER_SECOND = 3_333;
const TASKS = 5 * TASKS_PER_SECOND;
const ROUND_TRIPS = 5_000;
const RECORDS = 550_000;

/** The connections to the server, which numbers them in the same order. */
class Clients {
  readonly sockets: Socket[] = [];

  constructor(private readonly port: number) {}

  async open(): Promise<Socket> {
    const socket = connect({ host: '127.0.0.1', port: this.port, noDelay: true });
    this.sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  }

  send(from: number, ...targets: readonly number[]): void {
    const frames = Buffer.allocUnsafe(targets.length * FRAME_BYTES);
    for (const [at, target] of targets.entries()) frames.writeUInt16LE(target, at * FRAME_BYTES);
    this.sockets[from]?.write(frames);
  }

  async roundTrip(socket: Socket): Promise<void> {
    const number = this.sockets.lastIndexOf(socket);
    this.send(number, number);
    await once(socket, 'data', { signal: AbortSignal.timeout(10_000) });
  }
}

/** Sends the messages of one task. Each has random peers, because a real task's messages are seconds apart. */
function sendTask(clients: Clients): void {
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

async function runTasks(clients: Clients): Promise<void> {
  const startedMs = performance.now();
  for (let task = 0; task < TASKS; task++) {
    while (task > ((performance.now() - startedMs) / 1000) * TASKS_PER_SECOND) await pause(1);
    sendTask(clients);
  }
  // The server finishes its backlog before its CPU time is read.
  await pause(1_000);
}

async function measure(): Promise<Figures> {
  const path = fileURLToPath(new URL('bare-relay-process.ts', import.meta.url));
  const [server, port] = await startServer(path, [FRAME_BYTES], process.execArgv);
  const cpuMs = () => mainThreadMs(Number(server.pid));
  const clients = new Clients(port);
  try {
    const connectMs = await medianOf(21, async () => {
      await pause(50);
      return timed(async () => clients.roundTrip(await clients.open()));
    });
    const socket = await clients.open();
    const roundTripsMs = await timed(async () => {
      for (let round = 0; round < ROUND_TRIPS; round++) await clients.roundTrip(socket);
    });
    while (clients.sockets.length < 2 * FRAMEWORKS + AGENT_CONNECTIONS) (await clients.open()).resume();
    const cpuBeforeMs = cpuMs();
    await runTasks(clients);
    const taskMs = (cpuMs() - cpuBeforeMs) / TASKS;
    server.send(RECORDS);
    const [{ mib, pauseMs }] = await once(server, 'message', { signal: AbortSignal.timeout(60_000) });
    return {
      'Connect to first response, ms': connectMs,
      'Round trips per second': (ROUND_TRIPS / roundTripsMs) * 1000,
      'Main thread CPU time per task, µs': taskMs * 1000,
      [`Memory with ${RECORDS} records, MiB`]: mib,
      'Longest pause while storing them, ms': pauseMs,
    };
  } finally {
    for (const socket of clients.sockets) socket.destroy();
    server.kill();
  }
}

printHeader('a bare relay');
await compare(new Map([['floor', measure]]), parseCount('RUNS', process.argv[2] ?? '3'));
