/** Finds the page of the manual that `mesoctl help TOPIC` prints. tools/manual/build.mjs writes the pages as text. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EXIT_STATUS_OF_ERROR } from '../base/error.js';

/** The relative path works from both src/ and dist/. */
const BUILT = fileURLToPath(new URL('../../dist/manual/', import.meta.url));
const CONTENTS = 'manual';
const ERRORS = 'reference/errors';
const MAX_LISTED_PAGES = 12;

interface ManualTopic {
  /** A path such as `apps/secrets`. */
  readonly name: string;
  readonly title: string;
  readonly headings: readonly string[];
}

interface ManualIndex {
  /** The pages, in the order of the table of contents. */
  readonly topics: readonly ManualTopic[];
  /** The topic of each page that the messages of earlier releases name, such as `security` for its file in docs/. */
  readonly moved: Readonly<Record<string, string>>;
}

/**
 * Returns the text for a topic, the last part of a topic or an error code. For other words, it returns a list of
 * the pages about them. Returns undefined if nothing matches.
 */
export function findManualText(query: string, directory = BUILT): string | undefined {
  if (!existsSync(join(directory, 'topics.json'))) return undefined;
  const read = (topic: string) => readFileSync(join(directory, `${topic}.txt`), 'utf8').trimEnd();
  const withFooter = (text: string, topic: string) => {
    const file = `${topic === CONTENTS ? 'index' : topic}.html`;
    return [
      text,
      '',
      'To read a page that is named in [brackets], run "mesoctl help NAME".',
      `In a browser: /ui/manual/${file} on any master, or`,
      `file://${join(directory, file)}`,
    ].join('\n');
  };
  if (query === CONTENTS || query === 'topics') return withFooter(read(CONTENTS), CONTENTS);
  // In lower case, a code without an underscore, such as "disk", is an ordinary word.
  const code = query.includes('_') ? query.toUpperCase() : query;
  if (Object.hasOwn(EXIT_STATUS_OF_ERROR, code) || code === 'USAGE') {
    const paragraphs = read(ERRORS).split('\n\n');
    return withFooter(paragraphs.filter((text) => text.startsWith(`\`${code}\`\n`)).join('\n\n'), ERRORS);
  }

  const { moved, topics } = JSON.parse(readFileSync(join(directory, 'topics.json'), 'utf8')) as ManualIndex;
  const name = query.replace(/^docs\/|\.md(#.*)?$/g, '');
  const successor = Object.hasOwn(moved, name) ? moved[name] : undefined;
  // A file name comes from a message of an earlier release, so it means the old page even if a new page has its name.
  const wanted = name === query ? [name, successor] : [successor, name];
  for (const candidate of wanted) {
    const topic = topics.find((one) => one.name === candidate || one.name.endsWith(`/${candidate}`));
    if (topic !== undefined) return withFooter(read(topic.name), topic.name);
  }
  return listPagesAbout(query, topics);
}

/** Lists the pages that have all words of `query` in their title or in one heading, those with a matching title first. */
function listPagesAbout(query: string, topics: readonly ManualTopic[]): string | undefined {
  const wordsOf = (text: string) => (text.toLowerCase().match(/\w\w+/g) ?? []).map((word) => word.replace(/s$/, ''));
  const wanted = wordsOf(query.replace(/\brollback\b/i, 'roll back'));
  const isMatch = (text: string) => wanted.length > 0 && wanted.every((word) => wordsOf(text).includes(word));
  const related = new Set([
    ...topics.filter(({ name, title }) => isMatch(`${name} ${title}`)),
    ...topics.filter(({ headings }) => headings.some(isMatch)),
  ]);
  if (related.size === 0) return undefined;
  const listed = [...related].slice(0, MAX_LISTED_PAGES);
  const width = Math.max(...listed.map(({ name }) => name.length));
  const rows = listed.map(({ name, title }) => `  mesoctl help ${name.padEnd(width)}  ${title}`);
  return [`These pages of the manual are about "${query}":`, ...rows].join('\n');
}
