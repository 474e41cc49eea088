/**
 * Compiles a message table into an encoder of Mesos JSON, once per type. It concatenates strings without an
 * intermediate tree and implements the output rules of src/wire/proto/DESIGN.md#json: proto field names, explicit
 * defaults of non-deprecated fields, whole doubles as 15.0, bare Infinity and NaN, unquoted 64-bit integers, base64,
 * enum names, and no empty lists or maps (but see json/json-state-fields.ts).
 *
 * The output is one line of ASCII, for clients that read lines or count characters instead of bytes.
 */
import { assertPresent } from '../../base/assert.js';
import { getOrInsert } from '../../base/get-or-insert.js';
import { throwMissingRequired, throwUnknownEnumValue } from '../required.js';
import type { Field, MessageType, ScalarName } from '../schema.js';
import { adaptFieldForJson, isWrittenWhenEmpty } from './json-state-fields.js';

type PlainMessage = Readonly<Record<string, unknown>>;
type ValueWriter = (value: unknown) => string;

interface Slot {
  readonly name: string;
  /** The prefix `{"name":`, used when this field is written first. */
  readonly first: string;
  /** `,"name":`, when the field follows another. */
  readonly next: string;
  readonly write: ValueWriter;
  readonly required: boolean;
  readonly isEmpty: ((value: unknown) => boolean) | undefined;
  /** JSON to write when the field is unset. If undefined, the field is omitted. */
  readonly unset: string | undefined;
}

const encoders = new WeakMap<object, ValueWriter>();

/** Returns the JSON encoder of `type`, compiled on first use and cached. */
export function getJsonEncoder(type: MessageType<object>): ValueWriter {
  return getOrInsert(encoders, type, () => compile(type));
}

/** Encodes one field with a leading comma. Returns '' if the field is omitted. */
export function writeJsonField(type: MessageType<object>, name: string, value: unknown): string {
  const slot = slotOf(type, assertPresent(type.byName.get(name), 'the message type has no field with this name'));
  if (value === undefined) return slot.unset === undefined ? '' : slot.next + slot.unset;
  return slot.isEmpty?.(value) === true ? '' : slot.next + slot.write(value);
}

function compile(type: MessageType<object>): ValueWriter {
  // Resolved lazily, because types can be recursive.
  let slots: readonly Slot[] | undefined;
  return (value) => {
    slots ??= type.fields.map((field) => slotOf(type, field));
    const message = value as PlainMessage;
    let text = '';
    for (let index = 0; index < slots.length; index += 1) {
      const slot = slots[index] as Slot;
      const item = message[slot.name];
      if (item === undefined) {
        if (slot.required) return throwMissingRequired(type, slot.name);
        if (slot.unset !== undefined) text += (text === '' ? slot.first : slot.next) + slot.unset;
      } else if (slot.isEmpty === undefined || !slot.isEmpty(item)) {
        text += (text === '' ? slot.first : slot.next) + slot.write(item);
      }
    }
    return text === '' ? '{}' : `${text}}`;
  };
}

function slotOf(type: MessageType<object>, field: Field): Slot {
  const single = valueWriter(adaptFieldForJson(type, field));
  const isList = field.label === 'repeated';
  const keepsEmpty = isList && isWrittenWhenEmpty(type, field.name);
  const hasDefault = field.label === 'optional' && field.default !== undefined && field.deprecated !== true;
  return {
    name: field.name,
    first: `{"${field.name}":`,
    next: `,"${field.name}":`,
    write: isList ? listWriter(single) : field.label === 'map' ? mapWriter(single) : single,
    required: field.label === 'required',
    isEmpty: isList && !keepsEmpty ? isEmptyList : field.label === 'map' ? isEmptyMap : undefined,
    unset: hasDefault ? single(field.default) : keepsEmpty ? '[]' : undefined,
  };
}

const isEmptyList = (value: unknown): boolean => (value as readonly unknown[]).length === 0;

function isEmptyMap(value: unknown): boolean {
  for (const key in value as object) if ((value as PlainMessage)[key] !== undefined) return false;
  return true;
}

function listWriter(single: ValueWriter): ValueWriter {
  return (value) => {
    const items = value as readonly unknown[];
    if (items.length === 0) return '[]';
    let text = `[${single(items[0])}`;
    for (let index = 1; index < items.length; index += 1) text += `,${single(items[index])}`;
    return `${text}]`;
  };
}

function mapWriter(single: ValueWriter): ValueWriter {
  return (value) => {
    const entries = Object.entries(value as PlainMessage).filter((entry) => entry[1] !== undefined);
    return `{${entries.map(([key, item]) => `${quoteJson(key)}:${single(item)}`).join(',')}}`;
  };
}

function valueWriter(field: Field): ValueWriter {
  if (field.kind === 'message') return getJsonEncoder(field.message);
  if (field.kind === 'scalar') return SCALAR_WRITERS[field.scalar];
  const texts = new Map([...field.enum.numberOf.keys()].map((name) => [name, `"${name}"`]));
  return (value) => {
    const text = texts.get(value as string);
    return text === undefined ? throwUnknownEnumValue(field.enum, value) : text;
  };
}

// String interpolation is exact here: numbers are safe integers, and bigints print all their digits.
const integer: ValueWriter = (value) => `${value as number | bigint}`;

const SCALAR_WRITERS: Readonly<Record<ScalarName, ValueWriter>> = {
  double: (value) => formatDouble(value as number),
  float: (value) => formatDouble(value as number),
  int32: integer,
  uint32: integer,
  sint32: integer,
  int64: integer,
  uint64: integer,
  sint64: integer,
  bool: (value) => (value === true ? 'true' : 'false'),
  string: (value) => quoteJson(value as string),
  bytes: (value) => {
    const bytes = value as Uint8Array;
    return `"${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64')}"`;
  },
};

/**
 * Formats a double as Mesos does: `15.0` for whole numbers, `1e21` without a plus sign, and bare `Infinity`,
 * `-Infinity` and `NaN`. The legacy endpoints use it too.
 */
export function formatDouble(value: number): string {
  if (Object.is(value | 0, value)) return `${value}.0`;
  if (Number.isInteger(value)) {
    const text = Object.is(value, -0) ? '-0' : `${value}`;
    return text.includes('e') ? text.replace('+', '') : `${text}.0`;
  }
  return `${value}`;
}

const NEEDS_ESCAPE = /[^\x20-\x7e]|["\\]/;
const NOT_ASCII = /[\u007f-\uffff]/g;

/** Quotes `text` as a JSON string, escaping non-ASCII characters as \uXXXX. */
export function quoteJson(text: string): string {
  if (!NEEDS_ESCAPE.test(text)) return `"${text}"`;
  return JSON.stringify(text).replace(NOT_ASCII, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
