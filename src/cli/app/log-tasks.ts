/** Which tasks of an app have a log to read. Pure. */
import { parseTaskId } from '../../services/core/instance-id.js';
import type { AppReport } from '../../services/http/reports.js';
import { uuidOf } from './app-name.js';

export interface LogTask {
  readonly taskId: string;
  /** Part of the instance's id that tells it from the others. */
  readonly label: string;
}

export const LABEL_CHARS = 8;

/**
 * `meant`: an instance, or a beginning of its uuid; undefined: all. An instance has its place before its task is sent to the masters, who do not know
 * that task until they have told something of it.
 */
export function logTasksOf({ instances = [] }: Pick<AppReport, 'instances'>, meant: string | undefined): LogTask[] {
  return instances.flatMap(({ id, place, task, taskId }) =>
    place === undefined || task === undefined ? [] : ifMeant(id, taskId, meant),
  );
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
  return isMeant ? [{ taskId, label: uuid.slice(0, LABEL_CHARS) }] : [];
}
