/** Creates an agent's disk and port monitors, which the polling isolators use. */
import type { Logger } from '../../base/system/logger.js';
import type { RangeList } from '../../offers/resources/resource-value.js';
import { SandboxMeter } from '../disk/disk-meter.js';
import { ProjectQuotas } from '../disk/project-quotas.js';
import { QuotaProjectAllocator } from '../disk/projects.js';
import { DiskUsageMonitor, type DiskUsageMonitorSettings } from '../disk/usage-monitor.js';
import type { ProjectWatch } from '../isolators/disk-xfs.js';
import type { IsolatorName } from '../isolators/names.js';
import { MachineListeners } from '../ports/listeners.js';
import { type PortSettings, PortUsageMonitor } from '../ports/usage-monitor.js';
import { rootsDir } from '../sandbox/paths.js';
import type { ContainerStateStore } from '../state/container-state-store.js';

export interface DiskSettings extends DiskUsageMonitorSettings {
  /** The agent's work directory. */
  readonly workDir: string;
  /** Quota project ids reserved for this agent (--xfs-project-range). */
  readonly projectRange: RangeList;
  /** Whether to kill containers at their quota instead of failing writes (--xfs-kill-containers). */
  readonly killsAtQuota: boolean;
}

export interface ResourceMonitorSettings {
  /** Settings of disk/du and disk/xfs. */
  readonly disk?: DiskSettings | undefined;
  /** Settings of network/ports. */
  readonly ports?: PortSettings | undefined;
}

/** The agent's monitors. Each is undefined unless its isolator is enabled. */
export interface ResourceMonitors {
  readonly disk?: DiskUsageMonitor | undefined;
  readonly projects?: ProjectWatch | undefined;
  readonly ports?: PortUsageMonitor | undefined;
}

export function openResourceMonitors(
  isolation: readonly IsolatorName[],
  { disk, ports }: ResourceMonitorSettings,
  { logger, memory }: { readonly logger: Logger; readonly memory: ContainerStateStore },
): ResourceMonitors {
  const has = (name: IsolatorName) => isolation.includes(name);
  return {
    disk:
      disk !== undefined && has('disk/du')
        ? new DiskUsageMonitor(disk, new SandboxMeter(rootsDir(disk.workDir)), logger)
        : undefined,
    projects: disk !== undefined && has('disk/xfs') ? openProjects(disk, memory, logger) : undefined,
    ports:
      ports !== undefined && has('network/ports')
        ? new PortUsageMonitor(ports, new MachineListeners(), logger)
        : undefined,
  };
}

function openProjects(disk: DiskSettings, memory: ContainerStateStore, logger: Logger): ProjectWatch {
  const { enforcesQuota, killsAtQuota, projectRange: range, workDir } = disk;
  const projects = new QuotaProjectAllocator({ range, workDir, memory, quotas: new ProjectQuotas() });
  const onExcess = killsAtQuota ? 'kill' : 'refuse';
  return {
    projects,
    watch: new DiskUsageMonitor(disk, projects, logger),
    onExcess: enforcesQuota ? onExcess : undefined,
  };
}

export async function closeResourceMonitors({ disk, ports, projects }: ResourceMonitors): Promise<void> {
  await Promise.all([disk?.close(), ports?.close(), projects?.watch.close()]);
}
