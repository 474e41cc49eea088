/** Gives waiting work its agents and start times, by the rules of DESIGN.md. Pure; times are Unix ms. */
import { getOrInsert } from '../../../base/get-or-insert.js';
import { groupBy } from '../../../base/group-by.js';
import { shallowMerge } from '../../../base/merged.js';
import { HOLD_TIMEOUT } from '../../../offers/timing.js';
import { SCALAR_NAMES } from '../capacity.js';
import { isAgentLeaving } from '../open-offer.js';
import type { ScalarMilliAmounts } from '../resource-profile.js';
import type { SchedulerAgent } from '../scheduler-agent.js';
import { DRIFT_MS, LAUNCH_MS, MAX_ATTEMPTS, SWEEP_AGENTS, SWEEP_COST, UNLIMITED_MS } from '../scheduling-policy.js';
import { competeFor, type RoleLimits } from './role-limits.js';
import { covers, isKnownTime, type Load, type Timeline } from './timeline.js';

/** One task, or one gang. */
export interface Work extends Load {
  /** The id of the run or app. The tasks of an array share it. */
  readonly id: string;
  readonly priority: number;
  readonly nodes: number;
  readonly durationMs: number;
  /** The eligible agents. Equal lists should be the same object. */
  readonly agents: readonly SchedulerAgent[];
  /** The agents that the master holds for this work's claim, by id. */
  readonly claimed?: ReadonlyMap<string, unknown> | undefined;
  /** See `TaskTemplate.uninterruptedMs`. */
  readonly uninterruptedMs?: number | undefined;
  /** True for a placeholder for the work beyond the planning depth. It gets no agents or start time. */
  readonly isBeyondDepth?: boolean | undefined;
  /** The places that are kept for this app's waiting instances. The timelines count them as permanent uses. */
  readonly vacancies?: readonly Vacancy[] | undefined;
}

export interface Vacancy extends Load {
  readonly agentId: string;
  /** False if the predecessor ran in another role. */
  readonly usesQuota: boolean;
}

/** A period in which a slot holds agents while it waits for tasks without a time limit to end. */
interface WaitWindow {
  readonly since: number;
  readonly until: number;
  /**
   * Set after an earlier window has expired. Tasks without a time limit that were launched before this time are assumed
   * to keep running, so the work must fit next to them.
   */
  readonly cutoff?: number | undefined;
}

/** The progress of a search in a pool of more than `SWEEP_AGENTS`. */
interface Sweep {
  /** The agents that the last search examined. */
  readonly examined: readonly SchedulerAgent[];
  /** For a gang, the agents seen so far that have room soonest. They may be too few for a slot yet. */
  readonly soonest: readonly SchedulerAgent[];
  /** The number of agents that no plan has examined for this work yet. */
  readonly left: number;
}

export interface Slot {
  readonly work: Work;
  /** The index of the work in queue order. */
  readonly rank: number;
  /** Empty, with an infinite start, if there is no place for the work. */
  readonly agents: readonly SchedulerAgent[];
  readonly start: number;
  readonly isDue: boolean;
  /** For a gang with an unknown start, the time until which tasks with time limits block one of its agents. */
  readonly notBefore?: number | undefined;
  /**
   * The latest start that later plans may give the work, with a tolerance of `DRIFT_MS`. `matchPrevious` can revoke it.
   */
  readonly promise?: number | undefined;
  /** The id of a later run in the queue whose promised start keeps this work from starting earlier. */
  readonly yieldsTo?: string | undefined;
  readonly waitWindow?: WaitWindow | undefined;
  readonly sweep?: Sweep | undefined;
}

interface PlanInput {
  readonly now: number;
  /** The number of earlier plans, which selects the part of a large pool that is examined. */
  readonly round?: number;
  /** The waiting work, in queue order. */
  readonly work: readonly Work[];
  /** The last plan, without the slots that have launched. */
  readonly previous: readonly Slot[];
  /** The offered resources, by agent id. */
  readonly offered: ReadonlyMap<string, ScalarMilliAmounts>;
  readonly limits: RoleLimits;
  /**
   * False if unplanned work may delay slots. The plan then makes no new promises of start times, and moves none
   * earlier.
   */
  readonly mayPromise: boolean;
  /** Returns a new timeline with the agent's tasks. */
  timelineOf(agent: SchedulerAgent): Timeline;
}

