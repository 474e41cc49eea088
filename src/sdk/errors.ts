/** Extensions of `MesoError` for errors of the native API. */
import { MesoError } from '../base/error.js';
import type { ErrorResponse } from '../services/api/changes.js';
import type { Verdict } from '../services/records/verdict.js';

/** Thrown when an awaited change or job run fails. `verdict` describes the failure. */
export class VerdictError extends MesoError {
  constructor(
    /** The state, code and message of the failure. */
    readonly verdict: Verdict,
  ) {
    super('TASK_FAILED', verdict.message, { suggestions: verdict.try });
  }
}

type ErrorDetails = ErrorResponse['error']['details'];

/** Returns the invalid values of a refused request, each with its path. */
export function invalidFieldsOf({ details }: MesoError): NonNullable<ErrorDetails['fields']> {
  return (details as ErrorDetails).fields ?? [];
}
