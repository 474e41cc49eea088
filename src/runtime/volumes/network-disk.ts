/** What the code of persistent volumes needs of those on network storage. Pure. See network/DESIGN.md. */
import type { NetworkMount } from '../../wire/network-volumes.js';
import type { Volume } from './volume.js';

/** The fraction of a network volume that clones and imports leave free. */
export const MIN_FREE_FRACTION = 0.05;

/** The agent's record of a network volume, from its CREATE until it is unmounted. It is checkpointed as JSON. */
export interface MountRecord extends NetworkMount, Volume {
  /** The directory that contains the mount points `staging` and `target`. */
  readonly directory: string;
  /** The requested size in MB. */
  readonly size: number;
  /** The machine's boot ID at the CREATE. */
  readonly bootId: string;
}

/** The result of a step of the mount. `unmounted` ends the record. */
export type MountProgress = Pick<NetworkMount, 'error' | 'fault'> & {
  readonly state: 'failed' | 'mounted' | 'unmounted' | 'unmounting';
};

/** The size of a file system and its free part, in bytes. */
export interface DiskSpace {
  readonly total: number;
  readonly free: number;
}

export function mountRootOf({ directory }: MountRecord): string {
  return `${directory}/target`;
}

export function dataDirectoryOf(mount: MountRecord): string {
  return `${mountRootOf(mount)}/data`;
}

/** Returns how many bytes a clone or an import may write. */
export function usableBytesOf({ free, total }: DiskSpace): number {
  return Math.max(0, free - total * MIN_FREE_FRACTION);
}
