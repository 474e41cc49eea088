// The three test commands: `npm test`, `npm run test:system` and `npm run test:long`. See USAGE, and CONTRIBUTING.md.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { availableParallelism, constants } from 'node:os';
import { isAbsolute, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { FLAKY_TESTS } from '../test/flaky-tests.mjs';
import { DEFAULT_TIERS, foldersOf, SYSTEM_TIERS, TIERS } from '../test/tiers.mjs';
import { findRemedies } from './test/prerequisites.mjs';
import { countResults } from './test/results.mjs';
import { runTiers } from './test/run-tiers.mjs';
import { isShippedRuntime, rerunOnShippedRuntime } from './test/shipped-runtime.mjs';
import { formatSummary } from './test/summary.mjs';
import { testFilesOf } from './test/tier-files.mjs';

const root = join(import.meta.dirname, '..');

const USAGE = `usage: npm test            [-- TIER|PATH... OPTIONS]   quick tests that need only the README's prerequisites
       npm run test:system [-- TIER|PATH... OPTIONS]   tests that need root, other programs or much time
       npm run test:long   [-- TIER|PATH... OPTIONS]   long forms of the tiers; hours in total

npm test runs on your Node. The other two commands run on the Node that the packages carry.

  PATH               runs the files whose path contains this text
  -t PATTERN         runs the tests whose name matches this regular expression
  --verbose          prints every test with its duration, and complete error messages
  --json FILE        writes all results to FILE
  --duration TIME    sets how long each soak test of test:long runs, such as 20m
  --new-seed         gives random tests a new seed, as test:long does, unless MESOCTL_SEED is set
  --no-build         uses dist/ as it is
  --list             lists the tiers and what they lack on this machine`;

const OPTIONS = {
  system: { type: 'boolean' },
  long: { type: 'boolean' },
  pattern: { type: 'string', short: 't' },
  verbose: { type: 'boolean' },
  json: { type: 'string' },
  duration: { type: 'string' },
  'no-build': { type: 'boolean' },
  'new-seed': { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
};

function exitWithUsage(message) {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function parseCommandLine() {
  try {
    const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
    return { values, positionals, pattern: values.pattern === undefined ? undefined : new RegExp(values.pattern) };
  } catch (error) {
    return exitWithUsage(error.message);
  }
}

/** Each word is the name of a tier, or else a part of a file path. */
function selectTiers(available, words) {
  const filters = words.filter((word) => !TIERS.some(({ name }) => name === word)).map(asFilter);
  const filesByTier = new Map(filters.length === 0 ? [] : TIERS.map((tier) => [tier, testFilesOf(tier)]));
  const paths = [...filesByTier.values()].flat();
  const unknown = filters.find((filter) => !paths.some((path) => path.includes(filter)));
  if (unknown !== undefined) exitWithUsage(`No tier or test file matches "${unknown}". ${describeTiers(available)}`);
  const named = TIERS.filter(({ name }) => words.includes(name));
  const foreign = named.find((tier) => !available.includes(tier));
  if (foreign !== undefined) exitWithUsage(`This command has no tier "${foreign.name}". ${describeTiers(available)}`);
  if (named.length > 0 || filters.length === 0) return { tiers: named.length > 0 ? named : available, filters };
  // Tiers without a matching file are left out, so that their missing prerequisites are not reported.
  const owners = filters.flatMap((filter) => {
    const matches = paths.filter((path) => path.includes(filter));
    // A path may name files of another command, such as `npm test -- test/web`. A file of two tiers runs in the first.
    const tiers = matches.map((path) => TIERS.find((tier) => filesByTier.get(tier).includes(path)));
    const own = tiers.filter(
      (tier) => available.includes(tier) || (available === DEFAULT_TIERS && tier.isSelectedByPath),
    );
    return own.length > 0 ? own : tiers;
  });
  return { tiers: [...new Set(owners)], filters };
}

/** Shells and editors complete a path with `./` or make it absolute. */
function asFilter(word) {
  return isAbsolute(word) || word.startsWith('./') ? relative(join(import.meta.dirname, '..'), word) : word;
}

function describeTiers(tiers) {
  return `The available tiers are ${tiers.map(({ name }) => name).join(', ')}.`;
}

function remediesFor({ needs = [], longNeeds = [] }) {
  return findRemedies(values.long ? [...needs, ...longNeeds] : needs);
}

/** A tier that cannot run is one skipped test. In CI it is a failed one, because CI must not pass by omission. */
function unavailableResult(tier) {
  const state = process.env.CI === 'true' ? 'failed' : 'skipped';
  const test = { name: `the ${tier.name} tier cannot run`, state, detail: remediesFor(tier).join('; ') };
  return { tier: tier.name, path: foldersOf(tier)[0], seconds: 0, cpuSeconds: 0, tests: [test] };
}

const { values, positionals, pattern } = parseCommandLine();
const available = values.long
  ? TIERS.filter(({ hasLongForm }) => hasLongForm)
  : values.system
    ? SYSTEM_TIERS
    : DEFAULT_TIERS;
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}
if (values.list) {
  for (const tier of available)
    console.log([`${tier.name.padEnd(14)}${tier.summary}`, ...remediesFor(tier)].join(`\n${' '.repeat(16)}first: `));
  process.exit(0);
}
if (values.duration !== undefined && !values.long) exitWithUsage('--duration applies only to npm run test:long.');
const { tiers, filters } = selectTiers(available, positionals);

if (available !== DEFAULT_TIERS && !isShippedRuntime()) process.exit(await rerunOnShippedRuntime());

const startedMs = performance.now();
// Node would parse these certificates at each of some thousand process starts, which takes longer than most commands.
delete process.env.NODE_EXTRA_CA_CERTS;
process.env.MESOCTL_TEST_RUNNER = '1';
// The files of `npm test` run few processes each, so it needs more workers than vitest.config.ts sets to keep the cores busy.
if (available === DEFAULT_TIERS) process.env.VITEST_MAX_WORKERS ??= String(Math.min(3 * availableParallelism(), 16));
if (values.long) process.env.MESOCTL_TEST_LONG = '1';
if (values.duration !== undefined) process.env.MESOCTL_TEST_DURATION = values.duration;
if (values.long || values['new-seed']) {
  process.env.MESOCTL_SEED ||= String(randomInt(2 ** 28));
  console.log(`To repeat the random tests of this run, set MESOCTL_SEED=${process.env.MESOCTL_SEED}.`);
}
if (!values['no-build']) {
  const build = spawnSync(process.execPath, ['tools/build.mjs'], { cwd: root, stdio: 'inherit' });
  if (build.status !== 0) process.exit(build.status ?? 1);
}

const runnable = tiers.filter((tier) => remediesFor(tier).length === 0);
const files = tiers.filter((tier) => !runnable.includes(tier)).map(unavailableResult);
for (const { tests } of files) console.log(`${tests[0].name}: ${tests[0].detail}`);
const options = {
  filters,
  pattern,
  isVerbose: values.verbose,
  showsNotes: available !== DEFAULT_TIERS,
  limitsLoad: available === SYSTEM_TIERS,
  flakyTests: FLAKY_TESTS,
};
let interruption;
// Long forms load the machine and report figures, so they run one tier at a time.
for (const batch of values.long ? runnable.map((tier) => [tier]) : [runnable].filter(({ length }) => length > 0)) {
  console.log(`Running ${batch.map(({ name }) => name).join(', ')} on Node ${process.versions.node}.`);
  const run = await runTiers(root, batch, options);
  files.push(...run.files);
  interruption = run.interruption;
  if (interruption !== undefined) break;
}

if (values.json !== undefined) writeFileSync(values.json, JSON.stringify(files));
const { passed, failed, skipped } = countResults(files);
if (passed + failed + skipped === 0 && interruption === undefined)
  exitWithUsage(
    pattern === undefined
      ? `No test of this command matches. ${describeTiers(available)}`
      : `No test in the selected files has a name that matches ${pattern}.`,
  );
console.log(`Finished in ${((performance.now() - startedMs) / 1000).toFixed(0)} s.`);
const summary = formatSummary(files, { isVerbose: values.verbose });
const status = interruption === undefined ? Number(failed > 0 || passed === 0) : 128 + constants.signals[interruption];
// Vitest can leave handles open, and sets an exit code for failures that the rerun has since cleared.
process.stdout.write(`${summary.join('\n')}\n`, () => process.exit(status));
