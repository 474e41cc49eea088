import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Cgroup } from '../../../src/runtime/cgroups/cgroup.js';
import { ProtectedMemory } from '../../../src/runtime/cgroups/protected-memory.js';

const MB = 1 << 20;

describe('protected memory', () => {
  let mount: string;
  beforeEach(() => {
    mount = mkdtempSync(join(tmpdir(), 'mesoctl-protected-'));
  });
  afterEach(() => rmSync(mount, { recursive: true }));

  function make(path: string, low: number): void {
    mkdirSync(join(mount, path), { recursive: true });
    writeFileSync(join(mount, path, 'memory.low'), String(low));
  }
  const low = (path: string) => Number(readFileSync(join(mount, path, 'memory.low'), 'utf8'));
  const open = (path: string) => new ProtectedMemory(new Cgroup(join(mount, path)), mount);

  // All sums have eight digits, because a shorter write would leave old digits in the plain file.
  it('is the sum over the current containers', async () => {
    make('mesos', 0);
    const memory = open('mesos');
    memory.set('a', 16 * MB);
    memory.set('b', 32 * MB);
    await expect.poll(() => low('mesos')).toBe(48 * MB);
    memory.set('a', 24 * MB);
    memory.delete('unknown');
    await expect.poll(() => low('mesos')).toBe(56 * MB);
    memory.delete('b');
    await expect.poll(() => low('mesos')).toBe(24 * MB);
  });

  it('raises memory.low of ancestor cgroups, and never lowers it', async () => {
    make('top', 10 * MB);
    make('top/slice', 64 * MB);
    make('top/slice/neighbour', 16 * MB);
    make('top/slice/mesos', 0);
    const memory = open('top/slice/mesos');
    memory.set('a', 40 * MB);
    await expect.poll(() => low('top')).toBe(64 * MB);
    expect([low('top/slice/mesos'), low('top/slice')]).toEqual([40 * MB, 64 * MB]);
    memory.set('b', 32 * MB);
    await expect.poll(() => low('top')).toBe(88 * MB);
    expect(low('top/slice')).toBe(88 * MB);
  });

  it("includes another agent's cgroup below the root", async () => {
    make('mesos', 0);
    make('mesos/agent-2', 32 * MB);
    make('mesos/supervisors', 0);
    const memory = open('mesos');
    memory.set('a', 16 * MB);
    await expect.poll(() => low('mesos')).toBe(48 * MB);
  });

  it('tolerates an ancestor whose memory.low cannot be written', async () => {
    make('top/mesos', 0);
    rmSync(join(mount, 'top/memory.low'), { force: true });
    const memory = open('top/mesos');
    memory.set('a', 40 * MB);
    await expect.poll(() => low('top/mesos')).toBe(40 * MB);
    memory.set('a', 48 * MB);
    await expect.poll(() => low('top/mesos')).toBe(48 * MB);
  });
});
