/**
 * The sharing experiment of the Mesos paper: Spark, Dask, Open MPI and a framework of short tasks share five agents under
 * three policies. The engines are real, but their tasks sleep. sharing/experiment.ts defines the workloads.
 *
 *   npm run bench -- sharing [--runs 3] [--only PATTERN] [--parallel 1] [--shrink 1] [--out .cache/sharing]
 *
 * Each trial, such as `bursts-lending-2`, has its own cluster and network, and is saved in `--out`. Saved trials are not
 * repeated, and `--only` selects among the others. The tables cover the saved trials, and each workload's chart shows those
 * of median duration. `--shrink` divides the task counts and arrival times; give it another `--out`.
 *
 * Requires what the tier `engines` needs. One run takes about 20 minutes.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { UNSHARE_ARGS } from '../../tools/test/private-network-pool.mjs';
import { parseCount, printTable } from './compare.js';
import { printHeader } from './report.js';
import { drawChart } from './sharing/chart.js';
import { ARMS, type Arm, durationOf, figuresOf, type Trial, WORKLOADS } from './sharing/experiment.js';
import { installDrivers, runTrial } from './sharing/trial.js';

/** Keeps parallel trials from starting their clusters and workers at the same time. */
const STAGGER_MS = 75_000;

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
    parallel: { type: 'string', default: '1' },
    shrink: { type: 'string', default: '1' },
    out: { type: 'string', default: '.cache/sharing' },
  },
});
const shrink = parseCount('--shrink', values.shrink);
const parallel = parseCount('--parallel', values.parallel);
const runs = Array.from({ length: parseCount('--runs', values.runs) }, (_, i) => i + 1);
const arms = Object.keys(ARMS) as Arm[];
const plan = Object.entries(WORKLOADS).flatMap(([workload, submissions]) =>
  runs.flatMap((run) => arms.map((arm) => ({ workload, submissions, arm, name: `${workload}-${arm}-${run}` }))),
);
const pathOf = (name: string) => join(values.out, `${name}.json`);

/** Runs this script again for each missing trial, in new namespaces. */
async function runMissingTrials(): Promise<void> {
  const missing = plan.filter(({ name }) => new RegExp(values.only).test(name) && !existsSync(pathOf(name)));
  if (missing.length > 0) await installDrivers();
  const args = [...UNSHARE_ARGS, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const queue = missing.values();
  const work = async (_: unknown, index: number) => {
    await sleep(index * STAGGER_MS);
    for (const { name } of queue) {
      const env = { MESOCTL_TEST_PRIVATE_NETWORK: '1', SHARING_TRIAL: name };
      const { failed } = await execa('unshare', args, { env, stdio: 'inherit', reject: false });
      console.log(`# ${name} ${failed ? 'failed' : 'is saved'}`);
      if (failed) process.exitCode = 1;
    }
  };
  await Promise.all(missing.slice(0, parallel).map(work));
}

function summarize(workload: string): void {
  const columns = arms.flatMap((arm) => {
    const paths = plan.filter((one) => one.workload === workload && one.arm === arm).map(({ name }) => pathOf(name));
    const trials = paths.filter(existsSync).map((path): Trial => JSON.parse(readFileSync(path, 'utf8')));
    const median = trials.sort((a, b) => durationOf(a) - durationOf(b))[Math.floor(trials.length / 2)];
    return median === undefined ? [] : [{ title: ARMS[arm].title, trials, median }];
  });
  if (columns.length === 0) return;
  const chart = join(values.out, `${workload}.svg`);
  writeFileSync(chart, drawChart(new Map(columns.map(({ median, title }) => [title, median]))));
  console.log(`\n# ${workload}, drawn in ${chart}`);
  printTable(new Map(columns.map(({ title, trials }) => [`${title} (n=${trials.length})`, trials.map(figuresOf)])));
}

const own = plan.find(({ name }) => name === process.env.SHARING_TRIAL);
if (own === undefined) {
  printHeader('four engines share a cluster, and their tasks sleep');
  mkdirSync(values.out, { recursive: true });
  await runMissingTrials();
  for (const workload of Object.keys(WORKLOADS)) summarize(workload);
} else {
  const divide = (value: number) => Math.ceil(value / shrink);
  const workload = own.submissions.map(({ at, engine, tasks }) => ({ engine, at: divide(at), tasks: divide(tasks) }));
  writeFileSync(pathOf(own.name), JSON.stringify(await runTrial(own.arm, workload)));
}
