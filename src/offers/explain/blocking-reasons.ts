/**
 * Finds the reasons that block an agent from being offered to a client, in the order of the allocation run
 * (src/wire/proto/DESIGN.md#allocation-runs). It calls the run's own functions (eligibility.ts, quota-run.ts,
 * shrink.ts), so the two cannot disagree. Unlike the run, it continues after the first reason, to show how far the
 * agent is from an offer. The fair-share order is not considered here.
 */
import { FRAMEWORK_GPU_CAPABILITY_BIT, FRAMEWORK_REGION_AWARE_BIT } from '../allocator/allocator-state.js';
import {
  canRunTask,
  isAllocatableToClient,
  isResourceVisible,
  resourcesVisibleToClient,
} from '../allocator/eligibility.js';
import { isAllocatable } from '../allocator/min-allocatable.js';
import { limitToOfferFraction } from '../allocator/offer-fraction.js';
import { CONSTANT_RANDOM, shrinkQuotaResources } from '../allocator/shrink.js';
import { Resources } from '../resources/resources.js';
import type { AgentClientPair, ExplainQueryContext } from './context.js';
import { isRequestMet, type ResourceRequest } from './resource-request.js';
import type { ExplainReasonCode } from './types.js';

/**
 * Returns all blocking reasons, starting with the one at which the allocator stops. The cost does not depend on the
 * cluster size.
 */
export function findBlockingReasons(
  context: ExplainQueryContext,
  pair: AgentClientPair,
  request: ResourceRequest,
): readonly ExplainReasonCode[] {
  const codes: ExplainReasonCode[] = [];
  addAgentReasons(codes, context, pair);
  addPairReasons(codes, context, pair);
  addAmountReasons(codes, context, pair, request);
  return codes;
}

function addAgentReasons(
  codes: ExplainReasonCode[],
  { masterState }: ExplainQueryContext,
  { agent }: AgentClientPair,
): void {
  if (!agent.active) codes.push(masterState.findAgentBlocker(agent.id)?.code ?? 'INACTIVE');
  if (!agent.whitelisted) codes.push('WHITELIST');
}

function addPairReasons(
  codes: ExplainReasonCode[],
  context: ExplainQueryContext,
  { agent, client }: AgentClientPair,
): void {
  const missing = agent.demands & ~client.capabilityBits;
  if (missingCapability(context, { agent, client }) !== undefined) codes.push('CAPABILITY');
  if ((missing & FRAMEWORK_REGION_AWARE_BIT) !== 0) codes.push('REGION');
  const accepts = context.constraints?.matches(agent.info) ?? client.accepts(agent);
  if (!accepts) codes.push('CONSTRAINT');
}

/** Returns a capability that the agent or the framework is missing, regardless of free resources. */
export function missingCapability(
  { query, masterState }: ExplainQueryContext,
  { agent, client }: AgentClientPair,
): { readonly capability: string; readonly lackedBy: 'framework' | 'agent' } | undefined {
  const unable = client.needs & ~agent.capabilityBits;
  if (unable !== 0) return { capability: AGENT_CAPABILITIES[unable] ?? 'TEAMS', lackedBy: 'agent' };
  if ((agent.demands & ~client.capabilityBits & FRAMEWORK_GPU_CAPABILITY_BIT) !== 0)
    return { capability: 'GPU_RESOURCES', lackedBy: 'framework' };
  if (query.hasLimits === true && !masterState.supportsLimits(agent.id))
    return { capability: 'TASK_RESOURCE_LIMITS', lackedBy: 'agent' };
  return undefined;
}

/**
 * The capability name to report, indexed by the mask of missing AGENT_MULTI_ROLE_BIT and AGENT_HIERARCHICAL_ROLE_BIT.
 * Masks that include AGENT_TEAMS_BIT are beyond the end of the array.
 */
const AGENT_CAPABILITIES: readonly (string | undefined)[] = [
  undefined,
  'MULTI_ROLE',
  'HIERARCHICAL_ROLE',
  'MULTI_ROLE',
];

