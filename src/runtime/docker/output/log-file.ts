/**
 * A rotating stdout or stderr file for a process without a supervisor, with the rules of supervisor/logs.c. The task
 * controls the sandbox, so files are opened relative to its descriptor, links are not followed, and non-regular files
 * are moved aside. Output that cannot be written is dropped instead of blocking the process.
 */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, rename, unlink } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { liveFileStartOffset, readOffsetRecord, writeOffsetRecord } from '../../sandbox/log-offsets.js';
import { procFdPath } from '../../sandbox/opened-node.js';
import { markCursorDataLoss, readCursor } from '../../sandbox/output-cursor.js';

const { O_APPEND, O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
const APPEND = O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK;
const MODE = 0o644;
const NEWLINE = 0x0a;
const CURSOR_POLL_MS = 20;

export interface LogFileOptions {
  readonly maxBytes: number;
  /** Number of rotated files to retain, from NAME.1 (newest) to NAME.N. */
  readonly oldFiles: number;
  /** Owner of the files. Defaults to the agent's user. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  /** Stops any wait for an attached client. */
  readonly signal?: AbortSignal | undefined;
}

/** The inode and size of the live log file at one moment. */
export interface LogFileInodeAndSize {
  readonly inode: number;
  readonly size: number;
}

/** Opens a sandbox directory for `LogFile`. Close it after its log files. Throws system errors. */
export function openSandboxDirectory(path: string): Promise<FileHandle> {
  return open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
}

export class LogFile {
  #file: FileHandle | undefined;
  #size = 0;
  /** Offset of the live file's first byte in the whole output. */
  #start = 0;

  constructor(
    private readonly sandbox: FileHandle,
    private readonly name: string,
    private readonly options: LogFileOptions,
  ) {}

  /** Returns the size of the whole output, including deleted files. */
  async totalBytes(): Promise<number> {
    await this.mark();
    return this.#start + this.#size;
  }

  /** Reports to the attached client, if there is one, that output may be missing. */
  flagCursor(): Promise<void> {
    return markCursorDataLoss(this.sandbox, this.name);
  }

  /** Appends data and returns whether the log rotated. Calls must not overlap. Never rejects. */
  async append(data: Buffer): Promise<boolean> {
    let hasRotated = false;
    try {
      for (let at = 0; at < data.length;) {
        const file = this.#file ?? (await this.#open());
        const length = this.#portion(data.subarray(at));
        if (length === 0 && (await this.#mayRotate())) {
          await this.#rotate(file);
          hasRotated = true;
          continue;
        }
        const { bytesWritten } = await file.write(data, at, length || data.length - at);
        this.#size += bytesWritten;
        at += bytesWritten;
      }
    } catch {
      // The disk is full or the sandbox was deleted.
      await this.flagCursor();
    }
    return hasRotated;
  }

  /** Returns the current position, or undefined if the file cannot be opened or created. */
  async mark(): Promise<LogFileInodeAndSize | undefined> {
    try {
      const { ino, size } = await (this.#file ?? (await this.#open())).stat();
      return { inode: ino, size };
    } catch {
      return undefined;
    }
  }

  /** Returns the number of bytes written, across rotations, since a mark from before the agent restarted. */
  async writtenSince({ inode, size }: LogFileInodeAndSize): Promise<number> {
    let newer = 0;
    for (let age = 0; age <= this.options.oldFiles; age++) {
      const found = await lstat(this.#path(age)).catch(() => undefined);
      if (found === undefined) break;
      if (found.ino === inode) return newer + Math.max(0, found.size - size);
      newer += found.size;
    }
    return newer;
  }

  /** Creates NAME.truncated, so that later readers know that older output is missing. */
  async markLoss(): Promise<void> {
    const mark = await open(`${this.#path(0)}.truncated`, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, MODE).catch(
      () => undefined,
    );
    if (mark === undefined) return;
    await this.#chownToOwner(mark).finally(() => mark.close());
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    // The task may have deleted its log.
    if ((await file?.stat())?.nlink === 0) await this.flagCursor();
    await file?.close();
  }

  #path(age: number): string {
    const path = `${procFdPath(this.sandbox)}/${this.name}`;
    return age === 0 ? path : `${path}.${age}`;
  }

  async #open(): Promise<FileHandle> {
    const file = (await this.#openRegular(APPEND)) ?? (await this.#replace());
    const { ino, size } = await file.stat({ bigint: true });
    this.#file = file;
    this.#size = Number(size);
    this.#start = liveFileStartOffset(await readOffsetRecord(this.sandbox, this.name), ino);
    return file;
  }

  /** Opens the live file. Returns undefined if something other than a regular file has its name. */
  async #openRegular(flags: number): Promise<FileHandle | undefined> {
    const file = await open(this.#path(0), flags, MODE).catch((error: NodeJS.ErrnoException) => {
      if (['ELOOP', 'ENXIO', 'EISDIR', 'EEXIST'].includes(error.code ?? '')) return undefined;
      throw error;
    });
    if (file === undefined) return undefined;
    try {
      if ((await file.stat()).isFile()) {
        await this.#chownToOwner(file);
        return file;
      }
    } catch (error) {
      await file.close();
      throw error;
    }
    await file.close();
    return undefined;
  }

  /** Rotates by renaming, so that readers of the open file can finish it. Returns the new live file. */
  async #replace(): Promise<FileHandle> {
    const { oldFiles } = this.options;
    if (oldFiles === 0 || (await lstat(this.#path(oldFiles)).catch(() => undefined)) !== undefined)
      await this.markLoss();
    if (oldFiles === 0) await unlink(this.#path(0)).catch(() => undefined);
    for (let age = oldFiles; age >= 1; age--) await rename(this.#path(age - 1), this.#path(age)).catch(() => undefined);
    const file = await this.#openRegular(APPEND | O_EXCL);
    if (file === undefined) throw new Error(`cannot create the log file ${this.name}`);
    return file;
  }

  /** Waits until the attached client has read what a rotation would delete. Returns false if the file must exceed its limit instead. */
  async #mayRotate(): Promise<boolean> {
    const { oldFiles, signal } = this.options;
    const needed = oldFiles > 0 ? this.#start : this.#start + this.#size;
    for (; ; await delay(CURSOR_POLL_MS)) {
      const cursor = await readCursor(this.sandbox, this.name);
      if (cursor === undefined || cursor.offset >= needed || cursor.expiresAtMs <= Date.now()) return true;
      if (signal?.aborted === true) return false;
    }
  }

  async #rotate(full: FileHandle): Promise<void> {
    const { ino: inode, size } = await full.stat({ bigint: true });
    const next = this.#start + Number(size);
    // The rotation must continue when the disk is full. Readers then catch up at the next one.
    const record = (start: number) =>
      writeOffsetRecord(this.sandbox, this.name, { inode, start, next }, this.options.owner).catch(() =>
        this.flagCursor(),
      );
    await record(this.#start);
    try {
      this.#file = await this.#replace();
      await full.close();
    } catch {
      // The task prevents the rotation, so truncate the live file instead.
      await this.markLoss();
      await this.flagCursor();
      await full.truncate();
      await record(next);
    }
    this.#start = next;
    this.#size = 0;
  }

  /** Returns how many bytes of `data` fit in the file, in whole lines if possible. 0 means rotate first. */
  #portion(data: Buffer): number {
    const freeBytes = Math.max(0, this.options.maxBytes - this.#size);
    if (data.length <= freeBytes) return data.length;
    const newline = freeBytes === 0 ? -1 : data.lastIndexOf(NEWLINE, freeBytes - 1);
    if (newline >= 0) return newline + 1;
    return this.#size > 0 ? 0 : freeBytes;
  }

  async #chownToOwner(file: FileHandle): Promise<void> {
    const { owner } = this.options;
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
  }
}
