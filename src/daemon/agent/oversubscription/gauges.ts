/**
 * Reads the kernel's cumulative counters for the host and its containers. The difference of two readings is the usage
 * in between. Unavailable counters are omitted.
 */
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { readOrEmptySync } from '../../../base/system/optional-files.js';
import { parseFlatKeyed } from '../../../runtime/cgroups/flat-keyed.js';
import { parseMemoryBytes, unreclaimableMemoryBytes, workingSetBytes } from '../../../runtime/cgroups/memory.js';
import { freeDiskSwapKb } from '../../../runtime/fingerprint/free-swap.js';
import { parseNetDevStatistics } from '../../../runtime/network/traffic.js';
import { TICKS_PER_SEC } from '../../../runtime/process/process-tree.js';
import type { DiskCounters, IoCounters } from '../usage/io-history.js';

const USEC_PER_SEC = 1_000_000;
const KB_PER_MB = 1024;
const SECTOR_BYTES = 512;
const DOCKER_ID = /[0-9a-f]{64}/;

export interface MachineReading {
  /** Cumulative busy time of all cores. */
  readonly busySecs: number;
  readonly memMb: number;
  readonly freeMemMb: number;
  /** Cumulative time in which some process was stalled on memory. */
  readonly memWaitSecs: number;
  readonly load5Min: number;
  readonly load15Min: number;
}

export interface ContainerReading {
  readonly cpuSecs: number;
  /** Cumulative time in which a thread waited for a CPU, excluding throttling by the container's own limit. */
  readonly waitSecs: number;
  /** Memory that is freed only when the container exits. Undefined if not measured. */
  readonly memMb?: number | undefined;
}

/** A container's cumulative CPU time and current memory usage. */
export interface UsageReading {
  readonly cpuSecs: number;
  /** Undefined without cgroup memory accounting. */
  readonly memBytes: number | undefined;
  /** `memBytes` without the inactive page cache. Undefined if that is unknown. */
  readonly workingSetBytes?: number | undefined;
}

/** The state of the memory limit of all tasks. */
export interface TotalLimitReading {
  /** The directory of the cgroup that has the limit. */
  readonly cgroup: string;
  readonly limitMb: number;
  /** What tasks can still take, after the kernel has reclaimed their page cache and filled the swap space. */
  readonly availableMb: number;
  /** Cumulative number of times that the tasks reached the limit. */
  readonly hits: number;
  /** Cumulative number of pages that the kernel had reclaimed, and had to read again. */
  readonly refaults: number;
}

export interface ProcAndCgroupPaths {
  readonly proc: string;
  /** The cgroup v2 mount point, if any. */
  readonly cgroupMount: string | undefined;
  readonly cgroupsRoot?: string | undefined;
}

export class ResourceUsageReader {
  /** The agent's cgroup, which containers without their own also run in. */
  readonly #own: string | undefined;

  constructor(private readonly paths: ProcAndCgroupPaths) {
    const own = join(paths.proc, 'self/cgroup');
    this.#own = existsSync(own) ? parseCgroup(readFileSync(own, 'utf8')) : undefined;
  }

  async readMachine(): Promise<MachineReading> {
    const read = (name: string) => readFile(join(this.paths.proc, name), 'utf8');
    const [stat, meminfo, loads, pressure] = await Promise.all([
      read('stat'),
      read('meminfo'),
      read('loadavg'),
      read('pressure/memory').catch(() => ''),
    ]);
    const [, load5Min = 0, load15Min = 0] = loads.split(' ').map(Number);
    const machine = parseMachine(stat, meminfo);
    const freeMemMb = Math.min(machine.freeMemMb, this.#readTaskHeadroom()?.headroomMb ?? Number.POSITIVE_INFINITY);
    return { ...machine, freeMemMb, memWaitSecs: parsePsiStallSeconds(pressure), load5Min, load15Min };
  }

  /** Returns what is left of the limit of all tasks, which they can reach while the host still has memory. */
  #readTaskHeadroom() {
    const { cgroupMount, cgroupsRoot } = this.paths;
    if (!cgroupMount || !cgroupsRoot) return undefined;
    const cgroup = join(cgroupMount, cgroupsRoot);
    const read = (name: string) => readOrEmptySync(join(cgroup, name));
    const limitMb = parseMemoryBytes(read('memory.max') || 'max') / BYTES_PER_MB;
    if (!Number.isFinite(limitMb)) return undefined;
    const stat = read('memory.stat');
    const usedMb = unreclaimableMemoryBytes(Number(read('memory.current')), stat) / BYTES_PER_MB;
    return { cgroup, limitMb, headroomMb: limitMb - usedMb, stat };
  }

