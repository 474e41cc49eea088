// Collects the documentation to ship: the manual and every file it links to, so that installed pages have no broken
// links.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { copy, listFiles, root } from './shell.mjs';

const FIRST = ['README.md', 'CHANGELOG.md', 'LICENSE', 'docs', 'examples', 'monitoring'];
/** Matches relative links to other files, excluding URLs and in-page anchors. */
const LINK = /\]\(([^)#:\s]+)(?:#[^)]*)?\)/g;
/** Source files are not shipped, even if a page links to them. */
const SOURCE = /^src\/.*\.(ts|tsx|c|h|mjs)$/;

/** The paths that a page links to, from the top of the project. */
export function linksOf(page, text) {
  return [...text.matchAll(LINK)].map(([, target]) => join(dirname(page), target));
}

export function copyDocuments(to) {
  const found = new Set(FIRST);
  // The loop also visits entries that are added during iteration.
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
