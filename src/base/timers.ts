import { assert } from './assert.js';
import { Heap } from './heap.js';

interface Timer<T> {
  readonly deadlineMs: number;
  readonly order: number;
  readonly payload: T;
  slot: number;
}

class TimerHeap<T> extends Heap<Timer<T>> {
  protected isBefore(a: Timer<T>, b: Timer<T>): boolean {
    return a.deadlineMs < b.deadlineMs || (a.deadlineMs === b.deadlineMs && a.order < b.order);
  }

  protected override onMove(timer: Timer<T>, index: number): void {
    timer.slot = index;
  }
}

/** Handle of one armed timer. It is the timer itself, so that cancelling needs no index. */
export type TimerHandle = Readonly<Pick<Timer<unknown>, 'slot'>>;

/**
 * The timers of one core, in a binary heap ordered by deadline and then arming order, so that firing is deterministic.
 * Arming, cancelling and firing are O(log n).
 */
export class Timers<T> {
  readonly #heap = new TimerHeap<T>();
  #nextOrder = 0;

  get size(): number {
    return this.#heap.size;
  }

  /** Arms a timer that fires at or after `deadlineMs` of the monotonic clock. */
  arm(deadlineMs: number, payload: T): TimerHandle {
    assert(!Number.isNaN(deadlineMs), 'timer deadline must not be NaN');
    const timer: Timer<T> = { deadlineMs, order: this.#nextOrder++, payload, slot: this.#heap.size };
    this.#heap.push(timer);
    return timer;
  }

  /** Cancels a timer and returns whether it was still armed. Does nothing for a fired or unknown handle. */
  cancel(handle: TimerHandle | undefined): boolean {
    if (handle === undefined || this.#heap.at(handle.slot) !== handle) return false;
    this.#heap.removeAt(handle.slot);
    return true;
  }

  nextDeadlineMs(): number | undefined {
    return this.#heap.first?.deadlineMs;
  }

  /** Removes the next timer that is due at `nowMs` and returns its payload, or undefined if none is due. */
  pop(nowMs: number): T | undefined {
    const first = this.#heap.first;
    if (first === undefined || first.deadlineMs > nowMs) return undefined;
    this.#heap.pop();
    return first.payload;
  }
}

/** Runs the callbacks that are due, including those that they schedule. */
export function runDueTimers(timers: { pop(nowMs: number): (() => void) | undefined }, nowMs: number): void {
  for (let run = timers.pop(nowMs); run !== undefined; run = timers.pop(nowMs)) run();
}
