/** Retries transient failures, such as masters that are down or a network that is not up yet. */
import { BackOff, type BackOffOptions } from '../backoff.js';
import { getErrorMessage, MesoError, type MesoErrorCode } from '../error.js';
import type { Logger } from './logger.js';
import { pause } from './pause.js';
import { systemRandom } from './random.js';

interface RetryPolicy {
  /** A fixed delay in milliseconds, or the range of an exponential backoff. */
  readonly delay: number | BackOffOptions;
  readonly signal?: AbortSignal;
  readonly shouldRetry: (error: unknown) => boolean;
  readonly onRetry?: (error: unknown, delayMs: number) => void;
}

/** Repeats `attempt` until it succeeds. Rejects with a non-retryable error or the signal's reason. */
export async function retry<T>(attempt: () => Promise<T>, policy: RetryPolicy): Promise<T> {
  const { delay, onRetry, shouldRetry, signal } = policy;
  const delays = typeof delay === 'number' ? { nextMs: () => delay } : new BackOff(delay, systemRandom);
  for (;;)
    try {
      signal?.throwIfAborted();
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      if (!shouldRetry(error)) throw error;
      const delayMs = delays.nextMs();
      onRetry?.(error, delayMs);
      await pause(delayMs, signal);
    }
}

const NEEDS_OPERATOR: readonly MesoErrorCode[] = ['JOIN_REFUSED', 'TLS_UNKNOWN_CA', 'REFUSED', 'BAD_INPUT', 'DISK'];

/** The policy of a daemon: it retries every failure that needs no operator, and logs `failureMessage` each time. */
export function retryWithBackoff<T>(
  { logger, signal }: { readonly logger: Logger; readonly signal: AbortSignal },
  failureMessage: string,
  attempt: () => Promise<T>,
): Promise<T> {
  return retry(attempt, {
    delay: { firstMs: 1_000, maxMs: 60_000 },
    signal,
    shouldRetry: (error) => !(error instanceof MesoError && NEEDS_OPERATOR.includes(error.code)),
    onRetry: (error, retryMs) => logger.warn({ error: getErrorMessage(error), retryMs }, failureMessage),
  });
}
