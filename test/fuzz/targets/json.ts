/**
 * Compares both JSON parsers with `JSON.parse`: they must accept the same texts and return the same values. A message
 * that is decoded from the text must survive a round trip, and be encodable as protobuf.
 */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { isRejection } from '../../../src/base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import { decodeJson, encodeJson, tryParseHandwrittenJson, tryParseJson } from '../../../src/wire/json/json.js';
import type { FuzzTarget } from '../fuzz-target.js';
import { parseTypedInput, typedSeeds } from './typed-input.js';

/** The limits of src/wire/json/json-parse.ts. */
const MAX_DEPTH = 200;
const MAX_EXACT_DIGITS = 40;

const INVALID = Symbol('invalid');
const STRING_OR_WORD = /"(?:[^"\\]|\\.)*"|-?Infinity|NaN/gs;
const NAN_LITERAL = '0.0e-0070605040302010';
/** Standard literals for the bare words that Mesos writes. */
const LITERALS = new Map(Object.entries({ Infinity: ' 1e999 ', '-Infinity': ' -1e999 ', NaN: ` ${NAN_LITERAL} ` }));

/** `JSON.parse` with our two extensions: bare Infinity and NaN, and exact large integers. */
function parseReference(text: string): unknown {
  const standard = text.replace(STRING_OR_WORD, (token) => LITERALS.get(token) ?? token);
  try {
    return JSON.parse(standard, (_key, value, { source = '' }: { source?: string } = {}) => {
      if (source === NAN_LITERAL) return Number.NaN;
      const isLarge = /^-?\d+$/.test(source) && !Number.isSafeInteger(value) && source.length <= MAX_EXACT_DIGITS;
      return isLarge ? BigInt(source) : value;
    });
  } catch {
    return INVALID;
  }
}

function isTooDeep(text: string): boolean {
  let depth = 0;
  const brackets = text.replace(STRING_OR_WORD, '').match(/[[\]{}]/g) ?? [];
  return brackets.some((bracket) => ('[{'.includes(bracket) ? ++depth : --depth) > MAX_DEPTH);
}

function check(input: Buffer): void {
  const { type, payload = input } = parseTypedInput(input) ?? {};
  const text = payload.toString();
  const results = [tryParseJson(text), tryParseHandwrittenJson(text, () => undefined)];
  if (!isTooDeep(text)) {
    const expected = parseReference(text);
    const skipPrototype = true;
    for (const result of results)
      assert(
        isDeepStrictEqual(isRejection(result) ? INVALID : result, expected, skipPrototype),
        'JSON.parse disagrees',
      );
  }
  if (type === undefined) return;
  const message = decodeJson(type, text);
  if (isRejection(message)) return;
  const encoded = encodeJson(type, message);
  assert.match(encoded, /^[ -~]+$/);
  assert.equal(encodeJson(type, decodeJson(type, encoded) as typeof message), encoded);
  assert(!isRejection(decodeProtobuf(type, encodeProtobuf(type, message))), 'the message is not valid as protobuf');
}

export const target: FuzzTarget = {
  sources: ['wire/json/json-parse', 'wire/json/json-decode', 'wire/json/json.js', 'wire/required'],
  dictionary: [
    ...['null', 'true', 'false', 'Infinity', 'NaN', '[]', '{}', '[[', ']]', '"a":', '"__proto__":', '"1"', '"true"'],
    ...['\\"', '\\\\', '\\ud800', '\\u0000', '-0', '0.5e999', '9007199254740993', '18446744073709551616'],
  ],
  seeds: () => [
    ...typedSeeds((type, message) => Buffer.from(encodeJson(type, message))),
    ...['[1, -2.5e3, "a\\n", {"b": null}]', '{"a": 12345678901234567890, "a": NaN}'].map((text) => Buffer.from(text)),
  ],
  check,
};
