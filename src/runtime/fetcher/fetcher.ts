/**
 * Brings the files that tasks ask for into their sandboxes, before the tasks run: plans, shares the cache out, runs a process for each task,
 * a bounded number at a time. See DESIGN.md.
 *
 * Invariant: a fetch that fails or is given up leaves nothing in the sandbox and holds nothing of the cache.
 */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import { Slots } from '../../base/system/slots.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { Confinement } from '../containerizer.js';
import { readDiskRoom } from '../sandbox/disk-room.js';
import { removeTree } from '../sandbox/remove-tree.js';
import type { CacheLease, FetchCache } from './fetch-cache.js';
import { type FetchItem, type FetchRules, planFetch } from './fetch-plan.js';
import { runFetchProcess } from './fetch-process.js';
import type { CachePlace, FetchJob, FetchProgress } from './messages.js';

/** Many, as a slow server holds some of them for long; each has 10 MB of its own. */
const MAX_PROCESSES = 32;

export interface FetcherOptions extends FetchRules {
  readonly cache: FetchCache;
  readonly stallTimeoutMs: number;
  readonly logger: Pick<Logger, 'warn'>;
}

export interface FetchRequest {
  readonly containerId: string;
  readonly uris: readonly mesos.CommandInfo_URI[];
  readonly sandboxDir: string;
  readonly user: FetchJob['user'];
  /** Gives the process that fetches the limits of the container to come. */
  confine(pid: number): Promise<Confinement | undefined>;
  /** Deletes what else nobody needs; the disk is full. */
  makeRoom?(): Promise<void>;
}

/** For the metrics containerizer/fetcher/*. */
export interface FetchCounts {
  readonly succeeded: number;
  readonly failed: number;
  readonly cacheTotalBytes: number;
  readonly cacheUsedBytes: number;
}

export class Fetcher {
  readonly #options: FetcherOptions;
  readonly #progress = new Map<string, FetchProgress>();
  #succeeded = 0;
  #failed = 0;
  readonly #slots = new Slots(MAX_PROCESSES);

  constructor(options: FetcherOptions) {
    this.#options = options;
  }

  get counts(): FetchCounts {
    const { totalBytes, usedBytes } = this.#options.cache.sizes;
    return {
      succeeded: this.#succeeded,
      failed: this.#failed,
      cacheTotalBytes: totalBytes,
      cacheUsedBytes: usedBytes,
    };
  }

  /** Those that an earlier agent process kept; nobody knows what became of them. */
  forgetFiles(): void {
    this.#options.cache.clear();
  }

  /** Gives back what the disk has too little of. */
  makeRoom(): void {
    this.#options.cache.makeRoom();
  }

  /** How far the files of a container are; undefined: nothing is being fetched for it. */
  progressOf(containerId: string): FetchProgress | undefined {
    return this.#progress.get(containerId);
  }

  /** A task without files counts as one that has them all, as in Mesos. */
  countNothing(): void {
    this.#succeeded += 1;
  }

  /** Throws LAUNCH_FAILED, also as soon as `signal` is aborted. */
  async fetch(request: FetchRequest, signal: AbortSignal): Promise<void> {
    try {
      const items = planFetch(request.uris, this.#options);
      if (isRejection(items)) throw new MesoError('LAUNCH_FAILED', items.message);
      await this.#fetchAll(items, request, signal);
      this.#succeeded += 1;
    } catch (error) {
      this.#failed += 1;
      await removeTree(request.sandboxDir);
      throw error;
    }
  }

  async #fetchAll(items: readonly FetchItem[], request: FetchRequest, signal: AbortSignal): Promise<void> {
    const { containerId, user } = request;
    const leases = await this.#lease(items, request, signal);
    const byPath = new Map(Array.from(leases.values(), (lease) => [lease.path, lease]));
    const cacheOf = (item: FetchItem) => (item.isCached ? placeOf(leases.get(keyOf(item, user))) : undefined);
    try {
      const leave = await this.#slots.take(signal);
      await runFetchProcess(
        {
          items: items.map((item) => ({ ...item, cache: cacheOf(item) })),
          sandboxDir: request.sandboxDir,
          user,
          stallTimeoutMs: this.#options.stallTimeoutMs,
        },
        {
          confine: (pid) => request.confine(pid),
          onProgress: (progress) => this.#progress.set(containerId, progress),
          mayCache: (path, bytes) => byPath.get(path)?.reserve(bytes) === true,
          onCached: (path, mode) => byPath.get(path)?.fill(mode),
          makeRoom: () => this.#makeRoomFor(request),
          onNote: (note) =>
            this.#options.logger.warn({ containerId, note }, 'a file of a task is not as it was asked for'),
        },
        signal,
      ).finally(leave);
    } finally {
      this.#progress.delete(containerId);
      for (const lease of leases.values()) lease.release();
    }
  }

  async #makeRoomFor({ makeRoom, sandboxDir }: FetchRequest): Promise<boolean> {
    const freeBytes = async () => (await readDiskRoom(sandboxDir)).bytes.free;
    try {
      const before = await freeBytes();
      this.makeRoom();
      await makeRoom?.();
      return (await freeBytes()) > before;
    } catch {
      return false;
    }
  }

  /** By key, and taken in the order of these: two tasks that wait for each other's files would wait for ever. */
  async #lease(
    items: readonly FetchItem[],
    { user }: FetchRequest,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, CacheLease>> {
    const leases = new Map<string, CacheLease>();
    const wanted = new Set(items.filter(({ isCached }) => isCached).map((item) => keyOf(item, user)));
    for (const key of [...wanted].sort()) {
      const lease = await this.#options.cache.take(key, signal);
      if (lease !== undefined) leases.set(key, lease);
    }
    return leases;
  }
}

/** With its checksum: behind the same URI there may be another file by now. */
function keyOf({ sha256 = '', uri }: FetchItem, user: FetchJob['user']): string {
  return `${user?.uid}@${uri}#${sha256}`;
}

function placeOf(lease: CacheLease | undefined): CachePlace | undefined {
  return lease === undefined ? undefined : { path: lease.path, isFilled: lease.isFilled, mode: lease.mode };
}
