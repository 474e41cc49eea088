/** cgroups/io: reports disk I/O and applies --io-limits and the disk limits of tasks. */

import { MesoError } from '../../../base/error.js';
import { featuresOfRateLimits, lowerRate } from '../../../wire/rate-limits.js';
import type { CgroupWrite } from '../../cgroups/cgroup.js';
import { type IoLimits, ioWrites, parseIoStatistics } from '../../cgroups/io.js';
import type { ContainerSpec } from '../../containerizer.js';
import { findDisk } from '../../devices/find-disk.js';
import type { IsolatorContext } from '../definition.js';
import { createIsolator, type Isolator, launchFailedError, taskGroupCgroupContribution } from '../isolator.js';

export async function cgroupsIoIsolator({
  ioLimits,
  workDir,
}: IsolatorContext & { readonly ioLimits?: IoLimits | undefined }): Promise<Isolator> {
  const writes = ioLimits === undefined ? [] : ioWrites(await requireDisk(workDir), ioLimits);
  return createIsolator('cgroups/io', {
    async prepare(spec) {
      const isLimited = featuresOfRateLimits(spec.rateLimits)['disk-limits'];
      return taskGroupCgroupContribution(spec, isLimited ? await taskIoWrites(spec, workDir, ioLimits) : writes);
    },
    usage: async ({ cgroup }) => parseIoStatistics((await cgroup?.find('io.stat')) ?? ''),
  });
}

/** Returns a write for each disk of the work directory and of the persistent volumes. Throws LAUNCH_FAILED. */
async function taskIoWrites(
  { rateLimits = {}, volumes = [], within }: ContainerSpec,
  workDir: string,
  ceilings: IoLimits = {},
): Promise<readonly CgroupWrite[]> {
  const writes = new Map<string, readonly CgroupWrite[]>();
  for (const directory of [workDir, ...[...volumes, ...(within?.volumes ?? [])].map(({ source }) => source)]) {
    const disk = await findDisk(directory);
    if (disk === undefined)
      throw launchFailedError(
        `cannot enforce the disk limits: ${directory} is not on a block device that the kernel can throttle. Use ext4 or xfs, or remove the limits`,
      );
    if (writes.has(disk)) continue;
    // --io-limits covers only the disk of the work directory.
    const max = directory === workDir ? ceilings : {};
    const limits = {
      readBytes: lowerRate(rateLimits.disk_read, max.readBytes),
      writeBytes: lowerRate(rateLimits.disk_write, max.writeBytes),
      readOperations: lowerRate(rateLimits.disk_iops, max.readOperations),
      writeOperations: lowerRate(rateLimits.disk_iops, max.writeOperations),
    };
    writes.set(disk, ioWrites(disk, limits));
  }
  return [...writes.values()].flat();
}

async function requireDisk(workDir: string): Promise<string> {
  const disk = await findDisk(workDir);
  if (disk !== undefined) return disk;
  throw new MesoError('BAD_INPUT', `--io-limits: ${workDir} is not on a block device that the kernel can throttle`, {
    suggestions: ['use a --work-dir on ext4 or xfs'],
  });
}
