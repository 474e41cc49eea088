/**
 * Streaming parser for large JSON objects. The elements of selected arrays are passed to a handler one at a time, or
 * skipped, so they are never all in memory. The remainder is returned at the end with those arrays empty. Throws
 * SyntaxError.
 */
import { isRejection } from '../../../base/rejection.js';
import { tryParseJson } from '../../../wire/json/json.js';

/**
 * Element handlers by array path without indexes, such as `frameworks.tasks`. An undefined handler skips the elements.
 */
export type StreamedArrayHandlers = Readonly<
  Record<string, ((item: Readonly<Record<string, unknown>>) => void) | undefined>
>;

const [QUOTE, BACKSLASH] = [0x22, 0x5c];
const [LIST, END_OF_LIST, OBJECT, END_OF_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
/** Size limit for one element, and for the remainder. No real master exceeds it. */
const MAX_PART_BYTES = 64 * 1024 ** 2;

interface Level {
  readonly isList: boolean;
  readonly path: string;
}

export class StreamingJsonParser {
  readonly #lists: StreamedArrayHandlers;
  readonly #levels: Level[] = [];
  /** The document without the streamed elements. */
  #rest = Buffer.allocUnsafe(64 * 1024);
  #restSize = 0;
  #isInText = false;
  #isEscaped = false;
  /** Offsets of the most recent string in `#rest`. */
  #textStart = 0;
  #textEnd = 0;
  /** Path of the array that is currently being streamed. */
  #streamedPath: string | undefined;
  /** Nesting depth within the current element, or 0 between elements. */
  #depth = 0;
  #pieces: Buffer[] = [];

  constructor(lists: StreamedArrayHandlers) {
    this.#lists = lists;
  }

  write(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length)
      at = this.#streamedPath === undefined ? this.#readRest(chunk, at) : this.#readItems(chunk, at);
  }

  end(): Readonly<Record<string, unknown>> {
    if (this.#levels.length > 0) throw new SyntaxError('unexpected end of JSON input');
    return parse(this.#rest.toString('utf8', 0, this.#restSize));
  }

  /** Buffers bytes until the chunk ends or a streamed array starts. Returns the next offset. */
  #readRest(chunk: Buffer, from: number): number {
    for (let at = from; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      this.#keep(byte);
      if (this.#isInText) {
        this.#readText(byte);
        if (!this.#isInText) this.#textEnd = this.#restSize - 1;
      } else if (byte === QUOTE) {
        this.#isInText = true;
        this.#textStart = this.#restSize;
      } else if (byte === LIST || byte === OBJECT) {
        const path = this.#open(byte === LIST);
        if (byte === LIST && Object.hasOwn(this.#lists, path)) {
          this.#streamedPath = path;
          return at + 1;
        }
      } else if (byte === END_OF_LIST || byte === END_OF_OBJECT) this.#levels.pop();
    }
    return chunk.length;
  }

  /**
   * Reads elements until the chunk or the array ends, and returns the next offset. This is the hot path for large
   * documents.
   */
  #readItems(chunk: Buffer, from: number): number {
    let start = from;
    let [depth, isInText, isEscaped] = [this.#depth, this.#isInText, this.#isEscaped];
    for (let at = from; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      if (isInText) {
        if (isEscaped) isEscaped = false;
        else if (byte === BACKSLASH) isEscaped = true;
        else if (byte === QUOTE) isInText = false;
      } else if (byte === QUOTE) isInText = true;
      else if (byte === LIST || byte === OBJECT) {
        if (depth === 0) start = at;
        depth += 1;
      } else if (byte === END_OF_LIST || byte === END_OF_OBJECT) {
        if (depth === 0) return this.#endList(byte, at);
        depth -= 1;
        if (depth === 0) this.#endItem(chunk.subarray(start, at + 1));
      }
    }
    [this.#depth, this.#isInText, this.#isEscaped] = [depth, isInText, isEscaped];
    if (depth > 0) this.#keepPiece(chunk.subarray(start));
    return chunk.length;
  }

  #endList(byte: number, at: number): number {
    this.#keep(byte);
    this.#levels.pop();
    this.#streamedPath = undefined;
    [this.#depth, this.#isInText, this.#isEscaped] = [0, false, false];
    return at + 1;
  }

  #readText(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === BACKSLASH) this.#isEscaped = true;
    else if (byte === QUOTE) this.#isInText = false;
  }

  #open(isList: boolean): string {
    const above = this.#levels.at(-1);
    const key = above === undefined || above.isList ? '' : this.#rest.toString('utf8', this.#textStart, this.#textEnd);
    const path = [above?.path ?? '', key].filter((name) => name !== '').join('.');
    this.#levels.push({ isList, path });
    return path;
  }

  #handler(): StreamedArrayHandlers[string] {
    return this.#streamedPath === undefined ? undefined : this.#lists[this.#streamedPath];
  }

  #keepPiece(piece: Buffer): void {
    if (this.#handler() === undefined) return;
    this.#pieces.push(piece);
    if (this.#pieces.reduce((size, { length }) => size + length, 0) > MAX_PART_BYTES) throw tooLarge();
  }

  #endItem(last: Buffer): void {
    const handle = this.#handler();
    if (handle === undefined) return;
    const bytes = this.#pieces.length === 0 ? last : Buffer.concat([...this.#pieces, last]);
    this.#pieces = [];
    handle(parse(bytes.toString('utf8')));
  }

  #keep(byte: number): void {
    if (this.#restSize === this.#rest.length) {
      if (this.#restSize >= MAX_PART_BYTES) throw tooLarge();
      this.#rest = Buffer.concat([this.#rest, Buffer.allocUnsafe(this.#rest.length)]);
    }
    this.#rest[this.#restSize] = byte;
    this.#restSize += 1;
  }
}

function tooLarge(): SyntaxError {
  return new SyntaxError(`a JSON element exceeds ${MAX_PART_BYTES / 1024 ** 2} MB`);
}

function parse(text: string): Readonly<Record<string, unknown>> {
  const value = tryParseJson(text);
  if (isRejection(value)) throw new SyntaxError(value.message);
  if (typeof value !== 'object' || value === null) throw new SyntaxError('expected a JSON object');
  return value as Readonly<Record<string, unknown>>;
}
