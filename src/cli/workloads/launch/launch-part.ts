/**
 * A launch consists of parts: single tasks, or task groups that start together. Each part is placed on one agent. This
 * module is pure except for random IDs and ports.
 */
import { randomUuid, systemRandom } from '../../../base/system/random.js';
import { addressOfOffer, sandboxPath } from '../../../client/agent-client.js';
import { takePorts } from '../../../client/offer-resources.js';
import { Resources } from '../../../offers/resources/resources.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { ATTACHED_OUTPUT_LABEL } from '../../../wire/launch-label.js';
import { getPublishedPortMappings } from './request/container-request.js';
import { type TaskRequest, toSafeTaskIdPrefix } from './request/task-request.js';
import { type TakenResources, takeResources } from './take-resources.js';
import type { TaskPlacement } from './task-placement.js';

export interface LaunchSpec {
  /** Display name. The labels of parts and tasks are also only for display. */
  readonly name: string;
  readonly user: string;
  readonly role: string;
  readonly parts: readonly TaskOrGroupPlan[];
}

/** Placement requirements, used to choose an agent and to explain why none fits. */
export type PlacementRequirements = Pick<
  TaskRequest,
  'amounts' | 'network' | 'useRevocable' | 'others' | 'role' | 'runtime' | 'usesSecrets' | 'where'
>;

export interface TaskOrGroupPlan {
  readonly label: string;
  /** Placement requirements. Identical parts share one object. */
  readonly need: PlacementRequirements;
  /** One or more tasks for a group, and otherwise exactly one. */
  readonly tasks: readonly TaskPlan[];
  readonly isGroup: boolean;
}

export interface TaskPlan {
  readonly label: string;
  readonly wanted: Resources;
  /** Requested host ports. An undefined entry accepts any offered port. */
  readonly ports: readonly (number | undefined)[];
  /** True if the task downloads files or an image, which may be slow. */
  readonly isPrepared: boolean;
  /** Builds the task for each launch attempt. `hostPorts` are the ports assigned for `ports`. */
  describe(hostPorts: readonly number[]): Omit<mesos.TaskInfo, 'agent_id' | 'resources'>;
}

export interface PlacedTask {
  readonly label: string;
  readonly isPrepared: boolean;
  readonly placement: TaskPlacement;
}

export interface PlacedTaskOrGroup {
  readonly operation: mesos.Offer_Operation;
  readonly tasks: readonly PlacedTask[];
  /** The offer's remaining resources. */
  readonly left: Resources;
}

/** The minimum resources that an executor must declare. The built-in executor does not use them. */
const EXECUTOR = Resources.of([
  { name: 'cpus', type: 'SCALAR', scalar: { value: 0.01 } },
  { name: 'mem', type: 'SCALAR', scalar: { value: 32 } },
  { name: 'disk', type: 'SCALAR', scalar: { value: 1 } },
]);

/** Returns the total resources of a part, including the executor of a group. */
export function sumTaskOrGroupResources({ isGroup, tasks }: TaskOrGroupPlan): Resources {
  return Resources.sum([...tasks.map(({ wanted }) => wanted), ...(isGroup ? [EXECUTOR] : [])]);
}

/** Places a part on `offered`, the offer's remaining resources. Returns undefined if it does not fit. */
export function placeTaskOrGroup(
  part: TaskOrGroupPlan,
  offer: mesos.Offer,
  offered: Resources,
): PlacedTaskOrGroup | undefined {
  const executor = part.isGroup ? takeResources(offered, EXECUTOR) : { resources: [], left: offered };
  if (executor === undefined) return undefined;
  let { left } = executor;
  const infos: mesos.TaskInfo[] = [];
  for (const task of part.tasks) {
    const taken = takeFor(task, left);
    if (taken === undefined) return undefined;
    left = taken.left;
    infos.push({ ...task.describe(taken.hostPorts), agent_id: offer.agent_id, resources: [...taken.resources] });
  }
  const executorId = part.isGroup ? generateIdFromLabel(part.label) : undefined;
  const tasks = part.tasks.flatMap(({ isPrepared, label }, i) => {
    const info = infos[i];
    return info === undefined ? [] : [{ label, isPrepared, placement: placementOf(info, offer, executorId) }];
  });
  return { operation: operationOf(infos, executorId, executor), tasks, left };
}

/** Returns a unique ID made of the label and a random suffix. */
export function generateIdFromLabel(label: string): string {
  return `${toSafeTaskIdPrefix(label)}.${randomUuid().slice(0, 8)}`;
}

/** Assigns new task IDs for a retry, so that late updates of the earlier attempt are not mistaken for this one's. */
export function withNewTaskIds(part: TaskOrGroupPlan): TaskOrGroupPlan {
  const tasks = part.tasks.map((task): TaskPlan => {
    const { describe, label } = task;
    return {
      ...task,
      describe: (hostPorts) => ({ ...describe(hostPorts), task_id: { value: generateIdFromLabel(label) } }),
    };
  });
  return { ...part, tasks };
}

/** Labels the tasks so that they wait for this client to read their output. */
export function withAttachedOutput(part: TaskOrGroupPlan): TaskOrGroupPlan {
  const tasks = part.tasks.map(
    (task): TaskPlan => ({
      ...task,
      describe(hostPorts) {
        const info = task.describe(hostPorts);
        return { ...info, labels: { labels: [...(info.labels?.labels ?? []), ATTACHED_OUTPUT_LABEL] } };
      },
    }),
  );
  return { ...part, tasks };
}

function takeFor({ ports, wanted }: TaskPlan, offered: Resources) {
  const taken = takeResources(offered, wanted);
  const published = taken && takePorts(taken.left.toWire(), ports, systemRandom);
  if (taken === undefined || published === undefined) return undefined;
  return {
    resources: [...taken.resources, ...published.resources],
    hostPorts: published.ports,
    left: taken.left.subtract(Resources.of(published.resources)),
  };
}

function operationOf(
  task_infos: mesos.TaskInfo[],
  executorId: string | undefined,
  { resources }: Pick<TakenResources, 'resources'>,
): mesos.Offer_Operation {
  if (executorId === undefined) return { type: 'LAUNCH', launch: { task_infos } };
  const executor: mesos.ExecutorInfo = {
    type: 'DEFAULT',
    executor_id: { value: executorId },
    resources: [...resources],
  };
  return { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks: task_infos } } };
}

function placementOf(info: mesos.TaskInfo, offer: mesos.Offer, executorId: string | undefined): TaskPlacement {
  const taskId = info.task_id.value;
  const frameworkId = offer.framework_id.value;
  return {
    taskId,
    frameworkId,
    agentId: offer.agent_id.value,
    hostname: offer.hostname,
    agent: addressOfOffer(offer),
    sandbox: executorId === undefined ? sandboxPath(frameworkId, taskId) : sandboxPath(frameworkId, executorId, taskId),
    published: getPublishedPortMappings(info.container),
  };
}
