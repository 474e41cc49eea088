/**
 * Finds the reasons that block an agent from being offered to a client, in the order of the allocation run
 * (docs/protocol.md#allocation-runs). It calls the run's own functions (eligibility.ts, quota-run.ts, shrink.ts), so
 * the two cannot disagree. Unlike the run, it continues after the first reason, to show how far the agent is from an
 * offer. The fair-share order is not considered here.
 */
import { DEMANDS_GPU, DEMANDS_REGION } from '../allocator/allocator-state.js';
import { maySee, visibleTo } from '../allocator/eligibility.js';
import { isAllocatable } from '../allocator/min-allocatable.js';
import { withinFraction } from '../allocator/offer-fraction.js';
import type { QuotaRun } from '../allocator/quota-run.js';
import type { RoleNode } from '../allocator/role-tree.js';
import { ANY_ORDER, shrinkFirm } from '../allocator/shrink.js';
import { Resources } from '../resources/resources.js';
import { isAllocatableToRole } from '../resources/roles.js';
import type { Code } from './answer.js';
import type { Inquiry, Pair } from './context.js';
import { isMet, type Wish } from './wish.js';

/**
 * Returns all blocking reasons, starting with the one at which the allocator stops. The cost does not depend on the
 * cluster size.
 */
export function obstaclesOf(inquiry: Inquiry, pair: Pair, wish: Wish): readonly Code[] {
  const codes: Code[] = [];
  addAgentObstacles(codes, inquiry, pair);
  addPairObstacles(codes, inquiry, pair);
  addAmountObstacles(codes, inquiry, pair, wish);
  return codes;
}

function addAgentObstacles(codes: Code[], { facts }: Inquiry, { agent }: Pair): void {
  if (!agent.active) codes.push(facts.findAgentTrouble(agent.id)?.code ?? 'INACTIVE');
  if (!agent.whitelisted) codes.push('WHITELIST');
}

function addPairObstacles(codes: Code[], inquiry: Inquiry, { agent, client }: Pair): void {
  const missing = agent.demands & ~client.can;
  if (missingCapability(inquiry, { agent, client }) !== undefined) codes.push('CAPABILITY');
  if ((missing & DEMANDS_REGION) !== 0) codes.push('REGION');
  const accepts = inquiry.constraints?.matches(agent.info) ?? client.accepts(agent);
  if (!accepts) codes.push('CONSTRAINT');
}

/** Returns a capability that the agent or the framework is missing, regardless of free resources. */
export function missingCapability(
  { question, facts }: Inquiry,
  { agent, client }: Pair,
): { readonly capability: string; readonly lackedBy: 'framework' | 'agent' } | undefined {
  const unable = client.needs & ~agent.can;
  if (unable !== 0) return { capability: AGENT_CAPABILITIES[unable] ?? 'HIERARCHICAL_ROLE', lackedBy: 'agent' };
  if ((agent.demands & ~client.can & DEMANDS_GPU) !== 0) return { capability: 'GPU_RESOURCES', lackedBy: 'framework' };
  if (question.hasLimits === true && !facts.canHoldLimits(agent.id))
    return { capability: 'TASK_RESOURCE_LIMITS', lackedBy: 'agent' };
  return undefined;
}

/** Capability names, indexed by the missing NEEDS_MULTI_ROLE and NEEDS_HIERARCHICAL_ROLE bits. */
const AGENT_CAPABILITIES: readonly (string | undefined)[] = [
  undefined,
  'MULTI_ROLE',
  'HIERARCHICAL_ROLE',
  'MULTI_ROLE',
];

function addAmountObstacles(codes: Code[], inquiry: Inquiry, pair: Pair, wish: Wish): void {
  const { agent, client } = pair;
  const visible = visibleIn(inquiry, pair);
  const held = heldObstacle(inquiry, pair, visible, wish);
  const isByOthers = held === 'OFFERED' || held === 'IN_USE';
  // The limit comes first if it would still block the request after the resources have been released.
  if (isByOthers && isBeyondLimits(inquiry, pair, wish, held)) codes.push('QUOTA_LIMIT');
  if (held !== undefined) codes.push(held);
  // Check quota against the resources that could become free, so that it is also reported for a busy agent.
  const free = held === undefined ? visible : agent.total.filter((entry) => maySee(client, entry));
  const isByAgent = held === 'TOO_SMALL' || held === 'RESERVED' || held === 'OFFER_FRACTION';
  const byQuota = isByAgent ? undefined : quotaObstacle(inquiry, pair, free, wish);
  if (byQuota !== undefined && !codes.includes(byQuota)) codes.push(byQuota);
  if (held !== undefined || byQuota !== undefined) return;
  const offer = withinRoom(inquiry, pair, visible);
  if (!isAllocatable(offer, client.minAllocatable ?? inquiry.minimum)) codes.push('BELOW_MINIMUM');
  const { filters } = inquiry.ledger;
  if (filters.findBlocking(client.slot, agent.slot, offer, inquiry.now.monotonicMs) !== undefined)
    codes.push('FILTERED');
}

