/**
 * The error format of `/mesoctl/v2`. The server and the handlers shared by all APIs report an HTTP status, which is
 * mapped to an error code. Native handlers throw a MesoError, whose code is mapped to a status.
 */
import { MesoError, type MesoErrorCode } from '../../../base/error.js';
import type { Exchange } from '../../../http/exchange.js';
import type { ErrorResponse } from '../../api/changes.js';
import { ErrorReply, isErrorReply, type Reply } from '../reply.js';

const NATIVE_PATH = /^(?:\/service\/(?:marathon|metronome))?\/mesoctl\/v2(?:[/?]|$)/;

/** Every status that an error of this API can have, with its usual code. */
const CODE_OF_ERROR_STATUS: ReadonlyMap<number, MesoErrorCode> = new Map([
  [401, 'NOT_AUTHENTICATED'],
  [403, 'NOT_ALLOWED'],
  [404, 'NOT_FOUND'],
  [422, 'BAD_INPUT'],
  [405, 'BAD_INPUT'],
  [409, 'REFUSED'],
  [429, 'OVERLOADED'],
  [500, 'INTERNAL'],
  [503, 'NO_LEADER'],
  [504, 'OUTCOME_UNKNOWN'],
]);

/** Whether the request is for `/mesoctl/v2`. The raw target is tested too, because an unparsable one has no path. */
export function isNativeRequest({ originalTarget, path }: Pick<Exchange, 'originalTarget' | 'path'>): boolean {
  return NATIVE_PATH.test(path) || NATIVE_PATH.test(originalTarget);
}

/**
 * Converts an error that a handler threw before it changed anything into a reply. A code with no mapped status is
 * treated as a failed dependency (503).
 */
export function errorReplyOf(error: MesoError): ErrorReply {
  const [status = 503] = [...CODE_OF_ERROR_STATUS].find(([, code]) => code === error.code) ?? [];
  return new ErrorReply(status, error.message, {}, {}, error);
}

/** The error for an object that does not exist or that the caller may not see. */
export function notFound(kind: 'project' | 'app' | 'job' | 'run' | 'volume', name: string): MesoError {
  const suggestions = [`mesoctl ${kind === 'run' ? 'job' : kind} list`];
  return new MesoError('NOT_FOUND', `${kind} "${name}" not found`, { suggestions });
}

/** The error for a job that was deleted because its lease expired. */
export function leaseExpired(job: string): MesoError {
  return new MesoError('NOT_FOUND', `job "${job}" not found: it was deleted because its lease expired`, {
    details: { lease_expired: true },
    suggestions: ['mesoctl job list'],
  });
}

/** Gives an error reply the native format. Other replies are returned unchanged. */
export function toNativeReply(reply: Reply): Reply {
  if (reply.status < 400) return reply;
  // Use a generic message if the reply has only a status, as the idempotency receipt of a failed handler does.
  const { cause, message, more } = isErrorReply(reply) ? reply : new ErrorReply(reply.status, 'The request failed');
  const status = cause?.code === 'OVERLOADED' ? 429 : nativeStatusOf(reply.status);
  const error: ErrorResponse['error'] = {
    code: cause?.code ?? CODE_OF_ERROR_STATUS.get(status) ?? 'INTERNAL',
    message: typeof more.details === 'string' ? `${message}: ${more.details}` : message,
    details: { ...cause?.details },
    try: [...(cause?.suggestions ?? [])],
  };
  return { status, contentType: 'application/json', body: JSON.stringify({ error }), headers: reply.headers };
}

function nativeStatusOf(status: number): number {
  if (CODE_OF_ERROR_STATUS.has(status)) return status;
  return status >= 500 || status === 408 ? 503 : 422;
}
