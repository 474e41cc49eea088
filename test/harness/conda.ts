/** Installs programs from conda-forge into a cache that all test runs of this user share. The tier needs `micromamba`. */
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

export const TEST_CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'mesoctl-test');

/** $1 is the prefix and $2 the package. The marker is written last, so an interrupted installation is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
rm -rf "$1"
micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "$2"
touch "$1/.installed"`;

/** Installs a version, such as 3 or '20.19', of a package unless it is cached, and resolves with the directory of its programs. */
export async function installFromConda(name: string, version: number | string): Promise<string> {
  const prefix = join(TEST_CACHE, `${name}-${version}`);
  mkdirSync(TEST_CACHE, { recursive: true });
  // One lock covers all packages, because they share micromamba's package cache. The kernel releases it after a crash.
  await execa('flock', [join(TEST_CACHE, 'conda.lock'), 'sh', '-ec', INSTALL, 'sh', prefix, `${name}=${version}`]);
  return join(prefix, 'bin');
}
