/**
 * Fetches the URIs of tasks into their sandboxes before launch. It plans the fetch, leases cache entries and runs one
 * worker process per task, with limited concurrency. See DESIGN.md.
 *
 * Invariant: a failed or cancelled fetch leaves no files in the sandbox and holds no cache lease.
 */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import { Semaphore } from '../../base/system/semaphore.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { HelperProcessCgroup } from '../containerizer.js';
import { readDiskSpace } from '../sandbox/disk-space.js';
import { removeTree } from '../sandbox/remove-tree.js';
import { inspectHostPath } from '../volumes/host-access.js';
import type { CacheLease, FetchCache } from './fetch-cache.js';
import { type FetchItem, planFetch, type UriResolutionSettings } from './fetch-plan.js';
import { runFetchProcess } from './fetch-process.js';
import type { FetchCacheFile, FetchJob, FetchProgress } from './messages.js';

/** Maximum number of concurrent workers, at 10 MB each. It is high because a slow server ties some of them up. */
const MAX_PROCESSES = 32;

export interface FetcherOptions extends UriResolutionSettings {
  readonly cache: FetchCache;
  readonly stallTimeoutMs: number;
  readonly logger: Pick<Logger, 'warn'>;
}

export interface FetchRequest {
  readonly containerId: string;
  readonly uris: readonly mesos.CommandInfo_URI[];
  readonly sandboxDir: string;
  readonly user: FetchJob['user'];
  readonly teamPolicy?: FetchItem['teamPolicy'];
  /** Applies the future container's resource limits to the worker process. */
  confine(pid: number): Promise<HelperProcessCgroup | undefined>;
  /** Frees disk space outside the fetcher cache. Called when the disk is full. */
  freeDiskSpace?(): Promise<void>;
}

/** Values of the containerizer/fetcher/* metrics. */
export interface FetcherMetrics {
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
  readonly #semaphore = new Semaphore(MAX_PROCESSES);

  constructor(options: FetcherOptions) {
    this.#options = options;
  }

  get counts(): FetcherMetrics {
    const { totalBytes, usedBytes } = this.#options.cache.sizes;
    return {
      succeeded: this.#succeeded,
      failed: this.#failed,
      cacheTotalBytes: totalBytes,
      cacheUsedBytes: usedBytes,
    };
  }

  /** Deletes cache files from before an agent restart, whose state is unknown. */
  clearCache(): void {
    this.#options.cache.clear();
  }

  /** Evicts unused cache entries to free disk space. */
  freeDiskSpace(): void {
    this.#options.cache.freeDiskSpace();
  }

  /** Returns a container's fetch progress, or undefined if no fetch is running. */
  progressOf(containerId: string): FetchProgress | undefined {
    return this.#progress.get(containerId);
  }

  /** Records a successful fetch for a task without URIs, as Mesos does. */
  recordEmptyFetch(): void {
    this.#succeeded += 1;
  }

  /** Fetches the requested URIs into the sandbox. Throws LAUNCH_FAILED on failure or as soon as `signal` is aborted. */
  async fetch(request: FetchRequest, signal: AbortSignal): Promise<void> {
    try {
      // Disable the operator's custom fetch commands for teams, because they may hold credentials and do not enforce
      // team policy.
      const items = planFetch(request.uris, request.teamPolicy === undefined ? this.#options : { commands: {} });
      if (isRejection(items)) throw new MesoError('LAUNCH_FAILED', items.message);
      await this.#fetchAll(items, request, signal);
      this.#succeeded += 1;
    } catch (error) {
      this.#failed += 1;
      await removeTree(request.sandboxDir);
      if (!(error instanceof MesoError)) throw error;
      const { cause, code, details, message, suggestions } = error;
      throw new MesoError(code, message, { cause, details: { ...details, isFetchFailure: true }, suggestions });
    }
  }

  async #fetchAll(items: readonly FetchItem[], request: FetchRequest, signal: AbortSignal): Promise<void> {
    const { containerId, teamPolicy, user } = request;
    const leases = await this.#lease(items, request, signal);
    const byPath = new Map(Array.from(leases.values(), (lease) => [lease.path, lease]));
    const cacheOf = (item: FetchItem) => (item.isCached ? cacheFileOf(leases.get(keyOf(item, user))) : undefined);
    try {
      // A share that hangs blocks this task here, where it holds no worker.
      for (const item of items)
        if (item.source.kind === 'file' && cacheOf(item)?.isFilled !== true)
          await inspectHostPath(item.source.path, signal);
      const releasePermit = await this.#semaphore.take(signal);
      await runFetchProcess(
        {
          items: items.map((item) => ({ ...item, teamPolicy, cache: cacheOf(item) })),
          sandboxDir: request.sandboxDir,
          user,
          stallTimeoutMs: this.#options.stallTimeoutMs,
        },
        {
          confine: (pid) => request.confine(pid),
          onProgress: (progress) => this.#progress.set(containerId, progress),
          mayCache: (path, bytes) => byPath.get(path)?.reserve(bytes) === true,
          onCached: (path, mode) => byPath.get(path)?.fill(mode),
          freeDiskSpace: () => this.#freeDiskSpaceFor(request),
          onNote: (note) =>
            this.#options.logger.warn({ containerId, note }, 'the fetcher reported a warning for a task file'),
        },
        signal,
      ).finally(releasePermit);
    } finally {
      this.#progress.delete(containerId);
      for (const lease of leases.values()) lease.release();
    }
  }

  async #freeDiskSpaceFor({ freeDiskSpace, sandboxDir }: FetchRequest): Promise<boolean> {
    const freeBytes = async () => (await readDiskSpace(sandboxDir)).bytes.free;
    try {
      const before = await freeBytes();
      this.freeDiskSpace();
      await freeDiskSpace?.();
      return (await freeBytes()) > before;
    } catch {
      return false;
    }
  }

  /** Acquires cache leases in key order, to avoid a deadlock between two tasks. */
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

/** Returns the cache key. It includes the checksum, because the content of a URI can change. */
function keyOf({ sha256 = '', uri }: FetchItem, user: FetchJob['user']): string {
  return `${user?.uid}@${uri}#${sha256}`;
}

function cacheFileOf(lease: CacheLease | undefined): FetchCacheFile | undefined {
  return lease === undefined ? undefined : { path: lease.path, isFilled: lease.isFilled, mode: lease.mode };
}
