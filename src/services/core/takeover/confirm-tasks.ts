/**
 * Applies an agent's task digest (its task list) as one reconciliation update per task. Most updates only confirm that
 * a ready instance still runs, so that case has a fast path.
 */

import type { TaskDigest_Group } from '../../../wire/gen/mesoctl-digests.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { appIdFromInstanceId, type ParsedTaskId, parseTaskId } from '../../records/instance-id.js';
import { type Instance, liveTaskIds, type TaskStatusDetails } from '../../records/instances.js';
import { publishStatusUpdate } from '../events/publish.js';
import { buildTaskStatusDetails } from '../model/statuses.js';
import type { AppEntry } from '../state/app-entry.js';
import { handleRunning, handleStatus } from '../status/status-updates.js';
import type { ServicesContext } from '../step/context.js';

export function confirmTasks(context: ServicesContext, groups: readonly TaskDigest_Group[]): void {
  /** The instance id of each listed task of a pod. */
  const podTasks = new Map<string, string>();
  for (const { status: shared, task_ids = [] } of groups) {
    const details = isUneventful(shared) ? buildTaskStatusDetails(shared, {}, context.now.unixMs) : undefined;
    for (const value of task_ids) {
      const status = { ...shared, task_id: { value } };
      const name = parseTaskId(value);
      if (name?.container !== undefined) podTasks.set(value, name.instanceId);
      else if (name && details && confirmReady(context, name, status, details)) continue;
      handleStatus(context, status);
    }
  }
  markIncompletePods(context, podTasks);
}

function isUneventful({ check_status, healthy, labels, state }: mesos.TaskStatus): boolean {
  return state === 'TASK_RUNNING' && healthy !== false && labels === undefined && check_status === undefined;
}

/** Fast path for an update that only confirms a ready instance. For any other, it changes nothing and returns false. */
function confirmReady(
  context: ServicesContext,
  { incarnation, instanceId }: ParsedTaskId,
  status: mesos.TaskStatus,
  details: TaskStatusDetails,
): boolean {
  const appEntry = context.state.appEntry(appIdFromInstanceId(instanceId));
  const instance = appEntry?.instances.get(instanceId);
  if (appEntry === undefined || instance?.phase !== 'running' || !instance.isReady) return false;
  if (instance.incarnation !== incarnation || instance.place?.containers !== undefined) return false;
  if (context.state.reservations.get(instance.id) !== undefined) return false;
  if (instance.task === undefined) confirmLoaded(context, appEntry, instance, status, details);
  else if (!isUnchanged(instance.task, details)) return false;
  context.unanswered.delete(instance.id);
  return true;
}

function isUnchanged({ addresses, state }: TaskStatusDetails, now: TaskStatusDetails): boolean {
  return (
    state === now.state &&
    addresses.length === now.addresses.length &&
    addresses.every(({ ipAddress }, at) => ipAddress === now.addresses[at]?.ipAddress)
  );
}

/** Confirms an instance that was loaded from the store, and restores the task state that the store omits. */
function confirmLoaded(
  context: ServicesContext,
  appEntry: AppEntry,
  loaded: Instance,
  status: mesos.TaskStatus,
  details: TaskStatusDetails,
): void {
  const wasChanged = context.changed.has(loaded.appId);
  const launchedAt = loaded.place?.launchedAt;
  const instance = { ...loaded, task: { ...details, stagedAt: launchedAt, startedAt: launchedAt } };
  publishStatusUpdate(context, instance, status);
  handleRunning(context, appEntry, loaded, instance, status);
  // Defer reconciling the app until the master has sent all digests, because each digest touches hundreds of apps.
  if (!wasChanged) context.changed.delete(loaded.appId);
  context.confirmedApps.add(loaded.appId);
}

/**
 * Marks a pod as unanswered if the digest lists only some of its live tasks. This can happen if a container reported
 * only to the previous leader.
 */
function markIncompletePods(context: ServicesContext, podTasks: ReadonlyMap<string, string>): void {
  for (const id of new Set(podTasks.values())) {
    const pod = context.state.instance(id);
    if (pod?.place !== undefined && !liveTaskIds(pod).every((taskId) => podTasks.has(taskId)))
      context.unanswered.add(id);
  }
}
