/**
 * Builds a pod instance's task group: one task per container, under the default executor. The executor owns the shared
 * network, ports, persistent volumes and sandbox. Each task is built like an app's task and then adjusted for the pod.
 */

import { assertPresent } from '../../../base/assert.js';
import { RemainingOffer } from '../../../client/remaining-offer.js';
import { toMilli } from '../../../offers/resources/resource-value.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { rateLimitLabels } from '../../../wire/rate-limits.js';
import {
  formatContainerTaskId,
  formatPodExecutorId,
  type ParsedTaskId,
  parseTaskId,
} from '../../records/instance-id.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import { isOnHostNetwork, withMinimumCpus } from '../../spec/app-traits.js';
import { containerAsApp, selectContainerHostPorts, toTcpOrUdp } from '../../spec/pod-as-app.js';
import type { PodContainer, PodResources, PodSpec, VolumeMount } from '../../spec/pod-spec.js';
import type { PlacedTask } from '../placement.js';
import { isVolume } from '../reserved-resources.js';
import { buildCheckCommandInfo } from './task-checks.js';
import { buildContainerInfo, toMesosLabels } from './task-container.js';
import { buildEnvVariables, formatAsDouble, labelsToEnvVariables } from './task-environment.js';
import { buildTaskInfo, type TaskBuildInput } from './task-info.js';
import { resolveTaskPorts, type TaskPort } from './task-ports.js';

interface Group {
  readonly order: TaskBuildInput;
  readonly pod: PodSpec;
  readonly name: ParsedTaskId;
  /** The ports of all containers. */
  readonly ports: readonly TaskPort[];
  /** The instance's resources that are not yet assigned to a task or the executor. */
  readonly remaining: RemainingOffer;
}

/** Builds an app's task or a pod's task group. */
export function buildTaskOrTaskGroup(order: TaskBuildInput): Pick<PlacedTask, 'group' | 'task'> {
  const { pod } = order.demand.spec;
  const group = pod && buildLaunchGroup(order, pod);
  return { group, task: group?.task_group.tasks?.[0] ?? buildTaskInfo(order) };
}

/** Builds a pod's LAUNCH_GROUP. `order.resources` covers the whole pod. */
export function buildLaunchGroup(order: TaskBuildInput, pod: PodSpec): mesos.Offer_Operation_LaunchGroup {
  const { demand, place, random, resources, waiting } = order;
  const group: Group = {
    order,
    pod,
    name: assertPresent(parseTaskId(waiting.taskId), 'a waiting pod must have a valid task ID'),
    ports: resolveTaskPorts(demand.spec, place.ports, random),
    remaining: new RemainingOffer(resources),
  };
  return { executor: executorOf(group), task_group: { tasks: pod.containers.map((own) => memberOf(group, own)) } };
}

function executorOf({ name, order, pod, ports, remaining }: Group): mesos.ExecutorInfo {
  const { spec } = order.demand;
  const container = buildContainerInfo(spec, { taskId: order.waiting.taskId, ports, hasEngine: false });
  const labels = [...rateLimitLabels(spec.rateLimits, spec.labels), ...(toMesosLabels(spec.labels).labels ?? [])];
  return {
    type: 'DEFAULT',
    executor_id: { value: formatPodExecutorId(name) },
    resources: [
      ...take(remaining, { ...pod.executorResources, gpus: 0 }),
      ...order.resources.filter((resource) => resource.name === 'ports' || isVolume(resource)),
    ],
    ...(container === undefined ? {} : { container }),
    ...(labels.length === 0 ? {} : { labels: { labels } }),
  };
}

function memberOf(group: Group, own: PodContainer): mesos.TaskInfo {
  const { name, order, pod, remaining } = group;
  const taskId = formatContainerTaskId(name, own.name);
  const task = buildTaskInfo({
    ...order,
    demand: { ...order.demand, spec: containerAsApp(order.demand.spec, own) },
    waiting: { taskId },
    place: { ...order.place, ports: selectContainerHostPorts(pod, own, order.place.ports) },
    resources: take(remaining, withMinimumCpus(own.resources)),
  });
  const program = own.exec?.overrideEntrypoint === true ? own.exec.command.argv?.[0] : undefined;
  const environment = { variables: buildEnvVariables(variablesOf(group, own, taskId), order.demand) };
  const command = { ...task.command, ...(program === undefined ? {} : { value: program }), environment };
  const exec = own.healthCheck?.exec;
  return {
    ...task,
    name: own.name,
    discovery: task.discovery && withEndpointProtocols(task.discovery, own),
    command,
    container: inPod(assertPresent(task.container, 'every task of a pod must have a ContainerInfo'), pod, own),
    ...(exec === undefined
      ? {}
      : { health_check: { ...task.health_check, command: buildCheckCommandInfo(exec.command) } }),
  };
}

