/**
 * Runs a workload of `mesoctl emulate`, and reports the figures that the manual shows.
 *
 *   npm run bench -- emulation fill|failover|paper|ladder [--secured] [--agents N] [--divide 1]
 *
 * --secured  Runs three secured masters. Otherwise, the masters are open, and only `failover` has three.
 * --agents   Replaces the workload's number of agents.
 * --divide   Divides the numbers of agents, frameworks, probes and kills, for a short trial.
 */
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import type { emulationToJson } from '../../src/cli/tools/emulate/emulation-report.js';
import type { ScaleSweepJson } from '../../src/cli/tools/emulate/sweep-report.js';
import { mesoctlPath } from '../harness/process.mjs';
import { parseCount, printTable } from './compare.js';
import { type Figures, recordFigures } from './figures.js';
import { printHeader } from './report.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { secured: { type: 'boolean' }, agents: { type: 'string' }, divide: { type: 'string', default: '1' } },
});
const divided = (count: number) => Math.ceil(count / parseCount('--divide', values.divide));
const agentsOr = (count: number) => divided(values.agents ? parseCount('--agents', values.agents) : count);

/** A figure that the emulator could not measure is null in its report, and is not recorded. */
const scaled = (value: number | null | undefined, factor = 1) => (value ?? Number.NaN) * factor;

async function emulate<Report = ReturnType<typeof emulationToJson>>(
  flags: string,
  masters = values.secured ? 3 : 1,
): Promise<Report> {
  const args = [...flags.split(/\s+/), '--masters', String(masters), ...(values.secured ? ['--secured'] : [])];
  printHeader(`mesoctl emulate ${args.join(' ')}`);
  return JSON.parse((await execa(mesoctlPath, ['emulate', ...args, '--json'], { stderr: 'inherit' })).stdout);
}

async function fill(): Promise<Figures[]> {
  const agents = agentsOr(50_000);
  const { tasks, work } = await emulate(
    `--agents ${agents} --agents-per-connection 100 --task-resources cpus:0.8;mem:2048 --task-length forever --tasks ${10 * agents}`,
  );
  return [
    {
      'Time to start all tasks, s': tasks.seconds,
      'CPU time of the masters for each task, µs': scaled(work.masters_cpu_seconds, 1e6 / tasks.started),
      'Peak memory of the largest master, MiB': scaled(work.master_peak_bytes, 2 ** -20),
      "The longest pause of the leader's event loop, ms": scaled(work.longest_pause_seconds.event_loop, 1000),
    },
  ];
}

async function failover(): Promise<Figures[]> {
  const { failovers } = await emulate(
    `--agents ${agentsOr(4000)} --frameworks ${divided(200)} --rate ${divided(500)} --task-length 10secs
     --kill-leader 10secs --kills ${divided(5)} --duration ${25 * divided(5)}secs`,
    3,
  );
  return failovers.map((one) => ({
    'Time until the new leader makes its first offer, s': scaled(one.first_offer_seconds),
    'Time until all agents have reconnected, s': scaled(one.agents_back_seconds),
  }));
}

async function paper(): Promise<Figures[]> {
  const { probes, tasks, work } = await emulate(
    `--agents ${agentsOr(50_000)} --agents-per-connection 100 --frameworks ${divided(200)} --task-resources cpus:4;mem:16384
     --tasks-per-offer 1 --skip-starting --probes ${divided(60)}`,
  );
  return [
    {
      "The master's CPU time for each task, µs": scaled(work.masters_cpu_seconds, 1e6 / tasks.started),
      'Tasks launched per second': tasks.per_second,
      'Median probe delay, s': scaled(probes?.delay_seconds.p50),
      '99th percentile of the probe delay, s': scaled(probes?.delay_seconds.p99),
    },
  ];
}

async function ladder(): Promise<Figures[]> {
  const flags = `--ladder ${agentsOr(10_000)} --task-resources cpus:4;mem:2048 --duration 5secs`;
  return (await emulate<ScaleSweepJson>(flags)).rungs.map((step) => ({
    "The master's CPU time for each additional task, µs": scaled(step.one_more.task.cpu_seconds, 1e6),
    'CPU usage of the idle master, % of a core': 100 * step.cores_at_rest,
    'Peak memory of the master, MiB': step.memory_bytes / 2 ** 20,
    "The longest pause of the master's event loop, ms": scaled(step.longest_pause_seconds.event_loop, 1000),
  }));
}

const workloads = new Map(Object.entries({ fill, failover, paper, ladder }));
const measure = workloads.get(positionals[0] ?? '');
if (measure === undefined) throw new Error(`Name a workload: ${[...workloads.keys()].join(', ')}`);
const results = await measure();
for (const figures of results) recordFigures(figures);
printTable(new Map([['mesoctl', results]]));
