/**
 * Handles `POST /api/v1/executor`. It validates the call and the sender's claims; the core looks up the executor and
 * acts. See docs/reference/protocol.md#executor-calls.
 */
import { reject } from '../../../base/rejection.js';
import * as executor from '../../../wire/gen/executor.js';
import { negotiateFormat } from '../../../wire/media-type.js';
import { validateExecutorCall } from '../../../wire/validation/executor-call.js';
import type { CallApiDefinition } from '../../http/handle-call.js';
import { EXECUTOR_CALL_PERMISSIONS } from '../auth/call-permissions.js';
import { verifyExecutorClaims } from '../auth/executor-claims.js';
import type { AgentHandlerContext } from './handler-context.js';
import { NOT_RECOVERED_REJECTION } from './operator-api.js';

const UNKNOWN_CALL = reject('unimplemented', 'Unknown executor call type');

export function createExecutorApi(context: AgentHandlerContext): CallApiDefinition<executor.Call> {
  return {
    realm: 'executor',
    permissions: EXECUTOR_CALL_PERMISSIONS,
    call: executor.Call,
    admits(exchange) {
      const isReady = context.findExecutors() !== undefined;
      if (!isReady) exchange.reject(NOT_RECOVERED_REJECTION);
      return isReady;
    },
    check: (call) => validateExecutorCall(call) ?? (call.type === 'UNKNOWN' ? UNKNOWN_CALL : call),
    // Only SUBSCRIBE has a response body, so other calls ignore the Accept header.
    responseFormat: (exchange, { type }) =>
      type === 'SUBSCRIBE' ? negotiateFormat(exchange.header('accept')) : 'json',
    answer(received) {
      const rejection = verifyExecutorClaims(received.exchange.caller, received.call, context.findView());
      if (rejection !== undefined) return rejection;
      context.findExecutors()?.receive(received);
      return undefined;
    },
  };
}
