import { expect, it } from 'vitest';
import { LazyMap } from '../../../src/daemon/master/core/model/lazy-map.js';

const KEYS = ['', 'a', 'b'];
const CHANGES = KEYS.flatMap((key) => [true, false].map((isSet) => ({ key, isSet })));

function observe(map: ReadonlyMap<string, object>): string {
  const visited: unknown[] = [];
  map.forEach((value, key) => void visited.push(key, value));
  const lookups = KEYS.map((key) => [map.has(key), map.get(key)]);
  return JSON.stringify([map.size, [...map], [...map.keys()], [...map.values()], visited, lookups]);
}

function sequencesOf(length: number): (typeof CHANGES)[] {
  return length === 0 ? [[]] : sequencesOf(length - 1).flatMap((start) => CHANGES.map((next) => [...start, next]));
}

it('behaves like a Map after every sequence of five changes', () => {
  for (const changes of sequencesOf(5)) {
    const [actual, expected] = [new LazyMap<string, object>(), new Map<string, object>()].map((map) => {
      const deletions = changes.map(({ isSet, key }, at) => (isSet ? void map.set(key, { at }) : map.delete(key)));
      return `${deletions.join()} ${observe(map)}`;
    });
    expect(actual).toBe(expected);
  }
});

it.each([1, 2, 3])('visits all of %i entries when each is deleted during the iteration', (count) => {
  const map = new LazyMap<string, object>();
  const keys = KEYS.slice(0, count);
  for (const key of keys) map.set(key, {});
  expect(Array.from(map.keys(), (key) => map.delete(key) && key)).toEqual(keys);
  expect(map.size).toBe(0);
});
