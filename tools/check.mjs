// `npm run check [-- WORD...]`: runs all static checks concurrently, then fails if any did. Only src and examples are
// type-checked; type errors in tests surface when they run.
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const bin = (name) => join(root, 'node_modules/.bin', name);

// Slowest checks first. The linter also checks types, with the native compiler.
const PARTS = [
  ['dead code', bin('knip'), ['--no-progress']],
  ['types, typed lint, core purity', bin('oxlint'), ['src', 'examples', '--max-warnings', '0']],
  ['code that only tests use', bin('knip'), ['--production', '--no-progress']],
  ['import direction', bin('depcruise'), ['src', '--config', '.dependency-cruiser.cjs']],
  ['format and lint', bin('biome'), ['check', '--error-on-warnings', '.']],
  ['manual pages', process.execPath, ['--import', 'tsx', 'tools/gen-man.mjs', '--check']],
  ['table of task fields', process.execPath, ['--import', 'tsx', 'tools/gen-task-fields.mjs', '--check']],
  ['table of calls', process.execPath, ['--import', 'tsx', 'tools/gen-api-table.mjs', '--check']],
  ['Marathon reference', process.execPath, ['--import', 'tsx', 'tools/gen-marathon-page.mjs', '--check']],
  ['file reference', process.execPath, ['--import', 'tsx', 'tools/file-reference/generate.mjs', '--check']],
  ['OpenAPI description', process.execPath, ['--import', 'tsx', 'tools/gen-openapi.mjs', '--check']],
  ['generated code of the client libraries', process.execPath, ['tools/gen-clients.mjs', '--check']],
  ['generated wire types', process.execPath, ['tools/gen-wire.mjs', '--check']],
  ['tidy', process.execPath, ['tools/tidy.mjs']],
];

const words = process.argv.slice(2);
const due = PARTS.filter(([name]) => words.length === 0 || words.some((word) => name.includes(word)));
const failed = [];

/** Runs one check and buffers its output, so that concurrent checks do not interleave. */
function run([name, command, args]) {
  return new Promise((resolve) => {
    const started = performance.now();
    const child = spawn(command, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] });
    const output = [];
    child.stdout.on('data', (chunk) => output.push(chunk));
    child.stderr.on('data', (chunk) => output.push(chunk));
    child.once('error', (error) => output.push(Buffer.from(`${error.message}\n`)));
    child.once('close', (status) => {
      process.stdout.write(Buffer.concat(output));
      const seconds = ((performance.now() - started) / 1000).toFixed(1);
      console.log(`check: ${name}: ${status === 0 ? 'ok' : 'FAILED'} (${seconds} s)`);
      if (status !== 0) failed.push(name);
      resolve();
    });
  });
}

async function runDue() {
  for (let part = due.shift(); part !== undefined; part = due.shift()) await run(part);
}

await Promise.all(Array.from({ length: availableParallelism() }, runDue));
if (failed.length > 0) {
  console.error(`check: failed: ${failed.join(', ')}`);
  process.exit(1);
}
