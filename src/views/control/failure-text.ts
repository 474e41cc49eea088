/** Formats errors for display in a view. Permission errors omit the failed call and the address. Pure. */
import { getErrorMessage, MesoError } from '../../base/error.js';

/** The generic text that Mesos returns with every 403 response. */
const GENERIC_FORBIDDEN_TEXT = '403 Forbidden.';

/** Whether a master or agent denied the caller permission (HTTP 403). A retry would not help. */
export function isForbidden(error: unknown): error is MesoError {
  return error instanceof MesoError && error.code === 'NOT_ALLOWED' && error.details.status === 403;
}

export function failureText(error: unknown): string {
  if (!isForbidden(error)) return getErrorMessage(error);
  // Masters and agents send the cause as text, and the scheduler as the `message` of a JSON body.
  const { message, reason = message } = error.details;
  return typeof reason === 'string' && reason !== GENERIC_FORBIDDEN_TEXT
    ? reason
    : 'permission denied (run mesoctl whoami to see your permissions)';
}
