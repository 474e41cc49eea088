// Builds the npm package mesoctl-client from src/sdk, which is also the source of `mesoctl/client`.
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { bundle } from './bundle.mjs';

const root = join(import.meta.dirname, '..');
export const CLIENT_DIST = join(root, 'clients/typescript/dist');
const RELATIVE_IMPORT = /(?:from |import ?\(?)['"](\.[^'"]*)\.js['"]/g;

/** Needs the SDK's declarations in dist/. Resolves with the bundled input files. */
export function buildClientPackage() {
  rmSync(CLIENT_DIST, { recursive: true, force: true });
  // The compiler emits a declaration for each module of the implementation, of which the public types use only some.
  const reachable = new Set(['sdk/index.d.ts']);
  for (const name of reachable) {
    const source = join(root, 'dist', name);
    cpSync(source, join(CLIENT_DIST, name));
    for (const [, path] of readFileSync(source, 'utf8').matchAll(RELATIVE_IMPORT))
      reachable.add(join(dirname(name), `${path}.d.ts`));
  }
  return bundle({ entries: [join(root, 'src/sdk/index.ts')], outdir: CLIENT_DIST });
}
