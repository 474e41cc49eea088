/**
 * The command line, for a master whose heap is to be weighed (`node --expose-gc`). To each message of its parent it says what is left after a whole
 * collection: resident memory tells more of when the collector ran last than of what is kept.
 */
import { setFlagsFromString } from 'node:v8';

// Code that is dropped because it has not run for a while would count against what is being weighed.
setFlagsFromString('--no-flush-bytecode');

process.on('message', () => {
  // Twice: the first only lets go of what is outside the heap.
  globalThis.gc?.();
  globalThis.gc?.();
  const { external, heapUsed } = process.memoryUsage();
  process.send?.(heapUsed + external);
});
// A master that fails to start is to end.
process.channel?.unref();

await import(new URL('../../../bin/run.js', import.meta.url).href);
