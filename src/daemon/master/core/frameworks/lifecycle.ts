/**
 * Adds, updates, reconnects and disconnects frameworks. Changes become visible only after the registry has committed
 * them, except for the disconnection time, which is recorded afterwards. See
 * src/wire/proto/DESIGN.md#framework-failover.
 */
import { assert } from '../../../../base/assert.js';
import type { AllocatorFramework } from '../../../../offers/allocator/allocator.js';
import { releaseClaim } from '../claims/lifecycle.js';
import { sendToAgent } from '../events/agent.js';
import { sendToFramework } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { HEARTBEAT_INTERVAL_MS } from '../limits.js';
import { FrameworkRecord, type FrameworkSettings, type SchedulerStream } from '../model/framework.js';
import { discardInverseOffer } from '../offers/inverse-offers.js';
import { discardOffer, rescindOffer } from '../offers/outstanding-offers.js';
import type { Context } from '../step/context.js';
import { nextDueTimeMs } from '../step/periodic.js';

export const FAILED_OVER_MESSAGE = 'Framework failed over';

function allocatorFramework(framework: FrameworkRecord): AllocatorFramework {
  const { id, info, suppressedRoles, offerConstraints, active } = framework;
  return { id, info, suppressedRoles, offerConstraints, active };
}

/** Adds a framework without a connected scheduler, known from the registry or from an agent's report. */
export function addRecoveredFramework(context: Context, settings: FrameworkSettings, id: string): FrameworkRecord {
  const framework = addRecord(context, settings, id);
  framework.recovered = true;
  framework.calls.hasEarlier = true;
  context.allocator.addFramework(allocatorFramework(framework), new Map());
  publishChange(context, { type: 'framework-added', framework, reason: 'RECOVERED' });
  return framework;
}

/** Adds a framework that subscribes for the first time. */
export function addFramework(context: Context, settings: FrameworkSettings, id: string, stream: SchedulerStream): void {
  const framework = addRecord(context, settings, id);
  attach(context, framework, stream);
  context.allocator.addFramework(allocatorFramework(framework), new Map());
  sendSubscribed(context, framework);
  publishChange(context, { type: 'framework-added', framework, reason: 'SUBSCRIBED' });
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}

function addRecord(context: Context, settings: FrameworkSettings, id: string): FrameworkRecord {
  assert(!context.state.frameworks.has(id), 'framework ids must be unique');
  const framework = new FrameworkRecord(id, settings, context.now.unixMs, context.config.maxCompletedTasksPerFramework);
  context.state.frameworks.set(id, framework);
  return framework;
}

/**
 * Moves a known framework to a new stream. The previous scheduler receives an error and is disconnected. A driver that
 * re-registers from the same address has its offers rescinded instead: it may still hold them, and an error would abort
 * it.
 */
export function reconnectFramework(
  context: Context,
  framework: FrameworkRecord,
  settings: FrameworkSettings,
  stream: SchedulerStream,
): void {
  const isSameDriver = stream.pid !== undefined && stream.pid === framework.pid;
  const takeBack = isSameDriver ? rescindOffer : discardOffer;
  for (const offer of framework.offers.values()) takeBack(context, offer, { outcome: 'RETURNED' });
  for (const offer of framework.inverseOffers.values()) discardInverseOffer(context, offer);
  if (!isSameDriver) sendToFramework(context, framework, { type: 'ERROR', error: { message: FAILED_OVER_MESSAGE } });
  if (framework.stream !== undefined) closeOldStream(context, framework, framework.stream);
  context.timers.cancel(framework.failoverTimer);
  framework.failoverTimer = undefined;
  framework.removalAtUnixMs = undefined;
  const wasRecovered = framework.recovered;
  framework.recovered = false;
  framework.backPressured = false;
  framework.reregisteredAtUnixMs = context.now.unixMs;
  attach(context, framework, stream);
  const before = framework.scope;
  applySettings(context, framework, settings);
  context.allocator.setBackPressure(framework.id, false);
  context.allocator.activateFramework(framework.id);
  if (wasRecovered) context.allocator.sharing.onRecovered(framework.id, context.now.monotonicMs);
  sendSubscribed(context, framework);
  publishChange(context, { type: 'framework-updated', framework, before, reason: 'RESUBSCRIBED' });
  context.work.add(broadcast(context, framework));
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}

