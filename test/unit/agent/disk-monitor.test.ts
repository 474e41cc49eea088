import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { DiskMonitor } from '../../../src/daemon/agent/shell/disk-monitor.js';
import { CoreHarness } from './core-harness.js';

test.each([
  [0.1, 0.85],
  [0.2, 0.75],
  [1, 0.85],
])('with a headroom of %d, the disk warning begins at %d', async (gcDiskHeadroom, warnAt) => {
  const config = { gcDiskHeadroom, imageGc: { headroom: 0.1 }, diskWatchIntervalMs: 60_000, workDir: tmpdir() };
  const monitor = new DiskMonitor(config as never, new CoreHarness({}).core.view);
  onTestFinished(() => monitor.close());
  expect((await monitor.read())[0]?.warn_at).toBeCloseTo(warnAt);
});
