import { expect, it } from 'vitest';
import { ExtendedCall } from '../../../src/wire/acknowledgement-batches.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import { Call } from '../../../src/wire/gen/scheduler.js';
import { validateSchedulerCall } from '../../../src/wire/validation/scheduler-call.js';

const acknowledge = { agent_id: { value: 'a' }, task_id: { value: 't' }, uuid: new Uint8Array(16) };
const single = { type: 'ACKNOWLEDGE', framework_id: { value: 'f' }, acknowledge } as const;
const batchOf = (length: number, uuid = acknowledge.uuid) => ({
  ...single,
  more_acknowledgements: Array.from({ length }, () => ({ ...acknowledge, uuid })),
});

it('encodes a batch as a call of Mesos with one more field', () => {
  const bytes = encodeProtobuf(ExtendedCall, batchOf(2));
  expect(decodeProtobuf(ExtendedCall, bytes)).toEqual(batchOf(2));
  expect(decodeProtobuf(Call, bytes)).toEqual(single);
});

it('rejects a batch that is too long or has a malformed UUID', () => {
  expect(validateSchedulerCall(batchOf(100))).toBeUndefined();
  expect(validateSchedulerCall(batchOf(101))?.message).toContain('at most 100');
  expect(validateSchedulerCall(batchOf(1, new Uint8Array(4)))?.message).toContain("'more_acknowledgements.uuid'");
});
