/**
 * The allocator's claims. Calls and events only record what has changed. A pass at the start of each allocation run
 * then chooses agents, holds what is free and makes the claimants' offers.
 *
 * Invariants: an agent has at most one hold, and no slice of a run starts before the changed holds have been filled.
 */

import { assert } from '../../base/assert.js';
import type { AgentState, FrameworkRoleClient, RoleNode } from '../allocator/allocator-state.js';
import type { Ledger } from '../allocator/ledger.js';
import type { MinAllocatable } from '../allocator/min-allocatable.js';
import { compileConstraintGroups } from '../allocator/offer-constraints.js';
import { compareClaims, wins } from '../precedence.js';
import { Resources } from '../resources/resources.js';
import type { SetAsideLedger } from '../set-aside.js';
import type { Tenants } from '../sharing/tenant.js';
import { RECLAIM_AFTER_MS, UNWANTED_AFTER_MS } from '../timing.js';
import {
  countFairPieces,
  countReplaceable,
  findAdmissionBlocker,
  fitsQuota,
  headroomOfOthers,
  isRoleWithinShare,
  listLimitedResources,
  mayExceedShare,
  quotaDemand,
  rankClaim,
  spareHeadroom,
  spareOrdinary,
  sumLongRunning,
} from './admission.js';
import { AgentSearch } from './agent-search.js';
import { updatePauses } from './awaited-tasks.js';
import { Claim, type ClaimPlacement, Hold, hasSamePieces } from './claim.js';
import { Holding } from './holding.js';
import type { AllocatorClaims, ClaimBlocker, ClaimKey, ClaimRequest, ClaimStatus } from './types.js';

/** The token bucket that limits how many agents all searches together examine. */
const SEARCH_RATE = { agentsPerMs: 50, burst: 100_000 };

/** The approximate costs of rating an agent and of serving a hold, in the agent-client pairs of a run's budget. */
const AGENT_COST = 8;
const HOLD_COST = 200;

/** Work that can be sliced. It yields the cost of each step. */
type Work = Generator<number, void>;

export class ClaimTable implements AllocatorClaims {
  readonly #claims = new Set<Claim>();
  readonly #byClient = new WeakMap<FrameworkRoleClient, Map<number, Claim>>();
  readonly #holds = new Map<AgentState, Hold>();
  readonly #holding: Holding;
  /** The claims that need a search for agents, and those that need to be served. */
  readonly #toReview = new Set<Claim>();
  readonly #toServe = new Set<Claim>();
  readonly #revived = new WeakSet<Claim>();
  readonly #toFill = new Set<Hold>();
  /** The agents on which tasks have released resources since the last pass. */
  readonly #grown = new Set<AgentState>();
  #pass: Work | undefined;
  #searchTokens = SEARCH_RATE.burst;
  #sequence = 0;
  #nowMs = 0;

  constructor(
    private readonly ledger: Ledger,
    private readonly setAside: SetAsideLedger,
    minimum: MinAllocatable,
    private readonly tenants: Tenants,
    private readonly hasMaintenance: (agentId: string) => boolean,
  ) {
    this.#holding = new Holding(ledger, setAside, minimum);
  }

  get holds(): ReadonlyMap<AgentState, Hold> {
    return this.#holds;
  }

  /** Whether a run can ignore claims. */
  get isIdle(): boolean {
    return this.#claims.size === 0 && this.#pass === undefined;
  }

