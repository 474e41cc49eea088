/**
 * Notifies agents of a new leader in batches. Agents reconnect immediately, so notifying all together would fill the
 * leader's accept queue and delay schedulers.
 */
import { LISTEN_BACKLOG } from '../../http/http-limits.js';

/** 3,200 notifications per second. Two standbys at this rate roughly match what the leader can accept. */
export const NOTIFY_RATE_LIMIT = { count: 32, intervalMs: 10 };

export class LeaderChangeNotifier {
  #timer: NodeJS.Timeout | undefined;

  /** Notifies the listeners in batches, the first one synchronously. Cancels any notification in progress. */
  notify<Listener>(listeners: readonly Listener[], notifyOne: (listener: Listener) => void): void {
    const round = (from: number) => {
      const to = from + NOTIFY_RATE_LIMIT.count;
      if (to < listeners.length) this.#timer = setTimeout(() => round(to), NOTIFY_RATE_LIMIT.intervalMs);
      for (const listener of listeners.slice(from, to)) notifyOne(listener);
    };
    this.stop();
    round(0);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}

/** 5 s by default. An agent also waits this long when a live leader closes its link, and must not become unreachable. */
const MAX_WINDOW_FRACTION = 1 / 15;

/** Returns how long it takes to notify this many agents, up to a fraction of the ping timeout. */
export function noticeWindowMs(agents: number, totalPingTimeoutMs: number): number {
  const { count, intervalMs } = NOTIFY_RATE_LIMIT;
  return Math.min(Math.floor(agents / count) * intervalMs, Math.floor(totalPingTimeoutMs * MAX_WINDOW_FRACTION));
}

/** Time budget for accepting one agent without TLS, including headroom for other work. */
const DIAL_SHARE_MS = 0.5;

/**
 * Returns the reconnect jitter window for plaintext agents of a master with `links` connections. Returns undefined if
 * they all fit in the accept queue.
 */
export function plaintextReconnectJitterMs(links: number): number | undefined {
  return links > LISTEN_BACKLOG ? Math.round((links - LISTEN_BACKLOG) * DIAL_SHARE_MS) : undefined;
}
