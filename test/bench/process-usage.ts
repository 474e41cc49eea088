/** Memory and CPU time of a process, in the units that benchmarks print. */
import { readdirSync, readFileSync } from 'node:fs';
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

/** Returns the CPU time of the process's current threads in ms, summed by thread name. */
export function cpuMsByThread(pid: number): Map<string, number> {
  const times = new Map<string, number>();
  for (const id of readdirSync(`/proc/${pid}/task`))
    try {
      const name = readFileSync(`/proc/${pid}/task/${id}/comm`, 'utf8').trim();
      const ns = Number(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'utf8').split(' ')[0]);
      times.set(name, (times.get(name) ?? 0) + ns / 1e6);
    } catch {
      // The thread has just exited.
    }
  return times;
}
