/**
 * Chooses the agents of one claim. The caller presents agents one at a time, so a search can be sliced. It keeps only
 * the best position for each piece, which takes O(agents * log(pieces)). Read-only.
 */
import { Heap } from '../../base/heap.js';
import type { AgentState } from '../allocator/allocator-state.js';
import { wins } from '../precedence.js';
import { Resources } from '../resources/resources.js';
import { BACKFILLED_STALLED_AFTER_MS, HOLD_TIMEOUT, STALLED_AFTER_MS } from '../timing.js';
import type { Claim, ClaimPlacement, Hold } from './claim.js';
import type { ClaimBlocker } from './types.js';

/**
 * A search estimates the waiting time of at most this many positions on busy agents. Further busy positions get an
 * infinite wait, and are compared by shortfall.
 */
const MAX_TIMED_POSITIONS = 1000;

/**
 * The kinds of positions for a piece, best first. Within a kind, the shorter expected wait wins, then the smaller
 * shortfall.
 */
const PREFERENCE = {
  pinned: 0,
  planned: 1,
  chosenAndFree: 2,
  free: 3,
  /** The piece fits now, but a claim that gives way holds the agent, or it has a maintenance window. */
  lastFree: 4,
  chosen: 5,
  busy: 6,
  stalled: 7,
  maintenance: 8,
  ofOtherClaim: 9,
  /** In the first attempt of a service, the piece needs the end of a task whose time limit is beyond that attempt. */
  distant: 10,
  /** Tasks that are not expected to end have outlasted an attempt here. */
  overdue: 11,
} as const;

interface Position {
  readonly agent: AgentState;
  readonly preference: number;
  readonly waitMs: number;
  readonly shortfall: number;
}

function isWorse(a: Position, b: Position): boolean {
  return (a.preference - b.preference || a.waitMs - b.waitMs || a.shortfall - b.shortfall) > 0;
}

class WorstFirst extends Heap<Position> {
  protected isBefore(a: Position, b: Position): boolean {
    return isWorse(a, b);
  }
}

export interface SearchContext {
  readonly holds: ReadonlyMap<AgentState, Hold>;
  readonly hasMaintenance: (agentId: string) => boolean;
  readonly nowMs: number;
}

export class AgentSearch {
  readonly #best = new WorstFirst();
  /** The number of pieces that fit on empty agents, and next to long-running tasks. Exact only if the search fails. */
  #fitEmpty = 0;
  #fitEventually = 0;
  #timedLeft: number;
  readonly #pieces: number;

  constructor(
    private readonly claim: Claim,
    private readonly context: SearchContext,
  ) {
    this.#pieces = claim.piecesToPlace;
    // A claim without a `position` ignores waiting times when it rates agents.
    this.#timedLeft = claim.request.position === undefined ? 0 : MAX_TIMED_POSITIONS;
  }

