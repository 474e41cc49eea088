import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { SandboxCollector } from '../../../src/runtime/sandbox/collector.js';
import { GcSchedule, maxAllowedAgeMs, removalDelayMs } from '../../../src/runtime/sandbox/gc-schedule.js';
import { mountPointsBelow } from '../../../src/runtime/sandbox/mount-points.js';
import { removeTree } from '../../../src/runtime/sandbox/remove-tree.js';
import { scratchDirs } from './scratch.js';

const WEEK_MS = 7 * 24 * 3600 * 1000;
const RULES = { gcDelayMs: WEEK_MS, gcDiskHeadroom: 0.1 };

describe('garbage collection rules', () => {
  it('allows nine tenths of the delay on an empty disk and nothing on a full one', () => {
    expect(maxAllowedAgeMs(RULES, 0)).toBeCloseTo(0.9 * WEEK_MS);
    expect(maxAllowedAgeMs(RULES, 0.5)).toBeCloseTo(0.4 * WEEK_MS);
    expect(maxAllowedAgeMs(RULES, 0.9)).toBeCloseTo(0);
    expect(maxAllowedAgeMs(RULES, 1)).toBe(0);
  });

  it('counts the delay from the modification time', () => {
    expect(removalDelayMs(WEEK_MS, 5000, 4000)).toBe(WEEK_MS - 1000);
    expect(removalDelayMs(1000, 9000, 4000)).toBe(-4000);
    // The clock was set back after the sandbox was last modified.
    expect(removalDelayMs(1000, 4000, 9000)).toBe(1000);
  });

  it('collects paths earlier as the disk fills', () => {
    const schedule = new GcSchedule(RULES);
    schedule.schedule('/old', 0.05 * WEEK_MS, 0);
    schedule.schedule('/mid', 0.5 * WEEK_MS, 0);
    schedule.schedule('/new', WEEK_MS, 0);
    expect(schedule.nextDueMs()).toBe(0.05 * WEEK_MS);
    expect(schedule.takeDue(0.05 * WEEK_MS - 1)).toEqual([]);
    expect(schedule.takeForUsage(0, 0)).toEqual(['/old']);
    expect(schedule.takeForUsage(0.5, 0)).toEqual(['/mid']);
    expect(schedule.takeForUsage(0.95, 0)).toEqual(['/new']);
    expect(schedule.size).toBe(0);
  });

  it('replaces and withdraws entries', () => {
    const schedule = new GcSchedule(RULES);
    schedule.schedule('/a', 10, 0);
    schedule.schedule('/a', 100, 0);
    expect(schedule.takeDue(50)).toEqual([]);
    expect(schedule.unschedule('/a')).toBe(true);
    expect(schedule.unschedule('/a')).toBe(false);
    expect(schedule.takeDue(1000)).toEqual([]);
  });

  it('collects each path once, those with the least remaining time first', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.nat(WEEK_MS), { maxLength: 20 }),
        fc.double({ min: 0, max: 1, noNaN: true }),
        (delays, usage) => {
          const schedule = new GcSchedule(RULES);
          for (const [i, delay] of delays.entries()) schedule.schedule(`/${i}`, delay, 0);
          const first = schedule.takeForUsage(usage, 0);
          const rest = schedule.takeForUsage(1, 0);
          expect(new Set([...first, ...rest]).size).toBe(delays.length);
          const remaining = (path: string) => delays[Number(path.slice(1))] ?? 0;
          for (const path of first)
            for (const other of rest) expect(remaining(path)).toBeLessThanOrEqual(remaining(other));
        },
      ),
    );
  });
});

