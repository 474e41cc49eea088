/**
 * Codes for bad requests. A `Rejection` is returned, never thrown (src/DESIGN.md#errors). Its `message` is shown
 * to the API caller; programs match only on `code`.
 */
export type RejectionCode =
  | 'malformed' // cannot be parsed
  | 'invalid' // parsed, but breaks a rule
  | 'too-large'
  | 'timeout' // the sender was too slow
  | 'unauthenticated' // valid credentials are required
  | 'forbidden'
  | 'not-found'
  | 'method-not-allowed'
  | 'not-acceptable'
  | 'unsupported-media-type'
  | 'conflict'
  | 'precondition-failed' // the state differs from what the request expects
  | 'too-many' // rate limit exceeded
  | 'unimplemented'
  | 'unavailable'
  | 'unknown-outcome'; // the operation was attempted and may have taken effect

export class Rejection<Code extends RejectionCode = RejectionCode> {
  constructor(
    readonly code: Code,
    readonly message: string,
  ) {}
}

export function reject<Code extends RejectionCode>(code: Code, message: string): Rejection<Code> {
  return new Rejection(code, message);
}

export function isRejection(value: unknown): value is Rejection {
  return value instanceof Rejection;
}

/** Maps each rejection code to an HTTP status. */
export const HTTP_STATUS_OF_REJECTION: Readonly<Record<RejectionCode, number>> = {
  malformed: 400,
  invalid: 400,
  'too-large': 413,
  timeout: 408,
  unauthenticated: 401,
  forbidden: 403,
  'not-found': 404,
  'method-not-allowed': 405,
  'not-acceptable': 406,
  'unsupported-media-type': 415,
  conflict: 409,
  'precondition-failed': 412,
  'too-many': 429,
  unimplemented: 501,
  unavailable: 503,
  'unknown-outcome': 504,
};
