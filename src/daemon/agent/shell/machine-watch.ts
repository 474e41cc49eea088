/**
 * Looks whether the machine has what a new task needs: room and inodes where the agent makes its directories, open files,
 * memory. What is lacking is told in words that stay the same as long as it lacks.
 */
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.js';
import { findDescriptorLack } from '../../../base/system/descriptors.js';
import { type DiskRoom, readDiskRoom, type Stock } from '../../../runtime/sandbox/disk-room.js';

/** Less than this of a thing is none; of a small file system less than a hundredth, or than what some launches take. */
const LEAST_BYTES = { usual: 16 * 1024 * 1024, small: 1024 * 1024 };
const LEAST_INODES = { usual: 1_000, small: 128 };
const LEAST_PART = 0.01;
const LEAST_MEMORY_KB = 16 * 1024;
/** So many times the least must be free again before what lacked is no longer said to lack. */
const ENOUGH = 2;
/** What one launch opens at a time, with some to spare. */
const LEAST_FILES = 16;
/** Launches come faster than the interval, and use up what there is. */
const LAUNCH_INTERVAL_MS = 500;
const CHECKPOINT_BLOCKED = 'the agent cannot write its checkpoint: the disk is full or a quota is exhausted';

export interface MachineWatchOptions {
  readonly clock: Clock;
  /** Directories in which a launch makes something. */
  readonly places: readonly string[];
  readonly intervalMs: number;
  /** Called at each check while the machine is full, and once with undefined when it no longer is. */
  onResult(full: string | undefined, isCheckpointBlocked: boolean): void;
  /** Something lacks, still or again: frees what can be had. */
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

  /** A launch begins: looks, unless somebody just did. */
  onLaunch(): void {
    if (this.options.clock.now().monotonicMs - this.#lookedAtMs >= LAUNCH_INTERVAL_MS) void this.look();
  }

  /** A blocked checkpoint makes the agent full even if the disk is not, as with an exhausted quota. */
  setCheckpointBlocked(isBlocked: boolean): void {
    this.#isCheckpointBlocked = isBlocked;
    void this.look();
  }

  /** Looks now; whoever asks while somebody looks gets the same answer. Never rejects. */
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

/** `before`: what lacked the last time. */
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

/** Pure. */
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

/** With what can be swapped out; without limit where the kernel does not tell. */
async function readMemoryKb(): Promise<number> {
  const text = await readFile('/proc/meminfo', 'utf8').catch(() => '');
  const read = (name: string) => Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(text)?.[1]);
  const kb = read('MemAvailable') + (read('SwapFree') || 0);
  return Number.isNaN(kb) ? Number.POSITIVE_INFINITY : kb;
}
