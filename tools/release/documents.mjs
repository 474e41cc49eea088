// What is there to be read: the manual, and every file that a page of it links to, so that no link of an installed page leads nowhere.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { copy, listFiles, root } from './shell.mjs';

const FIRST = ['README.md', 'CHANGELOG.md', 'LICENSE', 'docs', 'examples', 'monitoring'];
/** Not those with a scheme, nor those within a page. */
const LINK = /\]\(([^)#:\s]+)(?:#[^)]*)?\)/g;
/** The program lies beside these pages, and holds none of its sources. */
const SOURCE = /^src\/.*\.(ts|tsx|c|h|mjs)$/;

/** The paths that a page links to, from the top of the project. */
export function linksOf(page, text) {
  return [...text.matchAll(LINK)].map(([, target]) => join(dirname(page), target));
}

export function copyDocuments(to) {
  const found = new Set(FIRST);
  // What is added meanwhile is visited, too.
  for (const name of found) {
    const path = join(root, name);
    if (!existsSync(path) || SOURCE.test(name)) continue;
    if (statSync(path).isDirectory()) {
      for (const file of listFiles(path)) found.add(join(name, file));
      continue;
    }
    copy(path, join(to, name));
    if (name.endsWith('.md')) for (const link of linksOf(name, readFileSync(path, 'utf8'))) found.add(link);
  }
  return to;
}
