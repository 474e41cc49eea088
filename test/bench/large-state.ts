/**
 * Measures what reads of a large cluster cost the master and its other clients: `/state`, GET_STATE in
 * both formats, `/state-summary`, `/tasks` and `/roles`. Reports time to first and last byte, CPU time against
 * `JSON.stringify` plus a plain server, the longest event loop tick and memory. Covers an idle cluster, a changing one,
 * twenty pollers, and `/health` latency under that load.
 * Run: npm run bench -- large-state [AGENTS] [TASKS] [CHANGES_PER_SECOND] [READ...]
 * Each READ is a path, GET_STATE.json or GET_STATE.protobuf.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { CONTENT_TYPE_OF } from '../../src/wire/media-type.js';
import { projectRoot } from '../harness/process.mjs';
import type { BareFigures } from './bare-document-process.js';
import { ByteCountingClient, type Reply } from './byte-counting-client.js';
import { startServer } from './port-process.js';
import { usageOf } from './process-usage.js';
import { bareStartMs, printHeader, printSamples, quantile } from './report.js';
import type { Measured, MeasurementCommand } from './state-master-process.js';

const [agents = 20_000, tasks = 400_000, changes = 1_000] = process.argv.slice(2, 5).map(Number);
const GOALS: Readonly<Record<string, string>> = {
  '/state': 'first byte after 50 ms, last after 500',
  'GET_STATE.protobuf': 'last byte after 500 ms',
  'GET_STATE.json': 'last byte after 1,000 ms',
};
const READS = [...Object.keys(GOALS), '/state-summary', '/tasks', '/tasks?limit=1000&offset=500', '/roles'];
const reads = process.argv.length > 5 ? process.argv.slice(5) : READS;
const RUNS = 5;
const POLLERS = 20;
const POLLS = 50;
/** Fraction of the poll times that the trimmed mean drops at each end. */
const TRIMMED = 0.02;

/** A server in a child process that reports measurements over IPC. */
class Server {
  readonly #reader: ByteCountingClient;

  private constructor(
    readonly child: ChildProcess,
    readonly port: number,
  ) {
    this.#reader = new ByteCountingClient(port);
  }

  static async start(program: string, words: readonly number[]): Promise<Server> {
    const nodeArgs = ['--import', 'tsx', '--expose-gc', '--max-old-space-size=8192'];
    const server = new Server(...(await startServer(join(projectRoot, 'test/bench', program), words, nodeArgs)));
    // Exit if the child crashes, because a pending request would hang forever.
    server.child.once('exit', (code) => {
      if (code !== 0) process.exit(1);
    });
    return server;
  }

  async ask<Answer>(question: string): Promise<Answer> {
    this.child.send(question);
    const [answer] = (await once(this.child, 'message')) as [Answer];
    return answer;
  }

  /** Measures the server process while `act` runs. */
  async during(act: () => Promise<unknown>, how: MeasurementCommand = 'begin'): Promise<Measured> {
    await this.ask(how);
    await act();
    return await this.ask('end');
  }

  read(what: string): Promise<Reply> {
    if (isPath(what)) return this.#reader.get(what);
    const [type, format] = what.split('.');
    return this.#reader.post(
      '/api/v1',
      JSON.stringify({ type }),
      CONTENT_TYPE_OF[format === 'json' ? 'json' : 'protobuf'],
    );
  }

  end(): void {
    this.#reader.close();
    this.child.disconnect();
  }
}

function isPath(read: string): boolean {
  return read.startsWith('/');
}

interface Figures {
  readonly firstMs: number;
  readonly lastMs: readonly number[];
  readonly bytes: number;
  readonly cpuMs: number;
  readonly longestTickMs: number;
}

/** Times `RUNS` reads. The longest tick comes from one extra read, because monitoring ticks adds overhead. */
async function measure(server: Server, read: string): Promise<Figures> {
  const replies: Reply[] = [];
  const costs: number[] = [];
  const ask = async () => replies.push(await server.read(read));
  for (let run = 0; run < RUNS; run++) costs.push((await server.during(ask)).cpuMs);
  const median = (of: (reply: Reply) => number) => quantile(replies.map(of), 0.5);
  const figures = {
    firstMs: median(({ firstMs }) => firstMs),
    lastMs: replies.map(({ lastMs }) => lastMs),
    bytes: median(({ bytes }) => bytes),
    cpuMs: quantile(costs, 0.5),
  };
  return { ...figures, longestTickMs: (await server.during(ask, 'watch')).longestTickMs };
}

function printFigures(what: string, { bytes, cpuMs, firstMs, lastMs, longestTickMs }: Figures): void {
  const [median, least, most] = [0.5, 0, 1].map((q) => quantile(lastMs, q).toFixed(0));
  console.log(
    `  ${what}: ${(bytes / 1e6).toFixed(1)} MB, ${cpuMs.toFixed(0)} ms of CPU time, longest tick ${longestTickMs.toFixed(1)}; first byte after ${firstMs.toFixed(0)} ms, last after ${median} (${least} to ${most})`,
  );
}

async function printMemory(when: string, master: Server): Promise<void> {
  const { rssMb, heapMb, keptMb } = await master.ask<Measured>('collect');
  const { peakMb } = usageOf(master.child.pid ?? 0);
  const figures = [heapMb, rssMb, peakMb, keptMb].map((mb) => mb.toFixed(0));
  console.log(`${when}: heap ${figures[0]} MB, RSS ${figures[1]}, peak ${figures[2]}; cached chunks ${figures[3]}`);
}

