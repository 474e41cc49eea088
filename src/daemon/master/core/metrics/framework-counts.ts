/**
 * Names of the per-framework metrics (docs/protocol.md#metrics), precomputed because every call and event looks one up.
 */
import * as mesos from '../../../../wire/gen/mesos.js';
import * as scheduler from '../../../../wire/gen/scheduler.js';
import { isTerminal } from '../../../../wire/task-state.js';

function names<Type extends string>(prefix: string, types: Iterable<Type>): ReadonlyMap<Type, string> {
  return new Map(Array.from(types, (type) => [type, `${prefix}/${type.toLowerCase()}`]));
}

export const CALL_COUNTS = names('calls', scheduler.Call_Type.numberOf.keys());
export const EVENT_COUNTS = names('events', scheduler.Event_Type.numberOf.keys());
const OPERATION_COUNTS = names('operations', mesos.Offer_Operation_Type.numberOf.keys());
export const ACTIVE_COUNTS = names('tasks/active', mesos.TaskState.numberOf.keys());
export const TERMINAL_COUNTS = names('tasks/terminal', mesos.TaskState.numberOf.keys());

/** Every name that Mesos publishes for a framework from its first subscription on. */
export const FRAMEWORK_COUNTS: readonly string[] = [
  ...['calls', 'events', 'operations', 'offers/sent', 'offers/accepted', 'offers/declined', 'offers/rescinded'],
  ...[...CALL_COUNTS, ...EVENT_COUNTS, ...OPERATION_COUNTS].flatMap(([type, name]) => (type === 'UNKNOWN' ? [] : name)),
  ...[...ACTIVE_COUNTS].flatMap(([state, name]) => (isTerminal(state) ? [] : name)),
  ...[...TERMINAL_COUNTS].flatMap(([state, name]) => (isTerminal(state) ? name : [])),
];

/** Counts an operation that passed validation. A LAUNCH counts once for each of its tasks. */
export function countOperation(
  framework: { count(name: string | undefined): void },
  type: mesos.Offer_Operation_Type,
): void {
  framework.count('operations');
  framework.count(OPERATION_COUNTS.get(type));
}
