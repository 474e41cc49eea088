/**
 * Turns what happened to a task into a TaskStatus: into the task's own record and, unless its framework was ordered to
 * end, into its stream of updates. See docs/protocol.md#status-updates.
 */
import { present } from '../../../../base/assert.js';
import { merged } from '../../../../base/merged.js';
import { bringsOwnImage } from '../../../../runtime/containerizer-names.js';
import { ownNetworks } from '../../../../runtime/own-networks.js';
import { failureCauseLabel } from '../../../../wire/failure-cause.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { withIgnoredFields } from '../../../../wire/ignored-fields.js';
import { noticeLabels } from '../../../../wire/task-notices.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { type ContainerRun, containerIdOf } from '../model/container-run.js';
import type { ExecutorRun } from '../model/executor-run.js';
import type { TaskRun } from '../model/task-run.js';
import { type Context, freshUuid } from '../step/context.js';
import { effectiveOf } from '../step/place.js';
import { checkStatusOf } from './check-status.js';
import type { TaskContext } from './context.js';
import { outcomeWhileDraining } from './drain-outcome.js';
import type { Outcome } from './ending.js';

/** Records and sends. The status is durable before it leaves. */
export function report(context: TaskContext, task: TaskRun, happened: Outcome): void {
  const status = statusOf(context, task, asDrained(context, task, happened));
  const labels = noticeLabels({
    killedAfterGraceSeconds: happened.killedAfterGraceSeconds,
    usesImageHealthCheck: task.image?.health_check !== undefined,
    bypassedEntrypoint: task.image?.bypassed_entrypoint === true,
    unbackedVolumes: task.image?.unbacked_volumes ?? [],
  });
  if (happened.failureCause !== undefined && status.state === 'TASK_FAILED')
    labels.push(failureCauseLabel(happened.failureCause));
  if (labels.length > 0) status.labels = { labels };
  record(context, task, status);
}

/**
 * Reports TASK_STARTING once the task's container exists, as the executors of Mesos do. If download progress was reported before that, the status
 * is repeated to add the container's addresses: some clients read only this one.
 */
export function reportStarting(context: TaskContext, task: TaskRun): void {
  const hasAddress = task.statuses.at(-1)?.container_status?.network_infos?.[0]?.ip_addresses !== undefined;
  const gainsAddress = !hasAddress && task.container.networks?.[0]?.ip_addresses !== undefined;
  if (task.state === 'TASK_STAGING' || (task.state === 'TASK_STARTING' && gainsAddress))
    report(context, task, { state: 'TASK_STARTING', source: 'SOURCE_EXECUTOR' });
}

/** As `report`, of what the program of its executor says. The status has a uuid. */
export function relay(context: TaskContext, task: TaskRun, said: mesos.TaskStatus): void {
  const { message, reason, source = 'SOURCE_EXECUTOR', state } = said;
  const outcome = asDrained(context, task, { state, source, reason, message });
  record(context, task, completed(context, task, merged(said, { state: outcome.state, reason: outcome.reason })));
}

/** Of a task that has no record here, or none any more. After a restart its program sends it again. */
export function relayUnknown(context: TaskContext, executor: ExecutorRun, said: mesos.TaskStatus): void {
  context.streams.add({
    frameworkId: executor.frameworkId,
    status: completed(context, executor, said),
    durable: false,
  });
}

/** With what its program leaves to the agent. */
function completed(
  context: TaskContext,
  { container, executorId }: Pick<TaskRun, 'container' | 'executorId'>,
  said: mesos.TaskStatus,
): mesos.TaskStatus {
  const own = containerStatus(context, container, container.networks);
  const networks = said.container_status?.network_infos ?? [];
  return merged(said, {
    agent_id: context.state.agentInfo.id ?? said.agent_id,
    executor_id: { value: executorId },
    timestamp: said.timestamp ?? context.now.unixMs / 1000,
    // As in Mesos, the container's networks follow those of the executor, and the agent's address stands in if there are none.
    container_status: merged(merged(own, said.container_status ?? {}), {
      network_infos: networks.length > 0 ? [...networks, ...(container.networks ?? [])] : own.network_infos,
    }),
  });
}

function asDrained({ state: { drain, frameworks } }: TaskContext, task: TaskRun, happened: Outcome): Outcome {
  if (drain === undefined) return happened;
  return outcomeWhileDraining(happened, drain.config, frameworks.get(task.frameworkId)?.info);
}

