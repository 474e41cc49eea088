/** Serializes pods, their status and their instances in Marathon's format. Pure. */

import type { Permissions } from '../../auth/permissions.js';
import { marathonConditionOf } from '../../core/events/condition.js';
import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import { isPodTerminating } from '../../core/status/pod-status.js';
import { writePod } from '../../formats/marathon/write-pod.js';
import type { App } from '../../records/apps.js';
import { formatContainerTaskId, parseTaskId } from '../../records/instance-id.js';
import { findContainerStatus, type Instance, isQueued, type TaskFailure } from '../../records/instances.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { selectContainerHostPorts } from '../../spec/pod-as-app.js';
import type { PodContainer, PodSpec } from '../../spec/pod-spec.js';
import { formatIsoTimestamp, formatOptionalIsoTimestamp } from '../times.js';
import { writeLocalVolumes } from './task-json.js';

type InstanceState = 'PENDING' | 'STAGING' | 'STABLE' | 'DEGRADED' | 'TERMINAL';
type PodView = Pick<ServicesView, 'agentCountOf' | 'instancesOf' | 'lastFailureOf' | 'reservationsOf' | 'versionsOf'>;

const NO_INSTANCES: PodView = {
  agentCountOf: () => undefined,
  instancesOf: () => new Map(),
  lastFailureOf: () => undefined,
  reservationsOf: () => [],
  versionsOf: () => [],
};

/** Serializes one version of a pod, current or historical. */
export function writePodVersion(view: PodView, { spec, version }: App): object {
  return { ...writePod({ ...spec, instances: desiredInstancesOf(view, spec) }), version };
}

/**
 * Serializes a pod for a group response: its status, as in Marathon, plus the definition's keys, which earlier releases
 * returned.
 */
export function writePodInGroup(view: ServicesView, permissions: Permissions, pod: App): object {
  const current = view.apps.get(pod.spec.id)?.spec;
  // For an earlier group version, the id may since have been reused by an app, or by a pod that the caller may not see.
  const isVisiblePod = current?.pod !== undefined && permissions.maySee(current);
  const podView = isVisiblePod ? view : NO_INSTANCES;
  return { ...writePodVersion(podView, pod), ...writePodStatus(podView, pod) };
}

export function writePodStatus(view: PodView, app: App): object {
  const { id } = app.spec;
  const all = [...view.instancesOf(id).values()];
  const versions = view.versionsOf(id);
  const placements = new Map(view.reservationsOf(id).map(({ instanceId, place }) => [instanceId, place]));
  const instances = all.map((instance) => ({
    ...writeInstanceStatus(instance, versions.find((one) => one.lastConfigChangeAt === instance.configId) ?? app),
    localVolumes: writeLocalVolumes(id, placements.get(instance.id)),
  }));
  const stable = instances.filter(({ status }) => status === 'STABLE').length;
  const changedAt = all.reduce((at, { phaseSince }) => Math.max(at, phaseSince), Date.parse(app.version));
  const failure = view.lastFailureOf(id);
  return {
    id,
    spec: writePodVersion(view, app),
    status: app.isDeleting ? 'TERMINAL' : stable >= desiredInstancesOf(view, app.spec) ? 'STABLE' : 'DEGRADED',
    ...timesOf(changedAt),
    instances,
    terminationHistory: failure === undefined ? [] : [writeTermination(failure)],
  };
}

/** Serializes a pod instance for the response to a kill request. */
export function writeKilledPodInstance({ spec }: App, instance: Instance): object {
  const { id, isHealthy, phaseSince, place, task, configId } = instance;
  return {
    instanceId: id,
    agentInfo: place && {
      host: place.host,
      agentId: place.agentId,
      region: place.region,
      zone: place.zone,
      attributes: [],
    },
    state: {
      condition: marathonConditionOf(instance),
      since: formatIsoTimestamp(phaseSince),
      activeSince: formatOptionalIsoTimestamp(task?.startedAt),
      healthy: isHealthy,
      goal: 'Running',
    },
    runSpecVersion: configId,
    unreachableStrategy: spec.unreachableStrategy,
    role: spec.role,
  };
}

