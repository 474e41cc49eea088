/**
 * Compares the CPU time of the allocator benchmarks with that of another checkout. Short cases need many pairs.
 *
 *   npm run bench -- allocator-pairs CHECKOUT PAIRS [arguments of allocator.ts]
 *
 * Consecutive runs on a virtual machine differ by up to a third. Both builds therefore run at the same time on one core, so
 * that a change in the machine's speed affects them equally. V8's background threads are off, because their CPU time would
 * be charged to whichever case happens to be running. Requires `taskset`.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { projectRoot } from '../harness/process.mjs';
import { parseCount } from './compare.js';
import { printHeader, quantile } from './report.js';

const NODE_FLAGS = ['--single-threaded', '--max-old-space-size=8192', '--import', 'tsx'];
const RUN_TIMEOUT_MS = 3_600_000;

const [checkout, pairsText, ...benchmarkArgs] = process.argv.slice(2);
if (checkout === undefined || pairsText === undefined)
  throw new Error('usage: allocator-pairs.ts CHECKOUT PAIRS [arguments of allocator.ts]');
const pairs = parseCount('PAIRS', pairsText);

/** Runs the benchmark of the checkout at `cwd`. Returns the median CPU time of each case that reports one, in ms. */
async function measure(cwd: string): Promise<Map<string, number>> {
  const command = [process.execPath, ...NODE_FLAGS, 'test/bench/allocator.ts', ...benchmarkArgs];
  const { stdout } = await promisify(execFile)('taskset', ['-c', '0', ...command], { cwd, timeout: RUN_TIMEOUT_MS });
  const [header = [], ...rows] = (stdout.match(/^[a-z]+,.*/gm) ?? []).map((line) => line.split(','));
  const cpuColumn = header.indexOf('cpu_median_ms');
  const times = rows.map((row) => [row.slice(0, 4).join(' '), Number(row[cpuColumn])] as const);
  return new Map(times.filter(([, ms]) => ms > 0));
}

printHeader(`the allocator beside ${checkout}, ${pairs} pairs`);
const runs: Map<string, number>[][] = [];
while (runs.length < pairs) runs.push(await Promise.all([checkout, projectRoot].map(measure)));

console.log('| Case, agents, frameworks | Other checkout, ms | Ratio: median (quartiles) |\n|---|---|---|');
for (const name of runs[0]?.[0]?.keys() ?? []) {
  const otherMs = runs.map(([other]) => Number(other?.get(name)));
  const ratios = runs.map(([other, own]) => Number(own?.get(name)) / Number(other?.get(name)));
  const [median, low, high] = [0.5, 0.25, 0.75].map((q) => quantile(ratios, q).toFixed(2));
  console.log(`| ${name} | ${quantile(otherMs, 0.5).toFixed(2)} | ${median} (${low} to ${high}) |`);
}
