/** Memory and processor time of a process, in the units that benchmarks print. */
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

/** How long its main thread has had a processor, far finer than in ticks (proc(5): schedstat). */
export function mainThreadMs(pid: number): number {
  return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
}

/** What it has had written to disks (proc(5): io). */
export function bytesWrittenBy(pid: number): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
}
