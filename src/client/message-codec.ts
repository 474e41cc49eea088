/** Decodes API responses from JSON or protobuf. The two formats are equivalent. */
import type { Rejection } from '../base/rejection.js';
import { decodeProtobuf } from '../wire/codec.js';
import { decodeJson } from '../wire/json/json.js';
import { CONTENT_TYPE_OF, type MessageFormat } from '../wire/media-type.js';
import type { MessageType } from '../wire/schema.js';

export type { MessageFormat } from '../wire/media-type.js';

export function decodeMessage<T extends object>(
  type: MessageType<T>,
  bytes: Buffer,
  format: MessageFormat,
): T | Rejection {
  return format === 'json' ? decodeJson(type, bytes.toString('utf8')) : decodeProtobuf(type, bytes);
}

/** Returns the Content-Type and Accept headers for a call in `format`. */
export function mediaHeaders(format: MessageFormat): Readonly<Record<string, string>> {
  return { 'Content-Type': CONTENT_TYPE_OF[format], Accept: CONTENT_TYPE_OF[format] };
}
