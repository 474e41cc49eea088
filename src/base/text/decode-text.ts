/**
 * Decodes user-written text files: UTF-8 with an optional byte-order mark (BOM), or UTF-16 with a BOM. Line endings are
 * normalized to "\n". Other encodings are rejected, because a wrong guess would produce names that never match. Pure.
 */
import { type Rejection, reject } from '../rejection.js';

/** Byte-order marks, longest first, because the UTF-32LE mark starts with the UTF-16LE mark. */
const BYTE_ORDER_MARKS: readonly (readonly [encoding: string, mark: readonly number[]])[] = [
  ['UTF-32', [0xff, 0xfe, 0, 0]],
  ['UTF-32', [0, 0, 0xfe, 0xff]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
  ['utf-8', [0xef, 0xbb, 0xbf]],
];

const UNMARKED = 'the encoding is UTF-16 without a byte-order mark';

/** Returns the encoding that a leading byte-order mark declares, or undefined if there is no mark. */
export function byteOrderMarkOf(bytes: Uint8Array): string | undefined {
  return BYTE_ORDER_MARKS.find(([, mark]) => mark.every((byte, i) => bytes[i] === byte))?.[0];
}

/** Returns the decoded text, or a Rejection that describes what is wrong with the file. */
export function decodeText(bytes: Uint8Array): string | Rejection {
  const encoding = byteOrderMarkOf(bytes) ?? 'utf-8';
  if (encoding === 'UTF-32') return refuse('UTF-32 is not supported');
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    if (encoding !== 'utf-8') return refuse('invalid UTF-16 after the byte-order mark');
    if (!bytes.includes(0)) return refuse(describeInvalidByte(bytes));
    return looksLikeUtf16(bytes)
      ? refuse(UNMARKED)
      : reject('malformed', 'not a text file (possibly a workbook or an archive): export it as text or CSV');
  }
  const nul = text.indexOf('\0');
  if (nul >= 0 && looksLikeUtf16(bytes)) return refuse(UNMARKED);
  if (nul >= 0) return reject('malformed', `not a text file: line ${lineOf(text, nul)} contains a NUL byte`);
  return text.replaceAll(/\r\n?/g, '\n');
}

function refuse(what: string): Rejection {
  return reject('malformed', `${what}: save it as UTF-8`);
}

/**
 * Describes the first invalid UTF-8 byte. One byte cannot identify the encoding, so the message suggests common ones.
 */
function describeInvalidByte(bytes: Uint8Array): string {
  const text = new TextDecoder().decode(bytes);
  const at = text.indexOf('\uFFFD');
  const before = new TextEncoder().encode(text.slice(0, at)).length;
  const offset = before + (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0);
  const byte = (bytes[offset] ?? 0).toString(16).toUpperCase();
  return `invalid UTF-8 (byte 0x${byte} in line ${lineOf(text, at)}), possibly Windows-1252 or Latin-1`;
}

/** Detects UTF-16 without a BOM, in which every second byte of Latin text is zero. */
function looksLikeUtf16(bytes: Uint8Array): boolean {
  return bytes.length % 2 === 0 && (bytes[0] === 0) !== (bytes[1] === 0);
}

function lineOf(text: string, at: number): number {
  return text.slice(0, at).split(/\r\n?|\n/).length;
}
