/**
 * Which roles want offers. A role that nobody waits for is suppressed at once; one for which somebody new waits is revived, which also ends the
 * filters of what was refused before.
 *
 * A REVIVE brings an offer of every agent: some may follow one another at once, then it takes as long as is due to so many offers.
 */
import type { Context } from './context.js';

const AT_ONCE = 5;
const MS_FOR_EACH_OFFER = 1;
const LONGEST_MS = 1_000;

export interface Wish {
  readonly roles: readonly string[];
  /** Another one whenever somebody begins to wait. */
  readonly key: string;
}

export class RoleDemand {
  /** Who waits, and for offers of which roles. */
  readonly #waiting = new Map<string, Wish>();
  readonly #counts = new Map<string, number>();
  /** Somebody waits whom the last REVIVE knew nothing of. */
  readonly #starved = new Set<string>();
  /** Monotonic ms: when all REVIVEs of the role will be paid for. */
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

  /** Returns whether somebody waits who did not wait before. */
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

  /** They could use more offers than they had. */
  starve(roles: Iterable<string>): void {
    for (const role of roles) this.#starved.add(role);
  }

  /** A new connection: no filter is left, and what was suppressed still is. */
  restart(): void {
    this.#paidAt.clear();
  }

  /** What has changed since the last time. */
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

  /** Monotonic ms: when the role may ask for offers again. */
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

/** Of one REVIVE, ms. */
function priceOf({ books }: Context): number {
  return Math.min(LONGEST_MS, Math.max(1, books.agents.size) * MS_FOR_EACH_OFFER);
}
