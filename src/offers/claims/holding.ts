/**
 * Holds free resources on chosen agents, and offers them to the claimant. Held resources are charged to the claimant in
 * the ledger, like an offer that has not been sent. They therefore count towards its share and quota, and an allocation
 * run cannot see them.
 */
import type { OfferDecision } from '../allocator/allocator.js';
import type { FrameworkRoleClient, RoleNode } from '../allocator/allocator-state.js';
import { canRunTask, findAgentClientMismatch, findOfferBlocker, isResourceVisible } from '../allocator/eligibility.js';
import type { Ledger } from '../allocator/ledger.js';
import type { MinAllocatable } from '../allocator/min-allocatable.js';
import { CategorizedQuantitiesBuffer, Quantities } from '../allocator/quantities.js';
import { AllocationRunQuotaState } from '../allocator/quota-run.js';
import { shrinkQuotaResources } from '../allocator/shrink.js';
import { Resources } from '../resources/resources.js';
import type { Claim, Hold } from './claim.js';
import type { FairShareGuard, UnderservedClient } from './hold-limits.js';
import { isClaimable } from './piece.js';
import type { ClaimRescind, ClaimStatus } from './types.js';

/** The exponential backoff between ready offers that the claimant does not use. */
const READY_RETRY = { firstMs: 1000, maxMs: 30_000 };

/** How long the claimant's own offers may delay a ready offer. It may be about to launch on them. */
const OWN_OFFER_GRACE_MS = 2000;

/** How long a framework may keep an offer of held resources while frameworks take turns at them. */
const SHARED_OFFER_MS = 10_000;

export interface ClaimDecisions {
  readonly offers: OfferDecision[];
  readonly rescinds: ClaimRescind[];
}

export class Holding {
  readonly #amounts: CategorizedQuantitiesBuffer;
  #decisions: ClaimDecisions = { offers: [], rescinds: [] };

  constructor(
    private readonly ledger: Ledger,
    private readonly minimum: MinAllocatable,
    private readonly guard: FairShareGuard,
  ) {
    this.#amounts = new CategorizedQuantitiesBuffer(ledger.names);
  }

  /** Returns the decisions that were made since the last call. */
  takeDecisions(): ClaimDecisions {
    const decisions = this.#decisions;
    this.#decisions = { offers: [], rescinds: [] };
    return decisions;
  }

  /** Holds the free resources that the pieces still lack. Returns false if quota allowed only a part of them. */
  fill(hold: Hold): boolean {
    const { agent, claim } = hold;
    hold.acceptedPieces = undefined;
    const wanted = claim.piece.take(agent.available, hold.pieces, hold.secured);
    if (wanted.isEmpty || hold.isPaused) return true;
    const allowed = this.#withinQuota(claim.client.role, wanted, hold.pinned > 0, claim.request.borrows);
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
    holds.sort((a, b) => a.sharedAtMs - b.sharedAtMs || 0);
    const { together } = claim.request;
    const mayOffer = claim.client.active && !claim.isLaunched && (!together || claim.isPlaced);
    const underserved = claim.isLaunched ? [] : this.guard.listUnderserved(claim, nowMs);
    for (const group of together ? [holds] : holds.map((hold) => [hold])) {
      const isFree = group.every((hold) => hold.isEnough(hold.unused));
      if (mayOffer && isFree) this.#offerReady(group, nowMs);
      else for (const hold of group) hold.obstructedSinceMs = undefined;
      // Protect free pieces from sharing while the claimant can take them and has had no ready offer for them. Protect
      // pieces that are not yet free only if they are pinned.
      const isProtected = (hold: Hold) =>
        isFree ? mayOffer && hold.readyOffers === 0 && !claim.hasHold((one) => one.lacksQuota) : hold.pinned > 0;
      const isShared = underserved.length > 0 && !group.every(isProtected) && !this.guard.tryExclude(group, nowMs);
      for (const hold of group) {
        if (!isShared || nowMs - hold.sharedAtMs >= SHARED_OFFER_MS) this.#rescindFromOthers(hold);
        // A framework that plans its own placements gets backfill offers whenever it is active. It may spend a ready
        // offer on other work, and must not have to wait for the next ready offer.
        const mayBackfill = claim.request.position === undefined ? mayOffer && !isFree : claim.client.active;
        const backfill = () => mayBackfill && this.#offerBackfill(hold, agentIds, nowMs);
        if (isShared) this.#share(hold, underserved, backfill, nowMs);
        else backfill();
      }
    }
  }

