/**
 * Removes the empty files that served as mount points for secret files inside persistent volumes. A later task without
 * the secret would otherwise mistake such a file for its data. A file is removed only when no container uses it,
 * because removing a mount point detaches the mounts on it in all containers.
 */

import { lstat, unlink } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { findErrno } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { openBelow, procFdPath } from '../sandbox/opened-node.js';
import type { ContainerStateSection, ContainerStateStore } from '../state/container-state-store.js';
import { enclosingVolumeOf, type ResolvedVolume } from './volume-mounts.js';

interface MountPoint {
  readonly volume: string;
  /** Path of the mount point, relative to `volume`. It is untrusted, because tasks control its components. */
  readonly path: string;
}

export class FileMountPoints {
  readonly #records: ContainerStateSection<readonly MountPoint[]>;
  /** The removals in progress, each with its volume. */
  readonly #removals = new Map<Promise<void>, string>();

  constructor(stateStore: ContainerStateStore) {
    this.#records = stateStore.section('file-mount-points', (stored) => (Array.isArray(stored) ? stored : undefined));
  }

  /** Records the mount points of secret files in persistent volumes. Call it before they are created. */
  async record(containerId: string, volumes: readonly ResolvedVolume[]): Promise<void> {
    const points = volumes.flatMap((file) => {
      const outer = file.isSecret === true ? enclosingVolumeOf(file, volumes) : undefined;
      if (outer?.isPersistent !== true || outer.readOnly) return [];
      const path = join(outer.inside ?? '', relative(outer.containerPath, file.containerPath));
      return { volume: join(outer.source, '.'), path };
    });
    if (points.length > 0) await this.#records.save(containerId, points);
    for (const [removal, volume] of this.#removals)
      if (points.some((point) => point.volume === volume)) await removal.catch(() => undefined);
  }

  async release(containerId: string): Promise<void> {
    const points = this.#records.find(containerId) ?? [];
    await this.#records.drop(containerId);
    for (const { path, volume } of points) {
      const directory = await openBelow(volume, dirname(path).split('/'));
      if (isRejection(directory)) continue;
      try {
        // A launch that records the file after this check waits for the removal.
        const isUsed = [...this.#records.all().values()]
          .flat()
          .some((one) => one.volume === volume && one.path === path);
        if (isUsed) continue;
        const removal = removeIfEmpty(`${procFdPath(directory)}/${basename(path)}`);
        this.#removals.set(removal, volume);
        await removal.finally(() => this.#removals.delete(removal));
      } finally {
        await directory.close();
      }
    }
  }
}

/** It is asynchronous, because a network volume can hang. */
async function removeIfEmpty(path: string): Promise<void> {
  try {
    const found = await lstat(path);
    if (found.isFile() && found.size === 0) await unlink(path);
  } catch (error) {
    if (findErrno(error) !== 'ENOENT') throw error;
  }
}
