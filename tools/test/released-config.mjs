// The vitest configuration with which tools/test-released.mjs runs the command tests of a released commit.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { privateNetworkPool } from './private-network-pool.mjs';

export const RELEASED_TIER = { name: 'released' };

/** A test in test/e2e is a command test if it starts the command line in one of these ways. */
const STARTS_COMMANDS = /cli-process\.js|\bmesoctl\(|\bmesoctlPath\b/;

/** Vitest accepts soft assertions only inside a test, so those in hooks still throw. It is one line, to keep the line numbers. */
const PRELUDE = [
  "import * as softVitest from 'vitest';",
  'const softExpect = (...args) => (softVitest.TestRunner.getCurrentTest() ? softVitest.expect.soft : softVitest.expect)(...args);',
  "const softUntil = (what, probe, options) => until(what, probe, { deadlineMs: 30_000, ...options }).catch((error) => softExpect(error.message).toBe('no timeout'));",
].join(' ');

/** Lets a test continue after a failed assertion or wait, so that a reworded message does not hide the assertions after it. */
const softAssertions = {
  name: 'soft-assertions',
  enforce: 'pre',
  transform(code, id) {
    if (!/(\.test|\/cli-process)\.ts$/.test(id)) return undefined;
    // Only whole statements change. An assertion after `=>` may be retried, and the result of a wait may be needed.
    const soft = code
      .replaceAll(/^( *(?:for \(.*\) )?(?:await )?)expect\(/gm, '$1softExpect(')
      .replaceAll(/^( *await )until\(/gm, '$1softUntil(');
    return { code: `${PRELUDE} ${soft}`, map: null };
  },
};

/** The harness rejects JSON fields that the release's schemas lack, but adding a field is compatible. */
const openSchemas = {
  name: 'open-schemas',
  enforce: 'pre',
  transform(code, id) {
    if (!id.endsWith('/test/harness/schemas.ts')) return undefined;
    return { code: code.replace('additionalProperties: false', 'additionalProperties: true'), map: null };
  },
};

/** Returns the command tests in the tree of a release, relative to `root`. */
function findCommandTests(root) {
  const isCommandTest = (name) =>
    name.startsWith('commands/') ||
    (name.startsWith('e2e/') && STARTS_COMMANDS.test(readFileSync(join(root, 'test', name), 'utf8')));
  return readdirSync(join(root, 'test'), { recursive: true })
    .filter((name) => name.endsWith('.test.ts') && isCommandTest(name))
    .map((name) => `test/${name}`);
}

export function releasedConfig(root) {
  return {
    plugins: [softAssertions, openSchemas],
    cacheDir: join(root, '.vite'),
    test: {
      name: RELEASED_TIER.name,
      include: findCommandTests(root),
      tags: [{ name: 'no-rerun' }],
      testTimeout: 120_000,
      hookTimeout: 120_000,
      expect: { poll: { timeout: 60_000 } },
      // Some of these tests use the default ports, or addresses at which they expect no host.
      pool: privateNetworkPool,
      maxWorkers: 4,
      strictTags: false,
    },
  };
}
