/**
 * Marks agents as unreachable if they are in the registry but do not re-register after an election. They are marked in
 * batches, or one per permit under a removal rate limit. If more are missing than `recoveryAgentRemovalLimitPercent`
 * allows, the fault probably lies with this master, and it steps down. See src/wire/proto/DESIGN.md#after-an-election.
 */
import { assertPresent } from '../../../../base/assert.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { broadcastAgentFailure } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { MAX_REGISTRY_BATCH_OPERATIONS } from '../limits.js';
import { unixMsToTimeInfo } from '../read/v1.js';
import type { Context } from '../step/context.js';
import { agentQueueKey } from '../step/keyed-queue.js';
import { incrementAgentRemovalMetrics, logRegistryRejection, recordUnreachableAgent } from './departure.js';

const MAX_EARLY_EXPIRY_PERCENT = 50;
/** Required time without a re-registration, in ms. Time for which the master has not yet processed its input does not count. */
const QUIET_PERIOD_MS = 5_000;

/**
 * Expires the missing agents early if most agents have returned, so that frameworks can replace their tasks as quickly
 * as after a broken link. If most agents are missing, or more than may be removed, the cause lies elsewhere and they
 * get the full timeout. `admitted` is the number of agents in the registry at the election.
 */
export function expireMissingAgentsEarly(context: Context, admitted: number): void {
  if (context.now.monotonicMs - context.inputDelayMs() < context.state.lastReregistrationMs + QUIET_PERIOD_MS) {
    context.after(QUIET_PERIOD_MS, () => expireMissingAgentsEarly(context, admitted));
    return;
  }
  const percent = (missingAgents(context).length / admitted) * 100;
  if (percent <= Math.min(MAX_EARLY_EXPIRY_PERCENT, context.config.recoveryAgentRemovalLimitPercent))
    expireRecoveredAgents(context, admitted);
}

function missingAgents(context: Context): readonly string[] {
  return [...context.state.recoveredAgents.keys()].filter((id) => !context.changeQueue.isBusy(agentQueueKey(id)));
}

/**
 * Marks all missing agents as unreachable, or steps down if there are too many. `admitted` is the number of agents in
 * the registry at the election.
 */
export function expireRecoveredAgents(context: Context, admitted: number): void {
  const missing = missingAgents(context);
  if (missing.length === 0) return;
  const { recoveryAgentRemovalLimitPercent: limit, agentRemovalRateLimit } = context.config;
  const percent = (missing.length / admitted) * 100;
  if (percent > limit) {
    const message = `${missing.length} of ${admitted} agents did not re-register, more than the ${limit}% that may be removed`;
    context.outbox.push({ type: 'now', kind: 'abdicate', message });
    return;
  }
  context.outbox.log('warn', 'agents did not re-register', { missing: missing.length, admitted });
  if (agentRemovalRateLimit === undefined) context.work.add(expireInBatches(context, missing));
  else for (const id of missing) expireWhenPermitted(context, id);
}

function* expireInBatches(context: Context, missing: readonly string[]): Generator<void, void> {
  for (let from = 0; from < missing.length; from += MAX_REGISTRY_BATCH_OPERATIONS) {
    expireNow(context, missing.slice(from, from + MAX_REGISTRY_BATCH_OPERATIONS));
    yield;
  }
}

function expireWhenPermitted(context: Context, agentId: string): void {
  context.removals.acquire(context.now.monotonicMs, agentId, () => expireNow(context, [agentId]));
}

function expired(context: Context, agentId: string, since: mesos.TimeInfo): void {
  const { recoveredAgents } = context.state;
  const info = assertPresent(
    recoveredAgents.get(agentId),
    'a recovered agent must not be removed while its registry change is pending',
  );
  recoveredAgents.delete(agentId);
  const unknown = { version: undefined, ip: undefined, registeredAtUnixMs: undefined, total: undefined };
  recordUnreachableAgent(context, agentId, since, { info, ...unknown });
  context.counters.add('recovery_slave_removals');
  context.counters.add('slave_unreachable_scheduled');
  context.counters.add('slave_unreachable_completed');
  incrementAgentRemovalMetrics(context, 'unhealthy');
  broadcastAgentFailure(context, agentId);
  publishChange(context, {
    type: 'agent-changed',
    agentId,
    reason: 'UNREACHABLE',
    message: 'the agent did not re-register after the election',
  });
}

/** Marks the agents as unreachable, skipping those that have returned or have a registry change in progress. */
function expireNow(context: Context, agentIds: readonly string[]): void {
  const { recoveredAgents } = context.state;
  const ids = agentIds.filter((id) => recoveredAgents.has(id) && !context.changeQueue.isBusy(agentQueueKey(id)));
  if (ids.length === 0) return;
  const ends: (() => void)[] = [];
  for (const id of ids) context.changeQueue.take(agentQueueKey(id), (done) => ends.push(done));
  const unreachable_time = unixMsToTimeInfo(context.now.unixMs);
  const operations: registry.Operation[] = ids.map((value) => ({
    mark_agent_unreachable: { agent_id: { value }, unreachable_time },
  }));
  context.registry.proposeAll(operations, (results) => {
    for (const [i, id] of ids.entries()) {
      const result = results[i];
      if (result?.ok === true) {
        expired(context, id, unreachable_time);
      } else logRegistryRejection(context, id, result?.message ?? '');
    }
    for (const end of ends) end();
  });
}
