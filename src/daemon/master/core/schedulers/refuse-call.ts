/**
 * Rejects scheduler calls with an HTTP error and records them in the framework's call log, even if the framework is
 * completed.
 */
import type { Rejection } from '../../../../base/rejection.js';
import type { Caller } from '../../../../security/caller.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import type { CallRejection } from '../model/call-log.js';
import type { RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';
import { summarizeCall } from './call-summary.js';

export interface SchedulerRequest {
  readonly requestId: RequestId;
  readonly caller: Caller;
  readonly call: scheduler.Call;
}

export function refuseCall(
  context: Context,
  { requestId, call }: SchedulerRequest,
  status: 400 | 403 | 409 | 501 | 503,
  rejection: Rejection,
): void {
  context.outbox.refuse(requestId, status, rejection);
  logRejectedCall(context, call, rejection);
}

const INVALID_COUNTERS: Readonly<Partial<Record<scheduler.Call_Type, string>>> = {
  ACKNOWLEDGE: 'invalid_status_update_acknowledgements',
  ACKNOWLEDGE_OPERATION_STATUS: 'invalid_operation_status_update_acknowledgements',
  MESSAGE: 'invalid_framework_to_executor_messages',
};

/** Records a call that was refused before it reached the core. */
export function handleMalformedCall(context: Context, call: scheduler.Call, refusal: CallRejection): void {
  const counter = INVALID_COUNTERS[call.type ?? 'UNKNOWN'];
  if (counter !== undefined) context.counters.add(counter);
  logRejectedCall(context, call, refusal);
}

/** Adds a rejected call to the log of the active or completed framework that it names. */
export function logRejectedCall({ state, now }: Context, call: scheduler.Call, refusal: CallRejection): void {
  const id = call.framework_id?.value ?? call.subscribe?.framework_info.id?.value ?? '';
  const framework = state.frameworks.get(id) ?? state.completedFrameworks.get(id);
  framework?.calls.addRefused(summarizeCall(call), now.unixMs, refusal);
}
