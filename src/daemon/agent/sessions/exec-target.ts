/**
 * Describes a container as an exec target: the environment, user and directories that a new process inherits from its
 * task or executor.
 */

import type { ContainerVolume } from '../../../runtime/containerizer.js';
import type { StreamsSpec } from '../../../runtime/launcher/launch-plan.js';
import type { ProvisionedImage } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { withSecretValues } from '../../../wire/secret-references.js';
import { toMesosContainerId } from '../core/model/container-run.js';
import { isBuiltInExecutor } from '../core/model/executor-run.js';
import type { AgentView, ExecutorView, TaskView } from '../core/model/view.js';
import { buildAttachStreamsSpec, resolveProcessUser, resolveTaskWorkingDir } from '../shell/container-spec.js';
import type { ExecParent } from '../shell/exec-processes.js';
import { type TaskEnvironmentOptions, taskEnvironment } from '../shell/task-environment.js';
import { listAttachedTaskVolumes, listPersistentVolumeMounts, type VolumePaths } from '../shell/task-volumes.js';

export interface ExecTarget extends ExecParent {
  /** The container's id in the APIs. A group task's id has a parent. */
  readonly id: mesos.ContainerID;
  /** The task's own streams, if clients can attach to them. */
  readonly streams?: StreamsSpec | undefined;
  /** The persistent volumes in the sandbox. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
}

export interface ExecTargetDeps extends Pick<TaskEnvironmentOptions, 'agentId' | 'config' | 'endpoint'> {
  readonly volumes: VolumePaths;
  sandboxPath(run: Pick<ExecutorView, 'frameworkId' | 'executorId' | 'container'>): string;
  imageOf(containerId: string): ProvisionedImage | undefined;
}

/** Returns the exec target, or undefined if no task or executor process runs in the container. */
export function findExecTarget(view: AgentView, containerId: string, deps: ExecTargetDeps): ExecTarget | undefined {
  const isMatch = ({ container }: Pick<ExecutorView, 'container'>) =>
    container.id === containerId && container.phase === 'running';
  for (const { executors, info: framework, tasks } of view.frameworks.values()) {
    const executor = [...executors.values()].find(isMatch);
    // The built-in executor's container has no process to join.
    if (executor !== undefined && isBuiltInExecutor(executor)) return undefined;
    const run = executor ?? [...tasks.values()].find(isMatch);
    if (run !== undefined) return describeExecTarget(run, framework, executors.get(run.executorId)?.team, deps);
  }
  return undefined;
}

function describeExecTarget(
  run: ExecutorView | TaskView,
  framework: mesos.FrameworkInfo,
  team: ExecutorView['team'],
  { agentId, config, endpoint, imageOf, sandboxPath, volumes }: ExecTargetDeps,
): ExecTarget {
  const isTask = 'taskId' in run;
  const [first] = isTask ? [run] : run.tasks.values();
  const { secrets } = run.container;
  const executor = isTask ? undefined : run.info && withSecretValues(run.info, secrets);
  // A custom executor may have no task. A placeholder suffices, because its environment does not depend on one.
  const task = withSecretValues<mesos.TaskInfo>(
    first?.info ?? { name: '', task_id: { value: '' }, agent_id: { value: agentId } },
    secrets,
  );
  const sandboxDir = sandboxPath(run);
  const within = isTask ? run : undefined;
  const image = imageOf(run.container.id)?.runtime;
  return {
    id: toMesosContainerId(run.container),
    containerId: run.container.id,
    environment: taskEnvironment({ agentId, config, endpoint, framework, sandboxDir, task, executor, within, image }),
    sandboxDir,
    user: resolveProcessUser({ executor, framework, task, team }),
    workingDir: resolveTaskWorkingDir({ executor, task }, image),
    streams: buildAttachStreamsSpec(executor ?? task),
    volumes: [
      ...listPersistentVolumeMounts(volumes, executor ?? task),
      ...(isTask ? [] : listAttachedTaskVolumes(volumes, run)),
    ],
  };
}
