/**
 * Runs the CLI for a master whose heap is measured (`node --expose-gc`). It answers each message from the parent with
 * the heap size after a full GC. Resident memory would reflect GC timing more than live data.
 */
import { setV8Flag } from '../../base/system/v8-flags.js';

// Flushing unused bytecode would shrink the heap and distort the measurement. So would releasing the code cache, which is
// not used after this.
setV8Flag('--no-flush-bytecode');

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
