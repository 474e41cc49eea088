/** The allocator's records of a claim and of its hold on each chosen agent. */

import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import { findAgentClientMismatch, isQuotaResource } from '../allocator/eligibility.js';
import type { AgentPredicate } from '../allocator/offer-constraints.js';
import { Quantities } from '../allocator/quantities.js';
import { Resources } from '../resources/resources.js';
import { SetAside } from '../set-aside.js';
import type { Tenant } from '../sharing/tenant.js';
import { HOLD_TIMEOUT } from '../timing.js';
import { Piece } from './piece.js';
import type { ClaimBlocker, ClaimRequest, ClaimStatus } from './types.js';

/** The number of pieces on each chosen agent. */
export type ClaimPlacement = ReadonlyMap<AgentState, number>;

/** A claim's position in the order of fair sharing. */
export interface ClaimRank {
  readonly isGuaranteed: boolean;
  /** The weighted shares in use, from the top-level role down to the framework. */
  readonly shares: readonly number[];
}

export class Claim {
  readonly piece: Piece;
  readonly holds = new Map<AgentState, Hold>();
  constraints: AgentPredicate | undefined;
  rank: ClaimRank = { isGuaranteed: false, shares: [] };
  blocker: ClaimBlocker | undefined;
  /** The quota that the pieces on the chosen agents will consume. */
  quotaDemand = Resources.empty;
  /** The quota resources of all long-running tasks. They are summed only while other roles have unused guarantees. */
  longRunning = new Quantities();
  /** The number of pieces that were launched and that `request.count` still includes. */
  launched = 0;
  launchedAtMs = 0;
  /** The number of pieces that fair sharing allowed at the last review, less those that were launched since. */
  fairPieces = Number.POSITIVE_INFINITY;
  /** Whether the framework has launched on a backfill offer while it waited for the next pieces. */
  isBackfilled = false;
  /** The time of the last search for agents. Undefined if the claim is new or has lost an agent. */
  reviewedAtMs: number | undefined;
  /**
   * The time since which every review has found free resources for the whole gang. Undefined if the last review did
   * not.
   */
  freeSinceMs: number | undefined;
  /** Whether the claim is served above the fair share, as its tenant's extra task. */
  isExtra = false;
  /** Increases with each change that invalidates a search in progress. */
  revision = 0;
  /** The start and the timeout of the current attempt to wait for tasks with no known end. */
  holdingSinceMs: number | undefined;
  timeoutMs = HOLD_TIMEOUT.firstMs;
  /** The start of the first attempt, and the `revision` at which the awaited tasks were last read. */
  firstHeldAtMs: number | undefined;
  awaitedAtRevision: number | undefined;
  /** The agents on which tasks with no known end have outlasted the timeout, and when that was last seen. */
  readonly overdueAgents = new Map<AgentState, number>();

  constructor(
    readonly client: FrameworkRoleClient,
    readonly tenant: Tenant,
    public request: ClaimRequest,
    /** The order of arrival. An older claim has a lower number. */
    public sequence: number,
    /** The time of that arrival. A claim that asks for more after a launch arrives again. */
    public arrivedAtMs: number,
  ) {
    this.piece = new Piece(request.piece, client);
  }

  get position(): number {
    return this.request.position ?? 0;
  }

  /** Whether the claim's hold timeout was raised, because tasks outlasted an earlier attempt. */
  get isExtended(): boolean {
    return this.timeoutMs > HOLD_TIMEOUT.firstMs;
  }

  get remaining(): number {
    return this.request.count - this.launched;
  }

  /** The number of remaining pieces that get agents now. Admission decides whether the first one does. */
  get piecesToPlace(): number {
    return Math.min(this.remaining, Math.max(1, this.fairPieces, this.pinned));
  }

  /** Whether the claim has nothing more to be offered. A gang is launched with one ACCEPT for each agent. */
  get isLaunched(): boolean {
    return this.request.together ? this.launched > 0 : this.remaining <= 0;
  }

  /** Whether each of `piecesToPlace` has an agent. */
  get isPlaced(): boolean {
    let pieces = 0;
    for (const hold of this.holds.values()) pieces += hold.pieces;
    return pieces === this.piecesToPlace;
  }

  /** The number of pieces that a preemption plan has fixed. */
  get pinned(): number {
    let pieces = 0;
    for (const hold of this.holds.values()) pieces += hold.pinned;
    return pieces;
  }

  get isPaused(): boolean {
    return this.overdueAgents.size > 0 && !this.hasHold((hold) => !hold.isPaused);
  }

  hasHold(predicate: (hold: Hold) => boolean): boolean {
    for (const hold of this.holds.values()) if (predicate(hold)) return true;
    return false;
  }

