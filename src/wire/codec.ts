/**
 * Protobuf encoding and decoding, driven by the tables in gen/. The encoder trusts its input; the decoder returns a
 * `Rejection` for invalid bytes. Decoded messages have all required fields, canonical 64-bit integers (int64.ts),
 * prototype-free maps and copied bytes. Synchronous and pure, apart from an internal scratch buffer.
 */
import { type Rejection, reject } from '../base/rejection.js';
import { WireDecodeError } from './decode-error.js';
import { getProtobufDecoder } from './protobuf/protobuf-decode.js';
import { getProtobufEncoder } from './protobuf/protobuf-encode.js';
import { ProtobufReader } from './protobuf/protobuf-reader.js';
import { ReverseWriter } from './protobuf/protobuf-writer.js';
import { findMissingRequiredFields } from './required.js';
import type { MessageType } from './schema.js';

const scratch = new ReverseWriter();

/**
 * Encodes `message` as protobuf into a buffer that later calls never reuse. Asserts that required fields are set and
 * enum names exist; a violation is a bug in the caller.
 */
export function encodeProtobuf<T extends object>(type: MessageType<T>, message: T): Uint8Array {
  write(type, message);
  return scratch.finish();
}

/** Like `encodeProtobuf` without the copy. The next call of any encoder overwrites the result. */
export function encodeProtobufTransient<T extends object>(type: MessageType<T>, message: T): Uint8Array {
  write(type, message);
  return scratch.finishAsView();
}

/** Encodes a message as a RecordIO record, with one copy fewer than `encodeRecord` after `encodeProtobuf`. */
export function encodeProtobufRecord<T extends object>(type: MessageType<T>, message: T): Buffer {
  write(type, message);
  scratch.line(scratch.size);
  return scratch.finish();
}

function write(type: MessageType<object>, message: object): void {
  try {
    getProtobufEncoder(type)(scratch, message as Record<string, unknown>);
  } catch (error) {
    scratch.reset();
    throw error;
  }
}

/**
 * Decodes a protobuf message. Returns a 'malformed' Rejection that describes the parse error or lists the missing
 * required fields.
 */
export function decodeProtobuf<T extends object>(type: MessageType<T>, bytes: Uint8Array): T | Rejection {
  return decodeWith(type, new ProtobufReader(bytes));
}

/** Like `decodeProtobuf`, but the message's `bytes` fields are views that keep all of the input alive. */
export function decodeProtobufShared<T extends object>(type: MessageType<T>, bytes: Uint8Array): T | Rejection {
  return decodeWith(type, new ProtobufReader(bytes, true));
}

function decodeWith<T extends object>(type: MessageType<T>, reader: ProtobufReader): T | Rejection {
  let message: object;
  try {
    message = getProtobufDecoder(type)(reader);
  } catch (error) {
    if (error instanceof WireDecodeError)
      return reject('malformed', `Failed to parse ${type.fullName} from protobuf: ${error.text}`);
    throw error;
  }
  if (reader.incomplete) {
    const missing = findMissingRequiredFields(type, message);
    if (missing.length > 0)
      return reject('malformed', `${type.fullName}: missing required fields: ${missing.join(', ')}`);
  }
  return message as T;
}
