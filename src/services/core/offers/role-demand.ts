/**
 * Tracks which roles need offers. A role without demand is suppressed immediately. A role with new demand is revived,
 * which also clears its decline filters.
 *
 * Unless the role has offer requests, a REVIVE causes an offer from every agent. It is therefore rate-limited: after a
 * short burst, the interval is proportional to the number of agents.
 */
import type { OfferBudget } from '../../../wire/offer-budget.js';
import {
  HOLDING_REVIVE_INTERVAL_MS,
  MAX_REVIVE_INTERVAL_MS,
  MS_FOR_EACH_OFFER,
  REVIVE_BURST,
} from '../../placement/scheduling-policy.js';
import type { ServicesContext } from '../step/context.js';

/** Keys under which jobs and the search for volumes register their demand, next to app ids. */
export const JOBS = 'jobs';
export const VOLUMES = 'volumes';

export interface OfferDemand {
  readonly roles: readonly string[];
  /** Changes whenever new demand appears, which triggers a REVIVE. */
  readonly key: string;
  /** The number of an app's waiting instances. */
  readonly tasks?: number | undefined;
}

/** What a role's last budget reported about its runs. A reconnection makes the master's record of them `unknown`. */
type ReportedRuns = 'none' | 'waiting' | 'borrowing' | 'unknown';

export class RoleDemandTracker {
  /** The roles that need offers, by requester (an app id, jobs or volumes). */
  readonly #waiting = new Map<string, OfferDemand>();
  readonly #roles = new Map<string, { requesters: number; tasks: number }>();
  /** Roles that have gained demand since their last REVIVE. */
  readonly #needsRevive = new Set<string>();
  /** Rate limiter state by role: when the full REVIVE burst is available again, in monotonic ms. */
  readonly #refilledAt = new Map<string, number>();
  /** The roles with new runs. `#urgentAt` holds when each role last bypassed the REVIVE rate limit, in monotonic ms. */
  readonly #urgent = new Set<string>();
  readonly #urgentAt = new Map<string, number>();
  readonly #revivedAt = new Map<string, number>();
  readonly #suppressed = new Set<string>();
  /** A role without an entry has reported `none`. */
  readonly #reportedRuns = new Map<string, Exclude<ReportedRuns, 'none'>>();
  #hasBudgets = false;

  get waiting(): Iterable<string> {
    return this.#waiting.keys();
  }

  get roles(): Iterable<string> {
    return this.#roles.keys();
  }

  get count(): number {
    return this.#waiting.size;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  rolesOf(requester: string): readonly string[] {
    return this.#waiting.get(requester)?.roles ?? [];
  }

  countTasks(role: string): number {
    return this.#roles.get(role)?.tasks ?? 0;
  }

  /** Sets a requester's demand. Returns whether it includes new demand. */
  setDemand(requester: string, demand: OfferDemand): boolean {
    const before = this.#waiting.get(requester);
    this.#count(demand, 1);
    if (before !== undefined) this.#count(before, -1);
    if (demand.roles.length === 0) this.#waiting.delete(requester);
    else this.#waiting.set(requester, demand);
    const isNew = demand.roles.length > 0 && before?.key !== demand.key;
    if (isNew) this.requestRevive(demand.roles);
    return isNew;
  }

  /**
   * Allows the roles one extra REVIVE per interval, so that a new run does not wait when other launches have used up
   * the rate limit.
   */
  hurry(roles: Iterable<string>): void {
    for (const role of roles) this.#urgent.add(role);
  }

  /** Marks the roles as needing a REVIVE. */
  requestRevive(roles: Iterable<string>): void {
    for (const role of roles) this.#needsRevive.add(role);
  }

