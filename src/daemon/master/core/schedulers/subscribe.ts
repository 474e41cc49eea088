/**
 * Handles SUBSCRIBE: registration, re-registration and failover. Errors are reported after the 200, as one ERROR event
 * before the stream closes. The framework is persisted before SUBSCRIBED is sent. See
 * src/wire/proto/DESIGN.md#subscribing.
 */

import { isRejection, reject } from '../../../../base/rejection.js';
import { type Caller, mayRunServices } from '../../../../security/caller.js';
import { teamOf, teamsOf } from '../../../../security/rules/teams.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import { FRAMEWORK_REMOVED_MESSAGE } from '../../../../wire/framework-removed.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { publishChange } from '../events/publish.js';
import { addFramework, disconnectFramework, FAILED_OVER_MESSAGE, reconnectFramework } from '../frameworks/lifecycle.js';
import { persistConnectedFramework, persistDisconnectionTime } from '../frameworks/registration.js';
import { failoverTimeoutMs, startFailoverTimer } from '../frameworks/removal.js';
import { validateNewRunsOnlyRoles } from '../frameworks/runs-only.js';
import { MIN_FAILOVER_TIMEOUT_MS } from '../limits.js';
import type { FrameworkRecord, FrameworkSettings } from '../model/framework.js';
import type { ConnectionId, MasterEvent, RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';
import { frameworkQueueKey } from '../step/keyed-queue.js';
import { authorizeFrameworkRegistration, validateFrameworkPrincipal } from '../validation/authorization.js';
import { parseFrameworkSettings } from '../validation/framework.js';
import { summarizeCall } from './call-summary.js';
import { validateTeamRoles } from './launch-teams.js';
import { continueReconciliations } from './reconcile.js';
import { logRejectedCall, refuseCall } from './refuse-call.js';

type SubscribeEvent = Extract<MasterEvent, { kind: 'scheduler-subscribe' }>;

interface Subscription extends Pick<SubscribeEvent, 'call' | 'caller' | 'driver' | 'wantsDigests'> {
  readonly requestId: RequestId;
  readonly connectionId: ConnectionId;
  readonly streamId: string;
  readonly frameworkId: string;
  readonly settings: FrameworkSettings;
}

export function handleSubscribe(context: Context, event: SubscribeEvent): void {
  const { requestId, connectionId, streamId, caller, call, driver, wantsDigests } = event;
  const subscribe = call.subscribe;
  const given = subscribe?.framework_info.id?.value ?? '';
  context.counters.add(given === '' ? 'messages_register_framework' : 'messages_reregister_framework');
  if (subscribe === undefined) {
    fail(context, event, "the 'subscribe' field is missing");
    return;
  }
  const wanted = withPrincipal(subscribe.framework_info, caller.principal);
  const mismatch = validateFrameworkPrincipal(caller, wanted);
  if (mismatch !== undefined) {
    refuseCall(context, event, 400, reject('invalid', `Failed to validate scheduler::Call: ${mismatch}`));
    return;
  }
  const settings = parseFrameworkSettings(
    context.config,
    wanted,
    subscribe.suppressed_roles,
    subscribe.offer_constraints,
  );
  if (isRejection(settings)) {
    fail(context, event, settings.message);
    return;
  }
  const forbidden =
    authorizeFrameworkRegistration(context.approver, caller, wanted) ??
    authorizeFrameworkId(caller, given) ??
    validateTeamRoles(context, caller, wanted) ??
    validateNewRunsOnlyRoles(context, caller, wanted);
  if (forbidden !== undefined) {
    fail(context, event, forbidden);
    return;
  }
  const frameworkId = given === '' ? context.state.newFrameworkId() : given;
  if (context.changeQueue.isFull(frameworkQueueKey(frameworkId))) {
    context.outbox.refuseUnavailable(requestId, 'too many pending changes to this framework: try again later');
    return;
  }
  context.state.waitingStreams.add(connectionId);
  context.changeQueue.take(frameworkQueueKey(frameworkId), (done) =>
    processSubscription(
      context,
      { requestId, connectionId, streamId, caller, call, driver, wantsDigests, frameworkId, settings },
      done,
    ),
  );
}

/** Reserves the built-in scheduler's ids for the accounts that can run it, because the id identifies it everywhere. */
function authorizeFrameworkId(caller: Caller, id: string): string | undefined {
  return mayRunServices(caller) || !isBuiltInFrameworkId(id)
    ? undefined
    : `Not authorized to register framework ${id}: ids of this form are reserved for the built-in scheduler. Subscribe without an id`;
}

/** Defaults the framework's principal to the authenticated one. Clients without a principal send "". */
function withPrincipal(info: mesos.FrameworkInfo, principal: string | undefined): mesos.FrameworkInfo {
  return (info.principal ?? '') === '' && principal !== undefined ? { ...info, principal } : info;
}

function processSubscription(context: Context, subscription: Subscription, done: () => void): void {
  const { state } = context;
  const { frameworkId } = subscription;
  const errorMessage = state.tombstones.has(frameworkId)
    ? FRAMEWORK_REMOVED_MESSAGE
    : (validateResubscription(state.frameworks.get(frameworkId), subscription) ??
      authorizePresentRoles(context, subscription));
  if (errorMessage !== undefined) {
    failQueued(context, subscription, errorMessage);
    done();
    return;
  }
  const settings = withImmutableFields(state.frameworks.get(frameworkId), frameworkId, subscription.settings);
  persistConnectedFramework(context, frameworkId, settings.info, (refused) => {
    if (refused === undefined) accept(context, { ...subscription, settings }, subscription.settings.info);
    else failQueued(context, subscription, `the masters refused to record the framework: ${refused}`);
    done();
  });
}

function validateResubscription(
  known: FrameworkRecord | undefined,
  { caller, driver, settings: { info } }: Subscription,
): string | undefined {
  if (known === undefined) return undefined;
  // A recovered framework has no current scheduler, so any driver may claim it without `force`.
  if (driver?.force === false && !known.recovered && known.pid !== driver.pid) return FAILED_OVER_MESSAGE;
  const before = known.info.principal ?? '';
  // A framework without a principal may adopt its authenticated one, once, so that a cluster can be secured while
  // frameworks run.
  return before === (info.principal ?? '') || (before === '' && info.principal === caller.principal)
    ? undefined
    : `the principal of a framework cannot change: it is '${before}', not '${info.principal ?? ''}'`;
}

/**
 * Returns an error if the caller may not resume the framework because of the roles that it or its tasks have now. A
 * scheduler controls all tasks of its framework, so neither a former team member nor the next account of the same
 * name may resume it, and a team must not adopt another role's framework that has no principal.
 */
function authorizePresentRoles(
  { approver, state, teams }: Context,
  { caller, frameworkId }: Subscription,
): string | undefined {
  const known = state.frameworks.get(frameworkId);
  if (known === undefined || caller.roles === undefined) return undefined;
  const isAdoptedByTeam = !known.info.principal && teamsOf(teams, caller.roles).length > 0;
  const tasks = [...known.tasks.values(), ...known.unreachableTasks.values()];
  const ofTasks = new Set(tasks.flatMap(({ resources }) => resources.allocationRole ?? []));
  const isAllowed = [...known.roles, ...ofTasks]
    .filter(
      (role) =>
        isAdoptedByTeam || teamOf(teams, role) !== undefined || (Boolean(known.info.principal) && ofTasks.has(role)),
    )
    .every((value) => approver.approves(caller, 'register_frameworks', { value }));
  return isAllowed
    ? undefined
    : `Not authorized to resume framework ${frameworkId}, which has roles that this account may not use. Subscribe without an id`;
}

/**
 * Returns `settings` with the framework id set. `user` and `checkpoint` keep their values from the first subscription.
 */
function withImmutableFields(
  known: FrameworkRecord | undefined,
  frameworkId: string,
  settings: FrameworkSettings,
): FrameworkSettings {
  const { user, checkpoint } = known?.info ?? settings.info;
  return { ...settings, info: { ...settings.info, id: { value: frameworkId }, user, checkpoint } };
}

/** Logs what `withImmutableFields` has ignored, and keeps the user for `withRequestedUser`. */
function noteIgnoredFields(context: Context, framework: FrameworkRecord, requested: mesos.FrameworkInfo): void {
  const { checkpoint = false, user } = framework.info;
  const frameworkId = framework.id;
  framework.requestedUser = requested.user === user ? undefined : requested.user;
  if (framework.requestedUser !== undefined)
    context.outbox.log(
      'warn',
      'framework keeps its user; tasks get the requested user only where the old one is not allowed',
      {
        frameworkId,
        user,
        requestedUser: requested.user,
      },
    );
  if ((requested.checkpoint ?? false) !== checkpoint)
    context.outbox.log('warn', "ignoring a change of the framework's checkpoint setting; it needs a new framework id", {
      frameworkId,
      checkpoint,
    });
}

function accept(context: Context, subscription: Subscription, requested: mesos.FrameworkInfo): void {
  const { requestId, connectionId, streamId, call, driver, frameworkId, settings } = subscription;
  context.outbox.acceptStream(requestId, connectionId);
  const known = context.state.frameworks.get(frameworkId);
  const digestedAgents = subscription.wantsDigests === true ? new WeakMap<object, number>() : undefined;
  const stream = { connectionId, streamId, pid: driver?.pid, digestedAgents };
  if (known === undefined) addFramework(context, settings, frameworkId, stream);
  else reconnectFramework(context, known, settings, stream);
  context.outbox.log('info', known === undefined ? 'framework subscribed' : 'framework re-subscribed', {
    frameworkId,
    name: settings.info.name,
    roles: context.state.frameworks.get(frameworkId)?.roles,
    ...(driver === undefined ? {} : { driver: driver.pid }),
  });
  const framework = context.state.frameworks.get(frameworkId);
  if (framework !== undefined) noteIgnoredFields(context, framework, requested);
  framework?.calls.addDone(summarizeCall(call), context.now.unixMs);
  framework?.count('calls');
  framework?.count('calls/subscribe');
  const overflow = endWaiting(context, connectionId);
  if (overflow !== undefined) handleSchedulerClosed(context, connectionId, overflow);
}

/**
 * Stops tracking a pending stream. Returns its `overflow` flag if it closed while waiting, or undefined if it is still
 * open.
 */
function endWaiting(context: Context, connectionId: ConnectionId): boolean | undefined {
  const { waitingStreams, closedWhileWaiting } = context.state;
  waitingStreams.delete(connectionId);
  const overflow = closedWhileWaiting.get(connectionId);
  closedWhileWaiting.delete(connectionId);
  return overflow;
}

function failQueued(context: Context, subscription: Subscription, message: string): void {
  fail(context, subscription, message);
  endWaiting(context, subscription.connectionId);
}

function fail(
  context: Context,
  where: Pick<SubscribeEvent, 'requestId' | 'connectionId' | 'call'>,
  message: string,
): void {
  context.outbox.acceptStream(where.requestId, where.connectionId);
  context.outbox.schedulerEvent(where.connectionId, { type: 'ERROR', error: { message } });
  context.outbox.closeStream(where.connectionId);
  context.outbox.log('warn', 'subscription refused', { reason: message });
  logRejectedCall(context, where.call, { message });
}

/** Handles a scheduler stream that either side has closed. */
export function handleSchedulerClosed(context: Context, connectionId: ConnectionId, overflow: boolean): void {
  const framework = context.state.frameworksByStream.get(connectionId);
  if (framework === undefined) {
    if (context.state.waitingStreams.has(connectionId)) context.state.closedWhileWaiting.set(connectionId, overflow);
    return;
  }
  disconnectFramework(context, framework);
  const graceMs = Math.max(failoverTimeoutMs(framework), overflow ? MIN_FAILOVER_TIMEOUT_MS : 0);
  context.outbox.log('info', 'framework disconnected', { frameworkId: framework.id, graceMs, overflow });
  startFailoverTimer(context, framework, graceMs);
  publishChange(context, { type: 'framework-changed', framework, reason: 'DISCONNECTED' });
  if (graceMs > 0) persistDisconnectionTime(context, framework);
}

export function handleSchedulerBacklog(context: Context, connectionId: ConnectionId, high: boolean): void {
  const framework = context.state.frameworksByStream.get(connectionId);
  if (framework === undefined || framework.backPressured === high) return;
  framework.backPressured = high;
  context.allocator.setBackPressure(framework.id, high);
  publishChange(context, { type: 'framework-changed', framework, reason: 'CHANGED' });
  if (high) return;
  continueReconciliations(context, framework);
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}
