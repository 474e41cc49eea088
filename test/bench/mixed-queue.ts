/**
 * Replays one queue of CPU, GPU and multi-node jobs on mesoctl and on Slurm with backfill. See docs/explanations/performance.md#a-mixed-queue.
 *
 *   npm run bench -- mixed-queue [--systems mesoctl,slurm] [--jobs 300] [--seed 1]
 *
 * The jobs only sleep, so both systems run at the same time and meet the same conditions. Each job records its own start
 * and end. The benchmark fails unless every job ran exactly once. It takes about 4 s for each job.
 *
 * Requires root, and Debian's slurmctld, slurmd, slurm-client and munge.
 */
import { chmodSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { assert, assertPresent } from '../../src/base/assert.js';
import { seededRandom } from '../../src/base/random.js';
import { startCluster } from '../harness/cluster.mjs';
import { makeNvidiaTree } from '../harness/nvidia-tree.js';
import { sweep, until } from '../harness/process.mjs';
import { parseCount } from './compare.js';
import { type Figures, recordFigures } from './figures.js';
import { callJson } from './peers/call-json.js';
import { enterNetworkNamespace } from './peers/network-namespace.js';
import { describeSlurm, SlurmCluster } from './peers/slurm.js';
import { printHeader, quantile } from './report.js';

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'mesoctl,slurm' },
    jobs: { type: 'string', default: '300' },
    seed: { type: 'string', default: '1' },
  },
});

const NODES = [0, 0, 4, 4, 4, 4, 4, 4].map((gpus) => ({ cpus: 16, gpus }));
/** The resources are those of each node of a job. */
const SHAPES = [
  { percent: 20, nodes: 1, cpus: 2, gpus: 0 },
  { percent: 10, nodes: 1, cpus: 8, gpus: 0 },
  { percent: 42, nodes: 1, cpus: 2, gpus: 1 },
  { percent: 14, nodes: 1, cpus: 4, gpus: 2 },
  { percent: 9, nodes: 1, cpus: 12, gpus: 4 },
  { percent: 3, nodes: 2, cpus: 12, gpus: 4 },
  { percent: 2, nodes: 3, cpus: 12, gpus: 4 },
];
const MEAN_GAP_SECONDS = 3;
/** Slurm's default intervals suit jobs of hours, so they are at their minimum here. */
const SLURM_SCHEDULER = `SchedulerType=sched/backfill
  SchedulerParameters=bf_interval=1,bf_resolution=1,bf_continue,sched_interval=1,sched_min_interval=0,batch_sched_delay=0`;
const MOUNT_FAKE_DRIVER = `cp -ax /dev/. "$0/dev" && mount --bind "$0/dev" /dev &&
  mount --bind "$0/proc/driver" /proc/driver && exec "$@"`;

type Job = ReturnType<typeof generateJobs>[number];

interface Queue {
  start(): Promise<void>;
  submit(job: Job, command: string): Promise<unknown>;
  stop(): Promise<void>;
}

function generateJobs(count: number, seed: number) {
  const random = seededRandom(seed);
  const shapes = SHAPES.flatMap((shape) => Array.from({ length: shape.percent }, () => shape));
  let arrival = 0;
  return Array.from({ length: count }, (_, id) => {
    const shape = assertPresent(shapes[Math.floor(random.next() * shapes.length)], 'the shape exists');
    const seconds = Math.round(10 * 15 ** random.next());
    // Slurm's limits are whole minutes.
    const limitMinutes = Math.ceil((seconds * (1.2 + 1.8 * random.next())) / 60);
    arrival -= MEAN_GAP_SECONDS * Math.log(1 - random.next());
    return { ...shape, id, arrival, seconds, limitMinutes };
  });
}

function mesoctl(directory: string): Queue {
  const url = 'http://127.0.0.1:8080/mesoctl/v2/runs';
  const cluster = startCluster({ agents: 0, master: { args: ['--services', '--services-port', '8080'] } });
  return {
    async start() {
      for (const [node, { cpus, gpus }] of NODES.entries()) {
        const root = join(directory, `node${node}`);
        makeNvidiaTree(root, gpus, true);
        const withGpus = {
          launcher: ['unshare', '--mount', 'sh', '-c', MOUNT_FAKE_DRIVER, root],
          isolation: 'auto,cgroups/devices,gpu/nvidia',
        };
        await (await cluster).addAgent({ resources: `cpus:${cpus};mem:16384`, ...(gpus > 0 && withGpus) });
      }
      await until('the scheduler is ready', () => callJson('GET', url).catch(() => false), { pollMs: 200 });
    },
    submit: ({ cpus, gpus, limitMinutes, nodes }, cmd) =>
      callJson('POST', url, {
        document: { kind: 'job', cmd, cpus, gpus, timeout: `${limitMinutes}m`, ...(nodes > 1 && { nodes }) },
      }),
    stop: async () => (await cluster).stop(),
  };
}

