/** Computes a container's resource usage from the statistics that its agent reports. Pure. */

import type * as mesos from '../../wire/gen/mesos.js';
import type { ContainerUsage } from './ui-commands.js';

const MB = 1024 * 1024;

/** Converts a statistics sample to usage. CPU usage needs two samples, so it is undefined without `earlier`. */
export function computeContainerUsage(
  sample: mesos.ResourceStatistics,
  earlier: mesos.ResourceStatistics | undefined,
): ContainerUsage {
  return {
    cpus: earlier === undefined ? undefined : cpusBetween(earlier, sample),
    memMb: megabytes(sample.mem_total_bytes ?? sample.mem_rss_bytes),
    memLimitMb: megabytes(sample.mem_limit_bytes),
    cpusLimit: sample.cpus_limit,
    diskMb: megabytes(sample.disk_used_bytes),
  };
}

function cpusBetween(earlier: mesos.ResourceStatistics, later: mesos.ResourceStatistics): number | undefined {
  const [before, after] = [cpuSeconds(earlier), cpuSeconds(later)];
  const seconds = later.timestamp - earlier.timestamp;
  if (before === undefined || after === undefined || seconds <= 0) return undefined;
  return Math.max(0, (after - before) / seconds);
}

function cpuSeconds({ cpus_user_time_secs, cpus_system_time_secs }: mesos.ResourceStatistics): number | undefined {
  if (cpus_user_time_secs === undefined && cpus_system_time_secs === undefined) return undefined;
  return (cpus_user_time_secs ?? 0) + (cpus_system_time_secs ?? 0);
}

function megabytes(bytes: number | bigint | undefined): number | undefined {
  return bytes === undefined ? undefined : Number(bytes) / MB;
}
