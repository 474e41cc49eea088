/**
 * Runs a seeded mix of services and batch work through the built-in scheduler, on emulated agents. README.md describes
 * the mix and its phases.
 *
 *   npm run bench -- mix AGENTS [OPTION...] [-- MASTER_FLAG...]
 *
 * --apps 10000       The number of apps.
 * --roles 10         The number of roles that apps and jobs use.
 * --scale FACTOR     Multiplies the instances of each app. The default gives an agent about 18, and is 1 for 4,000 agents.
 * --phases LIST      The phases after join, define and fill, from steady, rack, takeover and overload (default: steady).
 * --limit PHASE=S    Ends a phase after S seconds with the figures so far, and continues. It can be repeated.
 * --seconds 30       The duration of the steady state. The overload lasts half as long.
 * --http-percent 50  The apps with an HTTP check, which the scheduler runs up to its limit. The others have a command.
 * --secured          Runs three secured masters instead of one that is not secured.
 * --build BUILD      Runs the masters of a released commit, or of a built checkout's directory.
 * --profile DIR      Writes DIR/PHASE-PROCESS.cpuprofile. Profiling adds CPU time and memory, and writing can cause an election.
 * --seed 1
 *
 * It needs about 10,000 open files, and only one can run at a time, because tasks listen on fixed loopback addresses.
 * The exit status is 1 if a phase is incomplete, or if a task was lost or doubled.
 */
import { setMaxListeners } from 'node:events';
import { parseArgs } from 'node:util';
import { getErrorMessage } from '../../src/base/error.js';
import { seededRandom } from '../../src/base/random.js';
import { sumScalar } from '../../src/wire/usage.js';
import { binPathOf, parseCount } from './compare.js';
import { recordFigures } from './figures.js';
import { BenchCluster, PROCESSES } from './many-instances/cluster.js';
import { HealthResponder } from './mix/health-responder.js';
import { domainOf, MEAN_CPUS, machineOf } from './mix/machines.js';
import { MixPhases } from './mix/phases.js';
import { TaskCounts } from './mix/task-counts.js';
import { printHeader, printSamples } from './report.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    apps: { type: 'string', default: '10000' },
    roles: { type: 'string', default: '10' },
    scale: { type: 'string' },
    phases: { type: 'string', default: 'steady' },
    limit: { type: 'string', multiple: true, default: [] },
    seconds: { type: 'string', default: '30' },
    'http-percent': { type: 'string', default: '50' },
    secured: { type: 'boolean' },
    build: { type: 'string', default: 'mesoctl' },
    profile: { type: 'string' },
    seed: { type: 'string', default: '1' },
  },
});
const agents = parseCount('AGENTS', positionals[0] ?? '');
const apps = parseCount('--apps', values.apps);
const seconds = parseCount('--seconds', values.seconds);
const seed = parseCount('--seed', values.seed);
const size = {
  agents,
  apps,
  seed,
  roles: parseCount('--roles', values.roles),
  scale: Number(values.scale ?? (2.5 * agents) / apps),
  httpPercent: Number(values['http-percent']),
};
if (!(size.scale > 0 && size.httpPercent >= 0)) throw new Error('--scale and --http-percent must be numbers');

/** The time limit of each phase, in seconds. */
const limits = {
  join: 120,
  define: 180,
  fill: 300,
  steady: seconds + 30,
  rack: 90,
  takeover: 120,
  overload: seconds + 15,
};
type Phase = keyof typeof limits;

function parsePhase(name = ''): Phase {
  if (name in limits) return name as Phase;
  throw new Error(`unknown phase '${name}': use ${Object.keys(limits).join(', ')}`);
}

for (const [name, limit = ''] of values.limit.map((one) => one.split('=')))
  limits[parsePhase(name)] = parseCount('--limit', limit);
const selected = new Set(['join', 'define', 'fill', ...values.phases.split(',')].map(parsePhase));

setMaxListeners(0);
const ending = new AbortController();
let phase = new AbortController();
ending.signal.addEventListener('abort', () => phase.abort(ending.signal.reason));
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => ending.abort(new Error(`received ${name}`)));

