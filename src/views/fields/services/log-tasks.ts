/** Selects the tasks of an app whose logs can be read. */

import type { AppReport } from '../../../services/api/reports.js';
import { appIdFromInstanceId, formatContainerTaskId, parseTaskId } from '../../../services/records/instance-id.js';
import type { EndedTask } from '../../../services/records/instances.js';
import { taskRowKey } from '../rows.js';
import { instanceUuid } from './app-name.js';
import type { AppLogTask } from './service-rows.js';

export interface LabelledTaskId {
  readonly taskId: string;
  /** Line prefix: the start of the instance UUID, plus the container name for a pod. */
  readonly label: string;
}

export const INSTANCE_LABEL_LENGTH = 8;

/** Returns the width of the longest label for the app's current definition. */
export function maxLogLabelWidth({ spec }: Pick<AppReport, 'spec'>): number {
  return INSTANCE_LABEL_LENGTH + Math.max(0, ...(spec.pod?.containers.map(({ name }) => name.length + 1) ?? []));
}

/**
 * Returns the tasks of the instance with the ID or UUID prefix `instanceRef`, or of all instances. It skips tasks without a
 * status update, because an instance is placed before the master knows its task.
 */
export function listTasksWithLogs(
  { instances = [] }: Pick<AppReport, 'instances'>,
  instanceRef: string | undefined,
): LabelledTaskId[] {
  return instances.flatMap(({ containers = [], ends = [], id, incarnation, place, task, taskId }) => {
    if (place === undefined || task === undefined) return [];
    if (place.containers === undefined) return ifSelected(id, taskId, instanceRef);
    const reported = new Set([...containers, ...ends].map(({ name }) => name));
    return place.containers
      .filter((name) => reported.has(name))
      .flatMap((name) => ifSelected(id, formatContainerTaskId({ instanceId: id, incarnation }, name), instanceRef));
  });
}

/** The hosts of the instances that `listTasksWithLogs` leaves out because their agent has not re-registered since a takeover. */
export function listHostsNotReregistered(
  { instances = [] }: Pick<AppReport, 'instances'>,
  instanceRef: string | undefined,
): string[] {
  const absent = instances.filter(
    ({ id, isAgentAway, task, taskId }) =>
      isAgentAway === true && task === undefined && ifSelected(id, taskId, instanceRef).length > 0,
  );
  return [...new Set(absent.flatMap(({ place }) => place?.host ?? []))];
}

/**
 * Returns the app's terminated tasks, newest first. The last failure is included even if a large deployment has evicted
 * it from `endedTasks`, or if the scheduler is of a release that reports nothing else.
 */
export function listEndedTasks({
  endedTasks = [],
  lastFailure,
}: Pick<AppReport, 'endedTasks' | 'lastFailure'>): readonly EndedTask[] {
  if (lastFailure === undefined || endedTasks.some(({ taskId }) => taskId === lastFailure.taskId)) return endedTasks;
  const { agentId = '', at, message, state, taskId } = lastFailure;
  return [...endedTasks, { taskId, agentId, state, message, at }];
}

/** The tasks of the instance that ended last, among those that `instanceRef` matches. */
export function lastEndedTasks(
  report: Pick<AppReport, 'endedTasks' | 'lastFailure'>,
  instanceRef: string | undefined,
): LabelledTaskId[] {
  const named = listEndedTasks(report).flatMap(({ taskId }) => {
    const name = parseTaskId(taskId);
    return name === undefined
      ? []
      : ifSelected(name.instanceId, taskId, instanceRef).map((task) => ({ ...name, task }));
  });
  const [last] = named;
  return named
    .filter(({ incarnation, instanceId }) => instanceId === last?.instanceId && incarnation === last.incarnation)
    .map(({ task }) => task);
}

/**
 * Returns a task that failed between two reports. A task that fails immediately never appears as running, yet its log
 * matters most.
 */
export function findNewlyFailedTask(
  before: Pick<AppReport, 'lastFailure'>,
  { lastFailure }: Pick<AppReport, 'lastFailure'>,
  instanceRef: string | undefined,
): LabelledTaskId[] {
  if (lastFailure === undefined || lastFailure.taskId === before.lastFailure?.taskId) return [];
  const name = parseTaskId(lastFailure.taskId);
  return name === undefined ? [] : ifSelected(name.instanceId, lastFailure.taskId, instanceRef);
}

/** Returns the label of a task, if it belongs to the app and to the selected instance. */
export function labelAppTask(appId: string, taskId: string, instanceRef: string | undefined): string | undefined {
  const { instanceId = '' } = parseTaskId(taskId) ?? {};
  return appIdFromInstanceId(instanceId) === appId ? ifSelected(instanceId, taskId, instanceRef)[0]?.label : undefined;
}

function ifSelected(instanceId: string, taskId: string, instanceRef: string | undefined): LabelledTaskId[] {
  const uuid = instanceUuid(instanceId);
  const isExplicit = instanceRef === undefined || uuid.startsWith(instanceRef) || instanceId === instanceRef;
  const label = [uuid.slice(0, INSTANCE_LABEL_LENGTH), parseTaskId(taskId)?.container].filter(Boolean).join(' ');
  return isExplicit ? [{ taskId, label }] : [];
}

/** Each task that a view follows costs requests to its agent. */
export const MAX_FOLLOWED_TASKS = 20;

/** Selects the tasks whose logs and usage a view shows: the one that failed last, then the oldest live ones. */
export function selectLogTasks(report: AppReport, frameworkId: string | undefined): readonly AppLogTask[] {
  if (frameworkId === undefined) return [];
  const instances = report.instances?.filter(({ phase }) => phase !== 'unreachable' && phase !== 'replaced');
  const live = listTasksWithLogs({ instances }, undefined);
  // The log of a task that was never launched, or whose agent is lost, cannot be read.
  const { cause, state } = report.lastFailure ?? {};
  const failed =
    cause === 'launch' || (state !== 'TASK_FAILED' && state !== 'TASK_KILLED')
      ? []
      : findNewlyFailedTask({}, report, undefined);
  const ended = failed.filter(({ taskId }) => !live.some((task) => task.taskId === taskId));
  return [...ended, ...live].slice(0, MAX_FOLLOWED_TASKS).map(({ label, taskId }, index) => ({
    key: taskRowKey(frameworkId, taskId),
    label,
    isLive: index >= ended.length,
  }));
}
