/**
 * Tracks which roles need offers. A role without demand is suppressed immediately. A role with new demand is revived,
 * which also clears its decline filters.
 *
 * A plain REVIVE causes an offer from every agent, so it is rate-limited: after a short burst, the interval is
 * proportional to the number of agents. In a large cluster, a role therefore asks for a sample of the least allocated
 * agents instead, for as long as all of its work fits the samples.
 */
import type { OfferBudget } from '../../../wire/offer-budget.js';
import type { ServicesContext } from '../step/context.js';

const REVIVE_BURST = 5;
const MS_FOR_EACH_OFFER = 1;
const MAX_REVIVE_INTERVAL_MS = 1_000;
/** The size of a sample before any offer has been rejected. */
const SAMPLE = { min: 32, max: 256 };
/** A cluster is sampled only if it is this many times larger than the sample. */
const AGENTS_PER_SAMPLED_OFFER = 8;
/**
 * How long a role samples agents without finding enough resources before it requests offers from all agents. Counting
 * rejected offers is not enough, because a full agent sends none.
 */
const SAMPLE_TIMEOUT_MS = 3_000;
/** Extension of the sample timeout for each launching task, because offers queue behind status updates. */
const MS_FOR_EACH_LAUNCH = 3;
const MAX_TASKS_PER_OFFER = 32;

export interface OfferDemand {
  readonly roles: readonly string[];
  /** Changes whenever new demand appears, which triggers a REVIVE. */
  readonly key: string;
  /** The number of waiting tasks, if a sample of the agents may serve them. */
  readonly tasks?: number | undefined;
}

interface PassOutcome {
  readonly requester: string;
  readonly hasLaunched: boolean;
  /** False if tasks remain, and no offer suits them. */
  readonly hasRoom: boolean;
}

/** What a role's last budget reported about its runs. A reconnection makes the master's record of them `unknown`. */
type ReportedRuns = 'none' | 'waiting' | 'borrowing' | 'unknown';

interface RoleState {
  /** By requester, the number of offers that it has rejected since it last found enough. */
  readonly rejected: Map<string, number>;
  requesters: number;
  /** The number of requesters that need offers from every agent. */
  exhaustive: number;
  tasks: number;
  /** When the role stops sampling unless its requesters are served, in monotonic ms. */
  sampleDeadlineMs?: number | undefined;
  /** True from the request for a sample until the next pass with offers for the role. */
  isAwaitingSample?: boolean;
}

export class RoleDemandTracker {
  /** The roles that need offers, by requester (an app id, jobs or volumes). */
  readonly #waiting = new Map<string, OfferDemand>();
  readonly #roles = new Map<string, RoleState>();
  /** Roles that have gained demand since their last REVIVE. */
  readonly #needsRevive = new Set<string>();
  /** Rate limiter state by role: when the full REVIVE burst is available again, in monotonic ms. */
  readonly #refilledAt = new Map<string, number>();
  /** The time of each role's last REVIVE if that asked for a sample, in monotonic ms. */
  readonly #sampledAt = new Map<string, number>();
  /** The roles with new runs. `#urgentAt` holds when each role last bypassed the REVIVE rate limit, in monotonic ms. */
  readonly #urgent = new Set<string>();
  readonly #urgentAt = new Map<string, number>();
  readonly #suppressed = new Set<string>();
  /** A role without an entry has reported `none`. */
  readonly #reportedRuns = new Map<string, Exclude<ReportedRuns, 'none'>>();
  #hasBudgets = false;

  get waiting(): Iterable<string> {
    return this.#waiting.keys();
  }

