/**
 * disk/xfs: enforces disk requests with XFS or ext4 project quotas. Polling finds containers that bypass the quota or
 * are to be killed for exceeding it (--xfs-kill-containers). See docs/reference/protocol.md#isolators.
 */

import type { RangeList } from '../../offers/resources/resource-value.js';
import type { ContainerSpec } from '../containerizer.js';
import { ProjectQuotas } from '../disk/project-quotas.js';
import { QuotaProjectAllocator } from '../disk/projects.js';
import { diskQuotaBytes } from '../disk/usage-monitor.js';
import { parentSandboxDir } from '../sandbox/paths.js';
import type { HostIsolatorFactory, IsolatorHostDeps } from './definition.js';
import { type DiskSettings, diskUsageIsolator } from './disk-du.js';
import type { ContainerResources, Isolator } from './isolator.js';

/** Space allowed above the quota, so that the excess is detected and the container killed. */
const HEADROOM_BYTES = 10 * 1024 * 1024;

interface XfsSettings extends DiskSettings {
  /** Quota project ids reserved for this agent. */
  readonly xfsProjectRange: RangeList;
  /** Whether exceeding the quota kills the container instead of failing the write. */
  readonly xfsKillsContainers: boolean;
}

export function diskXfsIsolator(settings: XfsSettings): HostIsolatorFactory {
  return (host) => createOnHost(settings, host);
}

function createOnHost(settings: XfsSettings, { stateStore }: IsolatorHostDeps): Isolator {
  const { enforcesDiskQuota, workDir, xfsKillsContainers, xfsProjectRange: range } = settings;
  const projects = new QuotaProjectAllocator({ range, workDir, stateStore, quotas: new ProjectQuotas() });
  const watched = diskUsageIsolator('disk/xfs', settings, projects);
  const limit = async (containerId: string, resources: ContainerResources) => {
    const quota = diskQuotaBytes(resources);
    const headroom = xfsKillsContainers ? HEADROOM_BYTES : 0;
    if (enforcesDiskQuota) await projects.limit(containerId, quota && quota + headroom);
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
    projectCounts: () => projects.counts,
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
