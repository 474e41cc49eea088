import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  formatAge,
  formatBytes,
  formatCountWithNoun,
  formatElapsedMs,
  formatExactSizes,
} from '../../../src/base/text/format.js';
import { parseMegabytes } from '../../../src/base/text/size.js';

const HOUR = 3600;

describe('human-readable formatting', () => {
  it.each([
    [0, '0s'],
    [0.3, '1ms'],
    [2, '2ms'],
    [400, '0.4s'],
    [1_000, '1s'],
    [9_940, '9.9s'],
    [119_900, '119s'],
    [40 * HOUR * 1000, '1d16h'],
  ])('formats a time span of %d ms', (ms, text) => {
    expect(formatElapsedMs(ms)).toBe(text);
  });

  it('formats an age with a second unit if the first number is small', () => {
    expect([1.5 * HOUR, 14.5 * HOUR, 24 * HOUR, 240 * HOUR].map(formatAge)).toEqual(['1h30m', '14h', '1d', '10d']);
  });

  it('formats counts and byte sizes', () => {
    expect([formatCountWithNoun(1, 'task'), formatCountWithNoun(98_311, 'task')]).toEqual(['1 task', '98,311 tasks']);
    expect([812, 1_434, 64 * 1024 ** 2].map(formatBytes)).toEqual(['812B', '1.4K', '64M']);
  });

  it('formats related sizes in one unit, without losing precision', async () => {
    expect(formatExactSizes(7_000, 8_192)).toEqual(['7000M', '8192M']);
    expect(formatExactSizes(512, 8_192)).toEqual(['0.5G', '8G']);
    const sizes = fc.array(
      fc.oneof(
        fc.nat(10_000_000),
        fc.nat(10_000).map((gb) => gb * 1024),
      ),
      { minLength: 1 },
    );
    await fc.assert(
      fc.property(sizes, (mb) => {
        expect(formatExactSizes(...mb).map(parseMegabytes)).toEqual(mb);
      }),
    );
  });
});
