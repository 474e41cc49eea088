import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { formatArrayIndexes, parseArrayIndexes } from '../../../../src/services/spec/array-indexes.js';

function parse(text: string) {
  const indexes = parseArrayIndexes(text);
  if (typeof indexes === 'string') throw new Error(indexes);
  return { indexes, all: Array.from({ length: indexes.count }, (_, position) => indexes.at(position)) };
}

it.each([
  ['1,5,10-20:5', [1, 5, 10, 15, 20], undefined],
  ['0-7:3%2', [0, 3, 6], 2],
  ['1-3,3-5', [1, 2, 3, 4, 5], undefined],
  ['1-3,4-5', [1, 2, 3, 4, 5], undefined],
  ['0,0', [0], undefined],
  ['10,2-4,3-9:3', [2, 3, 4, 6, 9, 10], undefined],
])('reads the indexes %s', (text, expected, maxActive) => {
  const { all, indexes } = parse(text);
  expect([all, indexes.maxActive]).toEqual([expected, maxActive]);
});

it.each([
  ['5-1', 'descending'],
  ['0-100000', 'at most 100000 indexes'],
  ['1-9%0', 'at least 1'],
  ['1-9%2%3', 'the limit'],
  ['1-9:0', 'step'],
  ['99999999999', 'at most 2147483647'],
  ...['', '1,', '-1', '1:2', '1.5', 'a'].map((text) => [text, 'expected indexes']),
])('refuses the indexes "%s"', (text, error) => {
  expect(parseArrayIndexes(text)).toContain(error);
});

it('reads back formatted sets, and finds the position of any index', () => {
  const random = seededRandom(1);
  const candidates = Array.from({ length: 50 }, (_, index) => index);
  for (let density = 0.05; density < 1; density += 0.02) {
    const chosen = candidates.filter((index) => index === 20 || random.next() < density);
    const { all, indexes } = parse(formatArrayIndexes(chosen));
    expect(all).toEqual(chosen);
    expect(candidates.map((index) => indexes.positionOf(index))).toEqual(
      candidates.map((index) => chosen.filter((other) => other < index).length),
    );
  }
});
