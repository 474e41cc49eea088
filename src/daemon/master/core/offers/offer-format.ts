/**
 * Formats an offer for its framework's capabilities. Without MULTI_ROLE it has no allocation_info, and without
 * RESERVATION_REFINEMENT it uses the old reservation format. See docs/protocol.md#offers-and-filters.
 */
import type { OfferDecision } from '../../../../offers/allocator/allocator.js';
import { CLAIM_OFFER_ATTRIBUTE } from '../../../../wire/claims.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';

export function buildOfferMessage(
  offerId: string,
  framework: FrameworkRecord,
  agent: AgentRecord,
  decision: OfferDecision,
): mesos.Offer {
  const multiRole = framework.has('MULTI_ROLE');
  const visible = multiRole ? decision.resources : decision.resources.unallocated();
  const executors = agent.allocations.get(framework.id)?.executors;
  return {
    id: { value: offerId },
    framework_id: framework.wireId,
    agent_id: agent.wireId,
    hostname: agent.info.hostname,
    resources: framework.has('RESERVATION_REFINEMENT') ? visible.toWire() : visible.toPreRefinement(),
    executor_ids:
      executors === undefined ? undefined : Array.from(executors.values(), (executor) => executor.info.executor_id),
    attributes: attributesOf(agent, decision),
    unavailability: agent.unavailability,
    url: agentUrl(agent),
    allocation_info: multiRole ? { role: decision.role } : undefined,
    domain: agent.info.domain,
  };
}

/** Marks held resources in the offer itself, because it can overtake the CLAIM response that names its agent. */
function attributesOf({ info }: AgentRecord, { claim }: OfferDecision): mesos.Attribute[] | undefined {
  if (claim === undefined) return info.attributes;
  return [...(info.attributes ?? []), { name: CLAIM_OFFER_ATTRIBUTE, type: 'TEXT', text: { value: claim } }];
}

export function agentUrl({ info: { hostname }, ip, port }: AgentRecord): mesos.URL {
  return { scheme: 'http', address: { hostname, ip, port }, path: '/slave(1)' };
}
