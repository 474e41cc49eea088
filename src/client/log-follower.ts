/**
 * Follows a growing sandbox file through LIST_FILES and READ_FILE, across log rotations (`stdout` becomes `stdout.1`,
 * then `stdout.2`), without losing or repeating a byte.
 *
 * The API addresses files by name, so a name may refer to a different file between two reads. A rotated file never
 * changes, so its size and mtime identify it. The follower remembers the newest rotated file older than the one it
 * reads (the anchor); the current file is always one position before the anchor. A read is accepted only if a later
 * listing shows that the anchor has not moved.
 *
 * Invariants: bytes are returned in order and exactly once. The only possible gap comes from deleted old files, and is
 * reported as `skipped`. An empty `stdout.truncated` file marks deletions, so gaps before the first step are reported
 * too.
 */
import { isNotFound } from '../base/error.js';
import type * as mesos from '../wire/gen/mesos.js';

/** Reads the directory that has the followed file and its rotated predecessors. */
export interface FileSource {
  /** Lists the directory's entries. */
  list(): Promise<readonly mesos.FileInfo[]>;
  /** Reads a part of a file, starting at `offset`. `name` is relative to the directory. */
  read(name: string, offset: number): Promise<{ readonly sizeBytes: number; readonly data: Uint8Array }>;
}

/** The result of one `LogFollower.step` call. */
export interface LogStep {
  /** The new bytes, in order. */
  readonly data: readonly Uint8Array[];
  /** True if output is missing before `data`, because old files were deleted before they were read. */
  readonly skipped: boolean;
  /** True if all data in the latest listing has been read. */
  readonly isAtEnd: boolean;
}

/** The options of a `LogFollower`. */
export interface LogFollowerOptions {
  /** Starts this many bytes before the current end of the log. By default, starts at the beginning. */
  readonly lastBytes?: number | undefined;
}

interface Rotated {
  readonly identity: string;
  readonly sizeBytes: number;
}

/** A read position. `index` 0 is the live file, and N is `name.N`. */
interface ReadPosition {
  readonly index: number;
  readonly offset: number;
  readonly skipped: boolean;
}

/** Maximum bytes per step, which limits how much must be read again after a concurrent rotation. */
const STEP_BYTES = 1024 * 1024;
/** Number of recently read bytes used to recognize the current file after its anchor was deleted. */
const TAIL_BYTES = 64;
/** Maximum attempts per step. If the log rotates during all of them, a later step tries again. */
const ATTEMPTS = 8;
const NOTHING: LogStep = { data: [], skipped: false, isAtEnd: true };
const AGAIN: LogStep = { data: [], skipped: false, isAtEnd: false };

/** Follows a sandbox file across log rotations, without losing or repeating a byte. */
export class LogFollower {
  readonly #source: FileSource;
  readonly #name: string;
  #lastBytes: number;
  #beganInside = false;
  /** Size of the live file in the latest listing. */
  #liveBytes = 0;
  /** Identity of the newest rotated file older than the one being read, if any. */
  #anchor: string | undefined;
  #offset = 0;
  /** The last bytes before the offset. */
  #tail: Uint8Array = new Uint8Array();
  #hasStarted = false;
  /** True if the latest listing shows that old log files were deleted. */
  #isTruncated = false;
  /** The latest listing. Undefined before the first one, or if the live file was missing. */
  #listing: readonly Rotated[] | undefined;

  /** Creates a follower for the log `name`, which is `stdout` or `stderr`. */
  constructor(source: FileSource, name: string, options: LogFollowerOptions = {}) {
    this.#source = source;
    this.#name = name;
    this.#lastBytes = options.lastBytes ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the next available bytes. Pass `final` once the writer has exited, to make `isAtEnd` definitive. Errors of
   * the source propagate and leave the read position unchanged.
   */
  async step(final = false): Promise<LogStep> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      this.#listing ??= await this.#listRotated();
      if (this.#listing === undefined) return NOTHING;
      const found = await this.#attempt(this.#listing, final);
      if (found !== undefined) return found;
    }
    return AGAIN;
  }