  /** Offers the held resources to the underserved clients and the claimant in turn, the least recently served first. */
  #share(hold: Hold, underserved: readonly UnderservedClient[], backfill: () => void, nowMs: number): void {
    const { agent, claim, offer } = hold;
    const { filters } = this.ledger;
    const unused = agent.total.subtract(agent.allocated.unallocated());
    const takers = underserved.filter(
      ({ client, deficit }) =>
        deficit > 0 &&
        this.ledger.isOpen(client.slot) &&
        findAgentClientMismatch(agent, client) === undefined &&
        !filters.blocks(
          client.slot,
          agent.slot,
          unused.filter((entry) => isResourceVisible(client, entry)),
        ),
    );
    // If some of the agent's unused resources are in offers, rescind all its offers first. A task needs more than the
    // held resources, for example ports.
    if (takers.length > 0 && !hold.secured.isEmpty && !hold.held.add(agent.available).contains(unused)) {
      if (nowMs - Math.max(hold.sharedAtMs, offer?.atMs ?? -Infinity) < SHARED_OFFER_MS) return;
      hold.sharedAtMs = nowMs;
      this.#decisions.rescinds.push({ agentId: agent.id, except: undefined });
      return;
    }
    const lastAt = (client: FrameworkRoleClient) => hold.offeredAtMs.get(client) ?? -1;
    for (const taker of takers.sort((a, b) => lastAt(a.client) - lastAt(b.client))) {
      if (lastAt(claim.client) < lastAt(taker.client)) backfill();
      if (!hold.held.isEmpty) this.#offerToOther(hold, taker, nowMs);
    }
    backfill();
  }

  /** Makes an ordinary offer that includes the held resources. What the client declines is held again. */
  #offerToOther(hold: Hold, taker: UnderservedClient, nowMs: number): void {
    const { ledger, minimum } = this;
    const { agent, held } = hold;
    const { client } = taker;
    this.empty(hold);
    const visible = agent.available.filter((entry) => !entry.kind.shared && isResourceVisible(client, entry));
    const offer = this.#withinQuota(client.role, visible, false);
    if (findOfferBlocker(agent, client, offer, { minimum, filters: ledger.filters }) === undefined) {
      const role = client.role.path;
      ledger.charge(agent, client, offer);
      ledger.countNewOffer(client);
      taker.deficit -= ledger.dominantShare((index) => held.scalarMilli(ledger.names.names[index] ?? ''));
      hold.sharedAtMs = nowMs;
      hold.offeredAtMs.set(client, nowMs);
      const { frameworkId } = client;
      this.#decisions.offers.push({ frameworkId, agentId: agent.id, role, resources: offer.allocatedTo(role) });
    }
    this.fill(hold);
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
      hold.retryAtMs = nowMs + Math.min(READY_RETRY.maxMs, READY_RETRY.firstMs * 2 ** hold.readyOffers++);
      this.#offer(hold, this.#extras(hold), Math.min(hold.pieces, piece.countIn(piece.measure(hold.held))), nowMs);
    }
  }

  #rescindAfterGrace(hold: Hold, nowMs: number): void {
    if (hold.offer === undefined && !lacksOfferedResources(hold)) return;
    hold.obstructedSinceMs ??= nowMs;
    if (nowMs - hold.obstructedSinceMs < OWN_OFFER_GRACE_MS) return;
    hold.obstructedSinceMs = undefined;
    this.#decisions.rescinds.push({ agentId: hold.agent.id, except: undefined });
  }

  /** Offers an incomplete hold by the rules of an ordinary offer, so that a decline has its usual effect. */
  #offerBackfill(hold: Hold, agentIds: ReadonlySet<string> | undefined, nowMs: number): void {
    const { ledger, minimum } = this;
    const { agent, claim, held } = hold;
    if (held.isEmpty || hold.offer !== undefined || hold.pinned > 0) return;
    if (agentIds?.has(agent.id) === false || !ledger.isOpen(claim.client.slot)) return;
    const extras = this.#extras(hold);
    const blocker = findOfferBlocker(agent, claim.client, held.add(extras), { minimum, filters: ledger.filters });
    if (blocker === undefined) this.#offer(hold, extras, 0, nowMs);
  }

  /** Returns the free resources that accompany held ones: the ports, or everything if no task could run on the rest. */
  #extras({ agent, claim: { client, request } }: Hold): Resources {
    const rest = agent.available.filter((entry) => isClaimable(client, entry));
    return canRunTask(agent.available)
      ? rest.filter(({ kind }) => kind.name === 'ports' && kind.type === 'RANGES')
      : this.#withinQuota(client.role, rest, false, request.borrows);
  }

  #offer(hold: Hold, extras: Resources, pieces: number, nowMs: number): void {
    const { agent, claim, held } = hold;
    const { frameworkId, role } = claim.request;
    this.ledger.charge(agent, claim.client, extras);
    this.ledger.countOffer(frameworkId, 1);
    const resources = held.add(extras).allocatedTo(role);
    const mayBorrow = claim.request.borrows === true && !this.ledger.tree.quota.isEmpty;
    const lent = mayBorrow ? this.ledger.lending.lentPart(claim.client.role, resources) : Resources.empty;
    hold.offer = { resources, held, pieces, atMs: nowMs };
    hold.offeredAtMs.set(claim.client, nowMs);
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

  /** A pinned hold ignores the headroom of guarantees. Its plan has accounted for it, and its victims are killed already. */
  #withinQuota(role: RoleNode, resources: Resources, isPinned: boolean, borrows = false): Resources {
    const { ledger } = this;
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

  #setHeld(hold: Hold, held: Resources): void {
    for (let at: RoleNode | undefined = hold.claim.client.role; at !== undefined; at = at.parent) {
      at.held ??= new Quantities();
      at.held.addAll(this.#amounts.take(hold.held).all, -1);
      at.held.addAll(this.#amounts.take(held).all, 1);
    }
    hold.held = held;
  }
}

/** Whether ordinary offers contain resources that the hold needs. */
function lacksOfferedResources({ claim: { piece }, agent, secured, pieces, shortfall }: Hold): boolean {
  return piece.shortfall(piece.measure(secured.add(agent.available)), pieces) > shortfall;
}

function recordProgress(hold: Hold, nowMs: number): void {
  const { shortfall } = hold;
  if (shortfall === 0 || shortfall < hold.lastShortfall) hold.progressAtMs = nowMs;
  hold.lastShortfall = shortfall;
}
