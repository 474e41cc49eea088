/**
 * Computes the structured data of a reason for one agent and client. Only called for reasons that are reported. Pure.
 */
import { assertPresent } from '../../base/assert.js';
import type { RoleNode } from '../allocator/allocator-state.js';
import {
  canRunTask,
  isAllocatableToClient,
  isResourceVisible,
  missingCapabilityForKind,
} from '../allocator/eligibility.js';
import { shrinkQuotaResources } from '../allocator/shrink.js';
import { fromMilli } from '../resources/resource-value.js';
import { Resources } from '../resources/resources.js';
import { isStrictSubroleOf } from '../resources/roles.js';
import {
  applyOfferFraction,
  isKeptOnOffer,
  missingCapability,
  offerableResources,
  visibleFreeResources,
} from './blocking-reasons.js';
import { describeFailedConstraint } from './constraint-text.js';
import { type AgentClientPair, type ExplainQueryContext, resourceRequestForClient } from './context.js';
import { findResourceShortfalls, isForRevocable, isRequestMet } from './resource-request.js';
import type { ExplainReasonCode, ReasonDetail, ResourceHolder, ResourceShortfall } from './types.js';

/** Maximum number of holders listed per reason. */
const MAX_HOLDERS = 5;

export function buildReasonDetail(
  context: ExplainQueryContext,
  code: ExplainReasonCode,
  pair: AgentClientPair,
): ReasonDetail {
  switch (code) {
    case 'UNREACHABLE':
    case 'DEACTIVATED':
    case 'DRAINING':
    case 'MAINTENANCE':
    case 'FULL':
      return { ...context.masterState.findAgentBlocker(pair.agent.id), code };
    case 'CAPABILITY':
      return capabilityDetail(context, pair);
    case 'REGION': {
      const region = pair.agent.info.domain?.fault_domain?.region.name;
      return { code, region, masterRegion: context.region };
    }
    case 'CONSTRAINT':
      return { code, constraint: constraintOf(context, pair) };
    case 'TOO_SMALL': {
      const request = resourceRequestForClient(context, pair.client);
      const hasNoRevocable = isForRevocable(request) && pair.agent.total.revocable().isEmpty;
      return { code, shortages: findResourceShortfalls(request, pair.agent.total), hasNoRevocable };
    }
    case 'RESERVED':
      return reservedDetail(context, pair);
    case 'OFFER_FRACTION':
      return fractionDetail(context, pair);
    case 'IN_USE':
      return withTurns(context, pair, withLoans(context, pair, heldDetail(context, code, pair)));
    case 'OFFERED': {
      const detail = heldDetail(context, code, pair);
      if (detail.isOwn !== true) return detail;
      const isKept = isKeptOnOffer(context, pair) || undefined;
      return withAbsentResource(context, pair, { ...detail, isKept }, detail.holders?.[0]?.resources);
    }
    case 'AVAILABLE': {
      if (!context.query.wanted.isEmpty) return { code };
      const offer = offerableResources(context, pair, visibleFreeResources(context, pair));
      return withAbsentResource(context, pair, { code }, offer);
    }
    case 'CLAIMED':
      return withTurns(context, pair, claimedDetail(context, pair));
    case 'QUOTA_LIMIT':
      return limitDetail(context, pair);
    case 'HEADROOM':
      return headroomDetail(context, pair);
    case 'BELOW_MINIMUM': {
      const minimum = resourceRequestForClient({ ...context, query: { wanted: Resources.empty } }, pair.client);
      return { code, shortages: findResourceShortfalls(minimum, visibleFreeResources(context, pair)) };
    }
    case 'FILTERED':
      return withTurns(context, pair, filterDetail(context, pair));
    default:
      return { code };
  }
}

function capabilityDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const { agent, client } = pair;
  const missing = missingCapability(context, pair);
  if (missing !== undefined) return { code: 'CAPABILITY', ...missing };
  const withheld = agent.total.entries.find(
    ({ kind }) => isAllocatableToClient(client, kind) && missingCapabilityForKind(client, kind) !== undefined,
  );
  const capability = withheld === undefined ? undefined : missingCapabilityForKind(client, withheld.kind);
  return { code: 'CAPABILITY', capability, lackedBy: 'framework' };
}

function constraintOf({ query, ledger }: ExplainQueryContext, { agent, client }: AgentClientPair): string | undefined {
  const ofFramework = ledger.frameworks.get(client.frameworkId)?.offerConstraints?.role_constraints;
  const constraints = query.constraints ?? ofFramework?.[client.role.path];
  return constraints === undefined ? undefined : describeFailedConstraint(constraints, agent.info);
}

