/**
 * The leases that tie jobs or runs to their clients. Pure.
 *
 * Invariant: a lease expires only after its whole duration has passed without a renewal, within one connection to the
 * master. Renewals are not stored, so a takeover restarts the time too.
 */
import { type TimerHandle, Timers } from '../../base/timers.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';

type Time = Pick<JobSchedulerContext, 'connectedForMs' | 'now'>;

interface Countdown {
  readonly id: string;
  readonly partMs: number;
  readonly partsLeft: number;
}

/** A lease runs out in consecutive parts, so that a stalled scheduler, which accepts no renewals, uses up only one. */
const PARTS = 4;

export class Leases {
  readonly #timers = new Timers<Countdown>();
  readonly #handles = new Map<string, TimerHandle>();

  /** Starts a lease unless it is running. Ends it if `seconds` is undefined. */
  track(id: string, seconds: number | undefined, time: Time): void {
    if (this.#handles.has(id) === (seconds === undefined)) this.renew(id, seconds, time);
  }

  renew(id: string, seconds: number | undefined, { now }: Time): void {
    this.#timers.cancel(this.#handles.get(id));
    if (seconds === undefined) this.#handles.delete(id);
    else this.#arm({ id, partMs: (seconds * 1000) / PARTS, partsLeft: PARTS }, now.monotonicMs);
  }

  /** Ends the leases that have expired, and yields their ids. */
  *takeExpired({ connectedForMs, now: { monotonicMs } }: Time): Iterable<string> {
    for (let due = this.#timers.pop(monotonicMs); due !== undefined; due = this.#timers.pop(monotonicMs)) {
      this.#handles.delete(due.id);
      if (due.partMs - connectedForMs >= 1) this.#arm({ ...due, partsLeft: PARTS }, monotonicMs - connectedForMs);
      else if (due.partsLeft > 1) this.#arm({ ...due, partsLeft: due.partsLeft - 1 }, monotonicMs);
      else yield due.id;
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.#timers.nextDeadlineMs();
  }

  #arm(countdown: Countdown, fromMs: number): void {
    this.#handles.set(countdown.id, this.#timers.arm(fromMs + countdown.partMs, countdown));
  }
}