describe('removeTree', () => {
  const scratch = scratchDirs();

  it('deletes a tree without following its links', async () => {
    const dir = scratch();
    mkdirSync(`${dir}/out`);
    writeFileSync(`${dir}/out/keep`, 'kept');
    mkdirSync(`${dir}/t/a/b`, { recursive: true });
    writeFileSync(`${dir}/t/a/f`, '');
    symlinkSync(`${dir}/out`, `${dir}/t/a/link`);
    execFileSync('mkfifo', [`${dir}/t/fifo`]);
    expect(await removeTree(`${dir}/t`)).toEqual({ state: 'removed' });
    expect(readdirSync(dir)).toEqual(['out']);
    expect(readFileSync(`${dir}/out/keep`, 'utf8')).toBe('kept');
  });

  it('deletes a symlink or a single file, and reports a missing path', async () => {
    const dir = scratch();
    mkdirSync(`${dir}/out`);
    symlinkSync(`${dir}/out`, `${dir}/link`);
    writeFileSync(`${dir}/file`, '');
    expect(await removeTree(`${dir}/link`)).toEqual({ state: 'removed' });
    expect(await removeTree(`${dir}/file`)).toEqual({ state: 'removed' });
    expect(await removeTree(`${dir}/file`)).toEqual({ state: 'missing' });
    expect(await removeTree(`${dir}/no/such`)).toEqual({ state: 'missing' });
    expect(readdirSync(dir)).toEqual(['out']);
  });

  it('deletes entries whose names are not UTF-8', async () => {
    const dir = scratch();
    const name = Buffer.from('caf\xe9', 'latin1');
    const inside = (path: Buffer) => Buffer.concat([path, Buffer.from('/'), name]);
    const nested = inside(Buffer.from(`${dir}/t`));
    mkdirSync(`${dir}/t`);
    mkdirSync(nested);
    writeFileSync(inside(nested), '');
    expect(await removeTree(`${dir}/t`)).toEqual({ state: 'removed' });
    expect(readdirSync(dir)).toEqual([]);
  });

  it('deletes read-only directories without root', async () => {
    const dir = scratch();
    chmodSync(dir, 0o777);
    const isRoot = process.geteuid?.() === 0;
    if (isRoot) process.seteuid?.(65_534);
    try {
      mkdirSync(`${dir}/t/pkg/mod`, { recursive: true });
      writeFileSync(`${dir}/t/pkg/mod/go.mod`, '');
      for (const path of ['t/pkg/mod', 't/pkg', 't']) chmodSync(`${dir}/${path}`, 0o555);
      expect(await removeTree(`${dir}/t`)).toEqual({ state: 'removed' });
    } finally {
      if (isRoot) process.seteuid?.(0);
    }
    expect(readdirSync(dir)).toEqual([]);
  });

  it('deletes a tree deeper than PATH_MAX', async () => {
    const dir = scratch();
    const digger = [
      "const fs = require('fs'); fs.mkdirSync('t'); process.chdir('t');",
      "for (let i = 0; i < 700; i++) { fs.mkdirSync('dddddddddd'); process.chdir('dddddddddd'); }",
      "fs.writeFileSync('leaf', '');",
    ].join('');
    execFileSync(process.execPath, ['-e', digger], { cwd: dir });
    expect(await removeTree(`${dir}/t`)).toEqual({ state: 'removed' });
    expect(existsSync(`${dir}/t`)).toBe(false);
  });
});

describe('mountPointsBelow', () => {
  const table = [
    '21 1 8:1 / / rw - ext4 /dev/sda1 rw',
    '30 21 0:30 / /w/run rw - tmpfs t rw',
    '31 30 0:31 / /w/run/a\\040b rw shared:1 - tmpfs t rw',
    '32 21 0:32 / /w/runner rw - tmpfs t rw',
    '',
  ].join('\n');

  it('lists the innermost first and unescapes', () => {
    expect(mountPointsBelow(table, '/w/run')).toEqual(['/w/run/a b', '/w/run']);
    expect(mountPointsBelow(table, '/none')).toEqual([]);
  });
});

