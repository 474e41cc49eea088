/** The Python that the library and the integrations require. It comes from conda-forge, so the tier needs `micromamba`. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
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
 * Mounts the installation where every user can read it, because the test cache may be in a home directory. The tier needs
 * `hasPrivateNetwork`, which makes the mount private to this process and its children.
 */
export async function mountPython(): Promise<{ readonly python: string; readonly unmount: () => void }> {
  const prefix = dirname(dirname(await installPython()));
  const target = mkdtempSync(join(tmpdir(), 'mesoctl-python-'));
  execFileSync('mount', ['--bind', '-o', 'ro', prefix, target]);
  const unmount = () => {
    execFileSync('umount', ['--lazy', target]);
    rmdirSync(target);
  };
  return { python: join(target, 'bin/python3'), unmount };
}
