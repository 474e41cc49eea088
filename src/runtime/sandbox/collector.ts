/**
 * Garbage-collects finished sandboxes one at a time, according to GcSchedule. Never deletes a directory that contains a
 * mount or is outside the work directory.
 *
 * If a path is already being deleted, `unschedule` waits for the deletion and reports it, so that a launch that reuses
 * the directory cannot race with it (src/wire/proto/DESIGN.md#garbage-collection).
 */
import { type Stats, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { clampTimerDelay } from '../../base/timer-delay.js';
import { measureDirectory } from '../disk/disk-meter.js';
import { readDiskSpace } from './disk-space.js';
import { GcSchedule, type GcSettings, maxAllowedAgeMs, removalDelayMs } from './gc-schedule.js';
import { mountPointsBelow } from './mount-points.js';
import { removeTree } from './remove-tree.js';

const MAX_SLEEP_MS = 60 * 60 * 1000;
/** The sandboxes of failures that outlast a shortage of disk space. Deleting them would free almost nothing. */
const KEPT_FAILURES = { count: 100, bytes: 1024 * 1024, ms: 86_400_000 };
const MEASURE_TIMEOUT_MS = 5_000;

export interface CollectorOptions extends GcSettings {
  readonly workDir: string;
  readonly diskWatchIntervalMs: number;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called after a path is deleted, to detach it from the files API. */
  readonly onRemoved: (path: string) => void;
  /** Unmounts a mount point below a path before deletion. If undefined, paths with mounts are not deleted. */
  readonly unmount?: ((mountPoint: string) => Promise<void>) | undefined;
}

/** Values of the gc/path_removals_{pending,succeeded,failed} metrics, and the current maximum sandbox age. */
export interface SandboxGcMetrics {
  readonly pending: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly maxAllowedAgeMs: number;
}

export class SandboxCollector {
  readonly #schedule: GcSchedule;
  /** The sandboxes of failed tasks, oldest first. */
  readonly #failures = new Map<string, { readonly untilMs: number; bytes?: number }>();
  #queue: string[] = [];
  #removing: { readonly path: string; readonly done: Promise<void> } | undefined;
  #dueTimer: NodeJS.Timeout | undefined;
  /** The monotonic due time for which the timer is set. Undefined if nothing is scheduled. */
  #armedForMs: number | undefined;
  #watchTimer: NodeJS.Timeout | undefined;
  #closed = false;
  #succeeded = 0;
  #failed = 0;
  #usage = 0;

  constructor(private readonly options: CollectorOptions) {
    this.#schedule = new GcSchedule(options);
    this.#watchTimer = setInterval(() => void this.watchDisk(), clampTimerDelay(options.diskWatchIntervalMs));
    this.#watchTimer.unref();
  }

  counts(): SandboxGcMetrics {
    return {
      pending: this.#schedule.size + this.#queue.length + (this.#removing === undefined ? 0 : 1),
      succeeded: this.#succeeded,
      failed: this.#failed,
      maxAllowedAgeMs: maxAllowedAgeMs(this.options, this.#usage),
    };
  }

  /** Schedules `path` for deletion once it is old enough. A missing path is ignored. */
  schedule(path: string): void {
    if (!path.startsWith(`${this.options.workDir}/`))
      throw new MesoError('INTERNAL', `${path} is not below the work directory`);
    const now = this.options.clock.now();
    const found = findStat(path);
    if (found === undefined || this.#closed) return;
    const delayMs = removalDelayMs(this.options.gcDelayMs, now.unixMs, found.mtimeMs);
    this.#schedule.schedule(path, delayMs, now.monotonicMs);
    // Re-arming scans all paths, so do it only if this one may be due first.
    if (this.#armedForMs === undefined || now.monotonicMs + delayMs < this.#armedForMs) this.#arm();
  }

  /** Exempts the sandbox of a failed task from early deletion, within `KEPT_FAILURES`. */
  keepFailure(path: string): void {
    this.#failures.set(path, { untilMs: this.options.clock.now().monotonicMs + KEPT_FAILURES.ms });
    const [oldest = ''] = this.#failures.keys();
    if (this.#failures.size > KEPT_FAILURES.count) this.#failures.delete(oldest);
  }

  isScheduled(path: string): boolean {
    return this.#schedule.has(path);
  }

  /**
   * Cancels a deletion. Returns false if the path was not scheduled, or after waiting for a deletion that had already
   * begun.
   */
  async unschedule(path: string): Promise<boolean> {
    const queued = this.#queue.indexOf(path);
    if (queued >= 0) {
      this.#queue.splice(queued, 1);
      return true;
    }
    if (this.#removing?.path === path) await this.#removing.done;
    return this.#schedule.unschedule(path);
  }

  /** Checks disk usage and deletes the paths that are too old for it. Called at every watch interval. */
  async watchDisk({ keepsFailures = true } = {}): Promise<void> {
    const space = await readDiskSpace(this.options.workDir).catch(() => undefined);
    if (space === undefined || this.#closed) return;
    this.#usage = space.usedFraction;
    const isShort = maxAllowedAgeMs(this.options, this.#usage) < KEPT_FAILURES.ms;
    const spared = keepsFailures && isShort ? await this.#listSpared() : undefined;
    this.#enqueue(this.#schedule.takeForUsage(space.usedFraction, this.options.clock.now().monotonicMs, spared));
  }

  /** Returns the kept sandboxes and their ancestors, whose other contents are scheduled separately. */
  async #listSpared(): Promise<ReadonlySet<string>> {
    const spared = new Set<string>();
    for (const [path, failure] of this.#failures) {
      if (this.#closed || failure.untilMs <= this.options.clock.now().monotonicMs) continue;
      failure.bytes ??= await measureDirectory(path, MEASURE_TIMEOUT_MS).catch(() => Number.POSITIVE_INFINITY);
      if (failure.bytes <= KEPT_FAILURES.bytes)
        for (let one = path; !spared.has(one); one = dirname(one)) spared.add(one);
    }
    return spared;
  }

  /** Deletes all scheduled paths regardless of age, when a full disk blocks launches. */
  freeDiskSpace(): Promise<void> {
    if (!this.#closed) this.#enqueue(this.#schedule.takeForUsage(1, this.options.clock.now().monotonicMs));
    return this.settled();
  }

  /** Resolves when nothing is being deleted and nothing is queued. */
  async settled(): Promise<void> {
    while (this.#removing !== undefined) await this.#removing.done;
  }

  /** Drops queued deletions and waits for the current one. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#queue = [];
    clearInterval(this.#watchTimer);
    clearTimeout(this.#dueTimer);
    await this.settled();
  }

  #arm(): void {
    clearTimeout(this.#dueTimer);
    const dueMs = this.#schedule.nextDueMs();
    this.#armedForMs = dueMs;
    if (dueMs === undefined || this.#closed) return;
    const waitMs = Math.min(MAX_SLEEP_MS, Math.max(0, dueMs - this.options.clock.now().monotonicMs));
    this.#dueTimer = setTimeout(() => {
      this.#enqueue(this.#schedule.takeDue(this.options.clock.now().monotonicMs));
      this.#arm();
    }, waitMs);
    this.#dueTimer.unref();
  }

  #enqueue(paths: readonly string[]): void {
    this.#queue.push(...paths);
    this.#next();
  }

  #next(): void {
    if (this.#removing !== undefined || this.#closed) return;
    const path = this.#queue.shift();
    if (path === undefined) return;
    const done = this.#remove(path).finally(() => {
      this.#removing = undefined;
      this.#next();
    });
    this.#removing = { path, done };
  }

  async #remove(path: string): Promise<void> {
    try {
      await this.#unmountBelow(path);
      const removal = await removeTree(path);
      if (removal.state === 'failed') throw removal.error;
      if (removal.state === 'removed') this.#succeeded += 1;
      this.options.onRemoved(path);
    } catch (error) {
      this.#failed += 1;
      this.options.log.warn({ path, err: error }, 'garbage collection failed to delete a directory');
    }
  }

  async #unmountBelow(path: string): Promise<void> {
    const mountPoints = mountPointsBelow(await readFile('/proc/self/mountinfo', 'utf8'), path);
    for (const mountPoint of mountPoints) {
      if (this.options.unmount === undefined) throw new MesoError('REFUSED', `${mountPoint} is still mounted`);
      await this.options.unmount(mountPoint);
    }
  }
}

/**
 * Stats a path, or returns undefined on error. Synchronous because it runs at every task exit, on a path that the
 * kernel has cached.
 */
function findStat(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}
