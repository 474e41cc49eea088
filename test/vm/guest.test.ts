/**
 * Boots one QEMU guest with a pure cgroup v2 tree, runs guest-suite.mjs in it, and reports each of its cases as a test.
 * The guest runs only the selected cases: `npm run test:system -- guest -t 'resize:'`.
 */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa, type ResultPromise } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bundle } from '../../tools/bundle.mjs';
import { projectRoot, until } from '../harness/process.mjs';
import { type CaseResult, parseResult } from './case-runner.mjs';

const here = import.meta.dirname;
const SUITE = join(here, 'guest-suite.mjs');
/** This limit only detects a hung guest. Each case has a shorter deadline inside the guest. */
const GUEST_TIMEOUT_MS = 3_600_000;

// The guest is too slow to compile TypeScript. The suite imports this bundle even when it only lists its cases.
await bundle({ entries: [join(here, 'product.ts')], outdir: join(projectRoot, 'dist/test/vm'), outbase: here });
const names = (await execa(process.execPath, [SUITE, '--list'])).stdout.split('\n');

const results = new Map<string, CaseResult & { readonly output: string }>();
let selectedNames: readonly string[] = [];
let guest: ResultPromise<{ reject: false; all: true; buffer: false }> | undefined;
let hasExited = false;
/** The output of the guest since its last result line. */
let output = '';

function onLine(line: string): void {
  const result = parseResult(line);
  if (result === undefined) {
    output += `${line}\n`;
    return;
  }
  results.set(result.name, { ...result, output });
  output = '';
}

// biome-ignore lint/correctness/noEmptyPattern: vitest requires a destructuring pattern as the first parameter
beforeAll(({}, file) => {
  selectedNames = file.tasks.filter(({ mode }) => mode === 'run').map(({ name }) => name);
  // The guest has a port for each stream. One stream keeps the output of a case ahead of its result line.
  const command = ['sh', '-c', 'exec "$@" 2>&1', 'sh', process.execPath, SUITE, ...selectedNames];
  guest = execa(join(here, 'guest.sh'), ['-t', String(GUEST_TIMEOUT_MS / 1000), '--', ...command], {
    cwd: projectRoot,
    env: { MESOCTL_TEST_POLL_MS: '200' },
    reject: false,
    all: true,
    buffer: false,
  });
  createInterface({ input: guest.all })
    .on('line', onLine)
    .on('close', () => {
      hasExited = true;
    });
});

afterAll(async () => {
  const isComplete = selectedNames.every((name) => results.has(name));
  if (!isComplete) guest?.kill();
  const exit = await guest;
  if (isComplete) expect(exit?.exitCode, `The teardown in the guest failed:\n${output}`).toBe(0);
}, GUEST_TIMEOUT_MS);

for (const name of names)
  test(name, { timeout: GUEST_TIMEOUT_MS }, async ({ annotate }) => {
    const options = { deadlineMs: GUEST_TIMEOUT_MS, pollMs: 200 };
    await until('the guest reports the case', () => results.has(name) || hasExited, options);
    const result = results.get(name);
    if (result === undefined) throw new Error(`The guest exited before it reported this case:\n${output}`);
    if (result.error !== undefined) throw new Error(`${result.error}\n--- output of the guest\n${result.output}`);
    if (result.note !== undefined) await annotate(result.note);
  });
