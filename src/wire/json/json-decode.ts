/**
 * Compiles a message table into a decoder of parsed JSON, once per type. Throws `WireDecodeError`. It implements the lenient
 * rules of src/wire/proto/DESIGN.md#json:
 * - null means unset, and unknown keys are ignored.
 * - Numbers and booleans may be strings, and a single value may replace a list.
 * - Unknown enum names are dropped, unless the field is required or the enum has a fallback.
 * - Integers are truncated towards zero, as in Mesos, and then range-checked.
 * - If several members of a oneof are set, the alphabetically last wins, because Mesos iterates over sorted keys.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import { quotedExcerpt, WireDecodeError } from '../decode-error.js';
import { canonicalInt64 } from '../int64.js';
import type { EnumType, Field, MessageType, ScalarName } from '../schema.js';
import { parseNumberText } from './json-parse.js';

type Message = Record<string, unknown>;
/** Decodes one value. Returning undefined leaves the field unset. */
type ValueReader = (value: unknown, context: JsonDecodeState) => unknown;
type FieldReader = (message: Message, value: unknown, context: JsonDecodeState) => void;

/** State of one decode. */
export interface JsonDecodeState {
  depth: number;
  /** Set when a required field is missing; see required.ts. */
  incomplete: boolean;
}

interface Layout {
  readonly byName: ReadonlyMap<string, FieldReader>;
  readonly required: readonly string[];
}

const MAX_DEPTH = 100;
const decoders = new WeakMap<object, ValueReader>();

/** Returns the JSON decoder of `type`, compiled on first use and cached. */
export function getJsonDecoder(type: MessageType<object>): ValueReader {
  return getOrInsert(decoders, type, () => compile(type));
}

function compile(type: MessageType<object>): ValueReader {
  // Resolved lazily, because types can be recursive.
  let layout: Layout | undefined;
  return (value, context) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw new WireDecodeError(`expected an object, found ${kindOf(value)}`);
    }
    layout ??= layoutOf(type);
    descend(context);
    const message = readFields(value as Message, layout, context);
    context.depth -= 1;
    return message;
  };
}

function readFields(object: Message, { byName, required }: Layout, context: JsonDecodeState): Message {
  const message: Message = {};
  for (const key in object) {
    const value = object[key];
    if (value === null) continue;
    const read = byName.get(key);
    if (read !== undefined) readField(read, key, message, value, context);
  }
  for (let index = 0; index < required.length; index += 1) {
    if (message[required[index] as string] === undefined) context.incomplete = true;
  }
  return message;
}

function readField(read: FieldReader, key: string, message: Message, value: unknown, context: JsonDecodeState): void {
  try {
    read(message, value, context);
  } catch (error) {
    throw error instanceof WireDecodeError ? error.inside(key) : error;
  }
}

function layoutOf(type: MessageType<object>): Layout {
  return {
    byName: new Map(type.fields.map((field) => [field.name, fieldReader(type, field)])),
    required: type.fields.filter((field) => field.label === 'required').map((field) => field.name),
  };
}

function fieldReader(type: MessageType<object>, field: Field): FieldReader {
  if (field.label === 'repeated') return listReader(field);
  if (field.label === 'map') return mapReader(field);
  const read = valueReader(field);
  const { name } = field;
  const single: FieldReader = (message, value, context) => {
    if (Array.isArray(value)) throw new WireDecodeError('expected a single value, found an array');
    const item = read(value, context);
    if (item !== undefined) message[name] = item;
  };
  return field.oneof === undefined ? single : oneofReader(type, field, single);
}

function oneofReader(type: MessageType<object>, field: Field, read: FieldReader): FieldReader {
  const others = type.fields
    .filter((other) => other.oneof === field.oneof && other !== field)
    .map((other) => other.name);
  return (message, value, context) => {
    if (others.some((other) => message[other] !== undefined && other > field.name)) {
      read({}, value, context);
      return;
    }
    read(message, value, context);
    if (message[field.name] === undefined) return;
    for (const other of others) if (message[other] !== undefined) delete message[other];
  };
}

