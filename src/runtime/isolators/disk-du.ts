/**
 * disk/du: measures sandboxes and writable layers, but not volumes, and kills containers over quota with
 * --enforce-container-disk-quota. See docs/protocol.md#isolators.
 */
import { type DiskExcess, type DiskUsageMonitor, quotaOf } from '../disk/usage-monitor.js';
import { type Isolator, isolator, type Limitation } from './isolator.js';
import { pollingIsolator } from './polling-isolator.js';

const BYTES_PER_MB = 1024 * 1024;

export function diskDu(watch: DiskUsageMonitor | undefined): Isolator {
  if (watch === undefined) return isolator('disk/du', {});
  return pollingIsolator('disk/du', watch.containers, diskLimitation, { usage: diskStatistics(watch) });
}

export function diskStatistics(watch: DiskUsageMonitor): Isolator['usage'] {
  return ({ containerId, resources }) => {
    const used = watch.usedBytes(containerId);
    return Promise.resolve(used === undefined ? {} : { disk_used_bytes: used, disk_limit_bytes: quotaOf(resources) });
  };
}

export function diskLimitation({ quotaBytes, usedBytes }: DiskExcess): Limitation {
  const quota = `${(quotaBytes / BYTES_PER_MB).toFixed(1)} MB`;
  return {
    reason: 'REASON_CONTAINER_LIMITATION_DISK',
    message:
      usedBytes === undefined
        ? `Disk usage cannot be held to its quota (${quota}): directories are nested too deep to be measured`
        : `Disk usage (${(usedBytes / BYTES_PER_MB).toFixed(1)} MB) exceeds quota (${quota})`,
    resources: [{ name: 'disk', type: 'SCALAR', scalar: { value: quotaBytes / BYTES_PER_MB } }],
  };
}
