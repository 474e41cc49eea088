/** Handles DECLINE, SUPPRESS, REVIVE, REQUEST and responses to inverse offers. See src/wire/proto/DESIGN.md#offers-and-filters. */

import { isRejection, type Rejection } from '../../../../base/rejection.js';
import { teamOf } from '../../../../security/rules/teams.js';
import type * as allocator from '../../../../wire/gen/allocator.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { OFFER_BUDGET_MS, type OfferBudget, offerBudgetsIn } from '../../../../wire/offer-budget.js';
import { OFFER_REQUEST_LIMITS, type OfferRequestUpdate } from '../../../../wire/offer-requests.js';
import { parseOfferRequestUpdates } from '../../../../wire/validation/offer-requests.js';
import { publishChange } from '../events/publish.js';
import type { FrameworkRecord } from '../model/framework.js';
import { sendOfferReports } from '../offers/allocate.js';
import { computeFilterExpiryMs, secondsUntilFilterExpiry } from '../offers/filters.js';
import { recordInverseOfferResponse } from '../offers/inverse-offers.js';
import { recoverOfferedResources, removeOffer } from '../offers/outstanding-offers.js';
import type { Context } from '../step/context.js';

/**
 * The minimum decline filter duration for which the declined resources may be reoffered immediately. With shorter
 * filters, that could cause a tight offer-decline loop.
 */
const LONG_REFUSAL_MS = 60_000;

/** Declines offers. Unknown offers and those of other frameworks are ignored. */
export function declineOffers(
  context: Context,
  framework: FrameworkRecord,
  offerIds: readonly mesos.OfferID[],
  filters: mesos.Filters | undefined,
): void {
  const untilMs = computeFilterExpiryMs(context, filters);
  const result = { outcome: 'DECLINED', refuseSeconds: secondsUntilFilterExpiry(context, untilMs) } as const;
  const isLong = untilMs !== undefined && untilMs >= context.now.monotonicMs + LONG_REFUSAL_MS;
  for (const { value } of offerIds) {
    const offer = framework.offers.get(value);
    if (offer === undefined) {
      framework.calls.refuse('OFFER', value, 'the offer is no longer valid');
      continue;
    }
    framework.count('offers/declined');
    removeOffer(context, offer, result);
    recoverOfferedResources(context, offer, untilMs);
    // Reallocate the agent immediately. Otherwise each subrole of a team that declines in turn would delay offers to
    // other teams by one allocation interval.
    if (isLong && offer.role.includes('/') && teamOf(context.teams, offer.role) !== undefined)
      context.allocation.requestNow(context.now.monotonicMs, offer.agentId);
  }
}

export function handleDecline(context: Context, framework: FrameworkRecord, decline: scheduler.Call_Decline): void {
  context.counters.add('messages_decline_offers');
  declineOffers(context, framework, decline.offer_ids ?? [], decline.filters);
}

/**
 * Returns the roles that a call applies to; an empty list means all. Drops the call and returns undefined if a role is
 * not subscribed.
 */
function resolveRoles(
  context: Context,
  framework: FrameworkRecord,
  roles: readonly string[],
): readonly string[] | undefined {
  const subscribed = new Set(framework.roles);
  const foreign = roles.find((role) => !subscribed.has(role));
  if (foreign === undefined) return roles.length === 0 ? framework.roles : roles;
  const fields = { frameworkId: framework.id, role: foreign };
  context.outbox.log('warn', 'call ignored: the framework is not subscribed to the role', fields);
  framework.calls.drop(`the framework is not subscribed to role '${foreign}'`);
  return undefined;
}

export function handleSuppress(context: Context, framework: FrameworkRecord, roles: readonly string[]): void {
  context.counters.add('messages_suppress_offers');
  const resolved = resolveRoles(context, framework, roles);
  if (resolved === undefined) return;
  framework.setSuppressedRoles(new Set([...framework.suppressedRoles, ...resolved]));
  context.allocator.suppressRoles(framework.id, resolved);
  sendOfferReports(context);
  publishChange(context, { type: 'framework-changed', framework, reason: 'CHANGED' });
}

