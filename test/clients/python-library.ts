/** Builds the wheel of the Python library, and installs it into a virtual environment. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { installPython } from '../harness/python.js';
import { buildOnce } from './build-once.js';
import type { Programs } from './libraries.js';

const BUILD_FILES = ['test/clients/python-library.ts', 'test/harness/python.ts'];
const REQUIREMENTS = 'clients/python/requirements-dev.txt';
const PIP_INSTALL = ['install', '--quiet', '--no-compile', '--disable-pip-version-check'];

/** Resolves with the folder of the development tools' programs. */
export async function installTools(): Promise<string> {
  const directory = await buildOnce('python-tools', [...BUILD_FILES, REQUIREMENTS], async (cwd) => {
    await execa(await installPython(), ['-m', 'venv', 'venv'], { cwd });
    await execa(join(cwd, 'venv/bin/pip'), [...PIP_INSTALL, '-r', join(cwd, 'source', REQUIREMENTS)]);
  });
  return join(directory, 'venv/bin');
}

/** Creates a virtual environment with only `requirement`, and resolves with its interpreter. */
export async function createEnvironment(folder: string, requirement: string): Promise<string> {
  const [tools, python] = [await installTools(), join(folder, 'bin/python')];
  await execa(join(tools, 'python'), ['-m', 'venv', '--without-pip', folder]);
  await execa(join(tools, 'pip'), ['--python', python, ...PIP_INSTALL, requirement]);
  return python;
}

/** `python` has the wheel installed, and `source` is a copy of the files that it was built from. */
export async function install(): Promise<Programs & { readonly python: string; readonly source: string }> {
  const tools = await installTools();
  const directory = await buildOnce('python', [...BUILD_FILES, 'clients/python', 'examples/python'], async (cwd) => {
    const args = ['--wheel', '--no-isolation', '--outdir', 'dist', 'source/clients/python'];
    await execa(join(tools, 'pyproject-build'), args, { cwd });
    await createEnvironment(join(cwd, 'venv'), join(cwd, 'dist', ...readdirSync(join(cwd, 'dist'))));
  });
  const [python, source] = [join(directory, 'venv/bin/python'), join(directory, 'source')];
  return {
    python,
    source,
    conformance: [python, join(source, 'clients/python/tests/conformance.py')],
    example: [python, join(source, 'examples/python/run_tasks.py')],
    crawler: [python, join(source, 'examples/python/crawler.py')],
    executor: [python, join(source, 'examples/python/shell_executor.py')],
    ticker: [python, join(source, 'examples/python/ticker.py')],
  };
}
