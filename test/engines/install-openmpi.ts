/** Installs Open MPI 5 from conda-forge, and gang-mpirun into a virtual environment outside the checkout. */
import { join } from 'node:path';
import { buildOnce } from '../clients/build-once.js';
import { createEnvironment, installTools } from '../clients/python-library.js';
import { installFromConda } from '../harness/conda.js';

const PACKAGE = 'integrations/openmpi';

/** Resolves with the folders of the programs. */
export async function install(): Promise<Readonly<Record<'launcher' | 'openMpi5' | 'tools', string>>> {
  const directory = await buildOnce('openmpi', ['test/engines/install-openmpi.ts', PACKAGE], (cwd) =>
    createEnvironment(join(cwd, 'venv'), join(cwd, 'source', PACKAGE)),
  );
  return {
    launcher: join(directory, 'venv/bin'),
    openMpi5: await installFromConda('openmpi', 5),
    tools: await installTools(),
  };
}
