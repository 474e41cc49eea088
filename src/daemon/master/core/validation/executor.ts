/** Validates the executors of tasks and task groups. See src/wire/proto/DESIGN.md#task-validation. */

import type { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { validateExecutorInfo } from '../../../../wire/validation/task.js';
import type { AgentRecord } from '../model/agent.js';
import { sameInAnyOrder, sameMessage } from '../model/equality.js';
import { validateLaunchResources } from './resources.js';

type ExecutorTarget = Pick<LaunchContext, 'agent' | 'framework'>;

type TaskIds = Pick<ReadonlySet<string>, 'has'>;

/** The framework and agent of a launch, and the offered resources available to it. */
export interface LaunchContext {
  readonly framework: { readonly id: string; readonly tasks: TaskIds; readonly unreachableTasks: TaskIds };
  readonly agent: Pick<AgentRecord, 'id' | 'capabilitySet' | 'allocations'>;
  readonly offered: Resources;
  readonly remaining: Resources;
}

export function isExecutorRunning({ agent, framework }: ExecutorTarget, executorId: string): boolean {
  return agent.allocations.get(framework.id)?.executors.has(executorId) === true;
}

/**
 * Returns an error message if a normalized executor is invalid, or differs from a running executor with the same id.
 */
export function validateLaunchExecutor(target: ExecutorTarget, executor: mesos.ExecutorInfo): string | undefined {
  const { framework, agent } = target;
  if (executor.framework_id?.value !== framework.id)
    return `the executor belongs to framework '${executor.framework_id?.value}', but the task belongs to '${framework.id}'`;
  const error = validateExecutorInfo(executor)?.message ?? validateLaunchResources(executor.resources ?? []);
  if (error !== undefined) return error;
  const running = agent.allocations.get(framework.id)?.executors.get(executor.executor_id.value);
  if (running === undefined || sameExecutor(running.info, executor)) return undefined;
  const fields = Object.keys({ ...running.info, ...executor }).filter(
    (key) => !sameExecutor({ ...executor, [key]: running.info[key as keyof mesos.ExecutorInfo] }, executor),
  );
  return `executor '${executor.executor_id.value}' is already running on the agent with a different ExecutorInfo (it differs in ${fields.join(', ')}). Repeat the original, or use another executor id`;
}

/** Compares two executors, ignoring the order of all lists except the command's arguments. */
export function sameExecutor(left: mesos.ExecutorInfo, right: mesos.ExecutorInfo): boolean {
  return sameMessage(left.command?.arguments ?? [], right.command?.arguments ?? []) && sameInAnyOrder(left, right);
}