  /** Whether reading started, or resumed after `skipToLast`, in the middle of a file and so possibly mid-line. */
  get beganInside(): boolean {
    return this.#beganInside;
  }

  /**
   * Skips ahead to the last `keepBytes`, for readers that prefer recent output to complete output. Returns the number
   * of bytes skipped, excluding files that were already deleted.
   */
  async skipToLast(keepBytes: number): Promise<number> {
    const rotated = await this.#listRotated();
    if (rotated === undefined || !this.#hasStarted) return 0;
    const aheadBytes = this.#bytesAhead(rotated);
    if (aheadBytes <= keepBytes) return 0;
    this.#listing = rotated;
    this.#lastBytes = keepBytes;
    this.#hasStarted = false;
    this.#tail = new Uint8Array();
    return aheadBytes - keepBytes;
  }

  /** Returns the number of unread bytes. Counts from the oldest file if the current file was deleted. */
  #bytesAhead(rotated: readonly Rotated[]): number {
    const anchored = this.#anchor === undefined ? -1 : rotated.findIndex(({ identity }) => identity === this.#anchor);
    const index = anchored < 0 ? rotated.length : anchored;
    const sizes = [this.#liveBytes, ...rotated.map(({ sizeBytes }) => sizeBytes)].slice(0, index + 1);
    return sizes.reduce((sum, size) => sum + size, 0) - this.#offset;
  }

  /** Tries one read. If the log rotated meanwhile, discards the data, keeps the position and returns undefined. */
  async #attempt(before: readonly Rotated[], final: boolean): Promise<LogStep | undefined> {
    const position = await this.#locate(before);
    const read = await this.#readFrom(nameAt(this.#name, position.index), position.offset);
    const isIdle =
      read !== undefined && position.index === 0 && read.sizeBytes === position.offset && !position.skipped;
    if (isIdle && !final) return NOTHING;
    const after = await this.#listRotated();
    this.#listing = after;
    if (after === undefined) return AGAIN;
    if (read === undefined || !isSameListing(before, after)) return undefined;
    return this.#take(before, position, read);
  }

