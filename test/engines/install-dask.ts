/** Caches Dask from PyPI, and installs the integration as its README says. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { buildOnce } from '../clients/build-once.js';
import { installTools } from '../clients/python-library.js';
import { installFromPypi } from '../harness/pypi.js';
import { createVenv } from '../harness/python.js';

const PACKAGES = ['clients/python', 'integrations/dask'];

/** `python` has the integration and the library, and `workerPython` only Dask. `tools` is the folder of ruff and mypy. */
export async function install(): Promise<Readonly<Record<'python' | 'workerPython' | 'tools', string>>> {
  const workerPython = join(await installFromPypi('distributed', '2027.1.0', 'cryptography==51.0.1'), 'python');
  const directory = await buildOnce(
    'dask',
    ['test/engines/install-dask.ts', 'test/harness/python.ts', ...PACKAGES],
    async (cwd) => {
      const python = await createVenv(join(cwd, 'venv'));
      writeFileSync(join(await sitePackagesOf(python), 'dask.pth'), await sitePackagesOf(workerPython));
      const folders = PACKAGES.map((folder) => `./source/${folder}`);
      await execa(python, ['-m', 'pip', 'install', '--disable-pip-version-check', ...folders], { cwd });
    },
  );
  return { python: join(directory, 'venv/bin/python'), workerPython, tools: await installTools() };
}

async function sitePackagesOf(python: string): Promise<string> {
  return (await execa(python, ['-c', 'import sysconfig; print(sysconfig.get_path("purelib"))'])).stdout;
}
