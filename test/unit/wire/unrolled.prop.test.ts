// The generated, unrolled codecs must produce the same bytes, messages and errors as the table-driven codec.
import { deepStrictEqual } from 'node:assert';
import { describe, expect, it } from 'vitest';
import { decodeProtobuf, encodeProtobuf, encodeProtobufRecord } from '../../../src/wire/codec.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { messageType } from '../../../src/wire/schema.js';
import { type AnyMessageType, MESSAGE_TYPES } from './all-types.js';
import { Dice, randomMessage } from './random-message.js';

const UNROLLED = MESSAGE_TYPES.filter((type) => type.unrolled !== undefined);
const ROUNDS = 60;

describe.each(UNROLLED.map((type) => [type.fullName, type] as const))('%s, unrolled', (_, type) => {
  const table: AnyMessageType = messageType(type.fullName, () => type.fields);
  const dice = new Dice(Number(process.env.MESOCTL_SEED));
  const messages = Array.from({ length: ROUNDS }, () => randomMessage(type, dice));

  it('encodes like the table-driven codec, also as a RecordIO record', () => {
    for (const message of messages) {
      const bytes = encodeProtobuf(table, message);
      expect(Buffer.compare(encodeProtobuf(type, message), bytes)).toBe(0);
      expect(Buffer.compare(encodeProtobufRecord(type, message), encodeRecord(bytes))).toBe(0);
    }
  });

  it('decodes valid, concatenated, truncated and corrupted input like the table-driven codec', () => {
    let before: Uint8Array = new Uint8Array(0);
    for (const message of messages) {
      const whole = encodeProtobuf(table, message);
      const at = dice.roll(whole.length + 1);
      const wrong = whole.map((byte, index) => (index === at ? dice.roll(256) : byte));
      // Use Node's assertion, because Vitest mistakes a map key named `constructor` for the object's type.
      for (const bytes of [whole, Buffer.concat([before, whole]), whole.subarray(0, at), wrong])
        deepStrictEqual(decodeProtobuf(type, bytes), decodeProtobuf(table, bytes));
      before = whole;
    }
  });

  it('names a required field that is not set', () => {
    for (const { name } of type.fields.filter(({ label }) => label === 'required'))
      expect(() => encodeProtobuf(type, { ...messages[0], [name]: undefined })).toThrow(`required field ${name} is`);
  });
});
