/**
 * Reads the kernel's cumulative counters for the host and its containers. The difference of two readings is the usage
 * in between. Unavailable counters are omitted.
 */
import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { parseFlatKeyed } from '../../../runtime/cgroups/flat-keyed.js';
import { TICKS_PER_SEC } from '../../../runtime/process/process-tree.js';

const USEC_PER_SEC = 1_000_000;
const KB_PER_MB = 1024;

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
}

export interface ProcAndCgroupPaths {
  readonly proc: string;
  /** The cgroup v2 mount point, if any. */
  readonly cgroupMount: string | undefined;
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
    return { ...parseMachine(stat, meminfo), memWaitSecs: parsePsiStallSeconds(pressure), load5Min, load15Min };
  }

  /** Reads only CPU time and total memory, in a tenth of the time of `readContainer`. */
  readUsage(pid: number, containerId: string): UsageReading | undefined {
    return this.#readCgroup(pid, containerId, (read, find) => {
      const memory = find('memory.current');
      return {
        cpuSecs: (parseFlatKeyed(read('cpu.stat')).get('usage_usec') ?? 0) / USEC_PER_SEC,
        memBytes: memory === undefined ? undefined : Number(memory),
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

  /** Passes two cgroup file readers to `take`. For a missing file, `find` returns undefined and `read` throws. */
  #readCgroup<Reading>(
    pid: number,
    containerId: string,
    take: (read: (name: string) => string, find: (name: string) => string | undefined) => Reading,
  ): Reading | undefined {
    const { cgroupMount, proc } = this.paths;
    if (cgroupMount === undefined) return undefined;
    try {
      const path = parseContainerCgroup(readFileSync(join(proc, String(pid), 'cgroup'), 'utf8'), containerId);
      if (path === undefined || path === this.#own) return undefined;
      const read = (name: string) => readFileSync(join(cgroupMount, path, name), 'utf8');
      return take(read, (name) => (existsSync(join(cgroupMount, path, name)) ? read(name) : undefined));
    } catch {
      return undefined;
    }
  }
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
  const mb = (name: string) => Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(meminfo)?.[1] ?? 0) / KB_PER_MB;
  return { busySecs: ticks / TICKS_PER_SEC, memMb: mb('MemTotal'), freeMemMb: mb('MemAvailable') };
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
