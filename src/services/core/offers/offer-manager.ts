/**
 * Holds offers and runs placement passes. Each offer is matched against all waiting instances once, and again only when
 * new demand appears. Unused offers are declined.
 *
 * Invariant: an offer is accepted or declined once, and never after a reconnection.
 */

import { groupBy } from '../../../base/group-by.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { appIdFromInstanceId, parseTaskId } from '../../api/records/instance-id.js';
import { taskIdOf } from '../../api/records/instances.js';
import type { OfferRejectionCount } from '../../api/records/queues.js';
import type { SlotGuard } from '../../placement/backfill/slot-guard.js';
import { measureOffers } from '../../placement/capacity.js';
import { withLentResources } from '../../placement/lent-resources.js';
import { offeredAmountsOf } from '../../placement/open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementResult } from '../../placement/placement.js';
import { resourceProfileOf } from '../../placement/resource-profile.js';
import { markInstancePlaced } from '../instances/instances.js';
import { isVolumeUnfilled } from '../state/volume-sets.js';
import type { OfferHandler, ServicesContext } from '../step/context.js';
import { limitHomeWait } from '../volumes/host-paths.js';
import { recordReservation, recordSharedWrites } from '../volumes/reservations.js';
import { ClaimManager } from './claim-manager.js';
import { buildAppOfferDemand, buildAppPlacementDemands, firstAppsFor, listLaunchableConfigIds } from './demand.js';
import { type MergedOffers, mergeOffers, roleOf } from './merge-offers.js';
import { PlanManager } from './plan-manager.js';
import { type OfferDemand, RoleDemandTracker, reviveIntervalMs } from './role-demand.js';
import type { Offered } from './role-plan.js';
import { SpreadWaits } from './spread-waits.js';

/** Maximum number of placement slices, and of accepted tasks, per core step. */
const SLICES_PER_STEP = 50;
const TASKS_PER_STEP = 100;
/** Throttled matching resumes when the launches in flight have dropped to this fraction. */
const RESUME_FRACTION = 0.75;
/** Lower limit of `instancesPerPass`. */
const MIN_INSTANCES_PER_APP = 20;
const REFUSE_SECONDS = 120;
/** How long an offer that was neither accepted nor declined is held for new demand. */
const OFFER_HOLD_MS = 5_000;
/**
 * How long an offer for a due slot is held while the slot's other offers arrive. The REVIVE interval is added to it.
 */
const SLOT_HOLD_MS = 250;
/** Maximum number of unused offers held while REVIVE is rate-limited. */
const MAX_SPARE_OFFERS = 200;
/**
 * The size limit of one ACCEPT, in JSON characters of at most three bytes each. The masters refuse a call of more than
 * 16 MiB, and a task carries its app's whole environment.
 */
const MAX_ACCEPT_CHARS = 4 * 1024 * 1024;
/** Keys under which jobs and volume cleanup register their demand, next to app ids. */
const JOBS = 'jobs';
const VOLUMES = 'volumes';

/** Cached JSON size of a task, by definition. The tasks of one definition have nearly the same size. */
const charsBySpec = new WeakMap<object, number>();

const NO_DEMAND: OfferDemand = { roles: [], key: '' };

interface HeldOffer {
  readonly offer: mesos.Offer;
  /** When the offer is declined, in monotonic ms. */
  readonly until: number;
}

interface Pass extends MergedOffers {
  readonly plans: ReadonlyMap<string, SlotGuard>;
  readonly allowsGangs: boolean;
  readonly work: Iterator<undefined, PlacementResult>;
  readonly demands: readonly PlacementDemand[];
  /** Number of offers in the pass. */
  readonly compared: number;
  readonly offeredRoles: ReadonlySet<string>;
  /** Offers that remain to be accepted. Set once matching has finished. */
  accepting?: readonly (readonly [offerId: string, tasks: readonly PlacedTask[]])[];
  /** True if a launch limit left offers undecided although instances are waiting. */
  isHeldBack?: boolean;
}

