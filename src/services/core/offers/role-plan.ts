/**
 * The plan of one role. It collects the planner's input and keeps the resulting slots, which guide placement, claims
 * and explanations.
 */
import { groupBy } from '../../../base/group-by.js';
import { shallowMerge } from '../../../base/merged.js';
import {
  estimateOf,
  examinedFor,
  hasGpus,
  overlaps,
  planWork,
  type Slot,
  selectFrom,
  type Work,
} from '../../placement/backfill/planner.js';
import { competeFor, RoleLimits } from '../../placement/backfill/role-limits.js';
import { type Pins, SlotGuard, slotDurationOf } from '../../placement/backfill/slot-guard.js';
import { covers, isKnownTime, type Timeline, type Use } from '../../placement/backfill/timeline.js';
import { buildTaskSize, SCALAR_NAMES } from '../../placement/capacity.js';
import { hasCountedConstraints } from '../../placement/counted-constraints.js';
import { resourceProfileOf, type ScalarMilliAmounts } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import {
  DEPTH,
  FULL_DEPTH_AGENTS,
  MIN_TIMER_MS,
  OFFER_WAIT_MS,
  PREEMPTION_MS,
  REJECTED_MS,
  STEER_MS,
  SWEEP_AGENTS,
  SWEEP_MS,
} from '../../placement/scheduling-policy.js';
import type { PlannedStart } from '../../records/queues.js';
import type { ClaimCandidate, RunOutlook } from '../protocol/job-hooks.js';
import type { ServicesContext } from '../step/context.js';
import { type AgentLoads, leavesReserve } from './agent-loads.js';
import { type ClaimFacts, narrowAgents } from './claim-request.js';
import { WithheldResources } from './withheld-resources.js';

const MAX_NAMED_HOSTS = 10;

export type Offered = ReadonlyMap<string, ScalarMilliAmounts>;

interface PlanSources {
  /** The role's first waiting apps, in order. */
  readonly apps: readonly ClaimCandidate[];
  readonly offered: Offered;
  factsOf(candidate: ClaimCandidate): ClaimFacts;
}

interface ClaimAdvice {
  /** The ids of the agents that the claim should prefer, one for each task. */
  readonly preferred: readonly string[];
  /** The ids of the agents on which the work would delay a slot ahead of it. */
  readonly taken: ReadonlySet<string>;
  /** How long the launch may have to wait for victims. It is 0 if the work has room already. */
  readonly waitMs: number;
}

export class RolePlan {
  /** The keys of the examined groups in order, with the rank of their tasks that have no slot. */
  ranks = new Map<string, number>();
  /** When time alone requires a new plan, in monotonic ms. */
  expiresAt = 0;
  /** True if the queue, the tasks or the claims have changed since the last plan. */
  isStale = true;
  #limits: RoleLimits | undefined = new RoleLimits([], 0);
  #rounds = 0;
  #slots: readonly Slot[] = [];
  /** The runs and apps of the slots, by id. */
  #candidates = new Map<string, ClaimCandidate>();
  /** Since when each run or app has had a due slot without launching, in monotonic ms. */
  #dueSince = new Map<string, number>();
  readonly #withheld: WithheldResources;
  /** By agent id, when the master expects a claim's resources to be free. */
  #expected = new Map<string, { readonly at: number | undefined; readonly amounts: Work['amounts'] }>();
  /** By claim key, the agents that placement has rejected for a reason that the plan does not model, such as ports. */
  readonly #rejected = new Map<string, { readonly agentIds: ReadonlySet<string>; readonly until: number }>();
  /** True if, since the last `takeNeedForOffers`, a task was denied an offer to protect a slot. */
  #hasRefused = false;
  /** The resources whose limits do not suffice for all slots at once. */
  #scarce: readonly (keyof ScalarMilliAmounts)[] = [];
  /** True if work may start outside its slot, as after preemption, or throttles the runs behind it under a limit. */
  #isUnpredictable = false;
  /** The cached result of `#findOverdrawnRank` for the current slots. */
  #overdrawnRank: number | undefined;
  /** When the pause after failed steering ends, in monotonic ms. */
  #steersFrom = 0;
  /** True once a due slot has waited in vain for resources that are set aside for the guarantees of other roles. */
  #hasLackedHeadroom = false;

