/**
 * Starts APPS apps of INSTANCES instances each through the built-in scheduler, on one master with default settings and
 * AGENTS emulated agents. An agent has room for 800 instances, and starts no processes.
 *
 *   npm run bench -- many-instances AGENTS APPS INSTANCES [--takeover] [--everyday] [--build mesoctl]
 *     [--limit-seconds 1800] [--profile DIR]
 *
 * --takeover       Then kills the scheduler, and after that the master, with SIGKILL. The restarted master is a new leader:
 *                  every agent reports its tasks, and a new scheduler loads the store.
 * --everyday       Then times a small deployment, three commands and a serial update, deploys beside four busy loops, and
 *                  loses one agent in 40. The master takes about 90 s to declare that loss.
 * --build          Runs the master of a released commit, or of a built checkout's directory.
 * --limit-seconds  Ends the run with the figures so far, as SIGTERM and SIGINT do.
 * --profile        Writes DIR/PHASE-PROCESS.cpuprofile. Profiling adds CPU time and memory.
 *
 * The emulator's figures include this script. The exit status is 1 if the run is incomplete, or if an instance was lost
 * or doubled.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { getErrorMessage } from '../../src/base/error.js';
import type { EmulatedTask } from '../../src/daemon/emulator/emulated-agent.js';
import { StartedProcess } from '../harness/process.mjs';
import { binPathOf, parseCount } from './compare.js';
import { recordFigures } from './figures.js';
import { BenchCluster, PROCESSES, type Sample } from './many-instances/cluster.js';
import { printHeader, printRuns, quantile } from './report.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    takeover: { type: 'boolean' },
    everyday: { type: 'boolean' },
    build: { type: 'string', default: 'mesoctl' },
    'limit-seconds': { type: 'string', default: '1800' },
    profile: { type: 'string' },
  },
});
const agents = parseCount('AGENTS', positionals[0] ?? '');
const apps = parseCount('APPS', positionals[1] ?? '');
const instances = parseCount('INSTANCES', positionals[2] ?? '');
const limitMs = parseCount('--limit-seconds', values['limit-seconds']) * 1000;

const APP = { cmd: 'serve', cpus: 0.01, mem: 32, portDefinitions: [] };
const SMALL_APP_INSTANCES = 15;
const BUSY_SECONDS = 20;
/** The scheduler counts as idle after this many consecutive seconds below 10% of a core. */
const IDLE_SECONDS = 3;

interface AppStatus {
  readonly tasksRunning: number;
  readonly deployments: readonly unknown[];
}

const binPath = await binPathOf(values.build);
const ending = new AbortController();
const { signal } = ending;
setTimeout(() => ending.abort(new Error('reached the time limit')), limitMs);
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => ending.abort(new Error(`received ${name}`)));

printHeader(`${apps} apps of ${instances} instances on ${agents} emulated agents, master of ${values.build}`);
const cluster = await BenchCluster.start({ binPath, agents, profileDir: values.profile, signal });
/** The instances of all apps so far. */
let wanted = apps * instances;
let smallApps = 0;

const secondsSince = ({ seconds }: Sample) => performance.now() / 1000 - seconds;
const statusOf = async (id: string) => (await cluster.call<{ app: AppStatus }>('GET', `/v2/apps/${id}`)).app;
const putApp = (id: string, app: object) => cluster.call('PUT', `/v2/apps/${id}?force=true`, { ...APP, ...app });
const runningTasks = () => [...cluster.agents.tasks()].filter(({ state }) => state === 'TASK_RUNNING');

function formatCpu(from: Sample, to: Sample, count: number, unit: 'µs' | 'ms'): string {
  const costs = PROCESSES.map((name) => (to[name].cpuSeconds - from[name].cpuSeconds) / count);
  const format = (seconds = 0) => `${(seconds * (unit === 'ms' ? 1e3 : 1e6)).toFixed(0)} ${unit}`;
  const total = costs.reduce((sum, one) => sum + one);
  return `${PROCESSES.map((name, at) => `${name} ${format(costs[at])}`).join(', ')}, total ${format(total)}`;
}

