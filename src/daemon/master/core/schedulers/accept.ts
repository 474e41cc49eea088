/**
 * Handles ACCEPT: consumes offers of one agent and role, and applies the operations to their sum in order. A failed
 * operation does not affect the others. Unused resources are declined with the call's filter. The HTTP response has
 * already been sent, so errors are reported as events. See src/wire/proto/DESIGN.md#accept.
 */
import { assertPresent } from '../../../../base/assert.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type { Caller } from '../../../../security/caller.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { OfferRecord } from '../model/offer.js';
import { computeFilterExpiryMs, secondsUntilFilterExpiry } from '../offers/filters.js';
import { discardOffer, recoverOfferedResources, removeOffer } from '../offers/outstanding-offers.js';
import type { Context } from '../step/context.js';
import { lostUnlessPartitionAware } from '../tasks/status.js';
import { resolveSchedulerCaller } from '../validation/authorization.js';
import { TaskNormalizer } from '../validation/normalization.js';
import { type AcceptCallContext, flushLaunchAccounting } from './accept-scope.js';
import { mergeAccepts, tasksLaunchedBy } from './call-summary.js';
import { applyResourceOperation } from './convert.js';
import { launchTasks, refuseLaunch } from './launch.js';
import { launchGroup } from './launch-group.js';
import { refuseOperation } from './operation-feedback.js';

/** Applies the entries of a call in one step, or none of them if any has invalid offers. */
export function handleAccepts(
  context: Context,
  framework: FrameworkRecord,
  accepts: readonly scheduler.Call_Accept[],
  caller: Caller,
): void {
  const seen = new Set<string>();
  const resolve = ({ offer_ids = [] }: scheduler.Call_Accept) => resolveOffers(context, framework, offer_ids, seen);
  const invalid = accepts.length === 1 ? undefined : accepts.map(resolve).find(isRejection);
  if (invalid !== undefined) refuse(context, framework, mergeAccepts(accepts), invalid);
  // Each entry looks up its offers again, because an earlier DESTROY can rescind those with a shared volume.
  else for (const accept of accepts) handleAccept(context, framework, accept, caller);
}

function handleAccept(
  context: Context,
  framework: FrameworkRecord,
  accept: scheduler.Call_Accept,
  caller: Caller,
): void {
  const operations = accept.operations ?? [];
  for (const { type, launch } of operations)
    if (type === 'LAUNCH')
      context.counters.add((launch?.task_infos ?? []).length > 0 ? 'messages_launch_tasks' : 'messages_decline_offers');
  const offers = resolveOffers(context, framework, accept.offer_ids ?? []);
  if (isRejection(offers)) {
    refuse(context, framework, accept, offers);
    return;
  }
  const untilMs = computeFilterExpiryMs(context, accept.filters);
  const result = { outcome: 'ACCEPTED', refuseSeconds: secondsUntilFilterExpiry(context, untilMs) } as const;
  for (const offer of offers) removeOffer(context, offer, result);
  recoverUnused(applyOperations(context, framework, caller, offers, operations), offers, untilMs);
}

/**
 * Returns leftover resources. Those produced by operations are offered again immediately, and the rest are declined.
 */
function recoverUnused(
  scope: AcceptCallContext,
  offers: readonly [OfferRecord, ...OfferRecord[]],
  untilMs: number | undefined,
): void {
  const { context, framework, agent } = scope;
  const left = scope.remaining.add(scope.withheld).add(scope.lent);
  const made = left.subtract(Resources.sum(offers.map(({ resources }) => resources)));
  const of = { id: offers[0].id, requestId: offers[0].requestId, frameworkId: framework.id, agentId: agent.id };
  recoverOfferedResources(context, { resources: left.subtract(made), ...of }, untilMs);
  if (made.isEmpty) return;
  recoverOfferedResources(context, { resources: made, ...of });
  context.allocation.requestNow(context.now.monotonicMs, agent.id);
}

