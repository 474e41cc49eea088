/**
 * Compares the protobuf decoder with protobufjs, which reads the same .proto files. An accepted message must have the
 * same fields in both and survive a round trip. A complete message in protobufjs' own encoding must be accepted.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';
import { isRejection } from '../../../src/base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import { canonicalInt64 } from '../../../src/wire/int64.js';
import type { Field } from '../../../src/wire/schema.js';
import { type AnyMessageType, MESSAGE_TYPES } from '../../unit/wire/all-types.js';
import type { FuzzTarget } from '../fuzz-target.js';
import { parseTypedInput, typedSeeds } from './typed-input.js';

type Message = Record<string, unknown>;

/** Declared as proto2, because protobufjs drops the zeros of a proto3 message. */
const DURATION = `syntax = "proto2"; package google.protobuf;
message Duration { optional int64 seconds = 1; optional int32 nanos = 2; }`;

function loadReferenceTypes(): protobuf.Root {
  const root = new protobuf.Root();
  const files = globSync(fileURLToPath(new URL('../../../src/wire/proto/**/*.proto', import.meta.url)));
  // protobufjs wants the required fields in each occurrence of a message, although occurrences are merged.
  const texts = files.map((file) => readFileSync(file, 'utf8').replaceAll(/\brequired /g, 'optional '));
  for (const text of [DURATION, ...texts]) protobuf.parse(text, root, { keepCase: true });
  // An enum with a fallback keeps unknown numbers, as an integer does.
  const types = new Set(MESSAGE_TYPES);
  for (const type of types)
    for (const field of type.fields) {
      if (field.kind === 'message') types.add(field.message);
      else if (field.kind === 'enum' && field.enum.unknown !== undefined)
        Object.assign(root.lookupType(type.fullName).fields[field.name] as object, { type: 'int32' });
    }
  return root;
}

const root = loadReferenceTypes();

/** Reads tags, lengths and booleans as we do: from any varint of up to ten bytes, of which 64 bits are used. */
class ReferenceReader extends protobuf.BufferReader {
  readonly discardUnknown = true;

  size(): number {
    const value = Number(String(this.uint64()));
    if (value >= 2 ** 32) throw new RangeError('the value does not fit in 32 bits');
    return value;
  }

  override tag(): number {
    return this.size();
  }

  override bool(): boolean {
    return String(this.uint64()) !== '0';
  }
}

/** Converts a message of protobufjs to the form of our decoder, and appends the missing required fields to `missing`. */
function convertMessage(type: AnyMessageType, reference: Message, missing: string[]): Message {
  const message: Message = {};
  for (const field of type.fields) {
    const value = reference[field.name];
    const convert = (item: unknown) => convertValue(field, item, missing);
    if (!Object.hasOwn(reference, field.name)) {
      if (field.label === 'required') missing.push(field.name);
    } else if (field.label === 'repeated') message[field.name] = (value as unknown[]).map(convert);
    else if (field.label !== 'map') message[field.name] = convert(value);
    else message[field.name] = Object.fromEntries(Object.entries(value as Message).map(([k, v]) => [k, convert(v)]));
  }
  return message;
}

function convertValue(field: Field, value: unknown, missing: string[]): unknown {
  if (field.kind === 'message') return convertMessage(field.message, value as Message, missing);
  if (field.kind === 'enum') return field.enum.nameOf.get(value as number) ?? field.enum.unknown;
  if (field.scalar === 'bytes') return new Uint8Array(value as Uint8Array);
  return field.scalar.endsWith('int64') ? canonicalInt64(BigInt(String(value))) : value;
}

/** Removes prototypes, and the empty lists and maps that the wire format cannot tell from absent ones. */
function normalize(type: AnyMessageType, message: Message): Message {
  const entries = Object.entries(message).flatMap(([name, value]) => {
    const field = type.byName.get(name) as Field;
    const one = (item: unknown) => (field.kind === 'message' ? normalize(field.message, item as Message) : item);
    if (field.label !== 'repeated' && field.label !== 'map') return [[name, one(value)]];
    const items = Object.entries(value as object).map(([key, item]) => [key, one(item)]);
    return items.length === 0 ? [] : [[name, Object.fromEntries(items)]];
  });
  return Object.fromEntries(entries);
}

function check(input: Buffer): void {
  const { type, payload } = parseTypedInput(input) ?? {};
  if (type === undefined || payload === undefined) return;
  const referenceType = root.lookupType(type.fullName);
  const message = decodeProtobuf(type, payload);
  let reference: protobuf.Message;
  try {
    reference = referenceType.decode(new ReferenceReader(payload));
  } catch (error) {
    assert(isRejection(message), `accepted a message that protobufjs rejects: ${error}`);
    return;
  }
  const missing: string[] = [];
  const expected = normalize(type, convertMessage(type, reference as unknown as Message, missing));
  if (isRejection(message)) {
    const isValid = missing.length === 0 && payload.equals(referenceType.encode(reference).finish());
    assert(!isValid, `rejected a valid message: ${message.message}`);
    return;
  }
  assert.deepEqual(missing, []);
  assert.deepEqual(normalize(type, message), expected);
  assert.deepEqual(normalize(type, decodeProtobuf(type, encodeProtobuf(type, message)) as Message), expected);
}

export const target: FuzzTarget = {
  sources: [
    'wire/protobuf/protobuf-decode',
    'wire/protobuf/protobuf-reader',
    'wire/codec',
    'wire/required',
    'wire/text-cache',
  ],
  dictionary: ['\x80\x80\x80\x80', '\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01', '\x7b\x7c', '__proto__', '\xef\xbb\xbf'],
  seeds: () => typedSeeds(encodeProtobuf),
  check,
};
