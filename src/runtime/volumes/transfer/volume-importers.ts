/**
 * When an account that is restricted to certain Unix users imports files into a new volume, records those users. The
 * import is allowed because the volume has no owner yet, but its first task must then run as one of the recorded users.
 */
import { createHash } from 'node:crypto';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writeDurably } from '../../../base/system/durable-file.js';
import { type Volume, volumeKey } from '../volume.js';

export class VolumeImporters {
  readonly #file: string;

  /** The record of a network volume is at its `mountRoot`, so that it moves with the volume. */
  constructor(workDir: string, volume: Volume, mountRoot?: string) {
    const name = createHash('sha256').update(volumeKey(volume)).digest('hex');
    this.#file = mountRoot === undefined ? `${workDir}/volumes/importers/${name}` : `${mountRoot}/importers`;
  }

  async record(users: readonly string[]): Promise<void> {
    await mkdir(dirname(this.#file), { recursive: true });
    await writeDurably(this.#file, users.join('\n'));
  }

  clear(): Promise<void> {
    return rm(this.#file, { force: true });
  }

  /**
   * Throws if importers are recorded and `user` is not among them. Otherwise clears the record, because the volume now
   * belongs to `user`.
   */
  async admit(user: string): Promise<void> {
    const text = await readFile(this.#file, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
    if (text === undefined) return;
    if (!text.split('\n').includes(user))
      throw new Error(
        `an account that may not run tasks as ${user} imported its files; import them again with --replace`,
      );
    await this.clear();
  }
}
