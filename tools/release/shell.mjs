// Process and file helpers for the release scripts.
import {
  chmodSync,
  cpSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';

export const root = join(dirname(fileURLToPath(import.meta.url)), '../..');
const TIMEOUT_MS = 30 * 60_000;

/** An error that the user can fix, printed without a stack trace. */
export class ReleaseError extends Error {}

/** Runs a program and resolves with its stdout. */
export async function run(program, args, options = {}) {
  const env = { LC_ALL: 'C', TZ: 'UTC', ...options.env };
  const ran = await execa(program, args, { timeout: TIMEOUT_MS, reject: false, ...options, env });
  if (ran.failed) throw new ReleaseError(`${ran.shortMessage}\n${ran.stderr ?? ''}`);
  return ran.stdout;
}

export function readJson(path) {
  return JSON.parse(readFileSync(path, 'utf8'));
}

export function write(path, content) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

export function writeJson(path, value) {
  write(path, `${JSON.stringify(value, undefined, 2)}\n`);
}

export function copy(from, to, filter) {
  cpSync(from, to, { recursive: true, verbatimSymlinks: true, filter });
}

/** Returns the sorted relative paths of all regular files under `directory`. */
export function listFiles(directory) {
  const names = readdirSync(directory, { recursive: true });
  return names.filter((name) => lstatSync(join(directory, name), { throwIfNoEntry: false })?.isFile()).sort();
}

/** Normalizes the tree's timestamps and permissions, for reproducible builds. */
export function normalizeTree(directory, unixSeconds) {
  for (const name of ['', ...readdirSync(directory, { recursive: true })]) {
    const path = join(directory, name);
    const found = lstatSync(path);
    if (!found.isSymbolicLink()) chmodSync(path, found.isDirectory() || found.mode & 0o100 ? 0o755 : 0o644);
    lutimesSync(path, unixSeconds, unixSeconds);
  }
}
