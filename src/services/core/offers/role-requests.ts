/**
 * The queue and the offer requests of one role (DESIGN.md#requests). In each exchange, the first waiters ask for
 * offers, the leader sends them with a report, and a placement pass uses them.
 *
 * Invariant: a waiter is parked only while a standing request, or a change that `#sweep` notices, wakes it for every
 * offer that it could use.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import {
  OFFER_REQUEST_LIMITS,
  type OfferRequest,
  type OfferRequestReport,
  offerRequestIdOf,
} from '../../../wire/offer-requests.js';
import { covers } from '../../placement/backfill/timeline.js';
import { buildTaskSize, SCALAR_NAMES } from '../../placement/capacity.js';
import { offeredAmountsOf } from '../../placement/open-offer.js';
import type { ScalarMilliAmounts } from '../../placement/resource-profile.js';
import {
  LACKING_AFTER_MISSES,
  LIMITED_MS,
  LIST_AFTER_MISSES,
  MAX_PAUSE_MS,
  MS_FOR_EACH_MISS,
  RENEW_MS,
  REPORT_TIMEOUT_MS,
  SWEEP,
  WAKE_PER_OFFER,
} from '../../placement/scheduling-policy.js';
import type { ServicesContext } from '../step/context.js';
import type { OfferNeed } from './offer-needs.js';
import {
  compareWaiters,
  requestPriorityOf,
  type TrackedRequest,
  Waiter,
  type WaiterRank,
  WaiterStates,
} from './waiters.js';

/** What one update may ask for. */
export interface Allowance {
  readonly offers: number;
  readonly tasks: number;
  readonly tasksPerOffer: number;
  /** The maximum number of the role's requests. */
  readonly requests: number;
}

export interface WaitingWork {
  nextId(): number;
  /** Returns undefined once the work no longer waits. */
  rankOf(waiter: Waiter): WaiterRank | undefined;
  /** Returns undefined while the work is at its launch limit. */
  needsOf(waiter: Waiter, allowance: Allowance): readonly OfferNeed[] | undefined;
  /** Called when `lacking` has changed. */
  onShortage(): void;
  /** Called when the agents that the waiter's spread prefers have no room. */
  onSpreadBlocked(waiter: Waiter): void;
}

/** The result of a placement pass. All sets but the first have the ids of waiters. */
export interface PassOutcome {
  readonly usedOfferIds: ReadonlySet<string>;
  readonly launched: ReadonlySet<string>;
  readonly spreading: ReadonlySet<string>;
}

export class RoleRequests {
  readonly waiters = new Map<string, Waiter>();
  readonly states: WaiterStates;
  /** The waiters for which the leader had too few offers. Waiting for a turn is no shortage. */
  readonly lacking = new Set<Waiter>();
  /** The number of tasks for which the current exchange has asked. */
  askedTasks = 0;
  #phase: 'idle' | 'awaiting-report' | 'reported' | 'placing' = 'idle';
  readonly #byKey = new Map<string, TrackedRequest>();
  readonly #byId = new Map<number, TrackedRequest>();
  /** The requests that the last update listed, or that have had offers since. */
  readonly #active = new Set<TrackedRequest>();
  /** The requests that the next update renews or withdraws. */
  readonly #changed = new Set<TrackedRequest>();
  #arrived: mesos.Offer[] = [];
  /** The waiters with a private request or none, and those of them whose search is out of date. */
  readonly #particular = new Set<Waiter>();
  readonly #stale = new Set<Waiter>();
  #isReconsidered = false;
  #sweptCapacity: object | undefined;
  #sweepAt = 0;
  /** The mean size of the last offers, by the preference of their request. */
  readonly #offerSizes = new Map<string, ScalarMilliAmounts>();
  #largestOffer = largestOf([]);
  #reportTimeoutMs = REPORT_TIMEOUT_MS.min;
  #sent: { readonly sequence: number; readonly at: number } | undefined;

  constructor(
    private readonly context: ServicesContext,
    private readonly role: string,
    private readonly work: WaitingWork,
  ) {
    this.states = new WaiterStates(context);
  }

  /** Adds or updates a waiter. `isNew` means that offers which it has rejected may suit it now. */
  set(rank: WaiterRank, isNew: boolean): void {
    const known = this.waiters.get(rank.id);
    const waiter = known ?? new Waiter(rank);
    const hasChanged = isNew || known?.rank.priority !== rank.priority;
    this.waiters.set(rank.id, waiter);
    waiter.rank = rank;
    if (waiter.state === 'queued') this.states.queue.update(waiter.heapIndex);
    if (!hasChanged) return;
    waiter.hasChanged = true;
    this.markStale(rank.id);
    if (waiter.state !== 'parked') return;
    waiter.isThorough = false;
    this.states.enqueue(waiter);
  }