  /** Returns undefined if the tasks have no combined limit. The limit covers no swap space, not even in zram. */
  readTotalLimit(): TotalLimitReading | undefined {
    const found = this.#readTaskHeadroom();
    if (found === undefined) return undefined;
    const { cgroup, headroomMb, limitMb } = found;
    const swapMb = meminfoMb(readOrEmptySync(join(this.paths.proc, 'meminfo')), 'SwapFree');
    const hits = parseFlatKeyed(readOrEmptySync(join(cgroup, 'memory.events.local'))).get('max') ?? 0;
    const stat = parseFlatKeyed(found.stat);
    const refaults = (stat.get('workingset_refault_file') ?? 0) + (stat.get('workingset_refault_anon') ?? 0);
    return { cgroup, limitMb, availableMb: headroomMb + swapMb, hits, refaults };
  }

  /**
   * Returns the percentage of about the last 10 s in which a process of the cgroup waited for memory or for a disk. It is
   * 0 without PSI. The kernel counts the wait for a reclaimed page as memory pressure only if the page was active.
   */
  readStallPercent(cgroup: string): number {
    const read = (file: string) => Number(/^some avg10=(\S+)/m.exec(readOrEmptySync(join(cgroup, file)))?.[1] ?? 0);
    return Math.max(read('memory.pressure'), read('io.pressure'));
  }

  /** Reads the host's memory. Free swap on a disk counts as available. */
  readHostMemory(): { readonly totalMb: number; readonly availableMb: number } {
    const meminfo = readOrEmptySync(join(this.paths.proc, 'meminfo'));
    const swapKb = freeDiskSwapKb(meminfo, readOrEmptySync(join(this.paths.proc, 'swaps')));
    const availableMb = meminfoMb(meminfo, 'MemAvailable') + swapKb / KB_PER_MB;
    return { totalMb: meminfoMb(meminfo, 'MemTotal'), availableMb };
  }

  /** Returns the memory that the kernel cannot reclaim from a container, if it has a memory cgroup of its own. */
  readHeldMemory(pid: number, containerId: string): { readonly cgroup: string; readonly memMb: number } | undefined {
    return this.#readCgroup(pid, containerId, (read, _find, cgroup) => {
      if (!cgroup.endsWith(containerId) && !DOCKER_ID.test(cgroup)) return undefined;
      const bytes = unreclaimableMemoryBytes(Number(read('memory.current')), read('memory.stat'));
      return { cgroup, memMb: bytes / BYTES_PER_MB };
    });
  }

  /** Reads only CPU time and memory. */
  readUsage(pid: number, containerId: string): UsageReading | undefined {
    return this.#readCgroup(pid, containerId, (read, find) => {
      const memory = find('memory.current');
      const stat = memory && find('memory.stat');
      return {
        cpuSecs: (parseFlatKeyed(read('cpu.stat')).get('usage_usec') ?? 0) / USEC_PER_SEC,
        memBytes: memory === undefined ? undefined : Number(memory),
        workingSetBytes: stat === undefined ? undefined : workingSetBytes(Number(memory), stat),
      };
    });
  }

  /**
   * Returns a container's counters, or undefined if it has exited or has no cgroup. Reads are synchronous, because
   * there may be a thousand containers and a thread pool round trip costs ten times the read. `withMemory` adds
   * memory.stat, which the kernel is slow to compute.
   */
  readContainer(pid: number, containerId: string, withMemory: boolean): ContainerReading | undefined {
    return this.#readCgroup(pid, containerId, (read, find) => {
      const counted = parseFlatKeyed(read('cpu.stat'));
      const memory = withMemory ? find('memory.stat') : undefined;
      const secs = (name: string) => (counted.get(name) ?? 0) / USEC_PER_SEC;
      return {
        cpuSecs: secs('usage_usec'),
        waitSecs: parsePsiStallSeconds(find('cpu.pressure') ?? '') - secs('throttled_usec'),
        memMb: memory === undefined ? undefined : parseOwnMemoryMb(memory),
      };
    });
  }

  /** Reads the network and disk counters of a container, including those of its nested containers. */
  readIo(pid: number, containerId: string): IoCounters {
    const ofCgroup = this.#readCgroup(pid, containerId, (read, _find, dir) => {
      const disks = parseIoStat(read('io.stat'));
      // The file is missing or unreadable if the kernel was booted with psi=0.
      const pressure = readOrEmptySync(join(dir, 'io.pressure'));
      return { disks, waitSecs: pressure === '' ? undefined : parsePsiStallSeconds(pressure) };
    });
    return { ...ofCgroup, network: this.#readNetwork(String(pid)) };
  }

  readHostIo(): IoCounters {
    return { disks: parseDiskStats(readOrEmptySync(join(this.paths.proc, 'diskstats'))) };
  }

  /** Returns undefined if the process has exited or shares the agent's network, whose traffic is not its own. */
  #readNetwork(pid: string): IoCounters['network'] {
    const namespaceOf = (name: string) => readlinkSync(join(this.paths.proc, name, 'ns/net'));
    try {
      if (namespaceOf(pid) === namespaceOf('self')) return undefined;
      const counted = parseNetDevStatistics(readFileSync(join(this.paths.proc, pid, 'net/dev'), 'utf8'));
      return { inBytes: Number(counted.net_rx_bytes), outBytes: Number(counted.net_tx_bytes) };
    } catch {
      return undefined;
    }
  }

  /** Passes two cgroup file readers to `take`. For a missing file, `find` returns undefined and `read` throws. */
  #readCgroup<Reading>(
    pid: number,
    containerId: string,
    take: (read: (name: string) => string, find: (name: string) => string | undefined, dir: string) => Reading,
  ): Reading | undefined {
    const { cgroupMount, proc } = this.paths;
    if (cgroupMount === undefined) return undefined;
    try {
      const path = parseContainerCgroup(readFileSync(join(proc, String(pid), 'cgroup'), 'utf8'), containerId);
      if (path === undefined || path === this.#own) return undefined;
      const read = (name: string) => readFileSync(join(cgroupMount, path, name), 'utf8');
      return take(
        read,
        (name) => (existsSync(join(cgroupMount, path, name)) ? read(name) : undefined),
        join(cgroupMount, path),
      );
    } catch {
      return undefined;
    }
  }
}

