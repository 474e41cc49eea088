/** Serializes tasks in Marathon's format. An instance that is waiting for an offer has no task. Pure. */

import type { ServicesView } from '../../core/model/view.js';
import { cacheByRevision } from '../../core/read/instance-summary.js';
import {
  type HealthResult,
  type Instance,
  type InstancePlacement,
  type TaskFailure,
  taskIdOf,
} from '../../records/instances.js';
import { servicePortsOf } from '../../spec/network/service-ports.js';
import { formatIsoTimestamp, formatOptionalIsoTimestamp } from '../times.js';
import type { ListedTask } from './listed-tasks.js';

export interface TaskCounts {
  staged: number;
  running: number;
  healthy: number;
  unhealthy: number;
}

/**
 * Returns the task state that the Marathon API reports. An instance without a status is staging, unless it was ready
 * before a takeover. A stopping instance is TASK_KILLING, even while it drains.
 */
export function marathonTaskState({ isReady, phase, task }: Instance): string {
  if (phase === 'stopping') return 'TASK_KILLING';
  if (phase === 'running' && task === undefined && isReady) return 'TASK_RUNNING';
  if (phase === 'placed' || task === undefined) return 'TASK_STAGING';
  return task.state;
}

export function countTasks(instances: Iterable<Instance>): TaskCounts {
  const counts = { staged: 0, running: 0, healthy: 0, unhealthy: 0 };
  for (const instance of instances) {
    if (instance.place === undefined) continue;
    const state = marathonTaskState(instance);
    if (state === 'TASK_STAGING') counts.staged += 1;
    if (state === 'TASK_RUNNING') counts.running += 1;
    if (instance.health.some(({ isAlive }) => !isAlive)) counts.unhealthy += 1;
    else if (instance.health.length > 0) counts.healthy += 1;
  }
  return counts;
}

export const taskCountsOf = cacheByRevision((view, appId) => countTasks(view.instancesOf(appId).values()));

export function writeTask({ app: { spec }, instance, place, terminalState }: ListedTask): object {
  const { health, id, incarnation, task, configId } = instance;
  // To a client that requires all results to be alive, an empty list means healthy.
  const lacksResults = health.length === 0 && spec.healthChecks.length > 0;
  const written = {
    id: taskIdOf({ id, incarnation }),
    appId: spec.id,
    host: place.host,
    slaveId: place.agentId,
    state: marathonTaskState(instance),
    stagedAt: formatIsoTimestamp(place.launchedAt),
    startedAt: formatOptionalIsoTimestamp(task?.startedAt),
    version: configId,
    ports: place.ports.filter((port) => port !== null),
    servicePorts: servicePortsOf(spec),
    ipAddresses: task?.addresses ?? [],
    healthCheckResults: lacksResults ? undefined : health.map((result) => writeHealth(id, result)),
    checkResult: task?.checkResult,
    localVolumes: writeLocalVolumes(spec.id, place),
    region: place.region,
    zone: place.zone,
    role: spec.role,
  };
  if (terminalState === undefined) return written;
  return { ...written, state: terminalState, stagedAt: undefined, version: undefined, ports: [] };
}

export function writeLocalVolumes(runSpecId: string, place: InstancePlacement | undefined): readonly object[] {
  return (place?.volumes ?? []).map(({ containerPath, id: persistenceId }) => ({
    runSpecId,
    containerPath,
    uuid: persistenceId.slice(persistenceId.lastIndexOf('#') + 1),
    persistenceId,
  }));
}

/**
 * Serializes readiness check results. Passed checks are listed only during a deployment. Failing checks are always
 * listed, because their tasks are still not ready.
 */
export function writeReadinessResults(view: ServicesView, appId: string, isDeploying: boolean): readonly object[] {
  if (view.versionsOf(appId).every(({ spec }) => spec.readinessChecks.length === 0)) return [];
  return [...view.instancesOf(appId).values()].flatMap((instance) => {
    if (instance.readiness === undefined || (instance.readiness.isReady && !isDeploying)) return [];
    const { body = '', contentType = '', isReady, name, status } = instance.readiness;
    const lastResponse = status === undefined ? undefined : { status, contentType, body };
    return [{ name, taskId: taskIdOf(instance), ready: isReady, lastResponse }];
  });
}

export function writeFailure(failure: TaskFailure): object {
  return {
    appId: failure.appId,
    host: failure.host,
    message: failure.message,
    state: failure.state,
    taskId: failure.taskId,
    timestamp: formatIsoTimestamp(failure.at),
    version: failure.version,
    slaveId: failure.agentId,
  };
}

function writeHealth(instanceId: string, result: HealthResult): object {
  return {
    instanceId,
    alive: result.isAlive,
    consecutiveFailures: result.consecutiveFailures,
    firstSuccess: formatOptionalIsoTimestamp(result.firstSuccessAt),
    lastSuccess: formatOptionalIsoTimestamp(result.lastSuccessAt),
    lastFailure: formatOptionalIsoTimestamp(result.lastFailureAt),
    lastFailureCause: result.lastFailureCause,
  };
}
