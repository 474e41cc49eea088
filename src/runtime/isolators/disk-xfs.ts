/**
 * disk/xfs: enforces disk requests with XFS or ext4 project quotas. Polling finds containers that bypass the quota or
 * are to be killed for exceeding it (--xfs-kill-containers). See docs/protocol.md#isolators.
 */
import type { ContainerSpec } from '../containerizer.js';
import type { QuotaProjectAllocator } from '../disk/projects.js';
import { type DiskUsageMonitor, quotaOf } from '../disk/usage-monitor.js';
import { parentSandboxDir } from '../sandbox/paths.js';
import { diskLimitation, diskStatistics } from './disk-du.js';
import { type ContainerResources, type Isolator, isolator } from './isolator.js';
import { pollingIsolator } from './polling-isolator.js';

/** Space allowed above the quota, so that the excess is detected and the container killed. */
const HEADROOM_BYTES = 10 * 1024 * 1024;

export interface ProjectWatch {
  readonly watch: DiskUsageMonitor;
  readonly projects: QuotaProjectAllocator;
  /** Whether exceeding the quota fails the write or kills the container. Undefined disables enforcement. */
  readonly onExcess: 'refuse' | 'kill' | undefined;
}

export function diskXfs(settings: ProjectWatch | undefined): Isolator {
  if (settings === undefined) return isolator('disk/xfs', {});
  const { onExcess, projects, watch } = settings;
  const watched = pollingIsolator('disk/xfs', watch.containers, diskLimitation, { usage: diskStatistics(watch) });
  const limit = async (containerId: string, resources: ContainerResources) => {
    const quota = quotaOf(resources);
    const headroom = onExcess === 'kill' ? HEADROOM_BYTES : 0;
    if (onExcess !== undefined) await projects.limit(containerId, quota && quota + headroom);
  };
  const assign = async ({ containerId, limits, requests, root, sandboxDir, within }: ContainerSpec) => {
    const changes = root?.changesDir === undefined ? [] : [root.changesDir];
    if (within === undefined) {
      await projects.assign(containerId, [sandboxDir, ...changes]);
      return limit(containerId, { requests, limits });
    }
    if (within.size !== undefined && !projects.has(within.containerId)) {
      await projects.assign(within.containerId, [parentSandboxDir(sandboxDir)]);
      await limit(within.containerId, within.size);
    }
    // Track a group task's sandbox separately, so that it is not charged to the group after the task exits.
    const own = within.size === undefined ? changes : [sandboxDir, ...changes];
    await projects.assign(containerId, own, within.containerId);
  };
  return {
    ...watched,
    async prepare(spec, cgroups, context) {
      await assign(spec);
      return watched.prepare(spec, cgroups, context);
    },
    async update(container, resources) {
      await watched.update(container, resources);
      if (container.within === undefined) await limit(container.containerId, resources);
    },
    async cleanup(containerId) {
      await watched.cleanup(containerId);
      await projects.release(containerId);
    },
  };
}
