/**
 * Runs one array of empty tasks on one real agent of mesoctl, HyperQueue, Slurm and Nomad, with the same number of slots.
 *
 *   npm run bench -- array-tasks [--systems deb,unisolated,hyperqueue,slurm,nomad] [--tasks 10000] [--slots 100]
 *     [--limit-seconds 180] [--runs 1]
 *
 * Each task is a shell that appends its index to a file instead of running `true`, which shows how often it ran. The time
 * lasts from the submission until the system reports the end. At the time limit, the rate so far is reported. The exit
 * status is 1 if mesoctl ran an index twice. CPU time is that of the whole machine, which must otherwise be idle.
 *
 * The work differs: mesoctl's agent runs as root with its default isolation, and the others run unprivileged without any.
 * `unisolated` is mesoctl with `--isolation process`, which creates no namespaces. Any other system is a build (see builds.ts).
 * Slurm keeps no output and no accounting records. Nomad has no arrays, so it gets a batch job with a count.
 * HyperQueue keeps each task's output, and has no journal.
 *
 * Requires root, Debian's slurmctld, slurmd, slurm-client and munge, and micromamba. Nomad and HyperQueue are downloaded.
 * HyperQueue runs in Debian's python3.
 */
import { chmodSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { JobReport } from '../../src/services/api/reports.js';
import { mesoctlPath, sweep, until } from '../harness/process.mjs';
import { installBuild } from './builds.js';
import { compare, parseCount } from './compare.js';
import type { Figures } from './figures.js';
import { callJson } from './peers/call-json.js';
import { HyperQueueCluster, installHyperQueue } from './peers/hyperqueue.js';
import { enterNetworkNamespace } from './peers/network-namespace.js';
import { installNomad, NomadCluster } from './peers/nomad.js';
import { describeSlurm, SlurmCluster } from './peers/slurm.js';
import { printHeader } from './report.js';
import { startMesoctl } from './small-cluster/systems.js';

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'deb,hyperqueue,slurm,nomad' },
    tasks: { type: 'string', default: '10000' },
    slots: { type: 'string', default: '100' },
    'limit-seconds': { type: 'string', default: '180' },
    runs: { type: 'string', default: '1' },
  },
});
const tasks = parseCount('--tasks', values.tasks);
const slots = parseCount('--slots', values.slots);
const limitMs = parseCount('--limit-seconds', values['limit-seconds']) * 1000;

const POLL_MS = 200;

interface BatchSystem {
  readonly cluster: { logs(): string; stop(): Promise<void> };
  readonly indexVariable: string;
  untilReady(): Promise<unknown>;
  submit(command: string): Promise<unknown>;
  isFinished(): Promise<boolean>;
}

function mesoctl(directory: string, agentFlags: readonly string[] = [], command = mesoctlPath): BatchSystem {
  const url = 'http://127.0.0.1:8080/mesoctl/v1/jobs';
  const agentResources = async () => {
    type Agents = { slaves: { resources: { cpus: number; mem: number } }[] };
    return (await callJson<Agents>('GET', 'http://127.0.0.1:5050/slaves')).slaves[0]?.resources;
  };
  const isReady = () => callJson('GET', url).then(agentResources);
  const perSlot = (amount = 0) => Math.floor((amount / slots) * 1000) / 1000;
  return {
    cluster: startMesoctl(directory, command, agentFlags),
    indexVariable: 'MESOCTL_ARRAY_INDEX',
    untilReady: () =>
      until('the scheduler and the agent are ready', () => isReady().catch(() => false), { pollMs: POLL_MS }),
    submit: async (cmd) => {
      const total = await agentResources();
      await callJson('PUT', `${url}/array`, {
        run: { cmd, array: `0-${tasks - 1}`, cpus: perSlot(total?.cpus), mem: perSlot(total?.mem) },
      });
      await callJson('POST', `${url}/array/runs`, {});
    },
    isFinished: async () => (await callJson<JobReport>('GET', `${url}/array`)).runs[0]?.state === 'succeeded',
  };
}

function unisolated(directory: string): BatchSystem {
  return mesoctl(directory, ['--isolation=process']);
}

