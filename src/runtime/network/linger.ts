/**
 * Waits until the peers have acknowledged what the closed TCP sockets of a network namespace still have to send. The
 * deadlines are documented in docs/reference/containers.md#unsent-data-when-a-task-exits.
 */
import { nextBackoffMs } from '../../base/backoff.js';
import type { Clock } from '../../base/clock.js';
import type { UnacknowledgedData } from './namespaces.js';

const DEADLINE_MS = 60_000;
/** The time that remains once the release is urgent. */
const URGENT_DEADLINE_MS = 5_000;
/** Timeouts without progress. A slow reader opens its window only in large steps, but a FIN needs just a round trip. */
const DATA_STALL_MS = 10_000;
const FIN_STALL_MS = 1_000;
const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 250;

export interface LingerDeps {
  readonly clock: Clock;
  count(): Promise<UnacknowledgedData>;
  /** Sleeps, and resolves to false if the wait is cancelled. */
  pause(ms: number): Promise<boolean>;
  isUrgent(): boolean;
}

/** Returns what is still unacknowledged when the wait ends, or undefined if it was cancelled. */
export async function linger({ clock, count, isUrgent, pause }: LingerDeps): Promise<UnacknowledgedData | undefined> {
  let progressAtMs = clock.now().monotonicMs;
  let deadlineMs = progressAtMs + DEADLINE_MS;
  let previous: UnacknowledgedData | undefined;
  for (let waitMs = FIRST_POLL_MS; ; waitMs = nextBackoffMs(waitMs, MAX_POLL_MS)) {
    const left = await count();
    const nowMs = clock.now().monotonicMs;
    if (left.bytes !== previous?.bytes || left.sockets !== previous.sockets) progressAtMs = nowMs;
    previous = left;
    if (isUrgent()) deadlineMs = Math.min(deadlineMs, nowMs + URGENT_DEADLINE_MS);
    const stalledAtMs = progressAtMs + (left.bytes > 0 ? DATA_STALL_MS : FIN_STALL_MS);
    if (left.sockets === 0 || nowMs >= Math.min(deadlineMs, stalledAtMs)) return left;
    if (!(await pause(waitMs))) return undefined;
  }
}
