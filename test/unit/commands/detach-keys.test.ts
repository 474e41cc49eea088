// Ctrl-p Ctrl-q detaches, and all other input goes to the program. A lone Ctrl-p (shell history) is forwarded when the
// next key arrives.
import { expect, it } from 'vitest';
import { DetachKeyDetector } from '../../../src/cli/workloads/task/detach-keys.js';

it.each([
  [['ls\r'], 'ls\r', false],
  [['a\u0010\u0011b'], 'a', true],
  [['a\u0010', '\u0011'], 'a', true],
  [['\u0010', '\u0010', '\u0011'], '\u0010', true],
  [['\u0010', 'x'], '\u0010x', false],
  [['\u0010'], '', false],
  [['\u0011'], '\u0011', false],
])('DetachKeyDetector forwards the input %j as %j', (typed, given, leaves) => {
  const keys = new DetachKeyDetector();
  const results = typed.map((text) => keys.push(Buffer.from(text)));
  expect(results.map(({ data }) => data.toString()).join('')).toBe(given);
  expect(results.at(-1)?.leaves).toBe(leaves);
});
