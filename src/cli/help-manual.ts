/** Finds the page of the manual that `mesoctl help TOPIC` prints. tools/manual/build.mjs writes the pages as text. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EXIT_STATUS_OF_ERROR } from '../base/error.js';

/** The relative path works from both src/ and dist/. */
const BUILT = fileURLToPath(new URL('../../dist/manual/', import.meta.url));
const CONTENTS = 'manual';
const ERRORS = 'reference/errors';

interface ManualIndex {
  /** The pages, in the order of the table of contents. A name is a path such as `apps/secrets`. */
  readonly topics: readonly { readonly name: string; readonly title: string }[];
  /** The topic of each page that the messages of earlier releases name, such as `security` for its file in docs/. */
  readonly moved: Readonly<Record<string, string>>;
}

/**
 * Returns the text for a topic, the last part of a topic or an error code. For a word in the titles of pages, it returns
 * a list of those pages. Returns undefined if nothing matches.
 */
export function findManualText(word: string, directory = BUILT): string | undefined {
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
  if (word === CONTENTS) return withFooter(read(CONTENTS), CONTENTS);
  if (Object.hasOwn(EXIT_STATUS_OF_ERROR, word) || word === 'USAGE') {
    const paragraphs = read(ERRORS).split('\n\n');
    return withFooter(paragraphs.filter((text) => text.startsWith(`\`${word}\`\n`)).join('\n\n'), ERRORS);
  }

  const { moved, topics } = JSON.parse(readFileSync(join(directory, 'topics.json'), 'utf8')) as ManualIndex;
  const name = word.replace(/^docs\/|\.md(#.*)?$/g, '');
  const successor = Object.hasOwn(moved, name) ? moved[name] : undefined;
  // A file name such as that of the old page about security means that page, even if a new page has the same name.
  const wanted = name === word ? [name, successor] : [successor, name];
  for (const candidate of wanted) {
    const topic = topics.find((one) => one.name === candidate || one.name.endsWith(`/${candidate}`));
    if (topic !== undefined) return withFooter(read(topic.name), topic.name);
  }
  const stem = (text: string) => text.toLowerCase().replace(/s$/, '');
  const related = topics.filter((one) => `${one.name} ${one.title}`.match(/\w\w+/g)?.map(stem).includes(stem(word)));
  if (related.length === 0) return undefined;
  const width = Math.max(...related.map((one) => one.name.length));
  const rows = related.map((one) => `  mesoctl help ${one.name.padEnd(width)}  ${one.title}`);
  return [`These pages of the manual are about "${word}":`, ...rows].join('\n');
}
