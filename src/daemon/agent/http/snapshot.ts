/** Builds the parts of GET_STATE from the core's view. See docs/reference/protocol.md#agent-calls. */

import type * as agent from '../../../wire/gen/agent.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { redactExecutorSecrets } from '../../../wire/hide-secrets.js';
import { canonicalInt64 } from '../../../wire/int64.js';
import { withoutMountRequests } from '../../../wire/network-volumes.js';
import { isTerminal } from '../../../wire/task-state.js';
import { allFrameworks } from '../auth/objects.js';
import { toMesosOperation } from '../core/model/operation.js';
import type { AgentView, ExecutorView, FrameworkView, TaskView } from '../core/model/view.js';
import { toMesosTask } from '../core/registration/describe-agent.js';
import { buildCommandExecutorInfo } from './command-executor.js';

const NANOSECONDS_PER_MS = 1_000_000n;

export function getState(view: AgentView): agent.Response_GetState {
  return { get_tasks: getTasks(view), get_executors: getExecutors(view), get_frameworks: getFrameworks(view) };
}

/** Reports the configured resources. Dynamic reservations and volumes appear in the totals of /state. */
export function getAgent({ agentInfo, drain }: AgentView): agent.Response_GetAgent {
  if (drain === undefined) return { agent_info: agentInfo };
  return {
    agent_info: agentInfo,
    drain_config: drain.config,
    estimated_drain_start_time: {
      nanoseconds: canonicalInt64(BigInt(Math.round(drain.startedAtMs)) * NANOSECONDS_PER_MS),
    },
  };
}

export function getOperations({ agentInfo, operations }: AgentView): agent.Response_GetOperations {
  return {
    operations: Array.from(operations.values(), (operation) =>
      withoutMountRequests(toMesosOperation(operation, agentInfo.id)),
    ),
  };
}

/** Lists tasks by stage. `pending_tasks` is always empty, because no task waits for authorization on the agent. */
export function getTasks(view: AgentView): agent.Response_GetTasks {
  const queued: mesos.Task[] = [];
  const launched: mesos.Task[] = [];
  const terminated: mesos.Task[] = [];
  const completed: mesos.Task[] = [];
  for (const framework of allFrameworks(view)) {
    for (const task of framework.tasks.values()) {
      const live = isTaskQueuedForExecutor(framework, task) ? queued : launched;
      (isTerminal(task.state) ? terminated : live).push(describeWithUpdate(view, framework, task));
    }
    for (const task of framework.completedTasks) completed.push(describeWithUpdate(view, framework, task));
  }
  return {
    queued_tasks: queued,
    launched_tasks: launched,
    terminated_tasks: terminated,
    completed_tasks: completed,
  };
}

/** Describes a task with its last sent update: the one awaiting acknowledgement, or else the newest. */
function describeWithUpdate(view: AgentView, framework: FrameworkView, task: TaskView): mesos.Task {
  const sent = view.findUnacknowledged(task.frameworkId, task.taskId);
  // A running task may have reused a completed task's id.
  const update = (framework.tasks.get(task.taskId) === task ? sent : undefined) ?? task.statuses.at(-1);
  return { ...toMesosTask(framework, task), status_update_state: update?.state, status_update_uuid: update?.uuid };
}

/** Whether a live task has yet to be delivered to its custom executor. */
export function isTaskQueuedForExecutor({ executors }: FrameworkView, { delivery, executorId }: TaskView): boolean {
  return executors.get(executorId)?.program !== undefined && delivery !== 'sent';
}

export function getExecutors(view: AgentView): agent.Response_GetExecutors {
  const executors: agent.Response_GetExecutors_Executor[] = [];
  const completed: agent.Response_GetExecutors_Executor[] = [];
  for (const framework of allFrameworks(view)) {
    for (const executor of framework.executors.values())
      for (const executor_info of toExecutorInfoList(executor)) executors.push({ executor_info });
    for (const executor_info of completedExecutors(framework)) completed.push({ executor_info });
  }
  return { executors, completed_executors: completed };
}

/** Returns the executor's info as a list of one, or an empty list for a command executor without its task. */
export function toExecutorInfoList({ info, tasks }: ExecutorView): readonly mesos.ExecutorInfo[] {
  return info === undefined ? Array.from(tasks.values(), buildCommandExecutorInfo) : [redactExecutorSecrets(info)];
}

function completedExecutors({ completedExecutors: executors, completedTasks }: FrameworkView): mesos.ExecutorInfo[] {
  return [
    ...completedTasks.filter(isCommandTask).map(buildCommandExecutorInfo),
    ...executors.flatMap(toExecutorInfoList),
  ];
}

export function isCommandTask({ info }: TaskView): boolean {
  return info.executor === undefined;
}

export function getFrameworks(view: AgentView): agent.Response_GetFrameworks {
  return {
    frameworks: Array.from(view.frameworks.values(), ({ info }) => ({ framework_info: info })),
    completed_frameworks: Array.from(view.completedFrameworks.values(), ({ info }) => ({ framework_info: info })),
  };
}

/** Returns the executors whose containers are running. */
export function runningExecutors(view: AgentView): readonly ExecutorView[] {
  return [...view.frameworks.values()].flatMap((framework) =>
    [...framework.executors.values()].filter(({ container }) => container.phase === 'running'),
  );
}
