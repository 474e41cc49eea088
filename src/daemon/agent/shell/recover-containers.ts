/** Recovers the state of checkpointed containers from the containerizer. */

import type { Containerizer, ContainerToRecover } from '../../../runtime/containerizer.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { namedNetworks } from '../../../wire/named-networks.js';
import { roleOfTask } from '../../../wire/scopes.js';
import { secretVariableNames } from '../../../wire/secret-references.js';
import { isTerminal } from '../../../wire/task-state.js';
import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import { rootContainerId } from '../containers/container-id.js';
import { computeLaunchRequestsAndLimits } from '../containers/launch-spec.js';
import { fromContainerRow } from '../core/model/container-row.js';
import { containerSize } from '../core/model/container-size.js';
import type { CheckpointState, RecoveredContainerState } from '../core/protocol.js';
import { findNetworks } from './find-networks.js';

/**
 * Returns the states by container id. Containers missing from the checkpoint are destroyed. For `isCpuRequestHard`, see
 * `containerSize`.
 */
export async function recoverContainerStates(
  containerizer: Containerizer,
  state: CheckpointState,
  isCpuRequestHard: boolean,
): Promise<ReadonlyMap<string, RecoveredContainerState>> {
  const requests = readRequests(state);
  const { parents, programs, tasks } = requests;
  const sizeOf = (id: string) => {
    const [program, infos] = [programs.get(id), tasks.get(id)];
    return program === undefined && infos === undefined
      ? undefined
      : containerSize(program, infos ?? [], isCpuRequestHard);
  };
  const known = state.containers.flatMap((container): readonly ContainerToRecover[] => {
    const id = container.container_id.value;
    if (container.client !== undefined) return knownOfClient(container, container.client);
    const parent = parents.get(id);
    const within = parent === undefined ? undefined : { containerId: parent, size: sizeOf(parent) };
    const { command, container: containerInfo } = programs.get(id) ?? tasks.get(id)?.[0] ?? {};
    return [
      {
        ...fromContainerRow(container),
        within,
        containerInfo,
        secretVariables: secretVariableNames(command),
        resources: sizeOf(id),
      },
    ];
  });
  const recovered = await containerizer.recover(known);
  const states = recovered.map(async (container): Promise<[string, RecoveredContainerState]> => {
    const { containerId } = container;
    if (container.state === 'ended') return [containerId, { state: 'ended', termination: container.termination }];
    const { description, networks: reported, pid } = container.process;
    const needsLookup = reported === undefined && hasNetworks(requests, containerId);
    const networks = needsLookup ? await findNetworks(containerizer, containerId) : reported;
    return [containerId, { state: 'running', pid, networks, description }];
  });
  return new Map(await Promise.all(states));
}

/** Returns the role of each checkpointed container, by container id. A nested container has that of its root. */
export function readContainerRoles({ containers, executors, tasks }: CheckpointState): ReadonlyMap<string, string> {
  const roles = new Map<string, string>();
  // If the executor's resources name no role, its container id serves as a role that no other executor shares. The next
  // loop replaces it if the executor has tasks.
  for (const { container_id: id, executor_info } of executors)
    roles.set(id.value, executor_info?.resources?.[0]?.allocation_info?.role ?? id.value);
  for (const { container_id: id, task_info } of tasks)
    for (const { value } of [id, rootContainerId(id)]) roles.set(value, roleOfTask(task_info));
  for (const { client, container_id: id } of containers)
    if (client !== undefined)
      roles.set(id.value, roles.get(rootContainerId(client.launch.container_id).value) ?? DEFAULT_ROLE);
  return roles;
}

/** The checkpointed executors and tasks, by container id. */
interface Requests {
  readonly programs: ReadonlyMap<string, mesos.ExecutorInfo | undefined>;
  /** The live tasks of each container, including nested ones. */
  readonly tasks: ReadonlyMap<string, readonly mesos.TaskInfo[]>;
  /** The parent of each nested container. */
  readonly parents: ReadonlyMap<string, string>;
}

function readRequests({ executors = [], tasks: rows }: CheckpointState): Requests {
  const programs = new Map(executors.map((executor) => [executor.container_id.value, executor.executor_info]));
  const tasks = new Map<string, mesos.TaskInfo[]>();
  const parents = new Map<string, string>();
  for (const { container_id, state, task_info } of rows) {
    const { parent, value } = container_id;
    if (parent !== undefined) parents.set(value, parent.value);
    for (const id of isTerminal(state) ? [] : [value, ...(parent === undefined ? [] : [parent.value])])
      tasks.set(id, [...(tasks.get(id) ?? []), task_info]);
  }
  return { programs, tasks, parents };
}

/** Whether the container has named networks or shares those of its parent. */
function hasNetworks(requests: Requests, id: string): boolean {
  const program = requests.programs.get(id);
  const infos = program === undefined ? (requests.tasks.get(id) ?? []) : [program];
  const parent = requests.parents.get(id);
  return (
    infos.some(({ container }) => namedNetworks(container).length > 0) ||
    (parent !== undefined && hasNetworks(requests, parent))
  );
}

/** Describes a client container for recovery, unless its exit is already recorded. */
function knownOfClient(row: checkpoint.Container, client: checkpoint.ClientContainer): readonly ContainerToRecover[] {
  if (client.end !== undefined) return [];
  const within = client.outer_id && { containerId: client.outer_id.value };
  const resources = computeLaunchRequestsAndLimits(client.launch, within !== undefined);
  return [{ ...fromContainerRow(row), within, containerInfo: client.launch.container, resources }];
}
