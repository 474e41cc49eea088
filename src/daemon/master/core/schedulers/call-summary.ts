/** Summarizes a scheduler call as a few ids for the call log. */

import type { ExtendedCall } from '../../../../wire/call-batches.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { type CallSummary, summarizeCallSubjects } from '../model/call-log.js';

type Named = CallSummary['named'];
type Id = { readonly value: string };

const idOf = ({ value }: Id) => value;
const itself = (name: string) => name;
const taskOf = ({ task_id }: { readonly task_id: Id }) => task_id.value;
const operationOf = ({ operation_id }: { readonly operation_id: Id }) => operation_id.value;

/** Summarizes `call`, which has passed validation (wire/validation). */
export function summarizeCall(call: ExtendedCall): CallSummary {
  const { type = 'UNKNOWN' } = call;
  if (type === 'ACCEPT') return summarizeAccept(mergeAccepts([call.accept ?? {}, ...(call.more_accepts ?? [])]));
  const answered = call.decline ?? call.accept_inverse_offers ?? call.decline_inverse_offers;
  const about = namedBy(call);
  return { type, named: about, parts: about[0]?.total ?? 0, refuseSeconds: answered?.filters?.refuse_seconds };
}

/** Returns the offers and operations of a whole batch, with the filters of its first entry. */
export function mergeAccepts(accepts: readonly scheduler.Call_Accept[]): scheduler.Call_Accept {
  const [first = {}] = accepts;
  if (accepts.length === 1) return first;
  const offer_ids = accepts.flatMap((accept) => accept.offer_ids ?? []);
  return { offer_ids, operations: accepts.flatMap(({ operations = [] }) => operations), filters: first.filters };
}

function summarizeAccept({ offer_ids, operations = [], filters }: scheduler.Call_Accept): CallSummary {
  const launches: (readonly mesos.TaskInfo[])[] = [];
  const others: mesos.Offer_Operation[] = [];
  for (const operation of operations) {
    const launched = tasksLaunchedBy(operation);
    if (launched === undefined) others.push(operation);
    else launches.push(launched);
  }
  // Avoid the copy in the common case of a single launch.
  const tasks = (launches.length === 1 ? launches[0] : launches.flat()) ?? [];
  return {
    type: 'ACCEPT',
    named: summarizeCallSubjects('TASK', tasks, taskOf).concat(
      summarizeCallSubjects('OPERATION', others, operationIdOrType),
      summarizeCallSubjects('OFFER', offer_ids, idOf),
    ),
    parts: tasks.length + others.length,
    refuseSeconds: filters?.refuse_seconds,
  };
}

/** Returns the tasks of a LAUNCH or LAUNCH_GROUP, or undefined for other operations. */
export function tasksLaunchedBy({
  launch,
  launch_group,
}: mesos.Offer_Operation): readonly mesos.TaskInfo[] | undefined {
  return launch?.task_infos ?? launch_group?.task_group.tasks;
}

/** Returns the operation's id, or its type if it has none. */
export function operationIdOrType({ id, type = 'UNKNOWN' }: mesos.Offer_Operation): string {
  return id?.value ?? type;
}

function namedBy(call: scheduler.Call): Named {
  const { kill, shutdown, acknowledge, acknowledge_operation_status, message } = call;
  switch (call.type) {
    case 'DECLINE':
      return summarizeCallSubjects('OFFER', call.decline?.offer_ids, idOf);
    case 'ACCEPT_INVERSE_OFFERS':
      return summarizeCallSubjects('INVERSE_OFFER', call.accept_inverse_offers?.inverse_offer_ids, idOf);
    case 'DECLINE_INVERSE_OFFERS':
      return summarizeCallSubjects('INVERSE_OFFER', call.decline_inverse_offers?.inverse_offer_ids, idOf);
    case 'REVIVE':
      return summarizeCallSubjects('ROLE', call.revive?.roles, itself);
    case 'SUPPRESS':
      return summarizeCallSubjects('ROLE', call.suppress?.roles, itself);
    case 'KILL':
      return kill === undefined ? [] : summarizeCallSubjects('TASK', [kill], taskOf);
    case 'ACKNOWLEDGE':
      return acknowledge === undefined ? [] : summarizeCallSubjects('TASK', [acknowledge], taskOf);
    case 'ACKNOWLEDGE_OPERATION_STATUS':
      return acknowledge_operation_status === undefined
        ? []
        : summarizeCallSubjects('OPERATION', [acknowledge_operation_status], operationOf);
    case 'SHUTDOWN':
      return shutdown === undefined ? [] : executorNamed(shutdown);
    case 'MESSAGE':
      return message === undefined ? [] : executorNamed(message);
    case 'RECONCILE':
      return summarizeCallSubjects('TASK', call.reconcile?.tasks, taskOf);
    case 'RECONCILE_OPERATIONS':
      return summarizeCallSubjects('OPERATION', call.reconcile_operations?.operations, operationOf);
    case 'SUBSCRIBE':
      return summarizeCallSubjects('ROLE', call.subscribe?.framework_info.roles, itself);
    case 'UPDATE_FRAMEWORK':
      return summarizeCallSubjects('ROLE', call.update_framework?.framework_info.roles, itself);
    default:
      return [];
  }
}

function executorNamed({ executor_id, agent_id }: { readonly executor_id: Id; readonly agent_id: Id }): Named {
  return [
    ...summarizeCallSubjects('EXECUTOR', [executor_id], idOf),
    ...summarizeCallSubjects('AGENT', [agent_id], idOf),
  ];
}
