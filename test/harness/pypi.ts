/** Installs programs from PyPI into a cache that all test runs of this user share. The tier needs `python3-venv`. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from './conda.js';

/** $1 is the environment and $2 the requirement. The marker is written last, so an interrupted installation is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
python3 -m venv --clear "$1"
"$1/bin/pip" install --quiet --disable-pip-version-check "$2"
touch "$1/.installed"`;

/** Installs one version of a package unless it is cached, and resolves with the directory of its programs. */
export async function installFromPypi(name: string, version: string): Promise<string> {
  const prefix = join(TEST_CACHE, `${name}-${version}`);
  mkdirSync(TEST_CACHE, { recursive: true });
  await execa('flock', [`${prefix}.lock`, 'sh', '-ec', INSTALL, 'sh', prefix, `${name}==${version}`]);
  return join(prefix, 'bin');
}