  /** Whether the agent is eligible, regardless of its resources and of other claims. */
  accepts(agent: AgentState): boolean {
    return (
      agent.active &&
      agent.whitelisted &&
      !agent.overcommitted &&
      this.request.excludedAgentIds?.has(agent.id) !== true &&
      findAgentClientMismatch(agent, this.client) === undefined &&
      this.constraints?.matches(agent.info) !== false
    );
  }

  /** Returns how many of the remaining pieces fit on the agent in addition to `used`, of which `freed` is released. */
  countFitting(agent: AgentState, used: Resources, freed?: Resources): number {
    const max = this.request.onePerAgent ? 1 : this.remaining;
    return Math.min(max, this.piece.countIn(this.piece.measure(agent.total, used, freed)));
  }

  status(): ClaimStatus {
    const { frameworkId, role } = this.request;
    const state = this.#state();
    const agents = Array.from(this.holds.values(), (hold) => ({
      agentId: hold.agent.id,
      pieces: hold.pieces,
      held: hold.secured,
      missing: this.piece.missing(hold.unused, hold.pieces),
      pinned: hold.pinned,
      ...(hold.taskShortfall === 0 && hold.shortfall > 0 && { isKept: true as const }),
    }));
    const blocker = state === 'blocked' ? this.blocker : undefined;
    return { frameworkId, role, state, blocker, isPaused: this.isPaused, remaining: this.remaining, agents };
  }

  #state(): ClaimStatus['state'] {
    if (this.isLaunched) return 'launched';
    if (this.holds.size === 0) return this.blocker === undefined ? 'pending' : 'blocked';
    return this.isPlaced && !this.hasHold((hold) => hold.shortfall > 0 || hold.lacksQuota) ? 'ready' : 'holding';
  }
}

export class Hold extends SetAside {
  pieces = 0;
  /** The number of `pieces` that a preemption plan has fixed here. */
  pinned = 0;
  /** Whether quota kept the last attempt from holding all the free resources that the pieces need. */
  lacksQuota = false;
  /** The number of ready pieces in the last offer. It is 0 for backfill. */
  offeredPieces = 0;
  /** The number of ready pieces in the offer that has just ended. A launch that follows uses them up. */
  acceptedPieces: number | undefined;
  /** The number of ready offers since the last launch, and the earliest time of the next one. */
  readyOffers = 0;
  retryAtMs = Number.NEGATIVE_INFINITY;
  /** The time since which outstanding offers have prevented a ready offer. */
  obstructedSinceMs: number | undefined;
  /** Whether the next pass checks for offers to other frameworks that must be rescinded. */
  checksOffers = true;
  /** The shortfall at the last pass. `progressAtMs` is the time at which it last decreased. */
  lastShortfall = Number.POSITIVE_INFINITY;
  /** Whether holding is paused: the agent remains assigned to the claim, but none of its resources are held. */
  isPaused = false;

  constructor(
    readonly claim: Claim,
    agent: AgentState,
    public progressAtMs: number,
  ) {
    super(agent, claim.client);
  }

  /**
   * Whether free reservations could replace held resources that consume quota. Admission assumes that they do, so the
   * claim might otherwise never fit its limit.
   */
  get canSaveQuota(): boolean {
    const preferred = this.claim.piece.take(this.held.add(this.agent.available), this.pieces, this.offer?.held);
    return !preferred.contains(this.held.filter(isQuotaResource));
  }

  get hasReadyOffer(): boolean {
    return this.offer !== undefined && this.offeredPieces > 0;
  }

  /** The amounts on the agent that no task uses, and that are not kept for a framework. */
  get unused(): readonly number[] {
    return this.claim.piece.measure(this.agent.total, this.agent.occupied);
  }

  /** Whether `amounts` covers one piece, or all pieces of this hold if they must start together. */
  isEnough(amounts: readonly number[]): boolean {
    return this.claim.piece.countIn(amounts) >= (this.claim.request.together ? this.pieces : 1);
  }

  /** The shortfall that tasks cause. Unlike `shortfall`, it ignores what is kept for frameworks. */
  get taskShortfall(): number {
    const { piece } = this.claim;
    return piece.shortfall(piece.measure(this.agent.total, this.agent.allocated), this.pieces);
  }

  get shortfall(): number {
    return this.claim.piece.shortfall(this.unused, this.pieces);
  }
}

export function hasSamePieces(a: ClaimRequest, b: ClaimRequest): boolean {
  return (
    a.piece.equals(b.piece) && a.together === b.together && a.borrows === b.borrows && a.onePerAgent === b.onePerAgent
  );
}
