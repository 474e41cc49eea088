// Finds the files of a tier on disk. All paths are relative to the project root.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { foldersOf, isFileOf } from '../../test/tiers.mjs';

const root = join(import.meta.dirname, '../..');
const RELATIVE_PATH = /'(\.\.?\/[\w./-]+\.(?:js|mjs|cjs|ts|json))'/g;

function filesIn(folder) {
  if (!existsSync(join(root, folder))) return [];
  const entries = readdirSync(join(root, folder), { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(root, join(parentPath, name)));
}

export function testFilesOf(tier) {
  return foldersOf(tier)
    .flatMap(filesIn)
    .filter((path) => isFileOf(tier, path));
}

/** Returns the files of a tier and, transitively, the files under test/ that they import. */
export function testCodeOf(tier) {
  // A tier of one kind shares its folders with the unit tier.
  const found = new Set(tier.kind === undefined ? foldersOf(tier).flatMap(filesIn) : testFilesOf(tier));
  for (const path of found) {
    if (!/\.(tsx?|mjs|cjs)$/.test(path)) continue;
    for (const [, specifier] of readFileSync(join(root, path), 'utf8').matchAll(RELATIVE_PATH)) {
      const target = join(dirname(path), specifier);
      const file = [target, target.replace(/\.js$/, '.ts')].find((name) => existsSync(join(root, name)));
      if (file?.startsWith('test/')) found.add(file);
    }
  }
  return found;
}
