/** Compiles a fuzz target of the supervisor into a directory, and runs it. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import type { SourceChange } from '../../harness/planted.js';
import { compileSanitized } from '../../harness/sanitized-build.js';
import type { SupervisorTarget } from './targets.js';

/** MAX_INPUT_BYTES of fuzz.h. */
const MAX_INPUT_BYTES = 4096;
/** An input that takes this long is reported as a hang. */
const INPUT_TIMEOUT_SECONDS = 60;

export interface FuzzerRun {
  readonly hasPassed: boolean;
  /** The input that failed. libFuzzer stops at the first. */
  readonly finding: Buffer | undefined;
  readonly log: string;
}

/** Writes the program `fuzzer` and the folder `seeds` into `directory`. */
export async function buildFuzzer(
  { name, seeds }: SupervisorTarget,
  directory: string,
  changes: readonly SourceChange[] = [],
): Promise<void> {
  mkdirSync(join(directory, 'seeds'));
  for (const [index, seed] of seeds.entries()) writeFileSync(join(directory, 'seeds', String(index)), seed);
  const source = join(import.meta.dirname, `${name}-fuzzer.c`);
  await compileSanitized(['-fsanitize=fuzzer', '-o', join(directory, 'fuzzer'), source], changes);
}

/** Runs the fuzzer of `directory`. `args` are options of libFuzzer, and then files to replay or folders to fuzz from. */
export async function runFuzzer(directory: string, args: readonly string[], signal: AbortSignal): Promise<FuzzerRun> {
  const options = [`-max_len=${MAX_INPUT_BYTES}`, `-timeout=${INPUT_TIMEOUT_SECONDS}`];
  // Log rotation on a disk would allow only a few hundred inputs a second.
  const memory = mkdtempSync('/dev/shm/mesoctl-fuzz-');
  const { failed, stderr } = await execa(join(directory, 'fuzzer'), [...options, ...args], {
    cwd: directory,
    env: { TMPDIR: memory },
    cancelSignal: signal,
    reject: false,
  });
  rmSync(memory, { recursive: true });
  const finding = readdirSync(directory).find((file) => /^(crash|leak|oom|timeout)-/.test(file));
  return {
    hasPassed: !failed,
    finding: finding === undefined ? undefined : readFileSync(join(directory, finding)),
    log: stderr.replace(/^(#\d+\s+(NEW|REDUCE|pulse)|\s+NEW_FUNC|".*# Uses:).*\n/gm, ''),
  };
}
