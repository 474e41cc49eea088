/**
 * Holds offers and runs placement passes. Each offer is matched against all waiting instances once, and again only when
 * new demand appears. Unused offers are declined.
 *
 * Invariant: an offer is accepted or declined once, and never after a reconnection.
 */

import type * as mesos from '../../wire/gen/mesos.js';
import { fitIntoAccept } from '../placement/accept-size.js';
import type { Demand, PassResult, PlacedTask } from '../placement/placement.js';
import type { Context } from './context.js';
import { demandsOf, wishOf } from './demand.js';
import { appIdOf, parseTaskId } from './instance-id.js';
import { placeIn } from './instances.js';
import { taskIdOf } from './model.js';
import { reserveFor } from './reservations.js';
import { RoleDemand, type Wish } from './role-demand.js';
import { SpreadWaits } from './spread-waits.js';

/** Maximum number of placement slices, and of accepted tasks, per core step. */
const UNITS_OF_A_STEP = 50;
const TASKS_OF_A_STEP = 100;
/** Maximum number of concurrent launches (between ACCEPT and TASK_RUNNING). */
const MOST_UNDER_WAY = 1_000;
/** Throttled matching resumes when the launches in flight have dropped to this fraction. */
const ENOUGH_ROOM = 0.75;
/**
 * Lower limit of the per-app cap on waiting instances in one pass. The cap exists because the launch limit would hold
 * back the rest anyway.
 */
const LEAST_OF_EACH = 10;
const REFUSE_SECONDS = 120;
/** How long an offer that was neither accepted nor declined is held for new demand. */
const KEEP_MS = 5_000;
/** Maximum number of unused offers held while REVIVE is rate-limited. */
const MOST_SPARE = 200;
/** Keys under which jobs and volume cleanup register their demand, next to app ids. */
const JOBS = 'jobs';
const VOLUMES = 'volumes';

const NOTHING: Wish = { roles: [], key: '' };

interface Held {
  readonly offer: mesos.Offer;
  /** When the offer is declined, in monotonic ms. */
  readonly until: number;
}

interface Pass {
  readonly work: Iterator<undefined, PassResult>;
  readonly demands: readonly Demand[];
  /** Number of offers in the pass. */
  readonly compared: number;
  /** Offers that remain to be accepted. Set once matching has finished. */
  accepting?: readonly (readonly [offerId: string, tasks: readonly PlacedTask[]])[];
  /** True if a launch limit left offers undecided although instances are waiting. */
  isHeldBack?: boolean;
}

export class Placing {
  /** Outstanding offers by id, in order of arrival. */
  readonly #held = new Map<string, Held>();
  /** Ids of held offers that have not been matched against the current demand. */
  #fresh = new Set<string>();
  readonly #demand = new RoleDemand();
  readonly #appSpreads = new SpreadWaits();
  readonly #runSpreads = new SpreadWaits();
  #pass: Pass | undefined;
  /** Number of launches in flight when matching was throttled; 0 if it is not throttled. */
  #keptAt = 0;
  #wishes = 0;
  /** True if all held offers must be matched again. */
  #hasNewcomers = false;

  offered(context: Context, offers: readonly mesos.Offer[]): void {
    for (const offer of offers) {
      this.#held.set(offer.id.value, { offer, until: context.now.monotonicMs + KEEP_MS });
      this.#fresh.add(offer.id.value);
    }
  }

  rescinded(offerId: string): void {
    this.#held.delete(offerId);
    this.#fresh.delete(offerId);
  }

  restart(): void {
    this.#pass = undefined;
    this.#held.clear();
    this.#fresh.clear();
    this.#demand.restart();
  }

  /**
   * Updates an app's demand after its instances or definition changed. New demand is matched against all held offers.
   */
  appChanged(context: Context, appId: string): void {
    const book = context.books.book(appId);
    const wish = book === undefined ? NOTHING : wishOf(book, context.now.monotonicMs);
    if (wish.roles.length === 0) this.#appSpreads.reset(context, appId);
    this.#changed(appId, wish);
  }

  /** Compares the held offers again and requests those that were declined, because the reason for declining them may be gone. */
  reconsiderOffers(roles: Iterable<string> = this.#demand.roles): void {
    this.#hasNewcomers = true;
    this.#demand.starve(roles);
  }

  jobsChanged(context: Context): void {
    const demands = context.options.jobs?.demands(context.now) ?? [];
    const roles = new Set(demands.map(({ spec }) => spec.role));
    this.#runSpreads.retain(context, demands);
    this.#changed(JOBS, { roles: [...roles], key: String(++this.#wishes) });
  }

  /** Requests offers for the roles of reservations that must be freed or located. */
  volumesChanged(roles: readonly string[]): void {
    this.#changed(VOLUMES, { roles, key: String(++this.#wishes) });
  }

