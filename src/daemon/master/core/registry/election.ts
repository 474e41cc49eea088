/**
 * Restores the core's state from the registry after an election and starts these timeouts
 * (src/wire/proto/DESIGN.md#after-an-election):
 * - Agents have `agentReregisterTimeoutMs` to re-register, or `absentAgentTimeoutMs` if only a few are missing.
 * - Frameworks that were connected to the previous leader have max(failover_timeout, agentReregisterTimeoutMs).
 * - Frameworks that were already disconnected keep their deadline, but get at least 60 s.
 */
import { assert } from '../../../../base/assert.js';
import { ClockStepDetector, SETTLE_BEFORE_DELETION_MS } from '../../../../base/clock-steps.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { int64ToNumber } from '../../../../wire/int64.js';
import { expireMissingAgentsEarly, expireRecoveredAgents } from '../agents/expiry.js';
import { addRecoveredFramework } from '../frameworks/lifecycle.js';
import { addTombstone, failoverTimeoutMs, startFailoverTimer } from '../frameworks/removal.js';
import { MIN_FAILOVER_TIMEOUT_MS } from '../limits.js';
import { pauseOffersForRecovery } from '../offers/recovery-pause.js';
import type { MasterEvent, RegistryState } from '../protocol.js';
import type { Context } from '../step/context.js';
import { pruneExpiredAgents } from './garbage.js';
import { recoverQuotas } from './quota.js';
import { recoverWeights } from './weights.js';

type RecoveredFramework = RegistryState['frameworks'] extends ReadonlyMap<string, infer Value> ? Value : never;
type ElectedEvent = Extract<MasterEvent, { kind: 'elected' }>;

export function handleElected(context: Context, { term, registry }: ElectedEvent): void {
  const { state, config } = context;
  assert(state.electedAtUnixMs === undefined, 'a master core must be elected only once');
  state.term = term;
  state.electedAtUnixMs = context.now.unixMs;
  recoverWeights(context, registry.weights);
  state.recoveredAgents.expect(registry.agents);
  for (const [id, since] of registry.unreachable) state.unreachableAgents.set(id, since);
  for (const [id, since] of registry.gone) state.goneAgents.set(id, since);
  recoverOperators(context, registry);
  for (const id of registry.tombstones.keys()) addTombstone(context, id);
  for (const [id, registered] of registry.frameworks) recoverFramework(context, id, registered);
  const admitted = registry.agents.size;
  if (admitted > 0) {
    const { absentAgentTimeoutMs: absentMs } = config;
    if (absentMs !== undefined) context.after(absentMs, () => expireMissingAgentsEarly(context, admitted));
    context.after(config.agentReregisterTimeoutMs, () => expireRecoveredAgents(context, admitted));
  }
  const steps = new ClockStepDetector(Math.min(config.registryMaxAgentAgeMs, SETTLE_BEFORE_DELETION_MS), context.now);
  scheduleGarbageCollection(context, steps);
  const fields = { term, agents: admitted, frameworks: registry.frameworks.size };
  context.outbox.log('info', 'elected', fields);
}

/** Restores deactivations, maintenance and quotas. The allocator learns of a deactivated agent when it re-registers. */
function recoverOperators(context: Context, registry: RegistryState): void {
  const { state } = context;
  for (const [id, deactivation] of registry.deactivated) state.deactivatedAgents.set(id, deactivation);
  // Finish `mark_gone` drains, in case the previous leader died before marking the drained agent gone.
  for (const [id, { drain }] of registry.deactivated) if (drain?.state === 'DRAINED') state.maybeDrained.add(id);
  for (const [key, info] of registry.machines) state.machines.set(key, info);
  state.maintenanceSchedule = registry.schedule;
  recoverQuotas(context, registry.quotas);
  pauseOffersForRecovery(context, registry);
}

function recoverFramework(context: Context, id: string, { info, disconnectedAt }: RecoveredFramework): void {
  const { state, config } = context;
  state.registeredFrameworks.set(id, { info, disconnected: disconnectedAt !== undefined });
  const settings = {
    info: { ...info, id: { value: id } },
    suppressedRoles: new Set<string>(),
    offerConstraints: undefined,
  };
  const framework = addRecoveredFramework(context, settings, id);
  const timeoutMs = failoverTimeoutMs(framework);
  if (disconnectedAt === undefined) {
    startFailoverTimer(context, framework, Math.max(timeoutMs, config.agentReregisterTimeoutMs));
    return;
  }
  // The deadline is in wall-clock time. Cap it with the monotonic clock, so that a wrong wall clock cannot make the
  // wait longer than `timeoutMs`.
  const latestMs = context.now.monotonicMs + timeoutMs;
  const leftMs = () =>
    Math.min(unixMsOf(disconnectedAt) + timeoutMs - context.now.unixMs, latestMs - context.now.monotonicMs);
  startFailoverTimer(context, framework, Math.max(leftMs(), MIN_FAILOVER_TIMEOUT_MS), leftMs);
}

function unixMsOf({ nanoseconds }: mesos.TimeInfo): number {
  return int64ToNumber(nanoseconds) / 1e6;
}

function scheduleGarbageCollection(context: Context, steps: ClockStepDetector): void {
  context.after(context.config.registryGcIntervalMs, () => {
    pruneExpiredAgents(context, steps.unsettledForMs(context.now) === 0);
    scheduleGarbageCollection(context, steps);
  });
}