  #take(
    listing: readonly Rotated[],
    position: ReadPosition,
    { data, sizeBytes }: { readonly data: readonly Uint8Array[]; readonly sizeBytes: number },
  ): LogStep {
    this.#hasStarted = true;
    this.#anchor = listing[position.index]?.identity;
    // The file was truncated in place, which the agent does when a task obstructs rotation.
    if (position.index === 0 && sizeBytes < position.offset) {
      this.#restart();
      return { data: [], skipped: true, isAtEnd: false };
    }
    this.#offset = position.offset + lengthOf(data);
    this.#tail = tailOf(position.skipped ? new Uint8Array() : this.#tail, data);
    const ours = position.index === 0 ? undefined : listing[position.index - 1];
    if (ours !== undefined && this.#offset >= ours.sizeBytes) {
      this.#anchor = ours.identity;
      this.#restart();
      return { data, skipped: position.skipped, isAtEnd: false };
    }
    return { data, skipped: position.skipped, isAtEnd: position.index === 0 && this.#offset >= sizeBytes };
  }

  #restart(): void {
    this.#offset = 0;
    this.#tail = new Uint8Array();
  }

  async #locate(rotated: readonly Rotated[]): Promise<ReadPosition> {
    if (!this.#hasStarted) return this.#initialPosition(rotated);
    const index =
      this.#anchor === undefined ? rotated.length : rotated.findIndex(({ identity }) => identity === this.#anchor);
    if (index === 0) return { index, offset: this.#offset, skipped: false };
    const ours = index < 0 ? undefined : rotated[index - 1];
    if (this.#anchor !== undefined && ours !== undefined && ours.sizeBytes >= this.#offset)
      return { index, offset: this.#offset, skipped: false };
    // Without an anchor, the current file is either the oldest remaining one or has been deleted too.
    if (this.#anchor === undefined && this.#offset === 0) return { index, offset: 0, skipped: false };
    if (await this.#isOldestOurs(rotated)) return { index: rotated.length, offset: this.#offset, skipped: false };
    // The stored position changes only after a listing confirms that no rotation happened; see `#take`.
    return { index: rotated.length, offset: 0, skipped: true };
  }

  #initialPosition(rotated: readonly Rotated[]): ReadPosition {
    let missing = this.#lastBytes;
    const sizes = [this.#liveBytes, ...rotated.map(({ sizeBytes }) => sizeBytes)];
    for (const [index, size] of sizes.entries()) {
      if (size >= missing) return this.#beginAt(index, size - missing);
      missing -= size;
    }
    const isWanted = this.#lastBytes === Number.POSITIVE_INFINITY;
    return { ...this.#beginAt(rotated.length, 0), skipped: isWanted && this.#isTruncated };
  }

  #beginAt(index: number, offset: number): ReadPosition {
    this.#beganInside = offset > 0;
    return { index, offset, skipped: false };
  }

  async #isOldestOurs(rotated: readonly Rotated[]): Promise<boolean> {
    const oldest = rotated.at(-1);
    if (oldest === undefined || this.#tail.length === 0 || oldest.sizeBytes < this.#offset) return false;
    const part = await this.#readFrom(nameAt(this.#name, rotated.length), this.#offset - this.#tail.length);
    const bytes = Buffer.concat(part?.data ?? []).subarray(0, this.#tail.length);
    return bytes.equals(this.#tail);
  }

  /** Reads about `STEP_BYTES` at most. Returns undefined if the file no longer exists. */
  async #readFrom(
    name: string,
    from: number,
  ): Promise<{ readonly data: readonly Uint8Array[]; readonly sizeBytes: number } | undefined> {
    const data: Uint8Array[] = [];
    let offset = from;
    try {
      for (;;) {
        const part = await this.#source.read(name, offset);
        if (part.data.length > 0) data.push(part.data);
        offset += part.data.length;
        if (part.data.length === 0 || offset >= part.sizeBytes || offset - from >= STEP_BYTES)
          return { data, sizeBytes: part.sizeBytes };
      }
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  /** Lists the rotated files, newest first. Returns undefined if the live file does not exist. */
  async #listRotated(): Promise<readonly Rotated[] | undefined> {
    const byName = new Map(
      (await this.#source.list()).map((info) => [info.path.slice(info.path.lastIndexOf('/') + 1), info]),
    );
    const live = byName.get(this.#name);
    if (live === undefined) return undefined;
    this.#liveBytes = Number(live.size ?? 0);
    this.#isTruncated = byName.has(`${this.#name}.truncated`);
    const rotated: Rotated[] = [];
    for (let i = 1; ; i++) {
      const info = byName.get(nameAt(this.#name, i));
      if (info === undefined) return rotated;
      const sizeBytes = Number(info.size ?? 0);
      rotated.push({ identity: `${info.mtime?.nanoseconds ?? 0}/${sizeBytes}`, sizeBytes });
    }
  }
}

function nameAt(name: string, index: number): string {
  return index === 0 ? name : `${name}.${index}`;
}

function isSameListing(before: readonly Rotated[], after: readonly Rotated[]): boolean {
  return before.length === after.length && before[0]?.identity === after[0]?.identity;
}

function lengthOf(data: readonly Uint8Array[]): number {
  return data.reduce((sum, part) => sum + part.length, 0);
}

function tailOf(tail: Uint8Array, data: readonly Uint8Array[]): Uint8Array {
  if (data.length === 0) return tail;
  const last = data.at(-1) ?? tail;
  const bytes = last.length >= TAIL_BYTES ? last : Buffer.concat([tail, ...data]);
  return Uint8Array.from(bytes.subarray(Math.max(0, bytes.length - TAIL_BYTES)));
}