  /**
   * Resets the rate limiter after a reconnection. The master has cleared its filters and budgets, and all roles are
   * suppressed.
   */
  restart(hasBudgets: boolean): void {
    this.#hasBudgets = hasBudgets;
    this.requestRevive(this.roles);
    for (const role of this.#reportedRuns.keys()) this.#reportedRuns.set(role, 'unknown');
    this.#refilledAt.clear();
  }

  /**
   * Sends SUPPRESS and REVIVE for the roles whose demand has changed. With `requests`, a suppressed role is revived
   * regardless of the rate limit.
   */
  reviveAndSuppress(context: ServicesContext, requests?: { onlyClaimantLacks(role: string): boolean }): void {
    const nowMs = context.now.monotonicMs;
    const revived: string[] = [];
    const suppressed: string[] = [];
    for (const role of context.state.roles) {
      const isSuppressed = this.#suppressed.has(role);
      if (!this.#roles.has(role)) {
        if (!isSuppressed) suppressed.push(role);
      } else if (isSuppressed && requests !== undefined) revived.push(role);
      else if (isSuppressed || this.#needsRevive.has(role)) {
        const slowAt = (this.#revivedAt.get(role) ?? -Infinity) + HOLDING_REVIVE_INTERVAL_MS;
        if (slowAt > nowMs && requests?.onlyClaimantLacks(role) === true) context.stepAt(slowAt);
        else if (this.#mayRevive(context, role)) revived.push(role);
      }
    }
    for (const role of revived) this.#revivedAt.set(role, nowMs);
    for (const role of suppressed) this.#suppressed.add(role);
    for (const role of revived) for (const set of [this.#suppressed, this.#needsRevive]) set.delete(role);
    const budgets = revived.flatMap((role) => this.#reportRuns(context, role));
    if (suppressed.length > 0) context.outbox.push({ type: 'now', kind: 'suppress', roles: suppressed });
    if (revived.length > 0) context.outbox.push({ type: 'now', kind: 'revive', roles: revived, budgets });
  }

  /**
   * Returns the budget to send, if the master must learn whether runs wait in the role. A request to borrow resources
   * is repeated with every REVIVE.
   */
  #reportRuns({ options }: ServicesContext, role: string): readonly OfferBudget[] {
    const reported: ReportedRuns = this.#reportedRuns.get(role) ?? 'none';
    const queue = this.#hasBudgets ? options.jobs?.queue : undefined;
    const hasRuns = queue?.roles.includes(role) === true;
    const borrows = queue?.hasBorrowers(role) === true;
    if (hasRuns) this.#reportedRuns.set(role, borrows ? 'borrowing' : 'waiting');
    else this.#reportedRuns.delete(role);
    const isKnown = !borrows && reported === (hasRuns ? 'waiting' : 'none');
    return isKnown ? [] : [{ role, offers: 0, borrows, hasRuns }];
  }

  /** Returns when the rate limit allows the role's next REVIVE, in monotonic ms. */
  nextReviveMs(context: ServicesContext, role: string): number {
    return (this.#refilledAt.get(role) ?? Number.NEGATIVE_INFINITY) - (REVIVE_BURST - 1) * reviveIntervalMs(context);
  }

  #mayRevive(context: ServicesContext, role: string): boolean {
    const now = context.now.monotonicMs;
    const next = this.nextReviveMs(context, role);
    if (
      this.#urgent.delete(role) &&
      next > now &&
      now - (this.#urgentAt.get(role) ?? -Infinity) >= reviveIntervalMs(context)
    ) {
      this.#urgentAt.set(role, now);
      return true;
    }
    if (next > now) context.stepAt(next);
    else this.#refilledAt.set(role, Math.max(now, this.#refilledAt.get(role) ?? now) + reviveIntervalMs(context));
    return next <= now;
  }

  #count({ roles, tasks = 0 }: OfferDemand, change: 1 | -1): void {
    for (const role of roles) {
      const state = this.#roles.get(role) ?? { requesters: 0, tasks: 0 };
      state.requesters += change;
      state.tasks += change * tasks;
      if (state.requesters === 0) this.#roles.delete(role);
      else this.#roles.set(role, state);
    }
  }
}

/** Returns the sustained interval between plain REVIVE calls, in ms. */
export function reviveIntervalMs({ state }: ServicesContext): number {
  return Math.min(MAX_REVIVE_INTERVAL_MS, Math.max(1, state.agents.size) * MS_FOR_EACH_OFFER);
}
