/**
 * Tracks which roles need offers. A role without demand is suppressed immediately. A role with new demand is revived,
 * which also clears its decline filters.
 *
 * A REVIVE causes an offer from every agent, so it is rate-limited: after a short burst, the interval is proportional
 * to the number of agents.
 */
import type { ServicesContext } from '../step/context.js';

const REVIVE_BURST = 5;
const MS_FOR_EACH_OFFER = 1;
const MAX_REVIVE_INTERVAL_MS = 1_000;

export interface OfferDemand {
  readonly roles: readonly string[];
  /** Changes whenever new demand appears, which triggers a REVIVE. */
  readonly key: string;
}

export class RoleDemandTracker {
  /** The roles that need offers, by requester (an app id, jobs or volumes). */
  readonly #waiting = new Map<string, OfferDemand>();
  readonly #counts = new Map<string, number>();
  /** Roles that have gained demand since their last REVIVE. */
  readonly #needsRevive = new Set<string>();
  /** Rate limiter state by role: when the full REVIVE burst is available again, in monotonic ms. */
  readonly #refilledAt = new Map<string, number>();
  readonly #suppressed = new Set<string>();

  get waiting(): Iterable<string> {
    return this.#waiting.keys();
  }

  get roles(): Iterable<string> {
    return this.#counts.keys();
  }

  get count(): number {
    return this.#waiting.size;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Sets a requester's demand. Returns whether it includes new demand. */
  setDemand(requester: string, demand: OfferDemand): boolean {
    const before = this.#waiting.get(requester);
    for (const role of before?.roles ?? []) this.#count(role, -1);
    for (const role of demand.roles) this.#count(role, 1);
    if (demand.roles.length === 0) this.#waiting.delete(requester);
    else this.#waiting.set(requester, demand);
    const isNew = demand.roles.length > 0 && before?.key !== demand.key;
    if (isNew) this.requestRevive(demand.roles);
    return isNew;
  }

  /** Marks the roles as needing a REVIVE. */
  requestRevive(roles: Iterable<string>): void {
    for (const role of roles) this.#needsRevive.add(role);
  }

  /**
   * Resets the rate limiter after a reconnection. The master has cleared its filters, but suppressed roles stay
   * suppressed.
   */
  restart(): void {
    this.#refilledAt.clear();
  }

  /** Sends SUPPRESS and REVIVE for the roles whose demand has changed. */
  reviveAndSuppress(context: ServicesContext, roles: Iterable<string>): void {
    const revived: string[] = [];
    const suppressed: string[] = [];
    for (const role of roles) {
      if (!this.#counts.has(role)) {
        if (!this.#suppressed.has(role)) suppressed.push(role);
        this.#suppressed.add(role);
        this.#needsRevive.delete(role);
      } else if (this.#suppressed.has(role) || this.#needsRevive.has(role)) {
        if (this.#mayRevive(context, role)) revived.push(role);
      }
    }
    if (suppressed.length > 0) context.outbox.push({ type: 'now', kind: 'suppress', roles: suppressed });
    if (revived.length > 0) context.outbox.push({ type: 'now', kind: 'revive', roles: revived });
  }

  /** Returns the earliest time of the role's next REVIVE, in monotonic ms. */
  nextReviveMs(context: ServicesContext, role: string): number {
    return (this.#refilledAt.get(role) ?? Number.NEGATIVE_INFINITY) - (REVIVE_BURST - 1) * reviveIntervalMs(context);
  }

  #mayRevive(context: ServicesContext, role: string): boolean {
    const now = context.now.monotonicMs;
    const next = this.nextReviveMs(context, role);
    if (next > now) {
      context.stepAt(next);
      return false;
    }
    this.#refilledAt.set(role, Math.max(now, this.#refilledAt.get(role) ?? now) + reviveIntervalMs(context));
    this.#suppressed.delete(role);
    this.#needsRevive.delete(role);
    return true;
  }

  #count(role: string, change: number): void {
    const count = (this.#counts.get(role) ?? 0) + change;
    if (count === 0) this.#counts.delete(role);
    else this.#counts.set(role, count);
  }
}

/** Returns the sustained interval between REVIVE calls, in ms. */
function reviveIntervalMs({ state }: ServicesContext): number {
  return Math.min(MAX_REVIVE_INTERVAL_MS, Math.max(1, state.agents.size) * MS_FOR_EACH_OFFER);
}
