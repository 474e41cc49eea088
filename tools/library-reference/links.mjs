// Checks the links between generated pages. No generator checks all of its own.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { listFiles } from '../release/shell.mjs';

const LINK = /<a\s[^>]*?\bhref="([^"]*)"/g;
const ANCHOR = /\s(?:id|name)="([^"]*)"/g;
const ENTITIES = { '&lt;': '<', '&gt;': '>', '&amp;': '&' };

function valuesOf(html, pattern) {
  return new Set(
    Array.from(html.matchAll(pattern), ([, text]) => text.replace(/&\w+;/g, (one) => ENTITIES[one] ?? one)),
  );
}

/** Returns `PAGE: LINK` for each relative link below `directory` whose file or anchor does not exist. */
export function findBrokenLinks(directory) {
  const pages = new Map();
  for (const name of listFiles(directory).filter((file) => file.endsWith('.html'))) {
    const html = readFileSync(join(directory, name), 'utf8').replace(/<script\b.*?<\/script>/gs, '');
    pages.set(name, { links: valuesOf(html, LINK), anchors: valuesOf(html, ANCHOR) });
  }
  const isBroken = (name, link) => {
    if (URL.canParse(link)) return false;
    const [path, anchor] = link.split('#').map(decodeURIComponent);
    const target = path === '' ? name : join(dirname(name), path);
    if (!pages.has(target)) return !existsSync(join(directory, target));
    return Boolean(anchor) && !pages.get(target).anchors.has(anchor);
  };
  return [...pages].flatMap(([name, { links }]) =>
    [...links].filter((link) => isBroken(name, link)).map((link) => `${name}: ${link}`),
  );
}
