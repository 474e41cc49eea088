/** From what a server answered, or did not, to the closed codes of MesoError. See docs/protocol.md#requests-and-answers. */

import { MesoError, type MesoErrorCode } from '../base/error.js';
import { sh } from '../base/text/shell-word.js';
import { formatAddress } from '../net/address.js';
import { PLAIN_REFUSAL } from '../net/trust.js';
import type { NodeRole } from '../security/identity.js';
import type { PipedAnswer } from './call-pipe.js';
import { ConnectionFailure, type HttpResponse, readBody } from './http-request.js';

const MAX_ERROR_TEXT_BYTES = 64 * 1024;
const ERROR_TEXT_TIMEOUT_MS = 5_000;
const SHOWN_CHARS = 1000;

const CODE_OF_STATUS: Readonly<Record<number, MesoErrorCode>> = {
  307: 'NOT_LEADER',
  400: 'BAD_INPUT',
  401: 'NOT_AUTHENTICATED',
  403: 'NOT_ALLOWED',
  404: 'NOT_FOUND',
  409: 'REFUSED',
  413: 'BAD_INPUT',
  429: 'OVERLOADED',
  503: 'NO_LEADER',
  504: 'OUTCOME_UNKNOWN',
};

/** What Mesos says with a 401 and a 403, which says nothing. */
const USUAL_401 = '401 Unauthorized';
const USUAL_403 = '403 Forbidden';

/** An answer that was read already. */
interface Answer extends PipedAnswer {
  /** Of a 401: what would do, and what was wrong. */
  readonly challenge?: string | undefined;
}

/** Reads the error text and makes the error; `what` names the request ("SUBSCRIBE"), `role` who answered. */
export async function errorOfResponse(
  response: HttpResponse,
  what: string,
  role: NodeRole = 'master',
): Promise<MesoError> {
  const text = await readBody(response, { maxBytes: MAX_ERROR_TEXT_BYTES, timeoutMs: ERROR_TEXT_TIMEOUT_MS })
    .then((body) => body.toString('utf8'))
    .catch(() => '');
  const { address, headers, status } = response;
  return errorOfAnswer({ status, address, text, challenge: headers['www-authenticate'] }, what, role);
}

/** The same for an answer that was read already. */
export function errorOfAnswer(answer: Answer, what: string, role: NodeRole = 'master'): MesoError {
  const { address, status, text } = answer;
  const shown = text.trim().slice(0, SHOWN_CHARS);
  const reason = shown === '' ? `HTTP status ${status}` : shown;
  const unknown = errorOfStranger(answer, { what, reason, role });
  if (unknown !== undefined) return unknown;
  const verb = status === 504 ? 'could not confirm' : 'refused';
  return new MesoError(CODE_OF_STATUS[status] ?? 'PROTOCOL', `${formatAddress(address)} ${verb} ${what}: ${reason}`, {
    details: { status, address: formatAddress(address), call: what, reason },
    // Who one is there, and of which level.
    suggestions: status === 403 && reason.startsWith(USUAL_403) ? ['mesoctl whoami'] : [],
  });
}

/** What tells people to log in; undefined: it is something else. Agents take what a login at the masters gives. */
function errorOfStranger(
  { address: from, challenge, status, text }: Answer,
  { reason, role, what }: { readonly what: string; readonly reason: string; readonly role: NodeRole },
): MesoError | undefined {
  const speaksHttps = status === 400 && text.startsWith(PLAIN_REFUSAL);
  if (status !== 401 && !speaksHttps) return undefined;
  const address = formatAddress(from);
  const options = {
    details: { status, address, call: what, reason },
    suggestions: role === 'master' ? [sh`mesoctl login ${address}`] : [],
  };
  if (speaksHttps) return new MesoError('TLS_REQUIRED', `${address} speaks HTTPS`, options);
  const [, wrong] = /error_description="([^"]*)"/.exec(challenge ?? '') ?? [];
  if (wrong === undefined) {
    const more = text.trim() === '' || text.startsWith(USUAL_401) ? '' : `: ${reason}`;
    return new MesoError('NOT_AUTHENTICATED', `${address} wants to know who you are${more}`, options);
  }
  return new MesoError(
    /\bexpired\b/.test(wrong) ? 'AUTH_EXPIRED' : 'NOT_AUTHENTICATED',
    `${address}: ${wrong}`,
    options,
  );
}

/** Calls of the extension API that have no other reason to be answered with 404: the path itself is unknown there. */
const CALLS_WITHOUT_404: ReadonlySet<unknown> = new Set([
  'GET_INFO',
  'WHY',
  'FIND',
  'SUBSCRIBE',
  'MEMBERS',
  'ADD_MEMBER',
  'CHECK',
]);

/** What a refusal by the path of our extension API means: a master of Apache Mesos has no such path. */
export function errorOfExtension(error: MesoError): MesoError {
  const { status, address, call } = error.details;
  if (status !== 404 || !CALLS_WITHOUT_404.has(call)) return error;
  return new MesoError(
    'PROTOCOL',
    `${String(address)} has no mesoctl extension API: it is a master of Apache Mesos, or no master at all`,
    {
      details: { address, call },
      suggestions: ['the address of a mesoctl master: --master HOST:PORT (MESOCTL_MASTER)'],
    },
  );
}

/** `isRepeatable`: doing it twice does no harm, so nothing is unknown about its outcome. */
export function errorOfFailure(failure: unknown, what: string, isRepeatable: boolean): unknown {
  if (!(failure instanceof ConnectionFailure)) return failure;
  const address = formatAddress(failure.address);
  const options = { cause: failure, details: { address, call: what } };
  if (failure.maybeSeen && !isRepeatable)
    return new MesoError(
      'OUTCOME_UNKNOWN',
      `${address} was lost while ${what} was on its way (${failure.reason}): it may or may not have happened`,
      options,
    );
  return new MesoError('CONNECTION_LOST', `${what}: no answer from ${address} (${failure.reason})`, options);
}
