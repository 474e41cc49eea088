/** Caches the programs that the scripts use. The engines have the versions with which 0.4.0 was released. */
import { join } from 'node:path';
import { installFromConda } from '../harness/conda.js';
import { installFromPypi } from '../harness/pypi.js';

export async function install() {
  return {
    traefik: join(await installFromConda('traefik', 3), 'traefik'),
    variables: {
      DASK_PYTHON: join(await installFromPypi('distributed', '2026.11.0', 'cryptography==50.0.2'), 'python'),
      POOL_PYTHON: join(await installFromPypi('cloudpickle', '3.1.3'), 'python'),
      PYSPARK_PYTHON: join(await installFromPypi('pyspark', '4.3.0'), 'python'),
    },
  };
}