function listReader(field: Field): FieldReader {
  const read = valueReader(field);
  const { name } = field;
  return (message, value, context) => {
    if (!Array.isArray(value)) {
      const item = read(value, context);
      if (item !== undefined) message[name] = [item];
      return;
    }
    const items: unknown[] = [];
    readElements(read, value, items, context);
    if (items.length > 0) message[name] = items;
  };
}

/** Appends the elements of `values` to `items`. Nested arrays are flattened, as in Mesos. */
function readElements(read: ValueReader, values: readonly unknown[], items: unknown[], context: JsonDecodeState): void {
  let index = 0;
  try {
    for (; index < values.length; index += 1) {
      const value = values[index];
      if (Array.isArray(value)) {
        descend(context);
        readElements(read, value, items, context);
        context.depth -= 1;
      } else if (value !== null) {
        const item = read(value, context);
        if (item !== undefined) items.push(item);
      }
    }
  } catch (error) {
    throw error instanceof WireDecodeError ? error.inside(`[${index}]`) : error;
  }
}

function descend(context: JsonDecodeState): void {
  context.depth += 1;
  if (context.depth > MAX_DEPTH) throw new WireDecodeError(`nested more than ${MAX_DEPTH} levels deep`);
}

function mapReader(field: Field): FieldReader {
  const read = valueReader(field);
  const { name } = field;
  const readKey = keyReader(field.key ?? 'string');
  return (message, value, context) => {
    if (typeof value !== 'object' || Array.isArray(value))
      throw new WireDecodeError(`expected an object, found ${kindOf(value)}`);
    // Use a null prototype so that __proto__ and constructor are ordinary keys.
    const map = Object.create(null) as Message;
    let isEmpty = true;
    for (const key of Object.keys(value as object)) {
      const raw = (value as Message)[key];
      if (raw === null) continue;
      const item = readEntry(read, key, raw, context);
      if (item === undefined) continue;
      map[readKey(key)] = item;
      isEmpty = false;
    }
    if (!isEmpty) message[name] = map;
  };
}

function readEntry(read: ValueReader, key: string, value: unknown, context: JsonDecodeState): unknown {
  try {
    if (Array.isArray(value)) throw new WireDecodeError('expected a single value, found an array');
    return read(value, context);
  } catch (error) {
    throw error instanceof WireDecodeError ? error.inside(`[${quotedExcerpt(key)}]`) : error;
  }
}

function keyReader(key: NonNullable<Field['key']>): (text: string) => string {
  if (key === 'string') return (text) => text;
  const read = SCALAR_READERS[key];
  return (text) => String(read(text, { depth: 0, incomplete: false }));
}

function valueReader(field: Field): ValueReader {
  if (field.kind === 'message') return getJsonDecoder(field.message);
  if (field.kind === 'scalar') return SCALAR_READERS[field.scalar];
  return enumReader(field.enum, field.label === 'required');
}

function enumReader(type: EnumType<string>, isRequired: boolean): ValueReader {
  return (value) => {
    if (typeof value !== 'string')
      throw new WireDecodeError(`expected the name of a ${type.fullName}, found ${kindOf(value)}`);
    if (type.numberOf.has(value)) return value;
    if (type.unknown !== undefined) return type.unknown;
    if (isRequired) throw new WireDecodeError(`${quotedExcerpt(value)} is not a ${type.fullName}`);
    return undefined;
  };
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return 'an array';
  if (value === null) return 'null';
  if (typeof value === 'object') return 'an object';
  return typeof value === 'bigint' ? 'a number' : `a ${typeof value}`;
}

