/** Measures the disk usage of containers sequentially and reports those over quota. */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import { getErrorMessage } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import type { ContainerResources } from '../isolators/isolator.js';
import { Poller } from '../monitoring/poller.js';
import { WatchedContainers, type WatchedGroup } from '../monitoring/watched-containers.js';
import type { DiskMeter } from './disk-meter.js';

export interface DiskUsageMonitorSettings {
  /** Interval between measurements. */
  readonly watchIntervalMs: number;
  /** Whether to report containers over quota (--enforce-container-disk-quota). */
  readonly enforcesQuota: boolean;
}

export interface DiskQuotaViolation {
  readonly quotaBytes: number;
  /** Undefined if directories are nested too deeply to measure. */
  readonly usedBytes: number | undefined;
}

export class DiskUsageMonitor {
  readonly #used = new Map<string, number>();
  readonly #poller: Poller;
  #isClosed = false;
  readonly containers = new WatchedContainers<DiskQuotaViolation>(() => this.#poller.begin());

  constructor(
    private readonly settings: DiskUsageMonitorSettings,
    private readonly meter: DiskMeter,
    private readonly logger: Logger,
  ) {
    this.#poller = new Poller({
      intervalMs: settings.watchIntervalMs,
      poll: () => this.#measureAll(),
      isNeeded: () => !this.containers.isEmpty,
    });
  }

  /** Returns the last measured usage, if there is one. */
  usedBytes(containerId: string): number | undefined {
    return this.#used.get(containerId);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#poller.close(), this.meter.close()]);
  }

  async #measureAll(): Promise<void> {
    for (const group of this.containers.groups()) {
      if (this.#isClosed) return;
      await this.#measure(group);
    }
    for (const containerId of this.#used.keys())
      if (this.containers.find(containerId) === undefined) this.#used.delete(containerId);
  }

  async #measure(group: WatchedGroup): Promise<void> {
    const { containerId } = group;
    const quotaBytes = diskQuotaBytes(group.resources);
    try {
      const usedBytes = await this.meter.measure(group);
      this.#used.set(containerId, usedBytes);
      if (quotaBytes !== undefined && usedBytes > quotaBytes) this.#report(group, { quotaBytes, usedBytes });
    } catch (error) {
      if (this.#isClosed) return;
      this.logger.warn({ containerId, reason: getErrorMessage(error) }, 'cannot measure the disk usage of a container');
      const isHidden = (error as NodeJS.ErrnoException).code === 'ELOOP';
      if (isHidden && quotaBytes !== undefined) this.#report(group, { quotaBytes, usedBytes: undefined });
    }
  }

  #report(group: WatchedGroup, excess: DiskQuotaViolation): void {
    if (this.settings.enforcesQuota) this.containers.report(group, excess);
  }
}

/** Returns the disk quota in bytes. A container that requests no disk has none, as in Mesos. */
export function diskQuotaBytes(resources: ContainerResources | undefined): number | undefined {
  const diskMb = resources?.requests.diskMb ?? 0;
  return diskMb > 0 ? Math.floor(diskMb * BYTES_PER_MB) : undefined;
}
