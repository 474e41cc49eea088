/**
 * Checks whether a framework without offers is waiting for the resources in another framework's offer, before that
 * offer is rescinded (--rescind-held-offers-after). Applies the allocation run's eligibility rules as if the offer had
 * been returned. Quota headroom is ignored, because the role it is kept for is also waiting. Pure.
 */
import { Resources } from '../resources/resources.js';
import type { AgentState, FrameworkRoleClient } from './allocator-state.js';
import { findAgentClientMismatch, isQuotaResource, isResourceVisible } from './eligibility.js';
import type { Ledger } from './ledger.js';
import { isAllocatable, type MinAllocatable } from './min-allocatable.js';
import { limitToOfferFraction } from './offer-fraction.js';
import { tightestLimits } from './quota-run.js';
import { CONSTANT_RANDOM, shrinkQuotaResources } from './shrink.js';

export interface OfferDemandContext {
  readonly ledger: Ledger;
  /** The cluster's default minimum offer size. */
  readonly minimum: MinAllocatable;
  readonly maxOfferFraction: number | undefined;
  readonly nowMs: number;
  readonly counts?: ((frameworkId: string, role: string) => boolean) | undefined;
}

interface HeldOffer {
  readonly frameworkId: string;
  readonly agent: AgentState;
  /** The offered resources, tagged with their allocation role. */
  readonly resources: Resources;
}

/** Whether another framework without offers could receive part of `offer`. O(active frameworks without offers). */
export function couldOtherFrameworkUseOffer(context: OfferDemandContext, offer: HeldOffer): boolean {
  const { agent } = offer;
  if (!agent.active || !agent.whitelisted) return false;
  for (const client of context.ledger.waitingClients)
    if (
      client.frameworkId !== offer.frameworkId &&
      wouldTake(context, client, offer) &&
      context.counts?.(client.frameworkId, client.role.path) !== false
    )
      return true;
  return false;
}

function wouldTake(context: OfferDemandContext, client: FrameworkRoleClient, { agent, resources }: HeldOffer): boolean {
  const { ledger, minimum, maxOfferFraction, nowMs } = context;
  if (findAgentClientMismatch(agent, client) !== undefined) return false;
  const given = resources.unallocated();
  if (!given.entries.some((entry) => isResourceVisible(client, entry))) return false;
  const visible = agent.available.add(given.nonShared()).filter((entry) => isResourceVisible(client, entry));
  const { filters, names } = ledger;
  const split = { maxOfferFraction, minimum, names, random: CONSTANT_RANDOM };
  const part = limitToOfferFraction(split, { agent, client }, visible, Resources.empty);
  const offer = withinLimits(context, client, part, resources);
  if (!isAllocatable(offer, client.minAllocatable ?? minimum)) return false;
  if (client.requests !== undefined) return client.requests.match(agent, offer) !== undefined;
  // A run checks filters against both the visible and the offered resources. Checking the smaller set suffices, because
  // a filter also blocks subsets.
  return filters.findBlocking(client.slot, agent.slot, offer, nowMs) === undefined;
}

/** Shrinks `visible` to the quota limits of the role and its ancestors, as if `given` had been released. */
function withinLimits(
  { ledger }: OfferDemandContext,
  client: FrameworkRoleClient,
  visible: Resources,
  given: Resources,
): Resources {
  const { names, tree } = ledger;
  const role = given.allocationRole;
  const holder = role === undefined ? undefined : tree.find(role);
  const quotaResources = given.filter(isQuotaResource);
  const left = tightestLimits(client.role, names.size, (at, index, milli) => {
    const returned = holder?.isWithin(at) === true ? quotaResources.quantityMilli(names.names[index] ?? '') : 0;
    return Math.max(0, milli - at.consumed(index) + returned);
  });
  return shrinkQuotaResources(visible, left, names);
}
