// Packs mesoctl-client, the npm package of the TypeScript library. `npm run build` has built its files.
import { join } from 'node:path';
import { describeBundled, writeLicences } from './components.mjs';
import { copy, normalizeTree, readJson, root, run, writeJson } from './shell.mjs';

export async function makeClientPackage({ out, scratch, unixSeconds, version }) {
  const [source, tree] = [join(root, 'clients/typescript'), join(scratch, 'client')];
  for (const name of ['dist', 'LICENSE', 'README.md']) copy(join(source, name), join(tree, name));
  writeJson(join(tree, 'package.json'), { ...readJson(join(source, 'package.json')), version });
  const heading = 'Third-party software included in mesoctl-client.';
  writeLicences(join(tree, 'THIRD-PARTY-LICENSES'), heading, describeBundled(join(source, 'dist')));
  normalizeTree(tree, unixSeconds);
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', out], { cwd: tree });
}
