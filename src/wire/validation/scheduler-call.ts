/**
 * Stateless validation of scheduler calls (src/wire/proto/DESIGN.md#requests-and-answers, check 5). FrameworkInfo is
 * validated after the stream opens (framework-info.ts), and tasks per offer operation (task.ts).
 */

import { type Rejection, reject } from '../../base/rejection.js';
import { type ExtendedCall, MAX_MORE_ACCEPTS, MAX_MORE_ACKNOWLEDGEMENTS } from '../call-batches.js';
import type * as mesos from '../gen/mesos.js';
import type * as scheduler from '../gen/scheduler.js';
import {
  missingFieldError,
  type PayloadFieldByCallType,
  validatePayloadPresent,
  validateUuid,
  withCallErrorPrefix,
} from './call-shape.js';

const PAYLOADS: PayloadFieldByCallType<scheduler.Call_Type, scheduler.Call> = {
  UNKNOWN: null,
  SUBSCRIBE: 'subscribe',
  TEARDOWN: null,
  ACCEPT: 'accept',
  DECLINE: 'decline',
  ACCEPT_INVERSE_OFFERS: 'accept_inverse_offers',
  DECLINE_INVERSE_OFFERS: 'decline_inverse_offers',
  REVIVE: null,
  KILL: 'kill',
  SHUTDOWN: 'shutdown',
  ACKNOWLEDGE: 'acknowledge',
  ACKNOWLEDGE_OPERATION_STATUS: 'acknowledge_operation_status',
  RECONCILE: 'reconcile',
  RECONCILE_OPERATIONS: 'reconcile_operations',
  MESSAGE: 'message',
  REQUEST: 'request',
  SUPPRESS: null,
  UPDATE_FRAMEWORK: 'update_framework',
};

/**
 * Returns a `Failed to validate scheduler::Call: ...` rejection if the call is invalid. `principal` is the
 * authenticated principal, if any. UNKNOWN passes and later gets 501.
 */
export function validateSchedulerCall(call: ExtendedCall, principal?: string): Rejection | undefined {
  return withCallErrorPrefix('scheduler', validateCall(call, principal));
}

function validateCall(call: ExtendedCall, principal: string | undefined): Rejection | undefined {
  if (call.type === undefined) return missingFieldError('type');
  if (call.type === 'SUBSCRIBE') return validateSubscribe(call, principal);
  if (call.framework_id === undefined) return missingFieldError('framework_id');
  return validatePayloadPresent(call, call.type, PAYLOADS) ?? payloadError(call, call.framework_id);
}

function validateSubscribe(call: scheduler.Call, principal: string | undefined): Rejection | undefined {
  if (call.subscribe === undefined) return missingFieldError('subscribe');
  const info = call.subscribe.framework_info;
  // Some clients send an empty id until one is assigned.
  if ((call.framework_id?.value ?? '') !== (info.id?.value ?? '')) {
    return reject('invalid', "'framework_id' differs from 'subscribe.framework_info.id'");
  }
  if (principal !== undefined && info.principal !== undefined && info.principal !== principal) {
    return reject(
      'invalid',
      `Authenticated principal '${principal}' does not match '${info.principal}' of FrameworkInfo`,
    );
  }
  return undefined;
}

function payloadError(call: ExtendedCall, frameworkId: mesos.FrameworkID): Rejection | undefined {
  switch (call.type) {
    case 'ACCEPT':
      return (call.more_accepts?.length ?? 0) > MAX_MORE_ACCEPTS
        ? reject('invalid', `Expecting at most ${MAX_MORE_ACCEPTS} entries in 'more_accepts'`)
        : undefined;
    case 'ACKNOWLEDGE':
      return (call.acknowledge && validateUuid(call.acknowledge.uuid, 'acknowledge.uuid')) ?? validateBatch(call);
    case 'ACKNOWLEDGE_OPERATION_STATUS':
      return call.acknowledge_operation_status && operationAcknowledgement(call.acknowledge_operation_status);
    case 'UPDATE_FRAMEWORK':
      return call.update_framework?.framework_info.id?.value === frameworkId.value
        ? undefined
        : reject('invalid', "'framework_id' differs from 'update_framework.framework_info.id'");
    default:
      return undefined;
  }
}

function validateBatch({ more_acknowledgements = [] }: ExtendedCall): Rejection | undefined {
  if (more_acknowledgements.length > MAX_MORE_ACKNOWLEDGEMENTS)
    return reject('invalid', `Expecting at most ${MAX_MORE_ACKNOWLEDGEMENTS} entries in 'more_acknowledgements'`);
  return more_acknowledgements.map(({ uuid }) => validateUuid(uuid, 'more_acknowledgements.uuid')).find(Boolean);
}

function operationAcknowledgement(payload: scheduler.Call_AcknowledgeOperationStatus): Rejection | undefined {
  const invalid = validateUuid(payload.uuid, 'acknowledge_operation_status.uuid');
  if (invalid !== undefined) return invalid;
  return payload.agent_id === undefined ? missingFieldError('acknowledge_operation_status.agent_id') : undefined;
}
