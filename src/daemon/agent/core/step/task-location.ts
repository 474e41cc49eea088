/** Builds the `TaskLocation` that the shell needs to run a process for a task. */

import { type EffectiveTask, effectiveTask } from '../../../../runtime/validation/effective-task.js';
import { namedNetworks } from '../../../../wire/named-networks.js';
import { withSecretValues } from '../../../../wire/secret-references.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRun } from '../model/task-run.js';
import type { TaskContainerContext } from '../protocol.js';
import type { AgentStepContext } from './context.js';

/** Returns the task and its executor without the fields that have no effect on this agent. */
export function stripIgnoredTaskFields({ options, state }: AgentStepContext, run: TaskRun): EffectiveTask {
  const executor = state.frameworks.get(run.frameworkId)?.executors.get(run.executorId)?.info;
  run.effective ??= effectiveTask(run.info, executor, options.isolation);
  return run.effective;
}

export function buildTaskContainerContext(
  context: AgentStepContext,
  framework: Pick<FrameworkRecord, 'info'>,
  run: TaskRun,
): TaskContainerContext {
  const { executorId } = run;
  const { id, parentId, secrets } = run.container;
  const { executor, task } = stripIgnoredTaskFields(context, run);
  const { container, resources = [] } = executor ?? {};
  const outer = { executorId, networks: namedNetworks(container), hostname: container?.hostname, resources };
  return {
    containerId: id,
    agentId: context.state.agentInfo.id?.value ?? '',
    framework: framework.info,
    task: withSecretValues(task, secrets),
    team: context.state.frameworks.get(run.frameworkId)?.executors.get(executorId)?.team,
    ...(parentId === undefined ? {} : { within: { ...outer, containerId: parentId } }),
  };
}