printHeader(
  `the mix ${JSON.stringify(size)}, ${values.secured ? 'three secured masters' : 'master'} of ${values.build}`,
);
const counts = new TaskCounts();
const responder = new HealthResponder((error) => ending.abort(error));
const cluster = await BenchCluster.start({
  agents,
  binPath: await binPathOf(values.build),
  isSecured: values.secured,
  // A loss is declared after two pings instead of five, which shortens the run and does not change the load.
  masterFlags: [`--domain=${JSON.stringify(domainOf(0))}`, '--max-agent-ping-timeouts=2', ...positionals.slice(1)],
  profileDir: values.profile,
  timesSteps: true,
  get signal() {
    return phase.signal;
  },
  emulation: {
    machineOf,
    random: seededRandom(seed),
    starts: { maxDelayMs: 200, failureShare: 0.001 },
    onTaskState(task) {
      counts.onTaskState(task);
      responder.onTaskState(task);
    },
    onFailed: (error) => ending.abort(error),
  },
});
const phases = new MixPhases(cluster, counts, size, ending);
const measure = () => ({
  ...cluster.sample(),
  ...counts.started,
  probes: responder.probes,
  steps: cluster.stepTimes(),
  threads: cluster.masterThreads(),
});

function printFigures(name: Phase, from: ReturnType<typeof measure>): void {
  const to = measure();
  const elapsed = to.seconds - from.seconds;
  const starts = to.apps + to.batch - from.apps - from.batch;
  const running = counts.runningTasks();
  const cpus = running.reduce((sum, { fields }) => sum + sumScalar(fields.resources, 'cpus'), 0);
  console.log(
    `  ${starts} starts in ${elapsed.toFixed(1)} s: ${(starts / elapsed).toFixed(0)} a second; ${to.batch - from.batch} are batch tasks; ` +
      `${to.competitor - from.competitor} more by the competitor; ${to.probes - from.probes} HTTP checks`,
  );
  console.log(`  ${running.length} tasks use ${((100 * cpus) / (agents * MEAN_CPUS)).toFixed(0)}% of the CPUs`);
  if (name === 'fill') recordFigures({ 'Running tasks': running.length, 'Tasks started per second': starts / elapsed });
  const short = [...counts.wanted].filter(([app, wanted]) => counts.runningOf(app) < wanted);
  const examples = short.slice(0, 5).map(([app, wanted]) => `${app} has ${counts.runningOf(app)} of ${wanted}`);
  if (short.length > 0) console.log(`  ${short.length} apps lack instances: ${examples.join(', ')}`);
  for (const kind of PROCESSES) {
    const { cpuSeconds, peakMb, rssMb } = to[kind];
    const used = cpuSeconds - from[kind].cpuSeconds;
    const perStart = name === 'fill' ? `${((1e6 * used) / starts).toFixed(0)} µs per start, ` : '';
    console.log(
      `  ${kind}: ${perStart}${((100 * used) / elapsed).toFixed(0)}% of a core, ${rssMb.toFixed(0)} MB resident, peak ${peakMb.toFixed(0)}`,
    );
    if (name === 'fill' && kind !== 'emulator')
      recordFigures({
        [`CPU time of the ${kind}s for each start, µs`]: (1e6 * used) / starts,
        [`Peak memory of a ${kind} during those starts, MiB`]: peakMb,
      });
  }
  for (const [master, threads] of name === 'fill' ? to.threads : []) {
    const perStart = [...threads]
      .map(([thread, ms]) => [thread, (1000 * (ms - (from.threads.get(master)?.get(thread) ?? 0))) / starts] as const)
      .filter(([, us]) => us >= 1);
    console.log(`  threads of ${master}, in µs: ${perStart.map(([one, us]) => `${one} ${us.toFixed(0)}`).join(', ')}`);
  }
  printSamples('  scheduler steps', to.steps.slice(from.steps.length), 'ms');
}

for (const name of selected) {
  if (ending.signal.aborted) break;
  console.log(name);
  phase = new AbortController();
  const timer = setTimeout(() => phase.abort(new Error(`reached the limit of ${limits[name]} s`)), 1000 * limits[name]);
  const start = measure();
  try {
    await phases[name](name === 'overload' ? seconds / 2 : seconds);
  } catch (error) {
    console.log(`  INCOMPLETE: ${getErrorMessage(phase.signal.aborted ? phase.signal.reason : error)}`);
    process.exitCode = 1;
    if (!phase.signal.aborted || name === 'join' || name === 'define') ending.abort(error);
  }
  clearTimeout(timer);
  printFigures(name, start);
  await cluster.saveProfiles(name).catch((error) => console.log(`  no profiles: ${getErrorMessage(error)}`));
}
ending.abort();
cluster.printWarnings();
await cluster.stop();
process.exit();
