/** Says what a claim holds on its chosen agents, and when that is offered to the claimant. */
import { backoffMs } from '../../base/backoff.js';
import { canRunTask, findOfferBlocker } from '../allocator/eligibility.js';
import type { Ledger } from '../allocator/ledger.js';
import type { MinAllocatable } from '../allocator/min-allocatable.js';
import { AllocationRunQuotaState } from '../allocator/quota-run.js';
import { shrinkQuotaResources } from '../allocator/shrink.js';
import { Resources } from '../resources/resources.js';
import type { SetAsideLedger } from '../set-aside.js';
import { OFFER_ANSWER_MS, READY_RETRY } from '../timing.js';
import type { Claim, Hold } from './claim.js';
import { isClaimable } from './piece.js';
import type { ClaimStatus } from './types.js';

export class Holding {
  constructor(
    private readonly ledger: Ledger,
    private readonly setAside: SetAsideLedger,
    private readonly minimum: MinAllocatable,
  ) {}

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
    return this.setAside.take(hold, wanted, { isPinned, borrows: claim.request.borrows });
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
        if (mayBackfill) this.#offerBackfill(hold, agentIds, nowMs);
      }
    }
  }

  #rescindFromOthers(hold: Hold): void {
    if (!hold.checksOffers) return;
    hold.checksOffers = false;
    const { frameworkId, role } = hold.claim.request;
    if (lacksOfferedResources(hold)) this.setAside.rescind(hold.agent, { except: { frameworkId, role } });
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
      this.#offer(hold, this.#extras(hold), Math.min(hold.pieces, piece.countIn(piece.measure(hold.held))), nowMs);
    }
  }

  #rescindAfterGrace(hold: Hold, nowMs: number): void {
    if (hold.offer === undefined && !lacksOfferedResources(hold)) return;
    hold.obstructedSinceMs ??= nowMs;
    if (nowMs - hold.obstructedSinceMs < OFFER_ANSWER_MS) return;
    hold.obstructedSinceMs = undefined;
    this.setAside.rescind(hold.agent);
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
      : this.setAside.withinQuota(client.role, rest, { borrows: request.borrows });
  }

  #offer(hold: Hold, extras: Resources, pieces: number, nowMs: number): void {
    hold.offeredPieces = pieces;
    const claim = pieces > 0 ? 'ready' : 'backfill';
    this.setAside.offer([hold], extras, nowMs, { claim, borrows: hold.claim.request.borrows });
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
