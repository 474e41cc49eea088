/**
 * Aggregates the statuses of a pod's containers into one instance status. The instance is running when all containers
 * are, and terminal when all are. A container that finishes successfully does not affect the others; any other exit
 * stops them all. Pure.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import { parseNoticeLabels } from '../../../wire/task-notices.js';
import { formatContainerTaskId } from '../../records/instance-id.js';
import { findContainerStatus, type Instance, liveContainerNames } from '../../records/instances.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { buildTaskStatusDetails, classifyTaskStatus, isFailure } from '../model/statuses.js';
import type { HealthCheckReport } from './health.js';

/** Returns the instance with a status update applied to container `name`. */
export function withContainerStatus(instance: Instance, name: string, status: mesos.TaskStatus, at: number): Instance {
  const before = findContainerStatus(instance, name);
  const details = {
    ...buildTaskStatusDetails(status, { task: before, place: instance.place }, at),
    name,
    reason: status.reason,
    isHealthy: status.healthy ?? before?.isHealthy,
  };
  const containers = [...(instance.containers ?? []).filter((other) => other !== before), details];
  if (classifyTaskStatus(status) !== 'ended') return { ...instance, containers };
  const { message, reason, state } = status;
  const { killedAfterGraceSeconds } = parseNoticeLabels(status.labels);
  return {
    ...instance,
    containers,
    ends: [...(instance.ends ?? []), { name, state, reason, message, killedAfterGraceSeconds, at }],
  };
}

export function haveAllContainersReported(instance: Instance): boolean {
  return liveContainerNames(instance).every((name) => findContainerStatus(instance, name) !== undefined);
}

/** Whether a container has terminated unsuccessfully, which stops the whole pod. */
export function isPodTerminating({ ends = [] }: Instance): boolean {
  return ends.some(({ state }) => state !== 'TASK_FINISHED');
}

/**
 * Returns the pod's aggregate status. `last` must already be applied to `instance`. Undefined means unchanged until the
 * other containers report, which they do one at a time after a takeover or an agent's return.
 */
export function aggregatePodStatus(instance: Instance, last: mesos.TaskStatus): mesos.TaskStatus | undefined {
  const live = liveContainerNames(instance).map((name) => findContainerStatus(instance, name));
  if (live.length === 0) return terminalPodStatus(instance, last);
  if (classifyTaskStatus(last) === 'unreachable') return last;
  const statusClasses = live.map((details) => details && classifyTaskStatus(details));
  // An unreachable instance is dropped without a KILL, so a single live container must make the pod reachable again.
  if (statusClasses.includes('unreachable') && classifyTaskStatus(last) === 'ended') return undefined;
  const { healthy: _, check_status: __, ...common } = last;
  if (statusClasses.every((statusClass) => statusClass === 'running')) return { ...common, state: 'TASK_RUNNING' };
  if (instance.phase === 'running' && !statusClasses.includes('starting')) return undefined;
  return {
    ...common,
    state: live.some((details) => details?.state === 'TASK_STAGING') ? 'TASK_STAGING' : 'TASK_STARTING',
  };
}

/**
 * Returns the terminal status of the container that caused the pod to stop. Containers killed as a consequence may have
 * reported first.
 */
function terminalPodStatus({ ends = [], id, incarnation }: Instance, last: mesos.TaskStatus): mesos.TaskStatus {
  const cause = ends.find(({ state }) => isFailure(state)) ?? ends.find(({ state }) => state !== 'TASK_FINISHED');
  if (cause === undefined) return last;
  const { message, name, reason, state } = cause;
  const task_id = { value: formatContainerTaskId({ instanceId: id, incarnation }, name) };
  return { ...last, task_id, state, reason, message: `container ${name}: ${message || state}` };
}

/**
 * Returns the pod's new health check results, each with the index of its check. A finished container is treated as
 * healthy.
 */
export function podHealthReportsOf(
  instance: Instance,
  { pod }: AppSpec,
  reportingContainer: string,
): readonly HealthCheckReport[] {
  const checked = pod?.containers.filter(({ healthCheck }) => healthCheck !== undefined) ?? [];
  return checked.flatMap(({ name }, check) => {
    const details = findContainerStatus(instance, name);
    const isGood = instance.ends?.some((end) => end.name === name) === true || details?.isHealthy;
    const isNew = name === reportingContainer || isGood !== (instance.health[check]?.isAlive ?? false);
    const cause = `container ${name} is not healthy${details?.message ? `: ${details.message}` : ''}`;
    return isGood === undefined || !isNew ? [] : [{ check, isGood, cause }];
  });
}
