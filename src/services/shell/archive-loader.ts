/** Reads the job archive after a takeover, so that the takeover itself does not depend on the archive's size. */

import { getErrorMessage, MesoError } from '../../base/error.js';
import { deferred } from '../../base/system/deferred.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import type { Store } from '../../client/store.js';
import type { ArchivedJob } from '../core/protocol/job-archive.js';
import { ArchivedJobDecoder } from '../store/archived-jobs.js';
import { JOB_ARCHIVE_PREFIX } from '../store/record-keys.js';

interface ArchiveLoaderOptions {
  readonly store: Pick<Store, 'list'>;
  readonly logger: Logger;
  /** Aborted when the term ends. */
  readonly signal: AbortSignal;
  /** Passes the entries to the core, and resolves once it has them. */
  deliver(entries: readonly ArchivedJob[]): Promise<void>;
}

/** How long reconciliation has the CPU to itself, unless a request needs the archive. */
const START_DELAY_MS = 10_000;
const RETRY_MS = 2_000;
const WAIT_MS = 10_000;

export class ArchiveLoader {
  readonly #options: ArchiveLoaderOptions;
  readonly #needed = new AbortController();
  readonly #loaded = deferred<true>();

  constructor(options: ArchiveLoaderOptions) {
    this.#options = options;
  }

  /** Loads the archive, and retries until that succeeds or the term ends. Never rejects. */
  async run(): Promise<void> {
    const { deliver, logger, signal, store } = this.#options;
    await pause(START_DELAY_MS, AbortSignal.any([signal, this.#needed.signal]));
    while (!signal.aborted) {
      try {
        const decoder = new ArchivedJobDecoder();
        for await (const entry of store.list(JOB_ARCHIVE_PREFIX)) {
          if (signal.aborted) return;
          decoder.add(entry);
        }
        await deliver(decoder.entries);
        return this.#loaded.resolve(true);
      } catch (error) {
        if (!signal.aborted) logger.warn({ reason: getErrorMessage(error) }, 'cannot read the job archive; retrying');
        await pause(RETRY_MS, signal);
      }
    }
  }

  /** Starts the load at once. Rejects with OVERLOADED if it does not complete in time. */
  async whenLoaded(): Promise<void> {
    this.#needed.abort();
    const done = new AbortController();
    const expiry = pause(WAIT_MS, AbortSignal.any([this.#options.signal, done.signal]));
    const isLoaded = await Promise.race([this.#loaded.promise, expiry]);
    done.abort();
    if (isLoaded !== true)
      throw new MesoError('OVERLOADED', 'the scheduler is still reading the job archive after a takeover: try again');
  }
}
