/** cgroups/io: reports disk I/O and applies --io-limits. */
import { ioStatistics } from '../cgroups/io.js';
import { type FixedLimits, groupWideLimits } from './fixed-limits.js';
import { type Isolator, isolator } from './isolator.js';

export function cgroupsIo(limits: FixedLimits = {}): Isolator {
  return isolator('cgroups/io', {
    prepare: async (spec) => groupWideLimits(spec, limits['cgroups/io']),
    usage: async ({ cgroup }) => ioStatistics((await cgroup?.find('io.stat')) ?? ''),
  });
}
