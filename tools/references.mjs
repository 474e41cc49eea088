// Finds broken Markdown links, and broken document mentions such as `docs/protocol.md#roles` in comments, messages and
// docs. It does no I/O; files are passed as a map from path to text.
import { dirname, join, normalize } from 'node:path/posix';

/** `OUTSIDE` matches mentions of documents outside the repository. `GAP` lets them span comment lines. */
const GAP = String.raw`[\s*/#]+`;
const OUTSIDE = new RegExp(`\\bspec${GAP}pages?\\b|\\barchitecture,${GAP}sections?\\b|\\bdesign/ux\\b`, 'gi');

/** Matches a mention of a Markdown file. Quoted names are data and are skipped. */
const MENTION = /(?<![\w./*~$}'"-])((?:[\w.-]+\/)*[\w-][\w.-]*\.md)(?:#([\w-]+))?(?![\w/*])/g;
const LINK = /\[[^\]]*\]\(([^()\s]+)\)/g;
const URL = /\bhttps?:\/\/[^\s)]+/g;

/** The anchors of a document's headings, as GitHub makes them. */
export function anchorsOf(text) {
  const anchors = new Set();
  for (const [, heading] of withoutCode(text).matchAll(/^#{1,6} +(.+?)[ #]*$/gm)) anchorOf(heading, anchors);
  return anchors;
}

/** Returns the anchor of a heading, and adds it to `taken`, the anchors of the headings before it. */
export function anchorOf(heading, taken) {
  const plain = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').toLowerCase();
  const anchor = plain.replace(/[^\p{L}\p{N}\p{M}_ -]/gu, '').replaceAll(' ', '-');
  let unique = anchor;
  for (let n = 1; taken.has(unique); n++) unique = `${anchor}-${n}`;
  taken.add(unique);
  return unique;
}

/** Replaces fenced code blocks with spaces, preserving line numbers. */
function withoutCode(text) {
  return text.replace(/^ *(```|~~~)[\s\S]*?^ *\1/gm, (code) => code.replace(/[^\n]/g, ' '));
}

/**
 * Returns a `path:line: problem` string for each broken reference. `files` maps root-relative paths to text, and
 * `exists` tests a path. A mention is resolved against the root or its own file. A bare `DESIGN.md` is generic and not
 * checked.
 */
export function findBrokenReferences(files, exists) {
  const anchors = new Map();
  const hasAnchor = (path, anchor) => {
    if (!anchors.has(path)) anchors.set(path, anchorsOf(files.get(path) ?? ''));
    return anchors.get(path).has(anchor);
  };
  const errorOf = (places, anchor) => {
    const path = places.find((place) => exists(place));
    if (path === undefined) return 'there is no such file';
    if (anchor !== undefined && path.endsWith('.md') && !hasAnchor(path, anchor)) return 'there is no such heading';
    return undefined;
  };

  const problems = [];
  for (const [name, original] of files) {
    const text = original.replace(URL, (url) => ' '.repeat(url.length));
    const report = (index, words, error) => {
      if (error !== undefined) problems.push(`${name}:${text.slice(0, index).split('\n').length}: ${words}: ${error}`);
    };
    const here = (path) => normalize(join(dirname(name), path));
    for (const { 0: words, index } of text.matchAll(OUTSIDE))
      report(index, words.replace(/\s+([*/#]+\s+)?/g, ' '), 'this is no page of the repository');
    if (name.endsWith('.md'))
      for (const { 1: target, index } of withoutCode(text).matchAll(LINK)) {
        const [path, anchor] = target.split('#');
        report(index, target, errorOf([path === '' ? name : here(path)], anchor));
      }
    const prose = name.endsWith('.md') ? text.replace(LINK, (link) => ' '.repeat(link.length)) : text;
    for (const { 0: words, 1: path, 2: anchor, index } of prose.matchAll(MENTION))
      if (words !== 'DESIGN.md') report(index, words, errorOf([normalize(path), here(path)], anchor));
  }
  return problems;
}
