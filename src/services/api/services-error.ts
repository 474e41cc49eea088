/** Converts error responses of the services API into CLI errors. */
import { MesoError, type MesoErrorCode } from '../../base/error.js';
import { type HttpResponse, readBody } from '../../client/http-request.js';
import { formatAddress } from '../../net/address.js';
import type { ErrorResponse } from './changes.js';

const MAX_BYTES = 2 ** 20;
const TIMEOUT_MS = 5_000;

const CODES: Readonly<Record<number, MesoErrorCode>> = {
  400: 'BAD_INPUT',
  401: 'NOT_AUTHENTICATED',
  403: 'NOT_ALLOWED',
  404: 'NOT_FOUND',
  409: 'REFUSED',
  412: 'REFUSED',
  422: 'BAD_INPUT',
  429: 'OVERLOADED',
  502: 'NO_LEADER',
  503: 'NO_LEADER',
  504: 'NO_LEADER',
};

/** Matches the messages that earlier releases send with status 502 or 503 for an unknown outcome. */
const UNKNOWN_IN_EARLIER_RELEASES = /look at what became of the change|a change may have been made or not/;

/** An error in the format of `/mesoctl/v2`, which only a scheduler that has that API sends. */
class NativeApiError extends MesoError {}

type ConflictReason = NonNullable<ErrorResponse['error']['details']['reason']>;

interface ErrorBody extends Partial<ErrorResponse> {
  readonly message?: unknown;
  readonly details?: unknown;
  readonly deployments?: readonly { readonly id: string }[];
}

export async function readServicesError(response: HttpResponse, what: string): Promise<MesoError> {
  const { address, status } = response;
  const text = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: TIMEOUT_MS }).then(String, () => '');
  const refused = parseErrorBody(text);
  const code = CODES[status] ?? 'PROTOCOL';
  const details = { status, address: formatAddress(address), ...refused };
  if (refused.error?.code !== undefined && status !== 401) {
    const { error } = refused;
    // For a 5xx response, keep the code derived from the HTTP status. The connection uses that code to decide whether
    // to retry and whether the outcome of a change is unknown.
    return new NativeApiError(status >= 500 ? code : error.code, error.message, {
      details: { status, address: details.address, ...error.details },
      suggestions: status === 403 ? [...error.try, 'mesoctl whoami'] : error.try,
    });
  }
  const [deployment] = refused.deployments ?? [];
  if (status === 409 && deployment !== undefined) return lockedError('one of these apps', deployment.id, details);
  if (status === 412)
    return new MesoError('REFUSED', 'the app was modified concurrently; no change was applied', {
      details: { ...details, reason: 'version-mismatch' },
      suggestions: ['run the command again'],
    });
  if (status === 401)
    return new MesoError(code, `${formatAddress(address)} requires authentication`, {
      details,
      suggestions: ['mesoctl login'],
    });
  const errors = formatValidationErrors(refused.details);
  const message = errors.length > 0 ? errors.join('\n') : String(refused.message ?? `${what}: HTTP status ${status}`);
  return new MesoError(code, message, { details, suggestions: status === 403 ? ['mesoctl whoami'] : [] });
}

/** The error for a change that a deployment in progress prevents. */
export function lockedError(subject: string, deploymentId: string, details: object): MesoError {
  return new MesoError('REFUSED', `${subject} is locked by deployment ${deploymentId}`, {
    details: { ...details, reason: 'locked' },
    suggestions: [
      'wait for the deployment to finish: mesoctl app list',
      'if the deployment is paused or awaits promotion: mesoctl app promote, resume or abort',
      '--force to replace that deployment',
    ],
  });
}

/** Whether a change may have been applied although it was answered with this error of `readServicesError`. */
export function isOutcomeUnknown({ details: { status }, message }: MesoError): boolean {
  return status === 500 || status === 504 || (Number(status) > 500 && UNKNOWN_IN_EARLIER_RELEASES.test(message));
}

function parseErrorBody(text: string): ErrorBody {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : {};
  } catch {
    return {};
  }
}

/** Formats validation errors as lines such as `/constraints(0): MAX_PER needs a whole number`. */
function formatValidationErrors(details: unknown): string[] {
  if (!Array.isArray(details)) return [];
  return details.map(({ errors, path }: { path?: unknown; errors?: unknown }) => {
    const why = Array.isArray(errors) ? errors.join('; ') : String(errors);
    return path === '/' ? why : `${String(path)}: ${why}`;
  });
}

/** Whether a request to `/mesoctl/v2` reached a scheduler or standby that does not have this API. */
export function lacksNativeApi(error: unknown): boolean {
  return error instanceof MesoError && error.details.status === 404 && !(error instanceof NativeApiError);
}

/** Whether an error's `details.reason` is a conflict code. Errors from masters have free text in that field. */
export function isConflictReason(reason: unknown): reason is ConflictReason {
  return reason === 'locked' || reason === 'exists' || reason === 'version-mismatch';
}

/** Replaces the suggestions of a conflict that has this `reason`. Returns other errors unchanged. */
export function withConflictAdvice(error: unknown, reason: ConflictReason, suggestions: readonly string[]): unknown {
  if (!(error instanceof MesoError) || error.details.reason !== reason) return error;
  return new MesoError(error.code, error.message, { cause: error, details: error.details, suggestions });
}
