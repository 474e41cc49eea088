/**
 * Checks RULES.md against the scripts and tests that it names: every rule has a script, every script has a rule, and no
 * section is missing. If a copy of the specification is next to the project, each of its sentences must also have a
 * rule.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

const directory = import.meta.dirname;
const root = join(directory, '../..');
const SECTIONS = ['5', '6'].flatMap((page) => Array.from({ length: 10 }, (_, i) => `${page}.${i + 1}`));
/** The script directory of each component. */
const SCRIPTS: ReadonlyMap<string, string> = new Map([
  ['allocator', 'allocator'],
  ['resources', 'resources/scripts'],
  ['master', 'master/scripts'],
  ['agent', 'agent/scripts'],
]);
/** The components whose scripts must all appear in RULES.md. */
const PARTS_OF_RULES = ['allocator', 'resources', 'agent'];
/** Marks a rule that cannot be demonstrated on a core alone, and therefore has tests but no script. */
const ON_A_MACHINE = '(on a real machine)';
const RULES_ON_A_MACHINE = 2;
const PAGES = ['05-resources.md', '06-allocator.md'];

interface Citation {
  readonly name: string;
  readonly words: string;
}

interface Rule {
  readonly id: string;
  readonly what: string;
  /** Excerpts from the sentences of the specification that this rule covers. */
  readonly quotes: readonly string[];
  readonly citations: readonly Citation[];
}

const table = readFileSync(join(directory, 'RULES.md'), 'utf8');

/** Rows are `| id | rule | "excerpt"; "excerpt" | proof "words"; proof "words" |`. */
const rules: readonly Rule[] = [...table.matchAll(/^\| (\d+\.\d+-\d+) \| (.+?) \| (.+?) \| (.*) \|$/gm)].map(
  ([, id = '', what = '', quotes = '', citations = '']) => ({
    id,
    what,
    quotes: quotesIn(quotes),
    citations: citationsIn(citations),
  }),
);

/** Rows are `| section | "words"; "words" | why |`. */
const exempt = [...table.matchAll(/^\| (\d+\.\d+) \| (".+?") \| .+ \|$/gm)].map(([, section = '', quotes = '']) => ({
  section,
  quotes: quotesIn(quotes),
}));

function quotesIn(cell: string): readonly string[] {
  return [...cell.matchAll(/"([^"]+)"/g)].map(([, words = '']) => words);
}

function citationsIn(cell: string): readonly Citation[] {
  return [...cell.matchAll(/([\w./-]+) "([^"]+)"/g)].map(([, name = '', words = '']) => ({ name, words }));
}

function isScript({ name }: Citation): boolean {
  return !name.startsWith('test/');
}

function pathOf(citation: Citation): string {
  if (!isScript(citation)) return join(root, citation.name);
  const [part = '', script] = citation.name.split('/');
  return join(directory, SCRIPTS.get(part) ?? part, `${script}.txt`);
}

describe('the table of rules', () => {
  it('covers every section of both specification pages', () => {
    expect([...new Set(rules.map(({ id }) => id.split('-')[0]))]).toEqual(SECTIONS);
  });

  it('numbers the rules of each section consecutively', () => {
    const counts = new Map<string, number>();
    for (const { id } of rules) {
      const [section = '', number] = id.split('-');
      counts.set(section, (counts.get(section) ?? 0) + 1);
      expect(Number(number), id).toBe(counts.get(section));
    }
  });

  it.each(rules.map((rule) => [rule.id, rule] as const))(
    'cites existing scripts or tests for rule %s',
    (_, { citations }) => {
      expect(citations).not.toEqual([]);
      for (const citation of citations)
        expect(readFileSync(pathOf(citation), 'utf8'), citation.name).toContain(citation.words);
    },
  );

  it('has a script for every rule that does not need a real machine', () => {
    const without = rules.filter(({ citations }) => !citations.some(isScript));
    expect(without.filter(({ what }) => !what.endsWith(ON_A_MACHINE)).map(({ id }) => id)).toEqual([]);
    expect(without).toHaveLength(RULES_ON_A_MACHINE);
  });

  it('names every script', () => {
    const named = new Set(rules.flatMap(({ citations }) => citations.map(({ name }) => name)));
    const scripts = PARTS_OF_RULES.flatMap((part) =>
      readdirSync(join(directory, SCRIPTS.get(part) ?? part))
        .filter((file) => file.endsWith('.txt'))
        .map((file) => `${part}/${file.slice(0, -'.txt'.length)}`),
    );
    expect(scripts.filter((name) => !named.has(name))).toEqual([]);
  });
});

const specification = ['../shared/spec', '../../shared/spec'].map((path) => join(root, path)).find(existsSync);

interface Sentence {
  readonly section: string;
  readonly text: string;
}

/** Splits a page into sentences, also at semicolons. */
function sentencesOf(page: string): readonly Sentence[] {
  const sentences: Sentence[] = [];
  let section: string | undefined;
  for (const line of page.replaceAll('`', '').split('\n')) {
    section = /^## (\d+\.\d+) /.exec(line)?.[1] ?? section;
    const text = line.replace(/^\s*(-|\d+\.)\s+/, '').trim();
    if (section === undefined || text === '' || text.startsWith('#')) continue;
    for (const part of text.split(/(?<=[.;])\s+/)) sentences.push({ section, text: part });
  }
  return sentences;
}

describe.skipIf(specification === undefined)('the specification (needs a copy of the protocol specification)', () => {
  // This code runs even if the suite is skipped.
  const pages = specification === undefined ? [] : PAGES.map((page) => readFileSync(join(specification, page), 'utf8'));
  const sentences = pages.flatMap(sentencesOf);
  const quotes = [
    ...rules.map(({ id, quotes }) => ({ section: id.split('-')[0], quotes })),
    ...exempt.map(({ section, quotes }) => ({ section, quotes })),
  ].flatMap(({ section, quotes }) => quotes.map((words) => ({ section, words })));

  it('has no sentence without a rule', () => {
    const isCovered = ({ section, text }: Sentence) =>
      quotes.some((quote) => quote.section === section && text.includes(quote.words));
    const uncovered = sentences.filter((sentence) => !isCovered(sentence));
    expect(uncovered.map(({ section, text }) => `${section}: ${text}`)).toEqual([]);
  });

  it('contains every quotation in the table', () => {
    const isThere = ({ section, words }: (typeof quotes)[number]) =>
      sentences.some((sentence) => sentence.section === section && sentence.text.includes(words));
    expect(quotes.filter((quote) => !isThere(quote))).toEqual([]);
  });
});
