/**
 * Maps HTTP error responses and connection failures to `MesoError` codes. See
 * src/wire/proto/DESIGN.md#requests-and-answers.
 */

import { MesoError, type MesoErrorCode } from '../base/error.js';
import { sh } from '../base/text/shell-word.js';
import { formatAddress } from '../net/address.js';
import { HTTPS_REQUIRED_MESSAGE } from '../net/trust.js';
import type { NodeRole } from '../security/identity.js';
import { FRAMEWORK_REMOVED_MESSAGE } from '../wire/framework-removed.js';
import type { PipelinedResponse } from './call-pipeline.js';
import { ConnectionFailure, type HttpResponse, readBody } from './http-request.js';

const MAX_ERROR_TEXT_BYTES = 64 * 1024;
const ERROR_TEXT_TIMEOUT_MS = 5_000;
const MAX_REASON_CHARS = 1000;

const CODE_OF_STATUS: Readonly<Record<number, MesoErrorCode>> = {
  307: 'NOT_LEADER',
  400: 'BAD_INPUT',
  401: 'NOT_AUTHENTICATED',
  403: 'NOT_ALLOWED',
  404: 'NOT_FOUND',
  409: 'REFUSED',
  412: 'REFUSED',
  413: 'BAD_INPUT',
  429: 'OVERLOADED',
  503: 'NO_LEADER',
  504: 'OUTCOME_UNKNOWN',
};

/** The generic bodies that Mesos sends with 401 and 403. */
const GENERIC_401 = '401 Unauthorized';
const GENERIC_403 = '403 Forbidden';

/** An agent serves the masters' paths too, and names its own type of call when it cannot decode a request. */
const AGENT_CALL_TYPE = /^Failed to parse body into Call protobuf: (mesos\.v1\.agent|mesoctl\.agent\.v1)\.Call\b/;
/** The response of the built-in scheduler to a path that every master serves. */
const NO_MASTER_ENDPOINT = /No endpoint at \/(api\/v1|api\/v1\/scheduler|api\/mesoctl\/v1)"/;
const MASTER_ADDRESS_ADVICE =
  'pass the address of a mesoctl master, whose default port is 5050: --master HOST:PORT (MESOCTL_MASTER)';

/** A response whose body has been read. */
interface BufferedResponse extends PipelinedResponse {
  /** The WWW-Authenticate header of a 401. */
  readonly challenge?: string | undefined;
}

/**
 * Reads an error response and converts it to a `MesoError`. `what` names the request ("SUBSCRIBE"), and `role` is the
 * kind of server.
 */
export async function readResponseError(
  response: HttpResponse,
  what: string,
  role: NodeRole = 'master',
): Promise<MesoError> {
  const text = await readBody(response, { maxBytes: MAX_ERROR_TEXT_BYTES, timeoutMs: ERROR_TEXT_TIMEOUT_MS })
    .then((body) => body.toString('utf8'))
    .catch(() => '');
  const { address, headers, status } = response;
  return bufferedResponseToError({ status, address, text, challenge: headers['www-authenticate'] }, what, role);
}

/** Like `readResponseError`, for a response whose body has been read. */
export function bufferedResponseToError(answer: BufferedResponse, what: string, role: NodeRole = 'master'): MesoError {
  const { address, status, text } = answer;
  const excerpt = text.trim().slice(0, MAX_REASON_CHARS);
  const reason = excerpt === '' ? `HTTP status ${status}` : excerpt;
  const unknown = authenticationErrorOf(answer, { what, reason, role });
  if (unknown !== undefined) return unknown;
  const details = { status, address: formatAddress(address), call: what, reason };
  const code = CODE_OF_STATUS[status] ?? 'PROTOCOL';
  if (role === 'master' && status === 400 && AGENT_CALL_TYPE.test(text))
    return notAMasterError(code, 'it is an agent', details);
  if (role === 'master' && status === 404 && NO_MASTER_ENDPOINT.test(text))
    return notAMasterError(code, "it does not serve the masters' API", details);
  const verb = status === 504 ? 'could not confirm' : 'refused';
  return new MesoError(code, `${formatAddress(address)} ${verb} ${what}: ${reason}`, {
    details,
    // That command shows the user's identity and access level.
    suggestions: status === 403 && reason.startsWith(GENERIC_403) ? ['mesoctl whoami'] : [],
  });
}

