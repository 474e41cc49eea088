/** Route responses and Marathon's error formats. Clients match on these bodies. */
import type { MesoError } from '../../base/error.js';
import type { BodyPart } from '../../http/body-parts.js';

export interface Reply {
  readonly status: number;
  /** Response body. JSON unless `contentType` specifies otherwise. */
  readonly body?: string | readonly BodyPart[] | undefined;
  readonly contentType?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** An HTTP error response. It is returned rather than thrown, so request parsers can pass it to the route. */
export class ErrorReply implements Reply {
  readonly body: string;

  constructor(
    readonly status: number,
    readonly message: string,
    readonly more: Readonly<Record<string, unknown>> = {},
    readonly headers: Readonly<Record<string, string>> = {},
    /** The original error, from which the native API takes the response's code, details and suggestions. */
    readonly cause?: MesoError,
  ) {
    this.body = JSON.stringify({ message, ...more });
  }
}

export function isErrorReply(value: unknown): value is ErrorReply {
  return value instanceof ErrorReply;
}

export function jsonReply(value: unknown, options: Pick<Reply, 'headers'> & { readonly status?: number } = {}): Reply {
  return { status: options.status ?? 200, body: JSON.stringify(value), headers: options.headers };
}

/** Returns a 422 validation error for the JSON field at `path`. */
export function invalidFieldReply(message: string, path: string, error: string): ErrorReply {
  return new ErrorReply(422, message, { details: [{ path, errors: [error] }] });
}

export function wrongJsonTypeReply(expected: string): ErrorReply {
  return invalidFieldReply('Invalid JSON', '/', `error.expected: ${expected}`);
}

export function appNotFoundReply(id: string, version?: string): ErrorReply {
  return new ErrorReply(404, `App '${id}' does not exist${version === undefined ? '' : ` in version ${version}`}`);
}
