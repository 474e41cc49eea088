import { expect, it } from 'vitest';
import { NameSearch } from '../../../src/base/text/name-search.js';

function best(text: string, names: readonly string[]) {
  const search = new NameSearch<string>(text);
  for (const name of names) search.add(name, name, [`id-of-${name.length}`]);
  return { names: search.matches.map(({ name }) => name), hasMore: search.hasMore };
}

it('ranks an exact name, a last segment, a prefix, a word and a substring in that order', () => {
  const ranked = ['Web', 'shop/web', 'webmail', 'my-webhook', 'cobweb'];
  expect(best(' wEb ', ['db', ...[...ranked].reverse()])).toEqual({ names: ranked, hasMore: false });
});

it('keeps the best matches however late they come, and reports that there are more', () => {
  const names = Array.from({ length: 200 }, (_, i) => `node-${199 - i}`);
  expect(best('node-1', names)).toEqual({
    names: ['node-1', 'node-10', 'node-11', 'node-12', 'node-13'],
    hasMore: true,
  });
});

it('requires every word, and treats no character as a pattern', () => {
  expect(best('web shop', ['shop/web', 'shop/db', 'blog/web']).names).toEqual(['shop/web']);
  expect(best('.*', ['web', 'a.*b']).names).toEqual(['a.*b']);
  expect(best(' ', ['web']).names).toEqual([]);
});

it('ranks an alias last, unless it is exact', () => {
  expect(best('of-3', ['abc', 'proof-3']).names).toEqual(['proof-3', 'abc']);
  expect(best('id-of-3', ['id-of-30', 'abc']).names).toEqual(['abc', 'id-of-30']);
});