type Place = Pick<Slot, 'agents' | 'notBefore' | 'start' | 'sweep' | 'waitWindow'>;

/** Whether two work items can delay each other through a quota limit, even on different agents. */
type SharesLimit = (a: Work, b: Work) => boolean;

interface Lane {
  readonly agent: SchedulerAgent;
  readonly timeline: Timeline;
  /** The earliest start on this agent that the current search has found. */
  start: number;
}

/** A vacancy has no lane if the app cannot use its agent. */
type FreedVacancy = Vacancy & { readonly lane: Lane | undefined };

const NOWHERE: Place = { agents: [], start: Infinity };

/**
 * Returns a slot for each work item, and the planning cost: the number of examined agents, summed over all items and
 * attempts.
 */
export function planWork(input: PlanInput): { readonly slots: readonly Slot[]; readonly cost: number } {
  const scarce = input.limits.listScarce(input.work);
  const sharesLimit: SharesLimit = (a, b) => competeFor(scarce, a, b);
  const before = matchPrevious(input, sharesLimit);
  const kept = new Set<Slot | undefined>();
  let ideal: readonly Slot[] | undefined;
  for (let attempt = 1; ; attempt++) {
    const slots = new Attempt(input).run(before, kept);
    ideal ??= slots;
    const broken = slots.filter(({ rank, start }) => !kept.has(before[rank]) && isLate(start, before[rank], input.now));
    if (broken.length === 0) {
      const cost =
        attempt * slots.reduce((sum, slot) => sum + examinedFor(slot).length * (slot.sweep ? SWEEP_COST : 1), 0);
      return {
        slots: withPromises(
          withYields(slots, ideal, (rank) => kept.has(before[rank]), sharesLimit),
          before,
          input,
          sharesLimit,
        ),
        cost,
      };
    }
    for (const { rank } of attempt < MAX_ATTEMPTS ? broken : slots)
      if (before[rank]?.promise !== undefined) kept.add(before[rank]);
  }
}

/** Returns the agents among which the slot was chosen. */
export function examinedFor({ sweep, work }: Slot): Work['agents'] {
  return sweep?.examined ?? (work.agents.length > SWEEP_AGENTS ? [] : work.agents);
}

/** Returns by when the slot's task will be running, if that is known. */
export function estimateOf({ promise }: Slot): number | undefined {
  return promise === undefined ? undefined : Math.ceil(promise + DRIFT_MS + LAUNCH_MS);
}

/** Orders the free resources of agents for packing: the fewest GPUs first, then the fewest CPUs. */
export function compareFullness(a: ScalarMilliAmounts, b: ScalarMilliAmounts): number {
  return a.gpus - b.gpus || a.cpus - b.cpus || a.mem - b.mem;
}

export function hasGpus(agent: SchedulerAgent | undefined): boolean {
  return (agent?.total?.gpus ?? 0) > 0;
}

function isLate(start: number, before: Slot | undefined, now: number): boolean {
  return start > Math.max(now, (before?.promise ?? Infinity) + DRIFT_MS);
}

/**
 * Returns the previous slot of each work item. The slot loses its promise if the work's priority or duration changed,
 * one of the slot's agents is no longer eligible, or the work is beyond the planning depth. It also loses it if new or
 * invalidated work ahead competes for its agents or quota.
 */
