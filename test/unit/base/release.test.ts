/** Version parsing and ordering. */
import { expect, it } from 'vitest';
import { compareVersions, isBuildOf, isVersion } from '../../../src/base/release.js';

it('orders versions by semver, with invalid versions first', () => {
  const previews = ['dev', 'dev.9', 'dev.20261226084300', 'dev.a', 'rc.1', 'rc-1'].map(
    (preview) => `0.2.0-${preview}+abc`,
  );
  const rising = ['nightly', '0.1.0', '0.1.9+fff', ...previews, '0.2.0', '0.10.0', '1.0.0'];
  for (const [i, left] of rising.entries())
    for (const [j, right] of rising.entries())
      expect([left, right, Math.sign(compareVersions(left, right))]).toEqual([left, right, Math.sign(i - j)]);
});

it('ignores build metadata when ordering versions, but not when matching a build', () => {
  expect(compareVersions('1.0.0+b', '1.0.0+a')).toBe(0);
  expect(['1.0.0', '1.0.0+a', '1.0.0+ab', '1.0'].map((wanted) => isBuildOf('1.0.0+ab', wanted))).toEqual([
    true,
    false,
    true,
    false,
  ]);
  expect(isBuildOf('1.0.0-rc.1', '1.0.0')).toBe(false);
});

it.each(['', '1.2', 'v1.2.3', '1.2.3-', '1.2.3+', '1.2.3 ', '1.2.3~rc.1'])('rejects "%s" as a version', (text) => {
  expect(isVersion(text)).toBe(false);
});
