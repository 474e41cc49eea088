/**
 * Frameworks come, change, disconnect and are removed. The registry has agreed before anything here becomes visible;
 * the time of a disconnection is the exception, it is recorded afterwards. See docs/protocol.md#framework-failover.
 */
import { assert } from '../../../../base/assert.js';
import type { AllocatorFramework } from '../../../../offers/allocator/allocator.js';
import { HEARTBEAT_INTERVAL_MS } from '../limits.js';
import { type FrameworkFacts, FrameworkRecord, type SchedulerStream } from '../model/framework.js';
import { discardInverseOffer } from '../offers/inverse-offer-book.js';
import { discardOffer, rescindOffer } from '../offers/offer-book.js';
import type { Context } from '../step/context.js';
import { nextPeriodMs } from '../step/periodic.js';
import { tellAgent } from '../tell/agent.js';
import { tellFramework } from '../tell/framework.js';
import { tell } from '../tell/tell.js';

export const FAILED_OVER = 'Framework failed over';

function allocatorFramework(framework: FrameworkRecord): AllocatorFramework {
  const { id, info, suppressedRoles, offerConstraints, active } = framework;
  return { id, info, suppressedRoles, offerConstraints, active };
}

/** A framework nobody is connected for: from the registry or from an agent's report. */
export function addRecoveredFramework(context: Context, facts: FrameworkFacts, id: string): FrameworkRecord {
  const framework = addRecord(context, facts, id);
  framework.recovered = true;
  framework.calls.hasEarlier = true;
  context.allocator.addFramework(allocatorFramework(framework), new Map());
  tell(context, { type: 'framework-added', framework, reason: 'RECOVERED' });
  return framework;
}

/** A new framework on its first stream. */
export function addFramework(context: Context, facts: FrameworkFacts, id: string, stream: SchedulerStream): void {
  const framework = addRecord(context, facts, id);
  attach(context, framework, stream);
  context.allocator.addFramework(allocatorFramework(framework), new Map());
  greet(context, framework);
  tell(context, { type: 'framework-added', framework, reason: 'SUBSCRIBED' });
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}

function addRecord(context: Context, facts: FrameworkFacts, id: string): FrameworkRecord {
  assert(!context.state.frameworks.has(id), 'a framework id is used once');
  const framework = new FrameworkRecord(id, facts, context.now.unixMs, context.config.maxCompletedTasksPerFramework);
  context.state.frameworks.set(id, framework);
  return framework;
}

/**
 * A known framework on a new stream: the newcomer wins, whoever was there is told and cut. A driver at the same address is no newcomer: it may
 * still count on its offers, and an error would end it.
 */
export function reconnectFramework(
  context: Context,
  framework: FrameworkRecord,
  facts: FrameworkFacts,
  stream: SchedulerStream,
): void {
  const isSameDriver = stream.pid !== undefined && stream.pid === framework.pid;
  const takeBack = isSameDriver ? rescindOffer : discardOffer;
  for (const offer of framework.offers.values()) takeBack(context, offer, { outcome: 'RETURNED' });
  for (const offer of framework.inverseOffers.values()) discardInverseOffer(context, offer);
  if (!isSameDriver) tellFramework(context, framework, { type: 'ERROR', error: { message: FAILED_OVER } });
  if (framework.stream !== undefined) cutStream(context, framework, framework.stream);
  context.timers.cancel(framework.failoverTimer);
  framework.failoverTimer = undefined;
  framework.removalAtUnixMs = undefined;
  framework.recovered = false;
  framework.backPressured = false;
  framework.reregisteredAtUnixMs = context.now.unixMs;
  attach(context, framework, stream);
  const before = framework.scope;
  applyFacts(context, framework, facts);
  context.allocator.setBackPressure(framework.id, false);
  context.allocator.activateFramework(framework.id);
  greet(context, framework);
  tell(context, { type: 'framework-updated', framework, before, reason: 'RESUBSCRIBED' });
  context.jobs.add(broadcast(context, framework));
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}

