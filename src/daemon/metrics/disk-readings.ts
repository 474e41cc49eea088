/** Takes the readings of a daemon's disk. */
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { getOrInsert } from '../../base/get-or-insert.js';
import type { Reading } from '../../wire/monitored-limits.js';
import { withMetricTimeout } from './metric-timeout.js';

/** The running calls by path, so that a hung file system blocks only one thread of the pool. */
const pending = new Map<string, Promise<StatsFs>>();

/**
 * Returns the space and inodes of the file system that holds `path`, or nothing if it cannot be read. As in `df`, the
 * blocks that are reserved for root are not part of the limit.
 */
export async function readDiskLimits(
  daemon: 'agent' | 'master',
  path: string,
  warnAt: number | undefined,
): Promise<Reading[]> {
  const stats = await withMetricTimeout(
    getOrInsert(pending, path, () => statfs(path).finally(() => pending.delete(path))),
  );
  if (stats === undefined) return [];
  const { bavail, bfree, blocks, bsize, ffree, files } = stats;
  const common = { item: path, warn_at: warnAt };
  const used = (blocks - bfree) * bsize;
  const space: Reading = { ...common, kind: `${daemon}-disk`, used, limit: used + bavail * bsize };
  return files > 0 ? [space, { ...common, kind: `${daemon}-inodes`, used: files - ffree, limit: files }] : [space];
}