function matchPrevious({ previous, work: all }: PlanInput, sharesLimit: SharesLimit): readonly (Slot | undefined)[] {
  const byId = new Map(
    Array.from(
      groupBy(previous, ({ work }) => work.id),
      ([id, slots]) => [id, [...slots]],
    ),
  );
  const contested = new Rivals(sharesLimit);
  return all.map((work) => {
    const slot = byId.get(work.id)?.shift();
    const agents = findIn(work.agents, idsOf(slot?.agents));
    const isSame =
      slot?.work.priority === work.priority &&
      slot.work.durationMs === work.durationMs &&
      agents.length === slot.agents.length;
    const isValid = isSame && work.isBeyondDepth !== true && !contested.mayDelay(work, agents);
    if (!isValid) contested.add(work);
    return slot && shallowMerge(slot, { agents, promise: isValid ? slot.promise : undefined });
  });
}

function withYields(
  slots: readonly Slot[],
  ideal: readonly Slot[],
  isKept: (rank: number) => boolean,
  sharesLimit: SharesLimit,
): readonly Slot[] {
  const kept = slots.filter(({ rank }) => isKept(rank));
  return slots.map((slot) => {
    if (slot.isDue || slot.start === ideal[slot.rank]?.start) return slot;
    const other = kept.find(
      ({ agents, rank, work }) =>
        rank > slot.rank &&
        work.id !== slot.work.id &&
        (overlaps(slot.work.agents, agents) || sharesLimit(slot.work, work)),
    );
    return shallowMerge(slot, { yieldsTo: other?.work.id });
  });
}

/**
 * Adds promised start times to the slots. An existing promise may move earlier, but not before the end of competing
 * work ahead in the queue, so that later plans can still run that work first.
 */
function withPromises(
  slots: readonly Slot[],
  before: readonly (Slot | undefined)[],
  { mayPromise, now }: PlanInput,
  sharesLimit: SharesLimit,
): readonly Slot[] {
  const uncertain = new Rivals(sharesLimit);
  return slots.map((slot) => {
    const { agents, isDue, rank, start, work } = slot;
    const old = isLate(start, before[rank], now) ? undefined : before[rank]?.promise;
    const isCertain = old !== undefined || (mayPromise && (isDue || !uncertain.mayDelay(work, agents)));
    if (!isCertain || !isKnownTime(start, now)) {
      if (agents.length > 0 || work.isBeyondDepth === true || slot.waitWindow !== undefined) uncertain.add(work);
      return slot;
    }
    let promise = mayPromise ? start : (old ?? start);
    for (const ahead of slots.slice(0, rank)) {
      const end = ahead.start + ahead.work.durationMs;
      const mayGoFirst = old !== undefined || (ahead.start > start && !isDue);
      if (!mayGoFirst || end <= promise || !isKnownTime(end, now)) continue;
      if (overlaps(ahead.work.agents, agents) || sharesLimit(ahead.work, work)) promise = end;
    }
    return shallowMerge(slot, { promise: Math.max(now - DRIFT_MS, Math.min(promise, old ?? promise)) });
  });
}

/** A set of work, for testing whether other work competes with it for agents or quota. */
class Rivals {
  readonly #pools = new Set<Work['agents']>();
  readonly #limited: Work[] = [];

  constructor(private readonly sharesLimit: SharesLimit) {}

  add(work: Work): void {
    this.#pools.add(work.agents);
    if (this.sharesLimit(work, work)) this.#limited.push(work);
  }

