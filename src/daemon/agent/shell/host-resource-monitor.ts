/**
 * Monitors the host resources that new tasks need: disk space, inodes, file descriptors and memory. The message for an
 * exhausted resource stays the same while the condition lasts.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../base/clock.js';
import { checkFreeDescriptors } from '../../../base/system/descriptors.js';
import { readOrEmpty } from '../../../base/system/optional-files.js';
import { freeDiskSwapKb } from '../../../runtime/fingerprint/free-swap.js';
import { type DiskCapacity, type DiskSpace, readDiskSpace } from '../../../runtime/sandbox/disk-space.js';
import type { AbandonedWorkDir, FirewallBlock } from '../../../wire/gen/mesoctl-link.js';
import { isNearLimit, MAX_NODE_READINGS, type Reading, summarizeReadings } from '../../../wire/monitored-limits.js';

/**
 * Minimum free amounts. The disk thresholds are 1% of the file system, clamped between `small` (enough for a few
 * launches) and `normal`.
 */
const MIN_FREE_BYTES = { normal: 16 * 1024 * 1024, small: 1024 * 1024 };
const MIN_FREE_INODES = { normal: 1_000, small: 128 };
const MIN_FREE_FRACTION = 0.01;
const MIN_FREE_MEMORY_KB = 16 * 1024;
/** Hysteresis: an exhausted resource recovers once this multiple of its threshold is free. */
const RECOVERY_FACTOR = 2;
/** Minimum free file descriptors: those of one launch, plus a margin. */
const MIN_FREE_DESCRIPTORS = 16;
/** Minimum interval of checks triggered by launches, which can exhaust resources between periodic checks. */
const LAUNCH_INTERVAL_MS = 500;
const CHECKPOINT_BLOCKED = 'the agent cannot write its checkpoint: the disk is full or a quota is exhausted';

export interface HostResourceMonitorOptions {
  readonly clock: Clock;
  /** The directories that launches write to. */
  readonly directories: readonly string[];
  readonly intervalMs: number;
  /** Called at each check while the machine is full, and once with undefined when it no longer is. */
  onResult(full: string | undefined, isCheckpointBlocked: boolean): void;
  /** Called to free resources at each check that finds one exhausted. */
  onFull(): void;
  readonly forwardingBlock?: (() => FirewallBlock | undefined) | undefined;
  /** Called when the result of `forwardingBlock` has changed. */
  onForwardingBlock?(block: FirewallBlock | undefined): void;
  /** Called at each check. It must not reject. */
  listAbandonedWorkDirs?(): Promise<readonly AbandonedWorkDir[]>;
  /** Called when the result of `listAbandonedWorkDirs` has changed. */
  onAbandonedWorkDirs?(workDirs: readonly AbandonedWorkDir[]): void;
  /** The sources of limit readings, most important first. They are called at each check, and must not reject. */
  readonly limitSources?: readonly (() => Promise<readonly Reading[]>)[];
  /** Called with the readings that are near their limits, when they have changed. */
  onLimitReadings?(readings: readonly Reading[]): void;
}

export class HostResourceMonitor {
  readonly #timer: NodeJS.Timeout;
  #full: string | undefined;
  #block: FirewallBlock | undefined;
  #workDirs: readonly AbandonedWorkDir[] = [];
  #checking: Promise<void> | undefined;
  #checkedAtMs = 0;
  #reportedLimits = summarizeReadings([]);
  #isCheckpointBlocked = false;

  constructor(private readonly options: HostResourceMonitorOptions) {
    this.#timer = setInterval(() => void this.checkNow(), options.intervalMs);
    this.#timer.unref();
  }

