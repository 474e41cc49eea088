/**
 * A scheduler whose lease was revoked by mistake, and which keeps running next to its successor. The masters reject its
 * writes, its ACCEPTs and any new subscription. Its other scheduler calls take effect until the successor subscribes, and
 * its operator calls until it notices the loss.
 */
import type { Instant } from '../../../src/base/clock.js';
import type { ServicesEffect, ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import type { ServicesCore } from '../../../src/services/core/services-core.js';

/** The settings of a simulation in which takeovers leave the previous scheduler running. */
export interface Revocations {
  readonly seed: number;
  /** Plants a bug: the store accepts writes with a revoked lease. */
  readonly lacksFence?: boolean | undefined;
}

/** The events of a subscription, which only one scheduler receives. */
const SUBSCRIPTION_EVENTS: ReadonlySet<ServicesEvent['kind']> = new Set([
  'digest',
  'not-accepted',
  'offers',
  'operation',
  'rescinded',
  'status',
]);
/** The events that reach both schedulers. A client may send its request to each of them. */
const SHARED_EVENTS: ReadonlySet<ServicesEvent['kind']> = new Set([
  'agents',
  'job-request',
  'probed',
  'request',
  'secrets',
]);
/** The calls that need a subscription, and do not carry the lease. */
const SCHEDULER_CALLS: ReadonlySet<ServicesEffect['kind']> = new Set([
  'acknowledge',
  'acknowledge-operation',
  'decline',
  'kill',
  'reconcile',
  'reconcile-operations',
  'revive',
  'roles',
  'suppress',
]);

export class DeposedScheduler {
  isSubscribed = true;
  /** True once a write is in flight. It never succeeds, so every later effect that waits for the store is dropped. */
  #isWriting = false;

  constructor(
    private readonly core: ServicesCore,
    private readonly events: ServicesEvent[],
    private readonly lacksFence: boolean,
    /** Performs an effect that the masters accept. */
    private readonly perform: (effect: ServicesEffect) => void,
  ) {}

  /** Queues the event if it reaches this scheduler. Returns true if the successor does not get it. */
  receive(event: ServicesEvent): boolean {
    const isExclusive = this.isSubscribed && SUBSCRIPTION_EVENTS.has(event.kind);
    if (isExclusive || SHARED_EVENTS.has(event.kind)) this.events.push(event);
    return isExclusive;
  }

  get dueMs(): number {
    return this.events.length > 0 ? 0 : (this.core.nextDeadlineMs() ?? Number.POSITIVE_INFINITY);
  }

  step(now: Instant): void {
    this.attempt(this.core.step(this.events.splice(0), now));
  }

  /** Attempts the effects of one step, or the rest of them. */
  attempt(effects: readonly ServicesEffect[]): void {
    const writes = effects.filter(({ type }) => type === 'persist');
    if (this.lacksFence) for (const write of writes) this.perform(write);
    else this.#isWriting ||= writes.length > 0;
    for (const effect of effects) {
      if (effect.type === 'afterPersist' && this.#isWriting) continue;
      if (effect.kind === 'free-resources' || (this.isSubscribed && SCHEDULER_CALLS.has(effect.kind)))
        this.perform(effect);
    }
  }
}
