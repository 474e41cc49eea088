/**
 * disk/du: measures sandboxes and writable layers, but not volumes, and kills containers over quota with
 * --enforce-container-disk-quota. See docs/reference/protocol.md#isolators.
 */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import { type DiskMeter, SandboxMeter } from '../disk/disk-meter.js';
import { type DiskQuotaViolation, DiskUsageMonitor, diskQuotaBytes } from '../disk/usage-monitor.js';
import { writableLayersDir } from '../sandbox/paths.js';
import type { IsolatorContext } from './definition.js';
import type { ContainerLimitation, Isolator } from './isolator.js';
import { pollingIsolator } from './polling-isolator.js';

export interface DiskSettings extends IsolatorContext {
  readonly containerDiskWatchIntervalMs: number;
  readonly enforcesDiskQuota: boolean;
}

export function diskDuIsolator(settings: DiskSettings): Isolator {
  return diskUsageIsolator('disk/du', settings, new SandboxMeter(writableLayersDir(settings.workDir)));
}

/** Creates an isolator that polls `meter`, reports disk usage, and kills containers over quota if that is enforced. */
export function diskUsageIsolator(name: Isolator['name'], settings: DiskSettings, meter: DiskMeter): Isolator {
  const { containerDiskWatchIntervalMs: watchIntervalMs, enforcesDiskQuota: enforcesQuota, logger } = settings;
  const monitor = new DiskUsageMonitor({ watchIntervalMs, enforcesQuota }, meter, logger);
  return pollingIsolator(name, monitor, diskLimitation, { usage: diskStatistics(monitor) });
}

function diskStatistics(monitor: DiskUsageMonitor): Isolator['usage'] {
  return ({ containerId, resources }) => {
    const used = monitor.usedBytes(containerId);
    return Promise.resolve(
      used === undefined ? {} : { disk_used_bytes: used, disk_limit_bytes: diskQuotaBytes(resources) },
    );
  };
}

function diskLimitation({ quotaBytes, usedBytes }: DiskQuotaViolation): ContainerLimitation {
  const quota = `${(quotaBytes / BYTES_PER_MB).toFixed(1)} MB`;
  return {
    reason: 'REASON_CONTAINER_LIMITATION_DISK',
    message:
      usedBytes === undefined
        ? `Cannot enforce the disk quota (${quota}): directories are nested too deep to be measured`
        : `Disk usage (${(usedBytes / BYTES_PER_MB).toFixed(1)} MB) exceeds quota (${quota})`,
    resources: [{ name: 'disk', type: 'SCALAR', scalar: { value: quotaBytes / BYTES_PER_MB } }],
  };
}