/** Returns the baseline CPU time in ms: `JSON.stringify` of the document plus sending it from a plain server. */
async function measureBare(bare: Server, master: Server, path: string): Promise<number> {
  const { stringifyMs } = await bare.ask<BareFigures>(`http://127.0.0.1:${master.port}${path}`);
  const costs: number[] = [];
  for (let run = 0; run < RUNS; run++) costs.push((await bare.during(() => bare.read(path))).cpuMs);
  const sendMs = Math.min(...costs);
  console.log(`  bare: JSON.stringify ${stringifyMs.toFixed(0)} ms of CPU time, a plain server ${sendMs.toFixed(0)}`);
  return stringifyMs + sendMs;
}

async function measureOne(): Promise<void> {
  const master = await Server.start('state-master-process.ts', [agents, tasks, 20, changes]);
  await printMemory('before', master);
  for (const read of reads) {
    console.log(read in GOALS ? `${read} (goal: ${GOALS[read]})` : read);
    const startedMs = performance.now();
    const { cpuMs, longestStallMs } = await master.during(() => master.read(read));
    console.log(
      `  the first time: ${(performance.now() - startedMs).toFixed(0)} ms, ${cpuMs.toFixed(0)} of CPU time, longest stall ${longestStallMs.toFixed(1)}`,
    );
    const atRest = await measure(master, read);
    printFigures('idle', atRest);
    if (!isPath(read)) continue;
    const bare = await Server.start('bare-document-process.ts', []);
    const bareMs = await measureBare(bare, master, read);
    bare.end();
    console.log(`  times both together: ${(atRest.cpuMs / bareMs).toFixed(2)}`);
  }
  const { cpuMs } = await master.ask<Measured>('join');
  console.log(`joining the chunks of /state: ${cpuMs.toFixed(0)} ms of CPU time`);
  await master.ask('change');
  const idle = await master.during(() => pause(2_000), 'watch');
  console.log(`${changes} changes per second without readers: longest tick ${idle.longestTickMs.toFixed(1)}`);
  for (const read of reads) printFigures(read, await measure(master, read));
  const [largest = '/state'] = reads;
  await measureHealth(master, `${largest} is read`, async () => {
    for (let run = 0; run < 2 * RUNS; run++) await master.read(largest);
  });
  await printMemory('after', master);
  master.end();
}

/** Measures the `/health` latency of a second client while `load` runs. */
async function measureHealth(master: Server, what: string, load: () => Promise<unknown>): Promise<void> {
  const waits: number[] = [];
  const other = new ByteCountingClient(master.port);
  let isOver = false;
  const ask = async () => {
    while (!isOver) {
      waits.push((await other.get('/health')).lastMs);
      await pause(5);
    }
  };
  const { longestStallMs, p99StallMs } = await master.during(async () => {
    const asking = ask();
    await load();
    isOver = true;
    await asking;
  });
  other.close();
  printSamples(`/health while ${what} (goal: p99 10)`, waits, 'ms');
  console.log(
    `  stalls of the event loop (goal: 20): p99 ${p99StallMs.toFixed(1)}, max ${longestStallMs.toFixed(1)} ms`,
  );
}

/** Runs concurrent clients that poll `/state` without pauses, and returns the duration of each poll. */
async function poll({ port }: Server, polls: number): Promise<number[]> {
  const times: number[] = [];
  const pollAlone = async () => {
    const reader = new ByteCountingClient(port);
    for (let i = 0; i < polls; i++) times.push((await reader.get('/state')).lastMs);
    reader.close();
  };
  await Promise.all(Array.from({ length: POLLERS }, pollAlone));
  return times;
}

/** Measures pollers on an idle cluster of 100 agents and 20,000 tasks, with a plain server as the baseline. */
async function measurePollers(): Promise<void> {
  const master = await Server.start('state-master-process.ts', [100, 20_000, 20, 0]);
  const bare = await Server.start('bare-document-process.ts', []);
  await bare.ask(`http://127.0.0.1:${master.port}/state`);
  for (const [name, server] of [
    [`${POLLERS} pollers (goal: 150 ms)`, master],
    ['plain server baseline', bare],
  ] as const) {
    let times: number[] = [];
    const { cpuMs } = await server.during(async () => {
      times = await poll(server, POLLS);
    });
    const cut = times.length * TRIMMED;
    const kept = times.toSorted((a, b) => a - b).slice(cut, -cut);
    const meanMs = kept.reduce((sum, ms) => sum + ms, 0) / kept.length;
    console.log(
      `${name}: each waits ${meanMs.toFixed(0)} ms on average; ${(cpuMs / times.length).toFixed(1)} ms of CPU time for each`,
    );
  }
  await measureHealth(master, `${POLLERS} poll`, () => poll(master, POLLS / 2));
  master.end();
  bare.end();
}

printHeader(`large state: ${agents} agents, ${tasks} tasks, ${changes} changes per second`);
console.log(`# node -e 0 in ${bareStartMs().toFixed(0)} ms`);
const startedMs = performance.now();
await measureOne();
await measurePollers();
console.log(`# took ${((performance.now() - startedMs) / 1000).toFixed(0)} s`);