/** Returns the error for a server that was addressed as a master, but has responded as no master does. */
export function notAMasterError(
  code: MesoErrorCode,
  evidence: string,
  details: { readonly address: string },
): MesoError {
  const message = `${details.address} is not a master: ${evidence}`;
  // Some commands print only the reason.
  return new MesoError(code, message, {
    details: { ...details, reason: message },
    suggestions: [MASTER_ADDRESS_ADVICE],
  });
}

/**
 * Returns the error for a response that requires login or TLS, or undefined for any other response. Suggests a login
 * only for masters, because it also grants access to agents.
 */
function authenticationErrorOf(
  { address: from, challenge, status, text }: BufferedResponse,
  { reason, role, what }: { readonly what: string; readonly reason: string; readonly role: NodeRole },
): MesoError | undefined {
  const speaksHttps = status === 400 && text.startsWith(HTTPS_REQUIRED_MESSAGE);
  if (status !== 401 && !speaksHttps) return undefined;
  const address = formatAddress(from);
  const options = {
    details: { status, address, call: what, reason },
    suggestions: role === 'master' ? [sh`mesoctl login ${address}`] : [],
  };
  if (speaksHttps) return new MesoError('TLS_REQUIRED', `${address} requires HTTPS`, options);
  const [, wrong] = /error_description="([^"]*)"/.exec(challenge ?? '') ?? [];
  if (wrong === undefined) {
    const more = text.trim() === '' || text.startsWith(GENERIC_401) ? '' : `: ${reason}`;
    return new MesoError('NOT_AUTHENTICATED', `${address} requires authentication${more}`, options);
  }
  return new MesoError(
    /\bexpired\b/.test(wrong) ? 'AUTH_EXPIRED' : 'NOT_AUTHENTICATED',
    `${address}: ${wrong}`,
    options,
  );
}

/**
 * Whether a subscription failed because its framework was torn down. Matches the message, because Mesos ERROR events
 * have no code.
 */
export function isFrameworkRemoved(error: unknown): boolean {
  return error instanceof MesoError && error.code === 'REFUSED' && error.message.includes(FRAMEWORK_REMOVED_MESSAGE);
}

/** Extension API calls for which a 404 can only mean that the server lacks the API. */
const CALLS_WITHOUT_404: ReadonlySet<unknown> = new Set([
  'GET_INFO',
  'WHY',
  'FIND',
  'LIST',
  'SUBSCRIBE',
  'MEMBERS',
  'ADD_MEMBER',
  'CHECK',
]);

/** Replaces a 404 for the extension API's path, which Apache Mesos does not serve, with a clearer error. */
export function explainMissingExtensionApi(error: MesoError): MesoError {
  const { status, address, call } = error.details;
  if (status !== 404 || !CALLS_WITHOUT_404.has(call)) return error;
  return new MesoError(
    'PROTOCOL',
    `${String(address)} has no mesoctl extension API: the server is an Apache Mesos master, or is not a master`,
    {
      details: { address, call },
      suggestions: [MASTER_ADDRESS_ADVICE],
    },
  );
}

/**
 * Converts a `ConnectionFailure` to OUTCOME_UNKNOWN if the server may have received a call that is not `isRepeatable`,
 * and otherwise to CONNECTION_LOST. Other errors pass through.
 */
export function connectionFailureToError(failure: unknown, what: string, isRepeatable: boolean): unknown {
  if (!(failure instanceof ConnectionFailure)) return failure;
  const address = formatAddress(failure.address);
  const options = { cause: failure, details: { address, call: what } };
  if (failure.maybeSeen && !isRepeatable)
    return new MesoError(
      'OUTCOME_UNKNOWN',
      `lost the connection to ${address} during ${what} (${failure.reason}): the call may or may not have taken effect`,
      options,
    );
  return new MesoError('CONNECTION_LOST', `${what}: no response from ${address} (${failure.reason})`, options);
}
