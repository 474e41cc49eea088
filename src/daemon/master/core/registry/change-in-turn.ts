/**
 * How an operator changes what the registry holds: one change of a thing after the other, each judged when it is its turn, made in the
 * books and answered when the registry has it.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type { RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';

export interface Complaint {
  readonly status: 400 | 404 | 409 | 501;
  readonly rejection: Rejection;
}

interface RegistryChange {
  /** Whose turn it waits for. */
  readonly turn: string;
  /** Of what, in words. */
  readonly of: string;
  readonly operation: registry.Operation;
  /** Why not, as of now. */
  objection(): Complaint | undefined;
  /** The registry has it. */
  apply(): void;
}

export function changeInTurn(context: Context, requestId: RequestId, change: RegistryChange): void {
  const { outbox, turns } = context;
  if (turns.isFull(change.turn)) {
    outbox.refuseUnavailable(requestId, `too many changes of ${change.of} are waiting: try again later`);
    return;
  }
  turns.take(change.turn, (done) => {
    const complaint = change.objection();
    if (complaint !== undefined) {
      outbox.refuse(requestId, complaint.status, complaint.rejection);
      done();
      return;
    }
    context.registry.propose(change.operation, (result) => {
      if (result.ok) {
        change.apply();
        outbox.respond(requestId, 200);
      } else outbox.refuse(requestId, 409, reject('conflict', `the registry refused: ${result.message}`));
      done();
    });
  });
}

export function complaintOf(rejection: Rejection | undefined): Complaint | undefined {
  return rejection === undefined ? undefined : { status: 400, rejection };
}
