/** cgroups/cpuset: restricts containers to --cpuset-cpus. */
import { type FixedLimits, groupWideLimits } from './fixed-limits.js';
import { type Isolator, isolator } from './isolator.js';

export function cgroupsCpuset(limits: FixedLimits = {}): Isolator {
  return isolator('cgroups/cpuset', { prepare: async (spec) => groupWideLimits(spec, limits['cgroups/cpuset']) });
}
