/**
 * Runs the CLI for a master whose heap is measured (`node --expose-gc`). It answers each message from the parent with
 * the heap size after a full GC. Resident memory would reflect GC timing more than live data.
 */
import { setFlagsFromString } from 'node:v8';

// Flushing unused bytecode would shrink the heap and distort the measurement.
setFlagsFromString('--no-flush-bytecode');

process.on('message', () => {
  // Collect twice, because the first GC only drops the references to off-heap memory.
  globalThis.gc?.();
  globalThis.gc?.();
  const { external, heapUsed } = process.memoryUsage();
  process.send?.(heapUsed + external);
});
// The IPC channel must not keep a master alive that failed to start.
process.channel?.unref();

await import(new URL('../../../bin/run.js', import.meta.url).href);
