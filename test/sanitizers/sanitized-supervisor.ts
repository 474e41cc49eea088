/**
 * Builds the supervisor with sanitizers, puts it in place of the static one, and reads its reports. The product needs no
 * option for that, because each test file has a mount namespace in which a tmpfs covers the supervisor's folder.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { getSupervisorPath } from '../../src/runtime/supervisor-path.js';
import type { SourceChange } from '../harness/planted.js';
import { projectRoot } from '../harness/process.mjs';
import { compileSanitized, SUPERVISOR_SOURCES } from '../harness/sanitized-build.js';

const SUPERVISOR = getSupervisorPath();
const FOLDER = dirname(SUPERVISOR);
/** A u32 with the length of the text, and then the text. Any user who can run the supervisor can reach this path. */
const REPORTS_FILE = join(FOLDER, 'sanitizer-reports');
const REPORTS_BYTES = 1 << 16;
const CHANNEL_SOURCE = join(import.meta.dirname, 'report-channel.c');
/** A line of a stack trace, with an address in the supervisor itself. */
const FRAME = /^( +#\d+) 0x0{6}(\w{6}) .*$/gm;

/** Compiles the supervisor unless it is cached, and resolves with its path. The next build of dist/ empties the cache. */
export async function install(changes: readonly SourceChange[] = []): Promise<string> {
  const args = [
    ...[`-DREPORTS_FILE=${JSON.stringify(REPORTS_FILE)}`, `-DREPORTS_BYTES=${REPORTS_BYTES}`, CHANNEL_SOURCE],
    ...['-no-pie', '-Wl,--wrap=sigprocmask,--wrap=_ZN11__sanitizer8RawWriteEPKc'],
    ...globSync('**/*.c', { cwd: SUPERVISOR_SOURCES }).sort(),
  ];
  const hash = createHash('sha256').update(JSON.stringify([args, changes]));
  for (const path of [CHANNEL_SOURCE, ...globSync(join(SUPERVISOR_SOURCES, '**/*.*')).sort()])
    hash.update(readFileSync(path));
  const path = join(projectRoot, 'dist/test/supervisors', hash.digest('hex'));
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  await compileSanitized([...args, '-o', `${path}.${process.pid}`], changes);
  renameSync(`${path}.${process.pid}`, path);
  return path;
}

/** Covers the supervisor's folder with a copy that also has an empty file for reports. */
export function mountFolder(): void {
  assert.equal(process.env.MESOCTL_TEST_PRIVATE_NETWORK, '1', "Refusing to hide the checkout's own supervisor");
  const [program, systemCalls] = [SUPERVISOR, join(FOLDER, 'system-calls.json')].map((path) => readFileSync(path));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'sanitized-supervisor', FOLDER]);
  writeFileSync(join(FOLDER, 'system-calls.json'), systemCalls);
  process.env.MESOCTL_TEST_STATIC_SUPERVISOR = `${SUPERVISOR}.static`;
  writeFileSync(process.env.MESOCTL_TEST_STATIC_SUPERVISOR, program, { mode: 0o755 });
  writeFileSync(REPORTS_FILE, Buffer.alloc(REPORTS_BYTES));
  chmodSync(REPORTS_FILE, 0o666);
}

/** Makes `path` the supervisor of this test file. Call `mountFolder` first. */
export function replaceSupervisor(path: string): void {
  assert(existsSync(REPORTS_FILE), "Refusing to replace the checkout's own supervisor");
  rmSync(SUPERVISOR, { force: true });
  copyFileSync(path, SUPERVISOR);
}

/** Throws what the sanitizers have reported since the last call, if anything. */
export function assertNoReports(): void {
  const bytes = readFileSync(REPORTS_FILE);
  const length = bytes.readUInt32LE(0);
  if (length === 0) return;
  writeFileSync(REPORTS_FILE, Buffer.alloc(4), { flag: 'r+' });
  const text = bytes
    .toString('utf8', 4, 4 + length)
    .replace(FRAME, (_, number, address) => `${number} ${symbolize(address)}`);
  // The map of shadow bytes would displace the stack traces from the summary.
  throw new Error(
    `The sanitizers report an error in the supervisor:\n${text.replace(/^Shadow bytes.*?ABORTING$/gms, '')}`,
  );
}

function symbolize(address: string): string {
  const args = ['--pretty-print', '--basenames', `--obj=${SUPERVISOR}`, `0x${address}`];
  return execFileSync('llvm-symbolizer-22', args, { encoding: 'utf8' }).trim().replaceAll('\n', '');
}
