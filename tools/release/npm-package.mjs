// Builds the npm package, which uses the user's Node and includes the SDK types and the supervisors of all
// architectures. It has no install scripts.
import { join } from 'node:path';
import { copy, listFiles, normalizeTree, readJson, root, run, writeJson } from './shell.mjs';

export async function makeNpmPackage({ out, scratch, unixSeconds }, { program, documents, supervisors }) {
  const tree = join(scratch, 'npm');
  for (const part of [program, documents]) copy(part, tree);
  for (const [name, directory] of Object.entries(supervisors)) copy(directory, join(tree, 'dist/supervisor', name));
  for (const name of listFiles(join(root, 'dist')))
    if (name.endsWith('.d.ts') && !name.startsWith('test/')) copy(join(root, 'dist', name), join(tree, 'dist', name));
  copy(join(root, 'man'), join(tree, 'man'));
  copy(join(root, 'packaging/npm-bin.cjs'), join(tree, 'bin/mesoctl.js'));
  const { dependencies, engines, exports, man } = readJson(join(root, 'package.json'));
  const sqlite = readJson(join(root, 'package-lock.json')).packages['node_modules/better-sqlite3'].version;
  writeJson(join(tree, 'package.json'), {
    ...readJson(join(program, 'package.json')),
    engines,
    bin: { mesoctl: 'bin/mesoctl.js' },
    exports,
    man,
    dependencies: {
      'better-sqlite3': sqlite,
      // The declarations of the SDK import these two. A project's own version of the Node types must satisfy the range.
      '@types/node': '>=26',
      zod: dependencies.zod,
    },
  });
  normalizeTree(tree, unixSeconds);
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', out], { cwd: tree });
}
