import { expect, it } from 'vitest';
import { ExtendedCall, fitsAcceptBatch } from '../../../src/wire/call-batches.js';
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

it.for([
  [2_000, true],
  [2_001, false],
] as const)('agrees with the sender on whether %i more accepts fit', ([length, fits]) => {
  const more_accepts = Array.from({ length }, () => ({}));
  const error = validateSchedulerCall({ type: 'ACCEPT', framework_id: { value: 'f' }, accept: {}, more_accepts });
  expect([error === undefined, fitsAcceptBatch([{}, ...more_accepts])]).toEqual([fits, fits]);
});
