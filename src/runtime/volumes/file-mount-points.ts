/**
 * Removes the empty files that served as mount points for secret files inside persistent volumes. A later task without
 * the secret would otherwise mistake such a file for its data. A file is removed only when no container uses it,
 * because removing a mount point detaches the mounts on it in all containers.
 */
import { lstatSync, unlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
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
  }

  async release(containerId: string): Promise<void> {
    const points = this.#records.find(containerId) ?? [];
    await this.#records.drop(containerId);
    for (const { path, volume } of points) {
      const directory = await openBelow(volume, dirname(path).split('/'));
      if (isRejection(directory)) continue;
      try {
        // The check and the removal are synchronous, so that no launch comes between them.
        const isUsed = [...this.#records.all().values()]
          .flat()
          .some((one) => one.volume === volume && one.path === path);
        const target = `${procFdPath(directory)}/${basename(path)}`;
        const found = isUsed ? undefined : lstatSync(target, { throwIfNoEntry: false });
        if (found?.isFile() === true && found.size === 0) unlinkSync(target);
      } finally {
        await directory.close();
      }
    }
  }
}
