import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  describeLimits,
  formatUnlistedResources,
  measureAmounts,
  offeredDiskMb,
  offeredMemMb,
} from '../../../src/runtime/fingerprint/capacity.js';

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

describe('offered host capacity', () => {
  it('keeps 1 GB of memory, or half of a small machine', () => {
    expect(offeredMemMb(24 * GIB)).toBe(23 * 1024);
    expect(offeredMemMb(2 * GIB)).toBe(1024);
    expect(offeredMemMb(2 * GIB - MIB)).toBe(1023);
    expect(offeredMemMb(512 * MIB)).toBe(256);
    expect(offeredMemMb(25_276_502_016)).toBe(23_081);
    expect(offeredMemMb(undefined)).toBe(1024);
  });

  it('holds back 5 GB of disk, or half of a small disk', () => {
    expect(offeredDiskMb(100 * GIB)).toBe(95 * 1024);
    expect(offeredDiskMb(10 * GIB)).toBe(5 * 1024);
    expect(offeredDiskMb(8 * GIB)).toBe(4 * 1024);
    expect(offeredDiskMb(undefined)).toBe(10 * 1024);
  });

  it('never offers more than there is', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 2 ** 50 }), (bytes) => {
        for (const offered of [offeredMemMb(bytes), offeredDiskMb(bytes)]) {
          expect(offered).toBeGreaterThanOrEqual(0);
          expect(offered * MIB).toBeLessThanOrEqual(bytes);
          expect(Number.isInteger(offered)).toBe(true);
        }
      }),
    );
  });

  it('fills in only resources that are not configured', () => {
    const capacity = { onlineCpus: 4, memTotalBytes: 8 * GIB, workDirDiskBytes: 20 * GIB };
    expect(formatUnlistedResources(measureAmounts(capacity), new Set())).toBe(
      'cpus:4;mem:7168;disk:15360;ports:[31000-32000]',
    );
    expect(formatUnlistedResources(measureAmounts(capacity), new Set(['mem', 'ports', 'gpus']))).toBe(
      'cpus:4;disk:15360',
    );
    expect(formatUnlistedResources(measureAmounts(capacity), new Set(['cpus', 'mem', 'disk', 'ports']))).toBe('');
    expect(formatUnlistedResources(measureAmounts({}), new Set())).toBe(
      'cpus:1;mem:1024;disk:10240;ports:[31000-32000]',
    );
  });

  it('caps offers at cgroup limits and names their source', () => {
    const machine = { onlineCpus: 16, memTotalBytes: 64 * GIB };
    const cpus = { value: 1.5, source: '/cpu.max' };
    const memBytes = { value: 2 * GIB, source: '/memory.max' };
    expect(
      formatUnlistedResources(measureAmounts({ ...machine, limits: { cpus, memBytes } }), new Set(['disk', 'ports'])),
    ).toBe('cpus:1.5;mem:1024');
    expect(describeLimits({ ...machine, limits: { cpus, memBytes } })).toBe(
      '1.5 of 16 cpus (/cpu.max) and 2048 of 65536 MB of memory (/memory.max)',
    );
    expect(describeLimits({ ...machine, limits: { memBytes } })).toBe('2048 of 65536 MB of memory (/memory.max)');
    const huge = { cpus: { ...cpus, value: 99 }, memBytes: { ...memBytes, value: 2 ** 63 } };
    expect(describeLimits({ ...machine, limits: huge })).toBeUndefined();
    expect(describeLimits(machine)).toBeUndefined();
    expect(describeLimits({ limits: { cpus } })).toBe('1.5 cpus (/cpu.max)');
  });
});
