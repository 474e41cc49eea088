// Finds the pages of the manual. docs/index.md is the table of contents: each `##` heading is a part, and the links in the
// list below it are the part's pages.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';
import { Marked } from 'marked';

export const INDEX = 'docs/index.md';
/** The files outside docs/ that the site carries if a page links to them. Other links become plain text. */
const FOR_USERS = /^(docs|examples|integrations|monitoring)\/|^clients\/\w+\/README\.md$|^(CHANGELOG|SECURITY)\.md$/;
const KEEPS_ITS_TYPE = /\.(png|svg|json)$/;

/** Returns the path of a repository file within the site. Browsers are to show source files as text. */
export function sitePathOf(source) {
  const path = source.startsWith('docs/') ? source.slice('docs/'.length) : `files/${source}`;
  return path.endsWith('.md') ? path.replace(/\.md$/, '.html') : KEEPS_ITS_TYPE.test(path) ? path : `${path}.txt`;
}

/** Returns the name by which `mesoctl help` shows a page, or undefined if the file is no page of docs/. */
export function topicOf(source) {
  return source === INDEX ? 'manual' : /^docs\/(.+)\.md$/.exec(source)?.[1];
}

export function plainTextOf(tokens) {
  return tokens
    .map((token) => (token.tokens ? plainTextOf(token.tokens) : token.type === 'html' ? '' : token.text))
    .join('');
}

/**
 * Returns the parts with their pages, all pages by their path in the repository, and the other files that they link to.
 * Each link token gets the `source` and `anchor` of its target. `source` is undefined if the site lacks the target.
 */
export function readManual(root) {
  const marked = new Marked();
  const pages = new Map();
  const sources = new Set([INDEX]);
  // The loop also visits the entries that it adds.
  for (const source of sources) {
    if (!source.endsWith('.md')) continue;
    const tokens = marked.lexer(readFileSync(join(root, source), 'utf8').replace(/^ *<!--.*-->\n/gm, ''));
    marked.walkTokens(tokens, (token) => {
      if ((token.type !== 'link' && token.type !== 'image') || /^\w+:/.test(token.href)) return;
      const [path, anchor] = token.href.split('#');
      const target = findFile(root, path === '' ? source : join(dirname(source), path));
      Object.assign(token, { isLocal: true, source: target, anchor });
      if (target !== undefined) sources.add(target);
    });
    const title = plainTextOf(tokens.find(({ type }) => type === 'heading')?.tokens ?? []);
    pages.set(source, { source, title, tokens });
  }
  return { parts: partsOf(pages), pages, files: [...sources].filter((source) => !pages.has(source)) };
}

/** A link to a directory leads to its README. */
function findFile(root, path) {
  const file = statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() ? join(path, 'README.md') : path;
  return FOR_USERS.test(file) && existsSync(join(root, file)) ? file : undefined;
}

function partsOf(pages) {
  const parts = [];
  for (const token of pages.get(INDEX).tokens) {
    if (token.type === 'heading' && token.depth === 2) parts.push({ title: token.text, entries: [] });
    if (token.type !== 'list') continue;
    for (const item of token.items) {
      const link = item.tokens[0]?.tokens?.find(({ type }) => type === 'link');
      if (pages.has(link?.source)) parts.at(-1)?.entries.push({ label: plainTextOf(link.tokens), source: link.source });
    }
  }
  return parts;
}
