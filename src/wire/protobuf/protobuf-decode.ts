/**
 * Compiles a message table into a proto2 decoder: one array from wire tag to closure per type. Repeated scalars may be
 * packed or unpacked. The last singular scalar or oneof member wins, and singular messages merge. Unknown fields are
 * dropped, as are unknown enum numbers without a fallback. Only fields present on the wire are set. Throws `WireDecodeError`.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import { WireDecodeError } from '../decode-error.js';
import { byFieldNumber, type EnumType, type Field, type MessageType, type ScalarName } from '../schema.js';
import type { ProtobufReader } from './protobuf-reader.js';

type Message = Record<string, unknown>;
/** Returns the field's new value, or undefined to leave it unchanged. */
type FieldReader = (reader: ProtobufReader, before: unknown) => unknown;
type ValueReader = (reader: ProtobufReader) => unknown;

/** Decodes fields up to `reader.end`, merging them into `before` if given, or else into a new message. */
export type MessageDecoder = (reader: ProtobufReader, before?: Message) => Message;

interface Slot {
  readonly name: string;
  readonly read: FieldReader;
  /** Names of the other members of the field's oneof. */
  readonly others: readonly string[];
}

interface Layout {
  readonly byNumber: readonly (FieldReader | undefined)[];
  readonly required: readonly string[];
  /** Reads or skips the value that follows `tag`. */
  readonly readField: (reader: ProtobufReader, message: Message, tag: number) => void;
}

const WIRE_LENGTH = 2;
const WIRE_TYPE_OF: Readonly<Record<ScalarName, number>> = {
  double: 1,
  float: 5,
  int32: 0,
  uint32: 0,
  sint32: 0,
  int64: 0,
  uint64: 0,
  sint64: 0,
  bool: 0,
  string: WIRE_LENGTH,
  bytes: WIRE_LENGTH,
};

const decoders = new WeakMap<object, MessageDecoder>();

/** Returns the decoder of `type`, compiled on first use and cached. */
export function getProtobufDecoder(type: MessageType<object>): MessageDecoder {
  return getOrInsert(decoders, type, () => compile(type));
}

function compile(type: MessageType<object>): MessageDecoder {
  const readNew = type.unrolled?.read;
  // Resolved lazily, because types can be recursive.
  let layout: Layout | undefined;
  return (reader, before) => {
    layout ??= layoutOf(type);
    const message = before ?? {};
    const isWhole =
      before === undefined && readNew !== undefined
        ? readNew(reader, message, layout.byNumber, layout.readField)
        : readByTable(reader, message, layout);
    if (!isWhole) reader.incomplete = true;
    return message;
  };
}

/** Decodes fields into `message` and returns whether all required fields are present. */
function readByTable(reader: ProtobufReader, message: Message, { readField, required }: Layout): boolean {
  while (reader.position < reader.end) readField(reader, message, reader.tag());
  for (const name of required) if (message[name] === undefined) return false;
  return true;
}

function layoutOf(type: MessageType<object>): Layout {
  const byNumber = byFieldNumber(type, fieldReader);
  const byTag = new Array<Slot | undefined>(byNumber.length * 8).fill(undefined);
  for (const field of type.fields) {
    const { name, no } = field;
    const others = exclusive(type, field);
    byTag[tagOf(field)] = { name, others, read: byNumber[no] as FieldReader };
    if (field.label === 'repeated') byTag[no * 8 + WIRE_LENGTH] ??= { name, others, read: packedReader(field) };
  }
  const readField: Layout['readField'] = (reader, message, tag) => {
    const slot = byTag[tag];
    if (slot === undefined) reader.skip(tag);
    else readSlot(reader, message, slot);
  };
  const required = type.fields.filter((field) => field.label === 'required').map((field) => field.name);
  return { byNumber, readField, required };
}

function readSlot(reader: ProtobufReader, message: Message, { name, others, read }: Slot): void {
  const value = read(reader, message[name]);
  if (value === undefined) return;
  message[name] = value;
  for (const other of others) if (message[other] !== undefined) delete message[other];
}

function exclusive(type: MessageType<object>, field: Field): readonly string[] {
  if (field.oneof === undefined) return [];
  return type.fields.filter((other) => other.oneof === field.oneof && other !== field).map((other) => other.name);
}

/** Returns the field's wire tag in its unpacked form. */
function tagOf(field: Field): number {
  return field.no * 8 + (field.label === 'map' ? WIRE_LENGTH : wireTypeOf(field));
}

function wireTypeOf(field: Field): number {
  if (field.kind === 'scalar') return WIRE_TYPE_OF[field.scalar];
  return field.kind === 'enum' ? 0 : WIRE_LENGTH;
}

