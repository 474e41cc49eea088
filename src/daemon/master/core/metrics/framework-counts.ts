/**
 * Names of the per-framework metrics (docs/reference/protocol.md#metrics), precomputed because every call and event looks one up.
 */
import * as mesos from '../../../../wire/gen/mesos.js';
import * as scheduler from '../../../../wire/gen/scheduler.js';
import { isTerminal } from '../../../../wire/task-state.js';

function names<Type extends string>(prefix: string, types: Iterable<Type>): ReadonlyMap<Type, string> {
  return new Map(Array.from(types, (type) => [type, `${prefix}/${type.toLowerCase()}`]));
}

export const CALL_METRIC_NAMES = names('calls', scheduler.Call_Type.numberOf.keys());
export const EVENT_METRIC_NAMES = names('events', scheduler.Event_Type.numberOf.keys());
const OPERATION_COUNTS = names('operations', mesos.Offer_Operation_Type.numberOf.keys());
export const ACTIVE_TASK_METRIC_NAMES = names('tasks/active', mesos.TaskState.numberOf.keys());
export const TERMINAL_TASK_METRIC_NAMES = names('tasks/terminal', mesos.TaskState.numberOf.keys());

/** Per-framework metric names that Mesos publishes as soon as a framework first subscribes. */
export const FRAMEWORK_METRIC_NAMES: readonly string[] = [
  ...['calls', 'events', 'operations', 'offers/sent', 'offers/accepted', 'offers/declined', 'offers/rescinded'],
  ...[...CALL_METRIC_NAMES, ...EVENT_METRIC_NAMES, ...OPERATION_COUNTS].flatMap(([type, name]) =>
    type === 'UNKNOWN' ? [] : name,
  ),
  ...[...ACTIVE_TASK_METRIC_NAMES].flatMap(([state, name]) => (isTerminal(state) ? [] : name)),
  ...[...TERMINAL_TASK_METRIC_NAMES].flatMap(([state, name]) => (isTerminal(state) ? name : [])),
];

/** Counts an operation that passed validation. A LAUNCH counts once for each of its tasks. */
export function countOperation(
  framework: { count(name: string | undefined): void },
  type: mesos.Offer_Operation_Type,
): void {
  framework.count('operations');
  framework.count(OPERATION_COUNTS.get(type));
}
