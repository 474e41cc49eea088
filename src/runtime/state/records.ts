/**
 * Parses the files that a supervisor writes (supervisor/record.c): `container` while the container runs, and `status`
 * after it terminates. Tasks cannot write to them, but they are still validated. An incomplete record is treated as
 * absent.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const FORMAT = 'mesoctl 1';
/** Encoding of "max": the largest unsigned 64-bit number. */
const UNLIMITED = 2 ** 64;

/** Contents of the `container` file, which suffice to find and kill a container that has no checkpoint. */
export interface ContainerRecord {
  readonly containerId: string;
  readonly bootId: string;
  readonly supervisorPid: number;
  readonly supervisorStartTicks: number;
  readonly initPid: number;
  readonly initStartTicks: number;
  readonly sandboxDir: string;
  readonly cgroup?: string | undefined;
}

/** Final memory controller counters. After an OOM kill, the sizes are from the time of the kill. */
export interface FinalMemoryCounters {
  readonly oom: number;
  readonly oomKill: number;
  /** Infinity means unlimited. */
  readonly limitBytes: number;
  /** Undefined before Linux 5.19. */
  readonly peakBytes?: number | undefined;
  readonly anonBytes: number;
  readonly fileBytes: number;
  readonly kernelBytes: number;
  /** True if the values describe the parent container, whose limit caused the kill. */
  readonly isShared?: boolean | undefined;
}

/** Contents of the `status` file. */
export interface ContainerStatusRecord {
  /** False if the launch was aborted before the task's first instruction. */
  readonly launched: boolean;
  /** Raw wait(2) status. */
  readonly waitStatus: number;
  readonly startedAtMs: number;
  readonly finishedAtMs: number;
  readonly cpuTimeMs: number;
  /** Peak RSS. Undefined if init, which measures it, was killed together with the task. */
  readonly maxRssKb?: number | undefined;
  readonly memory?: FinalMemoryCounters | undefined;
  /** True if a fork or a new thread failed because of pids.max. */
  readonly hasHitPidsLimit?: true | undefined;
  /** When that last happened. The supervisors of earlier releases do not record it. */
  readonly hitPidsLimitAtMs?: number | undefined;
  /** The number of processes that an exec process left running, which were killed. Undefined if there were none. */
  readonly killedDescendants?: number | undefined;
}

function parsePairs(text: string): ReadonlyMap<string, string> | undefined {
  const lines = text.split('\n');
  if (lines[0] !== FORMAT || lines.at(-2) !== 'end' || lines.at(-1) !== '') return undefined;
  return new Map(
    lines.slice(1, -2).map((line) => {
      const space = line.indexOf(' ');
      return [line.slice(0, space), line.slice(space + 1)];
    }),
  );
}

/** Parses the given keys as numbers. Returns undefined if any is missing or not numeric. */
function parseNumbers<Key extends string>(
  pairs: ReadonlyMap<string, string>,
  keys: readonly Key[],
): Readonly<Record<Key, number>> | undefined {
  const numbers = keys.map((key) => [key, Number(pairs.get(key) ?? Number.NaN)] as const);
  if (numbers.some(([, value]) => Number.isNaN(value))) return undefined;
  return Object.fromEntries(numbers) as Record<Key, number>;
}

export function parseContainerRecord(text: string): ContainerRecord | undefined {
  const pairs = parsePairs(text);
  const containerId = pairs?.get('id');
  const bootId = pairs?.get('boot_id');
  const sandboxDir = pairs?.get('sandbox');
  if (pairs === undefined || containerId === undefined || bootId === undefined || sandboxDir === undefined)
    return undefined;
  const numbers = parseNumbers(pairs, ['supervisor_pid', 'supervisor_ticks', 'init_pid', 'init_ticks']);
  if (numbers === undefined) return undefined;
  return {
    containerId,
    bootId,
    sandboxDir,
    supervisorPid: numbers.supervisor_pid,
    supervisorStartTicks: numbers.supervisor_ticks,
    initPid: numbers.init_pid,
    initStartTicks: numbers.init_ticks,
    cgroup: pairs.get('cgroup'),
  };
}

function parseMemory(pairs: ReadonlyMap<string, string>): FinalMemoryCounters | undefined {
  const numbers = parseNumbers(pairs, [
    'oom',
    'oom_kill',
    'memory_limit',
    'memory_peak',
    'memory_anon',
    'memory_file',
    'memory_kernel',
  ]);
  if (numbers === undefined) return undefined;
  return {
    oom: numbers.oom,
    oomKill: numbers.oom_kill,
    limitBytes: numbers.memory_limit >= UNLIMITED ? Number.POSITIVE_INFINITY : numbers.memory_limit,
    peakBytes: numbers.memory_peak === 0 ? undefined : numbers.memory_peak,
    anonBytes: numbers.memory_anon,
    fileBytes: numbers.memory_file,
    kernelBytes: numbers.memory_kernel,
    isShared: pairs.has('memory_shared') ? true : undefined,
  };
}

export function parseStatusRecord(text: string): ContainerStatusRecord | undefined {
  const pairs = parsePairs(text);
  if (pairs === undefined) return undefined;
  const numbers = parseNumbers(pairs, ['launched', 'wait_status', 'started_ms', 'finished_ms', 'cpu_us', 'max_rss_kb']);
  if (numbers === undefined) return undefined;
  return {
    launched: numbers.launched === 1,
    waitStatus: numbers.wait_status,
    startedAtMs: numbers.started_ms,
    finishedAtMs: numbers.finished_ms,
    cpuTimeMs: numbers.cpu_us / 1000,
    maxRssKb: numbers.max_rss_kb === 0 ? undefined : numbers.max_rss_kb,
    memory: parseMemory(pairs),
    hasHitPidsLimit: pairs.has('refused_fork') || undefined,
    hitPidsLimitAtMs: Number(pairs.get('refused_fork_ms')) || undefined,
    killedDescendants: Number(pairs.get('killed_descendants')) || undefined,
  };
}

// Reads and parses a record file at container exit. Synchronous, because the thread pool costs more than reading a
// small cached file.
function find<T>(path: string, parse: (text: string) => T | undefined): T | undefined {
  try {
    return parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

export function findContainerRecord(recordDir: string): ContainerRecord | undefined {
  return find(join(recordDir, 'container'), parseContainerRecord);
}

/**
 * Returns a running container's encoded privileges (FIELD_PRIVILEGES in supervisor/protocol.h), or undefined if it is
 * unrestricted.
 */
export function readEncodedPrivileges(recordDir: string): Buffer | undefined {
  try {
    return readFileSync(join(recordDir, 'privileges'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

export function findStatusRecord(recordDir: string): ContainerStatusRecord | undefined {
  return find(join(recordDir, 'status'), parseStatusRecord);
}
