/**
 * Many small tasks onto emulated nodes, in the shape of Nomad's Million Container Challenge (performance row B2): ours, Nomad and
 * Kubernetes, one server each with its state on disk, in turn on this machine. The clock runs from the first submission, when all
 * nodes have joined, until the system has taken in that the last task runs. No task is a process, and each reports once.
 *
 *   node --import tsx test/bench/peer-launches.ts [--nodes 50] [--jobs NODES/5] [--tasks-per-job 1000] [--runs 1] [--systems A,B]
 *
 * Systems: mesoctl, nomad (services), nomad-batch, kubernetes. Needs a built dist/, and in PATH nomad, etcd, kube-apiserver and
 * kube-scheduler: `micromamba create -p FOLDER -c conda-forge nomad kubernetes-server etcd`. Written for Nomad 1.11, Kubernetes 1.34.
 *
 * The work is not the same in these ways:
 * - Durability. Nomad and Kubernetes write each task and its state to the server's disk before they answer. Our master keeps tasks in
 *   memory: real agents checkpoint them and real frameworks store them, and the emulated ones do neither.
 * - Placement. Their servers score nodes for each task. Our master shares out offers, and ten emulated frameworks fill each as it comes,
 *   at the cost of the emulator. They know no jobs; nor does Kubernetes here, whose pods the benchmark makes in place of a controller.
 * - Nomad signs an identity for each task with RSA, which cannot be switched off. A node has two connections to it, not one with streams.
 * - A node of Nomad gathers its reports for 200 ms, as real ones do; the others report at once.
 * - Kubernetes speaks TLS, the others do not, and stores an event for each pod. Its kubelets renew no leases; the other nodes heartbeat.
 * - C1M's jobs had constraints; these have none. conda-forge's etcd is 3.4, older than what Kubernetes is released with.
 * - Our clock stops when the framework has heard of the last task, theirs when the node has its answer.
 * - Peak memory is the kernel's mark: for them it includes the mapped files of their stores.
 *
 * Published (https://www.hashicorp.com/c1m, /c2m), with real Docker containers and constraints: five servers of Nomad 0.3.1 scheduled
 * 1,000 jobs of 1,000 tasks on 5,000 hosts in under five minutes, 3,750 a second; three of Nomad 1.0 two million on 6,100 hosts in
 * 22 minutes 14 seconds, nearly 1,500 a second.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { sweep } from '../harness/process.mjs';
import { systemsOf, versionOf } from './peers/launches/systems.js';
import { type Launches, tasksOf, type Work } from './peers/launches/work.js';
import { printHeader, printRuns } from './report.js';

/** As in C1M. */
const TASKS_PER_NODE = 200;

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '50' },
    jobs: { type: 'string' },
    'tasks-per-job': { type: 'string', default: '1000' },
    runs: { type: 'string', default: '1' },
    systems: { type: 'string', default: 'mesoctl,nomad,nomad-batch,kubernetes' },
  },
});

function countOf(flag: keyof typeof values): number {
  const count = Number(values[flag]);
  if (Number.isInteger(count) && count > 0) return count;
  throw new Error(`--${flag} takes a whole number above 0, not '${values[flag]}'`);
}

const [nodes, tasksPerJob, runs] = [countOf('nodes'), countOf('tasks-per-job'), countOf('runs')];
const jobs = values.jobs === undefined ? Math.ceil((nodes * TASKS_PER_NODE) / tasksPerJob) : countOf('jobs');
const work: Work = { nodes, jobs, tasksPerJob };
const tasks = tasksOf(work);
const systems = systemsOf(values.systems);
const programs = new Set(systems.flatMap(([, system]) => system.programs));
const versions = [...programs].map((program) => `# ${program}: ${versionOf(program)}`);

const FIGURES: readonly (readonly [what: string, unit: string, of: (run: Launches) => number])[] = [
  ['all run after', 's', (run) => run.seconds],
  ['tasks', '/s', (run) => tasks / run.seconds],
  ['processor time of the system for a task', 'us', (run) => (run.cpuSeconds / tasks) * 1e6],
  ['processor time of the emulator for a task', 'us', (run) => (run.emulatorCpuSeconds / tasks) * 1e6],
  ['peak memory of the system', 'MB', (run) => run.peakMb],
];

printHeader(`${jobs} jobs of ${tasksPerJob} tasks on ${nodes} emulated nodes`);
for (const version of versions) console.log(version);
const results = new Map<string, Launches[]>();
for (let run = 1; run <= runs; run++)
  for (const [name, system] of systems) {
    const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
    try {
      const own = [...(results.get(name) ?? []), await system.launch(work, directory)];
      results.set(name, own);
      // As soon as they are complete: a large run of the next system may take an hour, or fail.
      if (run === runs) for (const [what, unit, of] of FIGURES) printRuns(`${name}: ${what}`, own.map(of), unit);
    } finally {
      await sweep(directory);
    }
  }
