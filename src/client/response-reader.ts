/**
 * Parses the HTTP responses of one connection. Almost every response to a scheduler is an identical 202 without a body,
 * so the last bodyless response is cached and matching bytes are not parsed again.
 */
import { HTTPParser } from 'http-parser-js';

export interface ParsedResponse {
  readonly status: number;
  readonly text: string;
  /** True if the server closes the connection after this response and ignores later pipelined calls. */
  readonly isLast: boolean;
  /** The Location header of a 307. */
  readonly location?: string | undefined;
}

const END_OF_HEAD = Buffer.from('\r\n\r\n');
/** Maximum body size that is retained. Only error responses have a body. */
const MAX_TEXT_BYTES = 64 * 1024;

/** The parser lists header names and values alternately. */
function isLocationName(field: string, index: number): boolean {
  return index % 2 === 0 && field.toLowerCase() === 'location';
}

export class HttpResponseReader {
  readonly #parser = new HTTPParser('RESPONSE');
  readonly #onResponse: (response: ParsedResponse) => void;
  #cached: { readonly bytes: Buffer; readonly response: ParsedResponse } | undefined;
  /** True if the next byte is known to start a response. */
  #isAtStart = true;
  /** The response that the parser has just completed, if it had no body. */
  #bodyless: ParsedResponse | undefined;
  #heads = 0;

  constructor(onResponse: (response: ParsedResponse) => void) {
    this.#onResponse = onResponse;
    let head: Omit<ParsedResponse, 'text'> = { status: 0, isLast: false };
    let bytes = 0;
    let text: Buffer[] = [];
    this.#parser[HTTPParser.kOnHeadersComplete] = ({ headers, statusCode, shouldKeepAlive }) => {
      [head, bytes, text] = [{ status: statusCode, isLast: !shouldKeepAlive }, 0, []];
      if (statusCode === 307) head = { ...head, location: headers[headers.findIndex(isLocationName) + 1] };
      this.#bodyless = undefined;
      this.#heads += 1;
    };
    this.#parser[HTTPParser.kOnBody] = (chunk, offset, length) => {
      bytes += length;
      if (bytes <= MAX_TEXT_BYTES) text.push(Buffer.from(chunk.subarray(offset, offset + length)));
    };
    this.#parser[HTTPParser.kOnMessageComplete] = () => {
      if (head.status < 200) return;
      const response = { ...head, text: Buffer.concat(text).toString('utf8') };
      if (bytes === 0) this.#bodyless = response;
      onResponse(response);
    };
  }

  /** Parses a chunk. Returns an error if it is not valid HTTP. */
  push(chunk: Buffer): Error | undefined {
    for (let at = 0; at < chunk.length;) {
      const cached = this.#isAtStart ? this.#cached : undefined;
      if (cached?.bytes.compare(chunk, at, Math.min(at + cached.bytes.length, chunk.length)) === 0) {
        at += cached.bytes.length;
        this.#onResponse(cached.response);
        continue;
      }
      const found = chunk.indexOf(END_OF_HEAD, at);
      const end = found < 0 ? chunk.length : found + END_OF_HEAD.length;
      const error = this.#parse(chunk.subarray(at, end), found >= 0);
      if (error !== undefined) return error;
      at = end;
    }
    return undefined;
  }

  /**
   * The parser does not report where a response ends, so this relies on a bodyless response ending with an empty line.
   */
  #parse(segment: Buffer, endsWithEmptyLine: boolean): Error | undefined {
    this.#bodyless = undefined;
    this.#heads = 0;
    const result = this.#parser.execute(segment);
    if (result instanceof Error) return result;
    const response = endsWithEmptyLine ? this.#bodyless : undefined;
    if (response !== undefined && this.#isAtStart && this.#heads === 1)
      this.#cached = { bytes: Buffer.from(segment), response };
    this.#isAtStart = response !== undefined;
    return undefined;
  }
}
