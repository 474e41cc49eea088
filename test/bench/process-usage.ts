/** Memory and CPU time of a process, in the units that benchmarks print. */
import { readFileSync } from 'node:fs';
import { readProcessUsage as usageInBytes } from '../../src/daemon/emulator/process-usage.js';

const MEGABYTE = 1024 ** 2;

export interface Usage {
  readonly rssMb: number;
  readonly peakMb: number;
  readonly cpuSeconds: number;
}

export function usageOf(pid: number): Usage {
  const { cpuSeconds, memoryBytes, peakBytes } = usageInBytes(pid);
  return { rssMb: memoryBytes / MEGABYTE, peakMb: peakBytes / MEGABYTE, cpuSeconds };
}

/** Returns the CPU time of the process's main thread from schedstat (proc(5)), which is far finer than clock ticks. */
export function mainThreadMs(pid: number): number {
  return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
}
