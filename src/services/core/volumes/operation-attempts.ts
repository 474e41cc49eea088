/**
 * Exponential backoff for offer operations, needed because the resources of a failed operation are offered again at
 * once. The first retry is quick, because one failure is normal: destroying a shared volume rescinds the other offers
 * of its agent.
 */

import type { ServicesContext } from '../step/context.js';

const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 60_000;

export function retryDelayMs(attempts: number, firstMs = FIRST_RETRY_MS): number {
  return Math.min(MAX_RETRY_MS, firstMs * 4 ** (attempts - 1));
}

export class OperationAttempts {
  readonly #last = new Map<string, { readonly count: number; readonly retryAtMs: number }>();

  /**
   * Records an attempt and returns true if the operation may be sent now. Otherwise schedules a request for offers at
   * the end of the backoff.
   */
  claim(context: ServicesContext, key: string, firstRetryMs?: number): boolean {
    const { monotonicMs } = context.now;
    const { count = 0, retryAtMs = monotonicMs } = this.#last.get(key) ?? {};
    if (monotonicMs < retryAtMs) {
      context.volumes.scheduleReconciliation(context, Math.ceil(retryAtMs - monotonicMs));
      return false;
    }
    const attempt = { count: count + 1, retryAtMs: monotonicMs + retryDelayMs(count + 1, firstRetryMs) };
    this.#last.set(key, attempt);
    context.after(2 * MAX_RETRY_MS, () => {
      if (this.#last.get(key) === attempt) this.#last.delete(key);
    });
    return true;
  }
}
