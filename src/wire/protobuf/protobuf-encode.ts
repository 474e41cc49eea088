/**
 * Compiles a message table into a proto2 encoder, with one closure per field. Fields are written in number order, and
 * repeated scalars unpacked. Ranges and oneofs are not checked, because messages are typed or come from a decoder. A
 * missing required field or unknown enum name is a bug and fails an assertion.
 */

import { assertPresent } from '../../base/assert.js';
import { getOrInsert } from '../../base/get-or-insert.js';
import { throwMissingRequired, throwUnknownEnumValue } from '../required.js';
import {
  byFieldNumber,
  type EnumType,
  type Field,
  type MessageType,
  type ScalarName,
  type Unrolled,
} from '../schema.js';
import type { ReverseWriter } from './protobuf-writer.js';

type PlainMessage = Readonly<Record<string, unknown>>;
type ValueWriter = (writer: ReverseWriter, value: unknown) => void;

/** Writes the fields of one message, without tag and length. */
export type MessageEncoder = (writer: ReverseWriter, message: PlainMessage) => void;

interface Slot {
  readonly name: string;
  readonly required: boolean;
  readonly write: ValueWriter;
}

const WIRE_VARINT = 0;
const WIRE_FIXED64 = 1;
const WIRE_LENGTH = 2;
const WIRE_FIXED32 = 5;

const encoders = new WeakMap<object, MessageEncoder>();

/** Returns the encoder of `type`, compiled on first use and cached. */
export function getProtobufEncoder(type: MessageType<object>): MessageEncoder {
  return getOrInsert(encoders, type, () => compile(type));
}

/** Writes one field, unless its value is undefined. */
export function writeProtobufField(
  writer: ReverseWriter,
  type: MessageType<object>,
  name: string,
  value: unknown,
): void {
  if (value !== undefined) slotOf(fieldOf(type, name)).write(writer, value);
}

/** Writes the tag and length prefix for an already encoded submessage of `bytes` bytes. */
export function writeSubmessagePrefix(
  writer: ReverseWriter,
  type: MessageType<object>,
  name: string,
  bytes: number,
): void {
  writer.uint32(bytes);
  writer.uint32(((fieldOf(type, name).no << 3) | WIRE_LENGTH) >>> 0);
}

function fieldOf(type: MessageType<object>, name: string): Field {
  return assertPresent(type.byName.get(name), 'the message type has no field with this name');
}

function compile(type: MessageType<object>): MessageEncoder {
  return type.unrolled === undefined ? fromTable(type) : fromUnrolled(type, type.unrolled);
}

function fromUnrolled(type: MessageType<object>, { write }: Unrolled<object>): MessageEncoder {
  const unset = (name: string) => throwMissingRequired(type, name);
  let writers: readonly (ValueWriter | undefined)[] | undefined;
  return (writer, message) => {
    writers ??= byFieldNumber(type, fieldWriter);
    write(writer, message, writers, unset);
  };
}

function fromTable(type: MessageType<object>): MessageEncoder {
  // Resolved lazily, because types can be recursive.
  let slots: readonly Slot[] | undefined;
  return (writer, message) => {
    slots ??= type.fields.map(slotOf);
    for (let index = slots.length - 1; index >= 0; index -= 1) {
      const slot = slots[index] as Slot;
      const value = message[slot.name];
      if (value !== undefined) slot.write(writer, value);
      else if (slot.required) throwMissingRequired(type, slot.name);
    }
  };
}

function slotOf(field: Field): Slot {
  return { name: field.name, required: field.label === 'required', write: fieldWriter(field) };
}

function fieldWriter(field: Field): ValueWriter {
  if (field.label === 'map') return mapWriter(field);
  const single = tagged(field.no, field);
  if (field.label !== 'repeated') return single;
  return (writer, value) => {
    const items = value as readonly unknown[];
    for (let index = items.length - 1; index >= 0; index -= 1) single(writer, items[index]);
  };
}

function mapWriter(field: Field): ValueWriter {
  const key = field.key ?? 'string';
  const writeKey = tagged(1, { ...field, kind: 'scalar', scalar: key, label: 'required' });
  const writeValue = tagged(2, field);
  const parseKey = keyParser(key);
  const tag = (field.no << 3) | WIRE_LENGTH;
  return (writer, value) => {
    const map = value as Readonly<Record<string, unknown>>;
    for (const name of Object.keys(map).reverse()) {
      const item = map[name];
      if (item === undefined) continue;
      const before = writer.size;
      writeValue(writer, item);
      writeKey(writer, parseKey(name));
      writer.uint32(writer.size - before);
      writer.uint32(tag);
    }
  };
}

function keyParser(key: NonNullable<Field['key']>): (text: string) => unknown {
  if (key === 'string') return (text) => text;
  if (key === 'bool') return (text) => text === 'true';
  return key === 'int32' || key === 'uint32' ? Number : BigInt;
}

function tagged(no: number, field: Field): ValueWriter {
  if (field.kind === 'message') return messageWriter(no, field.message);
  if (field.kind === 'enum') return enumWriter(no, field.enum);
  const tag = ((no << 3) | wireTypeOf(field.scalar)) >>> 0;
  const write = scalarWriter(field.scalar);
  return (writer, value) => {
    write(writer, value);
    writer.uint32(tag);
  };
}

function messageWriter(no: number, type: MessageType<object>): ValueWriter {
  const tag = ((no << 3) | WIRE_LENGTH) >>> 0;
  const encode = getProtobufEncoder(type);
  return (writer, value) => {
    const before = writer.size;
    encode(writer, value as PlainMessage);
    writer.uint32(writer.size - before);
    writer.uint32(tag);
  };
}

function enumWriter(no: number, type: EnumType<string>): ValueWriter {
  const tag = ((no << 3) | WIRE_VARINT) >>> 0;
  const numberOf = type.numberOf;
  return (writer, value) => {
    const number = numberOf.get(value as string);
    if (number === undefined) throwUnknownEnumValue(type, value);
    else writer.int32(number);
    writer.uint32(tag);
  };
}

function wireTypeOf(scalar: ScalarName): number {
  if (scalar === 'double') return WIRE_FIXED64;
  if (scalar === 'float') return WIRE_FIXED32;
  return scalar === 'string' || scalar === 'bytes' ? WIRE_LENGTH : WIRE_VARINT;
}

const SCALAR_WRITERS: Readonly<Record<ScalarName, ValueWriter>> = {
  double: (writer, value) => writer.double(value as number),
  float: (writer, value) => writer.float(value as number),
  int32: (writer, value) => writer.int32(value as number),
  uint32: (writer, value) => writer.uint32(value as number),
  sint32: (writer, value) => writer.sint32(value as number),
  int64: (writer, value) => writer.int64(value as number | bigint),
  uint64: (writer, value) => writer.int64(value as number | bigint),
  sint64: (writer, value) => writer.sint64(value as number | bigint),
  bool: (writer, value) => writer.uint32(value === true ? 1 : 0),
  string: (writer, value) => writer.string(value as string),
  bytes: (writer, value) => writer.bytes(value as Uint8Array),
};

function scalarWriter(scalar: ScalarName): ValueWriter {
  return SCALAR_WRITERS[scalar];
}
