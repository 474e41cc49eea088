/**
 * Creates, answers and rescinds inverse offers. Each is indexed in four places (state, framework, agent, allocator) and
 * is removed from all of them together. See src/wire/proto/DESIGN.md#inverse-offers.
 */
import { assert, assertPresent } from '../../../../base/assert.js';
import { getOrInsert } from '../../../../base/get-or-insert.js';
import type { InverseOfferDecision } from '../../../../offers/allocator/allocator.js';
import type * as allocator from '../../../../wire/gen/allocator.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { sendToFramework } from '../events/framework.js';
import { MAX_OFFERS_PER_EVENT } from '../limits.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import { InverseOfferRecord } from '../model/inverse-offer.js';
import { agentUrl } from '../model/offer.js';
import { unixMsToTimeInfo } from '../read/v1.js';
import type { Context } from '../step/context.js';
import { rescindOffer } from './outstanding-offers.js';

export function sendInverseOffers(context: Context, decisions: readonly InverseOfferDecision[]): void {
  const byFramework = new Map<FrameworkRecord, mesos.InverseOffer[]>();
  for (const decision of decisions) {
    const framework = assertPresent(
      context.state.frameworks.get(decision.frameworkId),
      'the framework of an inverse offer must exist',
    );
    const agent = assertPresent(context.state.agents.get(decision.agentId), 'the agent of an inverse offer must exist');
    const { message } = make(context, framework, agent, decision.unavailability);
    getOrInsert(byFramework, framework, () => []).push(message);
  }
  for (const [framework, messages] of byFramework)
    for (let from = 0; from < messages.length; from += MAX_OFFERS_PER_EVENT)
      sendToFramework(context, framework, {
        type: 'INVERSE_OFFERS',
        inverse_offers: { inverse_offers: messages.slice(from, from + MAX_OFFERS_PER_EVENT) },
      });
}

function make(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  unavailability: mesos.Unavailability,
): InverseOfferRecord {
  const id = context.state.newOfferId();
  const offer = new InverseOfferRecord(id, framework.id, agent.id, {
    id: { value: id },
    url: agentUrl(agent),
    framework_id: { value: framework.id },
    agent_id: { value: agent.id },
    unavailability,
  });
  context.state.inverseOffers.set(id, offer);
  framework.inverseOffers.set(id, offer);
  framework.touch();
  agent.inverseOffers.set(id, offer);
  const { offerTimeoutMs } = context.config;
  if (offerTimeoutMs !== undefined)
    offer.timeout = context.after(offerTimeoutMs, () => {
      rescindInverseOffer(context, offer);
      context.allocation.requestAtInterval(context.now.monotonicMs);
    });
  return offer;
}

/** Records the framework's response. It gets no new inverse offer for the agent before `untilMs`. */
export function recordInverseOfferResponse(
  context: Context,
  offer: InverseOfferRecord,
  status: allocator.InverseOfferStatus_Status,
  untilMs: number | undefined,
): void {
  take(context, offer);
  const framework_id = { value: offer.frameworkId };
  const timestamp = unixMsToTimeInfo(context.now.unixMs);
  const answer = { status: { status, framework_id, timestamp }, untilMs };
  context.allocator.updateInverseOffer(offer.frameworkId, offer.agentId, answer);
  context.allocation.requestAtInterval(context.now.monotonicMs, untilMs);
}

/** Removes an inverse offer without notifying the framework, which has disconnected or is resubscribing. */
export function discardInverseOffer(context: Context, offer: InverseOfferRecord): void {
  take(context, offer);
  context.allocator.updateInverseOffer(offer.frameworkId, offer.agentId);
}

export function rescindInverseOffer(context: Context, offer: InverseOfferRecord): void {
  discardInverseOffer(context, offer);
  const framework = assertPresent(
    context.state.frameworks.get(offer.frameworkId),
    'the framework of an inverse offer must exist',
  );
  sendToFramework(context, framework, {
    type: 'RESCIND_INVERSE_OFFER',
    rescind_inverse_offer: { inverse_offer_id: { value: offer.id } },
  });
}

/** Rescinds all offers and inverse offers for the agent. */
export function rescindAgentOffers(context: Context, agent: AgentRecord): void {
  for (const offer of agent.offers.values()) rescindOffer(context, offer);
  for (const offer of agent.inverseOffers.values()) rescindInverseOffer(context, offer);
}

/** Removes the inverse offer from the master's indexes, but not from the allocator. */
function take(context: Context, offer: InverseOfferRecord): void {
  assert(context.state.inverseOffers.delete(offer.id), 'the inverse offer must be outstanding');
  const framework = context.state.frameworks.get(offer.frameworkId);
  framework?.inverseOffers.delete(offer.id);
  framework?.touch();
  context.state.agents.get(offer.agentId)?.inverseOffers.delete(offer.id);
  context.timers.cancel(offer.timeout);
}
