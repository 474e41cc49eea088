/**
 * Dispatches the frames received from agents. An unregistered sender is asked once to re-register. See
 * src/wire/proto/DESIGN.md#agent-re-registration and mesoctl/link.proto.
 */

import { Resources } from '../../../../offers/resources/resources.js';
import { validateResources } from '../../../../offers/resources/validation.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isShortOfMemory, MAX_NODE_READINGS } from '../../../../wire/monitored-limits.js';
import { MAX_UNANSWERED_PORTS } from '../../../../wire/scopes.js';
import { isStarting, isTerminal } from '../../../../wire/task-state.js';
import { sendToAgent } from '../events/agent.js';
import { sendStatusUpdate, sendToFramework } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { removeDetachedFrameworkIfDone } from '../frameworks/removal.js';
import type { AgentRecord } from '../model/agent.js';
import { privatePortKey } from '../model/private-port-table.js';
import { handleOperationUpdate } from '../operations/lifecycle.js';
import { updateAgentTotal } from '../operations/totals.js';
import type { MasterEvent } from '../protocol.js';
import type { Context } from '../step/context.js';
import type { AgentChannelState } from '../step/state.js';
import { shouldAutoAcknowledge } from '../tasks/detached-tasks.js';
import { handlePrivatePortsApplied } from '../tasks/private-ports.js';
import { applyTaskStatusUpdate, clearPendingKill, completeTask } from '../tasks/tasks.js';
import { getOrOpenChannel } from './channels.js';
import { applyActivity } from './connection.js';
import { removeAgent } from './departure.js';
import { resolveDuplicateChecks } from './duplicate-ids.js';
import { handleExecutorExited, removeRejectedExecutor } from './executors.js';
import { handleSignOfLife, recordMessageFrom } from './liveness.js';
import { handleRegister } from './registration.js';
import { handleReregister } from './reregistration.js';
import { handleTaskResized } from './resizes.js';
import { handleUsageReport } from './usage-reports.js';
import { handleVolumeReport } from './volume-reports.js';

const MAX_ABANDONED_WORK_DIRS = 10;

type FrameEvent = Extract<MasterEvent, { kind: 'agent-frame' }>;

export function handleAgentFrame(context: Context, event: FrameEvent): void {
  const { connectionId, frame } = event;
  const channel = getOrOpenChannel(context, connectionId, event.channel);
  if (channel === undefined) return;
  const agent = channel.agentId === undefined ? undefined : context.state.agents.get(channel.agentId);
  if (frame.register !== undefined) handleRegister(context, channel, frame.register, event);
  else if (frame.reregister !== undefined) handleReregister(context, channel, frame.reregister, event);
  else if (agent === undefined) requestReregistration(context, channel, frame);
  else handleFrameOf(context, agent, event);
}

function handleFrameOf(context: Context, agent: AgentRecord, { frame, isCaughtUp }: FrameEvent): void {
  recordMessageFrom(context, agent);
  if (isCaughtUp === true && frame.pong === undefined) agent.lastConfirmedMs = agent.lastSentMs;
  if (frame.pong !== undefined) {
    handleSignOfLife(context, agent);
    resolveDuplicateChecks(agent, true);
  } else if (frame.status_update !== undefined) handleStatusUpdate(context, agent, frame.status_update);
  else if (frame.usage !== undefined) handleUsageReport(context, agent, frame.usage);
  else if (frame.executor_message !== undefined) handleExecutorMessage(context, agent, frame.executor_message);
  else if (frame.executor_exited !== undefined) handleExecutorExited(context, agent, frame.executor_exited);
  else if (frame.operation_update !== undefined) handleOperationUpdate(context, agent, frame.operation_update);
  else if (frame.task_resized !== undefined) handleTaskResized(context, agent, frame.task_resized);
  else if (frame.image_resolved !== undefined)
    context.state.imageLookups.get(`${agent.id} ${frame.image_resolved.id}`)?.(frame.image_resolved.image);
  else if (frame.private_ports_applied !== undefined)
    handlePrivatePortsApplied(context, agent, frame.private_ports_applied);
  else if (frame.update_agent !== undefined) handleUpdateAgent(context, agent, frame.update_agent);
  else if (frame.volume_identities !== undefined) handleVolumeReport(context, agent, frame.volume_identities);
  else if (frame.unregister !== undefined) {
    context.counters.add('messages_unregister_slave');
    removeAgent(context, agent, 'unregistered');
  }
}

function requestReregistration(context: Context, channel: AgentChannelState, frame: link.AgentFrame): void {
  context.counters.add('dropped_messages');
  if (frame.status_update !== undefined) context.counters.add('invalid_status_updates');
  if (channel.registering || channel.reregistrationRequested) return;
  channel.reregistrationRequested = true;
  context.outbox.agentMessage(channel.link, { ping: { connected: false } });
}

/**
 * Applies a status update and forwards it, even for an unknown task: only the scheduler's acknowledgement stops the
 * agent's retries.
 */
