/**
 * Compares one server and one agent of mesoctl with those of Nomad and of other builds. The manual's performance page
 * describes the method.
 *
 *   npm run bench -- small-cluster [--systems deb,nomad] [--runs 5] [--tasks 200] [--samples 11] [--idle-seconds 10]
 *     [--lists-only]
 *
 * A system is a build (see builds.ts), `nomad`, or `floor` (empty Node programs). Requires root, and micromamba for Nomad.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { sweep, until } from '../harness/process.mjs';
import { installBuild } from './builds.js';
import { compare, medianOf, parseCount, timed } from './compare.js';
import { type Figures, median } from './figures.js';
import { callJson } from './peers/call-json.js';
import { enterNetworkNamespace, networkNamespaceOf } from './peers/network-namespace.js';
import { installNomad } from './peers/nomad.js';
import { startServer } from './port-process.js';
import { printHeader } from './report.js';
import {
  fillCluster,
  LIST_NAMES,
  type ListCommands,
  MESOCTL_LISTS,
  NOMAD_LISTS,
  untilListed,
} from './small-cluster/lists.js';
import { environmentOf, type SmallCluster, startMesoctl, startNomad } from './small-cluster/systems.js';
import { keepRunning, timeTasks } from './small-cluster/task-markers.js';

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'deb,nomad' },
    runs: { type: 'string', default: '5' },
    tasks: { type: 'string', default: '200' },
    samples: { type: 'string', default: '11' },
    'idle-seconds': { type: 'string', default: '10' },
    'lists-only': { type: 'boolean' },
  },
});
const runs = parseCount('--runs', values.runs);
const tasks = parseCount('--tasks', values.tasks);
const samples = parseCount('--samples', values.samples);
const idleMs = parseCount('--idle-seconds', values['idle-seconds']) * 1000;

const START = 'Time from the start to the first task, ms';
const IDLE_MEMORY = 'Memory when idle, MiB';
const LIST = 'Time for a list command, ms';
const SUBMIT = 'Time from a submission to its process, ms';
const INSTANCES = `Time until ${tasks} instances run, ms`;
const JOBS = `Time for ${tasks} jobs, ms`;
/** The pause between single submissions, in which the system stops the previous task and becomes idle. */
const SUBMIT_PAUSE_MS = 700;
/** The worker threads of mesoctl's master, agent and services process. */
const FLOOR_THREADS = [2, 1, 0];

type Measurement = (directory: string) => Promise<Figures>;

/** Returns the PSS in MiB of each process in the benchmark's network namespace, by pid. */
function readMemory(): Map<number, number> {
  const memory = new Map<number, number>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger))
    try {
      if (networkNamespaceOf(pid) !== networkNamespaceOf(process.pid)) continue;
      memory.set(pid, Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]) / 1024);
    } catch {
      // The process has exited.
    }
  return memory;
}

/** Returns a function that waits for the idle time, and then sums the PSS of the processes that were started since. */
function trackMemory(): () => Promise<number> {
  const earlier = readMemory();
  return async () => {
    await pause(idleMs);
    return [...readMemory()].reduce((sum, [pid, mib]) => (earlier.has(pid) ? sum : sum + mib), 0);
  };
}

function timeCommand(directory: string, program: string, args: readonly string[]): Promise<number> {
  return medianOf(samples, () =>
    timed(() => execFileSync(program, args, { env: environmentOf(directory), stdio: 'pipe' })),
  );
}

async function withCluster(cluster: SmallCluster, measure: () => Promise<Figures>): Promise<Figures> {
  try {
    return await measure();
  } catch (error) {
    console.error(cluster.logs());
    throw error;
  } finally {
    await cluster.stop();
  }
}

function measureOperations(directory: string, start: (directory: string) => SmallCluster): Promise<Figures> {
  const idleMemory = trackMemory();
  const startedMs = performance.now();
  const cluster = start(directory);
  const spawnMs = performance.now() - startedMs;
  const timeService = (id: string, count: number) =>
    timeTasks(directory, id, count, (command) => cluster.createService(id, keepRunning(command), count));
  return withCluster(cluster, async () => {
    const figures: Figures = { [START]: spawnMs + (await timeFirstTask(directory, cluster)) };
    await cluster.removeService('first');
    figures[IDLE_MEMORY] = await idleMemory();
    figures[SUBMIT] = await medianOf(samples, async (at) => {
      const elapsedMs = await timeService(`one${at}`, 1);
      await cluster.removeService(`one${at}`);
      await pause(SUBMIT_PAUSE_MS);
      return elapsedMs;
    });
    figures[INSTANCES] = await timeService('many', tasks);
    figures[`Memory with those ${tasks} instances, MiB`] = await idleMemory();
    await cluster.removeService('many');
    await pause(1.5 * idleMs);
    figures[JOBS] = await timeTasks(directory, 'jobs', tasks, async (command) => {
      for (let at = 0; at < tasks; at++) await cluster.runJob(`job${at}`, command);
    });
    return figures;
  });
}

