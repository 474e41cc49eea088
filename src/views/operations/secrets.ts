/** Calls of the secrets API, and the rule for deleting a secret. */

import { isUnknownCall, LOGIN_REQUIRED_CODES, MesoError } from '../../base/error.js';
import { isRejection, type Rejection } from '../../base/rejection.js';
import { outcomeUnknownError } from '../../client/outcome-unknown.js';
import { withinTimeout } from '../../client/within-timeout.js';
import type { SecretUse } from '../../services/api/reports.js';
import { formatSecretUsers } from '../fields/details/secret.js';

/** Returns a parsed name or reference, or throws BAD_INPUT. */
export function unwrapSecretName<T>(parsed: T | Rejection): T {
  if (isRejection(parsed)) throw new MesoError('BAD_INPUT', parsed.message);
  return parsed;
}

/** Sends a call of the secrets API, and turns its rejection into an error that the user can act on. */
export async function callSecretsApi<T>(
  { timeoutMs }: { readonly timeoutMs: number },
  call: (options: { readonly signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  try {
    return await withinTimeout(timeoutMs, 'the response', (signal) => call({ signal }));
  } catch (error) {
    throw error instanceof MesoError ? explain(error) : error;
  }
}

function explain(error: MesoError): MesoError {
  const { code, details } = error;
  const options = { cause: error, details };
  if (isUnknownCall(error))
    return new MesoError('REFUSED', 'the leading master runs a version without secrets: upgrade all masters first', {
      ...options,
      suggestions: ['mesoctl upgrade check'],
    });
  if (code === 'OUTCOME_UNKNOWN') return outcomeUnknownError('the change', error, 'mesoctl secret list');
  if (typeof details.reason !== 'string' || LOGIN_REQUIRED_CODES.has(code)) return error;
  const suggestions = code === 'NOT_FOUND' ? ['mesoctl secret list'] : error.suggestions;
  return new MesoError(code, details.reason, { ...options, suggestions });
}

/** Refuses the deletion of a secret that apps or jobs use. */
export function requireUnusedSecret(
  name: string,
  uses: readonly SecretUse[],
  suggestions: readonly string[] = [],
): void {
  if (uses.length === 0) return;
  throw new MesoError('REFUSED', `cannot delete secret ${name}: it is used by ${formatSecretUsers(uses)}`, {
    details: { used_by: uses.map(({ id, kind }) => ({ kind, id })) },
    suggestions,
  });
}
