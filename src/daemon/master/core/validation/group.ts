/** Validation rules for task groups, in addition to the per-task rules. See docs/reference/protocol.md#task-groups. */
import { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { type LaunchContext, sameExecutor, validateLaunchExecutor } from './executor.js';
import type { NormalizedTask } from './normalization.js';
import { validateNoOverlap } from './resources.js';
import { sharesCgroups, validateCommonTaskRules, validateFitsOffers } from './task.js';

const MIN_EXECUTOR_CPUS_MILLI = 10;
const MIN_EXECUTOR_MEM_MILLI = 32_000;

/** Returns an error message if the group is invalid. The tasks and the executor must already be normalized. */
export function validateGroupLaunch(
  context: LaunchContext,
  prepared: readonly NormalizedTask[],
  executor: mesos.ExecutorInfo,
): string | undefined {
  const tasks = prepared.map(({ info }) => info);
  if (tasks.length === 0) return 'the task group is empty';
  for (const task of prepared) {
    const error = validateCommonTaskRules(context, task) ?? validateMember(task.info, executor);
    if (error !== undefined) return `task '${task.info.task_id.value}' is invalid: ${error}`;
  }
  return (
    validateUniqueIds(tasks) ??
    validateGroupExecutor(executor) ??
    validateLaunchExecutor(context, executor) ??
    validateNoOverlap([...tasks.map((task) => task.resources ?? []), executor.resources ?? []]) ??
    validateCgroupSharing(context, tasks, executor) ??
    validateFitsOffers(context, prepared, executor)
  );
}

function validateMember(task: mesos.TaskInfo, executor: mesos.ExecutorInfo): string | undefined {
  if (task.executor === undefined || !sameExecutor(task.executor, executor))
    return "the task's executor differs from the group's executor";
  if (task.container?.type === 'DOCKER') return 'a Docker container cannot be part of a group';
  const hasNetwork = (task.container?.network_infos ?? []).length > 0;
  const checkType = task.health_check?.type;
  // The default executor can check a task in the task's own network. A custom executor checks from its own.
  if (executor.type !== 'DEFAULT' && hasNetwork && (checkType === 'HTTP' || checkType === 'TCP'))
    return `${checkType} health checks require the group's network, but the task has its own`;
  const isLimited = Object.keys(task.limits ?? {}).length > 0;
  return isLimited && sharesCgroups(task) ? 'resource limits require share_cgroups=false' : undefined;
}

function validateUniqueIds(tasks: readonly mesos.TaskInfo[]): string | undefined {
  const seen = new Set<string>();
  for (const { task_id } of tasks) {
    if (seen.has(task_id.value)) return `task id '${task_id.value}' is used twice in the group`;
    seen.add(task_id.value);
  }
  return undefined;
}

function validateGroupExecutor(executor: mesos.ExecutorInfo): string | undefined {
  if (executor.type === undefined || executor.type === 'UNKNOWN') return 'the type of the executor must be set';
  if (executor.container?.type === 'DOCKER') return 'the executor of a group cannot be in a Docker container';
  if (executor.container?.linux_info?.share_cgroups === true)
    return 'an executor cannot have share_cgroups set to true';
  const resources = Resources.of(executor.resources ?? []);
  if (resources.scalarMilli('cpus') < MIN_EXECUTOR_CPUS_MILLI) return 'the executor needs at least 0.01 cpus';
  if (resources.scalarMilli('mem') < MIN_EXECUTOR_MEM_MILLI) return 'the executor needs at least 32 MB of mem';
  return resources.scalarMilli('disk') > 0 ? undefined : 'the executor needs disk resources';
}

/** Validates that all tasks of an executor agree on whether to share its cgroup. */
function validateCgroupSharing(
  { framework, agent }: LaunchContext,
  tasks: readonly mesos.TaskInfo[],
  executor: mesos.ExecutorInfo,
): string | undefined {
  const wanted = new Set(tasks.map(sharesCgroups));
  if (wanted.size > 1) return 'share_cgroups must be the same for all tasks of the group';
  for (const { message } of agent.allocations.get(framework.id)?.tasks.values() ?? []) {
    if (message.executor_id?.value !== executor.executor_id.value) continue;
    const shares = message.container?.linux_info?.share_cgroups !== false;
    if (!wanted.has(shares)) return 'share_cgroups must be the same as for the tasks that run under the executor';
  }
  return undefined;
}
