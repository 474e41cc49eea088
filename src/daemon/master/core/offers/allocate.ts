/**
 * Runs the allocator on schedule and sends its decisions as OFFERS events of at most MAX_OFFERS_PER_EVENT offers. A
 * long run is split into slices by calling `allocate` repeatedly with the same arguments.
 */

import { assertPresent } from '../../../../base/assert.js';
import type { OfferDecision } from '../../../../offers/allocator/allocator.js';
import type { ClaimRescind } from '../../../../offers/claims/types.js';
import { OFFER_ANSWER_MS, SHARING_RUN_MS } from '../../../../offers/timing.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { offerReportToEvent } from '../../../../wire/offer-requests.js';
import { sendToFramework } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { ALLOCATION_PAIRS_PER_STEP, BUSY_STEP_ALLOCATION_LIMIT, MAX_OFFERS_PER_EVENT } from '../limits.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { Context } from '../step/context.js';
import { watchHeldOffer } from './held-offers.js';
import { sendInverseOffers } from './inverse-offers.js';
import { makeOffer, rescindOffer } from './outstanding-offers.js';
import { rescindWithFilter } from './reclaim.js';

/**
 * Runs one allocation slice, or less under load. `busySteps` counts the consecutive steps with many events, up to this
 * one. Returns whether more work is due now.
 */
export function allocateSlice(context: Context, busySteps: number): boolean {
  const run = context.allocation.currentRun();
  if (run === undefined) return false;
  const { allocator, now } = context;
  const { allocationBudget, everySteps } = BUSY_STEP_ALLOCATION_LIMIT;
  if (busySteps > 0 && busySteps % everySteps !== 1) return true;
  const budget = busySteps === 0 ? ALLOCATION_PAIRS_PER_STEP : allocationBudget;
  const {
    offers,
    inverseOffers,
    hasSearches,
    more,
    rescinds = [],
  } = allocator.allocate(run.agentIds, now.monotonicMs, budget);
  // The pieces of a gang must arrive in one event.
  sendOffers(context, offers, offers.some(({ claim }) => claim === 'ready') ? offers.length : MAX_OFFERS_PER_EVENT);
  for (const rescind of rescinds) rescindForClaim(context, rescind);
  sendInverseOffers(context, inverseOffers);
  sendOfferReports(context);
  publishChange(context, { type: 'sums-changed' });
  if (!more) {
    context.allocation.endRun();
    if (hasSearches === true) context.allocation.requestSearch(now.monotonicMs);
    if (run.agentIds !== undefined) requestQuotaAllocation(context);
    scheduleSharingRun(context);
  }
  return !context.allocation.isIdle;
}

export function sendOfferReports(context: Context): void {
  for (const { frameworkId, report } of context.allocator.requests.takeReports()) {
    const framework = assertPresent(context.state.frameworks.get(frameworkId), 'the framework of a report must exist');
    sendToFramework(context, framework, offerReportToEvent(report));
  }
}

/** Schedules a run without agents, in which the allocator expires and offers what it keeps for frameworks. */
function scheduleSharingRun(context: Context): void {
  const { allocation, allocator, state } = context;
  if (state.isSharingRunScheduled || !allocator.sharing.needsRun) return;
  state.isSharingRunScheduled = true;
  context.after(SHARING_RUN_MS, () => {
    state.isSharingRunScheduled = false;
    allocation.requestNow(context.now.monotonicMs, '');
  });
}

/**
 * Requests a full allocation run at the next interval if quotas exist. With quotas, a change on one agent affects all
 * others: a finished task frees headroom under a limit, and a satisfied guarantee releases resources withheld
 * elsewhere.
 */
export function requestQuotaAllocation(context: Context): void {
  if (context.state.quotas.size > 0) context.allocation.requestAtInterval(context.now.monotonicMs);
}

/**
 * Rescinds an agent's offers to free resources for a claim. It first gives frameworks time to answer their offers,
 * because a launch on a rescinded offer is lost. Not every framework retries, and a gang would start without a member.
 */
function rescindForClaim(context: Context, { agentId, declinedBy, except }: ClaimRescind): void {
  const { agents } = context.state;
  const offers = [...(agents.get(agentId)?.offers.values() ?? [])].filter(
    ({ frameworkId, role }) => frameworkId !== except?.frameworkId || role !== except.role,
  );
  const rescind = () => {
    for (const offer of offers.filter((one) => agents.get(agentId)?.offers.get(one.id) === one)) {
      if (offer.frameworkId === declinedBy) rescindWithFilter(context, offer);
      else rescindOffer(context, offer);
    }
    context.allocation.requestNow(context.now.monotonicMs, agentId);
  };
  const ages = offers.map(({ madeAtUnixMs }) => Math.max(0, context.now.unixMs - madeAtUnixMs));
  const waitMs = OFFER_ANSWER_MS - Math.min(...ages);
  if (waitMs > 0) context.after(waitMs, rescind);
  else rescind();
}

function sendOffers(context: Context, decisions: readonly OfferDecision[], maxPerEvent: number): void {
  const byFramework = new Map<FrameworkRecord, mesos.Offer[]>();
  for (const decision of decisions) {
    const framework = assertPresent(
      context.state.frameworks.get(decision.frameworkId),
      'the framework of an offer must exist',
    );
    const agent = assertPresent(context.state.agents.get(decision.agentId), 'the agent of an offer must exist');
    const offer = makeOffer(context, framework, agent, decision);
    watchHeldOffer(context, offer);
    const offers = byFramework.get(framework);
    if (offers === undefined) byFramework.set(framework, [offer.message]);
    else offers.push(offer.message);
  }
  // A partial offer leaves resources on the agent for the next run.
  if (decisions.length > 0 && context.config.maxOfferFraction !== undefined)
    context.allocation.requestAtInterval(context.now.monotonicMs);
  for (const [framework, offers] of byFramework) {
    framework.count('offers/sent', offers.length);
    for (let from = 0; from < offers.length; from += maxPerEvent)
      sendToFramework(context, framework, {
        type: 'OFFERS',
        offers: { offers: offers.slice(from, from + maxPerEvent) },
      });
  }
}
