/**
 * Removes an agent from the master's state because it is unreachable, marked gone, or removed. The registry commits
 * first. Then its tasks become terminal or unreachable, its offers are rescinded, and every framework receives FAILURE.
 * See src/wire/proto/DESIGN.md#lost-agents.
 */
import { assertPresent } from '../../../../base/assert.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { broadcastAgentFailure, sendStatusUpdate } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { removeDetachedFrameworkIfDone } from '../frameworks/removal.js';
import { MAX_UNREACHABLE_AGENT_DETAILS } from '../limits.js';
import type { AgentRecord } from '../model/agent.js';
import { trimOldest } from '../model/bounded-history.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { UnreachableAgentDetails } from '../model/view.js';
import { requestQuotaAllocation } from '../offers/allocate.js';
import { rescindAgentOffers } from '../offers/inverse-offers.js';
import { terminateAgentOperations } from '../operations/lifecycle.js';
import { unixMsToTimeInfo } from '../read/v1.js';
import type { Context } from '../step/context.js';
import { agentQueueKey } from '../step/keyed-queue.js';
import {
  AGENT_GONE_LOSS_CAUSE,
  agentRemovedLossCause,
  buildLostTaskStatus,
  type TaskLossCause,
} from '../tasks/loss.js';
import { applyTaskStatusUpdate, completeTask, moveToUnreachable, removeExecutor } from '../tasks/tasks.js';
import { closeChannel, shutDownAgent, unbindAgent, updateAddressIndex } from './channels.js';
import { resolveDuplicateChecks } from './duplicate-ids.js';
import { failLostResizes } from './resizes.js';

/** The states given to the tasks and operations of a departing agent. */
interface DepartureOutcome extends TaskLossCause {
  readonly operations: 'OPERATION_UNREACHABLE' | 'OPERATION_GONE_BY_OPERATOR';
}

/** Marks an unresponsive agent as unreachable. It may re-register later with its tasks. */
export function markUnreachable(context: Context, agent: AgentRecord, why: string): void {
  const { signsOfLife } = agent;
  context.changeQueue.take(agentQueueKey(agent.id), (done) => {
    if (context.state.agents.get(agent.id) !== agent || agent.signsOfLife !== signsOfLife) {
      agent.awaitsRemoval = false;
      context.counters.add('slave_unreachable_canceled');
      done();
      return;
    }
    const unreachable_time = unixMsToTimeInfo(context.now.unixMs);
    const operation = { mark_agent_unreachable: { agent_id: { value: agent.id }, unreachable_time } };
    context.registry.propose(operation, (result) => {
      agent.awaitsRemoval = false;
      if (result.ok) {
        context.counters.add('slave_unreachable_completed');
        incrementAgentRemovalMetrics(context, 'unhealthy');
        context.outbox.log('warn', 'agent unreachable', { agentId: agent.id, reason: why });
        recordUnreachableAgent(context, agent.id, unreachable_time, lostAgentOf(agent));
        depart(context, agent, {
          message: why,
          aware: { state: 'TASK_UNREACHABLE', reason: 'REASON_AGENT_REMOVED' },
          unreachableTime: unreachable_time,
          operations: 'OPERATION_UNREACHABLE',
        });
        publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'UNREACHABLE', message: why });
      } else logRegistryRejection(context, agent.id, result.message);
      done();
    });
  });
}

/** Records an agent as unreachable and retains its last known details for API reads. */
export function recordUnreachableAgent(
  context: Context,
  agentId: string,
  since: mesos.TimeInfo,
  details: UnreachableAgentDetails,
): void {
  const { unreachableAgents, lostAgents } = context.state;
  unreachableAgents.set(agentId, since);
  lostAgents.set(agentId, details);
  trimOldest(lostAgents, MAX_UNREACHABLE_AGENT_DETAILS);
}

function lostAgentOf({
  info,
  version,
  ip,
  registeredAtUnixMs,
  total,
  machineName,
}: AgentRecord): UnreachableAgentDetails {
  return { info, version, ip, registeredAtUnixMs, total, machineName };
}

/**
 * Why an agent is removed permanently, other than being marked gone. `registered` means that a new agent took its
 * address.
 */
type RemovalCause = 'unregistered' | 'registered' | 'machine-down';

const REMOVALS = {
  unregistered: { message: 'the agent unregistered', eventReason: 'UNREGISTERED' },
  registered: { message: 'a new agent registered at the same address', eventReason: 'REPLACED' },
  'machine-down': { message: "the agent's machine is down for maintenance", eventReason: 'MACHINE_DOWN' },
} as const;

