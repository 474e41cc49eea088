/**
 * Converts requests and limits to statistics. The request is the soft limit, a hard limit appears only if there is one,
 * and "unlimited" is reported as the host's capacity. Pure. Source: `usage` of the apache/mesos containerizer.
 */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ContainerResources } from '../isolators/isolator.js';

export interface LimitContext {
  /** Whether a CPU request without a limit is enforced as a hard limit. */
  readonly isCpuRequestHard: boolean;
  readonly machine: { readonly cpus: number; readonly memBytes: number };
}

export function limitStatistics(
  { requests, limits }: ContainerResources,
  { isCpuRequestHard, machine }: LimitContext,
): Partial<mesos.ResourceStatistics> {
  const memMb = limits.memMb ?? requests.memMb;
  const cpus = limits.cpus ?? (isCpuRequestHard ? requests.cpus : undefined);
  return {
    cpus_soft_limit: requests.cpus,
    cpus_limit: cpus === Number.POSITIVE_INFINITY ? machine.cpus : cpus,
    mem_soft_limit_bytes: Math.floor(requests.memMb * BYTES_PER_MB),
    mem_limit_bytes: memMb === Number.POSITIVE_INFINITY ? machine.memBytes : Math.floor(memMb * BYTES_PER_MB),
  };
}

/**
 * Returns the limits of a nested container. Soft limits come from `own`; hard limits from its cgroup (`measured`), or
 * else from its parent (`parent`).
 */
export function nestedLimitStatistics(
  own: Partial<mesos.ResourceStatistics>,
  measured: Partial<mesos.ResourceStatistics>,
  parent: Partial<mesos.ResourceStatistics>,
): Partial<mesos.ResourceStatistics> {
  return {
    ...own,
    cpus_limit: measured.cpus_limit ?? parent.cpus_limit,
    mem_limit_bytes: measured.mem_limit_bytes ?? parent.mem_limit_bytes,
  };
}
