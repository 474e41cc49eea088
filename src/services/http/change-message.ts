/** Why somebody changes an app, in a header: UTF-8, as curl sends it. Node has a letter for each byte of a header. */
import { isUtf8 } from 'node:buffer';

export const MESSAGE_HEADER = 'mesoctl-message';
export const MAX_MESSAGE_CHARS = 1_000;

/** A header has one line. */
export function writeMessage(message: string): string {
  return Buffer.from(message.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim()).toString('latin1');
}

/** What is not UTF-8 is Latin-1, as Python and browsers send it. */
export function readMessage(header: string | undefined): string | undefined {
  if (header === undefined || header === '') return undefined;
  const bytes = Buffer.from(header, 'latin1');
  return [...(isUtf8(bytes) ? bytes.toString('utf8') : header)].slice(0, MAX_MESSAGE_CHARS).join('');
}