/** Replaces the transport protocols of each port with the protocols that its endpoint names. */
function withEndpointProtocols(discovery: mesos.DiscoveryInfo, { endpoints }: PodContainer): mesos.DiscoveryInfo {
  const ports = (discovery.ports?.ports ?? []).flatMap((port) =>
    (endpoints.find(({ name }) => name === port.name)?.protocol ?? [])
      .filter((protocol) => toTcpOrUdp(protocol) === port.protocol)
      .map((protocol) => ({ ...port, protocol })),
  );
  return { ...discovery, ports: { ports } };
}

function take(remaining: RemainingOffer, { cpus, disk, gpus, mem }: PodResources): mesos.Resource[] {
  const amounts = { cpus: toMilli(cpus), mem: toMilli(mem), disk: toMilli(disk), gpus: toMilli(gpus) };
  return assertPresent(remaining.takeScalars(amounts), "a pod's resources must cover its executor and containers");
}

/** Adapts a container to its pod. Networks are removed, because a task that names one would not share the pod's. */
function inPod({ network_infos: _, ...container }: mesos.ContainerInfo, pod: PodSpec, own: PodContainer) {
  const volumes = [...own.volumeMounts.flatMap((mount) => volumeOf(mount, pod)), ...(container.volumes ?? [])];
  return {
    ...container,
    ...(volumes.length === 0 ? {} : { volumes }),
    linux_info: { ...container.linux_info, share_cgroups: pod.legacySharedCgroups ?? false },
  };
}

function volumeOf({ mountPath, name, readOnly }: VolumeMount, { volumes }: PodSpec): mesos.Volume | [] {
  const mount = { container_path: mountPath, mode: readOnly === true ? 'RO' : 'RW' } as const;
  const { host, persistent, secret } = volumes.find((volume) => volume.name === name) ?? {};
  // `buildTaskInfo` has already added the secret volumes.
  if (secret !== undefined) return [];
  if (host !== undefined) return { ...mount, host_path: host };
  const path = persistent === undefined ? `volumes/${name}` : name;
  return { ...mount, source: { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path } } };
}

/**
 * Returns a container's environment in Marathon's order, where later entries win. Unlike an app, a pod cannot override
 * the identity variables.
 */
function variablesOf({ name, order, ports }: Group, own: PodContainer, taskId: string): TaskTemplate['env'] {
  const { enforcesRole, spec, configId } = order.demand;
  const { cpus, disk, gpus, mem } = own.resources;
  return {
    // As in an app, `PORT_NAME` holds the port to listen on, unless the definition sets that variable.
    ...Object.fromEntries(
      ports.map(({ declared, ownPort }) => [`PORT_${declared.name?.toUpperCase()}`, String(ownPort)]),
    ),
    ...spec.env,
    ...own.environment,
    HOST: order.place.host,
    MESOS_TASK_ID: taskId,
    MESOS_EXECUTOR_ID: formatPodExecutorId(name),
    MARATHON_APP_ID: spec.id,
    MARATHON_APP_VERSION: configId,
    MARATHON_APP_ENFORCE_GROUP_ROLE: enforcesRole === true ? 'TRUE' : 'FALSE',
    MARATHON_CONTAINER_ID: own.name,
    MARATHON_CONTAINER_RESOURCE_CPUS: formatAsDouble(cpus),
    MARATHON_CONTAINER_RESOURCE_MEM: formatAsDouble(mem),
    MARATHON_CONTAINER_RESOURCE_DISK: formatAsDouble(disk),
    MARATHON_CONTAINER_RESOURCE_GPUS: String(gpus),
    ...labelsToEnvVariables({ ...spec.labels, ...own.labels }),
    ...endpointVariables(ports, isOnHostNetwork(spec)),
  };
}

/** Returns the endpoint variables. Every container gets those of the whole pod. */
function endpointVariables(ports: readonly TaskPort[], isHost: boolean): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const { declared, hostPort, ownPort } of ports) {
    const name = (declared.name ?? '').toUpperCase().replaceAll(/-+/g, '_');
    variables[`ENDPOINT_${name}`] = String(ownPort);
    if (hostPort !== undefined) variables[`EP_HOST_${name}`] = String(hostPort);
    if (!isHost) variables[`EP_CONTAINER_${name}`] = String(ownPort);
  }
  return variables;
}
