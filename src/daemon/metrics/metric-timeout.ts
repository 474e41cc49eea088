/**
 * Timeout for metrics that need the disk or another thread. A slow or failing metric is omitted, because the other
 * metrics matter most at that time.
 */
import { setTimeout } from 'node:timers/promises';

const TIMEOUT_MS = 1_000;

export async function withMetricTimeout<Answer>(answer: Promise<Answer>): Promise<Answer | undefined> {
  const timer = new AbortController();
  const timeout = setTimeout(TIMEOUT_MS, undefined, { signal: timer.signal });
  try {
    return await Promise.race([answer, timeout]);
  } catch {
    return undefined;
  } finally {
    timer.abort();
  }
}