async function waitUntilIdle(): Promise<void> {
  let last = Number.NEGATIVE_INFINITY;
  let idle = 0;
  const countIdleSeconds = () => {
    const { cpuSeconds } = cluster.sample().scheduler;
    idle = cpuSeconds - last < 0.1 ? idle + 1 : 0;
    last = cpuSeconds;
    return idle;
  };
  await cluster.waitFor('idle seconds', IDLE_SECONDS, countIdleSeconds, 1000);
}

async function join(): Promise<void> {
  await cluster.call('GET', '/v2/apps');
  await cluster.waitFor('agents', agents, () => cluster.registeredAgents);
  await waitUntilIdle();
}

async function launch(): Promise<void> {
  const start = { ...cluster.sample(), running: 0 };
  const samples = [start];
  const countRunning = async () => {
    const running = await cluster.metric('tasks_running');
    if (running !== undefined) samples.push({ ...cluster.sample(), running });
    return running;
  };
  const submit = async () => {
    for (let i = 0; i < apps; i++) await putApp(`a${i}`, { instances });
  };
  try {
    await Promise.all([submit(), cluster.waitFor('instances', wanted, countRunning)]);
  } finally {
    const end = samples.at(-1) ?? start;
    const seconds = end.seconds - start.seconds;
    console.log(
      `${end.running} of ${wanted} instances in ${seconds.toFixed(1)} s: ${(end.running / seconds).toFixed(0)} a second`,
    );
    recordFigures({
      'Time until all instances run, s': seconds,
      'Instances started per second': end.running / seconds,
    });
    const at = (share: number) => samples.find(({ running }) => running >= share * end.running) ?? end;
    for (const name of PROCESSES) {
      const cost = (from: typeof start, to: typeof start) =>
        (1e6 * (to[name].cpuSeconds - from[name].cpuSeconds)) / (to.running - from.running);
      // The first tenth pays for compilation, and for most of the submissions.
      const [early, late] = [cost(at(0.1), at(0.35)), cost(at(0.75), end)];
      const { rssMb, peakMb } = end[name];
      const bytes = ((rssMb - start[name].rssMb) * 2 ** 20) / end.running;
      console.log(
        `  ${name}: ${cost(start, end).toFixed(0)} µs and ${bytes.toFixed(0)} bytes per instance; ` +
          `late ${late.toFixed(0)} / early ${early.toFixed(0)} µs = ${(late / early).toFixed(2)}; ` +
          `${rssMb.toFixed(0)} MB resident, peak ${peakMb.toFixed(0)}`,
      );
      if (name === 'emulator') continue;
      recordFigures({
        [`CPU time of the ${name} for each instance, µs`]: cost(start, end),
        [`Resident memory of the ${name}, MiB`]: rssMb,
      });
    }
    printSpread();
  }
}

function printSpread(): void {
  const byAgent = new Map<unknown, number>();
  for (const { agent } of runningTasks()) byAgent.set(agent, (byAgent.get(agent) ?? 0) + 1);
  const counts = [...byAgent.values(), ...Array.from({ length: agents - byAgent.size }, () => 0)];
  console.log(`  per agent: min ${quantile(counts, 0)}, median ${quantile(counts, 0.5)}, max ${quantile(counts, 1)}`);
}

/** Creates an app, and returns the time in ms until the scheduler reports all of its instances as running. */
async function deploySmallApp(): Promise<number> {
  const id = `small${smallApps++}`;
  const start = cluster.sample();
  wanted += SMALL_APP_INSTANCES;
  await putApp(id, { instances: SMALL_APP_INSTANCES });
  await cluster.waitFor(`instances of ${id}`, SMALL_APP_INSTANCES, async () => (await statusOf(id)).tasksRunning, 50);
  return secondsSince(start) * 1000;
}