/** Returns the agent's free resources that are visible to the client. */
export function visibleIn({ minimum }: Inquiry, { agent, client }: Pair): Resources {
  return visibleTo(agent, client, agent.traits(minimum), undefined);
}

function heldObstacle(inquiry: Inquiry, pair: Pair, visible: Resources, wish: Wish): Code | undefined {
  const { agent, client } = pair;
  if (isMet(wish, visible)) return isMet(wish, splitOf(inquiry, pair, visible)) ? undefined : 'OFFER_FRACTION';
  if (!isMet(wish, agent.total)) return 'TOO_SMALL';
  if (
    !isMet(
      wish,
      agent.total.filter((entry) => maySee(client, entry)),
    )
  ) {
    const role = client.role.path;
    const isOfRole = isMet(
      wish,
      agent.total.filter(({ kind }) => isAllocatableToRole(kind.reservationRole, role)),
    );
    return isOfRole ? 'CAPABILITY' : 'RESERVED';
  }
  const whole = agent.total.filter((entry) => maySee(client, entry));
  if (!isMet(wish, splitOf(inquiry, pair, whole))) return 'OFFER_FRACTION';
  const offered = inquiry.ledger.chargedOn(agent).subtract(agent.allocated).unallocated().nonShared();
  const withOffered = agent.available.add(offered).filter((entry) => maySee(client, entry));
  return isMet(wish, withOffered) ? 'OFFERED' : 'IN_USE';
}

/** Whether the limits forbid the request even after all offers are declined (OFFERED), or all tasks have exited too (IN_USE). */
function isBeyondLimits(
  { quota, ledger }: Inquiry,
  { agent, client }: Pair,
  wish: Wish,
  held: 'OFFERED' | 'IN_USE',
): boolean {
  if (quota === undefined) return false;
  const limits = held === 'OFFERED' ? quota.remainingLimitsWithoutOffers(client.role) : quota.limitsOf(client.role);
  const whole = agent.total.filter((entry) => maySee(client, entry));
  return !isMet(wish, shrinkFirm(whole, limits, ledger.names));
}

function quotaObstacle(
  { quota, ledger }: Inquiry,
  { client }: Pair,
  free: Resources,
  wish: Wish,
): 'QUOTA_LIMIT' | 'HEADROOM' | undefined {
  if (quota === undefined || !isMet(wish, free)) return undefined;
  const shrunk = (target: Float64Array) => shrinkFirm(free, target, ledger.names);
  if (!isMet(wish, shrunk(quota.remainingLimits(client.role)))) return 'QUOTA_LIMIT';
  return isMet(wish, shrunk(roomOf(quota, client.role))) ? undefined : 'HEADROOM';
}

/** Returns the part of `visible` that would be offered after applying the offer fraction and quota. */
export function withinRoom(inquiry: Inquiry, pair: Pair, visible: Resources): Resources {
  const { quota, ledger } = inquiry;
  const part = splitOf(inquiry, pair, visible);
  return quota === undefined ? part : shrinkFirm(part, roomOf(quota, pair.client.role), ledger.names);
}

/** Returns the part of `visible` that `maxOfferFraction` allows in one offer. */
export function splitOf({ maxOfferFraction, minimum, ledger }: Inquiry, pair: Pair, visible: Resources): Resources {
  const context = { maxOfferFraction, minimum, names: ledger.names, random: ANY_ORDER };
  return withinFraction(context, pair, visible, Resources.empty);
}

/**
 * Returns how much quota allows the role to receive, by name index: its unmet guarantee plus the spare headroom, capped
 * by its limits.
 */
export function roomOf(quota: QuotaRun, role: RoleNode): Float64Array {
  const limits = quota.remainingLimits(role);
  const spare = quota.boundByHeadroom(limits.slice());
  const missing = quota.findMissing(role);
  return spare.map((milli, index) => Math.min(limits[index] ?? 0, milli + (missing?.[index] ?? 0)));
}