function addAmountReasons(
  codes: ExplainReasonCode[],
  context: ExplainQueryContext,
  pair: AgentClientPair,
  request: ResourceRequest,
): void {
  const { agent, client } = pair;
  const visible = visibleFreeResources(context, pair);
  const held = isClaimed(context, pair, request)
    ? 'CLAIMED'
    : (availabilityReason(context, pair, visible, request) ?? (isKeptOnOffer(context, pair) ? 'OFFERED' : undefined));
  const isByOthers = held === 'OFFERED' || held === 'IN_USE';
  // Report the quota limit first if it would still block the request after the resources are released.
  if (isByOthers && isBeyondLimits(context, pair, request, held)) codes.push('QUOTA_LIMIT');
  if (held !== undefined) codes.push(held);
  // Check quota against the resources that could become free, so that it is also reported for a busy agent.
  const free = held === undefined ? visible : agent.total.filter((entry) => isResourceVisible(client, entry));
  const isByAgent = held === 'TOO_SMALL' || held === 'RESERVED' || held === 'OFFER_FRACTION';
  const byQuota = isByAgent ? undefined : quotaReason(context, pair, free, request);
  if (byQuota !== undefined && !codes.includes(byQuota)) codes.push(byQuota);
  if (held !== undefined || byQuota !== undefined) return;
  const offer = offerableResources(context, pair, visible);
  if (!isAllocatable(offer, client.minAllocatable ?? context.minimum)) codes.push('BELOW_MINIMUM');
  const unwanted = unwantedReason(context, pair, visible, offer);
  if (unwanted !== undefined) codes.push(unwanted);
}

function unwantedReason(
  context: ExplainQueryContext,
  pair: AgentClientPair,
  visible: Resources,
  offer: Resources,
): 'FILTERED' | 'NOT_REQUESTED' | 'QUOTA_LIMIT' | 'HEADROOM' | undefined {
  const { keeps, ledger, now, query, quota } = context;
  const { agent, client } = pair;
  const { requests } = client;
  const isKept = keeps.get(agent)?.some((keep) => keep.client === client && !keep.held.isEmpty) === true;
  if (requests === undefined || requests.isBudget || isKept)
    return ledger.filters.findBlocking(client.slot, agent.slot, offer, now.monotonicMs) && 'FILTERED';
  // A query for a task of any framework assumes that its framework requests the resources.
  if (query.frameworkId === undefined && !query.wanted.isEmpty) return undefined;
  const part = applyOfferFraction(context, pair, visible);
  const matchesWithin = (allowance: Float64Array | undefined) =>
    requests.match(agent, allowance ? shrinkQuotaResources(part, allowance, ledger.names) : part) !== undefined;
  if (matchesWithin(quota?.allowance(client.role, client.borrows))) return undefined;
  if (quota === undefined || !matchesWithin(undefined)) return 'NOT_REQUESTED';
  return matchesWithin(quota.remainingLimits(client.role)) ? 'HEADROOM' : 'QUOTA_LIMIT';
}

/** Returns the agent's free resources that are visible to the client, and those that are kept for it. */
export function visibleFreeResources(
  { keeps, minimum }: ExplainQueryContext,
  { agent, client }: AgentClientPair,
): Resources {
  const free = resourcesVisibleToClient(agent, client, agent.traits(minimum), undefined);
  return keeps.get(agent)?.reduce((sum, keep) => (keep.client === client ? sum.add(keep.held) : sum), free) ?? free;
}

/** Whether all that is kept for the client on the agent is on offer. It gets no second offer there, whatever is free. */
export function isKeptOnOffer({ keeps }: ExplainQueryContext, { agent, client }: AgentClientPair): boolean {
  if (client.requests !== undefined || agent.keptFor?.includes(client) !== true) return false;
  return keeps.get(agent)?.some((keep) => keep.client === client && !keep.held.isEmpty) !== true;
}

/** Returns the resources that the queried framework's offers on the agent contain. */
export function ownOfferedResources(
  { masterState, query }: ExplainQueryContext,
  { agent }: AgentClientPair,
): Resources {
  const offers = query.frameworkId === undefined ? [] : [...masterState.offersOn(agent.id)];
  return Resources.sum(
    offers.flatMap(({ frameworkId, resources }) => (frameworkId === query.frameworkId ? resources : [])),
  );
}

