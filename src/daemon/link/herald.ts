/**
 * The pace at which agents dial a new leader. Each does as soon as it hears of it, so those that watch are told a few at a time: all at once would fill the
 * queue of the leader's port, and schedulers would stand behind them.
 */
import { ACCEPT_QUEUE } from '../../http/http-limits.js';

/** 3,200 a second: two masters together send about as many as the leader can accept. */
export const ROUND = { count: 32, intervalMs: 10 };

export class Herald {
  #timer: NodeJS.Timeout | undefined;

  /** The first at once. Ends what it was telling before. */
  tell<Listener>(listeners: readonly Listener[], tellOne: (listener: Listener) => void): void {
    const round = (from: number) => {
      const to = from + ROUND.count;
      if (to < listeners.length) this.#timer = setTimeout(() => round(to), ROUND.intervalMs);
      for (const listener of listeners.slice(from, to)) tellOne(listener);
    };
    this.stop();
    round(0);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}

/** To accept and welcome an agent without TLS, and some time for others. Ms. */
const DIAL_SHARE_MS = 0.5;

/** Over how long an agent spreads its next dial that comes to a master with so many links. undefined: they all fit in the queue. */
export function plainSpreadMs(links: number): number | undefined {
  return links > ACCEPT_QUEUE ? Math.round((links - ACCEPT_QUEUE) * DIAL_SHARE_MS) : undefined;
}
