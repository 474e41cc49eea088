/** The reference checker reports broken references of every kind, and accepts valid ones. */
import { describe, expect, test } from 'vitest';
import { anchorsOf, findBrokenReferences } from '../../../tools/references.mjs';

const DOCUMENT = [
  '# The rules',
  '',
  '## Roles',
  '',
  '## Roles',
  '',
  '```',
  '## no heading',
  '```',
  '',
  '### `a_b`, c/d',
].join('\n');

function problemsOf(name: string, text: string): readonly string[] {
  const files = new Map([
    ['docs/rules.md', DOCUMENT],
    ['src/raft/DESIGN.md', '## core/bootstrap'],
    [name, text],
  ]);
  return findBrokenReferences(files, (path: string) => files.has(path) || path === 'src/raft');
}

test('headings become anchors as GitHub makes them', () => {
  expect([...anchorsOf(DOCUMENT)]).toEqual(['the-rules', 'roles', 'roles-1', 'a_b-cd']);
});

describe('references in comments', () => {
  test.each([
    'docs/rules.md',
    '(docs/rules.md#roles-1).',
    'See src/raft/DESIGN.md#corebootstrap.',
    'DESIGN.md beside this folder',
    'https://example.org/none.md',
    "const pages = ['05-none.md']",
    'src/*/DESIGN.md',
  ])('accepts %s', (words) => {
    expect(problemsOf('src/a.ts', `/** ${words} */`)).toEqual([]);
  });

  test.each([
    ['docs/none.md', 'src/a.ts:2: docs/none.md: there is no such file'],
    ['none.md', 'src/a.ts:2: none.md: there is no such file'],
    ['docs/rules.md#none', 'src/a.ts:2: docs/rules.md#none: there is no such heading'],
    ['docs/rules.md#no-heading', 'src/a.ts:2: docs/rules.md#no-heading: there is no such heading'],
    ['spec page 07', 'src/a.ts:2: spec page: this is no page of the repository'],
    ['Architecture, section 4', 'src/a.ts:2: Architecture, section: this is no page of the repository'],
    ['design/ux, "Ids"', 'src/a.ts:2: design/ux: this is no page of the repository'],
    ['as the spec\n * pages say', 'src/a.ts:2: spec pages: this is no page of the repository'],
  ])('reports %s as broken', (words, problem) => {
    expect(problemsOf('src/a.ts', `/**\n * ${words}\n */`)).toEqual([problem]);
  });
});

describe('references in documents', () => {
  test.each([
    '[x](rules.md#roles)',
    '[x](#here)',
    '[rules.md](../docs/rules.md)',
    '[x](../src/raft)',
    '`docs/rules.md`',
    'rules.md',
  ])('accepts %s', (words) => {
    expect(problemsOf('docs/b.md', `## Here\n${words}`)).toEqual([]);
  });

  test.each([
    ['[x](none.md)', 'docs/b.md:2: none.md: there is no such file'],
    ['[x](rules.md#none)', 'docs/b.md:2: rules.md#none: there is no such heading'],
    ['[x](#none)', 'docs/b.md:2: #none: there is no such heading'],
    ['[x](schemas/none.json)', 'docs/b.md:2: schemas/none.json: there is no such file'],
  ])('reports %s as broken', (words, problem) => {
    expect(problemsOf('docs/b.md', `## Here\n${words}`)).toEqual([problem]);
  });
});
