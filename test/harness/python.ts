/** The Python that the library and the integrations require. It comes from conda-forge, so the tier needs `micromamba`. */
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { installFromConda } from './conda.js';

export const PYTHON_VERSION = '3.15';

/**
 * Creates the virtual environment $2 with the interpreter $1 and further options of `venv`. It refers to the interpreter
 * only by a relative link, so it also works through another mount of the test cache.
 */
export const CREATE_VENV = `create_venv() {
  "$1" -m venv --clear "\${@:2}"
  ln -sfr "$1" "$2/bin/python3"
  sed -i '/^home =/d' "$2/pyvenv.cfg"
}`;

/** Resolves with the path of the interpreter. */
export async function installPython(): Promise<string> {
  return join(await installFromConda('python', PYTHON_VERSION), 'python3');
}

/** Creates a virtual environment without pip, and resolves with its interpreter. */
export async function createVenv(folder: string): Promise<string> {
  await execa('bash', [
    '-ec',
    `${CREATE_VENV}; create_venv "$@"`,
    'bash',
    await installPython(),
    folder,
    '--without-pip',
  ]);
  return join(folder, 'bin/python');
}

/**
 * Copies the installation to a new folder, and resolves with the interpreter there. Tasks of other users need a copy,
 * because the test cache may be in a home directory.
 */
export async function copyPython(folder: string): Promise<string> {
  const prefix = dirname(dirname(await installPython()));
  mkdirSync(folder);
  await execa('cp', ['-a', join(prefix, 'bin'), join(prefix, 'lib'), folder]);
  return join(folder, 'bin/python3');
}