function attach(context: Context, framework: FrameworkRecord, stream: SchedulerStream): void {
  framework.stream = stream;
  framework.pid = stream.pid;
  framework.deactivated = false;
  context.state.frameworksByStream.set(stream.connectionId, framework);
}

function cutStream(context: Context, framework: FrameworkRecord, stream: SchedulerStream): void {
  context.outbox.closeStream(stream.connectionId);
  detach(context, framework);
  // As after a disconnection: whoever subscribes begins without the filters of its predecessor.
  context.allocator.deactivateFramework(framework.id);
}

/** Takes the stream away; what follows decides what becomes of the framework. */
export function detach(context: Context, framework: FrameworkRecord): void {
  if (framework.stream === undefined) return;
  context.state.frameworksByStream.delete(framework.stream.connectionId);
  framework.stream = undefined;
  framework.reconciliations.clear();
  context.timers.cancel(framework.heartbeatTimer);
  framework.heartbeatTimer = undefined;
}

function greet(context: Context, framework: FrameworkRecord): void {
  tellFramework(context, framework, {
    type: 'SUBSCRIBED',
    subscribed: {
      framework_id: { value: framework.id },
      heartbeat_interval_seconds: HEARTBEAT_INTERVAL_MS / 1000,
      master_info: context.masterInfo,
    },
  });
  // Drivers know none.
  if (framework.pid === undefined) heartbeat(context, framework, context.now.monotonicMs);
}

function heartbeat(context: Context, framework: FrameworkRecord, dueMs: number): void {
  tellFramework(context, framework, { type: 'HEARTBEAT' });
  const nextMs = nextPeriodMs(dueMs, HEARTBEAT_INTERVAL_MS, context.now.monotonicMs);
  framework.heartbeatTimer = context.timers.arm(nextMs, () => heartbeat(context, framework, nextMs));
}

/** New facts of a framework whose stream stays as it is (UPDATE_FRAMEWORK). Returns nothing; agents hear of it. */
export function updateFramework(context: Context, framework: FrameworkRecord, facts: FrameworkFacts): void {
  const before = framework.scope;
  applyFacts(context, framework, facts);
  tell(context, { type: 'framework-updated', framework, before, reason: 'CHANGED' });
  context.jobs.add(broadcast(context, framework));
  context.allocation.requestNow(context.now.monotonicMs, 'all');
}

function applyFacts(context: Context, framework: FrameworkRecord, facts: FrameworkFacts): void {
  const wasSuppressed = framework.suppressedRoles;
  framework.update(facts);
  const roles = new Set(framework.roles);
  for (const offer of framework.offers.values()) if (!roles.has(offer.role)) rescindOffer(context, offer);
  context.allocator.updateFramework(allocatorFramework(framework));
  const revived = framework.roles.filter((role) => wasSuppressed.has(role) && !facts.suppressedRoles.has(role));
  if (revived.length > 0) context.allocator.reviveRoles(framework.id, revived);
}

/** Tells the agents that run something of it; they also send unacknowledged updates again. One agent per unit. */
function* broadcast(context: Context, framework: FrameworkRecord): Generator<void, void> {
  for (const agentId of framework.holdings.keys()) {
    const agent = context.state.agents.get(agentId);
    if (agent !== undefined && !framework.removing)
      tellAgent(context, agent, { update_framework: { framework_info: framework.info } });
    yield;
  }
}

/** Its stream ended. Offers come back, filters go, tasks stay. The caller arms what happens if it does not return. */
export function disconnectFramework(context: Context, framework: FrameworkRecord): void {
  detach(context, framework);
  stopOffering(context, framework);
}

export function stopOffering(context: Context, framework: FrameworkRecord): void {
  for (const offer of framework.offers.values()) rescindOffer(context, offer, { outcome: 'RETURNED' });
  for (const offer of framework.inverseOffers.values()) discardInverseOffer(context, offer);
  context.allocator.deactivateFramework(framework.id);
  // A run that goes on may have decided something for it already, which is free again.
  context.allocation.requestAtInterval(context.now.monotonicMs);
}