/** Looks up the offers. They must be outstanding, distinct, owned by the framework, and for one agent and role. */
function resolveOffers(
  context: Context,
  framework: FrameworkRecord,
  offerIds: readonly mesos.OfferID[],
  seen = new Set<string>(),
): readonly [OfferRecord, ...OfferRecord[]] | Rejection {
  const offers: OfferRecord[] = [];
  for (const { value } of offerIds) {
    if (seen.has(value)) return reject('invalid', `duplicate offer ${value}`);
    seen.add(value);
    const offer = context.state.offers.get(value);
    if (offer === undefined) return reject('invalid', `offer ${value} is no longer valid`);
    if (offer.frameworkId !== framework.id) return reject('invalid', `offer ${value} belongs to another framework`);
    offers.push(offer);
  }
  const [first, ...others] = offers;
  if (first === undefined) return reject('invalid', 'no offers specified');
  if (others.some((offer) => offer.agentId !== first.agentId))
    return reject('invalid', 'the offers are from different agents');
  if (others.some((offer) => offer.role !== first.role)) return reject('invalid', 'the offers are for different roles');
  return [first, ...others];
}

function refuse(
  context: Context,
  framework: FrameworkRecord,
  accept: scheduler.Call_Accept,
  { message }: Rejection,
): void {
  for (const { value } of accept.offer_ids ?? []) {
    const offer = framework.offers.get(value);
    if (offer !== undefined) discardOffer(context, offer, { outcome: 'RETURNED' });
  }
  context.outbox.log('warn', 'accept refused', { frameworkId: framework.id, reason: message });
  framework.calls.drop(message);
  const why = {
    state: lostUnlessPartitionAware(framework, 'TASK_DROPPED'),
    reason: 'REASON_INVALID_OFFERS',
    message: `task launched with invalid offers: ${message}`,
  } as const;
  for (const operation of accept.operations ?? []) {
    const tasks = tasksLaunchedBy(operation);
    if (tasks === undefined) refuseOperation(context, framework, operation, message);
    else for (const task of tasks) refuseLaunch(context, framework, task, why);
  }
}

/** Applies the operations to offers that `removeOffer` has already removed. */
function applyOperations(
  context: Context,
  framework: FrameworkRecord,
  caller: Caller,
  offers: readonly [OfferRecord, ...OfferRecord[]],
  operations: readonly mesos.Offer_Operation[],
): AcceptCallContext {
  const [{ agentId, role }] = offers;
  // The agent must exist and be connected, because removal or disconnection rescinds its offers in the same step.
  const agent = assertPresent(context.state.agents.get(agentId), 'the agent of an offer must exist');
  framework.count('offers/accepted', offers.length);
  const offered = Resources.sum(offers.map((offer) => offer.resources));
  const lent = Resources.sum(offers.map((offer) => offer.lent ?? Resources.empty));
  const scope: AcceptCallContext = {
    context,
    framework,
    agent,
    caller: resolveSchedulerCaller(caller, framework.info),
    role,
    offered,
    remaining: offered.subtract(lent),
    lent,
    withheld: Resources.empty,
    normalizer: normalizerOf(context, framework, role),
    paid: [],
    used: [],
    secretBytes: 0,
  };
  for (const operation of operations) applyOne(scope, operation);
  flushLaunchAccounting(scope);
  return scope;
}

function applyOne(scope: AcceptCallContext, operation: mesos.Offer_Operation): void {
  switch (operation.type) {
    case 'LAUNCH':
      launchTasks(scope, operation);
      return;
    case 'LAUNCH_GROUP':
      launchGroup(scope, operation);
      return;
    default:
      flushLaunchAccounting(scope);
      applyResourceOperation(scope, operation);
  }
}

function normalizerOf({ state }: Context, framework: FrameworkRecord, role: string): TaskNormalizer {
  const last = state.taskNormalizers.get(framework);
  if (last?.role === role) return last;
  const normalizer = new TaskNormalizer(framework.id, role);
  state.taskNormalizers.set(framework, normalizer);
  return normalizer;
}
