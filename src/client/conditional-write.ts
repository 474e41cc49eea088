/** Changes a document that the masters replace as a whole, without overwriting a concurrent change. */
import { isUnknownCall, MesoError } from '../base/error.js';
import { retry } from '../base/system/retry.js';
import { formatElapsedMs } from '../base/text/format.js';
import type * as master from '../wire/gen/master.js';
import type { Expected } from '../wire/gen/mesoctl-api.js';
import type { CallOptions, OperatorClient } from './operator-client.js';

const RETRY_DELAY = { firstMs: 20, maxMs: 500 };

/** Whether the leader changed nothing, because a document differed from what the call expected. */
export function isWriteConflict(error: unknown): boolean {
  return error instanceof MesoError && error.details.status === 412;
}

/**
 * Runs `readAndWrite` again after each conflict, and rejects with REFUSED if that takes longer than `timeoutMs`. It never
 * interrupts an attempt, whose outcome would then be unknown. `what` names the document.
 */
export async function retryOnConflict<T>(
  timeoutMs: number,
  what: string,
  readAndWrite: () => Promise<T>,
  isConflict = isWriteConflict,
): Promise<T> {
  // The time runs from the first conflict, because the first attempt may wait at a prompt.
  let deadlineMs: number | undefined;
  const shouldRetry = (error: unknown) => {
    deadlineMs ??= performance.now() + timeoutMs;
    return isConflict(error) && performance.now() < deadlineMs;
  };
  return retry(readAndWrite, { delay: RETRY_DELAY, shouldRetry }).catch((cause: unknown) => {
    if (!isConflict(cause)) throw cause;
    const message = `cannot change ${what}: other clients kept changing it for ${formatElapsedMs(timeoutMs)}`;
    throw new MesoError('REFUSED', message, { cause, suggestions: ['repeat the change'] });
  });
}

/** Sends a Mesos call on the condition `expected`. Mesos and masters before 0.5.0 get it without the condition. */
export async function updateIfUnchanged(
  client: Pick<OperatorClient, 'call' | 'callExtension'>,
  update: master.Call,
  expected: Expected,
  options: CallOptions,
): Promise<void> {
  try {
    await client.callExtension({ type: 'UPDATE', update, expected }, options);
  } catch (error) {
    const lacksExtensionApi = error instanceof MesoError && error.details.status === 404;
    if (!isUnknownCall(error) && !lacksExtensionApi) throw error;
    await client.call(update, options);
  }
}
