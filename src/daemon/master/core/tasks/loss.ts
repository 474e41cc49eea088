/**
 * Builds the status updates for tasks whose agent is lost. PARTITION_AWARE frameworks get the precise state and reason;
 * others get TASK_LOST with REASON_AGENT_REMOVED. See src/wire/proto/DESIGN.md#lost-agents.
 */
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import { buildMasterTaskStatus, lostUnlessPartitionAware } from './status.js';

export interface TaskLossCause {
  readonly message: string;
  readonly aware: { readonly state: mesos.TaskState; readonly reason: mesos.TaskStatus_Reason };
  readonly unreachableTime?: mesos.TimeInfo | undefined;
  /** The operator who marked the agent gone. */
  readonly stoppedBy?: string | undefined;
}

export const AGENT_GONE_LOSS_CAUSE: TaskLossCause = {
  message: 'an operator marked the agent gone',
  aware: { state: 'TASK_GONE_BY_OPERATOR', reason: 'REASON_AGENT_REMOVED_BY_OPERATOR' },
};

/** Returns the task outcome for an agent that was removed permanently without being marked gone. */
export function agentRemovedLossCause(message: string): TaskLossCause {
  return { message, aware: { state: 'TASK_LOST', reason: 'REASON_AGENT_REMOVED' } };
}

export function buildLostTaskStatus(
  context: Context,
  framework: FrameworkRecord,
  task: TaskRecord,
  { aware, message, stoppedBy, unreachableTime }: TaskLossCause,
): mesos.TaskStatus {
  return buildMasterTaskStatus(context, {
    taskId: task.id,
    agentId: task.agentId,
    executorId: task.executorId,
    state: lostUnlessPartitionAware(framework, aware.state),
    reason: framework.has('PARTITION_AWARE') ? aware.reason : 'REASON_AGENT_REMOVED',
    message,
    stoppedBy,
    unreachableTime,
  });
}
