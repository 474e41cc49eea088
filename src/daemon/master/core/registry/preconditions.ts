/** Evaluates `Call.expected` of the extension API, with which a client avoids overwriting a concurrent change. */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { Caller } from '../../../../security/caller.js';
import { decodeProtobuf, encodeProtobuf } from '../../../../wire/codec.js';
import { Expected } from '../../../../wire/gen/mesoctl-api.js';
import { sameMessage } from '../model/equality.js';
import type { Context } from '../step/context.js';

export interface Precondition {
  readonly caller: Caller;
  readonly expected?: Expected | undefined;
}

/** Returns `precondition-failed` unless the documents are equal. `what` names them in the message. */
export function requireUnchanged(what: string, expected: Expected, current: Expected): Rejection | undefined {
  // The round trip gives equal values one representation, such as an empty and an absent map.
  const normalize = (one: Expected) => decodeProtobuf(Expected, encodeProtobuf(Expected, one));
  return sameMessage(normalize(expected), normalize(current))
    ? undefined
    : reject('precondition-failed', `cannot change ${what}: it was modified concurrently. Read it again`);
}

/**
 * Checks the quotas and the schedule. Call it at the front of the queue that serializes their changes. A document that
 * is hidden from the caller counts as empty, as in its reads, so that the result reveals nothing.
 */
export function checkPrecondition({ approver, state }: Context, precondition?: Precondition): Rejection | undefined {
  if (precondition?.expected === undefined) return undefined;
  const { caller } = precondition;
  const { quotas = [], schedule } = precondition.expected;
  const quotaOf = (role: string) =>
    (approver.approves(caller, 'get_quotas', { value: role }) && state.quotas.get(role)) || { role };
  const visibleSchedule = () =>
    (approver.approves(caller, 'get_maintenance_schedules') && state.maintenanceSchedule) || {};
  return (
    requireUnchanged('the quota', { quotas }, { quotas: quotas.map(({ role }) => quotaOf(role)) }) ??
    (schedule && requireUnchanged('the maintenance schedule', { schedule }, { schedule: visibleSchedule() }))
  );
}