/** Parses io.stat. It omits the counters of a disk that the cgroup has not used. */
function parseIoStat(text: string): ReadonlyMap<string, DiskCounters> {
  const lines = text.matchAll(/(\d+:\d+) rbytes=(\d+) wbytes=(\d+) rios=(\d+) wios=(\d+)/g);
  return new Map(
    lines.map(([, disk = '', ...counts]) => {
      const [readBytes = 0, writeBytes = 0, reads = 0, writes = 0] = counts.map(Number);
      return [disk, { readBytes, writeBytes, reads, writes }];
    }),
  );
}

/** Parses /proc/diskstats, without unused devices. Source: admin-guide/iostats.rst. */
function parseDiskStats(text: string): ReadonlyMap<string, DiskCounters> {
  const disks = new Map<string, DiskCounters>();
  for (const line of text.split('\n')) {
    const [major, minor, , reads = 0, , read = 0, , writes = 0, , written = 0] = line.trim().split(/ +/).map(Number);
    const counters = { readBytes: read * SECTOR_BYTES, writeBytes: written * SECTOR_BYTES, reads, writes };
    if (reads + writes > 0) disks.set(`${major}:${minor}`, counters);
  }
  return disks;
}

/** Returns anonymous plus shared memory, excluding the page cache. */
function parseOwnMemoryMb(stat: string): number {
  const counted = parseFlatKeyed(stat);
  return ((counted.get('anon') ?? 0) + (counted.get('shmem') ?? 0)) / BYTES_PER_MB;
}

/** Parses /proc/stat and /proc/meminfo. The "cpu" line has user, nice, system, idle, iowait, irq, softirq and steal. */
function parseMachine(stat: string, meminfo: string) {
  const [user = 0, nice = 0, system = 0, , , ...interrupts] = (/^cpu +(.*)$/m.exec(stat)?.[1] ?? '')
    .split(' ')
    .map(Number);
  const ticks = [user, nice, system, ...interrupts.slice(0, 3)].reduce((sum, one) => sum + one, 0);
  return {
    busySecs: ticks / TICKS_PER_SEC,
    memMb: meminfoMb(meminfo, 'MemTotal'),
    freeMemMb: meminfoMb(meminfo, 'MemAvailable'),
  };
}

function meminfoMb(meminfo: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(meminfo)?.[1] ?? 0) / KB_PER_MB;
}

/** Returns the total "some" stall time from a pressure stall information (PSI) file. */
export function parsePsiStallSeconds(pressure: string): number {
  return Number(/^some .*\btotal=(\d+)$/m.exec(pressure)?.[1] ?? 0) / USEC_PER_SEC;
}

/** Extracts a container's cgroup from /proc/PID/cgroup. The process may have moved to a descendant cgroup. */
export function parseContainerCgroup(text: string, containerId: string): string | undefined {
  const path = parseCgroup(text);
  const at = path?.indexOf(containerId) ?? -1;
  return at === -1 ? path : path?.slice(0, at + containerId.length);
}

function parseCgroup(text: string): string | undefined {
  return /^0::(.*)$/m.exec(text)?.[1];
}
