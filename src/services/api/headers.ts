/** The HTTP headers that the scheduler and its clients exchange with a change. Pure. */

import { isUtf8 } from 'node:buffer';

/** Request header. Requests of one principal with the same value are applied at most once. */
export const IDEMPOTENCY_KEY_HEADER = 'Idempotency-Key';
export const MAX_IDEMPOTENCY_KEY_CHARS = 255;

/**
 * Response header for a request with an idempotency key: `replayed` if the response is a stored one, otherwise
 * `supported`. Older releases ignore the key and omit this header.
 */
export const IDEMPOTENCY_STATUS_HEADER = 'Mesoctl-Idempotency';

export const CHANGE_MESSAGE_HEADER = 'mesoctl-message';

export const MAX_MESSAGE_CHARS = 1_000;

/** Encodes a message as a single-line header value. */
export function encodeChangeMessage(message: string): string {
  return Buffer.from(message.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim()).toString('latin1');
}

/** Decodes the header as UTF-8, falling back to Latin-1, which Python and browsers send. */
export function decodeChangeMessage(header: string | undefined): string | undefined {
  if (header === undefined || header === '') return undefined;
  const bytes = Buffer.from(header, 'latin1');
  return [...(isUtf8(bytes) ? bytes.toString('utf8') : header)].slice(0, MAX_MESSAGE_CHARS).join('');
}

/** Extracts the warnings about a change (code 199) from the value of a `Warning` header. */
export function parseChangeWarnings(header: string | undefined): readonly string[] {
  return [...(header ?? '').matchAll(/(\d{3}) - "([^"]*)"/g)].flatMap(([, code, text = '']) =>
    code === '199' ? text : [],
  );
}
