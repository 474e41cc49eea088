/** Caches Python, and the dependency of the Python library. */
import { join } from 'node:path';
import { installFromPypi } from '../harness/pypi.js';
import { copyPython, PYTHON_VERSION } from '../harness/python.js';
import type { Lab } from './harness/lab.js';

/** Resolves with the folder of the package cloudpickle. */
export async function install(): Promise<string> {
  const programs = await installFromPypi('cloudpickle', '3.1.3');
  return join(programs, `../lib/python${PYTHON_VERSION}/site-packages/cloudpickle`);
}

/** Makes the required Python the `python3` of every machine and user, and resolves with its path. */
export async function providePython(lab: Lab): Promise<string> {
  const python = await copyPython(join(lab.scratchDir, 'python'));
  lab.install(python);
  return python;
}
