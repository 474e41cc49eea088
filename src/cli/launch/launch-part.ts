/**
 * A launch has parts, each of which goes to one agent as a whole: a task, or a group whose tasks start together. Pure, but for the random
 * part of ids and ports.
 */
import { randomUuid, systemRandom } from '../../base/system/random.js';
import { addressOfOffer, sandboxPath } from '../../client/agent-client.js';
import { takePorts } from '../../client/offer-resources.js';
import { Resources } from '../../offers/resources/resources.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { OUTPUT_LABEL } from '../../wire/launch-label.js';
import { publishedPortsOf } from './container-request.js';
import { type TakenResources, takeResources } from './take-resources.js';
import type { TaskPlace } from './task-place.js';
import { idWordOf, type TaskRequest } from './task-request.js';

export interface Launch {
  /** For people, as all labels below. */
  readonly name: string;
  readonly user: string;
  readonly role: string;
  readonly parts: readonly LaunchPart[];
}

/** What an agent must have: for choosing one, and for saying why none fits. */
export type Need = Pick<TaskRequest, 'amounts' | 'network' | 'onLoan' | 'others' | 'role' | 'runtime'>;

export interface LaunchPart {
  readonly label: string;
  /** One object for all parts that are alike. */
  readonly need: Need;
  /** In a group one or more, else one. */
  readonly tasks: readonly TaskPlan[];
  readonly isGroup: boolean;
}

export interface TaskPlan {
  readonly label: string;
  readonly wanted: Resources;
  /** Of the machine; undefined: any that is offered. */
  readonly ports: readonly (number | undefined)[];
  /** Its files or its image may take their time. */
  readonly isPrepared: boolean;
  /** Asked at each launch; `hostPorts` are what `ports` became. */
  describe(hostPorts: readonly number[]): Omit<mesos.TaskInfo, 'agent_id' | 'resources'>;
}

export interface PlacedTask {
  readonly label: string;
  readonly isPrepared: boolean;
  readonly place: TaskPlace;
}

export interface PlacedPart {
  readonly operation: mesos.Offer_Operation;
  readonly tasks: readonly PlacedTask[];
  /** What the offer still has. */
  readonly left: Resources;
}

/** The least that an executor may have; the built-in one needs nothing. */
const EXECUTOR = Resources.of([
  { name: 'cpus', type: 'SCALAR', scalar: { value: 0.01 } },
  { name: 'mem', type: 'SCALAR', scalar: { value: 32 } },
  { name: 'disk', type: 'SCALAR', scalar: { value: 1 } },
]);

/** Of a group: with its executor. */
export function wantedBy({ isGroup, tasks }: LaunchPart): Resources {
  return Resources.sum([...tasks.map(({ wanted }) => wanted), ...(isGroup ? [EXECUTOR] : [])]);
}

/** `offered`: what is left of the offer. undefined: that is too small. */
export function placePart(part: LaunchPart, offer: mesos.Offer, offered: Resources): PlacedPart | undefined {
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
  const executorId = part.isGroup ? newId(part.label) : undefined;
  const tasks = part.tasks.flatMap(({ isPrepared, label }, i) => {
    const info = infos[i];
    return info === undefined ? [] : [{ label, isPrepared, place: placeOf(info, offer, executorId) }];
  });
  return { operation: operationOf(infos, executorId, executor), tasks, left };
}

/** What people see of its name, and something that no other has. */
export function newId(label: string): string {
  return `${idWordOf(label)}.${randomUuid().slice(0, 8)}`;
}

/** For another launch: what a master still says of the first one must not be taken for news of this one. */
export function withNewIds(part: LaunchPart): LaunchPart {
  const tasks = part.tasks.map((task): TaskPlan => {
    const { describe, label } = task;
    return { ...task, describe: (hostPorts) => ({ ...describe(hostPorts), task_id: { value: newId(label) } }) };
  });
  return { ...part, tasks };
}

/** Labels the tasks so that they wait for this client to read their output. */
export function withAttachedOutput(part: LaunchPart): LaunchPart {
  const tasks = part.tasks.map(
    (task): TaskPlan => ({
      ...task,
      describe(hostPorts) {
        const info = task.describe(hostPorts);
        return { ...info, labels: { labels: [...(info.labels?.labels ?? []), OUTPUT_LABEL] } };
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

function placeOf(info: mesos.TaskInfo, offer: mesos.Offer, executorId: string | undefined): TaskPlace {
  const taskId = info.task_id.value;
  const frameworkId = offer.framework_id.value;
  return {
    taskId,
    frameworkId,
    agentId: offer.agent_id.value,
    hostname: offer.hostname,
    agent: addressOfOffer(offer),
    sandbox: executorId === undefined ? sandboxPath(frameworkId, taskId) : sandboxPath(frameworkId, executorId, taskId),
    published: publishedPortsOf(info.container),
  };
}
