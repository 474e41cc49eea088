/** The agent's state for one external volume, which is mounted once for all its containers. */
import { Semaphore } from '../../../base/system/semaphore.js';

/** How a CSI volume is published, which decides whether another container can share it. */
export interface MountSettings {
  readonly readOnly: boolean;
  /** A hash of the capability and the context, which may contain credentials. */
  readonly digest: string;
}

export class MountedVolume {
  /** Running or launching containers that use the volume, each with the settings of its mount once it has one. */
  readonly users = new Map<string, MountSettings | undefined>();
  /** The current or last known mount point. */
  directory: string | undefined;
  /** Whether the volume is known to be mounted. */
  isMounted = false;
  /** Whether the driver may expect an Unmount call. */
  needsUnmount = false;
  /** Whether a Mount call went unanswered and may still be in progress. */
  isOutcomeUnknown = false;
  readonly #calls = new Semaphore(1);

  constructor(
    readonly driver: string,
    readonly name: string,
    /** Identifies the mount to the driver or plugin. It is stable across agent restarts. */
    readonly id: string,
  ) {}

  /** Runs driver calls in FIFO order. Aborting `signal` stops the wait but not the call. */
  enqueue<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const result = this.#calls.run(work);
    if (signal === undefined) return result;
    const aborted = new Promise<never>((_, reject) => {
      if (signal.aborted) reject(signal.reason);
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
    return Promise.race([result, aborted]);
  }
}