  constructor(
    private readonly context: ServicesContext,
    private readonly role: string,
    private readonly loads: AgentLoads,
  ) {
    this.#withheld = new WithheldResources(context, loads, () => this.limits);
  }

  /** The quota limits and their usage by tasks, read at most once for each plan. Planned slots are not included. */
  get limits(): RoleLimits {
    this.#limits ??= this.loads.limitsOf(this.context, this.role, this.#plansHeadroom);
    return this.#limits;
  }

  /** Whether the headroom of other roles counts as a limit. It cannot while runs wait that may borrow it. */
  get #plansHeadroom(): boolean {
    const queue = this.context.options.jobs?.queue;
    return this.#hasLackedHeadroom && queue?.roles.includes(this.role) === true && !queue.hasBorrowers(this.role);
  }

  /** Plans again, and returns the planner's cost. */
  update(sources: PlanSources): number {
    const { monotonicMs, unixMs: now } = this.context.now;
    for (const [key, { until }] of this.#rejected) if (until <= monotonicMs) this.#rejected.delete(key);
    this.#limits = undefined;
    this.#inferWithheld();
    const work = this.#listWork(sources);
    const limits = work.length === 0 ? new RoleLimits([], now) : this.limits;
    const timelineOf = (agent: SchedulerAgent) => this.#timelineOf(agent);
    const { cost, slots } = planWork({
      now,
      work,
      previous: this.#slots,
      offered: sources.offered,
      limits,
      round: this.#rounds++,
      mayPromise: !this.#isUnpredictable,
      timelineOf,
    });
    this.#slots = slots;
    this.#overdrawnRank = undefined;
    this.#scarce = limits.listScarce(work);
    this.#dueSince = new Map(this.#dueSlots.map(({ work: { id } }) => [id, this.#dueSince.get(id) ?? monotonicMs]));
    this.expiresAt = this.#nextExpiry();
    this.isStale = false;
    return cost;
  }

  /** Returns when the next slot is due, or the next wait or rejection ends, in monotonic ms. */
  #nextExpiry(): number {
    const { monotonicMs, unixMs: now } = this.context.now;
    if (this.#slots.some(({ isDue, sweep }) => !isDue && (sweep?.left ?? 0) > 0)) return monotonicMs + SWEEP_MS;
    const times = this.#slots.flatMap(({ agents, isDue, waitWindow, start }) =>
      isDue || agents.length === 0 ? [] : (waitWindow?.until ?? start),
    );
    return Math.min(
      monotonicMs + Math.max(MIN_TIMER_MS, Math.min(...times) - now),
      Math.min(...this.#dueSince.values()) + OFFER_WAIT_MS,
      ...Array.from(this.#rejected.values(), ({ until }) => until),
    );
  }

  #claimKeyOf({ id }: Work): string | undefined {
    return this.#candidates.get(id)?.key;
  }

  get #dueSlots(): readonly Slot[] {
    return this.#slots.filter(({ isDue }) => isDue);
  }

  /** Returns the planner's work in queue order, up to the depth, and rebuilds the fields that describe it. */
  #listWork(sources: PlanSources): readonly Work[] {
    const { context, loads, role } = this;
    const queue = context.options.jobs?.queue;
    const scale = Math.min(1, FULL_DEPTH_AGENTS / context.state.agents.size);
    const placed = new Set(this.#slots.flatMap(({ agents, work }) => (agents.length > 0 ? work.id : [])));
    const unplaced = new Set(
      this.#slots.flatMap(({ work }) => (placed.has(work.id) || work.isBeyondDepth ? [] : work.id)),
    );
    const list: Work[] = [];
    const depths = new Map<Work['agents'], number>();
    const byKey = new Map<string, Work | undefined>();
    this.ranks = new Map();
    this.#candidates = new Map();
    this.#expected = new Map();
    this.#isUnpredictable = false;
    /** Adds the candidate's next task. Returns whether its group may have more slots. */
    const add = (candidate: ClaimCandidate): boolean => {
      const { id, key, nodes, profile, spec } = candidate;
      const pool = loads.poolOf(context, profile, nodes);
      const room = Math.ceil(DEPTH.perPool * scale) - (depths.get(pool) ?? 0);
      if (room >= 0 && !byKey.has(key)) byKey.set(key, this.#workOf(candidate, pool, sources));
      const work = room >= 0 ? byKey.get(key) : undefined;
      if (work !== undefined) {
        list.push(shallowMerge(work, { id, isBeyondDepth: room === 0 }));
        depths.set(pool, (depths.get(pool) ?? 0) + 1);
        this.#candidates.set(id, candidate);
      }
      this.ranks.set(key, list.length);
      // With counted constraints, plan only one task, because the agents that the next may use depend on where this one
      // starts.
      return work !== undefined && !unplaced.has(id) && !hasCountedConstraints(spec.constraints);
    };
    const apps = [...sources.apps];
    const addApps = (priority: number) => {
      for (let app = apps[0]; app !== undefined && app.priority >= priority; app = apps[0]) {
        for (let left = app.countWaiting(); left > 0 && add(app);) left--;
        apps.shift();
      }
    };
    queue?.visit(role, (candidate) => {
      addApps(candidate.priority);
      if (list.length >= DEPTH.slots * scale || this.ranks.size >= DEPTH.groups * scale) return 'stop';
      const isPlanned = candidate.nodes !== undefined || context.offerManager.mayLackResources(role, candidate.key);
      return isPlanned && add(candidate) ? 'next' : 'skip-group';
    });
    addApps(0);
    return list;
  }

  /**
   * Converts a candidate to planner input, or returns undefined if it gets no slot. Also updates `#isUnpredictable` and
   * `#expected`.
   */
  #workOf(candidate: ClaimCandidate, pool: Work['agents'], { factsOf }: PlanSources): Work | undefined {
    const { id, isApp, key, limitMs, nodes = 1, priority, profile } = candidate;
    const { claimed, isPreempting, isThrottling, refusal } = factsOf(candidate);
    const need = { amounts: profile.amounts, nodes };
    // Refused work gets no slot, but can still start once the limits have room, even if it has given up its claim.
    const mayStartUnplanned =
      refusal === 'always' && this.limits.earliest(need, 0, this.context.now.unixMs, Infinity) < Infinity;
    this.#isUnpredictable ||= (isThrottling === true || mayStartUnplanned) && this.limits.appliesTo(profile);
    this.#isUnpredictable ||= isPreempting === true;
    if (this.limits.isExceededBy(need)) return undefined;
    if (pool.length < nodes || refusal === 'always' || (refusal === 'services' && !this.#withheld.isEmpty))
      return undefined;
    for (const [agentId, at] of claimed ?? []) this.#expected.set(agentId, { at, amounts: profile.amounts });
    const rejected = this.#rejected.get(key)?.agentIds;
    // Plan an app only on the agents that the master holds for it, because it may need ports or disks, which the plan
    // does not model.
    const chosen = isApp === true && claimed !== undefined ? selectFrom(pool, claimed.keys()) : pool;
    const agents = narrowAgents(
      this.context,
      candidate,
      rejected ? chosen.filter((agent) => !rejected.has(agent.id)) : chosen,
    );
    if (agents !== pool && agents.length > SWEEP_AGENTS) this.loads.cost += agents.length;
    const { amounts, sparesGpus, uninterruptedMs } = profile;
    return {
      id,
      priority,
      nodes,
      amounts,
      sparesGpus,
      agents,
      claimed,
      uninterruptedMs,
      durationMs: slotDurationOf(isApp, limitMs),
      vacancies: isApp === true ? this.loads.vacanciesOf(id, this.role) : undefined,
    };
  }

  #timelineOf(agent: SchedulerAgent, added: readonly Use[] = []): Timeline {
    const use = this.#withheld.on(agent.id);
    if (use === undefined) return this.loads.timelineOf(this.context, agent, added);
    const { amounts, at = 0 } = this.#expected.get(agent.id) ?? {};
    if (amounts === undefined || at <= this.context.now.unixMs + MIN_TIMER_MS)
      return this.loads.timelineOf(this.context, agent, [...added, use]);
    if (!this.#withheld.mayBeServices)
      return this.loads.timelineOf(this.context, agent, [...added, { amounts: use.amounts, endsAt: at }]);
    // The expected time says nothing about the rest, which may be services. Promises that counted on it would be broken.
    const room = this.loads.roomBesideApps(agent);
    const needed = buildTaskSize((name) =>
      Math.min(use.amounts[name], Math.max(0, use.amounts[name] + amounts[name] - room[name])),
    );
    const rest = buildTaskSize((name) => use.amounts[name] - needed[name]);
    return this.loads.timelineOf(this.context, agent, [
      ...added,
      { amounts: needed, endsAt: at },
      { ...use, amounts: rest },
    ]);
  }

  /* -------------------------------------------------------------- offers */

  noteOffers(offered: Offered): void {
    for (const [agentId, amounts] of offered) this.#withheld.noteOffer(agentId, amounts);
  }

  /** Marks resources as used by other frameworks or roles if a due slot has waited too long for their offer. */
  #inferWithheld(): void {
    const { context, loads } = this;
    this.#withheld.refresh();
    const examined = new Set<SchedulerAgent>();
    for (const slot of this.#dueSlots) {
      const { work } = slot;
      const since = this.#dueSince.get(work.id) ?? Infinity;
      if (context.now.monotonicMs < since + OFFER_WAIT_MS) continue;
      this.#dueSince.delete(work.id);
      if (this.#detectHeadroom(work)) continue;
      if (this.#maySteer(work)) this.#steersFrom = context.now.monotonicMs + STEER_MS.pause;
      for (const agent of examinedFor(slot)) {
        if (examined.has(agent) || !covers(loads.timelineOf(context, agent).freeNow, work.amounts)) continue;
        examined.add(agent);
        this.#withheld.noteMissingOffer(agent.id, since);
      }
    }
    if (this.#dueSince.size === 0) this.#withheld.pruneOffers();
  }

  /** Returns whether the guarantees of other roles explain a missing offer. If so, they become a limit of the plan. */
  #detectHeadroom(work: Work): boolean {
    if (!this.#hasLackedHeadroom && !this.loads.limitsOf(this.context, this.role, true).hasRoom(work)) {
      this.#hasLackedHeadroom = true;
      this.#limits = undefined;
    }
    return this.#plansHeadroom && !this.limits.hasRoom(work);
  }

  /** Whether offers could change the plan: they show where a due slot can start, and what is no longer withheld. */
  get dependsOnOffers(): boolean {
    return this.#dueSince.size > 0 || !this.#withheld.isEmpty;
  }

  /**
   * Returns whether declined offers should be requested again: a task was denied an offer, a slot is due, or a gang has
   * no slot. Resets the first condition.
   */
  takeNeedForOffers(): boolean {
    const gangs = new Set(this.#slots.flatMap(({ agents, work }) => (agents.length > 1 ? this.#claimKeyOf(work) : [])));
    const hasUnplannedGang = gangs.size < (this.context.options.jobs?.queue.countGroups(this.role).gangs ?? 0);
    const isNeeded = this.#hasRefused || this.#dueSlots.length > 0 || hasUnplannedGang;
    this.#hasRefused = false;
    return isNeeded;
  }

  /** The number of due slots of each run or app. */
  countDue(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { work } of this.#dueSlots) counts.set(work.id, (counts.get(work.id) ?? 0) + 1);
    return counts;
  }

  createGuard(pinsOf: (claimKey: string | undefined) => Pins | undefined, readOffered: () => Offered): SlotGuard {
    const { context, loads, ranks } = this;
    const offered = loads.vacancies.size === 0 ? undefined : readOffered();
    return new SlotGuard({
      now: context.now.unixMs,
      slots: this.#slots,
      ranks,
      pinsOf,
      offeredOn: (agentId) => offered?.get(agentId),
      vacanciesOn: (agentId) => loads.vacancies.get(agentId),
      readLimits: () => loads.limitsOf(context, this.role, this.#plansHeadroom),
      timelineOf: (agentId, added) => {
        const agent = context.state.agents.get(agentId);
        return agent?.total && this.#timelineOf(agent, added);
      },
      gpuRuleOf: ({ spec, traits, waiting }, agentId) => {
        const agent = context.state.agents.get(agentId);
        const profile = resourceProfileOf(spec);
        if (agent === undefined || !hasGpus(agent)) return 'none';
        const nodes = traits?.gangId === undefined ? 1 : waiting.length;
        return leavesReserve(profile, agent) || overlaps(loads.poolOf(context, profile, nodes), [agent])
          ? 'reserve'
          : 'too-small';
      },
    });
  }

  /** Records the outcome of a pass. Returns the ids of the agents on which due runs wait for further offers. */
  finishPass({ hasRefused, launched }: SlotGuard, unused: Offered, allowsGangs: boolean): ReadonlySet<string> {
    this.#hasRefused ||= hasRefused;
    this.#slots = this.#slots.filter((slot) => !launched.has(slot));
    for (const { work } of launched) this.#dueSince.delete(work.id);
    const awaited = new Set<string>();
    for (const { agents, work } of this.#dueSlots) {
      const candidate = this.#candidates.get(work.id);
      if (candidate === undefined || (candidate.nodes !== undefined && !allowsGangs)) continue;
      if (candidate.isApp !== true && this.context.options.jobs?.queue.isReady(work.id) !== true) continue;
      const suffices = (agentId: string) => {
        const amounts = unused.get(agentId);
        return amounts !== undefined && covers(amounts, work.amounts);
      };
      if (agents.every(({ id }) => suffices(id))) this.#reject(candidate.key, [...unused.keys()].filter(suffices));
      else if (candidate.isApp !== true) for (const { id } of agents) awaited.add(id);
    }
    return awaited;
  }

  #reject(key: string, added: readonly string[]): void {
    const { agentIds = [], until = this.context.now.monotonicMs + REJECTED_MS } = this.#rejected.get(key) ?? {};
    this.#rejected.set(key, { agentIds: new Set([...agentIds, ...added]), until });
    this.isStale = true;
  }

  /* -------------------------------------------------------------- claims and explanations */

  adviseClaim({ isApp, key, limitMs }: ClaimCandidate): ClaimAdvice {
    const now = this.context.now.unixMs;
    const idsOf = (slots: readonly Slot[]) => slots.flatMap(({ agents }) => agents.map(({ id }) => id));
    const own = this.#slots.filter(({ work }) => this.#claimKeyOf(work) === key);
    const rank = own[0]?.rank ?? this.ranks.get(key) ?? 0;
    const isWithheld = own[0] !== undefined && this.#withheld.blocks(own[0].work);
    const waitMs = own[0]?.isDue === true || isWithheld ? 0 : PREEMPTION_MS;
    const end = now + waitMs + slotDurationOf(isApp, limitMs);
    const ahead = this.#slots.filter(
      (slot) => slot.rank < rank && !slot.isDue && (slot.start < end || slot.waitWindow !== undefined),
    );
    const taken = new Set(isApp === true || own[0]?.isDue === true ? [] : idsOf(ahead));
    // Prefer no agent, and let the master choose. A free agent's offer may have been too small or partly lent only
    // because of the role's own holds.
    if (this.#rejected.has(key) || isWithheld) return { taken, waitMs, preferred: [] };
    // Do not prefer the agents of due slots. If such a slot needs a claim, other frameworks or roles probably use its
    // agent.
    return { taken, waitMs, preferred: idsOf(own.filter(({ isDue, start }) => !isDue && isKnownTime(start, now))) };
  }

  /**
   * Returns the due slots of runs under a quota limit by claim key, and when they may start to claim their agents, in
   * monotonic ms.
   */
  listSteering(isHolding: boolean): { readonly at: number; readonly byKey: ReadonlyMap<string, readonly Slot[]> } {
    // If other frameworks use resources, a slot may only seem due. Do not give up a claim's held resources for it.
    const due = isHolding && !this.#withheld.isEmpty ? [] : this.#dueSlots;
    const slots = due.filter(({ work }) => this.#maySteer(work));
    const since = Math.min(...slots.map(({ work }) => this.#dueSince.get(work.id) ?? Infinity));
    return {
      at: Math.max(this.#steersFrom, since + STEER_MS.after),
      byKey: groupBy(slots, ({ work }) => this.#claimKeyOf(work) ?? ''),
    };
  }

  /** Whether the work may claim its slot's agents: only a run under a quota limit, as apps do not follow slots. */
  #maySteer(work: Work): boolean {
    return work.durationMs < Infinity && this.limits.appliesTo(work);
  }

  /** Whether another role's runs or another framework are known to use an agent that could hold the candidate. */
  isContested({ nodes, profile }: ClaimCandidate): boolean {
    const { context, loads, role } = this;
    const hasOtherRuns = (id: string) =>
      context.options.jobs?.queue.usesOn(id, (run) => run.role === role).length !== 0;
    return loads
      .poolOf(context, profile, nodes)
      .some(({ id }) => this.#withheld.on(id) !== undefined || hasOtherRuns(id));
  }

  /** Whether a claim for the run could hold quota that a slot ahead of it needs. */
  isBehindInQuota({ isApp, key }: ClaimCandidate): boolean {
    if (isApp === true || this.#scarce.length === 0) return false;
    const planned = this.#slots.flatMap(({ agents, work }) => (agents.length > 0 ? work : []));
    const index = planned.findIndex((work) => this.#claimKeyOf(work) === key);
    const own = planned[index];
    if (own === undefined) return false;
    const ahead = planned.slice(0, index).filter((work) => competeFor(this.#scarce, work, own));
    return ahead.length > 0 && !this.limits.hasRoom(own, ahead);
  }

  outlookOf({ id, key, nodes, profile }: ClaimCandidate): RunOutlook {
    const slot = this.#candidates.has(id) ? this.#slots.find(({ work }) => work.id === id) : undefined;
    const rank = slot?.rank ?? this.ranks.get(key) ?? Infinity;
    const pool = slot?.work.agents ?? this.loads.poolOf(this.context, profile, nodes);
    const first = this.#slots.find(
      ({ agents, waitWindow, rank: other, work }) =>
        other < rank &&
        (overlaps(pool, waitWindow && agents.length === 0 ? work.agents : agents) ||
          (agents.length > 0 && competeFor(this.#scarce, work, profile))),
    );
    const ahead = slot?.isDue === true ? undefined : this.#candidates.get(first?.work.id ?? '');
    if (slot === undefined || slot.agents.length === 0) return { ahead };
    // Give no estimate if other frameworks or roles use a planned agent, and the master does not know when it will be
    // free.
    const isUnknown = slot.agents.some(
      (agent) =>
        this.#withheld.on(agent.id) !== undefined &&
        this.#expected.has(agent.id) &&
        this.#expected.get(agent.id)?.at === undefined,
    );
    this.#overdrawnRank ??= this.#findOverdrawnRank();
    // An estimate to which another run yields stays visible, because it explains that run's wait.
    const isOverdrawn = slot.rank >= this.#overdrawnRank && !this.#slots.some(({ yieldsTo }) => yieldsTo === id);
    const estimatedStartAt = isUnknown || isOverdrawn ? undefined : estimateOf(slot);
    return { ahead, estimatedStartAt, plan: this.#describe(slot) };
  }

  /** Returns the rank of the first slot that counts on another role's guarantee without borrowing it, or Infinity. */
  #findOverdrawnRank(): number {
    const rest = this.loads.unguaranteedFor(this.context, this.role);
    for (const { agents, rank, start, work } of this.#slots) {
      if (agents.length === 0 || this.#candidates.get(work.id)?.profile.borrows) continue;
      const from = Math.max(start, this.context.now.unixMs);
      if (!rest.fits(work, from, from + work.durationMs)) return rank;
      rest.reserve(work, from, from + work.durationMs);
    }
    return Infinity;
  }

  #describe({ agents, work, yieldsTo }: Slot): PlannedStart {
    const timelines = agents.map((agent) => this.#timelineOf(agent));
    const lacking = SCALAR_NAMES.filter((name) =>
      timelines.some(({ freeNow }) => Math.max(0, freeNow[name]) < work.amounts[name]),
    );
    const now = this.context.now.unixMs;
    const sparesGpus = lacking.length === 0 && timelines.some((timeline) => !timeline.fits(work, now, now));
    return {
      hosts: agents.slice(0, MAX_NAMED_HOSTS).map(({ host }) => host),
      lacking,
      sparesGpus: sparesGpus || undefined,
      yieldsTo,
    };
  }
}
