/**
 * `POST /api/v1/scheduler`: the checks that need no framework state. The core does the rest (check 8 of
 * src/wire/proto/DESIGN.md#requests-and-answers). Failures in executing a call are reported as events, not here.
 */

import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { randomUuid } from '../../../../base/system/random.js';
import type { Exchange } from '../../../../http/exchange.js';
import type { FastPathRule } from '../../../../http/fast-path/simple-head.js';
import { ACCEPT_BATCHES_HEADER, ACKNOWLEDGEMENT_BATCHES_HEADER, ExtendedCall } from '../../../../wire/call-batches.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { type MessageFormat, negotiateFormat } from '../../../../wire/media-type.js';
import { mountTextOf } from '../../../../wire/network-volumes.js';
import { OFFER_REQUESTS_HEADER } from '../../../../wire/offer-requests.js';
import { TASK_DIGESTS_HEADER } from '../../../../wire/task-digests.js';
import { validateSchedulerCall } from '../../../../wire/validation/scheduler-call.js';
import type { CallApiDefinition, CallApiResult, ReceivedCall } from '../../../http/handle-call.js';
import { SCHEDULER_CALL_PERMISSIONS } from '../../auth/call-permissions.js';
import { carriesServicesLease, checkSchedulerLease } from '../extension/store-calls.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { requireLeader } from '../leader-only.js';

/** Calls that are fenced by the scheduler's lease, because two scheduler instances must not both make them. */
const LEASE_GUARDED_CALLS: ReadonlySet<scheduler.Call_Type | undefined> = new Set(['SUBSCRIBE', 'ACCEPT']);

/**
 * Routes calls with a stream id through the HTTP fast path. Only SUBSCRIBE opens a stream, and it is rejected with this
 * header.
 */
export const SCHEDULER_FAST_PATH: FastPathRule = {
  paths: ['/api/v1/scheduler', '/master/api/v1/scheduler'],
  header: 'mesos-stream-id',
};

export function createSchedulerApi(context: MasterHandlerContext): CallApiDefinition<scheduler.Call> {
  return {
    realm: 'scheduler',
    permissions: SCHEDULER_CALL_PERMISSIONS,
    call: ExtendedCall,
    admits: (exchange) => requireLeader(context, exchange),
    check(call) {
      const invalid = validateSchedulerCall(call);
      if (invalid === undefined) return call;
      context.onInvalidSchedulerCall();
      return logRejection(context, call, invalid);
    },
    responseFormat(exchange, call) {
      const format = responseFormatOf(exchange, call);
      return isRejection(format) ? logRejection(context, call, format) : format;
    },
    answer: (received) => answer(context, received),
  };
}

/** Records a rejected call in the framework's call log, unless leadership was lost while the body was read. */
function logRejection(context: MasterHandlerContext, call: scheduler.Call, rejection: Rejection): Rejection {
  if (context.leader().kind === 'leading') context.post({ kind: 'scheduler-call-refused', call, rejection });
  return rejection;
}

/** Negotiates the response format. Calls without a response body ignore the Accept header. */
function responseFormatOf(exchange: Exchange, { type }: scheduler.Call): MessageFormat | Rejection {
  if (type !== 'SUBSCRIBE' && type !== 'RECONCILE_OPERATIONS') return 'json';
  const format = negotiateFormat(exchange.header('accept'));
  if (isRejection(format) || type !== 'SUBSCRIBE' || exchange.header('mesos-stream-id') === undefined) return format;
  return reject('invalid', "Subscribe calls should not include the 'Mesos-Stream-Id' header");
}

/**
 * Rejects the call if the scheduler has lost its lease, and otherwise posts it. Stays synchronous where possible, to
 * preserve call order.
 */
function answer(
  context: MasterHandlerContext,
  received: ReceivedCall<scheduler.Call>,
): CallApiResult<never> | Promise<CallApiResult<never>> {
  const { call, exchange } = received;
  if (hasMountRequests(call) && !carriesServicesLease(exchange))
    return logRejection(
      context,
      call,
      reject('forbidden', 'Only the built-in scheduler may mount volumes with a class'),
    );
  const leaseError = LEASE_GUARDED_CALLS.has(call.type) ? checkSchedulerLease(context, exchange) : undefined;
  if (!(leaseError instanceof Promise)) return leaseError ?? postToCore(context, received);
  return leaseError.then(
    (late) => late ?? (requireLeader(context, exchange) ? postToCore(context, received) : undefined),
  );
}

/** Such a call needs the scheduler's lease, because in an open cluster any framework can claim the scheduler's id. */
function hasMountRequests({ accept, more_accepts }: ExtendedCall): boolean {
  const mounts = ({ operations }: scheduler.Call_Accept = {}) =>
    operations?.some((operation) => mountTextOf(operation) !== undefined) === true;
  return mounts(accept) || more_accepts?.some(mounts) === true;
}

/** Posts the call to the core, which sends the response. */
function postToCore(
  context: MasterHandlerContext,
  { exchange, call, format }: ReceivedCall<scheduler.Call>,
): undefined {
  const { caller } = exchange;
  if (call.type === 'SUBSCRIBE') {
    const streamId = randomUuid();
    const connectionId = context.nextConnectionId();
    const wantsDigests = exchange.header(TASK_DIGESTS_HEADER) === '1';
    const wantsBatches = exchange.header(ACKNOWLEDGEMENT_BATCHES_HEADER) === '1';
    const headers = {
      'Mesos-Stream-Id': streamId,
      [ACCEPT_BATCHES_HEADER]: '1',
      [OFFER_REQUESTS_HEADER]: '1',
      ...(wantsDigests && { [TASK_DIGESTS_HEADER]: '1' }),
      ...(wantsBatches && { [ACKNOWLEDGEMENT_BATCHES_HEADER]: '1' }),
    };
    const requestId = context.pending.add({ exchange, format, purpose: { kind: 'scheduler-stream', headers } });
    context.post({ kind: 'scheduler-subscribe', requestId, connectionId, streamId, wantsDigests, caller, call });
  } else {
    const requestId = context.pending.add({ exchange, format, purpose: { kind: 'call' } });
    context.post({ kind: 'scheduler-call', requestId, streamId: exchange.header('mesos-stream-id'), caller, call });
  }
}
