/**
 * Monitors the host resources that new tasks need: disk space, inodes, file descriptors and memory. The message for an
 * exhausted resource stays the same while the condition lasts.
 */
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.js';
import { findDescriptorLack } from '../../../base/system/descriptors.js';
import { type DiskRoom, readDiskRoom, type Stock } from '../../../runtime/sandbox/disk-room.js';

/**
 * Minimum free amounts. The disk thresholds are 1% of the file system, clamped between `small` (enough for a few
 * launches) and `usual`.
 */
const LEAST_BYTES = { usual: 16 * 1024 * 1024, small: 1024 * 1024 };
const LEAST_INODES = { usual: 1_000, small: 128 };
const LEAST_PART = 0.01;
const LEAST_MEMORY_KB = 16 * 1024;
/** Hysteresis: an exhausted resource recovers once this multiple of its threshold is free. */
const ENOUGH = 2;
/** Minimum free file descriptors: those of one launch, plus a margin. */
const LEAST_FILES = 16;
/** Minimum interval of checks triggered by launches, which can exhaust resources between periodic checks. */
const LAUNCH_INTERVAL_MS = 500;
const CHECKPOINT_BLOCKED = 'the agent cannot write its checkpoint: the disk is full or a quota is exhausted';

export interface MachineWatchOptions {
  readonly clock: Clock;
  /** The directories that launches write to. */
  readonly places: readonly string[];
  readonly intervalMs: number;
  /** Called at each check while the machine is full, and once with undefined when it no longer is. */
  onResult(full: string | undefined, isCheckpointBlocked: boolean): void;
  /** Called to free resources at each check that finds one exhausted. */
  onFull(): void;
}

export class MachineWatch {
  readonly #timer: NodeJS.Timeout;
  #full: string | undefined;
  #looking: Promise<void> | undefined;
  #lookedAtMs = 0;
  #isCheckpointBlocked = false;

  constructor(private readonly options: MachineWatchOptions) {
    this.#timer = setInterval(() => void this.look(), options.intervalMs);
    this.#timer.unref();
  }

  /** Checks at the start of a launch, unless a check has just run. */
  onLaunch(): void {
    if (this.options.clock.now().monotonicMs - this.#lookedAtMs >= LAUNCH_INTERVAL_MS) void this.look();
  }

  /** A blocked checkpoint makes the agent full even if the disk is not, as with an exhausted quota. */
  setCheckpointBlocked(isBlocked: boolean): void {
    this.#isCheckpointBlocked = isBlocked;
    void this.look();
  }

  /** Checks immediately. Concurrent callers share one check. Never rejects. */
  look(): Promise<void> {
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #look(): Promise<void> {
    this.#lookedAtMs = this.options.clock.now().monotonicMs;
    const lack = await findLack(this.options.places, this.#full);
    const full = lack ?? (this.#isCheckpointBlocked ? CHECKPOINT_BLOCKED : undefined);
    if (full === undefined && this.#full === undefined) return;
    if (full !== undefined) this.options.onFull();
    this.#full = full;
    this.options.onResult(full, this.#isCheckpointBlocked);
  }
}

/** Describes the first exhausted resource, if any. `before` is the previous result. */
async function findLack(places: readonly string[], before: string | undefined): Promise<string | undefined> {
  if (findDescriptorLack(LEAST_FILES) !== undefined)
    return 'the agent has no open files left: close connections to it, or raise LimitNOFILE=';
  for (const place of places) {
    const room = await readDiskRoom(place).catch(() => undefined);
    const lack = room === undefined ? undefined : lackOfRoom(place, room, before);
    if (lack !== undefined) return lack;
  }
  const memory = 'the machine has no memory left';
  return isScarce(await readMemoryKb(), LEAST_MEMORY_KB, before === memory) ? memory : undefined;
}

/** Returns a message if the directory's file system is out of space or inodes. `before` is the previous result. */
export function lackOfRoom(place: string, { bytes, inodes }: DiskRoom, before: string | undefined): string | undefined {
  const noRoom = `the disk of ${place} is full`;
  if (isUsedUp(bytes, LEAST_BYTES, before === noRoom)) return noRoom;
  const noInodes = `the disk of ${place} has no inodes left`;
  return inodes !== undefined && isUsedUp(inodes, LEAST_INODES, before === noInodes) ? noInodes : undefined;
}

function isUsedUp({ free, total }: Stock, least: typeof LEAST_BYTES, wasUsedUp: boolean): boolean {
  return isScarce(free, Math.min(least.usual, Math.max(least.small, total * LEAST_PART)), wasUsedUp);
}

function isScarce(free: number, least: number, wasScarce: boolean): boolean {
  return free < (wasScarce ? ENOUGH * least : least);
}

/** Returns available memory plus free swap, or infinity if the kernel does not report it. */
async function readMemoryKb(): Promise<number> {
  const text = await readFile('/proc/meminfo', 'utf8').catch(() => '');
  const read = (name: string) => Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(text)?.[1]);
  const kb = read('MemAvailable') + (read('SwapFree') || 0);
  return Number.isNaN(kb) ? Number.POSITIVE_INFINITY : kb;
}
