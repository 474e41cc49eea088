/** cgroups/hugetlb: how many huge pages a container can have (--hugetlb-limits). */
import { type FixedLimits, groupWideLimits } from './fixed-limits.js';
import { type Isolator, isolator } from './isolator.js';

export function cgroupsHugetlb(limits: FixedLimits = {}): Isolator {
  return isolator('cgroups/hugetlb', { prepare: async (spec) => groupWideLimits(spec, limits['cgroups/hugetlb']) });
}
