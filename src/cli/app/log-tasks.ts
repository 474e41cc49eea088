/** Which tasks of an app have a log to read. Pure. */
import { containerTaskIdOf, parseTaskId } from '../../services/core/instance-id.js';
import type { AppReport } from '../../services/http/reports.js';
import { uuidOf } from './app-name.js';

export interface LogTask {
  readonly taskId: string;
  /** Part of the instance's id that tells it from the others; of a pod with the name of the container. */
  readonly label: string;
}

export const LABEL_CHARS = 8;

/** Of the longest label that the app has today. */
export function labelWidthOf({ spec }: Pick<AppReport, 'spec'>): number {
  return LABEL_CHARS + Math.max(0, ...(spec.pod?.containers.map(({ name }) => name.length + 1) ?? []));
}

/**
 * `meant`: an instance, or a beginning of its uuid; undefined: all. An instance has its place before its task is sent to the masters, who do not know
 * that task until they have told something of it.
 */
export function logTasksOf({ instances = [] }: Pick<AppReport, 'instances'>, meant: string | undefined): LogTask[] {
  return instances.flatMap(({ containers = [], ends = [], id, incarnation, place, task, taskId }) => {
    if (place === undefined || task === undefined) return [];
    if (place.containers === undefined) return ifMeant(id, taskId, meant);
    const told = new Set([...containers, ...ends].map(({ name }) => name));
    return place.containers
      .filter((name) => told.has(name))
      .flatMap((name) => ifMeant(id, containerTaskIdOf({ instanceId: id, incarnation }, name), meant));
  });
}

/** The hosts of the instances that `logTasksOf` leaves out because their agent has not re-registered since a takeover. */
export function absentHostsOf({ instances = [] }: Pick<AppReport, 'instances'>, meant: string | undefined): string[] {
  const absent = instances.filter(
    ({ id, isAgentAway, task, taskId }) =>
      isAgentAway === true && task === undefined && ifMeant(id, taskId, meant).length > 0,
  );
  return [...new Set(absent.flatMap(({ place }) => place?.host ?? []))];
}

/** The tasks of the instance that ended last, among those that `meant` matches. */
export function lastEndedTasks(
  { endedTasks = [] }: Pick<AppReport, 'endedTasks'>,
  meant: string | undefined,
): LogTask[] {
  const named = endedTasks.flatMap(({ taskId }) => {
    const name = parseTaskId(taskId);
    return name === undefined ? [] : ifMeant(name.instanceId, taskId, meant).map((task) => ({ ...name, task }));
  });
  const [last] = named;
  return named
    .filter(({ incarnation, instanceId }) => instanceId === last?.instanceId && incarnation === last.incarnation)
    .map(({ task }) => task);
}

/** A task that fails at once comes and goes between two looks, and its log is the one that people want. */
export function failedSince(
  before: Pick<AppReport, 'lastFailure'>,
  { lastFailure }: Pick<AppReport, 'lastFailure'>,
  meant: string | undefined,
): LogTask[] {
  if (lastFailure === undefined || lastFailure.taskId === before.lastFailure?.taskId) return [];
  const name = parseTaskId(lastFailure.taskId);
  return name === undefined ? [] : ifMeant(name.instanceId, lastFailure.taskId, meant);
}

function ifMeant(instanceId: string, taskId: string, meant: string | undefined): LogTask[] {
  const uuid = uuidOf(instanceId);
  const isMeant = meant === undefined || uuid.startsWith(meant) || instanceId === meant;
  const label = [uuid.slice(0, LABEL_CHARS), parseTaskId(taskId)?.container].filter(Boolean).join(' ');
  return isMeant ? [{ taskId, label }] : [];
}
