/** Creates an agent's disk and port monitors, which the polling isolators use. */
import type { Logger } from '../base/system/logger.js';
import type { RangeList } from '../offers/resources/resource-value.js';
import type { ContainerMemory } from './container-memory.js';
import { SandboxMeter } from './disk/disk-meter.js';
import { DiskWatch, type DiskWatchSettings } from './disk/disk-watch.js';
import { ProjectQuotas } from './disk/project-quotas.js';
import { Projects } from './disk/projects.js';
import type { ProjectWatch } from './isolators/disk-xfs.js';
import type { IsolatorName } from './isolators/names.js';
import { MachineListeners } from './ports/listeners.js';
import { type PortSettings, PortWatch } from './ports/port-watch.js';
import { rootsDir } from './sandbox/paths.js';

export interface DiskSettings extends DiskWatchSettings {
  /** The agent's work directory. */
  readonly workDir: string;
  /** Quota project ids reserved for this agent (--xfs-project-range). */
  readonly projectRange: RangeList;
  /** Whether to kill containers at their quota instead of failing writes (--xfs-kill-containers). */
  readonly killsAtQuota: boolean;
}

export interface WatchSettings {
  /** Settings of disk/du and disk/xfs. */
  readonly disk?: DiskSettings | undefined;
  /** Settings of network/ports. */
  readonly ports?: PortSettings | undefined;
}

/** The agent's monitors. Each is undefined unless its isolator is enabled. */
export interface Watches {
  readonly disk?: DiskWatch | undefined;
  readonly projects?: ProjectWatch | undefined;
  readonly ports?: PortWatch | undefined;
}

export function openWatches(
  isolation: readonly IsolatorName[],
  { disk, ports }: WatchSettings,
  { logger, memory }: { readonly logger: Logger; readonly memory: ContainerMemory },
): Watches {
  const has = (name: IsolatorName) => isolation.includes(name);
  return {
    disk:
      disk !== undefined && has('disk/du')
        ? new DiskWatch(disk, new SandboxMeter(rootsDir(disk.workDir)), logger)
        : undefined,
    projects: disk !== undefined && has('disk/xfs') ? openProjects(disk, memory, logger) : undefined,
    ports:
      ports !== undefined && has('network/ports') ? new PortWatch(ports, new MachineListeners(), logger) : undefined,
  };
}

function openProjects(disk: DiskSettings, memory: ContainerMemory, logger: Logger): ProjectWatch {
  const { enforcesQuota, killsAtQuota, projectRange: range, workDir } = disk;
  const projects = new Projects({ range, workDir, memory, quotas: new ProjectQuotas() });
  const onExcess = killsAtQuota ? 'kill' : 'refuse';
  return { projects, watch: new DiskWatch(disk, projects, logger), onExcess: enforcesQuota ? onExcess : undefined };
}

export async function closeWatches({ disk, ports, projects }: Watches): Promise<void> {
  await Promise.all([disk?.close(), ports?.close(), projects?.watch.close()]);
}
