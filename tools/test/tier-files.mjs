// Finds the files of a tier on disk, with the library that vitest uses for it.
import { join } from 'node:path';
import { globSync } from 'tinyglobby';
import { patternsOf } from '../../test/tiers.mjs';

/** Returns paths relative to the project root. */
export function testFilesOf(tier) {
  const { include, exclude } = patternsOf(tier);
  return globSync(include, { cwd: join(import.meta.dirname, '../..'), ignore: exclude, expandDirectories: false });
}
