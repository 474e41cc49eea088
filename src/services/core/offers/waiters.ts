/** The work that waits for requested offers in one role, with its order and its states (DESIGN.md#requests). */
import { Heap } from '../../../base/heap.js';
import type { TimerHandle } from '../../../base/timers.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { compareRanks, type QueueRank } from '../../placement/queue-order.js';
import { MAX_PAUSE_MS } from '../../placement/scheduling-policy.js';
import type { ServicesContext } from '../step/context.js';
import type { OfferNeed, SearchHistory } from './offer-needs.js';

export interface WaiterRank extends QueueRank {
  /** True if the work can use only particular agents, which it must get before other work fills them. */
  readonly isBound?: boolean;
}

/** An app, a group of runs, or the search for volumes. */
export class Waiter implements SearchHistory {
  state: 'queued' | 'asking' | 'paused' | 'parked' = 'parked';
  isThorough = false;
  misses = 0;
  isSpreading = false;
  /** True if its demand has changed since it asked. */
  hasChanged = false;
  /** The number of tasks for which it last asked. */
  tasks = 0;
  requests: readonly TrackedRequest[] = [];
  heapIndex = 0;
  timer: TimerHandle | undefined;

  constructor(public rank: WaiterRank) {}
}

/** An offer request, and the waiters that share it. */
export interface TrackedRequest {
  id: number;
  readonly key: string;
  readonly selectorKey: string;
  readonly need: OfferNeed;
  readonly waiters: Map<Waiter, OfferNeed>;
  /** The offers since the last pass. */
  offers: mesos.Offer[];
  /** True if the last report found too few offers, so that the request stands. */
  isUnmet: boolean;
  /** True if the leader hides an agent from the request, because its offer was declined. */
  hasDeclined: boolean;
}

class WaiterHeap extends Heap<Waiter> {
  protected isBefore(a: Waiter, b: Waiter): boolean {
    return compareWaiters(a, b) < 0;
  }

  protected override onMove(waiter: Waiter, index: number): void {
    waiter.heapIndex = index;
  }
}

/** Indexes waiters by state. A parked waiter is in no index, and so costs nothing. */
export class WaiterStates {
  readonly queue = new WaiterHeap();
  /** The waiters of the current exchange. */
  readonly asking = new Set<Waiter>();
  paused = 0;

  constructor(private readonly context: ServicesContext) {}

  enqueue(waiter: Waiter): void {
    this.setState(waiter, 'queued');
  }

  /** A spread only pauses, because its timeout ends with the first run of a group, which may be stopped. */
  park(waiter: Waiter): void {
    if (waiter.isSpreading) this.pause(waiter, MAX_PAUSE_MS);
    else this.setState(waiter, 'parked');
  }

  pause(waiter: Waiter, ms: number): void {
    this.setState(waiter, 'paused');
    waiter.timer = this.context.after(Math.min(ms, MAX_PAUSE_MS), () => this.enqueue(waiter));
  }

  setState(waiter: Waiter, state: Waiter['state']): void {
    if (waiter.state === state) return;
    if (waiter.state === 'queued') this.queue.removeAt(waiter.heapIndex);
    else if (waiter.state === 'asking') this.asking.delete(waiter);
    else if (waiter.state === 'paused') this.context.timers.cancel(waiter.timer);
    this.paused += Number(state === 'paused') - Number(waiter.state === 'paused');
    waiter.state = state;
    if (state === 'queued') this.queue.push(waiter);
    else if (state === 'asking') this.asking.add(waiter);
  }
}

export function compareWaiters({ rank: a }: Waiter, { rank: b }: Waiter): number {
  return Number(b.isBound === true) - Number(a.isBound === true) || compareRanks(a, b);
}

/** Condenses the first criteria of the queue's order into one number. */
export function requestPriorityOf({ isBound, isReplacement, position, priority }: WaiterRank): number {
  return 4 * priority + (isBound === true ? 3 : Number(position === undefined) + Number(isReplacement));
}