  mayDelay(work: Work, agents: Work['agents']): boolean {
    return (
      [...this.#pools].some((pool) => overlaps(pool, agents)) ||
      this.#limited.some((one) => this.sharesLimit(one, work))
    );
  }
}

const indexes = new WeakMap<Work['agents'], ReadonlyMap<string, number>>();

/** Returns the position of each agent in the pool, by id. */
function positionsIn(pool: Work['agents']): ReadonlyMap<string, number> {
  return getOrInsert(indexes, pool, () => pool.reduce((all, { id }, i) => all.set(id, i), new Map<string, number>()));
}

function idsOf(agents: Work['agents'] = []): readonly string[] {
  return agents.map(({ id }) => id);
}

function findIn(pool: Work['agents'], ids: Iterable<string>, max = Infinity): SchedulerAgent[] {
  const found: SchedulerAgent[] = [];
  let positions: ReadonlyMap<string, number> | undefined;
  for (const id of ids) {
    positions ??= positionsIn(pool);
    const agent = pool[positions.get(id) ?? pool.length];
    if (agent !== undefined && found.push(agent) === max) break;
  }
  return found;
}

/** Returns the pool's agents that have these ids, in the pool's order, without scanning the pool. */
export function selectFrom(pool: Work['agents'], ids: Iterable<string>): Work['agents'] {
  const positions = Array.from(new Set(ids), (id) => positionsIn(pool).get(id) ?? pool.length);
  return positions.sort((a, b) => a - b).flatMap((position) => pool[position] ?? []);
}

export function overlaps(pool: Work['agents'], agents: Work['agents']): boolean {
  const index = positionsIn(pool);
  return agents.some(({ id }) => index.has(id));
}

/** One planning attempt, which assigns slots in queue order. */
class Attempt {
  readonly #lanes = new Map<SchedulerAgent, Lane>();
  readonly #pools = new Map<Work['agents'], readonly Lane[]>();
  readonly #limits: RoleLimits;

  constructor(private readonly input: PlanInput) {
    this.#limits = input.limits.copy();
  }

