/** Finds the block device that holds a directory. */
import { existsSync, readFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { splitDeviceNumber } from './device-number.js';

/**
 * Returns MAJOR:MINOR of the whole disk, because the kernel cannot limit partitions. Returns undefined for a file system
 * without a block device of its own, such as tmpfs, NFS, ZFS or Btrfs.
 */
export async function findDisk(directory: string): Promise<string | undefined> {
  const { major, minor } = splitDeviceNumber((await stat(directory)).dev);
  const device = `/sys/dev/block/${major}:${minor}`;
  // `join` would collapse `..` before the symbolic link is resolved.
  if (existsSync(`${device}/partition`)) return readFileSync(`${device}/../dev`, 'utf8').trim();
  return existsSync(device) ? `${major}:${minor}` : undefined;
}
