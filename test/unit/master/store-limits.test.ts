import { expect, test } from 'vitest';
import { computeNamespaceCapacity, storeLimits } from '../../../src/daemon/master/store/limits.js';

test('only the namespace of the built-in scheduler follows --store-limit', () => {
  const mibOf = (namespace: string) =>
    Number(computeNamespaceCapacity(namespace, [], storeLimits(2 ** 30)).bytes) / 2 ** 20;
  expect([mibOf('services'), mibOf('other')]).toEqual([1024, 128]);
});
