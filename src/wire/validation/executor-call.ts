/** Stateless validation of executor calls. See docs/reference/protocol.md#executor-calls. */
import { type Rejection, reject } from '../../base/rejection.js';
import type * as executor from '../gen/executor.js';
import type * as mesos from '../gen/mesos.js';
import {
  missingFieldError,
  type PayloadFieldByCallType,
  validateCallShape,
  validateUuid,
  withCallErrorPrefix,
} from './call-shape.js';

const PAYLOADS: PayloadFieldByCallType<executor.Call_Type, executor.Call> = {
  UNKNOWN: null,
  SUBSCRIBE: 'subscribe',
  UPDATE: 'update',
  MESSAGE: 'message',
  HEARTBEAT: null,
};

/**
 * Returns a `Failed to validate executor::Call: ...` rejection if the call is invalid. The agent checks whether the
 * framework and executor exist.
 */
export function validateExecutorCall(call: executor.Call): Rejection | undefined {
  return withCallErrorPrefix('executor', validateCallShape(call, PAYLOADS) ?? validateUpdate(call));
}

function validateUpdate(call: executor.Call): Rejection | undefined {
  if (call.type !== 'UPDATE' || call.update === undefined) return undefined;
  const { status } = call.update;
  if (status.uuid === undefined) return missingFieldError('update.status.uuid');
  return (
    validateUuid(status.uuid, 'update.status.uuid') ??
    validateOrigin(status, call.executor_id) ??
    validateCheck(status.check_status)
  );
}

function validateOrigin(status: mesos.TaskStatus, sender: mesos.ExecutorID): Rejection | undefined {
  if (status.executor_id !== undefined && status.executor_id.value !== sender.value) {
    return reject('invalid', "'update.status.executor_id' differs from 'executor_id'");
  }
  if (status.source !== 'SOURCE_EXECUTOR')
    return reject('invalid', "Expecting 'update.status.source' to be SOURCE_EXECUTOR");
  return status.state === 'TASK_STAGING'
    ? reject('invalid', "'update.status.state' must not be TASK_STAGING")
    : undefined;
}

function validateCheck(check: mesos.CheckStatusInfo | undefined): Rejection | undefined {
  if (check === undefined) return undefined;
  const path = 'update.status.check_status';
  switch (check.type) {
    case undefined:
      return missingFieldError(`${path}.type`);
    case 'UNKNOWN':
      return reject('invalid', `'${path}.type' must not be UNKNOWN`);
    case 'COMMAND':
      return check.command === undefined ? missingFieldError(`${path}.command`) : undefined;
    case 'HTTP':
      return check.http === undefined ? missingFieldError(`${path}.http`) : undefined;
    case 'TCP':
      return check.tcp === undefined ? missingFieldError(`${path}.tcp`) : undefined;
  }
}