  /** Checks at the start of a launch, unless a check has just run. */
  onLaunch(): void {
    if (this.options.clock.now().monotonicMs - this.#checkedAtMs >= LAUNCH_INTERVAL_MS) void this.checkNow();
  }

  /**
   * Records whether the checkpoint is blocked. If so, the agent is treated as full even with free disk space, as when a
   * quota is exhausted.
   */
  setCheckpointBlocked(isBlocked: boolean): void {
    this.#isCheckpointBlocked = isBlocked;
    void this.checkNow();
  }

  /** Checks immediately. Concurrent callers share one check. Never rejects. */
  checkNow(): Promise<void> {
    this.#checking ??= this.#runCheck().finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #runCheck(): Promise<void> {
    this.#checkedAtMs = this.options.clock.now().monotonicMs;
    const block = this.options.forwardingBlock?.();
    if (block !== this.#block) this.options.onForwardingBlock?.(block);
    this.#block = block;
    const workDirs = (await this.options.listAbandonedWorkDirs?.()) ?? [];
    if (!isDeepStrictEqual(workDirs, this.#workDirs)) this.options.onAbandonedWorkDirs?.(workDirs);
    this.#workDirs = workDirs;
    await this.#checkLimits();
    const exhausted = await findExhaustedResource(this.options.directories, this.#full);
    const full = exhausted ?? (this.#isCheckpointBlocked ? CHECKPOINT_BLOCKED : undefined);
    if (full === undefined && this.#full === undefined) return;
    if (full !== undefined) this.options.onFull();
    this.#full = full;
    this.options.onResult(full, this.#isCheckpointBlocked);
  }

  async #checkLimits(): Promise<void> {
    const { clock, limitSources = [] } = this.options;
    const all = (await Promise.all(limitSources.map((read) => read()))).flat();
    const near = all.filter((one) => isNearLimit(one, clock.now().unixMs / 1000)).slice(0, MAX_NODE_READINGS);
    const summary = summarizeReadings(near);
    if (summary !== this.#reportedLimits) this.options.onLimitReadings?.(near);
    this.#reportedLimits = summary;
  }
}

/** Describes the first exhausted resource, if any. `before` is the previous result. */
async function findExhaustedResource(
  directories: readonly string[],
  before: string | undefined,
): Promise<string | undefined> {
  if (checkFreeDescriptors(MIN_FREE_DESCRIPTORS) !== undefined)
    return 'the agent is out of file descriptors: close client connections, or raise LimitNOFILE=';
  for (const directory of directories) {
    const space = await readDiskSpace(directory).catch(() => undefined);
    const exhausted = space === undefined ? undefined : describeDiskExhaustion(directory, space, before);
    if (exhausted !== undefined) return exhausted;
  }
  const memory = 'the host is out of memory';
  return isScarce(await readMemoryKb(), MIN_FREE_MEMORY_KB, before === memory) ? memory : undefined;
}

/** Returns a message if the directory's file system is out of space or inodes. `before` is the previous result. */
export function describeDiskExhaustion(
  directory: string,
  { bytes, inodes }: DiskSpace,
  before: string | undefined,
): string | undefined {
  const diskFull = `the disk containing ${directory} is full`;
  if (isUsedUp(bytes, MIN_FREE_BYTES, before === diskFull)) return diskFull;
  const noInodes = `the disk containing ${directory} has no inodes left`;
  return inodes !== undefined && isUsedUp(inodes, MIN_FREE_INODES, before === noInodes) ? noInodes : undefined;
}

function isUsedUp({ free, total }: DiskCapacity, min: typeof MIN_FREE_BYTES, wasUsedUp: boolean): boolean {
  return isScarce(free, Math.min(min.normal, Math.max(min.small, total * MIN_FREE_FRACTION)), wasUsedUp);
}

function isScarce(free: number, min: number, wasScarce: boolean): boolean {
  return free < (wasScarce ? RECOVERY_FACTOR * min : min);
}

/** Returns available memory plus free swap on disks, or infinity if the kernel does not report it. */
async function readMemoryKb(): Promise<number> {
  const [meminfo, swaps] = await Promise.all([readOrEmpty('/proc/meminfo'), readOrEmpty('/proc/swaps')]);
  const kb = Number(/^MemAvailable:\s*(\d+) kB$/m.exec(meminfo)?.[1]) + freeDiskSwapKb(meminfo, swaps);
  return Number.isNaN(kb) ? Number.POSITIVE_INFINITY : kb;
}
