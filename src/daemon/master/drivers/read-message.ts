/** Decodes driver messages like v1 calls: large bodies in a worker thread, preserving the order per connection. */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { CallDecoder } from '../../../http/large/call-decoder.js';
import * as internal from '../../../wire/gen/internal.js';
import type { MessageType } from '../../../wire/schema.js';
import type { Incoming } from '../../libprocess/post-office.js';
import { CALL, READINGS, type Said, subscription } from './from-driver.js';

/** Decodes and translates a message. `then` runs synchronously unless a large body has to be decoded first. */
export function readMessage(decoder: CallDecoder, message: Incoming, then: (said: Said | Rejection) => void): void {
  const decode = <T extends object>(type: MessageType<T>, take: (decoded: T | Rejection) => void) => {
    const decoded = decoder.decode(message.connection, 'protobuf', type, message.body);
    if (decoded instanceof Promise) void decoded.then(take);
    else take(decoded);
  };
  const reading = READINGS.get(message.name);
  if (reading === undefined) {
    then(reject('unimplemented', 'no scheduler driver sends that to a master'));
    return;
  }
  decode(reading.type, (decoded) => {
    const said = isRejection(decoded) ? decoded : reading.meaning(decoded);
    const maySubscribe = isRejection(said) || (said.kind === 'call' && said.call.type === 'SUBSCRIBE');
    if (message.name !== CALL || !maySubscribe) then(said);
    // The v0 SUBSCRIBE uses different field numbers than v1.
    else
      decode(internal.SubscribeCall, (call) => {
        if (isRejection(call)) then(call);
        else then(call.type === 'SUBSCRIBE' ? subscription(call) : said);
      });
  });
}