function attach(context: Context, framework: FrameworkRecord, stream: SchedulerStream): void {
  framework.stream = stream;
  framework.pid = stream.pid;
  framework.deactivated = false;
  context.state.frameworksByStream.set(stream.connectionId, framework);
}

function closeOldStream(context: Context, framework: FrameworkRecord, stream: SchedulerStream): void {
  context.outbox.closeStream(stream.connectionId);
  detachStream(context, framework);
  // Deactivation clears the filters, so the new scheduler does not inherit those of its predecessor.
  context.allocator.deactivateFramework(framework.id);
}

/** Detaches the framework from its stream. The caller decides what happens to the framework next. */
export function detachStream(context: Context, framework: FrameworkRecord): void {
  if (framework.stream === undefined) return;
  context.state.frameworksByStream.delete(framework.stream.connectionId);
  framework.stream = undefined;
  framework.reconciliations.clear();
  for (const claim of framework.claims.values()) releaseClaim(context, framework, claim);
  context.timers.cancel(framework.heartbeatTimer);
  framework.heartbeatTimer = undefined;
}

function sendSubscribed(context: Context, framework: FrameworkRecord): void {
  sendToFramework(context, framework, {
    type: 'SUBSCRIBED',
    subscribed: {
      framework_id: { value: framework.id },
      heartbeat_interval_seconds: HEARTBEAT_INTERVAL_MS / 1000,
      master_info: context.masterInfo,
    },
  });
  // The legacy driver protocol has no heartbeats.
  if (framework.pid === undefined) heartbeat(context, framework, context.now.monotonicMs);
}

function heartbeat(context: Context, framework: FrameworkRecord, dueMs: number): void {
  sendToFramework(context, framework, { type: 'HEARTBEAT' });
  const nextMs = nextDueTimeMs(dueMs, HEARTBEAT_INTERVAL_MS, context.now.monotonicMs);
  framework.heartbeatTimer = context.timers.arm(nextMs, () => heartbeat(context, framework, nextMs));
}

/** Applies UPDATE_FRAMEWORK and notifies the agents. The stream is unaffected. */
export function updateFramework(context: Context, framework: FrameworkRecord, settings: FrameworkSettings): void {
  const before = framework.scope;
  applySettings(context, framework, settings);
  publishChange(context, { type: 'framework-updated', framework, before, reason: 'CHANGED' });
  context.work.add(broadcast(context, framework));
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}

function applySettings(context: Context, framework: FrameworkRecord, settings: FrameworkSettings): void {
  const wasSuppressed = framework.suppressedRoles;
  framework.update(settings);
  const roles = new Set(framework.roles);
  for (const offer of framework.offers.values()) if (!roles.has(offer.role)) rescindOffer(context, offer);
  for (const claim of framework.claims.values())
    if (!roles.has(claim.request.role)) releaseClaim(context, framework, claim);
  context.allocator.updateFramework(allocatorFramework(framework));
  const revived = framework.roles.filter((role) => wasSuppressed.has(role) && !settings.suppressedRoles.has(role));
  if (revived.length > 0) context.allocator.reviveRoles(framework.id, revived);
}

/**
 * Sends the FrameworkInfo to the agents that run the framework, which then resend unacknowledged updates. Yields after
 * each agent.
 */
function* broadcast(context: Context, framework: FrameworkRecord): Generator<void, void> {
  for (const agentId of framework.allocations.keys()) {
    const agent = context.state.agents.get(agentId);
    if (agent !== undefined && !framework.removing)
      sendToAgent(context, agent, { update_framework: { framework_info: framework.info } });
    yield;
  }
}

/**
 * Handles a closed stream: rescinds offers and clears filters, but keeps the tasks. The caller starts the failover
 * timer.
 */
export function disconnectFramework(context: Context, framework: FrameworkRecord): void {
  detachStream(context, framework);
  stopOffering(context, framework);
}

export function stopOffering(context: Context, framework: FrameworkRecord): void {
  for (const offer of framework.offers.values()) rescindOffer(context, offer, { outcome: 'RETURNED' });
  for (const offer of framework.inverseOffers.values()) discardInverseOffer(context, offer);
  context.allocator.deactivateFramework(framework.id);
  // An allocation run in progress may already have assigned resources to the framework. They are free again.
  context.allocation.requestAtInterval(context.now.monotonicMs);
}
