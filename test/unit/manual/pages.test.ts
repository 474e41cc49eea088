/** The rules for the pages of the manual (CONTRIBUTING.md#documentation). */
import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { globSync } from 'tinyglobby';
import { expect, test } from 'vitest';
import { readManual } from '../../../tools/manual/pages.mjs';
import { parsePage } from '../../guides/harness/page.js';
import { projectRoot } from '../../harness/process.mjs';

const MAX_GUIDE_WORDS = 1200;
const EARLIER_RELEASES = 'docs/reference/earlier-releases.md';
/** A figure must name the version on which it was measured. */
const PERFORMANCE = 'docs/explanations/performance.md';

const read = (path: string) => readFileSync(join(projectRoot, path), 'utf8');
const pages = globSync('docs/**/*.md', { cwd: projectRoot, ignore: ['docs/index.md', 'docs/schemas/**'] }).sort();
const guides = pages.filter((path) => !/^docs\/(reference|explanations)\//.test(path));
const testOf = (guide: string) => guide.replace(/^docs\/(.*)\.md$/, 'test/guides/$1.test.ts');

function proseOf(path: string): string {
  return read(path)
    .replace(/^ *```[\s\S]*?^ *```|<!--.*-->/gm, '')
    .replace(/\]\([^)]*\)/g, ']');
}

test('the table of contents lists every page once', () => {
  const listed = readManual(projectRoot).parts.flatMap(({ entries }) => entries.map(({ source }) => source));
  expect(listed.filter((source) => source !== 'CHANGELOG.md').sort()).toEqual(pages);
});

test('every guide shows a command with its output', () => {
  const hasOutput = (path: string) =>
    parsePage(read(path)).some((step) => step.kind === 'command' && step.shown?.lines.some((line) => line !== '...'));
  expect(guides.length).toBeGreaterThan(50);
  expect(guides.filter((path) => !hasOutput(path))).toEqual([]);
});

test('every page with a console block has a test that follows it', () => {
  const isTested = (path: string) =>
    existsSync(join(projectRoot, testOf(path))) && read(testOf(path)).includes(`${basename(path)}'`);
  expect(pages.filter((path) => read(path).includes('```console') && !isTested(path))).toEqual([]);
});

test(`a guide has at most ${MAX_GUIDE_WORDS} words of prose`, () => {
  const counts = guides.map((path) => ({ path, words: proseOf(path).match(/\S*\w\S*/g)?.length ?? 0 }));
  expect(
    counts.filter(({ words }) => words > MAX_GUIDE_WORDS),
    'split these pages',
  ).toEqual([]);
});

test('only the page about earlier releases names their versions and commits', () => {
  const earlier = /(?<![\w.:-])0\.[1-4]\.0(?![\w-])|\b(650408f|3091195|142d5a1|84104da|4290e64)/;
  const others = ['README.md', ...pages].filter((path) => path !== EARLIER_RELEASES && path !== PERFORMANCE);
  expect(proseOf(EARLIER_RELEASES)).toMatch(earlier);
  expect(others.filter((path) => earlier.test(proseOf(path)))).toEqual([]);
});

test('the reference has every command, and the glossary defines each term once', () => {
  const commands = globSync('**/*.{ts,tsx}', { cwd: join(projectRoot, 'src/commands') })
    .filter((path) => !/static (override )?hidden = true/.test(read(`src/commands/${path}`)))
    .map((path) => path.replace(/(\/index)?\.tsx?$/, '').replaceAll('/', ' '));
  const described = read('docs/reference/commands.md').match(/(?<=^### mesoctl ).*/gm) ?? [];
  expect(described.sort()).toEqual(commands.sort());
  const terms =
    read('docs/reference/glossary.md')
      .toLowerCase()
      .match(/^## .*/gm) ?? [];
  expect(terms.length).toBeGreaterThan(50);
  expect(terms.filter((term, index) => terms.indexOf(term) !== index)).toEqual([]);
});

test('messages and the web UI lead only to pages that exist', () => {
  const sources = globSync(['src/**/*.{ts,tsx}', 'packaging/default/*', 'docs/**/*.md'], { cwd: projectRoot });
  const topics = sources.flatMap((path) => read(path).match(/(?<=mesoctl help |\bguide: ')[a-z]+\/[a-z-]+/g) ?? []);
  const successors = Object.values(JSON.parse(read('tools/manual/moved-pages.json')));
  expect(topics).toContain('apps/image');
  expect([...topics, ...successors].filter((topic) => !pages.includes(`docs/${topic}.md`))).toEqual([]);
});