/**
 * Removes an agent that unregistered, was replaced at its address, or is down for maintenance. Calls `then` afterwards.
 */
export function removeAgent(
  context: Context,
  agent: AgentRecord,
  cause: RemovalCause,
  then: () => void = () => undefined,
): void {
  context.changeQueue.take(agentQueueKey(agent.id), (done) => {
    const end = () => {
      done();
      then();
    };
    if (context.state.agents.get(agent.id) !== agent) {
      end();
      return;
    }
    context.registry.propose({ remove_agent: { agent_id: { value: agent.id } } }, (result) => {
      if (result.ok) {
        incrementAgentRemovalMetrics(context, cause);
        leave(context, agent, cause);
      } else logRegistryRejection(context, agent.id, result.message);
      end();
    });
  });
}

function leave(context: Context, agent: AgentRecord, cause: RemovalCause): void {
  const { message, eventReason } = REMOVALS[cause];
  context.outbox.log('info', 'agent removed', { agentId: agent.id, reason: message });
  const { link } = agent;
  context.state.deactivatedAgents.delete(agent.id);
  depart(context, agent, {
    ...agentRemovedLossCause(message),
    operations: 'OPERATION_UNREACHABLE',
  });
  // An agent that received a shutdown message closes the channel itself.
  if (link !== undefined && cause !== 'machine-down') closeChannel(context, link);
  publishChange(context, {
    type: 'agent-removed',
    agentId: agent.id,
    reason: eventReason,
    hostname: agent.info.hostname,
  });
}

/** Shuts down and removes an agent that the registry has marked gone. It can never re-register. */
export function removeGoneAgent(context: Context, agent: AgentRecord, stoppedBy: string | undefined): void {
  shutDownAgent(context, agent, 'an operator marked this agent gone');
  depart(context, agent, { ...AGENT_GONE_LOSS_CAUSE, stoppedBy, operations: 'OPERATION_GONE_BY_OPERATOR' });
  publishChange(context, { type: 'agent-removed', agentId: agent.id, reason: 'GONE', hostname: agent.info.hostname });
}

function depart(context: Context, agent: AgentRecord, outcome: DepartureOutcome): void {
  const { state } = context;
  for (const allocation of agent.allocations.values()) {
    const framework = assertPresent(
      state.frameworks.get(allocation.frameworkId),
      'the framework of an allocation must exist',
    );
    for (const task of allocation.tasks.values()) endTask(context, framework, task, outcome);
    for (const executor of allocation.executors.values()) removeExecutor(context, framework, agent, executor);
    removeDetachedFrameworkIfDone(context, framework);
  }
  rescindAgentOffers(context, agent);
  terminateAgentOperations(context, agent, outcome.operations, outcome.message);
  context.allocator.removeAgent(agent.id);
  requestQuotaAllocation(context);
  agent.isRemoved = true;
  context.timers.cancel(agent.reregisterTimer);
  context.removals.cancel(agent.id);
  unbindAgent(context, agent);
  failLostResizes(context, agent);
  updateAddressIndex(context, agent, undefined);
  state.agents.delete(agent.id);
  state.privatePorts.resetAgent(agent);
  resolveDuplicateChecks(agent, false);
  broadcastAgentFailure(context, agent.id);
}

function endTask(context: Context, framework: FrameworkRecord, task: TaskRecord, outcome: DepartureOutcome): void {
  const status = buildLostTaskStatus(context, framework, task, outcome);
  if (task.isTerminal) {
    // The agent may still have the terminal update queued behind an unacknowledged one, so the scheduler would never
    // receive it.
    if (!isTerminal(task.lastStatusState ?? task.state)) sendStatusUpdate(context, framework, status);
    completeTask(context, framework, task);
    return;
  }
  applyTaskStatusUpdate(context, framework, task, status);
  sendStatusUpdate(context, framework, status);
  if (outcome.unreachableTime === undefined) completeTask(context, framework, task);
  else moveToUnreachable(context, framework, task);
}

export function incrementAgentRemovalMetrics(context: Context, cause: 'unhealthy' | RemovalCause): void {
  context.counters.add('slave_removals');
  if (cause === 'machine-down') return;
  context.counters.add(`slave_removals/reason_${cause}`);
}

export function logRegistryRejection(context: Context, agentId: string, reason: string): void {
  context.outbox.log('error', 'registry rejected an agent update', { agentId, reason });
}
