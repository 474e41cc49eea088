/** Tests how `--isolation auto` is resolved across agent restarts. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createLogger } from '../../../src/base/system/logger.js';
import {
  effectiveIoLimits,
  resolveAgentIsolation,
  storeIsolation,
} from '../../../src/daemon/agent/shell/resolve-isolation.js';
import { DEFAULT_ISOLATION } from '../../../src/runtime/isolators/names.js';
import type { IsolationProbeResults } from '../../../src/runtime/isolators/requirements.js';

const names = ['user', 'mnt', 'pid', 'ipc', 'uts', 'cgroup', 'tracking'];
const FULL: IsolationProbeResults = {
  isRoot: true,
  namespaces: new Map(names.map((name) => [name, 0])),
  cgroupMount: '/sys/fs/cgroup',
  controllers: ['cpu', 'memory', 'pids'],
  trackingErrno: 0,
};
const HYBRID: IsolationProbeResults = { ...FULL, controllers: [] };

describe('isolation of an agent', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-isolation-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  async function start(
    facts: IsolationProbeResults,
    { hasRunBefore = true, requested = undefined as string[] | undefined } = {},
  ) {
    const logger = createLogger({ name: 'test', level: 'silent' });
    const options = { requested, cgroupsRoot: 'mesos', directory, hasRunBefore, logger };
    const isolation = await resolveAgentIsolation(options, () => Promise.resolve(facts));
    await storeIsolation(directory, isolation);
    return isolation;
  }

  it('falls back to what the host supports, consistently across restarts', async () => {
    const first = await start(HYBRID, { hasRunBefore: false });
    expect(first).toContain('posix/mem');
    expect(await start(HYBRID, { requested: ['auto'] })).toEqual(first);
    expect(readFileSync(join(directory, 'isolation'), 'utf8')).toBe(`${first.join(',')}\n`);
  });

  it("grows with the host's features and is reduced only on explicit request", async () => {
    await start(HYBRID, { hasRunBefore: false });
    expect([...(await start(FULL))].sort()).toEqual([...DEFAULT_ISOLATION].sort());
    await expect(start(HYBRID)).rejects.toMatchObject({ code: 'ISOLATION_MISSING' });
    expect(await start(HYBRID, { requested: ['posix/cpu'] })).toEqual(['posix/cpu']);
    expect(await start(HYBRID)).toContain('posix/mem');
  });

  it('adds explicitly named isolators to auto for that start only', async () => {
    const first = await start(HYBRID, { hasRunBefore: false, requested: ['auto', 'linux/nnp', 'posix/disk'] });
    expect(first).toEqual(expect.arrayContaining(['posix/mem', 'namespaces/pid', 'linux/nnp', 'disk/du']));
    expect(await start(HYBRID)).not.toContain('linux/nnp');
  });

  it('adds cgroups/io where it can be enabled, and still starts once it cannot', async () => {
    const withIo = { ...FULL, controllers: [...FULL.controllers, 'io'], canEnableIo: true };
    expect(await start(withIo)).toContain('cgroups/io');
    expect(await start({ ...withIo, canEnableIo: false })).not.toContain('cgroups/io');
    await start(withIo);
    expect(await start({ ...withIo, controllers: FULL.controllers })).not.toContain('cgroups/io');
  });

  it('applies --io-limits only if cgroups/io is named', () => {
    const values = [undefined, ['auto'], ['auto', 'cgroups/io'], ['cgroups/blkio']];
    const ioLimits = { writeBytes: 1 };
    const applied = values.map((isolation) => effectiveIoLimits({ ioLimits, isolation }) === ioLimits);
    expect(applied).toEqual([false, false, true, true]);
  });

  it('requires the full default set after an upgrade from a version that stored none', async () => {
    await expect(start(HYBRID)).rejects.toMatchObject({ code: 'ISOLATION_MISSING' });
    expect(await start(FULL)).toHaveLength(DEFAULT_ISOLATION.length);
  });
});
