/**
 * Builds master-generated status updates. They have no uuid and need no acknowledgement. See
 * src/wire/proto/DESIGN.md#task-states-and-reasons.
 */
import { failureCauseLabel, type LaunchInput } from '../../../../wire/failure-cause.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { buildNoticeLabels, parseNoticeLabels } from '../../../../wire/task-notices.js';
import { REFUSED_VOLUMES_LABEL } from '../../../../wire/volume-identity.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';

export interface MasterTaskStatusFields {
  readonly taskId: string;
  readonly agentId?: string | undefined;
  readonly executorId?: mesos.ExecutorID | undefined;
  readonly state: mesos.TaskState;
  readonly reason: mesos.TaskStatus_Reason;
  readonly message?: string | undefined;
  readonly unreachableTime?: mesos.TimeInfo | undefined;
  readonly cause?: LaunchInput | undefined;
  readonly stoppedBy?: string | undefined;
}

export function buildMasterTaskStatus(context: Context, status: MasterTaskStatusFields): mesos.TaskStatus {
  const { cause, stoppedBy } = status;
  const labels = [...(cause ? [failureCauseLabel(cause)] : []), ...buildNoticeLabels({ stoppedBy })];
  return {
    task_id: { value: status.taskId },
    state: status.state,
    source: 'SOURCE_MASTER',
    reason: status.reason,
    message: status.message,
    agent_id: status.agentId === undefined ? undefined : { value: status.agentId },
    executor_id: status.executorId,
    timestamp: context.now.unixMs / 1000,
    unreachable_time: status.unreachableTime,
    ...(labels.length > 0 && { labels: { labels } }),
  };
}

/**
 * Whether the labels say that the task uses its image's health check, or that the agent refused its volumes. Without
 * them a scheduler could not distinguish a pending first check from no check, or a refusal from another failure.
 */
function hasNeededLabels({ labels, source }: mesos.TaskStatus): boolean {
  if (labels === undefined) return false;
  const isRefused = source === 'SOURCE_AGENT' && labels.labels?.some(({ key }) => key === REFUSED_VOLUMES_LABEL);
  return isRefused || parseNoticeLabels(labels).usesImageHealthCheck === true;
}

/** Builds an update with a known task's latest state, and the health and container status of its last update. */
export function currentTaskStatus(
  context: Context,
  task: TaskRecord,
  reason: 'REASON_RECONCILIATION' | 'REASON_AGENT_REREGISTERED',
): mesos.TaskStatus {
  const last = task.lastStatus;
  return {
    task_id: { value: task.id },
    state: task.forwardedState ?? task.state,
    source: 'SOURCE_MASTER',
    reason,
    message: reason === 'REASON_RECONCILIATION' ? 'latest known state' : 'the agent re-registered',
    agent_id: { value: task.agentId },
    executor_id: task.executorId,
    timestamp: context.now.unixMs / 1000,
    healthy: last?.healthy,
    labels: last && hasNeededLabels(last) ? last.labels : undefined,
    check_status: last?.check_status,
    container_status: last?.container_status,
  };
}

/** Returns `aware` for a PARTITION_AWARE framework, and TASK_LOST for any other. */
export function lostUnlessPartitionAware(framework: FrameworkRecord, aware: mesos.TaskState): mesos.TaskState {
  return framework.has('PARTITION_AWARE') ? aware : 'TASK_LOST';
}
