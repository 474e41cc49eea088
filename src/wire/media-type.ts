/**
 * Content negotiation, including its 400, 415 and 406 errors. Request types are compared exactly, and response types
 * have no parameters because clients compare them for equality (src/wire/proto/DESIGN.md#requests-and-answers). Like
 * Mesos, it prefers JSON whenever acceptable; the only q-value that matters is 0, which excludes a type.
 */
import { Rejection, reject } from '../base/rejection.js';

/** The wire encoding of a message. */
export type MessageFormat = 'json' | 'protobuf';

export const APPLICATION_JSON = 'application/json';
export const APPLICATION_PROTOBUF = 'application/x-protobuf';
export const APPLICATION_RECORDIO = 'application/recordio';

/** The exact Content-Type for each message format. */
export const CONTENT_TYPE_OF: Readonly<Record<MessageFormat, string>> = {
  json: APPLICATION_JSON,
  protobuf: APPLICATION_PROTOBUF,
};

/** A header value from Node. Repeated headers are comma-joined or an array. */
export type HeaderValue = string | readonly string[] | undefined;

/** The encoding and framing of a request body. */
export interface RequestMedia {
  readonly format: MessageFormat;
  /** Whether the body is a RecordIO stream of messages in `format`. */
  readonly isStream: boolean;
}

/** The negotiated response encoding. `messageContentType` is the Message-Content-Type header, if one is needed. */
export interface ResponseMedia {
  readonly format: MessageFormat;
  readonly contentType: string;
  readonly messageContentType: string | undefined;
}

/**
 * Returns the body format of a scheduler, executor, master or extension call. Rejects a missing Content-Type with 400
 * and an unsupported one with 415.
 */
export function parseContentType(contentType: HeaderValue): MessageFormat | Rejection {
  const type = single(contentType);
  if (type === undefined) return reject('malformed', "Expecting 'Content-Type' to be present");
  return (
    formatOf(type) ??
    reject('unsupported-media-type', `Expecting 'Content-Type' of ${APPLICATION_JSON} or ${APPLICATION_PROTOBUF}`)
  );
}

/**
 * Chooses the response format: JSON if acceptable, then protobuf, otherwise 406. A missing Accept header accepts
 * everything.
 */
export function negotiateFormat(accept: HeaderValue): MessageFormat | Rejection {
  return (
    acceptedFormat(accept) ??
    reject('not-acceptable', `Expecting 'Accept' to allow '${APPLICATION_PROTOBUF}' or '${APPLICATION_JSON}'`)
  );
}

/**
 * Like `parseContentType`, for agent calls, which may be RecordIO streams. A stream must have Message-Content-Type
 * (400), and other requests must not (415).
 */
export function parseAgentContentType(headers: {
  readonly contentType: HeaderValue;
  readonly messageContentType: HeaderValue;
}): RequestMedia | Rejection {
  const message = single(headers.messageContentType);
  if (single(headers.contentType) !== APPLICATION_RECORDIO) {
    const format = parseContentType(headers.contentType);
    if (format instanceof Rejection) return format;
    if (message === undefined) return { format, isStream: false };
    return reject('unsupported-media-type', "Not expecting 'Message-Content-Type' on a request that is not a stream");
  }
  if (message === undefined)
    return reject('malformed', "Expecting 'Message-Content-Type' to be present on a streaming request");
  const format = formatOf(message);
  if (format !== undefined) return { format, isStream: true };
  return reject(
    'unsupported-media-type',
    `Expecting 'Message-Content-Type' of ${APPLICATION_JSON} or ${APPLICATION_PROTOBUF}`,
  );
}

/**
 * Chooses the response type of an agent call, preferring JSON, then protobuf, then RecordIO. Message-Accept selects the
 * format within RecordIO and is otherwise rejected with 406. Streaming responses always use RecordIO framing
 * (docs/reference/protocol.md#agent-calls).
 */
export function negotiateAgentResponse(headers: {
  readonly accept: HeaderValue;
  readonly messageAccept: HeaderValue;
}): ResponseMedia | Rejection {
  const format = requestsRecordIo(headers) ? undefined : acceptedFormat(headers.accept);
  if (format !== undefined) {
    if (single(headers.messageAccept) === undefined) {
      return { format, contentType: CONTENT_TYPE_OF[format], messageContentType: undefined };
    }
    return reject('not-acceptable', "Not expecting 'Message-Accept' unless only a stream is accepted");
  }
  if (!isAccepted(headers.accept, APPLICATION_RECORDIO)) {
    const types = `${APPLICATION_JSON}, ${APPLICATION_PROTOBUF} or ${APPLICATION_RECORDIO}`;
    return reject('not-acceptable', `Expecting 'Accept' to allow ${types}`);
  }
  const message = acceptedFormat(headers.messageAccept);
  if (message === undefined) {
    return reject(
      'not-acceptable',
      `Expecting 'Message-Accept' to allow ${APPLICATION_JSON} or ${APPLICATION_PROTOBUF}`,
    );
  }
  return { format: message, contentType: APPLICATION_RECORDIO, messageContentType: CONTENT_TYPE_OF[message] };
}

/** Whether an Accept header allows `mediaType` (lower case, no parameters). The most specific range decides, as in HTTP. */
export function isAccepted(accept: HeaderValue, mediaType: string): boolean {
  const text = single(accept);
  if (text === undefined) return true;
  let best = 0;
  let isAllowed = false;
  for (const item of text.split(',')) {
    const [range = '', ...parameters] = item.split(';');
    const rank = specificity(range.trim().toLowerCase(), mediaType);
    if (rank === 0 || rank < best) continue;
    const allows = !parameters.some(isZeroQuality);
    isAllowed = rank === best ? isAllowed || allows : allows;
    best = rank;
  }
  return isAllowed;
}

/** Ranks a media range: 3 for an exact match, 2 for a subtype wildcard, 1 for a full wildcard, 0 for no match. */
function specificity(range: string, mediaType: string): number {
  if (range === mediaType) return 3;
  if (range === `${mediaType.slice(0, mediaType.indexOf('/'))}/*`) return 2;
  return range === '*/*' || range === '*' ? 1 : 0;
}

function isZeroQuality(parameter: string): boolean {
  return /^\s*q\s*=\s*0(?:\.0*)?\s*$/i.test(parameter);
}

/**
 * mesos-go lists both RecordIO and the message format in Accept. Together with Message-Accept, that can only mean
 * RecordIO.
 */
function requestsRecordIo({ accept, messageAccept }: { accept: HeaderValue; messageAccept: HeaderValue }): boolean {
  const ranges = (single(accept) ?? '').split(',').map((item) => item.split(';')[0]?.trim().toLowerCase());
  return single(messageAccept) !== undefined && ranges.includes(APPLICATION_RECORDIO);
}

function acceptedFormat(accept: HeaderValue): MessageFormat | undefined {
  if (isAccepted(accept, APPLICATION_JSON)) return 'json';
  return isAccepted(accept, APPLICATION_PROTOBUF) ? 'protobuf' : undefined;
}

function formatOf(contentType: string): MessageFormat | undefined {
  if (contentType === APPLICATION_JSON) return 'json';
  return contentType === APPLICATION_PROTOBUF ? 'protobuf' : undefined;
}

/** Joins a header into one string. A blank header is treated as absent. */
function single(value: HeaderValue): string | undefined {
  const text = typeof value === 'string' || value === undefined ? value : value.join(',');
  return text === undefined || text.trim() === '' ? undefined : text;
}