  /** Whether the client has a claim, or without one, whether any client has. */
  hasClaims(client?: FrameworkRoleClient): boolean {
    return ((client === undefined ? this.#claims : this.#byClient.get(client))?.size ?? 0) > 0;
  }

  // The caller's interface.

  set(request: ClaimRequest, nowMs: number): void {
    assert(!request.piece.isEmpty && request.count >= 1, 'a claim must request resources');
    this.#advanceTo(nowMs);
    const claim = this.#findOrCreate(request);
    const isReclaimed = claim.launched > 0 && nowMs - claim.launchedAtMs >= RECLAIM_AFTER_MS;
    if (isReclaimed || request.count !== claim.request.count) {
      if (claim.launched > 0) {
        claim.sequence = this.#sequence++;
        claim.arrivedAtMs = nowMs;
      }
      if (request.together) this.#unpin(claim);
      claim.launched = 0;
      claim.revision++;
    }
    claim.request = request;
    claim.constraints = request.constraints && compileConstraintGroups(request.constraints);
    claim.rank = rankClaim(this.ledger, claim);
    this.#revalidate(claim);
  }

  release(key: ClaimKey): void {
    const claim = this.#find(key);
    if (claim === undefined) return;
    this.#place(claim, new Map());
    this.#claims.delete(claim);
    this.#byClient.get(claim.client)?.delete(key.id ?? 0);
    this.#toReview.delete(claim);
    this.#toServe.delete(claim);
    for (const other of this.#claims.values()) if (other.blocker === 'OTHER_CLAIMS') this.#toReview.add(other);
  }

  releaseRole(frameworkId: string, role: string): void {
    const client = this.ledger.findClient(frameworkId, role);
    for (const { request } of (client && this.#byClient.get(client))?.values() ?? []) this.release(request);
  }

  status(key: ClaimKey): ClaimStatus | undefined {
    const claim = this.#find(key);
    const status = claim?.status();
    if (claim !== undefined && status?.blocker === 'QUOTA_LIMIT')
      return { ...status, limitedResources: listLimitedResources(this.ledger, claim) };
    if (claim !== undefined && status?.blocker === 'FAIR_SHARE' && status.state === 'blocked')
      return { ...status, isRoleWithinShare: isRoleWithinShare(this.ledger, claim) };
    if (claim === undefined || status?.state !== 'holding') return status;
    return { ...status, quotaBlocker: this.#holding.findQuotaBlocker(claim) };
  }

  heldOn(agentId: string): (ClaimKey & { readonly resources: Resources }) | undefined {
    const hold = this.#holdOn(agentId);
    if (hold === undefined) return undefined;
    const { frameworkId, id, role } = hold.claim.request;
    return { frameworkId, role, id, resources: hold.held };
  }

  countFitting(key: ClaimKey, agentId: string, freed: Resources): number {
    const claim = this.#find(key);
    const agent = this.ledger.agentOfId.get(agentId);
    if (claim === undefined || agent === undefined || !this.#mayUse(claim, agent)) return 0;
    return claim.countFitting(agent, agent.allocated, freed);
  }

  listLacking(key: ClaimKey, agentId: string, freed: Resources): readonly string[] {
    const piece = this.#find(key)?.piece;
    const agent = this.ledger.agentOfId.get(agentId);
    if (piece === undefined || agent === undefined) return [];
    const unused = piece.measure(agent.total, agent.allocated, freed);
    return [...piece.missing(unused, piece.countIn(unused) + 1).keys()];
  }

  spareHeadroom(key: ClaimKey): ReadonlyMap<string, number> {
    const claim = this.#find(key);
    return claim === undefined ? new Map() : spareHeadroom(this.ledger, claim, [...this.#claims.values()]);
  }

  spareOrdinary(key: ClaimKey): ReadonlyMap<string, number> {
    const claim = this.#find(key);
    return claim === undefined ? new Map() : spareOrdinary(this.ledger, claim);
  }

  canPin(key: ClaimKey, pieces: ReadonlyMap<string, number>, victims: Resources): boolean {
    const claim = this.#find(key);
    return claim !== undefined && this.#resolvePlan(claim, pieces, victims) !== undefined;
  }

  pin(key: ClaimKey, pieces: ReadonlyMap<string, number>, victims: Resources): boolean {
    const claim = this.#find(key);
    const plan = claim && this.#resolvePlan(claim, pieces, victims);
    if (claim === undefined || plan === undefined) return false;
    if (plan.size > 0) this.#place(claim, plan);
    for (const hold of claim.holds.values()) hold.pinned = plan.get(hold.agent) ?? 0;
    updatePauses(this.ledger, claim, this.#nowMs);
    claim.revision++;
    this.#toReview.add(claim);
    return true;
  }

  // Events in the allocator.

  /** Checks the claims of a framework that has changed, or all claims. */
  revalidate(frameworkId?: string): void {
    for (const claim of this.#claims.values())
      if (frameworkId === undefined || claim.client.frameworkId === frameworkId) this.#revalidate(claim);
  }

  /**
   * Checks claims after a SUPPRESS or REVIVE. A review searches all agents, so clients with offer requests cause one only
   * for their claims that become active. No run over all agents follows their REVIVE, so backfill is offered without one.
   */
  onSuppressedOrRevived(frameworkId: string, clients: readonly FrameworkRoleClient[]): void {
    if (clients.some(({ requests }) => requests?.isBudget !== false)) {
      this.revalidate(frameworkId);
      return;
    }
    for (const claim of clients.flatMap((client) => [...(this.#byClient.get(client)?.values() ?? [])])) {
      if (claim.blocker === 'INACTIVE' || !this.#wantsOffers(claim)) this.#revalidate(claim);
      this.#toServe.add(claim);
      this.#revived.add(claim);
    }
  }

  /** Checks the hold on an agent that has changed. */
  revalidateAgent(agent: AgentState): void {
    const hold = this.#holds.get(agent);
    if (hold !== undefined) this.#revalidate(hold.claim);
  }

  /** Frees the agent's held resources until the next slice, so that the ledger can change them. */
  suspend(agent: AgentState): void {
    const hold = this.#holds.get(agent);
    if (hold === undefined) return;
    this.setAside.release(hold);
    this.#touch(hold);
  }

  /** Makes the claims that a changed quota covers hold their resources anew, within that quota. */
  onQuotaChanged(top: RoleNode): void {
    for (const claim of this.#claims.values()) {
      if (!claim.client.role.isWithin(top)) continue;
      for (const agent of claim.holds.keys()) this.suspend(agent);
      this.#toReview.add(claim);
    }
  }

  /** Ends the hold on an agent that its claim can no longer use. The next pass looks for a replacement. */
  onAgentLost(agent: AgentState): void {
    const hold = this.#holds.get(agent);
    if (hold === undefined) return;
    const { claim } = hold;
    this.#resize(hold, 0);
    if (claim.request.together) this.#unpin(claim);
    claim.reviewedAtMs = undefined;
    this.#toReview.add(claim);
  }

  /** Records that an agent has more free resources. `isNew` is false if they were only on offer. */
  onFreed(agent: AgentState, isNew: boolean): void {
    if (this.#claims.size === 0) return;
    if (isNew) this.#grown.add(agent);
    const hold = this.#holds.get(agent);
    if (hold === undefined) return;
    hold.acceptedPieces = undefined;
    this.#touch(hold);
  }

  onOfferEnded(frameworkId: string, offer: { readonly agentId: string; readonly resources: Resources }): void {
    const hold = this.#holdOn(offer.agentId);
    if (hold?.endOffer(frameworkId, offer.resources) !== true) return;
    hold.acceptedPieces = hold.offeredPieces;
    this.#touch(hold);
  }

  /** Uses up the pieces of a ready offer, so that they are not held again before the claim is released. */
  onLaunched(agentId: string): void {
    const hold = this.#holdOn(agentId);
    if (hold?.acceptedPieces === undefined) return;
    const { claim } = hold;
    claim.isBackfilled = hold.acceptedPieces === 0;
    if (claim.isBackfilled) return;
    const pieces = Math.min(hold.acceptedPieces, hold.pieces, claim.remaining);
    if (claim.isExtra) claim.tenant.takeExtra(claim.request.isLongRunning ? 'service' : 'gang', this.#nowMs);
    claim.launched += pieces;
    claim.fairPieces -= pieces;
    if (claim.fairPieces <= 0) claim.blocker = 'FAIR_SHARE';
    claim.launchedAtMs = this.#nowMs;
    hold.acceptedPieces = undefined;
    hold.readyOffers = 0;
    hold.retryAtMs = this.#nowMs;
    hold.pinned = Math.max(0, hold.pinned - pieces);
    this.#resize(hold, hold.pieces - pieces);
  }

  // The pass.

  /** Runs one slice of the pass that precedes a run over `agentIds`. Returns whether the pass is complete. */
  step(agentIds: ReadonlySet<string> | undefined, nowMs: number, budget: number): boolean {
    this.#advanceTo(nowMs);
    this.#pass ??= this.#runPass(agentIds);
    for (let cost = 0; this.#pass !== undefined && cost < budget;) {
      const next = this.#pass.next();
      if (next.done === true) this.#pass = undefined;
      else cost += next.value;
    }
    return this.#pass === undefined;
  }

  /** Holds what has become free on chosen agents since the last slice. Returns whether holds may have changed. */
  fill(): boolean {
    const isChanged = this.#toFill.size > 0;
    for (const hold of this.#toFill) this.#fill(hold);
    return isChanged;
  }

  *#runPass(agentIds: ReadonlySet<string> | undefined): Work {
    const due = this.#selectReviews();
    const grown = [...this.#grown];
    this.#grown.clear();
    for (const claim of [...(grown.length > 0 ? this.#claims.values() : due)].sort(compareClaims)) {
      if (due.has(claim)) yield* this.#review(claim);
      else if (claim.holds.size > 0) yield* this.#moveToFreeAgents(claim, grown);
    }
    for (const claim of [...(agentIds === undefined ? this.#claims.values() : this.#toServe)]) {
      this.#toServe.delete(claim);
      updatePauses(this.ledger, claim, this.#nowMs);
      for (const hold of claim.holds.values()) this.#fill(hold);
      this.#takeQuotaOfLaterClaims(claim);
      this.#holding.serve(claim, this.#revived.delete(claim) ? undefined : agentIds, this.#nowMs);
      yield claim.holds.size * HOLD_COST;
    }
  }

  #fill(hold: Hold): void {
    this.#toFill.delete(hold);
    const isRecalled = hold.claim.request.borrows === true && this.ledger.lending.isDue;
    if (hold.isPaused || isRecalled || (!this.ledger.tree.quota.isEmpty && hold.canSaveQuota))
      this.setAside.release(hold);
    hold.lacksQuota = !this.#holding.fill(hold);
    // Quota can become free on any agent, so a hold that it restricts is tried again in every pass.
    if (hold.lacksQuota) this.#toServe.add(hold.claim);
  }

  /** Gives the claim's free agents the quota that is held for its client's later claims, if those still wait for tasks. */
  #takeQuotaOfLaterClaims({ client, holds, position }: Claim): void {
    const lacking = [...holds.values()].filter((hold) => hold.lacksQuota && hold.shortfall === 0);
    if (lacking.length === 0) return;
    const later = [...(this.#byClient.get(client)?.values() ?? [])]
      .filter((other) => other.position > position && other.pinned === 0 && other.hasHold((one) => one.shortfall > 0))
      .flatMap((other) => [...other.holds.values()]);
    if (later.length === 0) return;
    for (const hold of later) this.setAside.release(hold);
    for (const hold of [...lacking, ...later]) this.#fill(hold);
  }

  /** Returns as many claims to review as the rate limit allows, the least recently reviewed first. */
  #selectReviews(): ReadonlySet<Claim> {
    const cost = Math.max(1, this.ledger.agents.length);
    const count = Math.ceil(this.#searchTokens / cost);
    if (count <= 0) return new Set();
    const due = [...this.#toReview]
      .sort((a, b) => (a.reviewedAtMs ?? -1) - (b.reviewedAtMs ?? -1) || compareClaims(a, b))
      .slice(0, count);
    this.#searchTokens -= due.length * cost;
    return new Set(due);
  }

  *#review(claim: Claim): Work {
    if (!headroomOfOthers(claim.client.role).isEmpty) yield* sumLongRunning(this.ledger, claim, AGENT_COST);
    if (!this.#toReview.delete(claim) || !this.#isMovable(claim)) return;
    const replaceable = countReplaceable(claim, this.#nowMs);
    claim.fairPieces = Math.max(replaceable, countFairPieces(this.ledger, claim));
    const result = yield* this.#search(claim, this.ledger.agents);
    if (result === undefined) return;
    claim.reviewedAtMs = this.#nowMs;
    claim.freeSinceMs = this.#isFreeGang(claim, result) ? (claim.freeSinceMs ?? this.#nowMs) : undefined;
    if (typeof result === 'string') this.#block(claim, result);
    else {
      const blocker = findAdmissionBlocker(this.ledger, claim, result, this.#claims.values());
      const isUnwanted = this.#nowMs - (claim.freeSinceMs ?? Infinity) >= UNWANTED_AFTER_MS;
      const isAboveShare = blocker === 'FAIR_SHARE';
      claim.isExtra = isAboveShare && replaceable === 0 && mayExceedShare(claim, this.#nowMs);
      const isExempt = claim.isExtra || replaceable > 0 || isUnwanted;
      if (blocker === undefined || (isAboveShare && isExempt)) this.#place(claim, result);
      else this.#block(claim, blocker);
    }
    yield claim.holds.size * HOLD_COST;
  }

  /** Whether the claim is a gang with a `position`, and all its pieces fit now on agents that no other claim holds. */
  #isFreeGang(claim: Claim, result: ClaimPlacement | ClaimBlocker): boolean {
    if (typeof result === 'string' || !claim.request.together || claim.request.position === undefined) return false;
    return [...result].every(
      ([agent, pieces]) =>
        (this.#holds.get(agent)?.claim ?? claim) === claim && claim.countFitting(agent, agent.occupied) >= pieces,
    );
  }

  /** Replaces chosen agents with those of `grown` on which a piece fits now, before the run offers them to others. */
  *#moveToFreeAgents(claim: Claim, grown: readonly AgentState[]): Work {
    const free: AgentState[] = [];
    for (const agent of grown) {
      const hold = this.#holds.get(agent);
      const isOwnOrFree = hold === undefined || hold.claim === claim;
      if (isOwnOrFree && claim.countFitting(agent, agent.occupied) > (hold?.pieces ?? 0)) free.push(agent);
      yield AGENT_COST;
    }
    if (free.length === 0 || !claim.isPlaced || !this.#isMovable(claim)) return;
    const result = yield* this.#search(claim, new Set([...claim.holds.keys(), ...free]));
    if (
      typeof result === 'object' &&
      findAdmissionBlocker(this.ledger, claim, result, this.#claims.values()) === undefined
    )
      this.#place(claim, result);
  }

  /** Returns undefined, and schedules another search, if a change between slices has invalidated the result. */
  *#search(
    claim: Claim,
    agents: Iterable<AgentState | undefined>,
  ): Generator<number, ClaimPlacement | ClaimBlocker | undefined> {
    const { revision } = claim;
    const search = new AgentSearch(claim, {
      holds: this.#holds,
      hasMaintenance: this.hasMaintenance,
      nowMs: this.#nowMs,
    });
    for (const agent of agents) {
      if (claim.revision !== revision) break;
      if (agent !== undefined && this.#exists(agent)) search.consider(agent);
      yield AGENT_COST;
    }
    const result = search.finish();
    if (claim.revision === revision && (typeof result === 'string' || this.#mayPlace(claim, result))) return result;
    if (this.#claims.has(claim)) this.#toReview.add(claim);
    return undefined;
  }

  // Changes of holds.

  /** Makes `placement` the claim's agents. A claim that loses an agent to it loses all its agents. */
  #place(claim: Claim, placement: ClaimPlacement): void {
    claim.revision++;
    claim.blocker = undefined;
    if (placement.size === 0) claim.isBackfilled = false;
    claim.quotaDemand = quotaDemand(claim, placement);
    for (const hold of claim.holds.values()) if (!placement.has(hold.agent)) this.#resize(hold, 0);
    for (const [agent, pieces] of placement) {
      const holder = this.#holds.get(agent)?.claim ?? claim;
      if (holder !== claim) {
        this.#block(holder, 'OTHER_CLAIMS');
        this.#toReview.add(holder);
      }
      const hold = claim.holds.get(agent) ?? new Hold(claim, agent, this.#nowMs);
      claim.holds.set(agent, hold);
      this.#holds.set(agent, hold);
      hold.checksOffers = true;
      this.#resize(hold, pieces);
    }
  }

  /** Stops serving a claim, except for the pieces for which tasks have been preempted. */
  #block(claim: Claim, blocker: ClaimBlocker): void {
    if (blocker === 'INACTIVE' || (claim.request.together && blocker === 'EXCEEDS_LIMIT')) this.#unpin(claim);
    const pinned = new Map<AgentState, number>();
    let left = claim.remaining;
    for (const hold of claim.holds.values()) {
      const pieces = Math.min(left, hold.pinned);
      if (pieces > 0) pinned.set(hold.agent, pieces);
      left -= pieces;
    }
    this.#place(claim, pinned);
    claim.blocker = blocker;
  }

  #resize(hold: Hold, pieces: number): void {
    if (pieces < hold.pieces) this.setAside.release(hold);
    hold.pieces = pieces;
    hold.pinned = Math.min(hold.pinned, pieces);
    hold.claim.revision++;
    this.#touch(hold);
    if (pieces > 0) return;
    hold.claim.holds.delete(hold.agent);
    this.#holds.delete(hold.agent);
    this.#toFill.delete(hold);
  }

  #touch(hold: Hold): void {
    this.#toFill.add(hold);
    this.#toServe.add(hold.claim);
  }

  #unpin(claim: Claim): void {
    for (const hold of claim.holds.values()) hold.pinned = 0;
  }

  #revalidate(claim: Claim): void {
    if (!this.#wantsOffers(claim)) this.#block(claim, 'INACTIVE');
    else {
      if (claim.blocker === 'INACTIVE') claim.blocker = undefined;
      for (const { agent, pieces } of claim.holds.values())
        if (!claim.accepts(agent) || claim.piece.countIn(claim.piece.measure(agent.total)) < pieces)
          this.onAgentLost(agent);
      this.#toReview.add(claim);
      this.#toServe.add(claim);
    }
  }

  // Lookups and checks.

  #advanceTo(nowMs: number): void {
    const earned = Math.max(0, nowMs - this.#nowMs) * SEARCH_RATE.agentsPerMs;
    this.#searchTokens = Math.min(SEARCH_RATE.burst, this.#searchTokens + earned);
    this.#nowMs = nowMs;
  }

  #find({ frameworkId, id = 0, role }: ClaimKey): Claim | undefined {
    const client = this.ledger.findClient(frameworkId, role);
    return client && this.#byClient.get(client)?.get(id);
  }

  #findOrCreate(request: ClaimRequest): Claim {
    assert(this.#isSubscribed(request), 'a framework must be subscribed to the role of its claim');
    const known = this.#find(request);
    if (known !== undefined && hasSamePieces(known.request, request)) return known;
    this.release(request);
    const claim = new Claim(
      this.ledger.getOrCreateClient(request.frameworkId, request.role),
      this.tenants.of(request.frameworkId, request.role),
      request,
      this.#sequence++,
      this.#nowMs,
    );
    this.#claims.add(claim);
    const siblings = this.#byClient.get(claim.client) ?? new Map<number, Claim>();
    this.#byClient.set(claim.client, siblings.set(request.id ?? 0, claim));
    return claim;
  }

  #holdOn(agentId: string): Hold | undefined {
    const agent = this.#holds.size === 0 ? undefined : this.ledger.agentOfId.get(agentId);
    return agent && this.#holds.get(agent);
  }

  /** Returns the agents of a preemption plan, or undefined if the claim cannot follow it. */
  #resolvePlan(claim: Claim, pieces: ReadonlyMap<string, number>, victims: Resources): ClaimPlacement | undefined {
    const plan = new Map<AgentState, number>();
    if (pieces.size === 0) return plan;
    let left = claim.remaining;
    for (const [agentId, count] of pieces) {
      const agent = this.ledger.agentOfId.get(agentId);
      if (agent === undefined) return undefined;
      plan.set(agent, count);
      left -= count;
    }
    const hasValidCount = claim.request.together ? left === 0 : left >= 0;
    if (!hasValidCount || claim.isLaunched || !this.#wantsOffers(claim) || !this.#mayPlace(claim, plan))
      return undefined;
    return this.ledger.tree.quota.isEmpty || fitsQuota(this.ledger, claim, plan, victims, [...this.#claims.values()])
      ? plan
      : undefined;
  }

  #isSubscribed({ frameworkId, role }: ClaimKey): boolean {
    return this.ledger.frameworks.get(frameworkId)?.roles.has(role) === true;
  }

  /** Back-pressure does not count, because it is brief. It only delays the claimant's offers. */
  #wantsOffers({ request }: Claim): boolean {
    const framework = this.ledger.frameworks.get(request.frameworkId);
    return framework?.active === true && !framework.suppressedRoles.has(request.role);
  }

  /** Whether the claim's agents may change. They may not while the framework is launching on them. */
  #isMovable(claim: Claim): boolean {
    const isOffered = claim.isPlaced && !claim.hasHold((hold) => !hold.hasReadyOffer);
    return this.#wantsOffers(claim) && !claim.isLaunched && !isOffered;
  }

  #exists(agent: AgentState): boolean {
    return this.ledger.agents[agent.slot] === agent;
  }

  #mayUse(claim: Claim, agent: AgentState): boolean {
    return this.#exists(agent) && claim.accepts(agent) && wins(claim, this.#holds.get(agent));
  }

  #mayPlace(claim: Claim, placement: ClaimPlacement): boolean {
    return [...placement].every(
      ([agent, pieces]) => this.#mayUse(claim, agent) && claim.countFitting(agent, Resources.empty) >= pieces,
    );
  }
}
