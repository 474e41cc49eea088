/** Reads and writes the identity file of one persistent volume. See docs/reference/volumes.md#identity-files. */
import { createHash } from 'node:crypto';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { findErrno } from '../../../base/error.js';
import { syncDirectory, writeDurably } from '../../../base/system/durable-file.js';
import type { VolumeIdentity } from '../../../wire/volume-identity.js';
import { type Volume, volumesDirectory } from '../volume.js';

/** The content of the file. It may have further keys, from a later release, which a rewrite must preserve. */
export interface StoredIdentity extends VolumeIdentity {
  /** Whether the volume has had a file since it was created, imported or last found emptied. */
  readonly hadFiles?: boolean | undefined;
  /** On a network volume, the epoch of its last mount. */
  readonly epoch?: number | undefined;
  /** On a network volume, the size in MB to which its file system has been grown. */
  readonly size?: number | undefined;
}

export type IdentityStore = Pick<IdentityFile, keyof IdentityFile>;

/** Errors that say nothing about the file. Replacing the file after one of them could hide an older disk. */
const TRANSIENT_ERRORS: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM'];

export class IdentityFile {
  readonly path: string;
  readonly #volume: Volume;

  constructor(workDir: string, volume: Volume) {
    const { backingDisk, id, role } = volume;
    // A task can access the whole of a MOUNT disk. The name omits the disk's path, which may differ between agents.
    const directory = volumesDirectory(workDir, backingDisk.kind === 'mount' ? { kind: 'root' } : backingDisk);
    this.path = `${directory}/identities/${createHash('sha256').update(`${role} ${id}`).digest('hex')}`;
    this.#volume = volume;
  }

  /** Returns undefined if the file is missing, damaged or belongs to another volume. */
  async read(): Promise<StoredIdentity | undefined> {
    try {
      const stored = parseIdentity(await readFile(this.path, 'utf8'));
      return stored?.id === this.#volume.id && stored.role === this.#volume.role ? stored : undefined;
    } catch (error) {
      if (TRANSIENT_ERRORS.includes(findErrno(error))) throw error;
      return undefined;
    }
  }

  /** Makes the file durable, in case its writer failed or crashed after the rename. */
  sync(): Promise<void> {
    return syncDirectory(dirname(this.path));
  }

  /** Durably creates the file's directory, and removes whatever is at the file's path. */
  async prepare(): Promise<void> {
    const directory = dirname(this.path);
    await mkdir(directory, { recursive: true });
    await this.remove();
    await syncDirectory(dirname(directory));
    await syncDirectory(dirname(dirname(directory)));
  }

  write(identity: StoredIdentity): Promise<void> {
    return writeDurably(this.path, `${JSON.stringify(identity)}\n`);
  }

  async remove(): Promise<void> {
    for (const path of [this.path, `${this.path}.new`]) await rm(path, { force: true, recursive: true });
  }
}

/** Returns undefined if the text is damaged. */
export function parseIdentity(text: string): StoredIdentity | undefined {
  try {
    const stored = JSON.parse(text) as StoredIdentity;
    const {
      backedUpAt = 0,
      emptiedAt = 0,
      epoch = 0,
      generation,
      id,
      importedAt = 0,
      size = 0,
      writtenAt = 0,
    } = stored;
    const hasCounters = [generation, writtenAt, emptiedAt, importedAt, backedUpAt].every(isCounter);
    return hasCounters && typeof id === 'string' && [epoch, size].every(Number.isFinite) ? stored : undefined;
  } catch {
    return undefined;
  }
}

function isCounter(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value < 2 ** 52;
}
