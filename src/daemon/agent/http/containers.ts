/**
 * Lists containers with their status and statistics, queried with limited concurrency. See
 * docs/reference/protocol.md#agent-calls.
 */
import type * as agent from '../../../wire/gen/agent.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { rootContainerId } from '../containers/container-id.js';
import { toMesosContainerId } from '../core/model/container-run.js';
import { isBuiltInExecutor } from '../core/model/executor-run.js';
import type { AgentView, ExecutorView, TaskView } from '../core/model/view.js';
import type { AgentHandlerContext } from './handler-context.js';
import { runningExecutors, toExecutorInfoList } from './snapshot.js';

const MAX_CONCURRENT_QUERIES = 16;

export type DescribedContainer = agent.Response_GetContainers_Container & { readonly source?: string | undefined };

/** Selects the containers to list in addition to those of executors. */
export interface ContainerSelection {
  /** Whether to include nested containers. */
  readonly nested: boolean;
  /** Whether to include containers that belong to no executor. */
  readonly standalone: boolean;
  /** Whether the caller may view the container. */
  isVisible(id: mesos.ContainerID): boolean;
}

/** A running container, described without querying the containerizer. */
interface ListedContainer {
  /** The id used by the containerizer. */
  readonly containerId: string;
  readonly description: DescribedContainer;
}

/** Describes the selected containers. Those that exit meanwhile have no current status. */
export async function describeContainers(
  context: AgentHandlerContext,
  view: AgentView,
  selection: ContainerSelection,
): Promise<readonly DescribedContainer[]> {
  const listed = listContainers(context, view, selection).filter(({ description }) =>
    selection.isVisible(description.container_id),
  );
  const described: DescribedContainer[] = [];
  for (let from = 0; from < listed.length; from += MAX_CONCURRENT_QUERIES) {
    const batch = listed.slice(from, from + MAX_CONCURRENT_QUERIES);
    described.push(...(await Promise.all(batch.map((container) => describeContainer(context, container)))));
  }
  return described;
}

function listContainers(
  { containers, sessions }: AgentHandlerContext,
  view: AgentView,
  selection: ContainerSelection,
): readonly ListedContainer[] {
  const running = runningExecutors(view);
  const executors = running.map(describeOwn);
  if (!selection.nested && !selection.standalone) return executors;
  const owners = new Map(executors.map(({ containerId, description }) => [containerId, description]));
  const others = [...sessions.running(), ...containers.running()].flatMap(
    ({ containerId, id }): readonly ListedContainer[] => {
      const owner = owners.get(rootContainerId(id).value);
      const isShown = (id.parent === undefined || selection.nested) && (owner !== undefined || selection.standalone);
      return isShown ? [{ containerId, description: { ...owner, container_id: id, container_status: undefined } }] : [];
    },
  );
  return [...executors, ...(selection.nested ? running.flatMap(describeGroupTasks) : []), ...others];
}

function describeOwn(executor: ExecutorView): ListedContainer {
  const [info] = toExecutorInfoList(executor);
  return {
    containerId: executor.container.id,
    description: {
      framework_id: { value: executor.frameworkId },
      executor_id: { value: executor.executorId },
      executor_name: info?.name ?? '',
      container_id: { value: executor.container.id },
      container_status: isBuiltInExecutor(executor) ? undefined : latestStatus([...executor.tasks.values()].at(-1)),
      source: info?.source ?? '',
    },
  };
}

/** Lists the running containers of an executor's task groups. */
function describeGroupTasks(executor: ExecutorView): readonly ListedContainer[] {
  const { description } = describeOwn(executor);
  return [...executor.tasks.values()]
    .filter(({ container }) => container.parentId !== undefined && container.phase === 'running')
    .map((task) => ({
      containerId: task.container.id,
      description: {
        ...description,
        container_id: toMesosContainerId(task.container),
        container_status: latestStatus(task),
      },
    }));
}

function latestStatus(task: TaskView | undefined): mesos.ContainerStatus | undefined {
  return task?.statuses.at(-1)?.container_status;
}

async function describeContainer(
  context: AgentHandlerContext,
  { containerId, description }: ListedContainer,
): Promise<DescribedContainer> {
  const [status, statistics] = await Promise.all([context.status(containerId), context.usage(containerId)]);
  const { container_id, container_status: latest } = description;
  // Replace the containerizer's internal id with the one that clients know.
  const named = status && { ...status, container_id };
  return { ...description, container_status: { ...latest, ...named }, resource_statistics: statistics };
}
