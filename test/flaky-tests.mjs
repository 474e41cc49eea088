// The only tests that may pass in a rerun (test/README.md#flaky-tests). The list has at most ten entries.

/**
 * `name` is the test's title as the summary prints it, after those of its `describe` blocks.
 * @type {{ path: string, name: string, reason: string }[]}
 */
export const FLAKY_TESTS = [
  {
    path: 'test/multihost/routes.test.ts',
    name: 'serves certificates from files and from ACME, and orders none again after a restart',
    reason: "Traefik has once failed to get a certificate from Pebble within 60 s. The failure prints Pebble's log.",
  },
];