  consider(agent: AgentState): void {
    const { claim } = this;
    const hold = this.context.holds.get(agent);
    // Once all pieces have free agents, only an agent that the claim holds or prefers can be better.
    const isSettled = this.#best.size >= this.#pieces && (this.#best.first?.preference ?? Infinity) <= PREFERENCE.free;
    if (isSettled && hold === undefined && claim.request.preferredAgents?.has(agent.id) !== true) return;
    const unused = claim.piece.measure(agent.total, agent.occupied);
    if (!this.#improves(this.#position(agent, hold, unused, 1))) return;
    const fitEmpty = claim.countFitting(agent, Resources.empty);
    if (fitEmpty === 0 || !claim.accepts(agent)) return;
    const pinned = hold?.claim === claim ? hold.pinned : 0;
    const capacity = Math.max(pinned, claim.countFitting(agent, claim.request.longRunningOn(agent.id)));
    this.#fitEmpty += fitEmpty;
    this.#fitEventually += capacity;
    const isTaken = hold !== undefined && hold.claim !== claim;
    if (!wins(claim, hold)) return;
    for (let nth = 1; nth <= capacity; nth++) {
      const rated = this.#withWait(this.#position(agent, hold, unused, nth), nth);
      if (isTaken && rated.preference === PREFERENCE.overdue) return;
      const position = this.#isDistant(rated, nth) ? { ...rated, preference: PREFERENCE.distant } : rated;
      if (!this.#improves(position)) return;
      this.#best.push(position);
      if (this.#best.size > this.#pieces) this.#best.pop();
    }
  }

  /** Ends the search. Returns agents for all pieces, or the reason why there are too few. */
  finish(): ClaimPlacement | ClaimBlocker {
    if (this.#best.size < this.#pieces) {
      if (this.#fitEmpty < this.#pieces) return 'TOO_LARGE';
      return this.#fitEventually < this.#pieces ? 'LONG_RUNNING' : 'OTHER_CLAIMS';
    }
    const { claim } = this;
    const staysPaused = claim.request.together && this.#best.first?.preference === PREFERENCE.overdue;
    const placement = new Map<AgentState, number>();
    for (let next = this.#best.pop(); next !== undefined; next = this.#best.pop())
      placement.set(next.agent, (placement.get(next.agent) ?? 0) + 1);
    const isOwnOrFree = (agent: AgentState) => (this.context.holds.get(agent)?.claim ?? claim) === claim;
    if (!staysPaused || [...placement.keys()].every(isOwnOrFree)) return placement;
    // A gang takes no agent from another claim unless it would then hold resources.
    return claim.isPlaced ? new Map(Array.from(claim.holds, ([agent, { pieces }]) => [agent, pieces])) : 'OTHER_CLAIMS';
  }

  #improves(position: Position): boolean {
    const worst = this.#best.first;
    return worst === undefined || this.#best.size < this.#pieces || isWorse(worst, position);
  }

  /**
   * Adds the time until the `nth` piece is free. This reads the agent's tasks, so it is done only for a limited number
   * of busy agents.
   */
  #withWait(position: Position, nth: number): Position {
    const { agent, preference } = position;
    if (preference !== PREFERENCE.busy || this.#timedLeft-- <= 0) return position;
    const uses = this.claim.request.usesOn(agent.id, this.context.nowMs).filter(({ leftMs }) => leftMs < Infinity);
    let freed = Resources.empty;
    for (const { leftMs, resources } of uses.sort((a, b) => a.leftMs - b.leftMs)) {
      freed = freed.add(resources);
      if (this.claim.countFitting(agent, agent.allocated, freed) >= nth)
        return { ...position, waitMs: Math.abs(leftMs) };
    }
    return { ...position, waitMs: Number.POSITIVE_INFINITY };
  }

  /** A service does not wait for a distant time limit until it has tried the tasks that may end sooner. */
  #isDistant({ agent, preference, shortfall }: Position, nth: number): boolean {
    const { claim } = this;
    const { nowMs } = this.context;
    const isFirstAttempt = claim.request.isLongRunning === true && nowMs - claim.arrivedAtMs < HOLD_TIMEOUT.firstMs;
    const isFixed = preference === PREFERENCE.pinned || preference === PREFERENCE.overdue;
    if (!isFirstAttempt || shortfall === 0 || isFixed || this.#timedLeft-- <= 0) return false;
    const sooner = claim.request
      .usesOn(agent.id, nowMs)
      .filter(({ leftMs }) => leftMs < HOLD_TIMEOUT.firstMs || leftMs === Infinity);
    return claim.countFitting(agent, agent.allocated, Resources.sum(sooner.map(({ resources }) => resources))) < nth;
  }

  /**
   * Rates the agent for its `nth` piece without reading its tasks. `waitMs` is a lower bound, which `#withWait`
   * refines.
   */
  #position(agent: AgentState, hold: Hold | undefined, unused: readonly number[], nth: number): Position {
    const shortfall = this.claim.piece.shortfall(unused, nth);
    const preference = this.#preference(agent, hold, nth, shortfall === 0);
    const isUntimed = preference === PREFERENCE.busy && this.#timedLeft <= 0;
    return { agent, shortfall, preference, waitMs: isUntimed ? Number.POSITIVE_INFINITY : 0 };
  }

  #preference(agent: AgentState, hold: Hold | undefined, nth: number, isFree: boolean): number {
    const { overdueAgents, request } = this.claim;
    const isPlanned = nth <= (request.preferredAgents?.get(agent.id) ?? 0) && !overdueAgents.has(agent);
    const isOverdue = !isFree && overdueAgents.has(agent);
    if (hold !== undefined && hold.claim !== this.claim) {
      if (isOverdue) return PREFERENCE.overdue;
      // Nothing is preempted for a piece that fits here, so a guaranteed service must not wait on another agent.
      if (isFree && request.isLongRunning === true && this.claim.rank.isGuaranteed && !isPlanned)
        return PREFERENCE.lastFree;
      if (hold.claim.client !== this.claim.client || !(isPlanned || isFree)) return PREFERENCE.ofOtherClaim;
      return isPlanned ? PREFERENCE.planned : PREFERENCE.lastFree;
    }
    if (nth <= (hold?.pinned ?? 0)) return PREFERENCE.pinned;
    if (isPlanned) return PREFERENCE.planned;
    if (isOverdue) return PREFERENCE.overdue;
    // A framework that plans, and so sets `position`, excludes the agents whose maintenance is too near.
    if (this.context.hasMaintenance(agent.id))
      return isFree && request.position !== undefined ? PREFERENCE.lastFree : PREFERENCE.maintenance;
    const isChosen = nth <= (hold?.pieces ?? 0);
    if (isFree) return isChosen ? PREFERENCE.chosenAndFree : PREFERENCE.free;
    const stalledAfterMs = this.claim.isBackfilled ? BACKFILLED_STALLED_AFTER_MS : STALLED_AFTER_MS;
    if (hold !== undefined && this.context.nowMs - hold.progressAtMs >= stalledAfterMs) return PREFERENCE.stalled;
    return isChosen ? PREFERENCE.chosen : PREFERENCE.busy;
  }
}
