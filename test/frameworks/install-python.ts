/** Caches the Python frameworks from PyPI, each with an interpreter from conda-forge. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from '../harness/conda.js';

const PIP_INSTALL = 'bin/python -m pip install --quiet --no-deps --no-compile';

/** Returns the prefix of an environment with `packages`, in which `script` has run. A change of either makes a new one. */
async function createEnvironment(name: string, packages: string, script: string): Promise<string> {
  const digest = createHash('sha256').update(packages).update(script).digest('hex');
  const prefix = join(TEST_CACHE, `${name}-${digest.slice(0, 8)}`);
  // The marker is written last, so an interrupted installation is repeated.
  const steps = `[ ! -e "$1/.installed" ] || exit 0
rm -rf "$1"
flock conda.lock micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge ${packages}
cd "$1"
${script}
touch .installed`;
  mkdirSync(TEST_CACHE, { recursive: true });
  await execa('flock', [`${prefix}.lock`, 'sh', '-ec', steps, 'sh', prefix], { cwd: TEST_CACHE });
  return prefix;
}

/** Installs Toil, task_processing and avmesos. PyMesos needs Python 3.10 or earlier. */
export function installHttpFrameworks(): Promise<string> {
  const pins = readFileSync(join(import.meta.dirname, 'python/requirements.txt'), 'utf8').match(/^\S+==\S+$/gm) ?? [];
  const script = `CFLAGS=-O0 ${PIP_INSTALL} --no-build-isolation ${pins.join(' ')}`;
  return createEnvironment('toil', 'python=3.10.22 setuptools=84.0.0 pip', script);
}

/** Installs libmesos' Python driver. It is an egg, which pip cannot install, and is linked against OpenSSL 1.0. */
export function installLibmesos(): Promise<string> {
  return createEnvironment(
    'libmesos',
    'python=2.7.15 setuptools=44.0.0 pip=20.1.1 openssl=1.0.2u libcurl=7.64.0',
    `${PIP_INSTALL} protobuf==3.17.3 six==1.17.0
bin/python -m easy_install --quiet --no-deps --always-unzip mesos.scheduler==1.11.0 mesos.interface==1.11.0`,
  );
}

export async function install(): Promise<void> {
  await installHttpFrameworks();
  await installLibmesos();
}
