/**
 * Reads the host's capacity and descriptive information. A value that cannot be read is undefined and causes no
 * failure.
 */
import { readFile, statfs } from 'node:fs/promises';
import { hostname, release, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { tryReadSync } from '../../base/system/optional-files.js';
import { findCgroupHierarchy, findWritableAncestor } from '../cgroups/hierarchy.js';
import type { MachineCapacity } from './capacity.js';
import { countCpus, parseCpuList } from './cpu-list.js';
import { findTaskLimits, type LimitFlags, type TaskLimits } from './task-limits.js';

/** Host details, used for display only. */
export interface HostDescription {
  readonly hostname: string;
  /** Kernel release, such as "6.1.0-25-amd64". */
  readonly kernelRelease: string;
  /** Distribution name, such as "Debian GNU/Linux 12". */
  readonly operatingSystem?: string | undefined;
  readonly cpuModel?: string | undefined;
  readonly onlineCpus?: number | undefined;
  readonly memTotalBytes?: number | undefined;
}

/** systeminformation runs programs, and a hung one must not block `mesoctl doctor`. */
const PROBE_DEADLINE_MS = 10_000;

/** Measures the host's capacity. See LinuxContainerizerOptions for `cgroupsRoot`. */
export async function readCapacity(workDir: string, cgroupsRoot: string, flags?: LimitFlags): Promise<MachineCapacity> {
  const [onlineCpus, workDirDiskBytes, limits] = await Promise.all([
    readOnlineCpus(),
    readDiskBytes(workDir),
    readTaskLimits(cgroupsRoot, flags),
  ]);
  return { onlineCpus, memTotalBytes: readMemTotalBytes(), workDirDiskBytes, limits };
}

export async function readTaskLimits(cgroupsRoot: string, flags?: LimitFlags): Promise<TaskLimits> {
  const hierarchy = await findCgroupHierarchy().catch(() => undefined);
  const containersDir = hierarchy && join(hierarchy.mount, cgroupsRoot);
  const isWritable = containersDir !== undefined && (await findWritableAncestor(containersDir)) !== undefined;
  return findTaskLimits({ ...flags, readText: tryReadSync, containersDir: isWritable ? containersDir : undefined });
}

export async function readHostDescription(): Promise<HostDescription> {
  const { cpu, osInfo } = await import('./system-information.js');
  const [processor, system, onlineCpus] = await Promise.all([
    withDeadline(cpu()),
    withDeadline(osInfo()),
    readOnlineCpus(),
  ]);
  return {
    hostname: hostname(),
    kernelRelease: release(),
    operatingSystem: textOf(system?.distro, system?.release),
    cpuModel: textOf(processor?.manufacturer, processor?.brand),
    onlineCpus,
    memTotalBytes: readMemTotalBytes(),
  };
}

/** Returns the kernel's boot id. Throws INTERNAL if it is unavailable, because recovery depends on it. */
export async function readBootId(procDir = '/proc'): Promise<string> {
  const path = `${procDir}/sys/kernel/random/boot_id`;
  try {
    return (await readFile(path, 'utf8')).trim();
  } catch (error) {
    throw new MesoError('INTERNAL', `cannot read the boot id from ${path}: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}

async function readOnlineCpus(): Promise<number | undefined> {
  const text = await readFile('/sys/devices/system/cpu/online', 'utf8').catch(() => undefined);
  const list = parseCpuList(text ?? '');
  return list && countCpus(list);
}

/** Returns the host's total memory, which Node reads from MemTotal in /proc/meminfo. */
function readMemTotalBytes(): number | undefined {
  const total = totalmem();
  return Number.isFinite(total) && total > 0 ? total : undefined;
}

/** Returns the file system size at the nearest existing ancestor, as the work directory may not exist yet. */
async function readDiskBytes(path: string): Promise<number | undefined> {
  try {
    const { blocks, bsize } = await statfs(path);
    return blocks > 0 ? blocks * bsize : undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || dirname(path) === path) return undefined;
    return readDiskBytes(dirname(path));
  }
}

function textOf(...parts: readonly (string | undefined)[]): string | undefined {
  const text = parts
    .map((part) => part?.trim() ?? '')
    .filter((part) => part !== '' && part !== 'unknown')
    .join(' ');
  return text === '' ? undefined : text;
}

/** Returns the probe's result, or undefined if it fails or times out. */
async function withDeadline<T>(probe: Promise<T>): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), PROBE_DEADLINE_MS);
  });
  try {
    return await Promise.race([probe.catch(() => undefined), late]);
  } finally {
    clearTimeout(timer);
  }
}
