/** Rate-limits transport error reports to one every 30 s per address and code, with a limit on remembered keys. */
import type { Clock } from '../../base/clock.js';
import type { PeerTransportFailure } from './transport.js';

const REPEAT_MS = 30_000;
const MAX_REMEMBERED = 256;

export class TransportErrorLimiter {
  readonly #clock: Clock;
  readonly #emit: (failure: PeerTransportFailure) => void;
  /** Time of the last report by key, oldest first. */
  readonly #reported = new Map<string, number>();

  constructor(clock: Clock, emit: (failure: PeerTransportFailure) => void) {
    this.#clock = clock;
    this.#emit = emit;
  }

  report(failure: PeerTransportFailure): void {
    const key = `${failure.code} ${failure.address}`;
    const nowMs = this.#clock.now().monotonicMs;
    const reportedMs = this.#reported.get(key);
    if (reportedMs !== undefined && nowMs - reportedMs < REPEAT_MS) return;
    this.#reported.delete(key);
    this.#reported.set(key, nowMs);
    if (this.#reported.size > MAX_REMEMBERED) this.#reported.delete(this.#reported.keys().next().value as string);
    this.#emit(failure);
  }
}
