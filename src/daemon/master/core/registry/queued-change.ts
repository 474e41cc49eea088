/**
 * Runs operators' registry changes. Changes with the same key are serialized, and each is validated when it reaches the
 * front of the queue. After the registry commits, the change is applied in memory and the response is sent.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type { RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';
import { checkPrecondition, type Precondition } from './preconditions.js';

export interface CallError {
  readonly status: 400 | 404 | 409 | 412 | 501;
  readonly rejection: Rejection;
}

interface RegistryChange {
  /** The key of the queue that serializes this change. */
  readonly queueKey: string;
  /** Names the changed object in error messages. */
  readonly of: string;
  readonly operation: registry.Operation;
  readonly precondition?: Precondition | undefined;
  /** Validates the change against the current state and returns the error, if any. */
  validate(): CallError | undefined;
  /** Applies the change in memory after the registry has committed it. */
  apply(): void;
}

export function enqueueRegistryChange(context: Context, requestId: RequestId, change: RegistryChange): void {
  const { outbox, changeQueue } = context;
  if (changeQueue.isFull(change.queueKey)) {
    outbox.refuseUnavailable(requestId, `too many pending changes to ${change.of}: try again later`);
    return;
  }
  changeQueue.take(change.queueKey, (done) => {
    const stale = checkPrecondition(context, change.precondition);
    const error: CallError | undefined = stale === undefined ? change.validate() : { status: 412, rejection: stale };
    if (error !== undefined) {
      outbox.refuse(requestId, error.status, error.rejection);
      done();
      return;
    }
    context.registry.propose(change.operation, (result) => {
      if (result.ok) {
        change.apply();
        outbox.respond(requestId, 200);
      } else
        outbox.refuse(
          requestId,
          409,
          reject('conflict', `the masters rejected the change to the cluster state: ${result.message}`),
        );
      done();
    });
  });
}

export function asBadRequest(rejection: Rejection | undefined): CallError | undefined {
  return rejection === undefined ? undefined : { status: 400, rejection };
}
