import { installFromPypi } from '../harness/pypi.js';

/** Resolves with the directory of the environment's programs. The Python library needs cloudpickle. */
export function install(): Promise<string> {
  return installFromPypi('snakemake', '9.27.2', 'snakemake-executor-plugin-cluster-sync==0.1.5', 'cloudpickle==3.1.3');
}
