import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { plantIn } from './planted.js';
import { isAlive, readReadyFile, StartedProcess, sweep, until } from './process.mjs';

function scratch(): string {
  return mkdtempSync(join(tmpdir(), 'mesoctl-harness-'));
}

describe('the harness', () => {
  it('leaves nothing of a bug behind that has no place any more', async () => {
    const dir = scratch();
    vi.stubEnv('TMPDIR', dir);
    const change = { file: 'base/clock.ts', from: 'no such text', to: '' };
    expect(() => plantIn(change)).toThrow('clock.ts must contain this text exactly once');
    vi.unstubAllEnvs();
    expect(readdirSync(dir)).toEqual([]);
    await sweep(dir);
  });

  it('explains a wait that was in vain', async () => {
    const waiting = until('the moon is blue', () => false, { deadlineMs: 30, explain: () => 'it is grey' });
    await expect(waiting).rejects.toThrow(/the moon is blue: not within 30 ms\nit is grey/);
    expect(await until('zero counts as a value', () => 0)).toBe(0);
  });

  it('shows the output of a process that ended before it was ready', async () => {
    const dir = scratch();
    const started = new StartedProcess({
      name: 'mayfly',
      logPath: join(dir, 'log'),
      command: 'sh',
      args: ['-c', 'echo dying; exit 3'],
    });
    const ready = readReadyFile(started, join(dir, 'ready'), 10_000);
    await expect(ready).rejects.toThrow(/mayfly ended before it was ready: .*"code":3[\s\S]*dying/);
    await sweep(dir);
  });

  it('kills what does not end on request', async () => {
    const dir = scratch();
    const started = new StartedProcess({
      name: 'stubborn',
      logPath: join(dir, 'log'),
      command: 'sh',
      args: ['-c', 'trap "" TERM; echo up; while :; do sleep 0.1; done'],
    });
    await until('it is up', () => started.log().includes('up'));
    expect(await started.end('SIGTERM', 100)).toMatchObject({ signal: 'SIGKILL' });
    await sweep(dir);
  });

  it('sweeps away what names its directory, and nothing else', async () => {
    const dir = scratch();
    const named = spawn('sleep', ['1000'], { env: { ...process.env, SANDBOX: `${dir}/x` }, stdio: 'ignore' });
    const other = spawn('sleep', ['1000'], { stdio: 'ignore' });
    writeFileSync(join(dir, 'file'), '');
    try {
      await sweep(dir);
      expect(isAlive(named.pid ?? 0)).toBe(false);
      expect(isAlive(other.pid ?? 0)).toBe(true);
      expect(existsSync(dir)).toBe(false);
    } finally {
      other.kill('SIGKILL');
    }
  });
});
