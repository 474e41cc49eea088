/**
 * Splits the input of a fast-path connection into simple requests (src/http/fast-path/simple-head.ts), and stops before the first other
 * request.
 *
 * Invariant: however the input is split, the buffer is at most twice the pending data, and only short request heads are
 * scanned repeatedly.
 */
import { type FastPathRule, mayBecomeSimpleHead, parseSimpleHead, type SimpleRequestHead } from './simple-head.js';

export interface FastPathReaderOptions {
  readonly rule: FastPathRule;
  readonly maxHeadBytes: number;
  readonly maxBodyBytes: number;
}

/** What the buffered bytes start with. `other` is a request that the fast path cannot handle. */
export type BufferedInputKind = 'nothing' | 'part-of-head' | 'part-of-body' | 'other';

/** `body` is a view of the input buffer. `size` is the length of head and body in bytes. */
type OnRequest = (head: SimpleRequestHead, body: Buffer, size: number) => void;

const CR = 0x0d;
const LF = 0x0a;
const EMPTY_BUFFER = Buffer.alloc(0);
const END_OF_HEAD = Buffer.from('\r\n\r\n');
/** Size of the parsed head cache. A client's heads differ only in Content-Length. */
const KNOWN_HEADS = 8;

export class FastPathReader {
  readonly #options: FastPathReaderOptions;
  /** Parsed heads, keyed by their text. */
  readonly #heads = new Map<string, SimpleRequestHead>();
  /**
   * Buffer of pending bytes. A list of chunks would cost hundreds of bytes each, or retain their large parent buffers.
   */
  #buffer = EMPTY_BUFFER;
  #bufferedBytes = 0;
  /** Total size of the request whose body is incomplete. */
  #wantedBytes = 0;
  #buffered: BufferedInputKind = 'nothing';

  constructor(options: FastPathReaderOptions) {
    this.#options = options;
  }

  get buffered(): BufferedInputKind {
    return this.#buffered;
  }

  /** The buffered bytes plus the outstanding part of the current body. */
  get neededBytes(): number {
    return Math.max(this.#bufferedBytes, this.#wantedBytes);
  }

  /** The outstanding part of the current body. */
  get missingBytes(): number {
    return this.neededBytes - this.#bufferedBytes;
  }

  push(chunk: Buffer, onRequest: OnRequest): void {
    if (this.#buffered === 'nothing') {
      this.#parse(chunk, onRequest);
      return;
    }
    this.#hold(chunk, this.#buffered);
    if (this.#buffered !== 'other' && this.#bufferedBytes >= this.#wantedBytes)
      this.#parse(this.takeBuffered(), onRequest);
  }

  /** Removes and returns everything received since the last complete request. */
  takeBuffered(): Buffer {
    const bytes = this.#buffer.subarray(0, this.#bufferedBytes);
    this.#buffer = EMPTY_BUFFER;
    this.#bufferedBytes = 0;
    this.#wantedBytes = 0;
    this.#buffered = 'nothing';
    return bytes;
  }

  #parse(bytes: Buffer, onRequest: OnRequest): void {
    let at = 0;
    while (at < bytes.length) {
      // Skip the empty line that some clients send after a body (RFC 9112, section 2.2). On its own, it would make
      // Node's parser send a spurious 408.
      if (bytes[at] === CR && bytes[at + 1] === LF) {
        at += 2;
        continue;
      }
      const end = bytes.indexOf(END_OF_HEAD, at);
      const head = end < 0 ? undefined : this.#headOf(bytes, at, end);
      if (head === undefined) {
        this.#hold(bytes.subarray(at), end < 0 && this.#mayComplete(bytes, at) ? 'part-of-head' : 'other');
        return;
      }
      const from = end + END_OF_HEAD.length;
      const to = from + head.bodyBytes;
      if (to > bytes.length) {
        this.#wantedBytes = to - at;
        this.#hold(bytes.subarray(at), 'part-of-body');
        return;
      }
      onRequest(head, bytes.subarray(from, to), to - at);
      at = to;
    }
  }

  #hold(bytes: Buffer, buffered: BufferedInputKind): void {
    const size = this.#bufferedBytes + bytes.length;
    if (size > this.#buffer.length) {
      // Grow gradually, because announcing a large body costs the client nothing.
      const grown = Buffer.allocUnsafe(Math.max(size, Math.min(2 * size, this.#wantedBytes)));
      this.#buffer.copy(grown, 0, 0, this.#bufferedBytes);
      this.#buffer = grown;
    }
    bytes.copy(this.#buffer, this.#bufferedBytes);
    this.#bufferedBytes = size;
    this.#buffered = buffered;
  }

  #mayComplete(bytes: Buffer, at: number): boolean {
    const { maxHeadBytes, rule } = this.#options;
    return bytes.length - at <= maxHeadBytes && mayBecomeSimpleHead(bytes.toString('latin1', at), rule);
  }

  #headOf(bytes: Buffer, at: number, end: number): SimpleRequestHead | undefined {
    const { maxBodyBytes, maxHeadBytes, rule } = this.#options;
    if (end - at > maxHeadBytes) return undefined;
    const text = bytes.toString('latin1', at, end);
    const known = this.#heads.get(text);
    if (known !== undefined) return known;
    const head = parseSimpleHead(text, rule);
    if (head === undefined || head.bodyBytes > maxBodyBytes) return undefined;
    if (this.#heads.size === KNOWN_HEADS) this.#heads.clear();
    this.#heads.set(text, head);
    return head;
  }
}
