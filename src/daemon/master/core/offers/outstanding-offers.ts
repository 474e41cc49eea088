/**
 * Creates, rescinds and silently discards offers. An offer is indexed in four places (state, framework, agent,
 * allocator) and is removed from all of them together. The caller that removes it decides what happens to its
 * resources. See src/wire/proto/DESIGN.md#offers-and-filters.
 */
import { assert, assertPresent } from '../../../../base/assert.js';
import type { OfferDecision } from '../../../../offers/allocator/allocator.js';
import type { OfferOutcome } from '../events/change.js';
import { sendToFramework } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import { OfferRecord } from '../model/offer.js';
import type { Context } from '../step/context.js';

export function makeOffer(
  context: Context,
  framework: FrameworkRecord,
  agent: AgentRecord,
  decision: OfferDecision,
): OfferRecord {
  const id = context.state.newOfferId();
  const executors = agent.allocations.get(framework.id)?.executors;
  const { offerTimeoutMs } = context.config;
  const { unixMs } = context.now;
  const offer = new OfferRecord(decision, {
    id,
    framework,
    agent,
    executorIds: executors && Array.from(executors.values(), ({ info }) => info.executor_id),
    madeAtUnixMs: unixMs,
    expiresAtUnixMs: offerTimeoutMs === undefined ? undefined : unixMs + offerTimeoutMs,
  });
  context.state.offers.set(id, offer);
  framework.offers.set(id, offer);
  framework.offeredTally.add(offer.resources);
  agent.offers.set(id, offer);
  if (offerTimeoutMs !== undefined)
    offer.timeout = context.after(offerTimeoutMs, () => rescindOffer(context, offer, { outcome: 'EXPIRED' }));
  publishChange(context, { type: 'offer-made', offer });
  return offer;
}

/**
 * Removes an offer from the master's indexes. The allocator still counts its resources as offered. A framework that was
 * at --max-offers-per-framework gets new offers at the next interval, as after a decline.
 */
export function removeOffer(context: Context, offer: OfferRecord, result: OfferOutcome): void {
  const framework = assertPresent(
    context.state.frameworks.get(offer.frameworkId),
    'the framework of an offer must exist',
  );
  const agent = assertPresent(context.state.agents.get(offer.agentId), 'the agent of an offer must exist');
  assert(context.state.offers.delete(offer.id), 'the offer must be outstanding');
  framework.offers.delete(offer.id);
  framework.offeredTally.subtract(offer.resources);
  agent.offers.delete(offer.id);
  context.timers.cancel(offer.timeout);
  context.timers.cancel(offer.holdCheck);
  if (context.allocator.offerEnded(framework.id, offer)) context.allocation.requestAtInterval(context.now.monotonicMs);
  publishChange(context, { type: 'offer-ended', offer, result });
}

/**
 * Returns offered resources to the allocator, which offers them again at the next interval
 * (src/DESIGN.md#when-resources-are-offered). The decline filter records `offered.id`, so that `mesoctl why` can name
 * the declined offer.
 */
export function recoverOfferedResources(
  context: Context,
  offered: Pick<OfferRecord, 'id' | 'frameworkId' | 'agentId' | 'resources' | 'requestId'>,
  refuseUntilMs?: number,
): void {
  const { id, frameworkId, agentId, requestId, resources } = offered;
  if (resources.isEmpty) return;
  const decline = { atMs: context.now.monotonicMs, offer: context.state.offerNumberOf(id) };
  const refuse = refuseUntilMs === undefined ? undefined : { untilMs: refuseUntilMs, decline };
  context.allocator.recoverResources({ frameworkId, agentId, resources, allocated: false, refuse, requestId });
  context.allocation.requestAtInterval(context.now.monotonicMs);
  if (refuseUntilMs !== undefined) context.allocation.requestAtInterval(context.now.monotonicMs, refuseUntilMs);
}

/**
 * Removes an offer and recovers its resources without sending RESCIND: the framework already knows, or is disconnected.
 */
export function discardOffer(context: Context, offer: OfferRecord, result: OfferOutcome, refuseUntilMs?: number): void {
  removeOffer(context, offer, result);
  recoverOfferedResources(context, offer, refuseUntilMs);
}

export function rescindOffer(
  context: Context,
  offer: OfferRecord,
  result: OfferOutcome = { outcome: 'RESCINDED' },
  refuseUntilMs?: number,
): void {
  const framework = assertPresent(
    context.state.frameworks.get(offer.frameworkId),
    'the framework of an offer must exist',
  );
  discardOffer(context, offer, result, refuseUntilMs);
  framework.count('offers/rescinded');
  sendToFramework(context, framework, { type: 'RESCIND', rescind: { offer_id: { value: offer.id } } });
}