/** Lists the roles for which the missing resources are reserved. */
function reservedDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const { agent, client } = pair;
  const open = agent.total.filter((entry) => isResourceVisible(client, entry));
  const shortages = findResourceShortfalls(resourceRequestForClient(context, client), open);
  const names = new Set(shortages.map(({ name }) => name));
  const withheld = agent.total.filter(
    ({ kind }) => !isAllocatableToClient(client, kind) && (names.size === 0 || names.has(kind.name)),
  );
  const roles = new Set(withheld.entries.map(({ kind }) => kind.reservationRole));
  const holders = Array.from(roles, (role) => ({ role, resources: withheld.reservedTo(role) }));
  return { code: 'RESERVED', shortages, holders };
}

/** Reports how far the agent's largest possible offer falls short of the request. */
function fractionDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const { agent, client } = pair;
  const request = resourceRequestForClient(context, client);
  const ofWhole = applyOfferFraction(
    context,
    pair,
    agent.total.filter((entry) => isResourceVisible(client, entry)),
  );
  const ofFree = applyOfferFraction(context, pair, visibleFreeResources(context, pair));
  const offer = isRequestMet(request, ofWhole) ? ofFree : ofWhole;
  return {
    code: 'OFFER_FRACTION',
    shortages: findResourceShortfalls(request, offer),
    fraction: context.maxOfferFraction,
  };
}

/** Lists the frameworks that use the missing resources or hold offers for them. */
function heldDetail(context: ExplainQueryContext, code: 'IN_USE' | 'OFFERED', pair: AgentClientPair): ReasonDetail {
  const { agent, client } = pair;
  const shortages = findResourceShortfalls(
    resourceRequestForClient(context, client),
    visibleFreeResources(context, pair),
  );
  const holders =
    code === 'OFFERED'
      ? offerHolders(context, pair)
      : taskHolders(context, pair).map((holder) => withIdleExecutors(context, pair, holder));
  const sinceUnixMs = earliest(holders);
  const isOwn =
    code === 'OFFERED' && holders.some(({ frameworkId, role }) => isQueried(context, pair, frameworkId, role));
  const names = new Set(shortages.map(({ name }) => name));
  const missing = (holder: ResourceHolder) =>
    holder.resources.filter(({ kind }) => names.size === 0 || names.has(kind.name) || agent.available.isEmpty);
  const isOwnOffer = ({ frameworkId, role }: ResourceHolder) => isOwn && isQueried(context, pair, frameworkId, role);
  const listed = holders
    .filter((holder) => isOwnOffer(holder) || !missing(holder).isEmpty)
    .sort(
      (a, b) =>
        Number(isOwnOffer(b)) - Number(isOwnOffer(a)) ||
        (isOwnOffer(a) ? b.resources.scalar('cpus') - a.resources.scalar('cpus') : 0),
    )
    .slice(0, MAX_HOLDERS);
  return { code, shortages, holders: listed, sinceUnixMs, ...(isOwn ? { isOwn } : {}) };
}

function withIdleExecutors(
  { masterState }: ExplainQueryContext,
  { agent }: AgentClientPair,
  holder: ResourceHolder,
): ResourceHolder {
  const ofFramework = Resources.sum(masterState.idleExecutorResources(agent.id, holder.frameworkId ?? ''));
  const idle = ofFramework.byAllocationRole().get(holder.role)?.unallocated();
  return idle === undefined ? holder : { ...holder, idle };
}

function withTurns(context: ExplainQueryContext, { client }: AgentClientPair, detail: ReasonDetail): ReasonDetail {
  const getsTurns = context.isBatchWaiting && context.query.frameworkId !== undefined && !client.isBuiltInScheduler;
  return getsTurns ? { ...detail, getsTurns } : detail;
}

function withAbsentResource(
  context: ExplainQueryContext,
  pair: AgentClientPair,
  detail: ReasonDetail,
  offer = Resources.empty,
): ReasonDetail {
  if (canRunTask(offer)) return detail;
  return withTurns(context, pair, { ...detail, absentResource: offer.scalarMilli('cpus') > 0 ? 'memory' : 'CPUs' });
}

function claimedDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const hold = context.holds.get(pair.agent);
  const holderOf = ({ frameworkId, role }: AgentClientPair['client'], resources: Resources): ResourceHolder => ({
    frameworkId,
    frameworkName: context.masterState.findFrameworkName(frameworkId),
    role: role.path,
    resources,
  });
  const kept = (context.keeps.get(pair.agent) ?? [])
    .filter(({ client, secured }) => client !== pair.client && !secured.isEmpty)
    .map(({ client, kind, secured }) => ({
      ...holderOf(client, secured),
      keptFor: kind === 'turn' ? kind : ('replacement' as const),
    }));
  const claimed = hold && { ...holderOf(hold.claim.client, hold.secured), claimName: hold.claim.request.name };
  const request = resourceRequestForClient(context, pair.client);
  return {
    code: 'CLAIMED',
    shortages: findResourceShortfalls(request, visibleFreeResources(context, pair)),
    holders: [...kept, ...(claimed === undefined ? [] : [claimed])],
  };
}

