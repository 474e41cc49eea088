/** Inputs of the codec targets: the full name of a message type, a newline and the payload. */
import { type AnyMessageType, MESSAGE_TYPES } from '../../unit/wire/all-types.js';
import { Dice, randomMessage } from '../../unit/wire/random-message.js';

const TYPES_BY_NAME = new Map(MESSAGE_TYPES.map((type) => [type.fullName, type]));

/** The messages of the public APIs, and the types with generated loops, maps or oneofs. */
const SEED_TYPES = MESSAGE_TYPES.filter(
  ({ fields, fullName, unrolled }) =>
    /^mesos\.v1\.\w+\.(Call|Event)$/.test(fullName) ||
    unrolled !== undefined ||
    fields.some(({ label, oneof }) => label === 'map' || oneof !== undefined),
);

export function parseTypedInput(input: Buffer): { type: AnyMessageType; payload: Buffer } | undefined {
  const end = input.indexOf('\n');
  const type = TYPES_BY_NAME.get(input.toString('latin1', 0, end));
  return type && { type, payload: input.subarray(end + 1) };
}

export function typedSeeds(encode: (type: AnyMessageType, message: Record<string, unknown>) => Uint8Array): Buffer[] {
  return SEED_TYPES.map((type, index) =>
    Buffer.concat([
      Buffer.from(`${type.fullName}\n`),
      encode(type, randomMessage(type, new Dice(index), { maxDepth: 2 })),
    ]),
  );
}
