/** cgroups/cpuset: restricts containers to --cpuset-cpus. */
import { type FixedLimits, limitsWithAll } from './fixed-limits.js';
import { type Isolator, isolator } from './isolator.js';

export function cgroupsCpuset(limits: FixedLimits = {}): Isolator {
  return isolator('cgroups/cpuset', { prepare: async (spec) => limitsWithAll(spec, limits['cgroups/cpuset']) });
}
