// Builds the Go programs of the tests against the mesos-go library as Debian packages it, which needs no network.
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = dirname(fileURLToPath(import.meta.url));
const CACHE_DIR = join(here, '../../.cache/go-programs');
const GO_PATH = '/usr/share/gocode';
/** Without a go.mod file, the language version would be Go 1.21. */
const LANGUAGE = '-gcflags=-lang=go1.27';
export const BUILD_DEADLINE_MS = 300_000;

/** The names of the programs that this process has already built. */
const upToDate = new Set();

/**
 * Builds the program in the directory `sources` (default: `name` next to this file) and returns the path of the
 * executable. Executables stay in a cache folder, which concurrent workers can share because each update is a rename.
 */
export function buildGo(name, sources = join(here, name)) {
  const executable = join(CACHE_DIR, name);
  if (upToDate.has(name)) return executable;
  mkdirSync(CACHE_DIR, { recursive: true });
  const temporary = `${executable}.${randomUUID()}`;
  try {
    // Go skips linking if the output file is already up to date.
    if (existsSync(executable)) copyFileSync(executable, temporary);
    // With the lock, concurrent workers do not each compile mesos-go into Go's empty cache.
    const go = spawnSync('flock', [CACHE_DIR, 'go', 'build', LANGUAGE, '-o', temporary, '.'], {
      cwd: sources,
      env: { ...process.env, GO111MODULE: 'off', GOPATH: GO_PATH, GOFLAGS: '', CGO_ENABLED: '0' },
      encoding: 'utf8',
      timeout: BUILD_DEADLINE_MS,
    });
    if (go.status !== 0) throw new Error(`Cannot build the Go program ${name}: ${go.error?.message ?? go.stderr}`);
    renameSync(temporary, executable);
  } finally {
    rmSync(temporary, { force: true });
  }
  upToDate.add(name);
  return executable;
}
