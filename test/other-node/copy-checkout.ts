/** A private copy of this checkout, for tests that must not change the files that concurrent tests use. */
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectRoot } from '../harness/process.mjs';

/** Copies the working tree and its build into `directory`, without .git. Each package of node_modules is a symlink. */
export async function copyCheckout(directory: string): Promise<void> {
  const copy = async (folder: string, excluded: readonly string[]) => {
    const names = readdirSync(join(projectRoot, folder)).filter((name) => !excluded.includes(name));
    mkdirSync(join(directory, folder), { recursive: true });
    await execa('cp', ['-a', '--', ...names, join(directory, folder)], { cwd: join(projectRoot, folder) });
  };
  // Concurrent tests create and delete files in .cache, dist/test, dist/.code-cache and the hidden folders of node_modules.
  await copy('.', ['.git', '.cache', 'coverage', 'dist', 'node_modules', 'release']);
  await copy('dist', ['test', '.code-cache']);
  mkdirSync(join(directory, 'node_modules'));
  for (const name of readdirSync(join(projectRoot, 'node_modules')))
    if (name === '.bin' || !name.startsWith('.'))
      symlinkSync(join(projectRoot, 'node_modules', name), join(directory, 'node_modules', name));
}