export class OfferManager implements OfferHandler {
  readonly plans = new PlanManager();
  readonly claims = new ClaimManager(this.plans, () => this.#demand.unsampled);
  /** Outstanding offers by id, in order of arrival. */
  readonly #held = new Map<string, HeldOffer>();
  /** Ids of held offers that have not been matched against the current demand. */
  #fresh = new Set<string>();
  /** The offers that are held for due slots, and until when. They join every pass. */
  readonly #forSlots = new Map<string, number>();
  readonly #demand = new RoleDemandTracker();
  readonly #appSpreads = new SpreadWaits();
  readonly #runSpreads = new SpreadWaits();
  #pass: Pass | undefined;
  /** Number of launches in flight when matching was throttled; 0 if it is not throttled. */
  #throttledAt = 0;
  /** True while the launch limit stops all matching. */
  #isFull = false;
  #demandSequence = 0;
  /** True if all held offers must be matched again. */
  #hasNewDemand = false;
  /** The roles in which a pass has tried to place secrets, files or a scope since `reconsiderOffersForCapabilities` was last called. */
  readonly #rolesNeedingCapabilities = new Set<string>();

  offered(context: ServicesContext, offers: readonly mesos.Offer[]): void {
    for (const offer of offers.map(withLentResources)) {
      this.#held.set(offer.id.value, { offer, until: context.now.monotonicMs + OFFER_HOLD_MS });
      this.#fresh.add(offer.id.value);
    }
  }

  rescinded(offerId: string): void {
    this.#held.delete(offerId);
    this.#fresh.delete(offerId);
  }

  /** Resets the offer state for a new connection. `hasBudgets` is true if the leader supports offer budgets. */
  restart(hasBudgets = false): void {
    this.#pass = undefined;
    this.#held.clear();
    this.#fresh.clear();
    this.#demand.restart(hasBudgets);
    this.claims.restart();
  }

  /**
   * Updates an app's demand after its instances or definition changed. New demand is matched against all held offers.
   */
  appChanged(context: ServicesContext, appId: string): void {
    const appEntry = context.state.appEntry(appId);
    if (appEntry?.homes !== undefined)
      limitHomeWait(context, appEntry, listLaunchableConfigIds(context.state, appEntry));
    const roleDemand =
      appEntry === undefined ? NO_DEMAND : buildAppOfferDemand(context.state, appEntry, context.now.monotonicMs);
    if (roleDemand.roles.length === 0) this.#appSpreads.reset(context, appId);
    this.plans.loads.appChanged(appId);
    this.plans.invalidate();
    this.#changed(appId, roleDemand);
  }

  appPreempted(appId: string, agentId: string | undefined): void {
    this.plans.loads.appPreempted(appId, agentId);
  }

  /** Re-evaluates held offers and revives declined ones, because the reason for declining them may no longer apply. */
  reconsiderOffers(roles: Iterable<string> = this.#demand.roles): void {
    this.#hasNewDemand = true;
    this.#demand.requestRevive(roles);
  }

  /** Like `reconsiderOffers`, for an agent that has announced support for secrets or scopes. It does nothing in a cluster that uses none. */
  reconsiderOffersForCapabilities(): void {
    if (this.#rolesNeedingCapabilities.size === 0) return;
    this.reconsiderOffers([...this.#demand.roles].filter((role) => this.#rolesNeedingCapabilities.has(role)));
    this.#rolesNeedingCapabilities.clear();
  }

  jobsChanged(context: ServicesContext): void {
    const queue = context.options.jobs?.queue;
    if (queue === undefined) return;
    this.#runSpreads.retain(context, (id) => queue.isReady(id));
    this.plans.invalidate();
    if (this.#changed(JOBS, { roles: queue.roles, key: String(queue.demandVersion) })) this.#demand.hurry(queue.roles);
  }

  /** Requests offers for the roles of reservations that must be freed, resized or located. */
  volumesChanged(roles: readonly string[]): void {
    this.#changed(VOLUMES, { roles, key: String(++this.#demandSequence) });
  }

  /** Records a requester's demand for offers. Returns whether the demand is new. */
  #changed(requester: string, roleDemand: OfferDemand): boolean {
    if (!this.#demand.isEmpty || roleDemand.roles.length > 0) this.claims.requestReview();
    const isNew = this.#demand.setDemand(requester, roleDemand);
    this.#hasNewDemand ||= isNew;
    return isNew;
  }

  /** Runs one slice of a placement pass. Returns whether more work remains. */
  run(context: ServicesContext): boolean {
    if (!context.state.framework.isConnected) return false;
    this.#updateThrottle(context);
    if (this.#hasNewDemand) this.#fresh = new Set(this.#held.keys());
    this.#hasNewDemand = false;
    if (this.#pass === undefined && !this.#isFull) this.#plan(context);
    this.claims.run(context);
    const changedApps = context.changed.size;
    if (this.#pass === undefined && this.#demand.isEmpty) this.#spareOrDecline(context, [...this.#held.keys()]);
    else if (this.#pass !== undefined || (this.#fresh.size > 0 && !this.#isFull)) this.#compare(context);
    if (this.#pass === undefined && !this.#isFull) this.plans.settle(context);
    if (this.#pass !== undefined || this.#hasNewDemand || (this.#fresh.size > 0 && !this.#isFull)) return true;
    this.#declineOld(context);
    // If apps have just launched, postpone REVIVE and SUPPRESS until the next step has reconciled them and their demand
    // is known.
    if (!this.#isFull && context.changed.size === changedApps)
      this.#demand.reviveAndSuppress(context, context.state.roles);
    return false;
  }

  #plan(context: ServicesContext): void {
    let next: MergedOffers | undefined;
    this.plans.run(context, this.claims, (role) => {
      next ??= this.#nextOffers();
      return amountsByAgent(next.offers, role);
    });
  }

  #nextOffers(): MergedOffers {
    const ids = this.#fresh.size === 0 ? [] : new Set([...this.#fresh, ...this.#forSlots.keys()]);
    return mergeOffers(
      [...ids].flatMap((id) => this.#held.get(id)?.offer ?? []),
      (role) => this.plans.byRole.has(role),
    );
  }

  #partsOf(offerId: string): readonly string[] {
    return this.#pass?.parts.get(offerId) ?? [offerId];
  }

  /** Resumes throttled matching once many launches have completed, rather than after each one. */
  #updateThrottle(context: ServicesContext): void {
    const launching = countLaunching(context);
    if (launching >= context.maxLaunching) this.#throttle(context, launching);
    if (this.#throttledAt === 0 || launching > this.#throttledAt * RESUME_FRACTION) return;
    this.#throttle(context, 0);
    this.reconsiderOffers();
  }

  #throttle({ maxLaunching }: ServicesContext, launching: number): void {
    this.#throttledAt = launching;
    this.#isFull = launching >= maxLaunching;
  }

  /** Returns how many waiting instances of a configuration enter a pass. The launch limit would hold back the rest anyway. */
  instancesPerPass({ maxLaunching }: ServicesContext): number {
    return Math.max(MIN_INSTANCES_PER_APP, Math.ceil((2 * maxLaunching) / Math.max(1, this.#demand.count)));
  }

  #compare(context: ServicesContext): void {
    const pass = this.#pass ?? this.#begin(context);
    this.#pass = pass;
    for (let units = 0; pass.accepting === undefined && units < SLICES_PER_STEP; units++) {
      const { done, value } = pass.work.next();
      if (done === true) this.#finish(context, pass, value);
    }
    if (pass.accepting !== undefined) this.#acceptSome(context, pass, pass.accepting);
  }

  #begin(context: ServicesContext): Pass {
    const { state, options, now, portCooldown } = context;
    const { offers, parts } = this.#nextOffers();
    this.#fresh = new Set();
    const claims = this.claims.forPlacement(context);
    const offeredRoles = new Set(offers.map(roleOf));
    const planned = [...this.plans.byRole].filter(([role]) => offeredRoles.has(role));
    const plans = new Map<string, SlotGuard>();
    for (const [role, plan] of planned) {
      const pinsOf = (key: string | undefined) => this.claims.pinsOf(role, key);
      const readOffered = () => amountsByAgent(offers, role);
      plans.set(role, plan.createGuard(pinsOf, readOffered));
    }
    const tasksPerOffer = new Map(
      Array.from(offeredRoles, (role) => [role, this.#demand.tasksPerOffer(context, role)]),
    );
    const input = {
      offers,
      claims,
      plans,
      allowsGangs: this.claims.isSupported,
      agents: state.agents,
      random: options.random,
      at: now.unixMs,
      isPortCoolingDown: (agentId: string, port: number) => portCooldown.has(agentId, port),
      fixedPorts: state.fixedHostPorts.all,
      launching: countLaunching(context),
      maxLaunching: context.maxLaunching,
      tasksPerOffer,
      region: state.region,
      mountableVolumes: state.mountableVolumes,
      isUnfilled: (volume: string) => isVolumeUnfilled(state.projects, volume),
      reserver: { frameworkId: state.framework.id ?? '', principal: state.principal },
    };
    const dueIn = (role: string) => this.plans.byRole.get(role)?.countDue();
    const runs = options.jobs?.queue.demands((options.measureOffers ?? measureOffers)(input), claims, dueIn) ?? [];
    const demands = this.#demands(context, offers, runs);
    for (const { spec } of demands)
      if (resourceProfileOf(spec).needsSecretSupport || spec.scope !== undefined)
        this.#rolesNeedingCapabilities.add(spec.role);
    const work = options.match({ ...input, demands });
    return {
      work,
      demands,
      compared: offers.length,
      offeredRoles,
      offers,
      parts,
      plans,
      allowsGangs: input.allowsGangs,
    };
  }

  #finish(context: ServicesContext, pass: Pass, result: PlacementResult): void {
    const placedIds = new Set(result.placed.map(({ demandId }) => demandId));
    const placedDemands = pass.demands.filter(({ id }) => placedIds.has(id));
    for (const demand of placedDemands) this.claims.launched(context, demand);
    const byOffer = groupBy(result.placed, ({ offerId }) => offerId);
    this.#acceptGangs(context, placedDemands, byOffer);
    pass.accepting = [...byOffer];
    pass.isHeldBack = new Set(result.placed.map(({ offerId }) => offerId)).size + result.unused.length < pass.compared;
    const unused = this.#keepForSlots(context, pass, new Set(result.unused));
    if (result.placed.length === 0) this.#decline(context, unused);
    else {
      this.#spareOrDecline(context, unused);
      // The remainders of accepted offers return to the master, and waiting instances may still fit them.
      this.#demand.requestRevive(pass.demands.map(({ spec }) => spec.role));
    }
    countOffers(context, pass, result);
    for (const [role, demands] of groupBy(pass.demands, ({ spec }) => spec.role)) {
      const outcomes = demands.map(({ id }) => ({
        requester: id,
        hasLaunched: placedIds.has(id),
        hasRoom: hasSuitableOffer(result.rejects.get(id)),
      }));
      if (pass.offeredRoles.has(role)) this.#demand.notePass(role, pass.compared, outcomes);
    }
    for (const { id, spec } of pass.demands) {
      const agents = result.skippedForSpread?.get(id);
      // Do not record a skip while the role is sampling, because a sample does not show that the preferred agents are
      // full.
      if (agents === undefined || this.#demand.isSampling(spec.role)) continue;
      const waits = context.state.appEntry(id) === undefined ? this.#runSpreads : this.#appSpreads;
      waits.skipped(context, id, agents, () => this.reconsiderOffers([spec.role]));
    }
  }

  /** Reports a pass to the plans, and holds the unused offers that due slots need. Returns the ids of the others. */
  #keepForSlots(
    context: ServicesContext,
    { allowsGangs, offers, plans }: Pass,
    unusedIds: Set<string>,
  ): readonly string[] {
    const until = context.now.monotonicMs + SLOT_HOLD_MS + reviveIntervalMs(context);
    for (const [role, guard] of plans) {
      const unused = offers.filter((offer) => roleOf(offer) === role && unusedIds.has(offer.id.value));
      const awaited = this.plans.byRole.get(role)?.finishPass(guard, amountsByAgent(unused, role), allowsGangs);
      for (const { id } of unused.filter(({ agent_id }) => awaited?.has(agent_id.value))) {
        unusedIds.delete(id.value);
        for (const part of this.#partsOf(id.value)) this.#forSlots.set(part, this.#forSlots.get(id.value) ?? until);
      }
    }
    return [...unusedIds].flatMap((id) => this.#partsOf(id));
  }

  /**
   * Accepts all offers with gang members in this step, so that they are stored in one write, and removes them from
   * `byOffer`. A gang that has lost an offer or a member during the pass is left out as a whole.
   */
  #acceptGangs(
    context: ServicesContext,
    demands: readonly PlacementDemand[],
    byOffer: Map<string, readonly PlacedTask[]>,
  ): void {
    const sizes = new Map(
      demands.filter(({ traits }) => traits?.gangId !== undefined).map(({ id, waiting }) => [id, waiting.length]),
    );
    const offers = [...byOffer].filter(([, tasks]) => tasks.some(({ demandId }) => sizes.has(demandId)));
    for (const [offerId] of offers) byOffer.delete(offerId);
    const tasks = offers.flatMap(([offerId, placed]) => this.#launchable(context, offerId, placed));
    const byDemand = groupBy(tasks, ({ demandId }) => demandId);
    const whole = tasks.filter(({ demandId }) => (byDemand.get(demandId)?.length ?? 0) >= (sizes.get(demandId) ?? 0));
    if (whole.length < tasks.length) this.reconsiderOffers();
    this.#accept(context, whole);
  }

  #launchable(context: ServicesContext, offerId: string, placed: readonly PlacedTask[]): readonly PlacedTask[] {
    const isHeld = this.#partsOf(offerId).every((id) => this.#held.has(id));
    return isHeld ? fitIntoAccept(placed.filter((task) => isStillWanted(context, task))) : [];
  }

  /**
   * Accepts the next batch of offers. Skips offers that were rescinded and tasks that were cancelled during the pass.
   */
  #acceptSome(context: ServicesContext, pass: Pass, accepting: NonNullable<Pass['accepting']>): void {
    let tasks = 0;
    let offers = 0;
    for (const [offerId, placed] of accepting) {
      if (tasks >= TASKS_PER_STEP) break;
      this.#accept(context, this.#launchable(context, offerId, placed));
      tasks += placed.length;
      offers++;
    }
    pass.accepting = accepting.slice(offers);
    if (pass.accepting.length > 0) return;
    this.#pass = undefined;
    if (pass.isHeldBack === true) this.#throttle(context, countLaunching(context));
  }

  #demands(
    context: ServicesContext,
    offers: readonly mesos.Offer[],
    runs: readonly PlacementDemand[],
  ): readonly PlacementDemand[] {
    const demands: PlacementDemand[] = [];
    const { now, state } = context;
    const wanted = {
      state,
      monotonicMs: now.monotonicMs,
      spreadOver: undefined,
      limit: this.instancesPerPass(context),
      agentIds: offers.map(({ agent_id }) => agent_id.value),
    };
    const waiting = Array.from(this.#demand.waiting, (id) => state.appEntry(id)).filter((one) => one !== undefined);
    const slots = context.maxLaunching - countLaunching(context);
    // While a role requests only a sample of offers, consider only the first apps in placement order. This cannot
    // starve later apps: if the first ones do not fit, the role requests all offers.
    for (const [role, apps] of groupBy(waiting, ({ app }) => app.spec.role))
      for (const appEntry of this.#demand.isSampling(role) ? firstAppsFor(slots, apps, wanted.limit) : apps) {
        const spreadOver = this.#appSpreads.candidatesOf(appEntry.app.spec.id);
        demands.push(...buildAppPlacementDemands(appEntry, { ...wanted, spreadOver }));
      }
    for (const demand of runs) {
      const spreadOver = this.#runSpreads.candidatesOf(demand.id);
      demands.push(spreadOver === undefined ? demand : { ...demand, spreadOver });
    }
    return demands;
  }

  #accept(context: ServicesContext, tasks: readonly PlacedTask[]): void {
    const { state, options, outbox } = context;
    const ofJobs: PlacedTask[] = [];
    for (const placed of tasks) {
      const appEntry = state.appEntry(appIdFromInstanceId(placed.instanceId));
      const instance = appEntry?.instances.get(placed.instanceId);
      if (appEntry === undefined || instance === undefined) ofJobs.push(placed);
      else markInstancePlaced(context, appEntry, instance, placed.place);
      if (instance !== undefined && placed.place.volumes !== undefined)
        recordReservation(context, instance, placed.place);
      if (state.mountableVolumes.size > 0) recordSharedWrites(context, placed.task);
    }
    if (ofJobs.length > 0) options.jobs?.placed(ofJobs, context.jobsHost);
    for (const [offerId, own] of groupBy(tasks, (task) => task.offerId)) {
      const offerIds = this.#partsOf(offerId);
      for (const id of offerIds) this.#held.delete(id);
      const taskIds = own.flatMap(({ group, task }) => group?.task_group.tasks ?? [task]).map((it) => it.task_id.value);
      outbox.push({ type: 'afterPersist', kind: 'accept', offerIds, operations: launchesOf(own), taskIds });
    }
  }

  /**
   * Holds unused offers until the next REVIVE is allowed, and declines the rest. Otherwise a rolling update would wait
   * a second for each instance.
   */
  #spareOrDecline(context: ServicesContext, offerIds: readonly string[]): void {
    const others: string[] = [];
    let spare = 0;
    for (const id of offerIds) {
      const held = this.#held.get(id);
      if (held === undefined) continue;
      const until = Math.min(held.until, this.#demand.holdsOffersUntilMs(context, roleOf(held.offer)));
      if (until <= context.now.monotonicMs || spare++ >= MAX_SPARE_OFFERS) others.push(id);
      else {
        this.#held.set(id, { ...held, until });
        this.#fresh.delete(id);
      }
    }
    this.#decline(context, others);
  }

  #declineOld(context: ServicesContext): void {
    const old: string[] = [];
    for (const [id, until] of this.#forSlots) {
      if (!this.#held.has(id)) this.#forSlots.delete(id);
      else if (until > context.now.monotonicMs) context.stepAt(until);
      else old.push(id);
    }
    for (const [id, { until }] of this.#held) {
      if (until > context.now.monotonicMs) {
        context.stepAt(until);
        break;
      }
      old.push(id);
    }
    this.#decline(context, old);
    if (old.length > 0) this.#demand.requestRevive(this.#demand.roles);
  }

  #decline(context: ServicesContext, offerIds: readonly string[]): void {
    const left = offerIds.filter((id) => this.#held.delete(id));
    for (const id of left) this.#fresh.delete(id);
    if (left.length > 0)
      context.outbox.push({ type: 'now', kind: 'decline', offerIds: left, refuseSeconds: REFUSE_SECONDS });
  }
}

function amountsByAgent(offers: readonly mesos.Offer[], role: string): Offered {
  return new Map(
    offers.filter((offer) => roleOf(offer) === role).map((offer) => [offer.agent_id.value, offeredAmountsOf(offer)]),
  );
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

/**
 * Whether any offer still passes all filters after the pass. Also true for a fully placed demand, which has no
 * rejections.
 */
function hasSuitableOffer(rejects: readonly OfferRejectionCount[] | undefined): boolean {
  const last = rejects?.at(-1);
  return last === undefined || last.declined < last.processed;
}

function countLaunching({ state, options }: ServicesContext): number {
  return state.launching + (options.jobs?.launching ?? 0);
}

function isStillWanted(
  { state, options }: ServicesContext,
  { instanceId, place, task, taskId, configId }: PlacedTask,
): boolean {
  // A volume may have been moved, deleted or marked for a restore during the pass.
  const own = place.volumes && state.reservations.get(instanceId);
  if (own !== undefined && !state.mayLaunchOn(own)) return false;
  if (task.resources?.some(({ disk, shared }) => shared && !state.mountableVolumes.has(disk?.persistence?.id ?? '')))
    return false;
  if (parseTaskId(taskId) === undefined) return options.jobs?.isWaiting(taskId) === true;
  const instance = state.instance(instanceId);
  return (
    instance?.phase === 'waiting' &&
    taskIdOf(instance) === taskId &&
    (configId ?? instance.configId) === instance.configId
  );
}

function countOffers(
  { state, options, now }: ServicesContext,
  { demands, compared, offeredRoles }: Pass,
  result: PlacementResult,
): void {
  const used = new Map<string, Set<string>>();
  for (const [id, tasks] of groupBy(result.placed, ({ demandId }) => demandId))
    used.set(id, new Set(tasks.map(({ offerId }) => offerId)));
  // A pass without an offer for a demand's role says nothing about that demand, so its earlier reasons remain.
  const offered = demands.filter(({ spec }) => offeredRoles.has(spec.role));
  const rejects = new Map(offered.map(({ id }) => [id, result.rejects.get(id) ?? []]));
  for (const { id } of demands) {
    const { offers: counts, slots } = state.appEntry(id) ?? {};
    if (counts === undefined) continue;
    counts.recordPass(compared, used.get(id)?.size ?? 0, rejects.get(id), now.unixMs);
    if (!rejects.has(id)) continue;
    counts.lastUnused = result.examples?.get(id) ?? [];
    if (slots !== undefined)
      for (const { offer, reason } of counts.lastUnused) slots.rejections.set(offer.agent_id.value, reason);
  }
  options.jobs?.queue.rejected(rejects);
}

/**
 * Returns the longest prefix of `tasks` that fits into one ACCEPT, at least one task. The rest wait until the remaining
 * resources are offered again.
 */
function fitIntoAccept(tasks: readonly PlacedTask[]): readonly PlacedTask[] {
  if (tasks.length <= 1) return tasks;
  let chars = 0;
  const end = tasks.findIndex((task) => {
    const own = charsBySpec.get(task.spec ?? task) ?? launchChars(task);
    if (task.spec !== undefined) charsBySpec.set(task.spec, own);
    chars += own;
    return chars > MAX_ACCEPT_CHARS;
  });
  return end === -1 ? tasks : tasks.slice(0, Math.max(1, end));
}

/** Returns the size of a launch in JSON. File contents count as base64, whereas `JSON.stringify` would write one property for each byte. */
function launchChars({ group, operations, task }: PlacedTask): number {
  const containers = (group?.task_group.tasks ?? [task]).map(
    ({ container, executor }) => container ?? executor?.container,
  );
  const bytes = containers
    .flatMap((container) => container?.volumes ?? [])
    .reduce((sum, { source }) => sum + (source?.secret?.value?.data.length ?? 0), 0);
  const omitBytes = (_key: string, value: unknown) => (value instanceof Uint8Array ? '' : value);
  return (
    JSON.stringify([group ?? task, operations], bytes > 0 ? omitBytes : undefined).length + Math.ceil(bytes / 3) * 4
  );
}
