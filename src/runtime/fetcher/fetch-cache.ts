/**
 * An LRU cache for URIs with `cache` set, keyed by user and URI. Entries in use are never evicted. The directory is
 * private to the agent and is cleared at startup.
 *
 * Invariant: the total size of all entries never exceeds the limit.
 */
import { existsSync, mkdirSync, rmSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Deferred, deferred } from '../../base/system/deferred.js';
import { entriesOfSync } from '../../base/system/optional-files.js';

/** Cache file names contain the agent's pid, because two agents may share the directory. */
const FILE_NAME = /^c\d+-\d+$/;

/** The fraction of the disk that the cache leaves free. */
const MIN_FREE_FRACTION = 0.05;

interface Entry {
  readonly key: string;
  readonly path: string;
  bytes: number;
  mode?: number | undefined;
  users: number;
  state: 'filling' | 'filled' | 'dropped';
  /** Resolves when the entry is filled or dropped. */
  readonly settled: Deferred<void>;
}

/** A task's lease on a cache entry, held until `release` is called. */
export interface CacheLease {
  readonly path: string;
  /** Whether the file is already cached. If not, the holder of the lease writes it. */
  readonly isFilled: boolean;
  /** Permission bits that were passed to `fill`. */
  readonly mode: number | undefined;
  /** Reserves cache space. Returns false if there is not enough. */
  reserve(bytes: number): boolean;
  /** Marks the file as complete. `mode` holds the permission bits of its source, if that is a local file. */
  fill(mode?: number): void;
  release(): void;
}

export class FetchCache {
  /** Entries by key, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  readonly #directory: string;
  readonly #maxBytes: number;
  #usedBytes = 0;
  #made = 0;

  constructor(directory: string, maxBytes: number) {
    this.#directory = directory;
    this.#maxBytes = maxBytes;
  }

  get sizes(): { readonly totalBytes: number; readonly usedBytes: number } {
    return { totalBytes: this.#maxBytes, usedBytes: this.#usedBytes };
  }

  /** Deletes cache files from before an agent restart, and no other files. */
  clear(): void {
    for (const name of entriesOfSync(this.#directory))
      if (FILE_NAME.test(name)) rmSync(join(this.#directory, name), { force: true });
  }

  /**
   * Leases an entry, waiting if another task is fetching it. Returns undefined if that fetch fails, the cache is
   * unusable or `signal` aborts.
   */
  async take(key: string, signal: AbortSignal): Promise<CacheLease | undefined> {
    const known = this.#find(key);
    if (known === undefined) return this.#hasDirectory() ? this.#lease(this.#add(key)) : undefined;
    await Promise.race([known.settled.promise, aborted(signal)]);
    if (known.state !== 'filled' || signal.aborted) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, known);
    return this.#lease(known);
  }

  /**
   * Creates the directory and returns whether it is safe. Other users who could write to it would control what tasks
   * run.
   */
  #hasDirectory(): boolean {
    try {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      const { mode, uid } = statSync(this.#directory);
      return uid === process.getuid?.() && (mode & 0o022) === 0;
    } catch {
      return false;
    }
  }

  /** Looks up an entry, and drops it if its file was deleted externally. */
  #find(key: string): Entry | undefined {
    const entry = this.#entries.get(key);
    if (entry?.state !== 'filled' || existsSync(entry.path)) return entry;
    this.#drop(entry);
    return undefined;
  }

  #add(key: string): Entry {
    this.#made += 1;
    const path = join(this.#directory, `c${process.pid}-${this.#made}`);
    const entry: Entry = { key, path, bytes: 0, users: 0, state: 'filling', settled: deferred() };
    this.#entries.set(key, entry);
    return entry;
  }

  #lease(entry: Entry): CacheLease {
    const isFilled = entry.state === 'filled';
    let isHeld = true;
    entry.users += 1;
    return {
      path: entry.path,
      isFilled,
      mode: entry.mode,
      reserve: (bytes) => isHeld && this.#reserve(entry, bytes),
      fill: (mode) => {
        if (!isHeld) return;
        entry.mode = mode;
        entry.state = 'filled';
        entry.settled.resolve();
      },
      release: () => {
        if (!isHeld) return;
        isHeld = false;
        entry.users -= 1;
        if (entry.state === 'filling') this.#drop(entry);
      },
    };
  }

  /** Evicts all unused entries to free disk space. */
  freeDiskSpace(): void {
    for (const entry of this.#unused()) this.#drop(entry);
  }

  #unused(): readonly Entry[] {
    return [...this.#entries.values()].filter(({ state, users }) => state === 'filled' && users === 0);
  }

  /** Reserves space for an entry. Other entries are evicted only if that frees enough. */
  #reserve(entry: Entry, bytes: number): boolean {
    const unused = this.#unused();
    const free = this.#maxBytes - this.#usedBytes;
    if (bytes > free + unused.reduce((sum, other) => sum + other.bytes, 0) || this.#isDiskFull(bytes)) return false;
    for (const other of unused) {
      if (this.#usedBytes + bytes <= this.#maxBytes) break;
      this.#drop(other);
    }
    entry.bytes = bytes;
    this.#usedBytes += bytes;
    return true;
  }

  #isDiskFull(bytes: number): boolean {
    try {
      const { bavail, blocks, bsize } = statfsSync(this.#directory);
      return bavail * bsize - bytes < blocks * bsize * MIN_FREE_FRACTION;
    } catch {
      // The directory was deleted externally.
      return true;
    }
  }

  #drop(entry: Entry): void {
    entry.state = 'dropped';
    this.#entries.delete(entry.key);
    this.#usedBytes -= entry.bytes;
    entry.settled.resolve();
    try {
      rmSync(entry.path, { force: true });
    } catch {
      // The file is deleted at the next agent start.
    }
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
