/** What a program beside a task takes over from it: the same as the task, or its executor, was given. Pure. */
import type { ContainerVolume, StreamsSpec } from '../../../runtime/containerizer.js';
import type { ProvidedImage } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { containerIdOf } from '../core/model/container-run.js';
import { isBuiltIn } from '../core/model/executor-run.js';
import type { AgentView, ExecutorView, TaskView } from '../core/model/view.js';
import { seenUserOf, streamsOf, workingDirOf } from '../shell/container-spec.js';
import type { GuestHost } from '../shell/guests.js';
import { type TaskEnvironmentOptions, taskEnvironment } from '../shell/task-environment.js';
import { attachedVolumesIn, volumesIn } from '../shell/task-volumes.js';

export interface Host extends GuestHost {
  /** As the APIs name its container: that of a task in a group has a parent. */
  readonly id: mesos.ContainerID;
  /** Those of the task itself, if somebody can attach to them. */
  readonly streams?: StreamsSpec | undefined;
  /** Its persistent ones, in its sandbox. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
}

export interface HostSurroundings extends Pick<TaskEnvironmentOptions, 'agentId' | 'config' | 'endpoint'> {
  readonly workDir: string;
  sandboxPath(run: Pick<ExecutorView, 'frameworkId' | 'executorId' | 'container'>): string;
  imageOf(containerId: string): ProvidedImage | undefined;
}

/** undefined: no program of a task or an executor runs in that container. */
export function findHost(view: AgentView, containerId: string, surroundings: HostSurroundings): Host | undefined {
  const isMeant = ({ container }: Pick<ExecutorView, 'container'>) =>
    container.id === containerId && container.phase === 'running';
  for (const { executors, info: framework, tasks } of view.frameworks.values()) {
    const executor = [...executors.values()].find(isMeant);
    // The container of the built-in one has no program, and nothing to join.
    if (executor !== undefined && isBuiltIn(executor)) return undefined;
    const run = executor ?? [...tasks.values()].find(isMeant);
    if (run !== undefined) return describeHost(run, framework, surroundings);
  }
  return undefined;
}

function describeHost(
  run: ExecutorView | TaskView,
  framework: mesos.FrameworkInfo,
  { agentId, config, endpoint, imageOf, sandboxPath, workDir }: HostSurroundings,
): Host {
  const isTask = 'taskId' in run;
  const [first] = isTask ? [run] : run.tasks.values();
  const executor = isTask ? undefined : run.info;
  // An executor of a framework may have no task at the moment; nothing of its surroundings is from one.
  const task = first?.info ?? { name: '', task_id: { value: '' }, agent_id: { value: agentId } };
  const sandboxDir = sandboxPath(run);
  const within = isTask ? run : undefined;
  const image = imageOf(run.container.id)?.runtime;
  return {
    id: containerIdOf(run.container),
    containerId: run.container.id,
    environment: taskEnvironment({ agentId, config, endpoint, framework, sandboxDir, task, executor, within, image }),
    sandboxDir,
    user: seenUserOf({ executor, framework, task }),
    workingDir: workingDirOf({ executor, task }, image),
    streams: streamsOf(executor ?? task),
    volumes: [...volumesIn(workDir, executor ?? task), ...(isTask ? [] : attachedVolumesIn(workDir, run))],
  };
}
