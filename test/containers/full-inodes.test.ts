/** Sandbox collection on a file system that has free blocks but few free inodes. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { systemClock } from '../../src/base/system/clock.js';
import { createLogger } from '../../src/base/system/logger.js';
import { SandboxCollector } from '../../src/runtime/sandbox/collector.js';
import { scratchDirs } from '../unit/sandbox/scratch.js';

const WEEK_MS = 7 * 24 * 3600 * 1000;
const scratch = scratchDirs();

it('deletes a new sandbox when the inodes are used up, although blocks are free', async () => {
  const workDir = scratch();
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m,nr_inodes=100', 'none', workDir]);
  try {
    mkdirSync(`${workDir}/new`);
    const removed: string[] = [];
    const gc = new SandboxCollector({
      workDir,
      gcDelayMs: WEEK_MS,
      gcDiskHeadroom: 0.1,
      diskWatchIntervalMs: 3_600_000,
      clock: systemClock,
      log: createLogger({ name: 'test', level: 'silent' }),
      onRemoved: (path) => removed.push(path),
    });
    gc.schedule(`${workDir}/new`);
    await gc.watchDisk();
    await gc.settled();
    expect(removed).toEqual([]);
    for (let i = 0; i < 92; i++) writeFileSync(`${workDir}/new/${i}`, '');
    await gc.watchDisk();
    await gc.settled();
    expect([removed, gc.counts().maxAllowedAgeMs]).toEqual([[`${workDir}/new`], 0]);
    await gc.close();
  } finally {
    execFileSync('umount', ['--lazy', workDir]);
  }
});