  #changed(who: string, wish: Wish): void {
    if (this.#demand.wants(who, wish)) this.#hasNewcomers = true;
  }

  /** Runs one slice of a placement pass. Returns whether more work remains. */
  run(context: Context): boolean {
    if (!context.books.framework.isConnected) return false;
    this.#lookForRoom(underWayOf(context));
    if (this.#hasNewcomers) this.#fresh = new Set(this.#held.keys());
    this.#hasNewcomers = false;
    if (this.#pass === undefined && this.#demand.isEmpty) this.#spareOrDecline(context, [...this.#held.keys()]);
    else if (this.#pass !== undefined || (this.#fresh.size > 0 && !this.#isFull)) this.#compare(context);
    if (this.#pass !== undefined || (this.#fresh.size > 0 && !this.#isFull)) return true;
    this.#declineOld(context);
    if (this.#isFull) return false;
    this.#demand.tell(context, context.books.roles);
    return false;
  }

  /** Resumes throttled matching once many launches have completed, rather than after each one. */
  #lookForRoom(underWay: number): void {
    if (underWay >= MOST_UNDER_WAY) this.#keptAt = underWay;
    if (this.#keptAt === 0 || underWay > this.#keptAt * ENOUGH_ROOM) return;
    this.#keptAt = 0;
    this.reconsiderOffers();
  }

  get #isFull(): boolean {
    return this.#keptAt >= MOST_UNDER_WAY;
  }

  #compare(context: Context): void {
    const pass = this.#pass ?? this.#begin(context);
    this.#pass = pass;
    for (let units = 0; pass.accepting === undefined && units < UNITS_OF_A_STEP; units++) {
      const { done, value } = pass.work.next();
      if (done === true) this.#finish(context, pass, value);
    }
    if (pass.accepting !== undefined) this.#acceptSome(context, pass, pass.accepting);
  }

  #begin(context: Context): Pass {
    const { books, options, now, restingPorts } = context;
    const demands = this.#demands(context);
    const offers = Array.from(this.#fresh).flatMap((id) => this.#held.get(id)?.offer ?? []);
    this.#fresh = new Set();
    const work = options.match({
      offers,
      demands,
      agents: books.agents,
      random: options.random,
      at: now.unixMs,
      isRestingPort: (agentId, port) => restingPorts.has(agentId, port),
      underWay: underWayOf(context),
      mostUnderWay: MOST_UNDER_WAY,
      region: books.region,
      reserver: { frameworkId: books.framework.id ?? '', principal: books.principal },
    });
    return { work, demands, compared: offers.length };
  }

  #finish(context: Context, pass: Pass, result: PassResult): void {
    pass.accepting = [...groupBy(result.placed, ({ offerId }) => offerId)];
    pass.isHeldBack = new Set(result.placed.map(({ offerId }) => offerId)).size + result.unused.length < pass.compared;
    if (result.placed.length === 0) this.#decline(context, result.unused);
    else {
      this.#spareOrDecline(context, result.unused);
      // The remainders of accepted offers return to the master, and waiting instances may still fit them.
      this.#demand.starve(pass.demands.map(({ spec }) => spec.role));
    }
    countOffers(context, pass, result);
    for (const { id, spec } of pass.demands) {
      const agents = result.skippedForSpread?.get(id);
      if (agents === undefined) continue;
      const waits = context.books.book(id) === undefined ? this.#runSpreads : this.#appSpreads;
      waits.skipped(context, id, agents, () => this.reconsiderOffers([spec.role]));
    }
  }

  /**
   * Accepts the next batch of offers. Skips offers that were rescinded and tasks that were cancelled during the pass.
   */
  #acceptSome(context: Context, pass: Pass, accepting: NonNullable<Pass['accepting']>): void {
    let tasks = 0;
    let offers = 0;
    for (const [offerId, placed] of accepting) {
      if (tasks >= TASKS_OF_A_STEP) break;
      const wanted = this.#held.has(offerId) ? placed.filter((task) => isStillWanted(context, task)) : [];
      if (wanted.length > 0) this.#accept(context, offerId, fitIntoAccept(wanted));
      tasks += placed.length;
      offers++;
    }
    pass.accepting = accepting.slice(offers);
    if (pass.accepting.length > 0) return;
    this.#pass = undefined;
    if (pass.isHeldBack === true) this.#keptAt = underWayOf(context);
  }

  #demands({ books, options, now }: Context): readonly Demand[] {
    const demands: Demand[] = [];
    const most = Math.max(LEAST_OF_EACH, Math.ceil((2 * MOST_UNDER_WAY) / this.#demand.count));
    const wanted = { books, monotonicMs: now.monotonicMs, most };
    for (const who of this.#demand.waiting) {
      const book = books.book(who);
      const spreadOver = this.#appSpreads.candidatesOf(who);
      if (book !== undefined) demands.push(...demandsOf(book, { ...wanted, spreadOver }));
    }
    for (const demand of options.jobs?.demands(now) ?? []) {
      const spreadOver = this.#runSpreads.candidatesOf(demand.id);
      demands.push(spreadOver === undefined ? demand : { ...demand, spreadOver });
    }
    return demands;
  }

  #accept(context: Context, offerId: string, tasks: readonly PlacedTask[]): void {
    const { books, options, outbox } = context;
    this.#held.delete(offerId);
    const ofJobs: PlacedTask[] = [];
    for (const placed of tasks) {
      const book = books.book(appIdOf(placed.instanceId));
      const instance = book?.instances.get(placed.instanceId);
      if (book === undefined || instance === undefined) ofJobs.push(placed);
      else placeIn(context, book, instance, placed.place);
      if (instance !== undefined && placed.place.volumes !== undefined) reserveFor(context, instance, placed.place);
    }
    if (ofJobs.length > 0) options.jobs?.placed(ofJobs, context.jobsHost);
    const taskIds = tasks.flatMap(({ group, task }) => group?.task_group.tasks ?? [task]).map((it) => it.task_id.value);
    outbox.push({ type: 'afterPersist', kind: 'accept', offerIds: [offerId], operations: launchesOf(tasks), taskIds });
  }

  /**
   * Holds unused offers until the next REVIVE is allowed, and declines the rest. Otherwise a rolling update would wait
   * a second for each instance.
   */
  #spareOrDecline(context: Context, offerIds: readonly string[]): void {
    const others: string[] = [];
    let spare = 0;
    for (const id of offerIds) {
      const held = this.#held.get(id);
      if (held === undefined) continue;
      const until = Math.min(held.until, this.#demand.nextReviveMs(context, held.offer.allocation_info?.role ?? '*'));
      if (until <= context.now.monotonicMs || spare++ >= MOST_SPARE) others.push(id);
      else {
        this.#held.set(id, { ...held, until });
        this.#fresh.delete(id);
      }
    }
    this.#decline(context, others);
  }

  #declineOld(context: Context): void {
    const old: string[] = [];
    for (const [id, { until }] of this.#held) {
      if (until > context.now.monotonicMs) {
        context.stepAt(until);
        break;
      }
      old.push(id);
    }
    this.#decline(context, old);
    if (old.length > 0) this.#demand.starve(this.#demand.roles);
  }

