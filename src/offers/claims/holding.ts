/**
 * Holds free resources on chosen agents, and offers them to the claimant. Held resources are charged to the claimant in
 * the ledger, like an offer that has not been sent. They therefore count towards its share and quota, and an allocation
 * run cannot see them.
 */
import { backoffMs } from '../../base/backoff.js';
import type { OfferDecision } from '../allocator/allocator.js';
import type { RoleNode } from '../allocator/allocator-state.js';
import { canRunTask, findOfferBlocker } from '../allocator/eligibility.js';
import type { Ledger } from '../allocator/ledger.js';
import type { MinAllocatable } from '../allocator/min-allocatable.js';
import { addScalars, Quantities } from '../allocator/quantities.js';
import { AllocationRunQuotaState } from '../allocator/quota-run.js';
import { shrinkQuotaResources } from '../allocator/shrink.js';
import { Resources } from '../resources/resources.js';
import { OFFER_ANSWER_MS, READY_RETRY } from '../timing.js';
import type { Claim, Hold } from './claim.js';
import { isClaimable } from './piece.js';
import type { ClaimRescind, ClaimStatus } from './types.js';

export interface ClaimDecisions {
  readonly offers: OfferDecision[];
  readonly rescinds: ClaimRescind[];
}

export class Holding {
  #decisions: ClaimDecisions = { offers: [], rescinds: [] };

  constructor(
    private readonly ledger: Ledger,
    private readonly minimum: MinAllocatable,
  ) {}

  /** Returns the decisions that were made since the last call. */
  takeDecisions(): ClaimDecisions {
    const decisions = this.#decisions;
    this.#decisions = { offers: [], rescinds: [] };
    return decisions;
  }

  /** Holds the free resources that the pieces still lack. Returns false if quota allowed only a part of them. */
  fill(hold: Hold): boolean {
    hold.acceptedPieces = undefined;
    // Only the pieces that a preemption has planned are exempt from the headroom of guarantees.
    if (hold.pinned > 0 && !this.#fillUpTo(hold, hold.pinned, true)) return false;
    return this.#fillUpTo(hold, hold.pieces, false);
  }

  #fillUpTo(hold: Hold, pieces: number, isPinned: boolean): boolean {
    const { agent, claim } = hold;
    const wanted = claim.piece.take(agent.available, pieces, hold.secured);
    if (wanted.isEmpty || hold.isPaused) return true;
    const allowed = withinQuota(this.ledger, claim.client.role, wanted, isPinned, claim.request.borrows);
    this.ledger.charge(agent, claim.client, allowed);
    this.#setHeld(hold, hold.held.add(allowed));
    return allowed === wanted;
  }

  /** Returns which kind of quota restricted the last `fill` of the claim's holds, if any did. Read-only. */
  findQuotaBlocker(claim: Claim): ClaimStatus['quotaBlocker'] {
    const restricted = [...claim.holds.values()].filter(({ lacksQuota }) => lacksQuota);
    if (restricted.length === 0) return undefined;
    const wanted = Resources.sum(
      restricted.map(({ agent, pieces, secured }) => claim.piece.take(agent.available, pieces, secured)),
    );
    const limits = new AllocationRunQuotaState(this.ledger).remainingLimits(claim.client.role);
    return shrinkQuotaResources(wanted, limits, this.ledger.names) === wanted ? 'HEADROOM' : 'QUOTA_LIMIT';
  }

  /** Returns the held resources to the agent's free resources. */
  empty(hold: Hold): void {
    const { agent, claim, held } = hold;
    if (held.isEmpty) return;
    this.#setHeld(hold, Resources.empty);
    this.ledger.release(agent, claim.client, held.allocatedTo(claim.request.role), false);
  }

  /** Decides the offers and rescinds of a claim whose holds are filled. Backfill is limited to the run's `agentIds`. */
  serve(claim: Claim, agentIds: ReadonlySet<string> | undefined, nowMs: number): void {
    for (const hold of claim.holds.values()) recordProgress(hold, nowMs);
    const holds = [...claim.holds.values()].filter(({ isPaused }) => !isPaused);
    const { together } = claim.request;
    const mayOffer = claim.client.active && !claim.isLaunched && (!together || claim.isPlaced);
    for (const group of together ? [holds] : holds.map((hold) => [hold])) {
      const isFree = group.every((hold) => hold.isEnough(hold.unused));
      if (mayOffer && isFree) this.#offerReady(group, nowMs);
      else for (const hold of group) hold.obstructedSinceMs = undefined;
      // A framework that plans its own placements gets backfill offers whenever it is active. It may spend a ready
      // offer on other work, and must not have to wait for the next ready offer.
      const mayBackfill = claim.request.position === undefined ? mayOffer && !isFree : claim.client.active;
      for (const hold of group) {
        this.#rescindFromOthers(hold);
        if (mayBackfill) this.#offerBackfill(hold, agentIds);
      }
    }
  }