  /** Returns a slot for each work item. The `kept` slots of `before` stay reserved until their work has its turn. */
  run(before: readonly (Slot | undefined)[], kept: ReadonlySet<Slot | undefined>): readonly Slot[] {
    const { now } = this.input;
    for (const slot of kept) if (slot !== undefined) this.#reserve(slot.work, slot, 1);
    let free: FreedVacancy[] = [];
    return this.input.work.map((work, rank, all) => {
      // An app's vacancies are free only while its own instances, which are adjacent in the queue, are placed.
      if (work.id !== all[rank - 1]?.id) free = this.#freeVacancies(work);
      const old = before[rank];
      const isKept = old !== undefined && kept.has(old);
      if (isKept) this.#reserve(old.work, old, -1);
      let place = work.isBeyondDepth === true ? NOWHERE : this.#sweep(work, old);
      const { sweep } = place;
      if (isKept && place.start > Math.max(now, old.start) && this.#fitsFrom(old, old.start + LAUNCH_MS)) place = old;
      const isDue = place.start <= now && (place !== old || this.#fitsFrom(old, now));
      this.#reserve(work, place, 1);
      const { agents, notBefore, start, waitWindow } = place;
      const filled = free.findIndex(({ agentId }) => agentId === agents[0]?.id);
      if (filled >= 0) this.#reserveVacancies(free.splice(filled, 1), start, 1);
      if (work.id !== all[rank + 1]?.id) this.#reserveVacancies(free, Infinity, 1);
      return { work, rank, agents, start, notBefore, waitWindow, isDue, sweep };
    });
  }

  #freeVacancies({ agents, vacancies = [] }: Work): FreedVacancy[] {
    const freed = vacancies.map((one) => ({ ...one, lane: this.#lanesOf(findIn(agents, [one.agentId]))[0] }));
    this.#reserveVacancies(freed, Infinity, -1);
    return freed;
  }

  #reserveVacancies(vacancies: readonly FreedVacancy[], end: number, count: number): void {
    const { now } = this.input;
    for (const { amounts, lane, usesQuota } of vacancies) {
      lane?.timeline.reserve({ amounts }, now, end, count);
      if (usesQuota) this.#limits.reserve({ amounts, nodes: 1 }, now, end, count);
    }
  }

  /** Whether the agent still accepts the work at `start`. An unknown start may come at once, so it counts as now. */
  #mayStart({ uninterruptedMs }: Work, agent: SchedulerAgent, start: number): boolean {
    const { now } = this.input;
    return !isAgentLeaving(agent, isKnownTime(start, now) ? start : now, uninterruptedMs);
  }

  #fitsFrom({ agents, start, work }: Slot, from: number): boolean {
    const fits = ({ agent, timeline }: Lane) =>
      this.#mayStart(work, agent, start) && timeline.fits(work, from, start + work.durationMs);
    return (
      from >= this.input.now &&
      this.#lanesOf(agents).every(fits) &&
      this.#limits.fits(work, from, start + work.durationMs)
    );
  }

  #reserve(work: Work, { agents, notBefore, start }: Place, count: number): void {
    for (const { timeline } of this.#lanesOf(agents))
      timeline.reserve(work, start, start + work.durationMs, count, notBefore);
    if (agents.length > 0) this.#limits.reserve(work, start, start + work.durationMs, count);
  }

  /**
   * Places the work. Of a large pool, it examines the agents that are planned, claimed or offered, and the next part of
   * the others. The previous slot is therefore always a candidate, and a start only improves as the sweep continues.
   */
  #sweep(work: Work, old: Slot | undefined): Place {
    const { now, offered, previous, round = 0 } = this.input;
    const { agents: pool, claimed, durationMs, nodes } = work;
    if (pool.length <= SWEEP_AGENTS) return this.#place(work, this.#lanesOf(pool), old?.waitWindow);
    const size = Math.max(SWEEP_AGENTS, 2 * nodes);
    const agents = new Set([
      ...findIn(pool, [...idsOf(old?.agents), ...(claimed?.keys() ?? [])]),
      ...findIn(pool, offered.keys(), size),
    ]);
    // A due slot does not follow the sweep, because it waits for the offers of its agents.
    const due = old?.isDue && old.sweep ? this.#search(work, this.#lanesOf([...agents]), now) : NOWHERE;
    if (due !== NOWHERE) {
      const examined = [...new Set([...due.agents, ...(old?.sweep?.examined ?? [])])].slice(0, 2 * size);
      return { ...due, sweep: { examined, soonest: [], left: pool.length } };
    }
    const known = [...(old?.sweep?.soonest ?? []), ...previous.flatMap((slot) => slot.agents)];
    const first = (round * size) % pool.length;
    const next = [...pool.slice(first, first + size), ...pool.slice(0, Math.max(0, first + size - pool.length))];
    const examined = [...new Set([...agents, ...findIn(pool, idsOf(known)), ...next])];
    const lanes = this.#lanesOf(examined);
    const soonest = (nodes === 1 ? [] : lanes)
      .map(({ agent, timeline }) => ({ agent, start: timeline.earliest(work, durationMs, now, Infinity) }))
      .filter(({ agent, start }) => start < Infinity && this.#mayStart(work, agent, start))
      .sort((a, b) => a.start - b.start)
      .slice(0, nodes)
      .map(({ agent }) => agent);
    const left = Math.max(0, (old?.sweep?.left ?? pool.length) - size);
    return { ...this.#place(work, lanes, old?.waitWindow), sweep: { examined, soonest, left } };
  }

  #place(work: Work, lanes: readonly Lane[], waitWindow: WaitWindow | undefined): Place {
    const { now } = this.input;
    const known = this.#search(work, lanes, now + UNLIMITED_MS / 2);
    if (known !== NOWHERE) return known;
    const isOver = waitWindow !== undefined && now >= waitWindow.until;
    const cutoff = isOver ? waitWindow.until : waitWindow?.cutoff;
    const chosen = this.#chooseUnknown(work, lanes, cutoff);
    const place = this.#search(work, chosen, Infinity);
    const notBefore =
      chosen.length > 1 ? Math.max(...chosen.map(({ timeline }) => timeline.soonestFor(work, now))) : undefined;
    if (place === NOWHERE || (waitWindow !== undefined && !isOver))
      return shallowMerge(place, { notBefore, waitWindow });
    const since = waitWindow?.since ?? now;
    const lastsMs = Math.min(HOLD_TIMEOUT.maxMs, Math.max(HOLD_TIMEOUT.firstMs, 2 * (now - since)));
    return shallowMerge(place, { notBefore, waitWindow: { since, until: now + lastsMs, cutoff } });
  }

  /**
   * Chooses the agents for work whose start time is unknown. Prefers agents with the fewest slots to wait for, then
   * claimed agents, then those with the smallest shortfall of resources.
   */
  #chooseUnknown(work: Work, lanes: readonly Lane[], cutoff: number | undefined): readonly Lane[] {
    const { now } = this.input;
    const { amounts, claimed, durationMs, nodes } = work;
    if (cutoff !== undefined && !this.#limits.fitsBesideOlder(work, cutoff)) return [];
    const rated: { lane: Lane; cost: number }[] = [];
    for (const lane of lanes) {
      const { agent, timeline } = lane;
      const isClaimed = claimed?.has(agent.id) === true;
      if (cutoff !== undefined && !isClaimed && !timeline.fitsBesideOlder(work, cutoff)) continue;
      const start = timeline.earliest(work, durationMs, now, Infinity);
      if (!this.#mayStart(work, agent, start)) continue;
      const turns = Math.round((start - now) / UNLIMITED_MS);
      let cost = 100 * Math.max(1, turns) + (isClaimed ? 0 : 10 + 10 * Math.min(1, turns));
      for (const name of SCALAR_NAMES)
        if (amounts[name] > 0) cost += Math.max(0, 1 - timeline.freeNow[name] / amounts[name]);
      if (cost < (nodes === 1 ? (rated.at(-1)?.cost ?? Infinity) : Infinity)) rated.push({ lane, cost });
    }
    return rated
      .sort((a, b) => a.cost - b.cost)
      .slice(0, nodes)
      .map(({ lane }) => lane);
  }

  /** Finds the first time that both the limits and the agents allow. */
  #search(work: Work, lanes: readonly Lane[], horizon: number): Place {
    const allowedFrom = (at: number) => this.#limits.earliest(work, work.durationMs, at, horizon);
    for (let from = allowedFrom(this.input.now); from < Infinity;) {
      const place = this.#searchAgents(work, lanes, from, horizon);
      if (place === NOWHERE) break;
      if (place.start > from) from = allowedFrom(place.start);
      if (place.start === from) return place;
    }
    return NOWHERE;
  }

  /** Finds the first time at which the work fits on enough of the lanes at once. */
  #searchAgents(work: Work, lanes: readonly Lane[], first: number, horizon: number): Place {
    const { now } = this.input;
    const { durationMs, nodes } = work;
    for (let from = first, latest = horizon; from < Infinity;) {
      const found: Lane[] = [];
      for (const lane of lanes) {
        if (from === first || lane.start < from) lane.start = lane.timeline.earliest(work, durationMs, from, latest);
        if (lane.start === Infinity || !this.#mayStart(work, lane.agent, lane.start)) continue;
        found.push(lane);
        if (nodes === 1) latest = lane.start;
      }
      const start = Float64Array.from(found.map((lane) => lane.start)).sort()[nodes - 1] ?? Infinity;
      const ready = found.filter((lane) => lane.start === start);
      if (ready.length >= nodes) return { start, agents: this.#pack(work, ready, start === now) };
      from = start;
    }
    return NOWHERE;
  }

  #pack({ amounts, nodes }: Work, lanes: Lane[], isDue: boolean): readonly SchedulerAgent[] {
    const costOf = ({ agent }: Lane) => {
      const offered = isDue ? this.input.offered.get(agent.id) : undefined;
      return (offered !== undefined && covers(offered, amounts) ? 0 : 2) + Number(hasGpus(agent));
    };
    const compare = (a: Lane, b: Lane) =>
      costOf(a) - costOf(b) || compareFullness(a.timeline.freeNow, b.timeline.freeNow);
    const best =
      nodes === 1 ? [lanes.reduce((a, b) => (compare(a, b) <= 0 ? a : b))] : lanes.sort(compare).slice(0, nodes);
    return best.map(({ agent }) => agent);
  }

  #lanesOf(agents: Work['agents']): readonly Lane[] {
    const lanes =
      this.#pools.get(agents) ??
      agents.map((agent) => {
        return getOrInsert(this.#lanes, agent, () => ({
          agent,
          timeline: this.input.timelineOf(agent),
          start: Infinity,
        }));
      });
    this.#pools.set(agents, lanes);
    return lanes;
  }
}