/** Reads a number or a numeric string. */
function numeric(value: unknown): number | bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  if (typeof value !== 'string') throw new WireDecodeError(`expected a number, found ${kindOf(value)}`);
  const number = parseNumberText(value);
  if (number === undefined) throw new WireDecodeError(`expected a number, found ${quotedExcerpt(value)}`);
  return number;
}

function integerReader(bits: 32 | 64, isSigned: boolean): ValueReader {
  const low = isSigned ? -(2n ** BigInt(bits - 1)) : 0n;
  const high = (isSigned ? 2n ** BigInt(bits - 1) : 2n ** BigInt(bits)) - 1n;
  const safeLow = Math.max(Number(low), Number.MIN_SAFE_INTEGER);
  const safeHigh = Math.min(Number(high), Number.MAX_SAFE_INTEGER);
  const kind = `${isSigned ? 'a signed' : 'an unsigned'} ${bits}-bit integer`;
  return (value) => {
    const number = numeric(value);
    // Adding zero turns -0 into 0.
    const whole = typeof number === 'number' ? Math.trunc(number) + 0 : number;
    if (typeof whole === 'number' && whole >= safeLow && whole <= safeHigh) return whole;
    if (typeof whole === 'number' && !Number.isFinite(whole))
      throw new WireDecodeError(`expected ${kind}, found ${whole}`);
    const wide = BigInt(whole);
    if (wide < low || wide > high)
      throw new WireDecodeError(`${quotedExcerpt(String(value))} is out of range for ${kind}`);
    return canonicalInt64(wide);
  };
}

const floating: ValueReader = (value) => Number(numeric(value));

const NOT_BASE64 = /[^A-Za-z0-9+/\t-\r ]/;
/** Matches a character outside Latin-1. On a one-byte string, V8 fails the match without scanning. */
const NOT_LATIN1 = /[\u0100-\uffff]/;

/** Decodes base64 as Mesos does: it skips white space, stops at the first `=` and drops an incomplete last byte. */
function bytesOf(value: unknown): Uint8Array {
  if (typeof value !== 'string') throw new WireDecodeError(`expected base64 text, found ${kindOf(value)}`);
  const [digits = ''] = value.split('=', 1);
  const bytes = Buffer.from(digits, 'base64');
  if (!isPlainBase64(digits, bytes.length) && NOT_BASE64.test(digits)) throw new WireDecodeError('not valid base64');
  // Copy a short result, because a view would keep Node's whole buffer pool alive.
  return bytes.length === bytes.buffer.byteLength ? new Uint8Array(bytes.buffer) : new Uint8Array(bytes);
}

/**
 * Whether `digits` is standard base64, judged by the decoded length because a regular expression is slower. Node skips
 * invalid characters, which shortens the result. It accepts the URL alphabet and ignores the high byte of a character,
 * so those cases are checked separately.
 */
function isPlainBase64(digits: string, decodedBytes: number): boolean {
  if (Math.ceil((decodedBytes * 4) / 3) !== digits.length) return false;
  return !digits.includes('-') && !digits.includes('_') && !NOT_LATIN1.test(digits);
}

function boolOf(value: unknown): boolean {
  if (typeof value === 'boolean') return value;
  const word = typeof value === 'string' ? value.trim() : undefined;
  if (word === 'true' || word === 'false') return word === 'true';
  throw new WireDecodeError(
    `expected true or false, found ${typeof value === 'string' ? quotedExcerpt(value) : kindOf(value)}`,
  );
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') throw new WireDecodeError(`expected a string, found ${kindOf(value)}`);
  return value;
}

const SCALAR_READERS: Readonly<Record<ScalarName, ValueReader>> = {
  double: floating,
  float: (value) => Math.fround(Number(numeric(value))),
  int32: integerReader(32, true),
  uint32: integerReader(32, false),
  sint32: integerReader(32, true),
  int64: integerReader(64, true),
  uint64: integerReader(64, false),
  sint64: integerReader(64, true),
  bool: boolOf,
  string: textOf,
  bytes: bytesOf,
};