function slurm(directory: string): Queue {
  const cluster = new SlurmCluster(directory, NODES, SLURM_SCHEDULER);
  return {
    start: () => cluster.start(),
    submit: ({ cpus, gpus, limitMinutes, nodes }, command) =>
      cluster.run(
        ...['sbatch', `--nodes=${nodes}`, `--cpus-per-task=${cpus}`, `--gres=gpu:${gpus}`],
        ...[`--time=${limitMinutes}`, '--output=/dev/null', '--wrap', command],
      ),
    stop: () => cluster.stop(),
  };
}

function sum<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((total, item) => total + amountOf(item), 0);
}

async function replay(queue: Queue, jobs: readonly Job[], path: string): Promise<Figures> {
  writeFileSync(path, '');
  chmodSync(path, 0o666);
  const origin = Date.now() / 1000;
  for (const job of jobs) {
    await pause(Math.max(0, (origin + job.arrival) * 1000 - Date.now()));
    // Slurm runs the script on the first node only.
    const record = `[ "\${MESOCTL_RANK:-0}" != 0 ] || echo ${job.id} $start $(date +%s.%N) >>${path}`;
    await queue.submit(job, `start=$(date +%s.%N); sleep ${job.seconds}; ${record}`);
  }
  const readLines = () => readFileSync(path, 'utf8').split('\n').slice(0, -1);
  await until('all jobs have ended', () => readLines().length >= jobs.length, { pollMs: 1000, deadlineMs: 1_800_000 });
  const runs = readLines().map((line) => {
    const [id = -1, start = 0, end = 0] = line.split(' ').map(Number);
    const job = assertPresent(jobs[id], `job ${id} exists`);
    return { ...job, wait: start - origin - job.arrival, end: end - origin };
  });
  assert(new Set(runs.map(({ id }) => id)).size === runs.length, 'no job ran twice');
  const gpuSpan = Math.max(...runs.filter(({ gpus }) => gpus > 0).map(({ end }) => end));
  const gpuSeconds = sum(runs, ({ gpus, nodes, seconds }) => gpus * nodes * seconds);
  const meanWait = (some: typeof runs) => sum(some, ({ wait }) => wait) / some.length;
  const waits = runs.map(({ wait }) => wait);
  return {
    'GPU utilization, %': (100 * gpuSeconds) / (gpuSpan * sum(NODES, ({ gpus }) => gpus)),
    'Mean wait, s': meanWait(runs),
    'Mean wait of multi-node jobs, s': meanWait(runs.filter(({ nodes }) => nodes > 1)),
    'Mean wait of CPU jobs, s': meanWait(runs.filter(({ gpus }) => gpus === 0)),
    'Longest wait, s': quantile(waits, 1),
  };
}

const known = new Map(Object.entries({ mesoctl, slurm }));
const jobs = generateJobs(parseCount('--jobs', values.jobs), parseCount('--seed', values.seed));
const systems = values.systems.split(',').map((name) => {
  const create = assertPresent(known.get(name), `--systems accepts mesoctl and slurm, not '${name}'`);
  return { name, create, system: create === slurm ? describeSlurm() : name };
});
enterNetworkNamespace();
printHeader(`${jobs.length} mixed jobs on ${NODES.length} nodes, seed ${values.seed}`);
const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
chmodSync(directory, 0o755);
const queues = systems.map(({ create, name, system }) => ({ name, system, ...create(directory) }));
try {
  for (const queue of queues) await queue.start();
  await Promise.all(
    queues.map(async (queue) => {
      const figures = await replay(queue, jobs, join(directory, `${queue.name}.times`));
      recordFigures(figures, queue.system);
      for (const [label, value] of Object.entries(figures)) console.log(`${queue.name}: ${label}: ${value.toFixed(1)}`);
    }),
  );
} finally {
  await Promise.allSettled(queues.map((queue) => queue.stop()));
  await sweep(directory);
}