/** Checks that the tasks of `before` still run, and that agents, master and scheduler all count the wanted instances. */
async function audit(before: readonly EmulatedTask[]): Promise<void> {
  const listed = await cluster.call<{ apps: AppStatus[] }>('GET', '/v2/apps?embed=apps.counts');
  const ofScheduler = listed.apps.reduce((sum, app) => sum + app.tasksRunning, 0);
  const ofMaster = await cluster.metric('tasks_running');
  const running = new Set(runningTasks());
  const lost = before.filter((task) => !running.has(task)).length;
  console.log(
    `  ${lost} lost, ${Math.max(0, running.size - wanted)} doubled; of ${wanted} instances, ` +
      `the agents run ${running.size}, the master counts ${ofMaster} and the scheduler ${ofScheduler}`,
  );
  recordFigures({ 'Instances that were lost or ran twice': lost + Math.max(0, running.size - wanted) });
  if (lost > 0 || [running.size, ofMaster, ofScheduler].some((count) => count !== wanted)) process.exitCode = 1;
}

async function takeOver(what: string, kill: () => Promise<void> | void): Promise<void> {
  const before = runningTasks();
  const launchedBefore = cluster.agents.launched;
  const start = cluster.sample();
  await kill();
  try {
    await deploySmallApp();
    console.log(`${what}: a new app runs after ${secondsSince(start).toFixed(1)} s`);
    recordFigures({ [`After ${what}: time until a new app runs, s`]: secondsSince(start) });
    await cluster.waitFor('agents', agents, () => cluster.registeredAgents);
    await waitUntilIdle();
    console.log(
      `  all agents are registered and the scheduler is idle after ${(secondsSince(start) - IDLE_SECONDS).toFixed(0)} s`,
    );
    recordFigures({ [`After ${what}: time until all tasks are reconciled, s`]: secondsSince(start) - IDLE_SECONDS });
  } finally {
    const end = cluster.sample();
    console.log(`  CPU time per instance: ${formatCpu(start, end, before.length, 'µs')}`);
    console.log(`  peak memory: ${PROCESSES.map((name) => `${name} ${end[name].peakMb.toFixed(0)} MB`).join(', ')}`);
  }
  await audit(before);
  // A double that was killed in the meantime shows only here.
  const needless = cluster.agents.launched - launchedBefore - SMALL_APP_INSTANCES;
  console.log(`  ${needless} launches besides those of the new app`);
  if (needless !== 0) process.exitCode = 1;
}

/** Returns the CPU time of the child processes that have exited (proc(5): cutime and cstime). */
function childrenCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return 10 * (Number(fields[13]) + Number(fields[14]));
}

async function timeCommands(): Promise<void> {
  for (const command of ['app list', 'why app a0', 'top --once']) {
    const [start, startCpuMs] = [cluster.sample(), childrenCpuMs()];
    const times: number[] = [];
    while (times.length < 3) {
      signal.throwIfAborted();
      const startedMs = performance.now();
      await cluster.runCommand(command.split(' '));
      times.push(performance.now() - startedMs);
    }
    printRuns(command, times, 'ms');
    for (const ms of times) recordFigures({ [`Time for \`${command}\`, ms`]: ms });
    const ownMs = (childrenCpuMs() - startCpuMs) / times.length;
    console.log(
      `  CPU time: the command ${ownMs.toFixed(0)} ms; ${formatCpu(start, cluster.sample(), times.length, 'ms')}`,
    );
  }
}

async function timeDeployments(what: string, seconds: number): Promise<void> {
  const times: number[] = [];
  for (const start = cluster.sample(); secondsSince(start) < seconds; await sleep(2000, undefined, { signal }))
    times.push(await deploySmallApp());
  printRuns(what, times, 'ms');
  for (const ms of times) recordFigures({ [`Time for a ${what}, ms`]: ms });
}