  #rescindFromOthers(hold: Hold): void {
    if (!hold.checksOffers) return;
    hold.checksOffers = false;
    const { frameworkId, role } = hold.claim.request;
    if (lacksOfferedResources(hold))
      this.#decisions.rescinds.push({ agentId: hold.agent.id, except: { frameworkId, role } });
  }

  /** Offers holds whose pieces no task uses any more, either all of them or none. */
  #offerReady(group: readonly Hold[], nowMs: number): void {
    if (group.every((hold) => hold.hasReadyOffer) || group.some((hold) => nowMs < hold.retryAtMs)) return;
    const obstructed = group.filter(
      (hold) => hold.offer !== undefined || !hold.isEnough(hold.claim.piece.measure(hold.held)),
    );
    for (const hold of obstructed) this.#rescindAfterGrace(hold, nowMs);
    if (obstructed.length > 0) return;
    for (const hold of group) {
      const { piece } = hold.claim;
      hold.obstructedSinceMs = undefined;
      hold.retryAtMs = nowMs + backoffMs(READY_RETRY.firstMs, READY_RETRY.maxMs, hold.readyOffers++);
      this.#offer(hold, this.#extras(hold), Math.min(hold.pieces, piece.countIn(piece.measure(hold.held))));
    }
  }

  #rescindAfterGrace(hold: Hold, nowMs: number): void {
    if (hold.offer === undefined && !lacksOfferedResources(hold)) return;
    hold.obstructedSinceMs ??= nowMs;
    if (nowMs - hold.obstructedSinceMs < OFFER_ANSWER_MS) return;
    hold.obstructedSinceMs = undefined;
    this.#decisions.rescinds.push({ agentId: hold.agent.id, except: undefined });
  }

  /** Offers an incomplete hold by the rules of an ordinary offer, so that a decline has its usual effect. */
  #offerBackfill(hold: Hold, agentIds: ReadonlySet<string> | undefined): void {
    const { ledger, minimum } = this;
    const { agent, claim, held } = hold;
    if (held.isEmpty || hold.offer !== undefined || hold.pinned > 0) return;
    if (agentIds?.has(agent.id) === false || !ledger.isOpen(claim.client.slot)) return;
    const extras = this.#extras(hold);
    const blocker = findOfferBlocker(agent, claim.client, held.add(extras), { minimum, filters: ledger.filters });
    if (blocker === undefined) this.#offer(hold, extras, 0);
  }

  /** Returns the free resources that accompany held ones: the ports, or everything if no task could run on the rest. */
  #extras({ agent, claim: { client, request } }: Hold): Resources {
    const rest = agent.available.filter((entry) => isClaimable(client, entry));
    return canRunTask(agent.available)
      ? rest.filter(({ kind }) => kind.name === 'ports' && kind.type === 'RANGES')
      : withinQuota(this.ledger, client.role, rest, false, request.borrows);
  }

  #offer(hold: Hold, extras: Resources, pieces: number): void {
    const { agent, claim, held } = hold;
    const { frameworkId, role } = claim.request;
    this.ledger.charge(agent, claim.client, extras);
    this.ledger.countOffer(frameworkId, 1);
    const resources = held.add(extras).allocatedTo(role);
    const mayBorrow = claim.request.borrows === true && !this.ledger.tree.quota.isEmpty;
    const lent = mayBorrow ? this.ledger.lending.lentPart(claim.client.role, resources) : Resources.empty;
    hold.offer = { resources, held, pieces };
    this.#setHeld(hold, Resources.empty);
    this.#decisions.offers.push({
      frameworkId,
      agentId: agent.id,
      role,
      resources,
      claim: pieces > 0 ? 'ready' : 'backfill',
      ...(!lent.isEmpty && { lent }),
    });
  }

  #setHeld(hold: Hold, held: Resources): void {
    countHeld(this.ledger, hold.claim.client.role, hold.held, -1);
    countHeld(this.ledger, hold.claim.client.role, held, 1);
    hold.held = held;
  }
}

/**
 * Returns the part of `resources` that quota allows the role to hold. A pinned piece ignores the headroom of guarantees.
 * Its plan has accounted for it, and its victims are killed already.
 */
export function withinQuota(
  ledger: Ledger,
  role: RoleNode,
  resources: Resources,
  isPinned = false,
  borrows = false,
): Resources {
  if (ledger.tree.quota.isEmpty) return resources;
  const quota = new AllocationRunQuotaState(ledger);
  const allowance = isPinned ? quota.remainingLimits(role) : quota.allowance(role, borrows);
  // Cap a pinned claim that does not borrow at its ordinary allowance, because the resources that a borrower has
  // released may belong to another role's guarantee.
  for (const [index, milli] of isPinned && !borrows ? allowance.entries() : [])
    if (ledger.lending.restricts(index))
      allowance[index] = Math.min(milli, ledger.lending.ordinaryAllowance(role, index));
  return shrinkQuotaResources(resources, allowance, ledger.names);
}

/** Adds (1) or removes (-1) charged resources that are not on offer, in the sums of the role and its ancestors. */
export function countHeld({ names }: Ledger, role: RoleNode, resources: Resources, sign: 1 | -1): void {
  for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent) {
    at.held ??= new Quantities();
    addScalars(at.held, names, resources, sign);
  }
}

/** Whether ordinary offers contain resources that the hold needs. */
function lacksOfferedResources({ claim: { piece }, agent, secured, pieces, shortfall }: Hold): boolean {
  return piece.shortfall(piece.measure(secured.add(agent.available)), pieces) > shortfall;
}

function recordProgress(hold: Hold, nowMs: number): void {
  const shortfall = hold.taskShortfall;
  if (shortfall === 0 || shortfall < hold.lastShortfall) hold.progressAtMs = nowMs;
  hold.lastShortfall = shortfall;
}
