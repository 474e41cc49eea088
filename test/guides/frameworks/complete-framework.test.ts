/** The page's commands run with the Python example. test/clients/frameworks.test.ts runs the examples of all languages. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY, PYTHON_LOGIN, preparePython } from './python-library.js';

const read = (path: string) => readFileSync(join(projectRoot, path), 'utf8');
const page = read('docs/frameworks/complete-framework.md');

testGuide('frameworks/complete-framework.md', {
  prepare: preparePython,
  setup: `${ONE_MACHINE}${PYTHON_LIBRARY}${PYTHON_LOGIN}
    $ cp ${projectRoot}/examples/python/ticker.py /srv
    $ shopt -s expand_aliases; alias ticker='python3 /srv/ticker.py'`,
});

test('the excerpts are in the Python example', () => {
  const withoutIndent = (code: string) => code.replace(/^ +/gm, '');
  const source = withoutIndent(read('examples/python/ticker.py'));
  const excerpts = [...page.matchAll(/^```python\n(.*?)^```/gms)].flatMap(([, code = '']) =>
    withoutIndent(code).split('...\n'),
  );
  expect(excerpts.length).toBeGreaterThan(5);
  expect(excerpts.filter((excerpt) => !source.includes(excerpt))).toEqual([]);
});

test.each(['java/Ticker.java', 'cpp/ticker.cpp', 'javascript/ticker.mjs'].map((file, i) => ({ file, column: i + 2 })))(
  'the calls of the table are in $file',
  ({ column, file }) => {
    const source = read(`examples/${file}`);
    const cells = page.match(/^\| .*/gm)?.map((row) => row.split('|')[column]) ?? [];
    const calls = cells.flatMap((cell) => [...cell.matchAll(/`(.*?)`/g)].map(([, call = '']) => call));
    const patternOf = (call: string) => new RegExp(call.split('…').map(RegExp.escape).join('.*'));
    expect(calls.length).toBeGreaterThan(5);
    expect(calls.filter((call) => !patternOf(call).test(source))).toEqual([]);
  },
);
