/**
 * Computes the host's limits on all tasks: the inherited CPU affinity and the limits of their cgroups, which may differ
 * from the agent's. Depends only on file contents; missing or invalid files impose no limit. Sources: cgroup-v2.rst,
 * cgroups(7), cpuset(7).
 */
import { join } from 'node:path';
import {
  type CgroupMount,
  listCgroupPathsFromMount,
  ownCgroupDir,
  parseCgroupMountinfo,
} from '../cgroups/hierarchy.js';
import { agentLimitMarkerPath } from '../cgroups/root.js';
import { type CpuRange, countCpus, formatCpuList, intersectCpuLists, parseCpuList } from './cpu-list.js';

export interface LimitWithSource {
  readonly value: number;
  /** The file or affinity mask that sets the limit, for display. */
  readonly source: string;
}

/** The lowest limits found, which may exceed the host's capacity. Undefined means unlimited. */
export interface TaskLimits {
  readonly cpus?: LimitWithSource | undefined;
  readonly memBytes?: LimitWithSource | undefined;
}

export interface LimitSources extends LimitFlags {
  /** Reads a text file. Returns undefined if it is unreadable. */
  readText(path: string): string | undefined;
  /** Parent directory of container cgroups in the v2 hierarchy. If undefined, containers stay in the agent's cgroup. */
  readonly containersDir?: string | undefined;
}

/** The agent's flags that limit all tasks. */
export interface LimitFlags {
  /** Value of --cpuset-cpus. Undefined means all CPUs. */
  readonly cpusetCpus?: string | undefined;
  /** Value of --total-memory-limit. */
  readonly totalMemoryLimitBytes?: number | undefined;
}

/** The cgroups that enclose the tasks in one hierarchy, starting with the outermost visible one. */
interface Chain extends Pick<CgroupMount, 'version' | 'options'> {
  readonly dirs: readonly string[];
}

export function findTaskLimits(sources: LimitSources): TaskLimits {
  const ownCgroups = sources.readText('/proc/self/cgroup') ?? '';
  const mounts = parseCgroupMountinfo(sources.readText('/proc/self/mountinfo') ?? '');
  const own = mounts.map(
    (mount): Chain => ({ ...mount, dirs: listCgroupPathsFromMount(mount.path, ownCgroupDir(mount, ownCgroups)) }),
  );
  const { containersDir } = sources;
  const mount = mounts.findLast(({ path, version }) => version === 2 && containersDir?.startsWith(`${path}/`));
  const containerChain: Chain | undefined =
    mount && containersDir !== undefined
      ? { ...mount, dirs: listCgroupPathsFromMount(mount.path, containersDir) }
      : undefined;
  const chains = containerChain === undefined ? own : [...own.filter(({ version }) => version === 1), containerChain];
  const reader = new LimitReader(sources);
  return {
    cpus: lowest([
      ...reader.affinity(own, containerChain),
      ...chosenCpus(sources),
      ...chains.flatMap((chain) => reader.cpus(chain)),
    ]),
    memBytes: lowest([...chosenMemory(sources), ...chains.flatMap((chain) => reader.memory(chain))]),
  };
}

function chosenCpus({ cpusetCpus = '' }: LimitSources): readonly LimitWithSource[] {
  const list = parseCpuList(cpusetCpus);
  return list === undefined ? [] : [{ value: countCpus(list), source: `--cpuset-cpus=${cpusetCpus}` }];
}

function chosenMemory({ totalMemoryLimitBytes: value }: LimitSources): readonly LimitWithSource[] {
  return value === undefined ? [] : [{ value, source: '--total-memory-limit' }];
}

class LimitReader {
  constructor(private readonly sources: LimitSources) {}

  cpus({ dirs, options, version }: Chain): readonly LimitWithSource[] {
    if (version === 1 && !options.includes('cpu')) return [];
    return dirs.flatMap((dir) => {
      if (version === 2) {
        const [quota, period] = this.#find(dir, 'cpu.max')?.trim().split(' ') ?? [];
        return cpuLimit(quota, period, join(dir, 'cpu.max'));
      }
      return cpuLimit(
        this.#find(dir, 'cpu.cfs_quota_us'),
        this.#find(dir, 'cpu.cfs_period_us'),
        join(dir, 'cpu.cfs_quota_us'),
      );
    });
  }

  memory({ dirs, options, version }: Chain): readonly LimitWithSource[] {
    if (version === 1 && !options.includes('memory')) return [];
    const file = version === 2 ? 'memory.max' : 'memory.limit_in_bytes';
    return dirs.flatMap((dir) => {
      const value = parseCount(this.#find(dir, file));
      // The limit that an agent has set follows from the capacity or from an earlier flag, and so must not reduce it.
      if (value === undefined || this.#find(agentLimitMarkerPath(dir, value), 'cgroup.procs') !== undefined) return [];
      return [{ value, source: join(dir, file) }];
    });
  }

  /**
   * Returns the CPU affinity that tasks inherit. A restriction that comes only from the agent's cpuset does not apply
   * to tasks in another cgroup.
   */
  affinity(own: readonly Chain[], containerChain: Chain | undefined): readonly LimitWithSource[] {
    const text = /^Cpus_allowed_list:\s*(.*)$/m.exec(this.sources.readText('/proc/self/status') ?? '')?.[1];
    const mask = this.#online(text);
    if (mask === undefined) return [];
    const list = formatCpuList(mask);
    const limit = { value: countCpus(mask), source: `the agent's CPU affinity is ${list}` };
    const cpuset = containerChain && this.#cpuset(containerChain);
    if (cpuset === undefined) return [limit];
    const ownCpuset = own.findLast(({ version }) => version === 2);
    return ownCpuset !== undefined && this.#cpuset(ownCpuset)?.list === list ? [cpuset] : [limit, cpuset];
  }

  /** Returns the innermost effective cpuset of the chain. */
  #cpuset({ dirs }: Chain): (LimitWithSource & { readonly list: string }) | undefined {
    const file = 'cpuset.cpus.effective';
    for (const dir of dirs.toReversed()) {
      const cpus = this.#online(this.#find(dir, file));
      if (cpus !== undefined) return { list: formatCpuList(cpus), value: countCpus(cpus), source: join(dir, file) };
    }
    return undefined;
  }

  #online(text: string | undefined): readonly CpuRange[] | undefined {
    const list = parseCpuList(text ?? '');
    const online = parseCpuList(this.sources.readText('/sys/devices/system/cpu/online') ?? '');
    const cpus = list && online ? intersectCpuLists(list, online) : list;
    return cpus?.length === 0 ? undefined : cpus;
  }

  #find(dir: string, file: string): string | undefined {
    return this.sources.readText(join(dir, file));
  }
}

/** Converts a CFS quota and period, in microseconds, to CPUs with a resolution of 0.001. */
function cpuLimit(
  quotaText: string | undefined,
  periodText: string | undefined,
  source: string,
): readonly LimitWithSource[] {
  const quota = parseCount(quotaText);
  const period = parseCount(periodText);
  if (quota === undefined || period === undefined) return [];
  return [{ value: Math.max(1, Math.floor((quota * 1000) / period)) / 1000, source }];
}

/** Parses a positive limit. Returns undefined for "max", its v1 equivalent -1, and non-numeric text. */
function parseCount(text: string | undefined): number | undefined {
  const value = /^\d+$/.test(text?.trim() ?? '') ? Number(text) : 0;
  return value > 0 ? value : undefined;
}

function lowest([first, ...others]: readonly LimitWithSource[]): LimitWithSource | undefined {
  return first && others.reduce((low, limit) => (limit.value < low.value ? limit : low), first);
}
