/**
 * Measures docs/explanations/performance.md on this machine with one build, and writes its tables.
 *
 *   npm run bench -- page [SECTION...] [--build deb] [--baseline BUILD] [--results DIR] [--again] [--quick]
 *
 * SECTION     A name from page/sections.ts. The default is all of them.
 * --build     The build to measure (see builds.ts).
 * --baseline  Also measures this build, taking turns, and prints the ratios. Its figures do not go into the page.
 * --results   The directory of finished runs (default: in the test cache). Repeating the command continues after them, as
 *             long as the machine and the builds are the same.
 * --again     Repeats finished runs.
 * --quick     Runs each benchmark in its shortest form, and prints the tables instead of writing them. It shows what the machine lacks.
 *
 * It needs root and the programs that README.md lists. A section that fails keeps its table, and the exit status is then 1.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import { assertPresent } from '../../src/base/assert.js';
import { getErrorMessage } from '../../src/base/error.js';
import { TEST_CACHE } from '../harness/conda.js';
import { projectRoot } from '../harness/process.mjs';
import { describeBuild, installBuild } from './builds.js';
import { binPathOf } from './compare.js';
import { SAMPLES_FILE, type Sample } from './figures.js';
import { type Run, SECTIONS, type Section } from './page/sections.js';
import {
  BASELINE,
  compareWithBaseline,
  formatRatios,
  formatRegion,
  type Ratio,
  type RunResult,
  replaceRegion,
  SUBJECT,
} from './page/tables.js';
import { describeMachine } from './report.js';

const PAGE = join(projectRoot, 'docs/explanations/performance.md');

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    build: { type: 'string', default: 'deb' },
    baseline: { type: 'string' },
    results: { type: 'string', default: join(TEST_CACHE, 'bench-results') },
    again: { type: 'boolean' },
    quick: { type: 'boolean' },
  },
});
const names = positionals.length > 0 ? positionals : Object.keys(SECTIONS);
const unknown = names.find((name) => !Object.hasOwn(SECTIONS, name));
if (unknown !== undefined) throw new Error(`unknown section '${unknown}': use ${Object.keys(SECTIONS).join(', ')}`);
if (values.baseline === values.build) throw new Error('--baseline must name another build than --build');

/** The system under which each build appears in the results. */
const systems = new Map([[values.build, SUBJECT]]);
if (values.baseline !== undefined) systems.set(values.baseline, BASELINE);
const machine = describeMachine();
const conditions = { machine, builds: [...systems.keys()].map(describeBuild) };

// An exit, unlike a fatal signal, removes the installed builds.
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => process.exit(128 + constants.signals[signal]));

/** Runs a benchmark unless its samples are stored. With `build`, the test harness starts that build as `mesoctl`. */
async function runBenchmark(line: string, build?: string): Promise<Sample[]> {
  const key = createHash('sha256')
    .update(JSON.stringify([conditions, line, build]))
    .digest('hex');
  const path = resolve(values.results, `${line.split(' ')[0]}-${key.slice(0, 12)}.jsonl`);
  if (values.again || !existsSync(path)) {
    const node = build === undefined ? process.execPath : (await installBuild(build)).node;
    const partial = `${path}.partial`;
    const env = {
      [SAMPLES_FILE]: partial,
      ...(build && { MESOCTL_TEST_BIN: await binPathOf(build), PATH: `${dirname(node)}:${process.env.PATH}` }),
    };
    console.log(`\n## ${line}${build === undefined ? '' : `, with ${build}`}`);
    writeFileSync(partial, '');
    const options = { cwd: projectRoot, env, stdio: 'inherit', reject: false } as const;
    const { failed } = await execa(node, ['tools/bench.mjs', ...line.split(' ')], options);
    // A baseline may be too slow to finish a workload. Its figures until then are still compared.
    const isBaseline = build !== undefined && build === values.baseline;
    if (failed && !isBaseline) throw new Error(`\`${line}\` failed: see its output above`);
    if (readFileSync(partial).length === 0) throw new Error(`\`${line}\` recorded no figures`);
    if (failed) console.log(`# ${build} did not finish \`${line}\`, so some of its figures are missing or partial`);
    renameSync(partial, path);
  }
  const lines = readFileSync(path, 'utf8').trim().split('\n');
  return lines.map((one) => JSON.parse(one) as Sample);
}

async function measureRun({ peers, usesSources, withoutPeer }: Section, run: Run): Promise<RunResult> {
  const { column } = run;
  const line = values.quick ? run.quick : run.line;
  if (usesSources) return { line, column, samples: await runBenchmark(line) };
  if (peers !== undefined) {
    const lineWith = (builds: Iterable<string>) => `${line} --systems ${[...builds, ...peers].join()}`;
    const samples = (await runBenchmark(lineWith(systems.keys()))).map(({ figures, system }) => ({
      system: systems.get(system) ?? system,
      figures,
    }));
    return { line: lineWith([values.build]), column, samples };
  }
  const samples = await runBenchmark(line, values.build);
  if (values.baseline !== undefined) {
    const others = await runBenchmark(withoutPeer === undefined ? line : `${line} ${withoutPeer}`, values.baseline);
    samples.push(...others.filter(({ system }) => system === SUBJECT).map((one) => ({ ...one, system: BASELINE })));
  }
  return { line, column, samples };
}

async function measureSection(section: Section): Promise<RunResult[]> {
  if (!section.isConcurrent) return Array.fromAsync(section.runs, (run) => measureRun(section, run));
  const results = section.runs.map((run) => measureRun(section, run));
  // After a failure, the other runs must end before the next section starts.
  await Promise.allSettled(results);
  return Promise.all(results);
}

mkdirSync(values.results, { recursive: true });
for (const build of systems.keys()) await installBuild(build);
const ratios: Ratio[] = [];
const outcomes: string[] = [];
for (const name of names) {
  const section = assertPresent(SECTIONS[name], 'the section exists');
  const startedMs = performance.now();
  try {
    const results = await measureSection(section);
    const build = section.usesSources ? describeBuild('mesoctl') : (conditions.builds[0] ?? '');
    const region = formatRegion(results, build, machine);
    const page = replaceRegion(readFileSync(PAGE, 'utf8'), name, region);
    if (values.quick) console.log(`\n${region}`);
    else writeFileSync(PAGE, page);
    ratios.push(...compareWithBaseline(results).map((ratio) => ({ ...ratio, label: `${name}: ${ratio.label}` })));
    outcomes.push(`${name}: ${((performance.now() - startedMs) / 60_000).toFixed(1)} min`);
  } catch (error) {
    outcomes.push(`${name}: FAILED: ${getErrorMessage(error)}`);
    process.exitCode = 1;
  }
}
if (ratios.length > 0) console.log(`\nThe ratio of ${conditions.builds.join(' to ')}:\n\n${formatRatios(ratios)}`);
console.log(`\n${outcomes.join('\n')}`);