function handleStatusUpdate(context: Context, agent: AgentRecord, update: link.StatusUpdate): void {
  context.counters.add('messages_status_update');
  const { framework_id, latest_state } = update;
  const framework = context.state.frameworks.get(framework_id.value);
  const status = withStatusDefaults(context, agent, update.status);
  if (framework === undefined) {
    context.counters.add('invalid_status_updates');
    // The agent missed the framework's removal, so send it a shutdown.
    if (context.state.tombstones.has(framework_id.value))
      sendToAgent(context, agent, { shutdown_framework: { framework_id } });
    return;
  }
  const task = framework.tasks.get(status.task_id.value);
  if (task !== undefined && task.agentId !== agent.id) {
    discardStaleUpdate(context, agent, update);
    return;
  }
  sendStatusUpdate(context, framework, status);
  if (task === undefined) {
    context.counters.add('invalid_status_updates');
    return;
  }
  context.counters.add(framework.connected ? 'valid_status_updates' : 'invalid_status_updates');
  const before = task.state;
  applyTaskStatusUpdate(context, framework, task, status, latest_state);
  const hasCompleted = isStarting(before) ? !isStarting(task.state) : task.state === 'TASK_KILLED';
  if (hasCompleted && task.state !== before) agent.lastCompletedMs = context.now.monotonicMs;
  const isOurs = shouldAutoAcknowledge(context, framework, task, status);
  if (isOurs) acknowledge(context, agent, update);
  if (!task.isTerminal) return;
  clearPendingKill(agent, task);
  removeRejectedExecutor(context, framework, agent, task);
  removeDetachedFrameworkIfDone(context, framework);
  const needsAcknowledgement = (status.uuid !== undefined && !isOurs) || !isTerminal(status.state);
  if (!needsAcknowledgement) completeTask(context, framework, task);
}

/** Acknowledges a status update on behalf of the scheduler. */
function acknowledge(context: Context, agent: AgentRecord, { framework_id, status }: link.StatusUpdate): void {
  const { task_id, uuid } = status;
  if (uuid !== undefined) sendToAgent(context, agent, { acknowledge_update: { framework_id, task_id, uuid } });
}

type AllOfStatus = { [Member in keyof Required<mesos.TaskStatus>]: mesos.TaskStatus[Member] };

/**
 * Fills in the agent id and timestamp, which executors may omit. Fields are copied one by one (the type requires all of
 * them) because this runs for every update and a spread is ten times slower.
 */
function withStatusDefaults(context: Context, agent: AgentRecord, status: mesos.TaskStatus): mesos.TaskStatus {
  if (status.agent_id?.value === agent.id && status.timestamp !== undefined) return status;
  const all: AllOfStatus = {
    task_id: status.task_id,
    state: status.state,
    message: status.message,
    source: status.source,
    reason: status.reason,
    data: status.data,
    agent_id: agent.wireId,
    executor_id: status.executor_id,
    timestamp: status.timestamp ?? context.now.unixMs / 1000,
    uuid: status.uuid,
    healthy: status.healthy,
    check_status: status.check_status,
    labels: status.labels,
    container_status: status.container_status,
    unreachable_time: status.unreachable_time,
    limitation: status.limitation,
  };
  return all;
}

/**
 * Acknowledges an update without forwarding it. The task is now live on another agent, so the update would mislead the
 * scheduler.
 */
function discardStaleUpdate(context: Context, agent: AgentRecord, update: link.StatusUpdate): void {
  context.counters.add('invalid_status_updates');
  acknowledge(context, agent, update);
}

function handleExecutorMessage(context: Context, agent: AgentRecord, message: link.ExecutorMessage): void {
  context.counters.add('messages_executor_to_framework');
  const { framework_id, executor_id, data } = message;
  const framework = context.state.frameworks.get(framework_id.value);
  if (framework?.connected !== true) {
    context.counters.add('invalid_executor_to_framework_messages');
    return;
  }
  context.counters.add('valid_executor_to_framework_messages');
  sendToFramework(context, framework, {
    type: 'MESSAGE',
    message: { agent_id: { value: agent.id }, executor_id, data },
  });
}

function handleUpdateAgent(context: Context, agent: AgentRecord, update: link.UpdateAgent): void {
  context.counters.add('messages_update_slave');
  const given = update.total_resources ?? [];
  const invalid = validateResources(given);
  if (invalid !== undefined) {
    context.outbox.log('warn', 'agent update ignored', { agentId: agent.id, reason: invalid.message });
    return;
  }
  updateAgentTotal(context, agent, Resources.of(given));
  updateResourcePressure(context, agent, update.full);
  agent.firewallBlock = update.firewall_block;
  agent.abandonedWorkDirs = update.abandoned_work_dirs?.slice(0, MAX_ABANDONED_WORK_DIRS);
  // The rules of the port's own agent show whether it withholds the admission of this one.
  agent.unansweredPorts = update.unanswered_ports
    ?.slice(0, MAX_UNANSWERED_PORTS)
    .map((port) => context.state.privatePorts.rules.get(port.agent_id)?.served.get(privatePortKey(port)) ?? port);
  const wasShort = isShortOfMemory(agent.limitReadings);
  agent.limitReadings = update.limit_readings?.length ? update.limit_readings.slice(0, MAX_NODE_READINGS) : undefined;
  if (wasShort !== isShortOfMemory(agent.limitReadings))
    publishChange(context, { type: 'agent-changed', agentId: agent.id, reason: 'CHANGED' });
}

/**
 * Handles an agent's report that its machine has run out of a resource that tasks need, or has recovered. Meanwhile the
 * agent is not offered, and its tasks keep running. The condition is not persisted, because the agent reports it again
 * when it registers.
 */
function updateResourcePressure(context: Context, agent: AgentRecord, full: string | undefined): void {
  if (agent.full === full) return;
  const wasActive = agent.active;
  agent.setFull(full);
  agent.fullSinceUnixMs = full === undefined ? undefined : context.now.unixMs;
  if (full === undefined)
    context.outbox.log('info', 'agent is no longer under resource pressure', { agentId: agent.id, reason: full });
  else
    context.outbox.log('warn', 'agent is under resource pressure; pausing its offers', {
      agentId: agent.id,
      reason: full,
    });
  applyActivity(context, agent, wasActive);
}
