/** Validates and dispatches calls from custom executors. See docs/reference/protocol.md#executor-calls. */
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import type * as executor from '../../../../wire/gen/executor.js';
import type { CallingExecutor } from '../model/executor-run.js';
import { sendWhenDurable } from '../step/context.js';
import type { TaskContext } from '../tasks/context.js';
import { handleExecutorSubscribe } from './subscription.js';
import { handleExecutorUpdate } from './updates.js';

/** Handles a well-formed call. `id` is the request id from the event. */
export function handleExecutorCall(context: TaskContext, id: number, call: executor.Call): void {
  const caller = findCallingExecutor(context, call);
  // Heartbeats are accepted even from unknown executors.
  const rejection = isRejection(caller) && call.type !== 'HEARTBEAT' ? caller : undefined;
  context.out.emit({ type: 'now', kind: 'respond-to-executor', id, rejection });
  if (isRejection(caller)) return;
  if (call.subscribe !== undefined && call.type === 'SUBSCRIBE')
    handleExecutorSubscribe(context, caller, id, call.subscribe);
  else if (call.update !== undefined && call.type === 'UPDATE')
    handleExecutorUpdate(context, caller, call.update.status);
  else if (call.message !== undefined && call.type === 'MESSAGE') forwardToScheduler(context, call, call.message);
}

function findCallingExecutor({ state }: TaskContext, call: executor.Call): CallingExecutor | Rejection {
  const framework = state.frameworks.get(call.framework_id.value);
  if (framework === undefined) return reject('invalid', 'Framework cannot be found');
  const found = framework.executors.get(call.executor_id.value);
  if (found?.program === undefined) return reject('invalid', 'Executor cannot be found');
  if (found.program.driver !== undefined)
    return reject('forbidden', 'Executor is already registered through the v0 driver protocol');
  if (call.type !== 'SUBSCRIBE' && !found.program.hasSubscribed)
    return reject('forbidden', 'Executor is not subscribed');
  return { executor: found, program: found.program };
}

/**
 * Forwards an executor's message to its scheduler. Delivery is best effort: the message is dropped while the agent is
 * not registered.
 */
export function forwardToScheduler(
  context: TaskContext,
  { executor_id, framework_id }: executor.Call,
  { data }: executor.Call_Message,
): void {
  if (!context.state.registered) {
    context.state.ignoredMessages += 1;
    return;
  }
  context.state.forwardedMessages += 1;
  sendWhenDurable(context, { executor_message: { framework_id, executor_id, data } });
}
