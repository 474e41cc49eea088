/**
 * Dispatches all scheduler calls except SUBSCRIBE, after checking the framework, principal and stream id. The HTTP
 * status is decided here, and later failures are reported as events. See src/wire/proto/DESIGN.md#requests-and-answers,
 * checks 8 and 9.
 */
import { isRejection, type Rejection, type RejectionCode, reject } from '../../../../base/rejection.js';
import type { Caller } from '../../../../security/caller.js';
import type { ExtendedCall } from '../../../../wire/call-batches.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { removeFramework } from '../frameworks/removal.js';
import { CALL_METRIC_NAMES } from '../metrics/framework-counts.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { MasterEvent } from '../protocol.js';
import type { Context } from '../step/context.js';
import { validateFrameworkPrincipal } from '../validation/authorization.js';
import { handleAccepts } from './accept.js';
import { summarizeCall } from './call-summary.js';
import {
  checkRequest,
  handleDecline,
  handleInverseOfferResponse,
  handleRequest,
  handleRevive,
  handleSuppress,
} from './offer-calls.js';
import { handleAcknowledgeOperation } from './operation-feedback.js';
import { handleReconcile, handleReconcileOperations, isBelowReconciliationLimit } from './reconcile.js';
import { refuseCall, type SchedulerRequest } from './refuse-call.js';
import { handleAcknowledge, handleKill, handleMessageToExecutor, handleShutdownExecutor } from './task-calls.js';
import { handleUpdateFramework } from './update-framework.js';

type CallEvent = Extract<MasterEvent, { kind: 'scheduler-call' }>;

interface HttpRejection {
  readonly status: 400 | 403;
  readonly rejection: Rejection;
}

export function handleSchedulerCall(context: Context, event: CallEvent): void {
  const { call } = event;
  const framework = context.state.frameworks.get(call.framework_id?.value ?? '');
  if (framework === undefined) {
    refuseCall(context, event, 400, reject('invalid', 'Framework cannot be found'));
    return;
  }
  const refusal = checkCaller(framework, event);
  if (refusal !== undefined) {
    refuseCall(context, event, refusal.status, refusal.rejection);
    return;
  }
  // Metrics and the call log count each acknowledgement of a batch as a call.
  const more = (call.type === 'ACKNOWLEDGE' && call.more_acknowledgements) || [];
  framework.count('calls', 1 + more.length);
  if (call.type !== undefined) framework.count(CALL_METRIC_NAMES.get(call.type), 1 + more.length);
  dispatch(context, framework, event);
  for (const acknowledge of more) {
    framework.calls.begin(summarizeCall({ type: 'ACKNOWLEDGE', acknowledge }), context.now.unixMs);
    handleAcknowledge(context, framework, acknowledge);
    framework.calls.end();
  }
}

function checkCaller(framework: FrameworkRecord, { caller, streamId }: CallEvent): HttpRejection | undefined {
  const mismatch = validateFrameworkPrincipal(caller, framework.info);
  if (mismatch !== undefined) return refusal(400, 'invalid', mismatch);
  if (framework.stream === undefined || framework.removing)
    return refusal(403, 'forbidden', 'Framework is not subscribed');
  if (streamId === undefined)
    return refusal(400, 'invalid', "All non-subscribe calls should include the 'Mesos-Stream-Id' header");
  if (streamId !== framework.stream.streamId)
    return refusal(
      400,
      'invalid',
      `The stream ID '${streamId}' included in this request didn't match the stream ID currently associated with framework ID ${framework.id}`,
    );
  return undefined;
}

function refusal(status: 400 | 403, code: RejectionCode, message: string): HttpRejection {
  return { status, rejection: reject(code, message) };
}

