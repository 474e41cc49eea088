/** Installs programs from PyPI into a cache that all test runs of this user share. The tier needs `micromamba`. */
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from './conda.js';
import { CREATE_VENV, installPython, PYTHON_VERSION } from './python.js';

/** $1 is the environment, $2 the interpreter, and the rest are requirements. The marker is written last, so an interrupted installation is repeated. */
const INSTALL = `[ ! -e "$1/.installed" ] || exit 0
${CREATE_VENV}
create_venv "$2" "$1"
"$1/bin/pip" install --quiet --disable-pip-version-check "\${@:3}"
touch "$1/.installed"`;

/** Installs a package and further `NAME==VERSION` pins unless they are cached, and resolves with the directory of their programs. */
export async function installFromPypi(name: string, version: string, ...pins: readonly string[]): Promise<string> {
  const prefix = join(TEST_CACHE, [name, version, ...pins, 'python', PYTHON_VERSION].join('-').replaceAll('==', '-'));
  const args = [prefix, await installPython(), `${name}==${version}`, ...pins];
  await execa('flock', [`${prefix}.lock`, 'bash', '-ec', INSTALL, 'bash', ...args]);
  return join(prefix, 'bin');
}