/** Serializes a pod instance's status, using the pod version that the instance runs. */
function writeInstanceStatus(instance: Instance, { spec, version }: App) {
  const { id, phaseSince, place, task } = instance;
  const { cpus, disk, gpus, mem, pod, role } = spec;
  const names = spec.networks.flatMap(({ name }) => name ?? []);
  const addresses = task?.addresses.map(({ ipAddress }) => ipAddress) ?? [];
  return {
    id,
    ...stateOf(instance, spec),
    ...timesOf(phaseSince),
    conditions: [],
    agentHostname: place?.host,
    agentId: place?.agentId,
    agentRegion: place?.region,
    agentZone: place?.zone,
    resources: { cpus, mem, disk, gpus },
    networks: addresses.length === 0 ? [] : [{ name: names.length === 1 ? names[0] : undefined, addresses }],
    containers: place && pod ? pod.containers.map((own) => writeContainerStatus(instance, pod, own)) : [],
    specReference: `/v2/pods${spec.id}::versions/${version}`,
    role,
  };
}

function stateOf(instance: Instance, { healthChecks }: AppSpec): { status: InstanceState; message?: string } {
  const { isHealthy, isReady, phase, task } = instance;
  if (isQueued(instance) || phase === 'placed') return { status: 'PENDING' };
  if (phase === 'stopping' || instance.finished || isPodTerminating(instance)) return { status: 'TERMINAL' };
  if (phase === 'unreachable' || phase === 'replaced')
    return { status: 'DEGRADED', message: 'pod instance has become unreachable' };
  // An instance that was ready before a takeover is assumed to be running until a status update arrives.
  if (phase === 'starting' || (task === undefined && !isReady)) return { status: 'STAGING' };
  if (healthChecks.length > 0 && isHealthy !== true)
    return { status: 'DEGRADED', message: 'at least one container is not healthy' };
  return { status: 'STABLE' };
}

function writeContainerStatus(instance: Instance, pod: PodSpec, own: PodContainer): object {
  const { ends, id, incarnation, isReady, phaseSince, place } = instance;
  const { endpoints, healthCheck, name, resources } = own;
  const details = findContainerStatus(instance, name);
  const end = ends?.find((one) => one.name === name);
  const status = end?.state ?? details?.state ?? (isReady ? 'TASK_RUNNING' : 'TASK_STAGING');
  const times = timesOf(end?.at ?? details?.startedAt ?? details?.stagedAt ?? phaseSince);
  const about = { name, status, ...times, containerId: formatContainerTaskId({ instanceId: id, incarnation }, name) };
  if (end !== undefined) return { ...about, termination: { message: end.message } };
  const ports = selectContainerHostPorts(pod, own, place?.ports ?? []);
  const checked = (healthCheck?.http ?? healthCheck?.tcp)?.endpoint;
  const healthy = details?.isHealthy;
  const condition = {
    name: 'healthy',
    value: String(healthy === true),
    reason: healthy === undefined ? 'health-unreported-by-mesos' : 'health-reported-by-mesos',
    lastChanged: times.lastChanged,
    lastUpdated: times.lastUpdated,
  };
  return {
    ...about,
    endpoints: endpoints.map((endpoint, i) => ({
      name: endpoint.name,
      allocatedHostPort: ports[i] ?? undefined,
      healthy: endpoint.name === checked ? healthy : undefined,
    })),
    resources,
    conditions: healthCheck !== undefined && details?.startedAt !== undefined ? [condition] : [],
  };
}

function writeTermination({ at, message, state, taskId }: TaskFailure): object {
  return {
    instanceID: parseTaskId(taskId)?.instanceId,
    startedAt: formatIsoTimestamp(at),
    terminatedAt: formatIsoTimestamp(at),
    message,
    containers: [{ containerId: taskId, lastKnownState: state, termination: { message } }],
  };
}

function timesOf(unixMs: number) {
  const at = formatIsoTimestamp(unixMs);
  return { statusSince: at, lastUpdated: at, lastChanged: at };
}
