/**
 * The memory controller: settings and statistics. Pure. An update only raises the hard limit, because lowering it could
 * kill a running task; an explicit resize uses `lower-memory.ts`. See src/wire/proto/DESIGN.md#cgroup-limits.
 */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import { MesoError } from '../../base/error.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { CgroupWrite } from './cgroup.js';
import { parseFlatKeyed } from './flat-keyed.js';

const MIN_MEM_BYTES = 32 * BYTES_PER_MB;

export interface MemoryAllocation {
  readonly requestMb: number;
  /** Memory limit. Infinity means unlimited; undefined means not specified. */
  readonly limitMb?: number | undefined;
  /** Whether the memory is revocable, so the kernel may reclaim it first. */
  readonly isRevocable?: boolean | undefined;
  /** Whether an OOM kills only the process that the kernel picks, as under Docker, and not the whole container. */
  readonly killsOneProcess?: boolean | undefined;
}

/** Returns memory.low in bytes. Revocable memory is not protected. */
export function memoryLowBytes(requestMb: number, isRevocable = false): number {
  return isRevocable ? 0 : Math.max(MIN_MEM_BYTES, Math.floor(requestMb * BYTES_PER_MB));
}

/** Returns the value for memory.max, in bytes. Infinity stands for "max". */
export function memoryMaxBytes({ requestMb, limitMb }: MemoryAllocation): number {
  return limitMb === undefined
    ? memoryLowBytes(requestMb)
    : Math.max(MIN_MEM_BYTES, Math.floor(limitMb * BYTES_PER_MB));
}

/** Formats a value for memory.max or memory.low. */
export function encodeMemoryBytes(bytes: number): string {
  return bytes === Number.POSITIVE_INFINITY ? 'max' : String(bytes);
}

/** Parses memory.max or memory.low into bytes. Returns Infinity for "max". */
export function parseMemoryBytes(text: string): number {
  return text.trim() === 'max' ? Number.POSITIVE_INFINITY : Number(text);
}

/** Settings for a new container. */
export function memoryWrites(allocation: MemoryAllocation): readonly CgroupWrite[] {
  return [...taskGroupMemoryWrites(allocation), oomGroupWrite(allocation)];
}

/** Settings for a task group's cgroup, where an OOM kills one container and not all. */
export function taskGroupMemoryWrites(allocation: MemoryAllocation): readonly CgroupWrite[] {
  return [memoryLowWrite(allocation), { file: 'memory.max', value: encodeMemoryBytes(memoryMaxBytes(allocation)) }];
}

/** Settings for a new container that shares its task group's limit. */
export function sharedLimitMemoryWrites(allocation: MemoryAllocation): readonly CgroupWrite[] {
  return [memoryLowWrite(allocation), oomGroupWrite(allocation)];
}

function oomGroupWrite({ killsOneProcess }: MemoryAllocation): CgroupWrite {
  return { file: 'memory.oom.group', value: killsOneProcess ? '0' : '1' };
}

function memoryLowWrite({ isRevocable, requestMb }: MemoryAllocation): CgroupWrite {
  return { file: 'memory.low', value: String(memoryLowBytes(requestMb, isRevocable)) };
}

/**
 * Returns the writes that update a running container's memory settings. Never lowers memory.max, whose current content
 * is `currentMax`.
 */
export function memoryUpdateWrites(allocation: MemoryAllocation, currentMax: string): readonly CgroupWrite[] {
  const low = memoryLowWrite(allocation);
  const maxBytes = memoryMaxBytes(allocation);
  return maxBytes > parseMemoryBytes(currentMax)
    ? [{ file: 'memory.max', value: encodeMemoryBytes(maxBytes) }, low]
    : [low];
}

export interface MemoryFileContents {
  readonly current?: string | undefined;
  readonly stat?: string | undefined;
  readonly max?: string | undefined;
  readonly low?: string | undefined;
}

/** Parses the memory controller's files into ResourceStatistics fields. */
export function parseMemoryStatistics(files: MemoryFileContents): Partial<mesos.ResourceStatistics> {
  const stat = parseFlatKeyed(files.stat ?? '');
  const maxBytes = files.max === undefined ? undefined : parseMemoryBytes(files.max);
  return {
    mem_total_bytes: files.current === undefined ? undefined : Number(files.current),
    mem_limit_bytes: maxBytes === Number.POSITIVE_INFINITY ? undefined : maxBytes,
    mem_soft_limit_bytes: files.low === undefined ? undefined : parseMemoryBytes(files.low),
    mem_file_bytes: stat.get('file'),
    mem_cache_bytes: stat.get('file'),
    mem_anon_bytes: stat.get('anon'),
    mem_rss_bytes: stat.get('anon'),
    mem_mapped_file_bytes: stat.get('file_mapped'),
    mem_unevictable_bytes: stat.get('unevictable'),
    mem_kmem_usage_bytes: stat.get('kernel'),
    mem_kmem_tcp_usage_bytes: stat.get('sock'),
  };
}

/** Returns the usage without the inactive page cache, as `docker stats` and `kubectl top` show it. */
export function workingSetBytes(currentBytes: number, stat: string): number {
  return Math.max(0, currentBytes - (parseFlatKeyed(stat).get('inactive_file') ?? 0));
}

/** Returns the usage without the page cache and slab that the kernel can reclaim. */
export function unreclaimableMemoryBytes(currentBytes: number, stat: string): number {
  const values = parseFlatKeyed(stat);
  const reclaimable = ['inactive_file', 'active_file', 'slab_reclaimable'].map((name) => values.get(name) ?? 0);
  return Math.max(0, currentBytes - reclaimable.reduce((sum, bytes) => sum + bytes, 0));
}

/** Creates the error for a memory limit below the current usage. */
export function limitBelowUsageError(usedBytes: number, maxBytes: number): MesoError {
  const megabytes = (bytes: number) => `${(bytes / BYTES_PER_MB).toFixed(1)} MB`;
  return new MesoError(
    'REFUSED',
    `current memory usage (${megabytes(usedBytes)}) exceeds the new limit (${megabytes(maxBytes)})`,
  );
}

/** OOM counters over a container's lifetime. */
export interface MemoryEvents {
  /** Number of times the container reached its own limit and reclaim failed. */
  readonly oom: number;
  /** Number of OOM-killed processes, whether this cgroup, a parent or the host ran out of memory. */
  readonly oomKill: number;
}

/**
 * Parses OOM counters. `events` (memory.events) includes child cgroups; `localEvents` (memory.events.local, Linux 5.2)
 * does not. Like supervisor/cgroup.c, it ignores kills at a limit that the task set in a child cgroup.
 */
export function parseMemoryEvents(events: string, localEvents?: string): MemoryEvents {
  const values = parseFlatKeyed(events);
  const anywhere = values.get('oom') ?? 0;
  const oom = localEvents === undefined ? anywhere : (parseFlatKeyed(localEvents).get('oom') ?? 0);
  return { oom, oomKill: oom === 0 && anywhere > 0 ? 0 : (values.get('oom_kill') ?? 0) };
}