/** For news that leave its state as it is: the last status once more, with them. */
export function reportAgain(context: TaskContext, task: TaskRun, news: Partial<mesos.TaskStatus>): void {
  const last = present(task.statuses.at(-1), 'a task that runs has a status');
  record(context, task, { ...last, ...news, timestamp: context.now.unixMs / 1000, uuid: freshUuid(context) });
}

function record(context: TaskContext, task: TaskRun, status: mesos.TaskStatus): void {
  const { ignored } = effectiveOf(context, task);
  if (ignored.length > 0) status.labels = withIgnoredFields(status.labels, ignored);
  task.state = status.state;
  remember(task, status);
  context.out.saveTask(task, 'machine');
  if (isTerminal(status.state)) countEnded(context, status.state);
  if (context.state.frameworks.get(task.frameworkId)?.terminating === true) {
    context.state.droppedUpdates += 1;
    return;
  }
  context.state.reportedUpdates += 1;
  context.streams.add({ frameworkId: task.frameworkId, status, durable: true });
}

/** A status of a task without record here, or before it has one. */
export function bareStatus(context: Context, taskId: string, outcome: Outcome): mesos.TaskStatus {
  const status: mesos.TaskStatus = {
    task_id: { value: taskId },
    state: outcome.state,
    source: outcome.source,
    timestamp: context.now.unixMs / 1000,
    uuid: freshUuid(context),
  };
  if (context.state.agentInfo.id !== undefined) status.agent_id = context.state.agentInfo.id;
  if (outcome.reason !== undefined) status.reason = outcome.reason;
  if (outcome.message !== undefined) status.message = outcome.message;
  if (outcome.limitation !== undefined) status.limitation = outcome.limitation;
  if (outcome.data !== undefined) status.data = outcome.data;
  return status;
}

function statusOf(context: TaskContext, task: TaskRun, outcome: Outcome): mesos.TaskStatus {
  const status = bareStatus(context, task.taskId, outcome);
  status.executor_id = { value: task.executorId };
  if (outcome.source === 'SOURCE_EXECUTOR') Object.assign(status, checkedStatus(task, status.state));
  const { container } = task;
  if (container.phase === 'over') return status;
  // The Docker executor of Mesos sends TASK_STARTING before the container exists, so the agent adds its own address.
  const hasAgentAddress = status.state === 'TASK_STARTING' && bringsOwnImage(task.info.container);
  const networks = hasAgentAddress ? undefined : (container.networks ?? askedNetworks(context, task));
  status.container_status = containerStatus(context, container, networks);
  return status;
}

/** What a new state says of checks: nothing is known, but for a task that died of its health. */
function checkedStatus({ checks, info }: TaskRun, state: mesos.TaskState): Partial<mesos.TaskStatus> {
  return {
    ...(info.check === undefined ? {} : { check_status: checkStatusOf(info.check) }),
    ...(checks?.killed === true && isTerminal(state) ? { healthy: false } : {}),
  };
}

/** No address is told before it is known: that of the machine would lead to others. */
function askedNetworks({ state }: TaskContext, { executorId, frameworkId, info }: TaskRun): ContainerRun['networks'] {
  const executor = state.frameworks.get(frameworkId)?.executors.get(executorId)?.info;
  const own = executor?.command === undefined ? ownNetworks(info.container) : [];
  const asked = own.length > 0 ? own : ownNetworks(executor?.container);
  return asked.length > 0 ? asked.map((network) => ({ ...network, ip_addresses: undefined })) : undefined;
}

/** Without `networks` the status has the agent's address. */
function containerStatus(
  { state: { ip } }: TaskContext,
  container: ContainerRun,
  networks: ContainerRun['networks'],
): mesos.ContainerStatus {
  const { pid } = container;
  const status: mesos.ContainerStatus = {
    container_id: containerIdOf(container),
    network_infos:
      networks !== undefined && networks.length > 0
        ? [...networks]
        : [{ ip_addresses: [{ protocol: ip.includes(':') ? 'IPv6' : 'IPv4', ip_address: ip }] }],
  };
  if (pid !== undefined) status.executor_pid = pid;
  return status;
}

/** One entry per consecutive state, without `data` (docs/protocol.md#task-states-and-reasons). */
function remember(task: TaskRun, status: mesos.TaskStatus): void {
  const { data: _notKept, ...kept } = status;
  if (task.statuses.at(-1)?.state === status.state) task.statuses.pop();
  task.statuses.push(kept);
}

function countEnded({ state }: TaskContext, taskState: mesos.TaskState): void {
  const name = taskState.slice('TASK_'.length).toLowerCase();
  state.endedTasks.set(name, (state.endedTasks.get(name) ?? 0) + 1);
}