function availabilityReason(
  context: ExplainQueryContext,
  pair: AgentClientPair,
  visible: Resources,
  request: ResourceRequest,
): ExplainReasonCode | undefined {
  const { agent, client } = pair;
  if (isRequestMet(request, visible))
    return isRequestMet(request, applyOfferFraction(context, pair, visible)) ? undefined : 'OFFER_FRACTION';
  if (!isRequestMet(request, agent.total)) return 'TOO_SMALL';
  if (
    !isRequestMet(
      request,
      agent.total.filter((entry) => isResourceVisible(client, entry)),
    )
  ) {
    const allocatable = agent.total.filter(({ kind }) => isAllocatableToClient(client, kind));
    return isRequestMet(request, allocatable) ? 'CAPABILITY' : 'RESERVED';
  }
  const whole = agent.total.filter((entry) => isResourceVisible(client, entry));
  if (!isRequestMet(request, applyOfferFraction(context, pair, whole))) return 'OFFER_FRACTION';
  const offered = context.ledger.chargedOn(agent).subtract(agent.allocated).unallocated().nonShared();
  const withOffered = agent.available.add(offered).filter((entry) => isResourceVisible(client, entry));
  return isRequestMet(request, withOffered) ? 'OFFERED' : 'IN_USE';
}

/** Whether the request fails only because of what is held for a claim or kept for a framework, or is on offer to its holder. */
function isClaimed(
  { holds, keeps, query }: ExplainQueryContext,
  { agent, client }: AgentClientPair,
  request: ResourceRequest,
): boolean {
  const hold = holds.get(agent);
  if (hold === undefined && !keeps.has(agent)) return false;
  const unused = agent.total
    .subtract(agent.allocated.unallocated())
    .filter((entry) => isResourceVisible(client, entry));
  const kept = (keeps.get(agent) ?? []).flatMap((keep) => (keep.client === client ? [] : keep.secured));
  const claimed = hold === undefined ? [] : [hold.claim.client === client ? hold.held : hold.secured];
  const rest = unused.subtract(Resources.sum([...kept, ...claimed]));
  // If the query names no resources, report a claim that holds most of the unused resources, even though the remainder
  // is still offered.
  const isMostlyHeld = ['cpus', 'mem', 'gpus'].some((name) => 2 * rest.scalarMilli(name) < unused.scalarMilli(name));
  if (query.wanted.isEmpty && canRunTask(unused) && isMostlyHeld) return true;
  return isRequestMet(request, unused) && !isRequestMet(request, rest);
}

/** Whether the limits forbid the request even after all offers are declined (OFFERED), or all tasks have exited too (IN_USE). */
function isBeyondLimits(
  { quota, ledger }: ExplainQueryContext,
  { agent, client }: AgentClientPair,
  request: ResourceRequest,
  held: 'OFFERED' | 'IN_USE',
): boolean {
  if (quota === undefined) return false;
  const limits = held === 'OFFERED' ? quota.remainingLimitsWithoutOffers(client.role) : quota.limitsOf(client.role);
  const whole = agent.total.filter((entry) => isResourceVisible(client, entry));
  return !isRequestMet(request, shrinkQuotaResources(whole, limits, ledger.names));
}

function quotaReason(
  { quota, ledger }: ExplainQueryContext,
  { client }: AgentClientPair,
  free: Resources,
  request: ResourceRequest,
): 'QUOTA_LIMIT' | 'HEADROOM' | undefined {
  if (quota === undefined || !isRequestMet(request, free)) return undefined;
  const shrunk = (target: Float64Array) => shrinkQuotaResources(free, target, ledger.names);
  if (!isRequestMet(request, shrunk(quota.remainingLimits(client.role)))) return 'QUOTA_LIMIT';
  return isRequestMet(request, shrunk(quota.allowance(client.role))) ? undefined : 'HEADROOM';
}

/** Returns the part of `visible` that would be offered after applying the offer fraction and quota. */
export function offerableResources(context: ExplainQueryContext, pair: AgentClientPair, visible: Resources): Resources {
  const { quota, ledger } = context;
  const part = applyOfferFraction(context, pair, visible);
  return quota === undefined ? part : shrinkQuotaResources(part, quota.allowance(pair.client.role), ledger.names);
}

/** Returns the part of `visible` that `maxOfferFraction` allows in one offer. */
export function applyOfferFraction(
  { maxOfferFraction, minimum, ledger }: ExplainQueryContext,
  pair: AgentClientPair,
  visible: Resources,
): Resources {
  const context = { maxOfferFraction, minimum, names: ledger.names, random: CONSTANT_RANDOM };
  return limitToOfferFraction(context, pair, visible, Resources.empty);
}
