import { expect, test } from 'vitest';
import { versionOf } from '../../../tools/release/identity.mjs';

const NOON = Date.UTC(2027, 0, 2, 12, 0, 5) / 1000;

test.each([
  ['0.2.0', ['v0.2.0'], '0.2.0', '0.2.0'],
  ['1.0.0-rc.1', ['other', 'v1.0.0-rc.1'], '1.0.0-rc.1', '1.0.0~rc.1'],
  ['0.2.0', [''], '0.2.0-dev.20270102120005', '0.2.0~dev.20270102120005'],
  ['1.0.0-rc.1', [''], '1.0.0-dev.20270102120005', '1.0.0~dev.20270102120005'],
])('%s with the tags %j is %s, for Debian %s', (declared, tags, version, debianVersion) => {
  expect(versionOf(declared, tags, NOON)).toEqual({ version, debianVersion });
});
