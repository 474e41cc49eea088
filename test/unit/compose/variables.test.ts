/** Variable interpolation. The operators follow the Compose specification, which takes them from the POSIX shell. */
import { expect, it } from 'vitest';
import { interpolate } from '../../../src/compose/variables.js';

const FAILS = Symbol('fails');
const WARNS = Symbol('warns');

function expand(expression: string, value: string | undefined): string | symbol {
  let problem: symbol | undefined;
  const text = interpolate(`\${${expression}}`, {
    lookUp: (name) => ({ A: value, B: 'b' })[name],
    fail: () => {
      problem = FAILS;
    },
    warn: () => {
      problem = WARNS;
    },
  });
  return problem ?? text;
}

it.each([
  ['A', 'a', '', WARNS],
  ['A-x', 'a', '', 'x'],
  ['A:-x', 'a', 'x', 'x'],
  ['A+x', 'x', 'x', ''],
  ['A:+x', 'x', '', ''],
  ['A?x', 'a', '', FAILS],
  ['A:?x', 'a', FAILS, FAILS],
  ['A-$B', 'a', '', 'b'],
  [`A:-\${C:?x}`, 'a', FAILS, FAILS],
])('expands %s with a variable that is set, empty and unset', (expression, ...expected) => {
  expect(['a', '', undefined].map((value) => expand(expression, value))).toEqual(expected);
});