function hyperqueue(directory: string): BatchSystem {
  const cluster = new HyperQueueCluster(directory, slots);
  return {
    cluster,
    indexVariable: 'HQ_TASK_ID',
    untilReady: () => cluster.untilReady(),
    submit: async (command) => cluster.submit(command, tasks),
    isFinished: async () => cluster.isFinished,
  };
}

function slurm(directory: string): BatchSystem {
  // Slurm's guide to high throughput schedules every 2 s, which would leave the slots of a single node idle.
  const scheduler = `SchedulerType=sched/builtin
    SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,default_queue_depth=${slots}`;
  const cluster = new SlurmCluster(directory, [{ cpus: slots, gpus: 0 }], scheduler);
  return {
    cluster,
    indexVariable: 'SLURM_ARRAY_TASK_ID',
    untilReady: () => cluster.start(),
    submit: (command) => cluster.run('sbatch', `--array=0-${tasks - 1}`, '--output=/dev/null', '--wrap', command),
    isFinished: async () => (await cluster.run('squeue', '-h')) === '',
  };
}

function nomad(directory: string): BatchSystem {
  const cluster = new NomadCluster(directory, { cpus: slots, memoryMb: slots * 128 });
  return {
    cluster,
    indexVariable: 'NOMAD_ALLOC_INDEX',
    untilReady: () => cluster.untilReady(),
    submit: (command) => cluster.submit({ id: 'array', type: 'batch', command, count: tasks, cpus: 1, memoryMb: 128 }),
    isFinished: async () => (await cluster.call<{ Status: string }>('GET', '/v1/job/array')).Status === 'dead',
  };
}

function machineCpuMs(): number {
  return cpus().reduce((sum, { times: { irq, nice, sys, user } }) => sum + user + nice + sys + irq, 0);
}

async function runArray(system: BatchSystem, path: string) {
  writeFileSync(path, '');
  chmodSync(path, 0o666);
  const readIndexes = () => readFileSync(path, 'utf8').split('\n').slice(0, -1);
  await system.untilReady();
  const startedMs = performance.now();
  const startedCpuMs = machineCpuMs();
  await system.submit(`echo $${system.indexVariable} >> ${path}`);
  let isFinished = false;
  while (!isFinished && performance.now() - startedMs < limitMs) {
    await pause(POLL_MS);
    // The system is queried only at the end, so that polling does not slow it down.
    isFinished = readIndexes().length >= tasks && (await system.isFinished());
  }
  const cpuMs = machineCpuMs() - startedCpuMs;
  return { cpuMs, indexes: readIndexes(), seconds: (performance.now() - startedMs) / 1000 };
}

async function measure(create: (directory: string) => BatchSystem, isPeer: boolean): Promise<Figures> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
  chmodSync(directory, 0o755);
  const system = create(directory);
  try {
    const { cpuMs, indexes, seconds } = await runArray(system, join(directory, 'indexes'));
    const distinct = new Set(indexes.filter((index) => /^\d+$/.test(index) && Number(index) < tasks)).size;
    if (distinct === 0) throw new Error('No task ran within the time limit');
    if (!isPeer && indexes.length > distinct) process.exitCode = 1;
    return {
      'Tasks per second': distinct / seconds,
      "The machine's CPU time for each task, ms": cpuMs / distinct,
      'Indexes that ran': distinct,
      'Indexes that ran twice': indexes.length - distinct,
    };
  } catch (error) {
    console.error(system.cluster.logs());
    throw error;
  } finally {
    await system.cluster.stop().finally(() => sweep(directory));
  }
}

const peers = new Map(
  Object.entries({
    hyperqueue: { create: hyperqueue, prepare: installHyperQueue },
    slurm: { create: slurm, prepare: describeSlurm },
    nomad: { create: nomad, prepare: installNomad },
  }),
);
const systems = new Map<string, () => Promise<Figures>>();
for (const name of values.systems.split(',')) {
  const peer = peers.get(name);
  if (peer !== undefined) systems.set(await peer.prepare(), () => measure(peer.create, true));
  else if (name === 'unisolated') systems.set(name, () => measure(unisolated, false));
  else {
    const { command } = await installBuild(name);
    systems.set(name, () => measure((directory) => mesoctl(directory, [], command), false));
  }
}
enterNetworkNamespace();
printHeader(`an array of ${tasks} tasks on ${slots} slots, for at most ${limitMs / 1000} s`);
await compare(systems, parseCount('--runs', values.runs));