async function updateSerially(): Promise<void> {
  const isDeployed = async () => Number((await statusOf('small0')).deployments.length === 0);
  await cluster.waitFor('deployments', 1, isDeployed);
  await waitUntilIdle();
  const idle = cluster.sample();
  await sleep(5000, undefined, { signal });
  const start = cluster.sample();
  console.log(`CPU time per idle second: ${formatCpu(idle, start, start.seconds - idle.seconds, 'ms')}`);
  const upgradeStrategy = { minimumHealthCapacity: 1, maximumOverCapacity: 0 };
  const { launched } = cluster.agents;
  await putApp('small0', { cmd: 'serve again', instances: SMALL_APP_INSTANCES, upgradeStrategy });
  await cluster.waitFor('updated instances', SMALL_APP_INSTANCES, () => cluster.agents.launched - launched, 200);
  console.log(
    `serial update of ${SMALL_APP_INSTANCES} instances: the last starts after ${secondsSince(start).toFixed(1)} s`,
  );
  recordFigures({ [`Time to update ${SMALL_APP_INSTANCES} instances, one at a time, s`]: secondsSince(start) });
  console.log(
    `  CPU time per instance, with the idle cost: ${formatCpu(start, cluster.sample(), SMALL_APP_INSTANCES, 'ms')}`,
  );
  await cluster.waitFor('deployments', 1, isDeployed);
}

async function deployBesideBusyLoops(): Promise<void> {
  const loop = { name: 'busy loop', logPath: '/dev/null', command: 'sh', args: ['-c', 'while :; do :; done'] };
  const loops = Array.from({ length: 4 }, () => new StartedProcess(loop));
  try {
    await timeDeployments('small deployment beside four busy loops', BUSY_SECONDS);
  } finally {
    await Promise.all(loops.map((one) => one.end('SIGKILL')));
  }
}

async function loseAgents(): Promise<void> {
  const inUse = [...new Set(runningTasks().map(({ agent }) => agent))];
  const lost = inUse.slice(0, Math.ceil(agents / 40));
  for (const agent of lost) cluster.agents.lose(agent);
  const survivors = runningTasks();
  const countUnreachable = () => cluster.metric('slaves_unreachable');
  await cluster.waitFor('unreachable agents', 1, countUnreachable);
  const first = cluster.sample();
  await cluster.waitFor('unreachable agents', lost.length, countUnreachable, 250);
  const last = cluster.sample();
  await cluster.waitFor('instances', wanted, () => runningTasks().length, 250);
  console.log(
    `loss of ${lost.length} agents, declared over ${(last.seconds - first.seconds).toFixed(1)} s: ` +
      `their ${wanted - survivors.length} instances are replaced ${secondsSince(last).toFixed(1)} s after the last`,
  );
  recordFigures({
    'Time to replace the instances of lost agents, after the last is marked as lost, s': secondsSince(last),
  });
  await waitUntilIdle();
  await audit(survivors);
}

const phases: Readonly<Record<string, () => Promise<void>>> = {
  join,
  launch,
  settle: () => waitUntilIdle().then(() => audit([])),
  ...(values.takeover && {
    takeover: () => takeOver('`kill -9` of the scheduler', () => cluster.killScheduler()),
    leader: () => takeOver('`kill -9` and a restart of the master', () => cluster.replaceMaster()),
  }),
  ...(values.everyday && {
    deploy: () => timeDeployments('small deployment', 6),
    commands: timeCommands,
    update: updateSerially,
    busy: deployBesideBusyLoops,
    loss: loseAgents,
  }),
};

for (const [name, run] of Object.entries(phases)) {
  try {
    await run().finally(() => cluster.saveProfiles(name));
  } catch (error) {
    console.log(`stopped in phase '${name}': ${getErrorMessage(signal.aborted ? signal.reason : error)}`);
    process.exitCode = 1;
    break;
  }
}
cluster.printWarnings();
await cluster.stop();
process.exit();
