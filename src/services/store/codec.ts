/**
 * Records as bytes: JSON, deflated where that is worth its time. The first byte names the form, so that a later version can have another one
 * and this one says so instead of misreading it.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { MesoError } from '../../base/error.js';

const PLAIN = 1;
const DEFLATED = 2;
const IN_PARTS = 3;
/** Of one value in the store. */
export const MAX_VALUE_BYTES = 256 * 1024;
/** To make a compressor takes longer than to write as many bytes. */
const WORTH_DEFLATING_BYTES = 4 * 1024;
/** Instances of an app, and its versions, are nearly equal: the fastest level finds that as well. */
const LEVEL = 1;
/** Nothing that was written in one value is larger. */
const MAX_TEXT_BYTES = 256 * 1024 * 1024;

export function encodeValue(value: unknown): Uint8Array {
  const text = Buffer.from(JSON.stringify(value));
  if (text.length < WORTH_DEFLATING_BYTES) return Buffer.concat([Buffer.of(PLAIN), text]);
  return Buffer.concat([Buffer.of(DEFLATED), deflateRawSync(text, { level: LEVEL })]);
}

/** Throws WORK_DIR_NEWER for what a later version has written. */
export function decodeValue(key: string, bytes: Uint8Array): unknown {
  const [form] = bytes;
  const rest = bytes.subarray(1);
  if (form === PLAIN) return JSON.parse(Buffer.from(rest).toString('utf8'));
  if (form === DEFLATED) return JSON.parse(inflateRawSync(rest, { maxOutputLength: MAX_TEXT_BYTES }).toString('utf8'));
  throw new MesoError('WORK_DIR_NEWER', `${key} in the store of services was written by a later version`, {
    details: { key, form },
  });
}

/** Where the bytes of a value are that is too large for its key (value-parts.ts). */
export interface Parts {
  readonly number: number;
  readonly count: number;
}

export function encodeParts(parts: Parts): Uint8Array {
  return Buffer.concat([Buffer.of(IN_PARTS), Buffer.from(JSON.stringify(parts))]);
}

/** undefined: it is the value itself. */
export function decodeParts(bytes: Uint8Array): Parts | undefined {
  return bytes[0] === IN_PARTS ? JSON.parse(Buffer.from(bytes.subarray(1)).toString('utf8')) : undefined;
}