describe('SandboxCollector', () => {
  const scratch = scratchDirs();

  function collector(
    workDir: string,
    gcDelayMs: number,
    more = {},
  ): { collector: SandboxCollector; removed: string[] } {
    const removed: string[] = [];
    const made = new SandboxCollector({
      workDir,
      gcDelayMs,
      gcDiskHeadroom: 0.1,
      diskWatchIntervalMs: 3_600_000,
      clock: systemClock,
      log: createLogger({ name: 'test', level: 'silent' }),
      onRemoved: (path) => removed.push(path),
      ...more,
    });
    return { collector: made, removed };
  }

  async function eventually(condition: () => boolean): Promise<void> {
    const deadline = performance.now() + 60_000;
    while (!condition()) {
      if (performance.now() > deadline) throw new Error('condition not met within a minute');
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  it('deletes what is old enough and keeps what is not', async () => {
    const workDir = scratch();
    mkdirSync(`${workDir}/old/sub`, { recursive: true });
    mkdirSync(`${workDir}/new`);
    utimesSync(`${workDir}/old`, 1, 1);
    const { collector: gc, removed } = collector(workDir, WEEK_MS);
    gc.schedule(`${workDir}/old`);
    gc.schedule(`${workDir}/new`);
    gc.schedule(`${workDir}/missing`);
    await eventually(() => removed.length > 0);
    await gc.settled();
    expect(removed).toEqual([`${workDir}/old`]);
    expect(gc.counts()).toMatchObject({ pending: 1, succeeded: 1, failed: 0 });
    expect(await gc.unschedule(`${workDir}/new`)).toBe(true);
    await gc.close();
    expect(existsSync(`${workDir}/new`)).toBe(true);
  });

  it('deletes a due path even if a later one was scheduled first', async () => {
    const workDir = scratch();
    for (const name of ['new', 'old']) mkdirSync(`${workDir}/${name}`);
    utimesSync(`${workDir}/old`, 1, 1);
    const { collector: gc, removed } = collector(workDir, WEEK_MS);
    gc.schedule(`${workDir}/new`);
    gc.schedule(`${workDir}/old`);
    await eventually(() => removed.length > 0);
    await gc.close();
    expect(removed).toEqual([`${workDir}/old`]);
  });

  it('frees disk space by deleting only scheduled paths', async () => {
    const workDir = scratch();
    for (const name of ['finished', 'running', 'needed again']) mkdirSync(`${workDir}/${name}`);
    const { collector: gc, removed } = collector(workDir, WEEK_MS);
    gc.schedule(`${workDir}/finished`);
    gc.schedule(`${workDir}/needed again`);
    await gc.unschedule(`${workDir}/needed again`);
    await gc.freeDiskSpace();
    expect(removed).toEqual([`${workDir}/finished`]);
    await gc.close();
  });

  it.each([
    ['a small failure', {}, true],
    ['a success', { hasFailed: false }, false],
    ['a large failure', { bytes: 2 << 20 }, false],
    ['an old failure', { hours: 24 }, false],
    ['a failure before 100 others', { later: 100 }, false],
    ['a failure on a full agent', { keepsFailures: false }, false],
  ])('within the headroom, keeps the sandbox of %s (%j): %s', async (_, change, isKept) => {
    const given = { bytes: 10, hasFailed: true, hours: 0, keepsFailures: true, later: 0, ...change };
    const workDir = scratch();
    for (const name of ['task/run', 'other']) mkdirSync(`${workDir}/framework/${name}`, { recursive: true });
    writeFileSync(`${workDir}/framework/task/run/stderr`, randomBytes(given.bytes));
    const now = { monotonicMs: 0, unixMs: 0 };
    const { collector: gc } = collector(workDir, WEEK_MS, { gcDiskHeadroom: 1, clock: { now: () => now } });
    if (given.hasFailed) gc.keepFailure(`${workDir}/framework/task/run`);
    for (let i = 0; i < given.later; i++) gc.keepFailure(`${workDir}/${i}`);
    for (const name of ['framework/other', 'framework/task', 'framework']) gc.schedule(`${workDir}/${name}`);
    now.monotonicMs += given.hours * 3_600_000;
    await gc.watchDisk(given);
    await gc.settled();
    await gc.close();
    expect(['task/run/stderr', 'other'].map((name) => existsSync(`${workDir}/framework/${name}`))).toEqual([
      isKept,
      false,
    ]);
  });

  it('keeps a path that was unscheduled', async () => {
    const workDir = scratch();
    mkdirSync(`${workDir}/a`);
    const { collector: gc, removed } = collector(workDir, 200);
    gc.schedule(`${workDir}/a`);
    expect(await gc.unschedule(`${workDir}/a`)).toBe(true);
    await gc.watchDisk();
    await gc.close();
    expect(removed).toEqual([]);
    expect(existsSync(`${workDir}/a`)).toBe(true);
  });

  it('refuses paths outside of the work directory', async () => {
    const { collector: gc } = collector(scratch(), 0);
    expect(() => gc.schedule('/etc')).toThrow(expect.objectContaining({ code: 'INTERNAL' }));
    await gc.close();
  });
});
