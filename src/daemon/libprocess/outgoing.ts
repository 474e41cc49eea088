/** An encoded libprocess message, ready for `Link.send`. Pure. */
import { encodeProtobuf } from '../../wire/codec.js';
import type { MessageType } from '../../wire/schema.js';

export interface Outgoing {
  /** Full protobuf name, such as `mesos.internal.KillTaskMessage`. */
  readonly name: string;
  readonly body: Uint8Array;
}

export function outgoing<T extends object>(type: MessageType<T>, message: T): Outgoing {
  return { name: type.fullName, body: encodeProtobuf(type, message) };
}