function dispatch(context: Context, framework: FrameworkRecord, request: SchedulerRequest): void {
  const { requestId, caller, call } = request;
  if (call.type === 'UPDATE_FRAMEWORK' && call.update_framework !== undefined) {
    handleUpdateFramework(context, framework, request, call.update_framework);
    return;
  }
  const handle = handlerOf(context, framework, caller, call);
  if (handle === 'unknown') {
    const rejection = reject('unimplemented', `unknown call type ${call.type ?? 'UNKNOWN'}`);
    refuseCall(context, request, 501, rejection);
    return;
  }
  if (handle === 'incomplete') {
    const rejection = reject('invalid', `the ${call.type} call is missing its message field`);
    refuseCall(context, request, 400, rejection);
    return;
  }
  if (typeof handle !== 'function') {
    refuseCall(context, request, 400, handle);
    return;
  }
  const isReconciliation = call.type === 'RECONCILE' || call.type === 'RECONCILE_OPERATIONS';
  if (isReconciliation && !isBelowReconciliationLimit(framework)) {
    const rejection = reject('unavailable', 'too many reconciliations are in progress: try again later');
    refuseCall(context, request, 503, rejection);
    return;
  }
  context.outbox.respond(requestId, 202);
  framework.calls.begin(summarizeCall(call), context.now.unixMs);
  handle();
  framework.calls.end();
}

type Handler = (() => void) | 'unknown' | 'incomplete' | Rejection;

function given<T>(message: T | undefined, handle: (message: T) => void): Handler {
  return message === undefined ? 'incomplete' : () => handle(message);
}

/**
 * Returns the call's handler. Validation has ensured that the field for the call's type is set, so 'incomplete' is only
 * a safety net.
 */
function handlerOf(context: Context, framework: FrameworkRecord, caller: Caller, call: ExtendedCall): Handler {
  switch (call.type) {
    case 'TEARDOWN':
      return () => teardown(context, framework);
    case 'ACCEPT':
      return given(call.accept, (accept) =>
        handleAccepts(context, framework, [accept, ...(call.more_accepts ?? [])], caller),
      );
    case 'DECLINE':
      return given(call.decline, (decline) => handleDecline(context, framework, decline));
    case 'REVIVE':
      return () => handleRevive(context, framework, call.revive?.roles ?? []);
    case 'SUPPRESS':
      return () => handleSuppress(context, framework, call.suppress?.roles ?? []);
    case 'KILL':
      return given(call.kill, (kill) => handleKill(context, framework, kill, call.kill_cause));
    case 'SHUTDOWN':
      return given(call.shutdown, (shutdown) => handleShutdownExecutor(context, framework, shutdown));
    case 'ACKNOWLEDGE':
      return given(call.acknowledge, (acknowledge) => handleAcknowledge(context, framework, acknowledge));
    case 'RECONCILE':
      return given(call.reconcile, (reconcile) => handleReconcile(context, framework, reconcile));
    case 'MESSAGE':
      return given(call.message, (message) => handleMessageToExecutor(context, framework, message));
    case 'REQUEST':
      return call.request === undefined ? 'incomplete' : requestHandler(context, framework, call.request);
    case 'ACCEPT_INVERSE_OFFERS':
      return given(call.accept_inverse_offers, (answer) =>
        handleInverseOfferResponse(context, framework, answer, 'ACCEPT'),
      );
    case 'DECLINE_INVERSE_OFFERS':
      return given(call.decline_inverse_offers, (answer) =>
        handleInverseOfferResponse(context, framework, answer, 'DECLINE'),
      );
    case 'ACKNOWLEDGE_OPERATION_STATUS':
      return given(call.acknowledge_operation_status, (acknowledged) =>
        handleAcknowledgeOperation(context, framework, acknowledged),
      );
    case 'RECONCILE_OPERATIONS':
      return given(call.reconcile_operations, (request) => handleReconcileOperations(context, framework, request));
    case 'UPDATE_FRAMEWORK':
      return 'incomplete';
    case 'SUBSCRIBE':
    case 'UNKNOWN':
    case undefined:
      return 'unknown';
  }
}

function requestHandler(context: Context, framework: FrameworkRecord, request: scheduler.Call_Request): Handler {
  const updates = checkRequest(context, framework, request);
  return isRejection(updates) ? updates : () => handleRequest(context, framework, request, updates);
}

function teardown(context: Context, framework: FrameworkRecord): void {
  context.counters.add('messages_unregister_framework');
  removeFramework(context, framework, 'teardown', () => undefined);
}
