/** How the tests of the guides read a page, compare output with it, and record output into it. */
import { expect, test } from 'vitest';
import { linesOf, matches, select } from '../../guides/harness/output.js';
import { type Command, parsePage, withOutputs } from '../../guides/harness/page.js';

const EXACT = { varies: [], isUnordered: false };
const SHOWN = ['APP  READY  AGE', 'web  2/2    5s', '...', 'Logs of 77d6ac11 at m1:31701'];
const ACTUAL = ['APP   READY   AGE', 'web   2/2   1m12s', 'db   1/1   3s', 'Logs of 0b5e6f22 at m1:31002'];

test('IDs, durations, assigned ports, column widths and the lines of a cut may differ', () => {
  expect(matches(SHOWN, ACTUAL, EXACT)).toBe(true);
  expect(matches(SHOWN, ACTUAL.toSpliced(2, 1), EXACT)).toBe(true);
});

test.for([
  ['a changed heading', ACTUAL.with(0, 'APP   UP   AGE')],
  ['a changed count', ACTUAL.with(1, 'web   1/2   5s')],
  ['another machine', ACTUAL.with(3, 'Logs of 0b5e6f22 at m2:31002')],
  ['a fixed port', ACTUAL.with(3, 'Logs of 0b5e6f22 at m1:8080')],
  ['a new first line', ['warning', ...ACTUAL]],
  ['a new last line', [...ACTUAL, 'warning']],
  ['a missing line', ACTUAL.slice(1)],
  ['swapped lines', [ACTUAL[1], ACTUAL[0], ...ACTUAL.slice(2)] as string[]],
  ['no output', []],
] as const)('%s is a difference', ([, actual]) => {
  expect(matches(SHOWN, actual, EXACT)).toBe(false);
});

test('a command that the page shows without output must print nothing', () => {
  expect([matches([], linesOf('\n'), EXACT), matches([], linesOf('done\n'), EXACT)]).toEqual([true, false]);
});

test('a page can allow other text to vary, or another order, but not other lines', () => {
  expect(matches(['on m1'], ['on m2'], { ...EXACT, varies: [/m[12]/] })).toBe(true);
  expect(matches(['on m1'], ['on m3'], { ...EXACT, varies: [/m[12]/] })).toBe(false);
  const unordered = { ...EXACT, isUnordered: true };
  expect(
    [
      ['b', 'a'],
      ['a', 'a'],
      ['a', 'b', 'c'],
    ].map((lines) => matches(['a', 'b'], lines, unordered)),
  ).toEqual([true, false, false]);
  expect(
    [
      ['c', 'b', 'a'],
      ['c', 'a', 'a'],
    ].map((lines) => matches(['a', '...', 'b'], lines, unordered)),
  ).toEqual([true, false]);
});

test('recording keeps the cuts, and takes the lines that are most like those on the page', () => {
  const actual = ['starting', 'web: 1 of 2 ready', 'web is done, 2 of 2 ready', 'Logs: app logs web'];
  expect(select(['...', 'web: done, 2 of 2 ready', '...'], actual, EXACT)).toEqual([
    '...',
    'web is done, 2 of 2 ready',
    '...',
  ]);
});

test('a recorded token is shortened', () => {
  expect(linesOf('--token mcj_0123456789abcdefghijklmn\n')).toEqual(['--token mcj_...']);
});

const PAGE = `# Title
\`\`\`yaml
# dir/web.yaml
kind: app
\`\`\`
\`\`\`sh
apt install curl
\`\`\`
<!-- status: 3 -->
<!-- run: m2# hidden -->
1. Step
   <!-- until: ready -->
   \`\`\`console
   $ first \\
     --flag
   old
   ann$ second
   \`\`\`
`;

test('a page has files, hidden commands and shown commands, and a comment applies only to what follows it', () => {
  expect(parsePage(PAGE)).toMatchObject([
    { kind: 'file', name: 'dir/web.yaml', content: '# dir/web.yaml\nkind: app\n' },
    { machine: 'm2', text: 'hidden', status: 3 },
    { machine: 'm1', text: 'first \\\n  --flag', status: 0, until: /ready/ms, shown: { lines: ['old'] } },
    { machine: 'ann', text: 'second', status: 0, until: undefined, shown: { lines: [] } },
  ]);
  expect(() => parsePage('<!-- untill: ready -->')).toThrow('"untill" is no instruction');
});

test('recorded output replaces the lines below its command, with the indentation of the block', () => {
  const shown = parsePage(PAGE).flatMap((step) => (step as Command).shown ?? []);
  const page = withOutputs(PAGE, new Map(shown.map((one, index) => [one, index === 0 ? ['a', '', 'b'] : ['c']])));
  expect(page).toBe(PAGE.replace('   old\n   ann$ second\n', '   a\n\n   b\n   ann$ second\n   c\n'));
});
