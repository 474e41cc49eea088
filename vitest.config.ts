import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { testSeed } from './test/harness/seed.js';
import { patternsOf, TIERS } from './test/tiers.mjs';
import { bundledTop } from './tools/test/bundled-top.mjs';
import { compiledSources } from './tools/test/compiled-sources.mjs';
import { privateNetworkPool } from './tools/test/private-network-pool.mjs';
import { TierSequencer } from './tools/test/sequencer.mjs';

/** Tests run much cold code and allocate heavily. These flags save about a fifth of their CPU time. */
const V8_FLAGS = ['--sparkplug', '--min-semi-space-size=32', '--max-semi-space-size=64', '--single-threaded-gc'];

function projectOf(tier: (typeof TIERS)[number]): TestProjectInlineConfiguration {
  return {
    extends: true,
    // `vi.mock` and watch mode work only on modules that vitest loads itself.
    plugins:
      process.env.MESOCTL_TEST_RUNNER === '1' && tier.kind !== 'mocked' ? [bundledTop, compiledSources] : [bundledTop],
    test: {
      name: tier.name,
      ...patternsOf(tier),
      env: { ...tier.env },
      setupFiles: tier.setupFiles ?? [],
      globalSetup: (tier.conda ?? tier.installers) === undefined ? [] : ['test/harness/install-programs.ts'],
      // Files of one tier share a worker, which then loads each source module only once. `vi.mock` needs a new one.
      isolate: tier.kind === 'mocked' || tier.hasPrivateNetwork === true,
      pool: tier.hasPrivateNetwork === true ? privateNetworkPool : 'forks',
    },
  };
}

export default defineConfig({
  test: {
    // These timeouts only detect hangs. Test files run concurrently, so any of them can be slowed down severalfold.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    // Tests of daemons mostly wait, so one worker per core would leave the cores idle.
    maxWorkers: Math.min(2 * availableParallelism() + 1, 16),
    // Without its stack, a warning cannot be traced to one of the many files that a worker runs.
    execArgv: [...V8_FLAGS, '--trace-warnings'],
    // The plugins build src/ when an import is resolved. With cached imports, an unchanged test would run the previous source.
    fsModuleCache: false,
    sequence: { sequencer: TierSequencer },
    env: { MESOCTL_SEED: String(testSeed()) },
    setupFiles: ['test/harness/setup.ts'],
    projects: TIERS.map(projectOf),
  },
});
