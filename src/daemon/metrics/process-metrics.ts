/**
 * Process metrics under the conventional `process_*` and prom-client `nodejs_*` names, except names that `promtool
 * check metrics` rejects. Continuous monitoring starts with the first scrape.
 */
import { readdirSync, readFileSync } from 'node:fs';
import {
  constants,
  type ELDHistogram,
  monitorEventLoopDelay,
  type PerformanceEntry,
  PerformanceObserver,
} from 'node:perf_hooks';
import type { Exposition } from './exposition.js';
import { Histogram } from './histogram.js';

/** Sampling interval for event-loop delay. */
const SAMPLE_INTERVAL_MS = 20;
const GC_KINDS: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weakcb'],
]);

type Collection = PerformanceEntry & { readonly detail?: { readonly kind: number } };

interface Watch {
  readonly delays: ELDHistogram;
  readonly collections: ReadonlyMap<string, Histogram>;
  /** Longest GC pause since the last scrape. */
  longestCollectionMs: number;
}

let watch: Watch | undefined;

export function exposeProcess(into: Exposition, productVersion: string): void {
  into.add('mesoctl_build_info', 'The version of mesoctl.', [[{ version: productVersion }, 1]]);
  into.add('nodejs_version_info', 'The version of Node.js.', [[{ version: process.version }, 1]]);
  into.add(
    'process_start_time_seconds',
    'Start time of the process, in seconds since the Unix epoch.',
    performance.timeOrigin / 1000,
  );
  exposeCpu(into);
  exposeMemory(into);
  into.add('process_open_fds', 'Number of open file descriptors.', readdirSync('/proc/self/fd').length);
  into.add(
    'process_max_fds',
    'Maximum number of open file descriptors.',
    readNumber('/proc/self/limits', /^Max open files +(\d+)/m),
  );
  watch ??= startWatch();
  exposeEventLoop(into, watch.delays);
  const durations = Array.from(watch.collections, ([kind, histogram]) => [{ kind }, histogram] as const);
  into.addHistograms('nodejs_gc_duration_seconds', 'Garbage collection duration, by kind.', durations);
  const longest = watch.longestCollectionMs / 1000;
  into.add('nodejs_gc_pause_max_seconds', 'Longest garbage collection pause since the last scrape.', longest);
  watch.longestCollectionMs = 0;
}

function exposeCpu(into: Exposition): void {
  const { system, user } = process.cpuUsage();
  const help = (what: string) => `Total CPU time${what}.`;
  into.add('process_cpu_user_seconds_total', help(' in user mode'), user / 1e6);
  into.add('process_cpu_system_seconds_total', help(' in kernel mode'), system / 1e6);
  into.add('process_cpu_seconds_total', help(''), (user + system) / 1e6);
}

function exposeMemory(into: Exposition): void {
  const { external, heapTotal, heapUsed, rss } = process.memoryUsage();
  into.add('process_resident_memory_bytes', 'Resident memory size.', rss);
  const virtualKb = readNumber('/proc/self/status', /^VmSize:\s+(\d+) kB/m);
  into.add('process_virtual_memory_bytes', 'Virtual memory size.', virtualKb * 1024);
  into.add('nodejs_heap_size_total_bytes', 'Total size of the V8 heap.', heapTotal);
  into.add('nodejs_heap_size_used_bytes', 'Used size of the V8 heap.', heapUsed);
  into.add('nodejs_external_memory_bytes', 'Memory held by JavaScript objects outside the V8 heap.', external);
}

function exposeEventLoop(into: Exposition, delays: ELDHistogram): void {
  const add = (what: string, help: string, nanoseconds: number) => {
    // Subtract the sampling interval, which is not lag. Before the first sample, the value is NaN.
    const seconds = Math.max(0, nanoseconds / 1e9 - SAMPLE_INTERVAL_MS / 1000);
    into.add(`nodejs_eventloop_lag_${what}_seconds`, `Event loop lag since the last scrape: ${help}.`, [
      [{}, Number.isFinite(seconds) ? seconds : 0],
    ]);
  };
  add('mean', 'mean', delays.mean);
  add('p50', 'median', delays.percentile(50));
  add('p99', '99th percentile', delays.percentile(99));
  add('max', 'maximum', delays.max);
  delays.reset();
}

function startWatch(): Watch {
  const delays = monitorEventLoopDelay({ resolution: SAMPLE_INTERVAL_MS });
  delays.enable();
  const collections = new Map(Array.from(GC_KINDS.values(), (kind) => [kind, new Histogram()]));
  const started: Watch = { delays, collections, longestCollectionMs: 0 };
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries() as readonly Collection[]) {
      collections.get(GC_KINDS.get(entry.detail?.kind ?? 0) ?? '')?.add(entry.duration / 1000);
      started.longestCollectionMs = Math.max(started.longestCollectionMs, entry.duration);
    }
  }).observe({ entryTypes: ['gc'] });
  return started;
}

function readNumber(path: string, pattern: RegExp): number {
  return Number(pattern.exec(readFileSync(path, 'utf8'))?.[1] ?? Number.NaN);
}
