/**
 * Retries scheduler requests during a failover. Invariants: a change that may have been applied is resent only if both
 * the original and the current scheduler honour idempotency keys. OUTCOME_UNKNOWN is superseded only by a response for
 * which the scheduler looked up the key.
 */
import { MesoError, type MesoErrorCode } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';

export interface RetryableRequest<T> {
  send(): Promise<T>;
  /** Resolves to whether the current scheduler honours idempotency keys. Set only for mutating requests. */
  honoursKeys?: (() => Promise<boolean>) | undefined;
  /** Whether the error is definitive, because the scheduler looked up the idempotency key before responding. */
  isFinal(error: MesoError): boolean;
  /** Further codes that are retried like NO_LEADER. They must mean that nothing was changed. */
  readonly retriedCodes?: readonly MesoErrorCode[] | undefined;
  /**
   * Retry budgets: `unreachableMs` applies while no scheduler is reachable, `unknownMs` once the outcome is unknown.
   */
  readonly unreachableMs: number;
  readonly unknownMs: number;
  /**
   * How long the scheduler may delay its response to a long poll. That time does not count against the retry budgets.
   */
  readonly waitMs?: number | undefined;
  readonly signal: AbortSignal;
}

const RETRY_PAUSE_MS = 250;

export async function withRetries<T>(attempts: RetryableRequest<T>): Promise<T> {
  const { honoursKeys, isFinal, send, signal, unknownMs, unreachableMs, waitMs = 0 } = attempts;
  const startedMs = systemClock.now().monotonicMs;
  let longPollMs: number | undefined;
  let unknown: MesoError | undefined;
  for (;;) {
    let isRepeatable = true;
    try {
      isRepeatable = (await honoursKeys?.()) ?? true;
      if (unknown !== undefined && !isRepeatable) throw unknown;
      return await send();
    } catch (error) {
      if (!(error instanceof MesoError)) throw (isTimeout(error) && unknown) || error;
      const isRetried = attempts.retriedCodes?.includes(error.code) === true;
      if (isFinal(error) && !isRetried) throw error;
      if (error.code === 'OUTCOME_UNKNOWN') unknown ??= error;
      else if (error.code !== 'NO_LEADER' && !isRetried) throw unknown ?? error;
      const elapsedMs = systemClock.now().monotonicMs - startedMs;
      longPollMs ??= Math.min(elapsedMs, waitMs);
      const waitedMs = elapsedMs - longPollMs;
      if (unknown === undefined ? waitedMs >= unreachableMs : !isRepeatable || waitedMs >= unknownMs)
        throw unknown ?? error;
      await pause(RETRY_PAUSE_MS, signal);
      if (signal.aborted) throw isTimeout(signal.reason) ? (unknown ?? error) : signal.reason;
    }
  }
}

/** Whether a signal was aborted by a deadline rather than by the user. */
export function isTimeout(reason: unknown): boolean {
  return reason instanceof MesoError
    ? reason.code === 'TIMEOUT'
    : (reason as Error | undefined)?.name === 'TimeoutError';
}
