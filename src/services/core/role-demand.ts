/**
 * Tracks which roles need offers. A role without demand is suppressed immediately. A role with new demand is revived,
 * which also clears its decline filters.
 *
 * A REVIVE causes an offer from every agent, so it is rate-limited: after a short burst, the interval is proportional
 * to the number of agents.
 */
import type { Context } from './context.js';

const AT_ONCE = 5;
const MS_FOR_EACH_OFFER = 1;
const LONGEST_MS = 1_000;

export interface Wish {
  readonly roles: readonly string[];
  /** Changes whenever new demand appears, which triggers a REVIVE. */
  readonly key: string;
}

export class RoleDemand {
  /** The roles that need offers, by requester (an app id, jobs or volumes). */
  readonly #waiting = new Map<string, Wish>();
  readonly #counts = new Map<string, number>();
  /** Roles that have gained demand since their last REVIVE. */
  readonly #starved = new Set<string>();
  /** Rate limiter state by role: when the full REVIVE burst is available again, in monotonic ms. */
  readonly #paidAt = new Map<string, number>();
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
  wants(who: string, wish: Wish): boolean {
    const before = this.#waiting.get(who);
    for (const role of before?.roles ?? []) this.#count(role, -1);
    for (const role of wish.roles) this.#count(role, 1);
    if (wish.roles.length === 0) this.#waiting.delete(who);
    else this.#waiting.set(who, wish);
    const isNew = wish.roles.length > 0 && before?.key !== wish.key;
    if (isNew) this.starve(wish.roles);
    return isNew;
  }

  /** Marks the roles as needing a REVIVE. */
  starve(roles: Iterable<string>): void {
    for (const role of roles) this.#starved.add(role);
  }

  /**
   * Resets the rate limiter after a reconnection. The master has cleared its filters, but suppressed roles stay
   * suppressed.
   */
  restart(): void {
    this.#paidAt.clear();
  }

  /** Sends SUPPRESS and REVIVE for the roles whose demand has changed. */
  tell(context: Context, roles: Iterable<string>): void {
    const revived: string[] = [];
    const suppressed: string[] = [];
    for (const role of roles) {
      if (!this.#counts.has(role)) {
        if (!this.#suppressed.has(role)) suppressed.push(role);
        this.#suppressed.add(role);
        this.#starved.delete(role);
      } else if (this.#suppressed.has(role) || this.#starved.has(role)) {
        if (this.#mayRevive(context, role)) revived.push(role);
      }
    }
    if (suppressed.length > 0) context.outbox.push({ type: 'now', kind: 'suppress', roles: suppressed });
    if (revived.length > 0) context.outbox.push({ type: 'now', kind: 'revive', roles: revived });
  }

  /** Returns the earliest time of the role's next REVIVE, in monotonic ms. */
  nextReviveMs(context: Context, role: string): number {
    return (this.#paidAt.get(role) ?? Number.NEGATIVE_INFINITY) - (AT_ONCE - 1) * priceOf(context);
  }

  #mayRevive(context: Context, role: string): boolean {
    const now = context.now.monotonicMs;
    const next = this.nextReviveMs(context, role);
    if (next > now) {
      context.stepAt(next);
      return false;
    }
    this.#paidAt.set(role, Math.max(now, this.#paidAt.get(role) ?? now) + priceOf(context));
    this.#suppressed.delete(role);
    this.#starved.delete(role);
    return true;
  }

  #count(role: string, change: number): void {
    const count = (this.#counts.get(role) ?? 0) + change;
    if (count === 0) this.#counts.delete(role);
    else this.#counts.set(role, count);
  }
}

/** Returns the sustained interval between REVIVE calls, in ms. */
function priceOf({ books }: Context): number {
  return Math.min(LONGEST_MS, Math.max(1, books.agents.size) * MS_FOR_EACH_OFFER);
}
