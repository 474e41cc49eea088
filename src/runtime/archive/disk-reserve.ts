/** Keeps some disk space free during unpacking, so that an oversized archive cannot starve running tasks. */
import { statfsSync } from 'node:fs';
import { ArchiveFailure } from './archive-failure.js';

/**
 * How often free space is checked, and how much must remain. The reserve exceeds what the agent requires to accept new
 * tasks.
 */
const BYTES_BETWEEN_LOOKS = 1 << 20;
const FILES_BETWEEN_LOOKS = 64;
const LEAST_BYTES = { usual: 32 << 20, small: 2 << 20 };
const LEAST_INODES = { usual: 2_000, small: 256 };
const BLOCK_BYTES = 4096;
const LEAST_PART = 0.02;

export class NoRoom extends ArchiveFailure {}

/** Whether the error, or one of its causes, means that the disk is full. */
export function isForWantOfRoom(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return error instanceof NoRoom || (error as NodeJS.ErrnoException).code === 'ENOSPC' || isForWantOfRoom(error.cause);
}

export class DiskReserve {
  #bytes = 0;
  #files = 0;

  /** `path` is any path on the file system to monitor. */
  constructor(private readonly path: string) {}

  /**
   * Accounts for bytes and files that are about to be written. Throws `NoRoom` once free space is below the reserve.
   */
  spend(bytes: number, files: number): void {
    // Each tiny segment of a sparse file can take a whole block.
    this.#bytes += Math.max(bytes, BLOCK_BYTES);
    this.#files += files;
    if (this.#bytes < BYTES_BETWEEN_LOOKS && this.#files < FILES_BETWEEN_LOOKS) return;
    this.#bytes = 0;
    this.#files = 0;
    const { bavail, blocks, bsize, ffree, files: inodes } = statfsSync(this.path);
    if (isScarce(bavail * bsize, blocks * bsize, LEAST_BYTES)) throw new NoRoom('the disk is full');
    if (inodes > 0 && isScarce(ffree, inodes, LEAST_INODES)) throw new NoRoom('the disk has no inodes left');
  }
}

function isScarce(free: number, total: number, least: typeof LEAST_BYTES): boolean {
  return free < Math.min(least.usual, Math.max(least.small, total * LEAST_PART));
}