function fieldReader(field: Field): FieldReader {
  if (field.label === 'map') return located(field.name, mapReader(field));
  if (field.label === 'repeated') return repeatedReader(field);
  if (field.kind === 'message') return located(field.name, messageReader(field.message));
  const read = valueReader(field);
  return field.kind === 'scalar' && field.scalar === 'string' ? located(field.name, read) : read;
}

/** Wraps a reader so that its errors include the field's name in their path. */
function located(name: string, read: FieldReader): FieldReader {
  return (reader, before) => {
    try {
      return read(reader, before);
    } catch (error) {
      throw error instanceof WireDecodeError ? error.inside(name) : error;
    }
  };
}

function messageReader(type: MessageType<object>): (reader: ProtobufReader, before?: unknown) => Message {
  const decode = getProtobufDecoder(type);
  return (reader, before) => {
    const outer = reader.enter();
    const message = decode(reader, before as Message | undefined);
    reader.leave(outer);
    return message;
  };
}

/**
 * Collects consecutive list elements on the reader's stack and copies them into an exactly sized array. With `push`, V8
 * reserves 17 slots per small array, and reregistrations contain millions of them.
 */
function repeatedReader(field: Field): FieldReader {
  const { name } = field;
  const tag = tagOf(field);
  const read = valueReader(field);
  return (reader, list) => {
    const before = list as unknown[] | undefined;
    const mark = reader.mark();
    try {
      do {
        const item = read(reader);
        if (item !== undefined) reader.gather(item);
      } while (reader.nextIs(tag));
    } catch (error) {
      const index = (before?.length ?? 0) + reader.mark() - mark;
      throw error instanceof WireDecodeError ? error.inside(`${name}[${index}]`) : error;
    }
    const items = reader.release(mark);
    if (before === undefined) return items;
    // Append in place. Concatenating would take quadratic time for a list interleaved with other fields.
    for (const item of items) before.push(item);
    return before;
  };
}

function packedReader(field: Field): FieldReader {
  const read = valueReader(field);
  return located(field.name, (reader, before) => {
    const items = (before as unknown[] | undefined) ?? [];
    const outer = reader.enter();
    while (reader.position < reader.end) {
      const item = read(reader);
      if (item !== undefined) items.push(item);
    }
    reader.leave(outer);
    return items;
  });
}

/** Reads one map entry {key = 1, value = 2}. A missing key or value has its type's default. */
function mapReader(field: Field): FieldReader {
  const key = field.key ?? 'string';
  const readKey = SCALAR_READERS[key];
  const readValue = valueReader(field);
  const keyTag = 8 + WIRE_TYPE_OF[key];
  const valueTag = 16 + wireTypeOf(field);
  return (reader, before) => {
    const outer = reader.enter();
    let itemKey: unknown = key === 'string' ? '' : key === 'bool' ? false : 0;
    let item: unknown;
    while (reader.position < reader.end) {
      const tag = reader.tag();
      if (tag === keyTag) itemKey = readKey(reader);
      else if (tag === valueTag) item = readValue(reader);
      else reader.skip(tag);
    }
    reader.leave(outer);
    item ??= emptyValue(field, reader);
    // Use a null prototype so that __proto__ and constructor are ordinary keys.
    const map = (before as Message | undefined) ?? (Object.create(null) as Message);
    if (item !== undefined) map[String(itemKey)] = item;
    return map;
  };
}

function emptyValue(field: Field, reader: ProtobufReader): unknown {
  if (field.kind === 'enum') return undefined;
  if (field.kind === 'message') {
    if (field.message.fields.some((inner) => inner.label === 'required')) reader.incomplete = true;
    return {};
  }
  if (field.scalar === 'string') return '';
  if (field.scalar === 'bytes') return new Uint8Array(0);
  return field.scalar === 'bool' ? false : 0;
}

function valueReader(field: Field): ValueReader {
  if (field.kind === 'enum') return enumReader(field.enum);
  if (field.kind === 'scalar') return SCALAR_READERS[field.scalar];
  return messageReader(field.message);
}

function enumReader(type: EnumType<string>): ValueReader {
  const { nameOf, unknown } = type;
  return (reader) => nameOf.get(reader.int32()) ?? unknown;
}

const SCALAR_READERS: Readonly<Record<ScalarName, ValueReader>> = {
  double: (reader) => reader.double(),
  float: (reader) => reader.float(),
  int32: (reader) => reader.int32(),
  uint32: (reader) => reader.uint32(),
  sint32: (reader) => reader.sint32(),
  int64: (reader) => reader.int64(),
  uint64: (reader) => reader.uint64(),
  sint64: (reader) => reader.sint64(),
  bool: (reader) => reader.bool(),
  string: (reader) => reader.string(),
  bytes: (reader) => reader.bytes(),
};
