/** Writes the messages of the v1 APIs, the same for both daemons. See src/wire/proto/DESIGN.md#requests-and-answers. */
import type { Exchange } from '../../http/exchange.js';
import { encodeProtobufRecord } from '../../wire/codec.js';
import { encodeJson } from '../../wire/json/json.js';
import { CONTENT_TYPE_OF, type MessageFormat } from '../../wire/media-type.js';
import { encodeMessage } from '../../wire/message-body.js';
import { encodeRecord } from '../../wire/recordio.js';
import type { MessageType } from '../../wire/schema.js';

/** Responds with status 200 and one encoded message. */
export function sendMessage<T extends object>(
  exchange: Exchange,
  format: MessageFormat,
  type: MessageType<T>,
  message: T,
): void {
  const encoded = encodeMessage(format, type, message);
  // The JSON is pure ASCII, so `latin1` yields the same bytes as UTF-8, without the cost of measuring and converting.
  const body =
    typeof encoded === 'string'
      ? Buffer.from(encoded, 'latin1')
      : Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  exchange.send({ status: 200, contentType: CONTENT_TYPE_OF[format], body });
}

/** Encodes one event as a RecordIO record for `StreamWriter.write`. */
export function encodeRecordIoEvent<T extends object>(format: MessageFormat, type: MessageType<T>, event: T): Buffer {
  return format === 'json' ? encodeRecord(encodeJson(type, event), 'latin1') : encodeProtobufRecord(type, event);
}
