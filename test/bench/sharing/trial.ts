/** Runs one workload under one policy, on a new cluster. The process needs private network and mount namespaces. */
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import type { Task } from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { AGENT_CPUS, EngineCluster } from '../../engines/engine-cluster.js';
import { install as installDask } from '../../engines/install-dask.js';
import { install as installSpark, submitCommand } from '../../engines/install-spark.js';
import { projectRoot, StartedProcess, until } from '../../harness/process.mjs';
import { installPython } from '../../harness/python.js';
import { MASTERS } from '../../multihost/cluster.js';
import {
  ARMS,
  type Arm,
  ENGINES,
  type Engine,
  type Sample,
  type Submission,
  TOTAL_CPUS,
  type Trial,
} from './experiment.js';

const AGENTS = TOTAL_CPUS / AGENT_CPUS;
const DEADLINE_SECONDS = 900;
const DRIVERS = join(import.meta.dirname, 'engines.py');

/** Submits prepared work, and resolves once its results have been checked. */
type Submit = () => Promise<unknown>;

/** Installs the engines unless they are cached, and returns the commands of their drivers. */
export async function installDrivers(): Promise<Record<Exclude<Engine, 'mpi'>, readonly string[]>> {
  const { python } = await installDask();
  const spark = submitCommand(await installSpark(), DRIVERS, {
    'spark.mesoctl.role': 'spark',
    'spark.mesoctl.user': 'root',
    'spark.executor.cores': AGENT_CPUS,
    'spark.dynamicAllocation.enabled': true,
    'spark.dynamicAllocation.maxExecutors': AGENTS,
    'spark.dynamicAllocation.executorIdleTimeout': '5s',
  });
  return { spark, dask: [python, DRIVERS], short: [python, DRIVERS] };
}

export async function runTrial(arm: Arm, workload: readonly Submission[]): Promise<Trial> {
  const drivers = await installDrivers();
  const cluster = new EngineCluster(AGENTS);
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => cluster.stop().finally(() => process.exit(1)));
  try {
    await cluster.start();
    const { quotaFlag } = ARMS[arm];
    for (const [role, { share }] of Object.entries(ENGINES))
      if (quotaFlag !== undefined) await cluster.output('admin', 'quota', 'set', role, quotaFlag, `cpus=${share}`);
    const prepared = new Map<Submission, Submit>();
    for (const one of workload) {
      const submit = one.engine === 'mpi' ? prepareGangs(cluster, one) : startDriver(cluster, drivers[one.engine], one);
      prepared.set(one, await submit);
    }
    return await measure(cluster, prepared);
  } finally {
    await cluster.stop();
  }
}

async function measure(cluster: EngineCluster, prepared: ReadonlyMap<Submission, Submit>): Promise<Trial> {
  const startedMs = performance.now();
  const now = () => (performance.now() - startedMs) / 1000;
  const finished = Promise.all(
    Array.from(prepared, async ([submission, submit]) => {
      await sleep(1000 * submission.at);
      await submit();
      return { ...submission, seconds: now() - submission.at };
    }),
  );
  const samples: Sample[] = [];
  for (;;) {
    const submissions = await Promise.race([finished, sleep(700)]);
    if (submissions !== undefined) return { submissions, samples };
    samples.push({ at: now(), cpus: await readAllocation(cluster), load: loadavg()[0] ?? 0 });
  }
}

async function readAllocation(cluster: EngineCluster): Promise<Sample['cpus']> {
  const url = cluster.urlOf(MASTERS[0], 'master', '/api/v1');
  const { json } = await cluster.request('admin', url, { body: { type: 'GET_TASKS' } });
  const { tasks = [] } = json<{ get_tasks: { tasks?: Task[] } }>().get_tasks;
  const resources = tasks.flatMap((task) => (isTerminal(task.state) ? [] : (task.resources ?? [])));
  const cpus: Sample['cpus'] = {};
  for (const { allocation_info, scalar } of resources.filter(({ name }) => name === 'cpus')) {
    const engine = allocation_info?.role as Engine;
    cpus[engine] = (cpus[engine] ?? 0) + (scalar?.value ?? 0);
  }
  return cpus;
}

/** Resolves when the driver is ready. It has no workers yet. */
async function startDriver(
  cluster: EngineCluster,
  [command = '', ...args]: readonly string[],
  { engine, tasks }: Submission,
): Promise<Submit> {
  const path = (suffix: string) => join(cluster.sharedDir, `${engine}.${suffix}`);
  const driver = new StartedProcess({
    name: engine,
    command,
    args: [...args, engine, `${tasks}`, `${ENGINES[engine].taskSeconds}`],
    cwd: cluster.sharedDir,
    env: { ...cluster.envOf('admin'), SPARK_LOCAL_IP: cluster.clientIp },
    logPath: path('log'),
  });
  const reach = async (state: string) => {
    const options = { deadlineMs: 1000 * DEADLINE_SECONDS, pollMs: 100, explain: () => driver.log() };
    await until(`${engine} is ${state}`, () => existsSync(path(state)) || !driver.running, options);
    if (!existsSync(path(state))) throw new Error(`${engine} exited before it was ${state}:\n${driver.log()}`);
  };
  await reach('ready');
  return () => {
    writeFileSync(path('due'), '');
    return reach('done');
  };
}

async function prepareGangs(cluster: EngineCluster, { at, tasks }: Submission): Promise<Submit> {
  const [launcher, program] = [join(cluster.sharedDir, 'gang-mpirun'), join(cluster.sharedDir, 'allreduce')];
  cpSync(join(projectRoot, 'integrations/openmpi/gang_mpirun.py'), launcher);
  await execa('mpicc.openmpi', ['-o', program, join(projectRoot, 'examples/mpi/allreduce.c')]);
  const flags = `--role mpi --nodes 2 --cpus ${AGENT_CPUS} --timeout ${DEADLINE_SECONDS}s`;
  // The program itself sleeps for the last second.
  const command = `${cluster.cached(await installPython())} ${launcher} sh -c 'sleep ${ENGINES.mpi.taskSeconds - 1}; exec ${program}'`;
  const runGang = async (_: unknown, index: number) => {
    const output = await cluster.shell('admin', `mesoctl job run mpi-${at}-${index} ${flags} -- ${command}`);
    if (output.match(/: sum 10$/gm)?.length !== 4) throw new Error(`A gang printed a wrong result:\n${output}`);
  };
  return () => Promise.all(Array.from({ length: tasks }, runGang));
}