function isQueried(
  { query }: ExplainQueryContext,
  { client }: AgentClientPair,
  frameworkId: string | undefined,
  role: string,
): boolean {
  return query.frameworkId !== undefined && frameworkId === client.frameworkId && role === client.role.path;
}

function earliest(holders: readonly ResourceHolder[]): number | undefined {
  const times = holders.flatMap(({ sinceUnixMs }) => (sinceUnixMs === undefined ? [] : [sinceUnixMs]));
  return times.length === 0 ? undefined : Math.min(...times);
}

function offerHolders(
  { masterState, ledger }: ExplainQueryContext,
  { agent }: AgentClientPair,
): readonly ResourceHolder[] {
  const known = Array.from(masterState.offersOn(agent.id), (offer) => ({
    frameworkId: offer.frameworkId,
    frameworkName: masterState.findFrameworkName(offer.frameworkId),
    role: offer.role,
    resources: offer.resources.unallocated(),
    offerId: offer.id,
    sinceUnixMs: offer.madeAtUnixMs,
    untilUnixMs: offer.expiresAtUnixMs,
    heldUntilUnixMs: offer.holdCheckAtUnixMs,
  }));
  if (known.length > 0) return known.sort((a, b) => a.sinceUnixMs - b.sinceUnixMs);
  return holdersOf(masterState, agent, ledger.clients, (held, used) => held.subtract(used));
}

function taskHolders(
  { masterState, ledger, holds, keeps }: ExplainQueryContext,
  { agent }: AgentClientPair,
): readonly ResourceHolder[] {
  const offers: ResourceHolder[] = Array.from(masterState.offersOn(agent.id));
  const hold = holds.get(agent);
  // Held resources are charged like an offer, and no task uses them.
  if (hold !== undefined) offers.push({ ...hold.claim.request, resources: hold.held });
  for (const { client, held } of keeps.get(agent) ?? [])
    offers.push({ frameworkId: client.frameworkId, role: client.role.path, resources: held });
  if (offers.length === 0)
    return holdersOf(masterState, agent, ledger.clients, (held, used) => held.subtract(held.subtract(used)));
  const offeredTo = (holder: ResourceHolder) =>
    Resources.sum(
      offers
        .filter(({ frameworkId, role }) => frameworkId === holder.frameworkId && role === holder.role)
        .map(({ resources }) => resources.unallocated()),
    );
  return holdersOf(masterState, agent, ledger.clients, (held) => held)
    .map((holder) => ({ ...holder, resources: holder.resources.subtract(offeredTo(holder)) }))
    .filter(({ resources }) => !resources.isEmpty);
}

/**
 * Lists the clients on the agent, most CPUs first. `part` selects what to report from a client's resources, given its
 * role's usage.
 */
function holdersOf(
  masterState: ExplainQueryContext['masterState'],
  agent: AgentClientPair['agent'],
  clients: ExplainQueryContext['ledger']['clients'],
  part: (held: Resources, used: Resources) => Resources,
): readonly ResourceHolder[] {
  const usedBy = agent.allocated.byAllocationRole();
  const holders: ResourceHolder[] = [];
  for (const [slot, held] of agent.allocations.entries()) {
    const client = clients[slot];
    if (client === undefined) continue;
    const role = client.role.path;
    const resources = part(held, usedBy.get(role) ?? Resources.empty).unallocated();
    const { frameworkId } = client;
    if (!resources.isEmpty)
      holders.push({ frameworkId, frameworkName: masterState.findFrameworkName(frameworkId), role, resources });
  }
  return holders.sort((a, b) => b.resources.scalarMilli('cpus') - a.resources.scalarMilli('cpus'));
}

/**
 * Builds the QUOTA_LIMIT detail. It names the role or ancestor with the tightest limit on the first missing resource,
 * and lists all shortfalls that this role's limits cause.
 */
function limitDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const { names } = context.ledger;
  const { role } = pair.client;
  const limits = assertPresent(context.quota, 'a limit is a quota').remainingLimits(role);
  const ownerOf = (name: string) => limitOwner(role, names.names.indexOf(name), limits);
  const shortages = quotaShortfalls(context, pair, limits);
  // Fall back to the agent's resource names, because `shortages` is empty if the query names no resources and there is
  // no minimum offer size.
  const owner = [...shortages.map(({ name }) => name), ...pair.agent.total.names()].map(ownerOf).find(Boolean) ?? role;
  const limited = shortages.flatMap((shortage): readonly ResourceShortfall[] => {
    const index = names.indexOf(shortage.name);
    const limit = owner.quota?.limits.get(index);
    if (limit === undefined || ownerOf(shortage.name) !== owner) return [];
    return [{ ...shortage, limit: fromMilli(limit), consumed: fromMilli(owner.consumed(index)) }];
  });
  return { code: 'QUOTA_LIMIT', role: owner.path, shortages: limited };
}

function limitOwner(role: RoleNode, index: number, remaining: Float64Array): RoleNode | undefined {
  for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent) {
    const limit = at.quota?.limits.get(index);
    if (limit !== undefined && Math.max(0, limit - at.consumed(index)) <= (remaining[index] ?? 0)) return at;
  }
  return undefined;
}

function withLoans(
  { ledger, quota }: ExplainQueryContext,
  { client }: AgentClientPair,
  detail: ReasonDetail,
): ReasonDetail {
  const missing = quota?.findMissing(client.role);
  const lent = ledger.names.names.filter(
    (name, index) =>
      (missing?.[index] ?? 0) > 0 &&
      detail.shortages?.some((one) => one.name === name) &&
      ledger.lending.onLoan(index) > 0,
  );
  return lent.length === 0 ? detail : { ...detail, lent };
}

/** Lists the roles with unmet guarantees, and their shortfall in the requested resources. */
function headroomDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const { quota, ledger } = context;
  const code = 'HEADROOM';
  if (quota === undefined) return { code };
  const { client } = pair;
  const shortages = quotaShortfalls(context, pair, quota.allowance(client.role));
  const names = new Set(shortages.map(({ name }) => name));
  const holders: ResourceHolder[] = [];
  for (const role of ledger.tree.all()) {
    const servesClient = role === client.role || isStrictSubroleOf(client.role.path, role.path);
    const missing = servesClient ? undefined : quota.findUnsatisfied(role);
    if (missing === undefined) continue;
    const parts = [...names].flatMap((name) => {
      const milli = missing[ledger.names.indexOf(name)] ?? 0;
      return milli > 0 ? [{ name, type: 'SCALAR' as const, scalar: { value: fromMilli(milli) } }] : [];
    });
    if (parts.length > 0) holders.push({ role: role.path, resources: Resources.of(parts) });
  }
  return { code, shortages, holders: holders.slice(0, MAX_HOLDERS) };
}

/**
 * Returns the shortfalls caused by quota alone: what the request would be missing if the agent were idle and its offer
 * were capped at `allowance`.
 */
function quotaShortfalls(
  context: ExplainQueryContext,
  { agent, client }: AgentClientPair,
  allowance: Float64Array,
): readonly ResourceShortfall[] {
  const whole = agent.total.filter((entry) => isResourceVisible(client, entry));
  const fitting = resourceRequestForClient(context, client).filter((needs) => isRequestMet([needs], whole));
  const allowed = shrinkQuotaResources(whole, allowance, context.ledger.names);
  // If quota allows what the query asks for, it blocks one of the client's offer requests.
  const blocked =
    isRequestMet(fitting, allowed) && client.requests?.match(agent, visibleFreeResources(context, { agent, client }));
  const wanted =
    blocked &&
    Resources.of(Object.entries(blocked.amounts).map(([name, value]) => ({ name, type: 'SCALAR', scalar: { value } })));
  return findResourceShortfalls(
    wanted ? resourceRequestForClient({ ...context, query: { wanted } }, client) : fitting,
    allowed,
  );
}

function filterDetail(context: ExplainQueryContext, pair: AgentClientPair): ReasonDetail {
  const { ledger, masterState, now } = context;
  const offer = offerableResources(context, pair, visibleFreeResources(context, pair));
  const filter = ledger.filters.findBlocking(pair.client.slot, pair.agent.slot, offer, now.monotonicMs);
  if (filter === undefined) return { code: 'FILTERED' };
  const { decline } = filter;
  const unixMsOf = (monotonicMs: number) => now.unixMs + monotonicMs - now.monotonicMs;
  return {
    code: 'FILTERED',
    untilUnixMs: unixMsOf(filter.untilMs),
    sinceUnixMs: decline === undefined ? undefined : unixMsOf(decline.atMs),
    offerId: decline === undefined ? undefined : masterState.offerIdOf(decline.offer),
  };
}