  delete(id: string): void {
    const waiter = this.waiters.get(id);
    if (waiter === undefined) return;
    this.states.setState(waiter, 'parked');
    this.#leaveRequests(waiter);
    for (const set of [this.#particular, this.#stale, this.lacking]) set.delete(waiter);
    this.waiters.delete(id);
  }

  /** Schedules the waiter's search to be repeated once it has ended, if it depends on more than free resources. */
  markStale(id: string): void {
    const waiter = this.waiters.get(id);
    if (waiter !== undefined && this.#particular.has(waiter)) this.#stale.add(waiter);
  }

  /** Queues a waiter whose spread no longer waits for its preferred agents. */
  endSpreadWait(waiter: Waiter): void {
    waiter.isSpreading = false;
    waiter.hasChanged = true;
    if (waiter.state !== 'asking') this.states.enqueue(waiter);
  }

  /** Schedules a repetition of the searches that have declined an offer or follow a volume. */
  reconsider(): void {
    this.#isReconsidered = this.#particular.size > 0;
  }

  offered(offer: mesos.Offer): void {
    this.#arrived.push(offer);
  }

  reported({ sequence, unmet }: OfferRequestReport): void {
    if (sequence !== this.#sent?.sequence || this.#phase !== 'awaiting-report') return;
    this.#phase = 'reported';
    this.#adaptTimeout();
    const unmetIds = new Set(unmet.map(({ id }) => id));
    for (const request of this.#active) request.isUnmet = unmetIds.has(request.id);
  }

  #adaptTimeout(): void {
    const waitedMs = this.context.now.monotonicMs - (this.#sent?.at ?? 0);
    this.#reportTimeoutMs = Math.max(REPORT_TIMEOUT_MS.min, Math.min(REPORT_TIMEOUT_MS.max, 4 * waitedMs));
  }

  /** Whether a report or unsolicited offers wait for a pass. */
  get isReady(): boolean {
    return this.#phase === 'reported' || (this.#phase === 'idle' && this.#arrived.length > 0);
  }

  /* -------------------------------------------------------------- asking */

  /** Sends an update if one is due. Call this in every step. */
  update(allowance: Allowance): void {
    const { context, role } = this;
    const nowMs = context.now.monotonicMs;
    const timeoutMs = this.#phase === 'awaiting-report' ? this.#reportTimeoutMs : 2 * RENEW_MS;
    if (this.#sent !== undefined && nowMs >= this.#sent.at + timeoutMs && this.#phase !== 'placing') this.#restart();
    if (this.#phase === 'idle') {
      this.#sweep();
      const withdrawn: number[] = [];
      this.#ask(allowance);
      const requests = this.#takeChanges(allowance, withdrawn);
      if (requests.length + withdrawn.length > 0 || nowMs >= (this.#sent?.at ?? -Infinity) + RENEW_MS) {
        const update = { role, sequence: this.work.nextId(), isWhole: this.#sent === undefined, requests, withdrawn };
        context.outbox.push({ type: 'now', kind: 'request-offers', update });
        this.#sent = { sequence: update.sequence, at: nowMs };
      }
      if (requests.length > 0) this.#phase = 'awaiting-report';
      else if (this.states.queue.size > 0 && allowance.tasks > 0) context.stepAt(nowMs);
    }
    const dueMs = this.#phase === 'awaiting-report' ? this.#reportTimeoutMs : RENEW_MS;
    if (this.#sent !== undefined) context.stepAt(this.#sent.at + dueMs);
  }

  /** Starts again with no requests, because those of the leader are unknown. */
  #restart(): void {
    this.#adaptTimeout();
    for (const waiter of this.waiters.values()) {
      waiter.requests = [];
      this.states.enqueue(waiter);
    }
    for (const index of [this.#byKey, this.#byId, this.#active, this.#changed]) index.clear();
    this.#arrived = [];
    this.#sent = undefined;
    this.#phase = 'idle';
    this.askedTasks = 0;
  }

  /** Wakes a bounded number of waiters whose search has ended and is out of date. */
  #sweep(): void {
    const { context } = this;
    if (this.#particular.size === 0) return;
    const haveAgentsChanged = context.capacity !== this.#sweptCapacity;
    if (!haveAgentsChanged && !this.#isReconsidered && this.#stale.size === 0) return;
    if (context.now.monotonicMs >= this.#sweepAt) {
      for (const waiter of this.#particular)
        if (haveAgentsChanged || (this.#isReconsidered && waiter.requests.some(mayBeOutdated))) this.#stale.add(waiter);
      const ended = [...this.#stale].filter(({ requests }) => requests.every(({ isUnmet }) => isUnmet));
      for (const waiter of ended.slice(0, SWEEP.waiters)) {
        this.#stale.delete(waiter);
        // A request that is not listed any more is replaced instead of renewed, which clears its declines.
        for (const request of waiter.requests) if (request.need.isPrivate) this.#unlist(request);
        this.states.enqueue(waiter);
      }
      this.#sweptCapacity = context.capacity;
      this.#isReconsidered = false;
      this.#sweepAt = context.now.monotonicMs + SWEEP.intervalMs;
    }
    context.stepAt(this.#sweepAt);
  }

  /** Lets the first waiters join the requests that they need, until the allowance is used. */
  #ask(allowance: Allowance): void {
    let { offers, tasks } = allowance;
    for (
      let waiter = this.states.queue.first;
      waiter !== undefined && offers > 0 && tasks > 0;
      waiter = this.states.queue.first
    ) {
      this.#leaveRequests(waiter);
      const needs = this.work.needsOf(waiter, { ...allowance, tasks });
      if (needs === undefined) {
        this.states.pause(waiter, LIMITED_MS);
        continue;
      }
      const asker = waiter;
      waiter.hasChanged = false;
      waiter.requests = needs.map((need) => this.#join(asker, need));
      waiter.tasks = needs.reduce((sum, need) => sum + need.tasks, 0);
      if (needs.length === 0) this.states.park(waiter);
      else this.states.setState(waiter, 'asking');
      if (this.#particular.size === 0) this.#sweptCapacity = this.context.capacity;
      if (needs.length === 0 || needs.some(({ isPrivate }) => isPrivate)) this.#particular.add(waiter);
      else this.#particular.delete(waiter);
      if (needs.length === 0 && waiter.isSpreading) this.work.onSpreadBlocked(waiter);
      this.askedTasks += waiter.tasks;
      tasks -= Math.max(1, waiter.tasks);
      const asked = needs.reduce((sum, need) => sum + this.#offersFor(need, allowance), 0);
      // Bound work ranks first, and must leave some offers to the work behind it.
      offers -= waiter.rank.isBound === true ? Math.min(asked, allowance.offers / 2) : asked;
      // Listing the suitable agents has scanned the cluster.
      if (waiter.misses >= LIST_AFTER_MISSES && !waiter.rank.isBound) offers -= allowance.offers / 2;
    }
  }

  #join(waiter: Waiter, need: OfferNeed): TrackedRequest {
    const selectorKey = JSON.stringify([need.selector, need.isComplete, need.isPrivate && waiter.rank.id]);
    const key = selectorKey + JSON.stringify(need.minimum ?? '');
    const request = this.#byKey.get(key) ?? {
      id: 0,
      key,
      selectorKey,
      need,
      waiters: new Map<Waiter, OfferNeed>(),
      offers: [],
      isUnmet: false,
      hasDeclined: false,
    };
    this.#byKey.set(key, request);
    request.waiters.set(waiter, need);
    this.#changed.add(request);
    return request;
  }

  #leaveRequests(waiter: Waiter): void {
    for (const request of waiter.requests)
      if (request.waiters.delete(waiter) && request.waiters.size === 0) this.#changed.add(request);
    waiter.requests = [];
  }

  #unlist(request: TrackedRequest): void {
    if (this.#byKey.get(request.key) === request) this.#byKey.delete(request.key);
  }

  /** Returns the changed requests that have waiters, and adds the ids that the leader may drop to `withdrawn`. */
  #takeChanges(allowance: Allowance, withdrawn: number[]): readonly OfferRequest[] {
    for (const request of this.#byKey.values()) {
      if (this.#byKey.size <= allowance.requests) break;
      const waiters = [...request.waiters.keys()];
      if (waiters.some(({ state }) => state === 'asking')) continue;
      this.#unlist(request);
      for (const waiter of waiters) {
        this.#leaveRequests(waiter);
        if (waiter.state === 'parked') this.states.pause(waiter, MAX_PAUSE_MS);
      }
    }
    const listed: OfferRequest[] = [];
    for (const request of this.#changed) {
      const { hasDeclined, need, waiters } = request;
      const ready = [...waiters].filter(([{ state }]) => state === 'asking' || state === 'parked');
      if (ready.length > 0 && allowance.tasks <= 0) continue;
      this.#changed.delete(request);
      // What one waiter has declined may suit another, so a shared request starts again.
      const isShared = need.isComplete && !need.isPrivate;
      const isReplaced = ready.length > 0 && hasDeclined && isShared;
      if ((isReplaced || waiters.size === 0) && this.#byId.delete(request.id)) withdrawn.push(request.id);
      if (waiters.size === 0) this.#unlist(request);
      if (ready.length > 0) listed.push(this.#list(request, ready, allowance));
    }
    return listed;
  }

  #list(request: TrackedRequest, ready: readonly [Waiter, OfferNeed][], allowance: Allowance): OfferRequest {
    if (!this.#byId.has(request.id)) {
      request.id = this.work.nextId();
      request.hasDeclined = false;
      this.#byId.set(request.id, request);
    }
    this.#active.add(request);
    let offers = 0;
    let agents = 0;
    let priority = 0;
    for (const [{ misses, rank }, need] of ready) {
      offers += this.#offersFor(need, allowance);
      // A search widens as it rejects offers. The searches of a role share one allowance.
      agents = Math.max(
        agents,
        need.agents + Math.min(3 * misses, Math.floor(allowance.offers / (this.states.paused + 1))),
      );
      priority = Math.max(priority, requestPriorityOf(rank));
    }
    const count = Math.min(OFFER_REQUEST_LIMITS.count, Math.max(agents, Math.min(allowance.offers, Math.ceil(offers))));
    const { minimum, selector } = request.need;
    return { id: request.id, count, priority, ...selector, ...(minimum && { minimum }) };
  }

  /** Estimates how many offers the tasks take. Apps count on half of each, so that they load the agents evenly. */
  #offersFor({ agents, amounts, selector: { prefers }, tasks }: OfferNeed, { tasksPerOffer }: Allowance): number {
    if (amounts === undefined) return agents;
    const size = this.#offerSizes.get(prefers);
    let share = 0;
    for (const name of SCALAR_NAMES)
      if (size !== undefined && amounts[name] > 0) share = Math.max(share, amounts[name] / size[name]);
    return tasks * Math.min(1, Math.max(1 / tasksPerOffer, prefers === 'empty' ? 2 * share : share));
  }

  /* -------------------------------------------------------------- placing */

  /** Wakes the waiters that may use the offers, and those of `claimantIds` if an offer answers no request. */
  beginPass(claimantIds: readonly string[]): void {
    this.#phase = 'placing';
    const offerCount = this.#arrived.length;
    this.#largestOffer = largestOf(this.#arrived.map(offeredAmountsOf));
    const others: mesos.Offer[] = [];
    for (const offer of this.#arrived.splice(0)) {
      const request = this.#byId.get(offerRequestIdOf(offer) ?? 0);
      (request?.offers ?? others).push(offer);
      if (request !== undefined) this.#active.add(request);
    }
    for (const { need, offers, selectorKey, waiters } of this.#active) {
      if (offers.length === 0) continue;
      const sizes = offers.map(offeredAmountsOf);
      const mean = buildTaskSize((name) => sizes.reduce((sum, size) => sum + size[name], 0) / sizes.length);
      if (need.amounts !== undefined) this.#offerSizes.set(need.selector.prefers, mean);
      this.#wakeFirst([...waiters.keys()], offers.length);
      // The leader knows only the priorities of requests, so work of another size may be ahead in the queue.
      if (need.isComplete && !need.isPrivate) this.#wakeFitting(sizes, selectorKey);
    }
    if (others.length > 0) {
      this.#wakeFitting(others.map(offeredAmountsOf), undefined);
      for (const waiter of claimantIds.flatMap((id) => this.waiters.get(id) ?? [])) this.#wake(waiter);
    }
    this.#wakeOvertakers(offerCount);
  }

  /** Work that has arrived since the update gets the first choice, if it outranks work of the exchange. */
  #wakeOvertakers(offers: number): void {
    let lowest = Infinity;
    for (const { rank } of this.states.asking) lowest = Math.min(lowest, requestPriorityOf(rank));
    for (let left = WAKE_PER_OFFER * offers; left > 0; left--) {
      const { first } = this.states.queue;
      if (first === undefined || requestPriorityOf(first.rank) <= lowest) return;
      first.tasks = offers;
      this.#wake(first);
    }
  }

  #wakeFitting(sizes: readonly ScalarMilliAmounts[], selectorKey: string | undefined): void {
    const largest = largestOf(sizes);
    const waiters: Waiter[] = [];
    for (const other of this.#byId.values())
      if (covers(largest, other.need.amounts ?? largest) && other.selectorKey === (selectorKey ?? other.selectorKey))
        for (const waiter of other.waiters.keys()) waiters.push(waiter);
    this.#wakeFirst(waiters, sizes.length);
  }

  #wakeFirst(waiters: Waiter[], offers: number): void {
    if (waiters.every(({ state }) => state === 'asking')) return;
    for (const waiter of waiters.sort(compareWaiters).slice(0, WAKE_PER_OFFER * offers)) this.#wake(waiter);
  }

  #wake(waiter: Waiter): void {
    // Only a waiter that was parked may be parked again without asking.
    waiter.hasChanged ||= waiter.state === 'queued' || waiter.state === 'paused';
    this.states.setState(waiter, 'asking');
  }

  /**
   * Whether a group of runs takes part in the pass. The order among runs changes with each launch, so groups that did
   * not ask take part too, unless they fit no offer or would overtake an app.
   */
  admitsRuns(key: string): boolean {
    const waiter = this.waiters.get(key);
    const next = this.states.queue.first?.rank;
    if (waiter === undefined || waiter.state === 'asking') return waiter !== undefined;
    const fits = ({ need }: TrackedRequest) => need.amounts === undefined || covers(this.#largestOffer, need.amounts);
    if (waiter.state === 'parked' && !waiter.requests.some(fits)) return false;
    return next === undefined || next.position !== undefined || next.priority < waiter.rank.priority;
  }

  /** Queues, pauses or parks each waiter of the exchange. */
  endPass(outcome: PassOutcome): void {
    if (this.#phase !== 'placing') return;
    const unused = new Map<TrackedRequest, number>();
    for (const request of this.#active) {
      const count = request.offers.filter(({ id }) => !outcome.usedOfferIds.has(id.value)).length;
      if (request.need.isComplete) unused.set(request, count);
      request.hasDeclined ||= count > 0;
      if (request.offers.length > 0 || !request.isUnmet) this.#changed.add(request);
      request.offers = [];
    }
    for (const waiter of [...this.states.asking]) {
      const rank = this.work.rankOf(waiter);
      const misses = waiter.requests.reduce((sum, request) => sum + (unused.get(request) ?? 0), 0);
      waiter.rank = rank ?? waiter.rank;
      if (rank === undefined) this.delete(waiter.rank.id);
      else this.#conclude(waiter, misses, outcome);
    }
    this.#active.clear();
    this.#phase = 'idle';
    this.askedTasks = 0;
  }

  #conclude(waiter: Waiter, misses: number, { launched, spreading }: PassOutcome): void {
    const { id } = waiter.rank;
    const { isSpreading: wasSpreading, requests } = waiter;
    const isExhausted = requests.length > 0 && requests.every(({ isUnmet, need }) => isUnmet && need.isComplete);
    const hasLaunched = launched.has(id);
    if (wasSpreading && isExhausted && !hasLaunched) this.work.onSpreadBlocked(waiter);
    else if (isExhausted || hasLaunched) this.#setLacking(waiter, isExhausted);
    else if (waiter.misses >= LACKING_AFTER_MISSES) this.#setLacking(waiter, true);
    waiter.isSpreading = wasSpreading ? !hasLaunched : spreading.has(id);
    waiter.isThorough = !hasLaunched || isExhausted || waiter.isSpreading;
    waiter.misses = hasLaunched ? 0 : waiter.misses + misses;
    if (!hasLaunched && misses > 0) this.states.pause(waiter, misses * MS_FOR_EACH_MISS * (this.states.paused + 1));
    else if (!hasLaunched && isExhausted && !waiter.hasChanged) this.states.park(waiter);
    else this.states.enqueue(waiter);
    // A private request keeps its declines, and with them the progress of the search.
    if (waiter.state !== 'parked' && !requests.some(({ need }) => need.isPrivate)) this.#leaveRequests(waiter);
  }

  #setLacking(waiter: Waiter, lacksResources: boolean): void {
    if (this.lacking.has(waiter) === lacksResources) return;
    this.lacking[lacksResources ? 'add' : 'delete'](waiter);
    this.work.onShortage();
  }
}

function mayBeOutdated({ hasDeclined, need }: TrackedRequest): boolean {
  return hasDeclined || need.followsVolume === true;
}

function largestOf(sizes: readonly ScalarMilliAmounts[]): ScalarMilliAmounts {
  return buildTaskSize((name) => sizes.reduce((max, size) => Math.max(max, size[name]), 0));
}
