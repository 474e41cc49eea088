import { expect, it } from 'vitest';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import { TaskID } from '../../../src/wire/gen/mesos.js';

it('encodes and decodes repeated texts of every cached length that differ in one character', () => {
  const wrong: string[] = [];
  for (let length = 1; length <= 100; length++)
    for (let at = 0; at < length; at++)
      for (const char of ['\0', 'b', 'b', 'é', 'é', 'b']) {
        const value = `${'a'.repeat(at)}${char}`.padEnd(length, 'a');
        const bytes = Buffer.from([10, Buffer.byteLength(value), ...Buffer.from(value)]);
        const decoded = decodeProtobuf(TaskID, bytes) as TaskID;
        if (decoded.value !== value || !bytes.equals(encodeProtobuf(TaskID, { value }))) wrong.push(value);
      }
  expect(wrong.slice(0, 3)).toEqual([]);
});
