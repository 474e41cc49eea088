/** Retries failed unmounts with exponential backoff, in the background after the container's exit is reported. */
import { setTimeout as delay } from 'node:timers/promises';
import { backoffMs } from '../../../base/backoff.js';
import type { Logger } from '../../../base/system/logger.js';

/** A failed unmount. */
export interface UnmountFailure {
  readonly reason: string;
  /** Whether the driver responded and nothing is mounted. After a reboot, the driver may not know the mount. */
  readonly isAlreadyUnmounted: boolean;
}

/** How long container cleanup waits for the first attempt. */
const WAIT_MS = 5000;
const INITIAL_BACKOFF_MS = 1000;
const MAX_BACKOFF_MS = 300_000;
const MAX_ATTEMPTS_IF_UNMOUNTED = 3;

export class UnmountRetries {
  readonly #timers = new Map<string, NodeJS.Timeout>();
  #isClosed = false;

  constructor(
    /** Unmounts a container's remaining volumes and returns the failures. Never rejects. */
    private readonly release: (containerId: string) => Promise<readonly UnmountFailure[]>,
    /** Deletes the container's record after success or the last attempt. */
    private readonly forget: (containerId: string) => Promise<void>,
    private readonly logger: Logger,
    private readonly maxAttempts: number,
  ) {}

  /**
   * Starts unmounting a container's volumes, with retries. Resolves after the first attempt or `WAIT_MS`, whichever
   * comes first.
   */
  async begin(containerId: string): Promise<void> {
    clearTimeout(this.#timers.get(containerId));
    await Promise.race([this.#try(containerId, 1), delay(WAIT_MS, undefined, { ref: false })]);
  }

  /** Cancels all retries. They resume at the next agent start. */
  close(): void {
    this.#isClosed = true;
    for (const pause of this.#timers.values()) clearTimeout(pause);
  }

  async #try(containerId: string, tries: number): Promise<void> {
    this.#timers.delete(containerId);
    const failures = await this.release(containerId);
    const areAllUnmounted = failures.every(({ isAlreadyUnmounted }) => isAlreadyUnmounted);
    const fields = { containerId, reason: failures.map(({ reason }) => reason).join('; ') };
    if (failures.length === 0) return this.forget(containerId);
    if (tries < (areAllUnmounted ? MAX_ATTEMPTS_IF_UNMOUNTED : this.maxAttempts)) {
      this.logger.warn(fields, 'the volume driver or CSI plugin failed to unmount a volume; retrying');
      return this.#pause(containerId, tries);
    }
    if (areAllUnmounted) this.logger.info(fields, 'treating a volume as unmounted: nothing is mounted at its path');
    else this.logger.error(fields, 'the volume driver repeatedly failed to unmount a volume; it may stay mounted');
    return this.forget(containerId);
  }

  #pause(containerId: string, tries: number): void {
    if (this.#isClosed) return;
    const delayMs = backoffMs(INITIAL_BACKOFF_MS, MAX_BACKOFF_MS, tries - 1);
    const pause = setTimeout(() => void this.#try(containerId, tries + 1), delayMs);
    this.#timers.set(containerId, pause.unref());
  }
}
