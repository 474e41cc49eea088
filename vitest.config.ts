import { defineConfig } from 'vitest/config';
import { commitSeed } from './test/harness/commit-seed.js';

/** The files of one worker load the sources once. Where a module is replaced (`vi.mock`) a file needs its own: it ends in .mocked.test.ts. */
const PURE = ['test/{unit,golden,sim}/**/!(*.mocked).test.{ts,tsx}'];

export default defineConfig({
  test: {
    // Far beyond what they need: other tiers run beside them, and nothing timed decides a test.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    pool: 'forks',
    maxWorkers: 3,
    env: { MESOCTL_SEED: String(commitSeed()) },
    setupFiles: ['test/harness/random-tests.ts'],
    projects: [
      { extends: true, test: { name: 'pure', include: PURE, isolate: false } },
      {
        extends: true,
        test: { name: 'daemons', include: ['test/**/*.test.{ts,tsx}'], exclude: [...PURE, 'node_modules'] },
      },
    ],
  },
});