function measureLists(directory: string, cluster: SmallCluster, lists: ListCommands): Promise<Figures> {
  return withCluster(cluster, async () => {
    await timeFirstTask(directory, cluster);
    await fillCluster(directory, cluster, lists === MESOCTL_LISTS);
    for (const name of LIST_NAMES) await untilListed(directory, cluster, lists[name]);
    const figures: Figures = {};
    for (const name of LIST_NAMES) {
      const label = `\`${MESOCTL_LISTS[name].args}\`, or Nomad's \`${NOMAD_LISTS[name].args}\`, ms`;
      figures[label] = await timeCommand(directory, cluster.command, lists[name].args.split(' '));
    }
    return { [LIST]: median(Object.values(figures)), ...figures };
  });
}

/** Retries the submission until the server, which is still starting, accepts it. */
function timeFirstTask(directory: string, cluster: SmallCluster): Promise<number> {
  return timeTasks(directory, 'first', 1, (command) => {
    const create = () => cluster.createService('first', keepRunning(command), 1).then(() => true);
    return until('the first service is accepted', () => create().catch(() => false), { pollMs: 25 });
  });
}

/** Measures empty Node programs with mesoctl's processes and threads, and tasks that a shell starts without isolation. */
async function measureFloor(directory: string): Promise<Figures> {
  const env = environmentOf(directory);
  const idleMemory = trackMemory();
  const startEmpty = async (threads: number) => {
    const program = `const idle = 'setInterval(() => {}, 1e6)';
      const start = () => events.once(new worker_threads.Worker(idle, { eval: true }), 'online');
      Promise.all(Array.from({ length: ${threads} }, start)).then(() => fs.writeSync(1, 'ready'));
      eval(idle);`;
    await once(spawn('node', ['-e', program], { env }).stdout, 'data', { signal: AbortSignal.timeout(60_000) });
  };
  const timeShells = (name: string, count: number) =>
    timeTasks(directory, name, count, (command) =>
      once(spawn('sh', ['-c', `sh -c '${keepRunning(command)}' & `.repeat(count)], { env, stdio: 'ignore' }), 'exit'),
    );
  const empty = join(directory, 'empty.cjs');
  writeFileSync(empty, '');
  return {
    [START]: await timed(() => Promise.all(FLOOR_THREADS.map(startEmpty))),
    [IDLE_MEMORY]: await idleMemory(),
    [LIST]: await timeCommand(directory, 'node', [empty]),
    [SUBMIT]: await medianOf(samples, (at) => timeShells(`one${at}`, 1)),
    [INSTANCES]: await timeShells('many', tasks),
    [JOBS]: await timeBareJobs(directory),
  };
}

/** Each job takes two durable requests, as in mesoctl. */
async function timeBareJobs(directory: string): Promise<number> {
  const path = fileURLToPath(new URL('bare-job-process.ts', import.meta.url));
  const [server, port] = await startServer(path, [join(directory, 'jobs.log')], process.execArgv);
  try {
    return await timeTasks(directory, 'jobs', tasks, async (command) => {
      for (let id = 0; id < tasks; id++)
        for (const body of [{ id }, { command }]) await callJson('POST', `http://127.0.0.1:${port}`, body);
    });
  } finally {
    server.kill();
  }
}

async function inNewDirectory(measure: Measurement): Promise<Figures> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
  chmodSync(directory, 0o755);
  return measure(directory).finally(() => sweep(directory));
}

/** The lists have their own cluster. They come first, so that a new installation has its code cache for the other figures. */
async function measureSystem(start: (directory: string) => SmallCluster, lists: ListCommands): Promise<Figures> {
  const listFigures = await inNewDirectory((directory) => measureLists(directory, start(directory), lists));
  if (values['lists-only']) return listFigures;
  return { ...(await inNewDirectory((directory) => measureOperations(directory, start))), ...listFigures };
}

// Programs are installed before the namespace is entered, because that may need the network.
const systems = new Map<string, () => Promise<Figures>>();
for (const name of values.systems.split(',')) {
  if (name === 'floor') systems.set(name, () => inNewDirectory(measureFloor));
  else if (name === 'nomad') systems.set(await installNomad(), () => measureSystem(startNomad, NOMAD_LISTS));
  else {
    const { command } = await installBuild(name);
    systems.set(name, () => measureSystem((directory) => startMesoctl(directory, command), MESOCTL_LISTS));
  }
}
enterNetworkNamespace();
printHeader('one server and one agent');
// The first call loads Node's HTTP client, which must not count against the first system.
await fetch('data:,');
await compare(systems, runs);