  #decline(context: Context, offerIds: readonly string[]): void {
    const left = offerIds.filter((id) => this.#held.delete(id));
    for (const id of left) this.#fresh.delete(id);
    if (left.length > 0)
      context.outbox.push({ type: 'now', kind: 'decline', offerIds: left, refuseSeconds: REFUSE_SECONDS });
  }
}

/**
 * Builds the operations of an ACCEPT: volume operations first, then one LAUNCH for all app and job tasks, and one
 * LAUNCH_GROUP per pod instance.
 */
function launchesOf(tasks: readonly PlacedTask[]): mesos.Offer_Operation[] {
  const task_infos = tasks.flatMap(({ group, task }) => (group === undefined ? [task] : []));
  const groups = tasks.flatMap(({ group }) => group ?? []);
  return [
    ...tasks.flatMap(({ operations = [] }) => operations),
    ...(task_infos.length === 0 ? [] : [{ type: 'LAUNCH', launch: { task_infos } } as const]),
    ...groups.map((launch_group) => ({ type: 'LAUNCH_GROUP', launch_group }) as const),
  ];
}

function underWayOf({ books, options }: Context): number {
  return books.underWay + (options.jobs?.underWay ?? 0);
}

function isStillWanted({ books, options }: Context, { instanceId, taskId, version }: PlacedTask): boolean {
  if (parseTaskId(taskId) === undefined) return options.jobs?.isWaiting(taskId) === true;
  const instance = books.instance(instanceId);
  return (
    instance?.phase === 'waiting' && taskIdOf(instance) === taskId && (version ?? instance.version) === instance.version
  );
}

function countOffers({ books, options, now }: Context, { demands, compared }: Pass, result: PassResult): void {
  const used = new Map<string, Set<string>>();
  for (const [id, tasks] of groupBy(result.placed, ({ demandId }) => demandId))
    used.set(id, new Set(tasks.map(({ offerId }) => offerId)));
  for (const { id } of demands) {
    const counts = books.book(id)?.offers;
    if (counts === undefined) continue;
    counts.passed(compared, used.get(id)?.size ?? 0, result.rejects.get(id) ?? [], now.unixMs);
    counts.lastUnused = result.examples?.get(id) ?? [];
  }
  options.jobs?.rejected(result.rejects);
}

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): ReadonlyMap<string, readonly T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}
