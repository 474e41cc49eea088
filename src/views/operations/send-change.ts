/**
 * Sends an operator call that modifies the cluster, or validates it as a dry run (CHECK). The call is well formed and
 * its references are resolved, so any rejection is caused by cluster state. The call is never retried.
 * A dry run succeeds without validation if the master responds with 501.
 */
import { isUnknownCall, MesoError } from '../../base/error.js';
import { updateIfUnchanged } from '../../client/conditional-write.js';
import { outcomeUnknownError } from '../../client/outcome-unknown.js';
import { withinTimeout } from '../../client/within-timeout.js';
import type * as master from '../../wire/gen/master.js';
import type { Expected } from '../../wire/gen/mesoctl-api.js';
import type { MasterSession } from './session.js';

export interface SendOptions {
  /** Validates the call without applying it. */
  readonly dryRun: boolean;
  /** A command that shows the outcome, suggested in errors. */
  readonly verifyCommand: string;
  /** The documents from which the call was computed. See `retryOnConflict`. */
  readonly expected?: Expected | undefined;
}

/** Rejects with REFUSED and the master's message in `details.reason`, or with OUTCOME_UNKNOWN. */
export async function sendChange(
  call: master.Call,
  { dryRun, expected, verifyCommand }: SendOptions,
  { client, timeoutMs }: MasterSession<'call' | 'callExtension' | 'check'>,
): Promise<void> {
  try {
    await withinTimeout(timeoutMs, `the response to ${call.type}`, async (signal) => {
      if (dryRun) await client.check(call, { signal });
      else if (expected === undefined) await client.call(call, { signal });
      else await updateIfUnchanged(client, call, expected, { signal });
    });
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    // A master of an earlier release supports dry runs for only some call types.
    if (dryRun && isUnknownCall(error)) return;
    if (error.code === 'BAD_INPUT' || error.code === 'NOT_FOUND')
      throw new MesoError('REFUSED', error.message, {
        cause: error,
        details: error.details,
        suggestions: [verifyCommand],
      });
    throw error.code === 'OUTCOME_UNKNOWN' ? outcomeUnknownError(`${call.type}`, error, verifyCommand) : error;
  }
}
