/**
 * Deletes a directory tree whose owner is untrusted.
 *
 * The owner could redirect a path-based delete by replacing a directory with a link, so every step is relative to an
 * open directory (see opened-node.ts). Trees too deep for the kernel's path limit are flattened, which also limits open
 * descriptors. Deletion continues after errors and reports the first.
 */
import { constants, type Dirent, type OpenDirOptions } from 'node:fs';
import { chmod, type FileHandle, open, opendir, rename, rmdir, unlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { findErrno } from '../../base/error.js';
import { joinPathBytes, O_PATH, procFdPath } from './opened-node.js';

const MAX_DEPTH = 64;
/** Limit on passes, in case a process keeps creating deep directories. */
const MAX_PASSES = 10_000;

const BY_BYTES = { encoding: 'buffer', bufferSize: 256 } as unknown as OpenDirOptions;

export type RemoveTreeResult =
  { readonly state: 'removed' } | { readonly state: 'missing' } | { readonly state: 'failed'; readonly error: unknown };

/** Deletes `path` recursively. Its parent directory must be writable only by the agent. */
export function removeTree(path: string): Promise<RemoveTreeResult> {
  return removeTreeByRawName(dirname(path), Buffer.from(basename(path)));
}

/** Like `removeTree`, for an entry whose name is given as bytes. */
export async function removeTreeByRawName(directory: string, name: Buffer): Promise<RemoveTreeResult> {
  let parent: FileHandle;
  try {
    parent = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  } catch (error) {
    return findErrno(error) === 'ENOENT' ? { state: 'missing' } : { state: 'failed', error };
  }
  try {
    return await new TreeRemover().run(parent, name);
  } finally {
    await parent.close();
  }
}

interface EntryContext {
  readonly isDirectory: boolean;
  /** The root of the tree that is being deleted. */
  readonly top: FileHandle;
  readonly depth: number;
}

class TreeRemover {
  #firstError: unknown;
  #failed = false;
  #moved = 0;

  async run(parent: FileHandle, name: Buffer): Promise<RemoveTreeResult> {
    const path = joinPathBytes(procFdPath(parent), name);
    try {
      const top = await openDirectory(path);
      if (top === undefined) await unlink(path);
      else {
        try {
          await this.#emptyTop(top);
        } finally {
          await top.close();
        }
        await rmdir(path);
      }
    } catch (error) {
      if (findErrno(error) === 'ENOENT') return { state: 'missing' };
      this.#note(error);
    }
    return this.#failed ? { state: 'failed', error: this.#firstError } : { state: 'removed' };
  }

  /** Empties the top directory. Deeply nested directories are moved up into it, so this may take several passes. */
  async #emptyTop(top: FileHandle): Promise<void> {
    for (let pass = 0; pass < MAX_PASSES; pass++) {
      const movedBefore = this.#moved;
      await this.#empty(top, top, 0);
      if (this.#moved === movedBefore) return;
    }
  }

  async #empty(directory: FileHandle, top: FileHandle, depth: number): Promise<void> {
    try {
      // Without root, a read-only directory must be made writable first.
      if (process.geteuid?.() !== 0) await chmod(procFdPath(directory), 0o700).catch(() => undefined);
      for await (const entry of await opendir(procFdPath(directory), BY_BYTES)) {
        const path = joinPathBytes(procFdPath(directory), (entry as unknown as Dirent<Buffer>).name);
        await this.#remove(path, { isDirectory: entry.isDirectory(), top, depth });
      }
    } catch (error) {
      this.#note(error);
    }
  }

  /**
   * Removes one entry. `isDirectory` comes from the listing; trusting it for files is safe, because unlink never
   * removes a directory.
   */
  async #remove(path: Buffer, { isDirectory, top, depth }: EntryContext): Promise<void> {
    try {
      const directory = isDirectory ? await openDirectory(path) : undefined;
      if (directory === undefined) return await unlink(path);
      try {
        if (depth >= MAX_DEPTH) return await this.#moveUp(path, top);
        await this.#empty(directory, top, depth + 1);
      } finally {
        await directory.close();
      }
      await rmdir(path);
    } catch (error) {
      this.#note(error);
    }
  }

  async #moveUp(path: Buffer, top: FileHandle): Promise<void> {
    const freshName = `.removing-${process.pid}-${this.#moved + 1}`;
    await rename(path, `${procFdPath(top)}/${freshName}`);
    this.#moved += 1;
  }

  #note(error: unknown): void {
    if (findErrno(error) === 'ENOENT') return;
    if (!this.#failed) this.#firstError = error;
    this.#failed = true;
  }
}

/** Opens a directory. Returns undefined for anything else, including a link to a directory. */
async function openDirectory(path: Buffer): Promise<FileHandle | undefined> {
  try {
    return await open(path, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  } catch (error) {
    if (findErrno(error) === 'ENOTDIR') return undefined;
    throw error;
  }
}
