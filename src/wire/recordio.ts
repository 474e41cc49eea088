/**
 * RecordIO framing: a decimal length, a newline and the payload. The encoder returns one buffer per record, because
 * clients expect one HTTP chunk each (docs/reference/protocol.md#event-streams). The decoder accepts any chunking in linear time
 * and buffers at most one partial record. Its memory grows with the received bytes, not the announced length. A
 * `Rejection` is permanent.
 */
import { type Rejection, reject } from '../base/rejection.js';

const NEWLINE = 0x0a;
const ZERO = 0x30;
/** Maximum number of digits in a record length, enough for any uint64. */
const MAX_LENGTH_DIGITS = 20;
const FIRST_ALLOCATION = 4096;
/**
 * The fraction of a record that must arrive before its full-size buffer is allocated. Growing in more steps would
 * discard more buffers, which triggers full garbage collections.
 */
const SHARE_FOR_WHOLE_BUFFER = 1 / 32;

/**
 * Frames `payload` as a RecordIO record, to be written as one chunk. It must not be empty, because Mesos clients reject
 * zero-length records. ASCII text is written much faster as `latin1`.
 */
export function encodeRecord(payload: Uint8Array | string, encoding: 'utf8' | 'latin1' = 'utf8'): Buffer {
  const size = typeof payload === 'string' ? Buffer.byteLength(payload, encoding) : payload.length;
  const line = `${size}\n`;
  const record = Buffer.allocUnsafe(line.length + size);
  record.write(line, 0, 'latin1');
  if (typeof payload === 'string') record.write(payload, line.length, size, encoding);
  else record.set(payload, line.length);
  return record;
}

export class RecordDecoder {
  readonly #maxRecordBytes: number;
  #failure: Rejection | undefined;
  #lengthDigits = 0;
  #length = 0;
  /** Payload length of the current record. Undefined while the length line is being read. */
  #wanted: number | undefined;
  #body: Buffer | undefined;
  #bodyBytes = 0;

  /** `maxRecordBytes` limits the size of a single record. */
  constructor(options: { maxRecordBytes: number }) {
    this.#maxRecordBytes = options.maxRecordBytes;
  }

  /** Number of bytes buffered for the incomplete record, including its length line. */
  get pendingBytes(): number {
    return this.#lengthDigits + this.#bodyBytes + (this.#wanted === undefined ? 0 : 1);
  }

  /** Number of bytes that the incomplete record still needs, or 0 if its length is unknown. */
  get missingBytes(): number {
    return (this.#wanted ?? 0) - this.#bodyBytes;
  }

  /**
   * Consumes `chunk` and returns the completed records in order. They may be views into `chunk`, so decode them before
   * reusing it. A Rejection is unrecoverable, and every later call returns it again.
   */
  push(chunk: Uint8Array): readonly Buffer[] | Rejection {
    if (this.#failure !== undefined) return this.#failure;
    const bytes = Buffer.isBuffer(chunk) ? chunk : Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    const records: Buffer[] = [];
    let at = 0;
    while (at < bytes.length) {
      at = this.#wanted === undefined ? this.#readLength(bytes, at) : this.#readBody(bytes, at, this.#wanted, records);
      if (this.#failure !== undefined) return this.#failure;
    }
    return records;
  }

  #readLength(bytes: Buffer, from: number): number {
    let at = from;
    for (; at < bytes.length; at += 1) {
      const byte = bytes[at] as number;
      if (byte === NEWLINE) {
        this.#startBody();
        return at + 1;
      }
      const digit = byte - ZERO;
      if (digit < 0 || digit > 9) this.#fail('malformed', 'record length is not a decimal number');
      else if (this.#lengthDigits === MAX_LENGTH_DIGITS) this.#fail('malformed', 'record length has too many digits');
      else {
        this.#length = this.#length * 10 + digit;
        this.#lengthDigits += 1;
      }
      if (this.#failure !== undefined) return at;
    }
    return at;
  }

  #startBody(): void {
    if (this.#lengthDigits === 0) this.#fail('malformed', 'record length is missing');
    else if (this.#length === 0) this.#fail('malformed', 'record length is zero');
    else if (this.#length > this.#maxRecordBytes) {
      this.#fail('too-large', `record of ${this.#length} bytes exceeds the limit of ${this.#maxRecordBytes} bytes`);
    } else this.#wanted = this.#length;
  }

  #readBody(bytes: Buffer, from: number, wanted: number, records: Buffer[]): number {
    const missing = wanted - this.#bodyBytes;
    const to = Math.min(bytes.length, from + missing);
    if (this.#bodyBytes === 0 && to - from === wanted) {
      records.push(bytes.subarray(from, to));
      this.#startLength();
      return to;
    }
    const body = this.#bodyOf(this.#bodyBytes + to - from, wanted);
    bytes.copy(body, this.#bodyBytes, from, to);
    this.#bodyBytes += to - from;
    if (this.#bodyBytes === wanted) {
      records.push(body.subarray(0, wanted));
      this.#startLength();
    }
    return to;
  }

  /** Grows the body buffer by doubling, up to the record's size, so that tiny chunks still take linear time. */
  #bodyOf(needed: number, wanted: number): Buffer {
    const held = this.#body;
    if (held !== undefined && held.length >= needed) return held;
    const doubled = Math.max(needed, FIRST_ALLOCATION, (held?.length ?? 0) * 2);
    const grown = Buffer.allocUnsafeSlow(
      needed >= wanted * SHARE_FOR_WHOLE_BUFFER ? wanted : Math.min(wanted, doubled),
    );
    if (held !== undefined) held.copy(grown, 0, 0, this.#bodyBytes);
    this.#body = grown;
    return grown;
  }

  #startLength(): void {
    this.#wanted = undefined;
    this.#length = 0;
    this.#lengthDigits = 0;
    this.#body = undefined;
    this.#bodyBytes = 0;
  }

  #fail(code: 'malformed' | 'too-large', message: string): void {
    this.#failure = reject(code, `Failed to decode RecordIO: ${message}`);
    this.#body = undefined;
  }
}
