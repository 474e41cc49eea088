/** Installs programs from PyPI into a cache that all test runs of this user share. The tier needs `python3-venv`. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from './conda.js';

/** $1 is the environment and the rest are requirements. The marker is written last, so an interrupted installation is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
/usr/bin/python3 -m venv --clear "$1"
"$1/bin/pip" install --quiet --disable-pip-version-check "\${@:2}"
touch "$1/.installed"`;

/** Installs a package and further `NAME==VERSION` pins unless they are cached, and resolves with the directory of their programs. */
export async function installFromPypi(name: string, version: string, ...pins: readonly string[]): Promise<string> {
  const prefix = join(TEST_CACHE, [name, version, ...pins].join('-').replaceAll('==', '-'));
  mkdirSync(TEST_CACHE, { recursive: true });
  await execa('flock', [`${prefix}.lock`, 'bash', '-ec', INSTALL, 'bash', prefix, `${name}==${version}`, ...pins]);
  return join(prefix, 'bin');
}