  /**
   * The waiting requesters whose roles all receive offers from every agent. Only their wait can indicate a lack of
   * resources.
   */
  get unsampled(): Iterable<string> {
    const isSampled = (role: string) => this.isSampling(role);
    if ([...this.roles].every(isSampled)) return [];
    return [...this.waiting].filter((id) => this.#waiting.get(id)?.roles.some(isSampled) === false);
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

  isSampling(role: string): boolean {
    return this.#sampledAt.has(role);
  }

  /** Sets a requester's demand. Returns whether it includes new demand. */
  setDemand(requester: string, demand: OfferDemand): boolean {
    const before = this.#waiting.get(requester);
    this.#count(demand, 1);
    if (before !== undefined) this.#count(before, -1);
    for (const role of before?.roles ?? [])
      if (!demand.roles.includes(role)) this.#roles.get(role)?.rejected.delete(requester);
    if (demand.roles.length === 0) this.#waiting.delete(requester);
    else this.#waiting.set(requester, demand);
    const isNew = demand.roles.length > 0 && before?.key !== demand.key;
    if (isNew) this.requestRevive(demand.roles);
    return isNew;
  }

  /**
   * Records the outcomes of a placement pass over `offers` offers. A requester that found no suitable offer enlarges
   * the role's next sample.
   */
  notePass(role: string, offers: number, outcomes: readonly PassOutcome[]): void {
    const state = this.#roles.get(role);
    if (state === undefined) return;
    state.isAwaitingSample = false;
    for (const { hasLaunched, hasRoom, requester } of outcomes) {
      if (hasRoom) state.rejected.delete(requester);
      else if (!hasLaunched && this.#waiting.get(requester)?.roles.includes(role) === true)
        state.rejected.set(requester, (state.rejected.get(requester) ?? 0) + offers);
    }
    if (state.rejected.size > 0 && this.isSampling(role)) this.#needsRevive.add(role);
    if (state.rejected.size === 0 && outcomes.some(({ hasLaunched, hasRoom }) => hasLaunched && hasRoom))
      state.sampleDeadlineMs = undefined;
  }

  /** Returns how many tasks an offer may take, or undefined if the role is not sampling. */
  tasksPerOffer(context: ServicesContext, role: string): number | undefined {
    const state = this.#roles.get(role);
    return state !== undefined && this.isSampling(role) ? tasksPerOffer(context, state) : undefined;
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
    this.#sampledAt.clear();
  }

  /** Sends SUPPRESS and REVIVE for the roles whose demand has changed. */
  reviveAndSuppress(context: ServicesContext, roles: Iterable<string>): void {
    const revived: string[] = [];
    const suppressed: string[] = [];
    const budgets: OfferBudget[] = [];
    for (const role of roles) {
      const state = this.#roles.get(role);
      if (state === undefined) {
        if (!this.#suppressed.has(role)) suppressed.push(role);
        this.#suppressed.add(role);
        this.#needsRevive.delete(role);
      } else if (this.#revive(context, role, state, budgets)) revived.push(role);
    }
    if (suppressed.length > 0) context.outbox.push({ type: 'now', kind: 'suppress', roles: suppressed });
    if (revived.length > 0) context.outbox.push({ type: 'now', kind: 'revive', roles: revived, budgets });
  }

  /** Returns whether the role is revived now, and adds any change of its budget to `budgets`. */
  #revive(context: ServicesContext, role: string, state: RoleState, budgets: OfferBudget[]): boolean {
    const { monotonicMs } = context.now;
    if (this.isSampling(role) && state.sampleDeadlineMs !== undefined) {
      if (monotonicMs < state.sampleDeadlineMs) context.stepAt(state.sampleDeadlineMs);
      else this.#needsRevive.add(role);
    }
    if (!this.#suppressed.has(role) && !this.#needsRevive.has(role)) return false;
    const offers = this.#hasBudgets ? sampleSizeOf(context, state) : undefined;
    if (offers !== undefined) {
      if (state.isAwaitingSample === true && this.isSampling(role)) return false;
      state.isAwaitingSample = true;
      budgets.push({ role, offers });
      this.#reportedRuns.delete(role);
      this.#sampledAt.set(role, monotonicMs);
      state.sampleDeadlineMs ??= monotonicMs + SAMPLE_TIMEOUT_MS + MS_FOR_EACH_LAUNCH * context.state.launching;
      context.stepAt(state.sampleDeadlineMs);
    } else if (!this.#mayReviveAll(context, role)) return false;
    else budgets.push(...this.#askForAll(context, role));
    this.#suppressed.delete(role);
    this.#needsRevive.delete(role);
    return true;
  }

  /**
   * Switches the role to offers from all agents. Returns the budget to send, if the master must end a sample or learn
   * whether runs wait in the role. A request to borrow resources is repeated with every REVIVE.
   */
  #askForAll({ offerManager, options }: ServicesContext, role: string): readonly OfferBudget[] {
    const wasSampled = this.#sampledAt.delete(role);
    const reported: ReportedRuns = this.#reportedRuns.get(role) ?? 'none';
    const queue = this.#hasBudgets ? options.jobs?.queue : undefined;
    const [hasRuns, borrows] = [queue?.roles.includes(role) === true, queue?.hasBorrowers(role) === true];
    if (wasSampled) offerManager.claims.requestReview();
    if (hasRuns) this.#reportedRuns.set(role, borrows ? 'borrowing' : 'waiting');
    else this.#reportedRuns.delete(role);
    const isKnown = !wasSampled && !borrows && reported === (hasRuns ? 'waiting' : 'none');
    return isKnown ? [] : [{ role, offers: 0, borrows, hasRuns }];
  }

  /** Returns until when the role's unused offers are worth holding for new demand, in monotonic ms. */
  holdsOffersUntilMs(context: ServicesContext, role: string): number {
    const sampledAt = this.#sampledAt.get(role);
    return sampledAt === undefined ? this.#nextReviveMs(context, role) : sampledAt + reviveIntervalMs(context);
  }

  #nextReviveMs(context: ServicesContext, role: string): number {
    return (this.#refilledAt.get(role) ?? Number.NEGATIVE_INFINITY) - (REVIVE_BURST - 1) * reviveIntervalMs(context);
  }

  #mayReviveAll(context: ServicesContext, role: string): boolean {
    const now = context.now.monotonicMs;
    const next = this.#nextReviveMs(context, role);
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

  #count({ roles, tasks }: OfferDemand, change: 1 | -1): void {
    for (const role of roles) {
      const state = this.#roles.get(role) ?? { rejected: new Map(), requesters: 0, exhaustive: 0, tasks: 0 };
      state.requesters += change;
      if (tasks === undefined) state.exhaustive += change;
      else state.tasks += change * tasks;
      if (state.requesters === 0) this.#roles.delete(role);
      else this.#roles.set(role, state);
    }
  }
}

/**
 * Returns the task limit for one offer, at most `MAX_TASKS_PER_OFFER`. It is about half of an agent's share of the
 * backlog, so that the last launches even out the load.
 */
function tasksPerOffer({ state }: ServicesContext, { tasks }: RoleState): number {
  return Math.min(MAX_TASKS_PER_OFFER, Math.floor(tasks / (2 * state.agents.size + 1)) + 1);
}

/** Returns how many offers the role asks for, or undefined if it needs them from every agent. */
function sampleSizeOf(context: ServicesContext, role: RoleState): number | undefined {
  if (context.now.monotonicMs >= (role.sampleDeadlineMs ?? Number.POSITIVE_INFINITY)) return undefined;
  let rejected = 0;
  for (const count of role.rejected.values()) rejected = Math.max(rejected, count);
  const largest = context.state.agents.size / AGENTS_PER_SAMPLED_OFFER;
  if (role.exhaustive > 0 || SAMPLE.min + 2 * rejected > largest) return undefined;
  const needed = Math.ceil(Math.min(role.tasks, context.maxLaunching / 2) / tasksPerOffer(context, role));
  return Math.max(SAMPLE.min, Math.min(SAMPLE.max, needed)) + 2 * rejected;
}

/** Returns the sustained interval between plain REVIVE calls, in ms. */
export function reviveIntervalMs({ state }: ServicesContext): number {
  return Math.min(MAX_REVIVE_INTERVAL_MS, Math.max(1, state.agents.size) * MS_FOR_EACH_OFFER);
}
