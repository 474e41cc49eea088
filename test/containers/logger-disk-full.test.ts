/** A full disk must neither crash a daemon's logger nor make it lose lines. */
import { execFileSync } from 'node:child_process';
import { closeSync, ftruncateSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createLogger } from '../../src/base/system/logger.js';

describe('a logger on a full disk', () => {
  it('buffers lines and writes them once space is freed', () => {
    const dir = mkdtempSync(join(tmpdir(), 'mesoctl-logger-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'none', dir]);
    const [log, filler] = ['log', 'filler'].map((name) => openSync(join(dir, name), 'a')) as [number, number];
    onTestFinished(() => {
      closeSync(log);
      closeSync(filler);
      execFileSync('umount', [dir]);
      rmSync(dir, { recursive: true });
    });
    const logger = createLogger({ name: 'test', level: 'info', fd: log });
    expect(() => {
      for (;;) writeSync(filler, Buffer.alloc(1024));
    }).toThrow(/ENOSPC/);
    for (let i = 0; i < 100; i++) logger.info({ i }, 'full');
    ftruncateSync(filler, 0);
    logger.info({ i: 100 }, 'room');
    const lines = readFileSync(join(dir, 'log'), 'utf8').trim().split('\n');
    expect(lines.map((line) => JSON.parse(line).i)).toEqual(Array.from({ length: 101 }, (_, i) => i));
  });
});
