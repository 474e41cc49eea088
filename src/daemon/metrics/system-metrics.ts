/** Host load, CPU and memory metrics, published by both daemons. See docs/reference/protocol.md#metrics. */
import { readFileSync } from 'node:fs';
import { cpus, freemem, loadavg, totalmem } from 'node:os';

/** Adds the `system/...` metrics to `into`. */
export function collectSystemMetrics(into: Map<string, number>, meminfoPath = '/proc/meminfo'): void {
  const [oneMinute = 0, fiveMinutes = 0, fifteenMinutes = 0] = loadavg();
  into.set('system/load_1min', oneMinute);
  into.set('system/load_5min', fiveMinutes);
  into.set('system/load_15min', fifteenMinutes);
  into.set('system/cpus_total', cpus().length);
  into.set('system/mem_total_bytes', totalmem());
  into.set('system/mem_free_bytes', readFreeMemory(meminfoPath));
}

/** Returns the unused memory in bytes. Node's `freemem` is MemAvailable on Linux, which includes the caches that can be dropped. */
function readFreeMemory(meminfoPath: string): number {
  try {
    const kilobytes = /^MemFree:\s+(\d+) kB$/m.exec(readFileSync(meminfoPath, 'latin1'))?.[1];
    return kilobytes === undefined ? freemem() : Number(kilobytes) * 1024;
  } catch {
    return freemem();
  }
}