export function handleRevive(context: Context, framework: FrameworkRecord, roles: readonly string[]): void {
  context.counters.add('messages_revive_offers');
  const resolved = resolveRoles(context, framework, roles);
  if (resolved === undefined) return;
  const revived = new Set(resolved);
  framework.setSuppressedRoles(new Set([...framework.suppressedRoles].filter((role) => !revived.has(role))));
  context.allocator.reviveRoles(framework.id, resolved);
  publishChange(context, { type: 'framework-changed', framework, reason: 'CHANGED' });
  const { agents, frameworks } = context.state;
  if (resolved.every((role) => context.allocator.requests.has(framework.id, role)))
    context.allocation.requestSearch(context.now.monotonicMs);
  else context.allocation.requestAfterRevive(context.now.monotonicMs, agents.size * frameworks.size);
}

/** Returns the updates of offer requests in a REQUEST call, or the reason for refusing the whole call. */
export function checkRequest(
  { allocator, config }: Context,
  framework: FrameworkRecord,
  { requests = [] }: scheduler.Call_Request,
): readonly OfferRequestUpdate[] | Rejection {
  const limits = {
    maxTextBytes: config.offerConstraintsRe2MaxMem,
    maxProgramSize: config.offerConstraintsRe2MaxProgramSize,
  };
  const updates = parseOfferRequestUpdates(requests, limits);
  return isRejection(updates) ? updates : (allocator.requests.check(framework.id, updates) ?? updates);
}

/**
 * Handles REQUEST by applying its offer budgets and the `updates` from `checkRequest`. Other requests are ignored, as in
 * the hierarchical allocator of Mesos.
 */
export function handleRequest(
  context: Context,
  framework: FrameworkRecord,
  request: scheduler.Call_Request,
  updates: readonly OfferRequestUpdate[],
): void {
  context.counters.add('messages_resource_request');
  const budgets = offerBudgetsIn(request.requests ?? []);
  if (budgets.length + updates.length === 0)
    framework.calls.drop('REQUEST calls are ignored: resources are offered as they become available');
  if (budgets.length > 0) applyBudgets(context, framework, budgets);
  if (updates.length === 0) return;
  const { monotonicMs } = context.now;
  const untilMs = monotonicMs + OFFER_REQUEST_LIMITS.lifetimeMs;
  for (const update of updates) context.allocator.requests.update(framework.id, update, untilMs);
  context.allocation.requestSearch(monotonicMs);
  context.allocation.requestAtInterval(monotonicMs, untilMs);
}

function applyBudgets(context: Context, framework: FrameworkRecord, budgets: readonly OfferBudget[]): void {
  const roles = budgets.map(({ role }) => role);
  if (resolveRoles(context, framework, roles) === undefined) return;
  const { monotonicMs } = context.now;
  const changed = budgets.filter(
    (budget) => context.allocator.setOfferBudget(framework.id, budget, monotonicMs + OFFER_BUDGET_MS) || budget.borrows,
  );
  for (const { borrows, hasRuns, role } of budgets) {
    context.allocator.lending.setBorrowing(framework.id, role, borrows === true && context.config.claims);
    context.allocator.sharing.setHasRuns(framework.id, role, hasRuns === true);
  }
  // A call that only says whether runs wait needs no allocation run besides that of its REVIVE.
  if (changed.length === 0) return;
  context.allocation.requestAtInterval(monotonicMs);
  context.allocation.requestAtInterval(monotonicMs, monotonicMs + OFFER_BUDGET_MS);
}

/** Accepts or declines inverse offers. Unknown ids, which were already answered or rescinded, are skipped. */
export function handleInverseOfferResponse(
  context: Context,
  framework: FrameworkRecord,
  answer: scheduler.Call_AcceptInverseOffers | scheduler.Call_DeclineInverseOffers,
  status: Exclude<allocator.InverseOfferStatus_Status, 'UNKNOWN'>,
): void {
  const untilMs = computeFilterExpiryMs(context, answer.filters);
  for (const { value } of answer.inverse_offer_ids ?? []) {
    const offer = framework.inverseOffers.get(value);
    if (offer !== undefined) recordInverseOfferResponse(context, offer, status, untilMs);
    else framework.calls.refuse('INVERSE_OFFER', value, 'the inverse offer is no longer valid');
  }
}
